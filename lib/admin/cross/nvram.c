/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends a guest's UEFI variables in the protocol's messages, and stores them at the destination. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "lib/admin/convert/image.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/owner/firmware_slot.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/xxh3.h"

void cross_add_guest_state(const struct cross_record *record, struct json_object *message)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { .seq = 1 };
	g_autofree unsigned char *slot = NULL;
	g_autofree char *data = NULL, *text = NULL;
	size_t len;
	int r;

	json_add_bool(message, "paused", record->conv.stays_paused);
	if (!record->is_source || !record->new_nvram[0] || record->state == CROSS_ABORTED)
		return;
	r = io_read_file(record->new_nvram, FIRMWARE_FILE_MAX, &data, &len);
	if (r == 0) {
		slot = g_malloc(FIRMWARE_SLOT);
		state.files[FIRMWARE_NVRAM] = g_bytes_new_take(take_ptr(data), len);
		r = firmware_encode(&state, record->uuid, slot, NULL);
	}
	if (r < 0) {
		log_warning("cannot send %s: %s; copy it to %s if the guest loses its memory",
			    record->new_nvram, strerror(-r), record->host);
		return;
	}
	text = g_base64_encode(slot, (size_t)r);
	json_add_string(message, "nvram", text);
}

/* A checksum that is never 0, and fits a signed JSON integer. */
static uint64_t get_sum(const void *data, size_t len)
{
	return XXH3_64bits(data, len) >> 1 | 1;
}

/* Write the UEFI variables. The file is overwritten in place, because QEMU may have it open. */
static int write_nvram(struct cross_end *end, GBytes *bytes, struct ferry_error *err)
{
	struct cross_record *record = &end->record;
	const char *path = record->new_nvram;
	g_autofree char *dir = g_path_get_dirname(path), *old = NULL;
	size_t len, old_len;
	const void *data = g_bytes_get_data(bytes, &len);
	const uint64_t sum = get_sum(data, len);
	ferry_autoclose int fd = -1;
	int r;

	if (sum == record->nvram_sum)
		return 0;
	/* If the file has changed, the guest was resumed by hand and has newer variables. */
	if (record->nvram_sum && io_read_file(path, FIRMWARE_FILE_MAX, &old, &old_len) == 0 &&
	    get_sum(old, old_len) != record->nvram_sum)
		return 0;
	record->nvram_sum = 0;
	io_make_dirs(dir, 0755);
	if (record->state == CROSS_RECEIVING)
		r = image_create(path, record->id, err);
	else
		r = cross_end_write(end, record->state, err);
	if (r < 0)
		return r;
	fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	r = fd < 0 ? -errno : io_pwrite_all(fd, data, len, 0);
	if (r < 0)
		return file_error(path, r, err);
	record->nvram_sum = sum;
	r = flush_path(path, true, err);
	if (r < 0)
		return r;
	return cross_end_write(end, record->state, err);
}

int cross_unpack_nvram(struct cross_end *end, struct json_object *message, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	size_t len = 0;
	g_autofree unsigned char *slot = g_base64_decode(json_get_string(message, "nvram"), &len);
	g_autofree unsigned char *slots = NULL;

	if (!end->record.new_nvram[0] || len == 0)
		return 0;
	slots = memcpy(g_malloc0(FIRMWARE_SLOTS), slot, MIN(len, FIRMWARE_SLOT));
	state = firmware_decode(slots, end->record.uuid);
	if (!state.files[FIRMWARE_NVRAM])
		return 0;
	return write_nvram(end, state.files[FIRMWARE_NVRAM], err);
}

int cross_take_guest_state(struct cross_end *end, struct json_object *message,
			   struct ferry_error *err)
{
	if (end->record.state != CROSS_ARRIVED ||
	    cross_state_parse(json_get_string(message, "state")) != CROSS_COMMITTED)
		return 0;
	end->record.conv.stays_paused = json_get_bool(message, "paused");
	return cross_unpack_nvram(end, message, err);
}
