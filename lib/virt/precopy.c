/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/virt/precopy.h"

#include <errno.h>
#include <stdio.h>

#include "lib/util/ocf.h"

#define MIB (1024.0 * 1024.0)

/* Bytes sent a second, as QEMU measures them; the average until it has. */
static uint64_t speed(const struct virt_progress *p)
{
	if (p->transfer_rate > 0 || p->elapsed_ms <= 0)
		return p->transfer_rate;
	return p->processed / (uint64_t)p->elapsed_ms * 1000;
}

void precopy_update(struct precopy_round *r, const struct virt_progress *p)
{
	if (p->iteration != r->iteration)
		*r = (struct precopy_round){ p->iteration, p->remaining };
}

bool precopy_pause_now(const struct precopy_round *r, const struct virt_progress *p,
		       int64_t span_ms)
{
	if (p->iteration < 2 || p->left_ms <= 0 || p->left_ms > span_ms / PRECOPY_PAUSE_SHARE)
		return false;
	return (double)(p->remaining + r->bytes) <= (double)speed(p) * (double)p->left_ms / 1000;
}

int precopy_timeout_error(const struct precopy_round *r, const struct virt_progress *p,
			  enum virt_convergence c, bool paused, struct ferry_error *err)
{
	const double left = (double)p->remaining / MIB, all = (double)p->total / MIB,
		     goes = (double)speed(p) / MIB;
	const double again = r->bytes > p->remaining ? (double)r->bytes / MIB : left;
	const long long s = p->elapsed_ms / 1000;
	char cure[240];

	if (p->total == 0)
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the memory did not arrive in time: libvirt had not begun to send "
				 "it; look at its log on the target, or raise migrate_to's "
				 "timeout");
	if (p->iteration < 2)
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the memory did not arrive in time: after %lld s %.1f MiB of %.1f "
				 "MiB had not been sent once, at %.1f MiB/s; raise migrate_to's "
				 "timeout, or migration_bandwidth if that holds it back",
				 s, left, all, goes);
	if (paused)
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the memory did not arrive in time, although the guest was paused "
				 "for the rest: after %lld s %.1f MiB of %.1f MiB were left, at "
				 "%.1f MiB/s; raise migrate_to's timeout or migration_bandwidth",
				 s, left, all, goes);
	switch (c) {
	case VIRT_CONVERGE_AUTO:
		snprintf(cure, sizeof cure,
			 "slowing its CPUs down by %u %% was not enough; "
			 "migration_convergence=pause would pause it for the rest; or raise",
			 p->throttle);
		break;
	case VIRT_CONVERGE_PAUSE:
		snprintf(cure, sizeof cure,
			 "it was not paused for the rest, which would not have gone in time "
			 "either; raise");
		break;
	default:
		snprintf(cure, sizeof cure,
			 "migration_convergence=auto-converge would slow the guest down, pause "
			 "would pause it for the rest; or raise");
		break;
	}
	return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
			 "the memory did not arrive in time: it changes at %.1f MiB/s and goes at "
			 "%.1f MiB/s, and after %lld s %.1f MiB of %.1f MiB had to be sent again; "
			 "%s migration_bandwidth, migration_downtime or migrate_to's timeout",
			 (double)p->dirty_rate / MIB, goes, s, again, all, cure);
}
