/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One send or fetch command: a file, a block device, or the two files of a checkpoint. */
#pragma once

#include <stdbool.h>

#include "lib/transfer/xfer.h"

struct job {
	struct xfer *xfer;
	enum frame_area area;
	const char *store; /* the peer's checkpoint directory; NULL: its default */
	bool follow, progress;
	const char *ringbuf_path; /* with follow; optional (lib/util/ringbuf.h) */
	uint64_t max_size; /* with follow, in bytes; 0: unknown */
	uint64_t files, bytes, kept; /* totals; kept: bytes that the receiver already had */
	unsigned int retries;
};

/* Send PATH under the name TARGET, by default its base name. */
int job_send(struct job *job, const char *path, const char *target, struct ferry_error *err);

/*
 * Fetch NAME to the path TARGET, by default its base name in the current directory. For a
 * checkpoint, TARGET is a directory.
 */
int job_fetch(struct job *job, const char *name, const char *target, struct ferry_error *err);
