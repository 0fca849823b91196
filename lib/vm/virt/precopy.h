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

/* The interval between progress reports. */
#define PRECOPY_POLL_MS 200

/*
 * QEMU's downtime limit. QEMU switches over as soon as it can keep the limit, even if one more
 * iteration would leave next to nothing to send. So the limit starts low, and rises only for a
 * guest that needs it.
 */
struct precopy_limit {
	unsigned int ms, max_ms;
	struct precopy_round smallest; /* the last iteration that was judged, and the least bytes */
	int64_t reachable_ms; /* the elapsed time when MAX_MS could first have been kept, or 0 */
};

/* The manual of migration_downtime names this value. */
#define PRECOPY_FIRST_LIMIT_MS 30

/* The limit at the start of a migration whose downtime may be up to MAX_MS. */
struct precopy_limit precopy_first_limit(unsigned int max_ms);

/*
 * Update LIMIT from a progress report. It is doubled after each iteration that has not shrunk by a
 * quarter. It goes straight to its maximum if QEMU throttles the guest, if half of the time is
 * used, or before further iterations would prolong the migration by more than an eighth.
 */
void precopy_raise_limit(struct precopy_limit *limit, const struct virt_progress *progress);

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
