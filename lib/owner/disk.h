/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner record on /dev/drbdMINOR, volume 0 of its resource.
 *
 * I/O is direct, and writes are synchronous and verified. It runs in a child process under a
 * deadline, because DRBD may have suspended I/O. The device must be Primary, even for reading; an
 * unreadable record is an error, never "absent".
 */
#pragma once

#include "lib/owner/record.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/secret.h"

/* Modifies OWNER (seq 0 if absent). Returns 1 to write it, 0 to write nothing, or -errno. */
typedef int (*owner_update_fn)(void *arg, struct owner_record *owner, struct ferry_error *err);

/* What owner_decode() has found on a disk. */
struct owner_reading {
	enum owner_state state;
	struct owner_record owner;
	char reason[OWNER_REASON_SIZE];
};

/* Read the record. An absent or unrecognized one shows in RET_RECORD->state, and is no error. */
int owner_disk_read(int minor, struct ferry_deadline deadline, struct owner_reading *ret_record,
		    struct ferry_error *err);

/*
 * For a Secondary: read the record from DISK, the backing device of a DRBD device of size BYTES.
 * The result may be out of date. It can prove a checkpoint stale, but never lets a guest run.
 */
int owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
		    struct owner_reading *ret_record, struct ferry_error *err);

/*
 * Like owner_disk_peek(), but find out whether the volume is unused: no guest has claimed an epoch,
 * and there is no replica of firmware state. Returns 1 if the disk is unused, 0 if not, or -errno.
 */
int owner_disk_peek_unused(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
			   struct ferry_error *err);

/* Write OWNER with the next seq, which is stored in it. -EBADMSG for foreign or newer data. */
int owner_disk_write(int minor, struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err);

/*
 * Read, modify and write in a single child process, to keep downtime short. UPDATE runs in the
 * child, and its result is returned. *RET_OWNER (optional) is the record then on the disk.
 */
int owner_disk_update(int minor, owner_update_fn update, void *arg, struct ferry_deadline deadline,
		      struct owner_record *ret_owner, struct ferry_error *err);

/*
 * Make all memory stale by advancing the epoch, on a volume that a guest may have used without a
 * gate. Only a slot that still has a valid record is written, because the other may hold the
 * guest's data by now.
 */
int owner_disk_revoke(int minor, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * -ENOSPC if the disk has no record yet and existing data (content.h) may extend into its last MiB.
 * Every write checks this too. A disk with a record is not probed, so that nothing a guest writes
 * can prevent it from running.
 *
 * RESERVE: mark the area as reserved, so that data created later through the gate passes as well.
 */
int owner_disk_check_space(int minor, bool reserve, struct ferry_deadline deadline,
			   struct ferry_error *err);

/*
 * Zero both slots, at the administrator's request only. -ENOSPC as above, even if there is a
 * record. DATA_SIZE: the size in bytes of data that cannot be probed, or 0.
 */
int owner_disk_clear(int minor, uint64_t data_size, struct ferry_deadline deadline,
		     struct ferry_error *err);

/*
 * After the device has grown, move any record from OLD_OFFSET (bytes) to the last MiB. Idempotent.
 * The old area is erased only if it cannot hold data: either an open gate has kept it HIDDEN, or
 * the disk's content ends before it.
 */
int owner_disk_relocate(int minor, uint64_t old_offset, bool hidden, struct ferry_deadline deadline,
			struct ferry_error *err);

/*
 * Like owner_disk_relocate(), for an OLD_OFFSET that is only a guess. Nothing moves unless a record
 * of RESOURCE or a reservation is there, and the end of the device has neither.
 */
int owner_disk_recover(int minor, const char *resource, uint64_t old_offset,
		       struct ferry_deadline deadline, struct ferry_error *err);
