/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner record on a DRBD volume. */
#include "lib/owner/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/owner/content.h"
#include "lib/owner/firmware_slot.h"
#include "lib/util/bounded.h"
#include "lib/util/bytes.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

/*
 * This text is written after the slots when Ferry has found the area unused, or the administrator
 * has assigned it.
 */
static const char reservation[] = "Ferry: the last MiB of this volume is reserved\n";

/* The work for the child process. With only MINOR set, it just reads the record. */
struct request {
	int minor;

	/* owner_disk_peek() */
	const char *backing_disk;
	uint64_t drbd_bytes;

	/* owner_disk_update() */
	owner_update_fn update;
	void *arg;
	bool exposed; /* a guest may have written to the area */

	/* owner_disk_clear() */
	bool clear;
	uint64_t data_size;

	/* owner_disk_check_space() */
	bool check, reserve;

	/* owner_disk_relocate() and owner_disk_recover() */
	uint64_t old_offset;
	const char *resource; /* only for the latter */
	bool hidden; /* only for the former */
};

/* The last MiB of an open device. */
struct area {
	int fd;
	off_t offset;
	void *buf; /* OWNER_SLOTS bytes, aligned for O_DIRECT */
};

static void area_close(struct area *area)
{
	free(area->buf);
	cleanup_close(&area->fd);
}

static int area_open(struct area *area, const struct request *req, struct ferry_error *err)
{
	const bool writable = req->update || req->clear || req->reserve || req->old_offset;
	char device[32];
	const char *path = req->backing_disk ? req->backing_disk : device;
	off_t size;

	snprintf(device, sizeof device, "/dev/drbd%d", req->minor);
	area->fd = open(path, (writable ? O_RDWR | O_DSYNC : O_RDONLY) | O_DIRECT | O_CLOEXEC);
	if (area->fd < 0)
		return error_fail(err, errno,
				  "%s: cannot %s the owner record: %s; only a Primary can be "
				  "opened",
				  path, writable ? "write" : "read", strerror(errno));

	size = req->backing_disk ? (off_t)req->drbd_bytes : lseek(area->fd, 0, SEEK_END);
	if (size < 2 * OWNER_AREA)
		return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
				 "%s: %lld bytes is too small for a disk and its owner record",
				 path, (long long)size);
	area->offset = size / 512 * 512 - OWNER_AREA;

	if (posix_memalign(&area->buf, OWNER_SLOT, OWNER_SLOTS) != 0)
		return error_fail(err, ENOMEM, "out of memory");
	return 0;
}

static int read_slots(const struct area *area, struct owner_reading *res, struct ferry_error *err)
{
	int r = io_pread_all(area->fd, area->buf, OWNER_SLOTS, area->offset);

	if (r < 0)
		return error_errno(err, -r, "cannot read the owner record");
	res->state = owner_decode(area->buf, &res->owner, res->reason, sizeof res->reason);
	return 0;
}

/* Zero the device durably from START to END, which are not relative to the area. */
static int zero_range(const struct area *area, off_t start, off_t end, struct ferry_error *err)
{
	uint64_t range[] = { (uint64_t)start, (uint64_t)(end - start) };

	if (ioctl(area->fd, BLKZEROOUT, range) < 0 || fsync(area->fd) < 0)
		return error_errno(err, errno, "cannot clear the owner record");
	return 0;
}

/* Write OWNER, flush, and read it back into RES. */
static int write_slot(const struct area *area, const struct owner_record *owner,
		      struct owner_reading *res, struct ferry_error *err)
{
	size_t slot_offset;
	int r;

	r = owner_encode(owner, area->buf, &slot_offset, err);
	if (r < 0)
		return r;
	r = io_pwrite_all(area->fd, area->buf, OWNER_SLOT, area->offset + (off_t)slot_offset);
	if (r < 0)
		return error_errno(err, -r, "cannot write the owner record");
	if (fsync(area->fd) < 0)
		return error_errno(err, errno, "cannot write the owner record");

	r = read_slots(area, res, err);
	if (r < 0)
		return r;
	if (res->state != OWNER_VALID || res->owner.seq != owner->seq ||
	    strcmp(res->owner.nonce, owner->nonce) != 0)
		return error_fail(err, EIO, "owner record: verification after writing failed");
	return 0;
}

static int read_reservation(const struct area *area)
{
	return io_pread_all(area->fd, area->buf, OWNER_SLOT, area->offset + OWNER_SLOTS);
}

static bool is_reserved(const struct area *area)
{
	return read_reservation(area) == 0 &&
	       memcmp(area->buf, reservation, sizeof reservation) == 0;
}

static int write_reservation(const struct area *area, struct ferry_error *err)
{
	int r;

	memset(area->buf, 0, OWNER_SLOT);
	memcpy(area->buf, reservation, sizeof reservation);
	r = io_pwrite_all(area->fd, area->buf, OWNER_SLOT, area->offset + OWNER_SLOTS);
	return r < 0 ? error_errno(err, -r, "cannot write the owner record") : 0;
}

static int clear_and_reserve(const struct area *area, struct ferry_error *err)
{
	int r;

	memset(area->buf, 0, OWNER_SLOTS);
	r = io_pwrite_all(area->fd, area->buf, OWNER_SLOTS, area->offset);
	if (r < 0)
		return error_errno(err, -r, "cannot clear the owner record");
	return write_reservation(area, err);
}

static int reserve_if_empty(const struct area *area, struct ferry_error *err)
{
	if (read_reservation(area) < 0 || !bytes_are_zero(area->buf, OWNER_SLOT))
		return 0;
	return write_reservation(area, err);
}

/*
 * Returns -ENOSPC if the disk's content may overlap AREA. Data of unknown size passes if the area
 * is RESERVED, because it was then created to fit.
 */
static int check_overlap(const struct area *area, const struct request *req, bool reserved,
			 struct ferry_error *err)
{
	const uint64_t limit = (uint64_t)area->offset;
	struct content content;
	char device[32];
	int r;

	snprintf(device, sizeof device, "/dev/drbd%d", req->minor);
	r = content_probe(device, &content, err);
	if (r < 0)
		return r;
	if (req->data_size > content.end)
		content = (struct content){ .end = req->data_size, .type = "its data" };

	if (content.end > limit)
		return error_fail(err, ENOSPC,
				  "%s: %s reaches into the last MiB, which Ferry needs: "
				  "grow the volume by %" PRIu64 " bytes; "
				  "see man ferry-drbd, A DISK WITH DATA",
				  device, content.type, content.end - limit);
	if (content.unsized[0] && !reserved && req->data_size == 0)
		return error_fail(err, ENOSPC,
				  "%s: %s may reach into the last MiB, which Ferry needs: use "
				  "owner-init --data-size; see man ferry-drbd, A DISK WITH DATA",
				  device, content.unsized);
	return 0;
}

/* Whether the slot that does not have record SEQ is valid too. This changes AREA's buffer. */
static bool has_other_slot(const struct area *area, uint64_t seq)
{
	struct owner_record other;

	memset((char *)area->buf + seq % 2 * OWNER_SLOT, 0, OWNER_SLOT);
	return owner_decode(area->buf, &other, NULL, 0) == OWNER_VALID;
}

/* Apply the request's update function to the record in RES. Returns as that function does. */
static int update_record(const struct area *area, const struct request *req,
			 struct owner_reading *res, struct ferry_error *err)
{
	struct owner_record owner = res->owner;
	int r;

	if (res->state == OWNER_FOREIGN || res->state == OWNER_NEWER)
		return error_fail(err, EBADMSG,
				  "no valid owner record in the last MiB (%s); refusing to "
				  "overwrite it",
				  res->reason);

	r = req->update(req->arg, &owner, err);
	if (r <= 0)
		return r;
	owner.seq = res->owner.seq + 1;
	/* The other slot may hold the guest's data, so write the current slot again. */
	if (req->exposed && !has_other_slot(area, res->owner.seq))
		owner.seq++;
	r = write_slot(area, &owner, res, err);
	return r < 0 ? r : 1;
}

static int request_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(area_close) struct area area = { .fd = -1 };
	const struct request *req = arg;
	struct owner_reading *res = reply;
	int r;

	r = area_open(&area, req, err);
	if (r < 0)
		return r;
	r = read_slots(&area, res, err);
	if (r < 0)
		return r;

	if (req->clear || ((req->check || req->update) && res->state != OWNER_VALID)) {
		r = check_overlap(&area, req, res->state == OWNER_VALID || is_reserved(&area), err);
		if (r < 0)
			return r;
	}

	if (req->clear)
		return clear_and_reserve(&area, err);
	if (req->reserve && res->state == OWNER_ABSENT)
		return reserve_if_empty(&area, err);
	if (req->update)
		return update_record(&area, req, res, err);
	return 0;
}

static int run_request(const char *operation, struct request *req, struct ferry_deadline deadline,
		       struct owner_reading *res, struct ferry_error *err)
{
	memset(res, 0, sizeof *res);
	return bounded(operation, request_child, req, res, sizeof *res, deadline, err);
}

int owner_disk_read(int minor, struct ferry_deadline deadline, struct owner_reading *ret_record,
		    struct ferry_error *err)
{
	struct request req = { .minor = minor };

	return run_request("reading the owner record", &req, deadline, ret_record, err);
}

int owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
		    struct owner_reading *ret_record, struct ferry_error *err)
{
	struct request req = { .backing_disk = disk, .drbd_bytes = bytes };

	return run_request("reading the owner record", &req, deadline, ret_record, err);
}

static int unused_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(area_close) struct area area = { .fd = -1 };
	ferry_autofree void *slots = NULL;
	struct owner_reading res;
	int r = area_open(&area, arg, err);

	if (r < 0)
		return r;
	r = read_slots(&area, &res, err);
	if (r < 0 || res.state == OWNER_NEWER || (res.state == OWNER_VALID && res.owner.epoch > 0))
		return r;
	if (posix_memalign(&slots, OWNER_SLOT, FIRMWARE_SLOTS) != 0)
		return error_fail(err, ENOMEM, "out of memory");
	r = io_pread_all(area.fd, slots, FIRMWARE_SLOTS, area.offset + FIRMWARE_OFFSET);
	if (r < 0)
		return error_errno(err, -r, "cannot read the owner record");
	return firmware_current_slot(slots) < 0;
}

int owner_disk_peek_unused(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	struct request req = { .backing_disk = disk, .drbd_bytes = bytes };

	return bounded("reading the owner record", unused_child, &req, NULL, 0, deadline, err);
}

int owner_disk_update(int minor, owner_update_fn update, void *arg, struct ferry_deadline deadline,
		      struct owner_record *ret_owner, struct ferry_error *err)
{
	struct request req = { .minor = minor, .update = update, .arg = arg };
	struct owner_reading res;
	int r;

	r = run_request("writing the owner record", &req, deadline, &res, err);
	if (r >= 0 && ret_owner)
		*ret_owner = res.owner;
	return r;
}

static int replace_record(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	*owner = *(const struct owner_record *)arg;
	return 1;
}

int owner_disk_write(int minor, struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	int r = owner_disk_update(minor, replace_record, owner, deadline, owner, err);

	return r < 0 ? r : 0;
}

static int revoke_record(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	int r = nonce_generate(owner->nonce, err);

	if (r < 0 || owner->seq == 0)
		return r;
	owner->epoch++;
	owner->saved = owner->held = owner->has_token = false;
	return 1;
}

int owner_disk_revoke(int minor, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct request req = { .minor = minor, .update = revoke_record, .exposed = true };
	struct owner_reading res;
	int r = run_request("writing the owner record", &req, deadline, &res, err);

	return r < 0 ? r : 0;
}

int owner_disk_check_space(int minor, bool reserve, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	struct request req = { .minor = minor, .check = true, .reserve = reserve };
	struct owner_reading res;

	return run_request("reading the owner record", &req, deadline, &res, err);
}

int owner_disk_clear(int minor, uint64_t data_size, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	struct request req = { .minor = minor, .clear = true, .data_size = data_size };
	struct owner_reading res;

	return run_request("clearing the owner record", &req, deadline, &res, err);
}

/*
 * Whether an interrupted relocation has already written DEST. A record with another nonce or a
 * lower seq may instead be left over from an earlier use of that part of the disk.
 */
static bool already_copied(const struct owner_reading *dest, const struct owner_reading *src)
{
	if (dest->state != OWNER_VALID)
		return false;
	return src->state != OWNER_VALID || (strcmp(dest->owner.nonce, src->owner.nonce) == 0 &&
					     dest->owner.seq >= src->owner.seq);
}

static int copy_firmware_slot(const struct area *from, int from_slot, const struct area *to,
			      int to_slot, void *buf)
{
	int r = io_pread_all(from->fd, buf, FIRMWARE_SLOT,
			     from->offset + FIRMWARE_OFFSET + (off_t)from_slot * FIRMWARE_SLOT);

	if (r < 0)
		return r;
	return io_pwrite_all(to->fd, buf, FIRMWARE_SLOT,
			     to->offset + FIRMWARE_OFFSET + (off_t)to_slot * FIRMWARE_SLOT);
}

/*
 * Move the firmware state between areas that overlap. SLOTS has the old content, and is then used
 * as a buffer.
 *
 * No step writes over its own source, so a retry after a crash finds the current state: in an old
 * slot if one is still valid, or else in the new slot 1, which begins after the end of the old slot
 * 0.
 */
static int shift_firmware(const struct area *from, const struct area *to, void *slots)
{
	const int current = firmware_current_slot(slots);

	if (current >= 0) {
		int r = copy_firmware_slot(from, current, from, !current, slots);

		if (r < 0)
			return r;
		r = copy_firmware_slot(from, 0, to, 1, slots);
		if (r < 0)
			return r;
	}
	return copy_firmware_slot(to, 1, to, 0, slots);
}

static int copy_firmware(const struct area *from, const struct area *to)
{
	ferry_autofree void *slots = aligned_alloc(OWNER_SLOT, FIRMWARE_SLOTS);
	int r;

	if (!slots)
		return -ENOMEM;
	r = io_pread_all(from->fd, slots, FIRMWARE_SLOTS, from->offset + FIRMWARE_OFFSET);
	if (r < 0)
		return r;
	if (to->offset - from->offset < OWNER_AREA)
		return shift_firmware(from, to, slots);
	return io_pwrite_all(to->fd, slots, FIRMWARE_SLOTS, to->offset + FIRMWARE_OFFSET);
}

/* Returns the offset up to which the old area FROM is erased once its record is in TO. */
static off_t get_erase_end(const struct area *from, const struct area *to)
{
	if (to->offset < from->offset + OWNER_SLOTS)
		return to->offset + OWNER_SLOT; /* see copy_record() */
	return MIN(from->offset + OWNER_AREA, to->offset);
}

static int copy_record(const struct area *from, const struct area *to, struct owner_record owner,
		       struct ferry_error *err)
{
	struct owner_reading written;

	owner.seq++;
	/*
	 * If even the record's slots overlap, proceed as shift_firmware() does: put the record into
	 * both old slots, and then into the new slot 1.
	 */
	if (to->offset < from->offset + OWNER_SLOTS) {
		int r = write_slot(from, &owner, &written, err);

		if (r < 0)
			return r;
		owner.seq = (owner.seq + 1) | 1;
	}
	return write_slot(to, &owner, &written, err);
}

/*
 * Copy the firmware state and the record SRC to the area TO, and reserve it. The reservation comes
 * last, because it makes even an area without a record count as in use.
 */
static int copy_area(const struct area *from, const struct area *to,
		     const struct owner_reading *src, struct ferry_error *err)
{
	int r = copy_firmware(from, to);

	if (r < 0)
		return error_errno(err, -r, "cannot relocate the owner record");
	r = zero_range(to, MAX(to->offset, from->offset + OWNER_SLOTS),
		       to->offset + FIRMWARE_OFFSET, err);
	if (r < 0)
		return r;
	if (src->state == OWNER_VALID) {
		r = copy_record(from, to, src->owner, err);
		if (r < 0)
			return r;
	}
	return write_reservation(to, err);
}

/*
 * Whether RESOURCE uses AREA, whose slots were decoded into RES. The name is compared because the
 * space that was added to a volume may still have the record of another resource.
 */
static bool is_area_of(const char *resource, const struct area *area,
		       const struct owner_reading *res)
{
	if (res->state == OWNER_VALID)
		return strcmp(res->owner.resource, resource) == 0;
	return res->state == OWNER_NEWER || (res->state == OWNER_ABSENT && is_reserved(area));
}

static int relocate_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(area_close) struct area area = { .fd = -1 };
	const struct request *req = arg;
	struct owner_reading src, dest;
	struct area old_area;
	int r;

	r = area_open(&area, req, err);
	if (r < 0)
		return r;
	old_area = area;
	old_area.offset = (off_t)req->old_offset;

	r = read_slots(&old_area, &src, err);
	if (r < 0)
		return r;
	r = read_slots(&area, &dest, err);
	if (r < 0)
		return r;

	if (req->resource) {
		if (!is_area_of(req->resource, &old_area, &src))
			return 0;
		/* Once the record has moved, whatever is in its old place is the guest's. */
		if (is_area_of(req->resource, &area, &dest) && !already_copied(&dest, &src))
			return 0;
	}

	if (!already_copied(&dest, &src)) {
		const bool reserved =
			src.state == OWNER_VALID || is_reserved(&old_area) || is_reserved(&area);

		if (src.state == OWNER_NEWER)
			return error_fail(err, EBADMSG,
					  "/dev/drbd%d: the owner record is of a newer release; "
					  "upgrade Ferry on this node",
					  req->minor);
		r = check_overlap(&area, req, reserved, err);
		if (r < 0 || src.state == OWNER_FOREIGN)
			return r;
		r = copy_area(&old_area, &area, &src, err);
		if (r < 0)
			return r;
	}
	if (src.state != OWNER_VALID)
		return 0;
	/* Unless the gate was open, the administrator may have extended data over the old area. */
	if (!req->hidden && check_overlap(&old_area, req, false, NULL) < 0)
		return 0;
	/* The guest is about to see the old area, which still has the secrets of its TPM. */
	return zero_range(&area, old_area.offset, get_erase_end(&old_area, &area), err);
}

int owner_disk_relocate(int minor, uint64_t old_offset, bool hidden, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct request req = { .minor = minor, .old_offset = old_offset, .hidden = hidden };

	return bounded("relocating the owner record", relocate_child, &req, NULL, 0, deadline, err);
}

int owner_disk_recover(int minor, const char *resource, uint64_t old_offset,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	struct request req = { .minor = minor, .old_offset = old_offset, .resource = resource };

	return bounded("relocating the owner record", relocate_child, &req, NULL, 0, deadline, err);
}
