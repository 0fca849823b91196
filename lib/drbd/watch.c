/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows DRBD's events, instead of starting a process for each look at the state. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

struct drbd_watch {
	struct run_stream *stream;
	struct drbd_state state;
};

int drbd_watch_open(const char *resource, struct drbd_watch **ret_w, struct ferry_error *err)
{
	const char *const argv[] = { drbd_setup_program(), "events2", "--statistics", resource,
				     NULL };
	struct drbd_watch *w = calloc(1, sizeof *w);
	int r;

	if (!w)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to follow DRBD's events");
	r = run_stream_open(argv, &w->stream, err);
	if (r < 0) {
		free(w);
		return r;
	}
	drbd_state_init(&w->state, resource);
	*ret_w = w;
	return 0;
}

/* Take in the next event. -ETIMEDOUT: none by DEADLINE, and ERR is untouched. */
static int take_in(struct drbd_watch *w, struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *line;
	size_t len;
	int r = run_stream_line(w->stream, deadline, &line, &len);

	if (r == 1)
		return drbd_state_feed(&w->state, line, len, err);
	if (r == 0)
		return error_set(err, OCF_ERR_GENERIC, EPIPE, "drbdsetup events2 ended by itself");
	return r == -ETIMEDOUT
		       ? r
		       : error_set(err, OCF_ERR_GENERIC, -r, "drbdsetup events2: %s", strerror(-r));
}

int drbd_watch_until(struct drbd_watch *w, bool (*done)(const struct drbd_state *state, void *arg),
		     void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state,
		     struct ferry_error *err)
{
	int r = 0;

	while (r == 0 && (!w->state.initial_done || (done && !done(&w->state, arg))))
		r = take_in(w, deadline, err);
	if (r == -ETIMEDOUT && !w->state.initial_done)
		error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "drbdsetup events2 %s does not answer",
			  w->state.resource);
	else if (r == -ETIMEDOUT)
		error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
			  "DRBD resource '%s' did not come to the wanted state in time",
			  w->state.resource);
	*ret_state = w->state;
	return r;
}

int drbd_watch_poll(struct drbd_watch *w, const struct drbd_state **ret_state,
		    struct ferry_error *err)
{
	int r;

	do
		r = take_in(w, deadline_in(0), err);
	while (r == 0);
	if (r != -ETIMEDOUT)
		return r;
	*ret_state = &w->state;
	return 0;
}

void drbd_watch_close(struct drbd_watch *w)
{
	if (!w)
		return;
	run_stream_close(w->stream);
	free(w);
}

int drbd_wait(const char *resource, bool (*done)(const struct drbd_state *state, void *arg),
	      void *arg, struct ferry_deadline deadline, struct drbd_state *ret_state,
	      struct ferry_error *err)
{
	struct drbd_watch *w;
	int r = drbd_watch_open(resource, &w, err);

	if (r < 0)
		return r;
	r = drbd_watch_until(w, done, arg, deadline, ret_state, err);
	drbd_watch_close(w);
	return r;
}
