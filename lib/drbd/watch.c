/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Following DRBD's event stream, which avoids a process for each state query. */
#include <errno.h>
#include <glib.h>

#include "lib/drbd/drbd.h"
#include "lib/util/run.h"

struct drbd_watch {
	struct run_stream *stream;
	struct drbd_state reported;
	struct drbd_state all; /* corrected, and with every peer */
	struct drbd_state state;
	int only_peer; /* the node ID of the peer in STATE, or -1 for all */
};

int drbd_watch_open(const char *resource, struct drbd_watch **ret_watch, struct ferry_error *err)
{
	struct drbd_watch *watch = g_new0(struct drbd_watch, 1);
	int r = run_stream_open(ARGV(drbd_setup_program(), "events2", "--statistics", resource),
				&watch->stream, err);

	if (r < 0) {
		g_free(watch);
		return r;
	}
	drbd_state_init(&watch->state, resource);
	watch->reported = watch->all = watch->state;
	watch->only_peer = -1;
	*ret_watch = watch;
	return 0;
}

static void update_state(struct drbd_watch *watch)
{
	watch->all = watch->reported;
	if (watch->all.initial_done)
		drbd_correct_peer_disks(&watch->all);
	watch->state = watch->all;
	if (watch->only_peer >= 0)
		drbd_state_select_peer(&watch->state, watch->only_peer);
}

/* Returns -ETIMEDOUT, without setting ERR, if no event arrives by DEADLINE. */
static int process_event(struct drbd_watch *watch, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	const char *line;
	size_t len;
	int r = run_stream_line(watch->stream, deadline, &line, &len);

	if (r == 1)
		return drbd_state_feed(&watch->reported, line, len, err);
	if (r == 0)
		return error_fail(err, EPIPE, "drbdsetup events2 exited unexpectedly");
	if (r == -ETIMEDOUT)
		return r;
	return error_errno(err, -r, "drbdsetup events2");
}

int drbd_watch_until(struct drbd_watch *watch,
		     bool (*done)(const struct drbd_state *state, void *arg), void *arg,
		     struct ferry_deadline deadline, struct drbd_state *ret_state,
		     struct ferry_error *err)
{
	int r = 0;

	while (r == 0 && (!watch->state.initial_done || (done && !done(&watch->state, arg)))) {
		r = process_event(watch, deadline, err);
		update_state(watch);
	}
	if (r == -ETIMEDOUT && !watch->state.initial_done)
		error_fail(err, ETIMEDOUT, "drbdsetup events2 %s: timed out",
			   watch->state.resource);
	else if (r == -ETIMEDOUT)
		error_fail(err, ETIMEDOUT,
			   "DRBD resource '%s': timed out waiting for a state change",
			   watch->state.resource);
	*ret_state = watch->state;
	return r;
}

int drbd_watch_poll(struct drbd_watch *watch, const struct drbd_state **ret_state,
		    struct ferry_error *err)
{
	bool changed = false;
	int r;

	while ((r = process_event(watch, deadline_in(0), err)) == 0)
		changed = true;
	if (changed)
		update_state(watch);
	if (r != -ETIMEDOUT)
		return r;
	*ret_state = &watch->state;
	return 0;
}

void drbd_watch_select_peer(struct drbd_watch *watch, int node_id)
{
	watch->only_peer = node_id;
	drbd_state_select_peer(&watch->state, node_id);
}

const struct drbd_state *drbd_watch_all_peers(const struct drbd_watch *watch)
{
	return &watch->all;
}

void drbd_watch_close(struct drbd_watch *watch)
{
	if (!watch)
		return;
	run_stream_close(watch->stream);
	g_free(watch);
}

int drbd_wait(const char *resource, bool (*done)(const struct drbd_state *state, void *arg),
	      void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state,
	      struct ferry_error *err)
{
	struct drbd_watch *watch;
	int r = drbd_watch_open(resource, &watch, err);

	if (r < 0)
		return r;
	r = drbd_watch_until(watch, done, arg, deadline, ret_state, err);
	drbd_watch_close(watch);
	return r;
}
