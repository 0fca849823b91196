/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stamp on its disk: /dev/drbdMINOR of volume 0, opened O_DIRECT (and O_DSYNC to write), read
 * back after a write. All I/O is done in a child under a deadline, since DRBD may have frozen its
 * I/O. Only on a Primary: a Secondary cannot even be read, and "cannot read" is an error, never
 * "absent".
 */
#pragma once

#include "lib/owner/record.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Read the stamp. OWNER_FOREIGN is an answer, not an error; WHY (may be NULL) gets the reason. */
int owner_disk_read(int minor, struct ferry_deadline deadline, enum owner_state *ret_state,
		    struct owner_record *ret_owner, char *why, size_t why_size,
		    struct ferry_error *err);
/* Read the stamp from this node's backing DISK, below the DRBD device of BYTES, because DRBD cannot
 * be read on a Secondary. This copy may be older than the resource's stamp, never newer: it can
 * show early that saved memory is stale, but never entitles a guest to run. */
int owner_disk_peek(const char *disk, uint64_t bytes, struct ferry_deadline deadline,
		    enum owner_state *ret_state, struct owner_record *ret_owner,
		    struct ferry_error *err);
/* Write OWNER with seq = (what is on the disk) + 1, flush, read back and compare. Refuses to write
 * over OWNER_FOREIGN. *OWNER gets the seq that was written. */
int owner_disk_write(int minor, struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err);
/* Read and write the stamp in one child process, because a guest may be paused meanwhile. CHANGE
 * runs in the child: it gets the present stamp (seq 0: none yet), and returns 1 to write it as
 * changed, 0 to write nothing, or -errno. Returns what CHANGE returned; *ret_owner (may be NULL)
 * gets the stamp that is then on the disk. */
int owner_disk_update(int minor,
		      int (*change)(void *arg, struct owner_record *owner, struct ferry_error *err),
		      void *arg, struct ferry_deadline deadline, struct owner_record *ret_owner,
		      struct ferry_error *err);

/* -ENOSPC if the disk has no stamp yet, and a partition table, file system or the like (content.h)
 * reaches into its last MiB, or may do so. Each function that writes checks this itself. A disk
 * with a stamp is not probed: what its guest writes must not keep that guest from running.
 * RESERVE: note on the disk that it passed, so that what is then created through its gate does. */
int owner_disk_check_space(int minor, bool reserve, struct ferry_deadline deadline,
			   struct ferry_error *err);

/* Zero both slots: the resource is then fresh. Only at an operator's request. -ENOSPC as above,
 * with or without a stamp. DATA_SIZE: where content of unknown size ends, in bytes; 0: not told. */
int owner_disk_clear(int minor, uint64_t data_size, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* The device has grown, which moves the stamp's place: move the stamp there from its old place,
 * FROM, in bytes. 0 also if that was done before, or there was no stamp. */
int owner_disk_relocate(int minor, uint64_t from, struct ferry_deadline deadline,
			struct ferry_error *err);

/* 128 random bits as NONCE_LEN hex digits (getrandom). */
int nonce_generate(char ret_nonce[NONCE_SIZE], struct ferry_error *err);
