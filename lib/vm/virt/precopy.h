/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Progress of the pre-copy phase of a live migration, and the policy if it does not converge. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

enum virt_convergence {
	VIRT_CONVERGE_NONE, /* abort the migration on timeout */
	VIRT_CONVERGE_AUTO, /* QEMU throttles the vCPUs progressively */
	VIRT_CONVERGE_PAUSE, /* pause the domain to finish; see precopy_pause_now() */
};

struct virt_progress {
	int64_t elapsed_ms, left_ms; /* since the start, and until the deadline */
	uint64_t total, processed, remaining; /* bytes of RAM */
	uint64_t dirty_rate, transfer_rate; /* bytes/s; 0 if not yet known */
	unsigned int iteration; /* the first sends all memory, later ones the dirty pages */
	unsigned int throttle; /* vCPU throttling, percent */
};

/* The current iteration, and the bytes remaining when it was first seen. Initialize to zero. */
struct precopy_round {
	unsigned int iteration;
	uint64_t bytes;
};

/* Pause only in the last third of the timeout, as documented in the manual. */
#define PRECOPY_PAUSE_SHARE 3

/* To be called with every progress report. */
void precopy_update(struct precopy_round *round, const struct virt_progress *progress);

/*
 * Whether to pause the domain now; TIMEOUT_MS is the total time for pre-copy. Never during the
 * first iteration, when the migration may still converge. Nor if the remaining memory, including
 * what may have been dirtied in this iteration, cannot be sent in time anyway.
 */
bool precopy_pause_now(const struct precopy_round *round, const struct virt_progress *progress,
		       int64_t timeout_ms);

/*
 * Report a timeout, with statistics and hints. PAUSED: the domain was paused to finish the
 * migration. Returns -ETIMEDOUT.
 */
int precopy_timeout_error(const struct precopy_round *round, const struct virt_progress *progress,
			  enum virt_convergence convergence, bool paused, struct ferry_error *err);
