/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry-xfer sends and fetches: one file, all of a directory, or the two files of a
 * checkpoint. */
#pragma once

#include <stdbool.h>

#include "lib/transfer/xfer.h"

struct job {
	struct xfer *x;
	enum frame_area area;
	const char *store; /* the peer's directory of checkpoints; NULL: its default */
	bool follow, progress;
	const char *recent; /* with follow: the newest bytes of the file (lib/util/ringbuf.h); may
			       be NULL */
	uint64_t room; /* with follow: how long the file may become; 0: not known */
	uint64_t files, bytes, kept; /* totals; kept: bytes that the receiver already had */
	unsigned int tries; /* connections that broke */
};

/* Send PATH under the name AS (NULL: its own last part). */
int job_send(struct job *j, const char *path, const char *as, struct ferry_error *err);
/* Fetch NAME to the path AS (NULL: its own last part, in the current directory); for a checkpoint
 * AS is the directory. */
int job_fetch(struct job *j, const char *name, const char *as, struct ferry_error *err);
