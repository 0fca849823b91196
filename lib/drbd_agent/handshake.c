/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends a handshake of DRBD 8.4 between nodes with different volumes, under a running guest.
 *
 * That takes a forced disconnection, upon which a Primary suspends I/O for fencing, and never
 * completes a flush that is in flight. So the gates are drained first. That can outlast a monitor.
 */
#include "lib/drbd/drbd.h"
#include "lib/drbd/find.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/gate/exclusion.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"

#define STEP_TIMEOUT_MS 30000

static int drain_and_drop(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	volumes_autounlock int lock =
		volumes_lock(opts->resource, deadline_in(STEP_TIMEOUT_MS), err);
	struct drbd_state state;
	int r;

	if (lock < 0)
		return lock;
	r = drbd_get_state(opts->resource, deadline_in(STEP_TIMEOUT_MS), &state, err);
	if (r < 0 || !drbd_handshake_seems_stuck(&state))
		return r;
	/*
	 * The handshake itself can keep I/O suspended, so that the gates would never drain. Nor
	 * does one whose flush is lost already. Giving up then would make each monitor stall the
	 * guest.
	 */
	if (!state.suspended)
		call_or_warn(volumes_drain, opts->resource, deadline_in(STEP_TIMEOUT_MS));
	r = drbd_drop_handshake(opts->resource, deadline_in(STEP_TIMEOUT_MS), err);
	call_or_warn(volumes_resume, opts->resource);
	return r;
}

static int worker_main(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct drbd_agent_opts *opts = arg;
	const int r = opts->daemonize(err);

	if (r < 0)
		return r;
	detach_succeed(self);
	return call_or_warn(drain_and_drop, opts);
}

void drbd_agent_end_handshake(const struct drbd_agent_opts *opts)
{
	struct drbd_agent_opts copy = *opts;

	if (opts->daemonize)
		call_or_warn(detach_run, worker_main, &copy);
}
