/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Convergence policy for pre-copy migration. No I/O. */
#include "lib/vm/virt/precopy.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>

#include "lib/util/units.h"

/* A lower downtime limit may prolong a migration by this fraction of its time. */
#define EXTRA_TIME_SHARE 8

/* Bytes/s as measured by QEMU, or the overall average until it reports a rate. */
static uint64_t transfer_rate(const struct virt_progress *progress)
{
	if (progress->transfer_rate > 0 || progress->elapsed_ms <= 0)
		return progress->transfer_rate;
	return progress->processed / (uint64_t)progress->elapsed_ms * 1000;
}

struct precopy_limit precopy_first_limit(unsigned int max_ms)
{
	return (struct precopy_limit){ .ms = MIN(max_ms, PRECOPY_FIRST_LIMIT_MS),
				       .max_ms = max_ms,
				       .smallest = { .iteration = 1, .bytes = UINT64_MAX } };
}

/* Whether a limit below the maximum would cost too much if it stayed until the next report. */
static bool needs_max_limit(const struct precopy_limit *limit, const struct virt_progress *progress)
{
	const int64_t extra_ms = progress->elapsed_ms + PRECOPY_POLL_MS - limit->reachable_ms;

	if (progress->throttle > 0 || progress->left_ms < progress->elapsed_ms)
		return true;
	return limit->reachable_ms > 0 && extra_ms > limit->reachable_ms / EXTRA_TIME_SHARE;
}

void precopy_raise_limit(struct precopy_limit *limit, const struct virt_progress *progress)
{
	struct precopy_round *smallest = &limit->smallest;
	const double bytes_per_ms = (double)transfer_rate(progress) / 1000;

	/* QEMU has sent everything, so the limit no longer matters. */
	if (progress->remaining == 0)
		return;
	/*
	 * Only the first report of an iteration tells its size. Later ones lack the pages that have
	 * been dirtied meanwhile.
	 */
	if (progress->iteration > smallest->iteration) {
		if (progress->remaining > smallest->bytes / 4 * 3)
			limit->ms = MIN(2 * limit->ms, limit->max_ms);
		if (!limit->reachable_ms &&
		    (double)progress->remaining <= bytes_per_ms * limit->max_ms)
			limit->reachable_ms = progress->elapsed_ms;
		smallest->iteration = progress->iteration;
		smallest->bytes = MIN(smallest->bytes, progress->remaining);
	}
	if (needs_max_limit(limit, progress))
		limit->ms = limit->max_ms;
}

void precopy_update(struct precopy_round *round, const struct virt_progress *progress)
{
	if (progress->iteration != round->iteration)
		*round = (struct precopy_round){ progress->iteration, progress->remaining };
}

bool precopy_pause_now(const struct precopy_round *round, const struct virt_progress *progress,
		       int64_t timeout_ms)
{
	if (progress->iteration < 2 || progress->left_ms <= 0 ||
	    progress->left_ms > timeout_ms / PRECOPY_PAUSE_SHARE)
		return false;
	return (double)(progress->remaining + round->bytes) <=
	       (double)transfer_rate(progress) * (double)progress->left_ms / 1000;
}

int precopy_timeout_error(const struct precopy_round *round, const struct virt_progress *progress,
			  enum virt_convergence convergence, bool paused, struct ferry_error *err)
{
	const double remaining = (double)progress->remaining / MIB,
		     total = (double)progress->total / MIB,
		     rate = (double)transfer_rate(progress) / MIB;
	const double dirty =
		round->bytes > progress->remaining ? (double)round->bytes / MIB : remaining;
	const long long seconds = progress->elapsed_ms / 1000;
	char hint[240];

	if (progress->total == 0)
		return error_fail(err, ETIMEDOUT,
				  "migration timed out: the transfer never started; check "
				  "libvirt's log on the target, or raise migrate_to's timeout");
	if (progress->iteration < 2)
		return error_fail(err, ETIMEDOUT,
				  "migration timed out: after %lld s %.1f MiB of %.1f MiB remained "
				  "in the first iteration, at %.1f MiB/s; raise migrate_to's "
				  "timeout, or migration_bandwidth if that is the limit",
				  seconds, remaining, total, rate);
	if (paused)
		return error_fail(err, ETIMEDOUT,
				  "migration timed out, although the domain was paused: after %lld "
				  "s %.1f MiB of %.1f MiB were left, at %.1f MiB/s; raise "
				  "migrate_to's timeout or migration_bandwidth",
				  seconds, remaining, total, rate);
	switch (convergence) {
	case VIRT_CONVERGE_AUTO:
		snprintf(hint, sizeof hint,
			 "throttling vCPUs by %u%% was not enough; migration_convergence=pause "
			 "would pause the domain; or raise",
			 progress->throttle);
		break;
	case VIRT_CONVERGE_PAUSE:
		snprintf(hint, sizeof hint, "not paused, as it would still have timed out; raise");
		break;
	default:
		snprintf(hint, sizeof hint,
			 "migration_convergence=auto-converge would throttle the vCPUs, pause "
			 "would pause the domain; or raise");
		break;
	}
	return error_fail(err, ETIMEDOUT,
			  "migration timed out: dirty rate %.1f MiB/s, transfer rate %.1f MiB/s; "
			  "after %lld s %.1f MiB of %.1f MiB were dirty; %s migration_bandwidth, "
			  "migration_downtime or migrate_to's timeout",
			  (double)progress->dirty_rate / MIB, rate, seconds, dirty, total, hint);
}
