/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resizing gates after a volume has grown. The owner record belongs at the end of volume 0, and is
 * relocated before the guest can reach its old place. An open gate ends at that place. A closed one
 * may have been extended or created since, so each node notes the sizes that it has seen.
 */

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

/*
 * The sizes that the gate of volume 0 has had, in sectors, one on each line. They only say where to
 * search for the owner record.
 */
static const struct statefile sizes_file = { STATEFILE_LIB "/gate", ".sizes", name_valid };

static const struct statefile lock_file = { STATEFILE_LOCK, ".resize", name_valid };

bool gate_needs_resize(const struct gate_device *gate, const struct gate_info *info)
{
	uint64_t lower_sectors;

	return info->major != 0 &&
	       blockdev_sectors(info->major, info->minor, &lower_sectors) == 0 &&
	       info->sectors + (gate->volume == 0 ? OWNER_AREA / 512 : 0) < lower_sectors;
}

/* *RET_SIZES stays NULL if none have been noted. */
static int read_sizes(const char *resource, char **ret_sizes, struct ferry_error *err)
{
	int r = statefile_read(&sizes_file, resource, ret_sizes, NULL, err);

	return r == -ENOENT ? 0 : r;
}

/* The largest of SIZES that is less than LIMIT, or 0. */
static uint64_t size_below(const char *sizes, uint64_t limit)
{
	g_auto(GStrv) lines = g_strsplit(sizes ? sizes : "", "\n", -1);
	uint64_t best = 0;

	for (size_t i = 0; lines[i]; i++) {
		const uint64_t size = g_ascii_strtoull(lines[i], NULL, 10);

		if (size < limit)
			best = MAX(best, size);
	}
	return best;
}

static int write_sizes(const char *resource, const char *earlier, uint64_t sectors,
		       struct ferry_error *err)
{
	g_autofree char *text = g_strdup_printf("%s%" PRIu64 "\n", earlier ? earlier : "", sectors);

	return statefile_write(&sizes_file, resource, text, err);
}

static int note_size(const char *resource, uint64_t sectors, struct ferry_error *err)
{
	ferry_autofree char *sizes = NULL;
	int r = read_sizes(resource, &sizes, err);

	if (r < 0 || size_below(sizes, sectors + 1) == sectors)
		return r;
	return write_sizes(resource, sizes, sectors, err);
}

void gate_note_size(const char *resource, const struct gate_device *gate, uint64_t sectors)
{
	if (gate->volume == 0)
		call_or_warn(note_size, resource, sectors);
}

int gate_forget_sizes(const char *resource, struct ferry_error *err)
{
	return statefile_remove(&sizes_file, resource, err);
}

bool gate_was_smaller(const char *resource, const struct gate_device *gate)
{
	ferry_autofree char *sizes = NULL;

	return read_sizes(resource, &sizes, NULL) == 0 && size_below(sizes, gate->sectors) > 0;
}

int gate_find_owner(const char *resource, const struct gate_device *gate,
		    struct ferry_deadline deadline, struct owner_record *ret_owner,
		    struct ferry_error *err)
{
	g_autofree char *device = g_strdup_printf("/dev/drbd%u", gate->minor);
	g_autofree char *noted = NULL, *sizes = NULL;
	struct gate_info info;
	int r = read_sizes(resource, &noted, err);

	if (r < 0)
		return r;
	r = gate_get_info(gate, &info, err);
	if (r < 0)
		return r;
	sizes = g_strdup_printf("%" PRIu64 "\n%s", info.sectors, noted ? noted : "");
	for (uint64_t size = gate->sectors; size > 0; size = size_below(sizes, size)) {
		struct owner_reading record;

		r = owner_disk_peek(device, size * 512 + OWNER_AREA, deadline, &record, err);
		if (r < 0)
			return r;
		*ret_owner = record.owner;
		if (record.state == OWNER_VALID && strcmp(ret_owner->resource, resource) == 0)
			return 1;
	}
	return 0;
}

static bool ends_with_owner(const char *resource, const struct gate_device *gate,
			    struct ferry_deadline deadline)
{
	struct owner_reading record;

	return owner_disk_read((int)gate->minor, deadline, &record, NULL) == 0 &&
	       record.state == OWNER_VALID && strcmp(record.owner.resource, resource) == 0;
}

int gate_recover_owner(const char *resource, const struct gate_device *gate,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autofree char *sizes = NULL;
	struct gate_info info;
	int r = read_sizes(resource, &sizes, err);
	uint64_t old = size_below(sizes, gate->sectors);

	/* An unreadable list does not matter if the record is in its place already. */
	if (r < 0 && ends_with_owner(resource, gate, deadline)) {
		error_clear(err);
		write_sizes(resource, NULL, gate->sectors, NULL);
		return 0;
	}
	if (r < 0 || old == 0 || gate->volume != 0)
		return r;
	r = gate_get_info(gate, &info, err);
	if (r < 0 || info.major != 0)
		return r;
	/* Try the largest size first: below the real record, the guest could have forged one. */
	for (; old > 0; old = size_below(sizes, old)) {
		r = owner_disk_recover((int)gate->minor, resource, old * 512, deadline, err);
		if (r < 0)
			return r;
	}
	write_sizes(resource, NULL, gate->sectors, NULL); /* only saves the next search */
	return 0;
}

/* Extend GATE, whose present state is OLD, without losing track of the owner record. */
static int extend(const char *resource, const struct gate_device *gate, const struct gate_info *old,
		  bool relocate, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = 0;

	gate_note_size(resource, gate, gate->sectors);
	if (gate->volume == 0 && relocate) {
		gate_replicator_stop(resource, deadline);
		r = owner_disk_relocate((int)gate->minor, old->sectors * 512,
					old->state == GATE_OPEN, deadline, err);
	} else if (gate->volume == 0) {
		r = note_size(resource, old->sectors, err);
	}
	if (r < 0)
		return r;
	return gate_extend(gate, deadline, err);
}

int gate_resize(const struct drbd_conf *conf, bool relocate, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;
	/* Without this lock, one relocation could copy an area that another has just erased. */
	ferry_autoclose int lock =
		statefile_lock(&lock_file, conf->resource, LOCK_EX, deadline, err);
	int r;

	if (lock == -EWOULDBLOCK)
		return error_fail(err, EBUSY, "%s: another action is still resizing the gates",
				  conf->resource);
	if (lock < 0)
		return lock;
	r = gate_list_configured(conf, &gates, err);
	if (r < 0)
		return r;
	array_for_each (gate, gates.devices, gates.count) {
		r = gate_get_info(gate, &info, err);
		if (r < 0)
			return r;
		if (!relocate && info.sectors == gate->sectors && gate_needs_limits(gate, &info)) {
			r = gate_set_state(gate, GATE_WANT_CLOSED, deadline, err);
			if (r < 0)
				return r;
		}
		if (info.sectors == 0 || info.sectors >= gate->sectors)
			continue;
		if (!relocate && (info.state != GATE_CLOSED || info.open_count > 0))
			continue;

		r = extend(conf->resource, gate, &info, relocate, deadline, err);
		if (r < 0)
			return r;
		trace_event("gate-resized", "%s: from %" PRIu64 " to %" PRIu64 " sectors",
			    gate->name, info.sectors, gate->sectors);
	}
	return 0;
}
