/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stamp on its disk: /dev/drbdMINOR of volume 0, opened O_DIRECT (and O_DSYNC to write), read
 * back after a write. All I/O is done in a child under a deadline, since DRBD may have frozen its
 * I/O. Only on a Primary: a Secondary cannot even be read, and "cannot read" is an error, never
 * "absent".
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/owner/record.h"

/* Read the stamp. STAMP_FOREIGN is an answer, not an error; WHY (may be NULL) gets the reason. */
int stamp_read(int minor, struct ferry_deadline d, enum stamp_state *ret_state,
	       struct stamp *ret_stamp, char *why, size_t why_size, struct ferry_error *e);
/* Read the stamp from this node's backing DISK, below the DRBD device of BYTES, because DRBD cannot
 * be read on a Secondary. This copy may be older than the resource's stamp, never newer: it can
 * show early that saved memory is stale, but never entitles a guest to run. */
int stamp_peek(const char *disk, uint64_t bytes, struct ferry_deadline d,
	       enum stamp_state *ret_state, struct stamp *ret_stamp, struct ferry_error *e);
/* Write S with seq = (what is on the disk) + 1, flush, read back and compare. Refuses to write over
 * STAMP_FOREIGN. *S gets the seq that was written. */
int stamp_write(int minor, struct stamp *s, struct ferry_deadline d, struct ferry_error *e);
/* Read and write the stamp in one child process, because a guest may be paused meanwhile. CHANGE
 * runs in the child: it gets the present stamp (seq 0: none yet), and returns 1 to write it as
 * changed, 0 to write nothing, or -errno. Returns what CHANGE returned; *ret_stamp (may be NULL)
 * gets the stamp that is then on the disk. */
int stamp_change(int minor, int (*change)(void *arg, struct stamp *s, struct ferry_error *e),
		 void *arg, struct ferry_deadline d, struct stamp *ret_stamp,
		 struct ferry_error *e);

/* -ENOSPC if the disk has no stamp yet, and a partition table, file system or the like (content.h)
 * reaches into its last MiB, or may do so. Each function that writes checks this itself. A disk
 * with a stamp is not probed: what its guest writes must not keep that guest from running.
 * RESERVE: note on the disk that it passed, so that what is then created through its gate does. */
int stamp_check_room(int minor, bool reserve, struct ferry_deadline d, struct ferry_error *e);

/* Zero both slots: the resource is then fresh. Only at an operator's request. -ENOSPC as above,
 * with or without a stamp. DATA_SIZE: where content of unknown size ends, in bytes; 0: not told. */
int stamp_clear(int minor, uint64_t data_size, struct ferry_deadline d, struct ferry_error *e);

/* The device has grown, which moves the stamp's place: move the stamp there from its old place,
 * FROM, in bytes. 0 also if that was done before, or there was no stamp. */
int stamp_follow(int minor, uint64_t from, struct ferry_deadline d, struct ferry_error *e);

/* 128 random bits as NONCE_LEN hex digits (getrandom). */
int nonce_make(char ret_nonce[NONCE_SIZE], struct ferry_error *e);
