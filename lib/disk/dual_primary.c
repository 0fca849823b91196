/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/disk/dual_primary.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/dual.h"
#include "lib/drbd/dual_file.h"
#include "lib/util/blockdev.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static bool two_primaries(const struct drbd_state *state)
{
	return state->role == DRBD_PRIMARY && drbd_any_peer_primary(state);
}

static bool all_connected(const struct drbd_state *state)
{
	for (unsigned int i = 0; i < state->npeers; i++)
		if (!state->peers[i].connected)
			return false;
	return state->npeers > 0;
}

/* Is the node of a disconnected peer a member? DRBD 8.4 does not name its peers: then any other
 * node of the resource counts. */
static bool lost_peer_is_member(const struct disk_opts *opts, const struct drbd_state *state)
{
	struct cluster_membership view;
	struct drbd_conf conf;

	if (drbd_conf_load(opts->resource, opts->deadline, &conf, NULL) < 0)
		return true;
	if (drbd_module_major() == 8 || cluster_get_membership(opts->deadline, &view, NULL) < 0)
		return disk_peer_is_member(opts, &conf);
	for (unsigned int i = 0; i < state->npeers; i++)
		if (!state->peers[i].connected &&
		    cluster_has_host(&view, state->peers[i].name, opts->deadline))
			return true;
	return false;
}

static enum dual_event event_of(const struct disk_opts *opts, const struct drbd_state *state,
				bool idle)
{
	if (two_primaries(state))
		return idle ? DUAL_EV_TWO_IDLE : DUAL_EV_TWO_BUSY;
	if (all_connected(state))
		return idle ? DUAL_EV_ONE_IDLE : DUAL_EV_ONE_BUSY;
	return lost_peer_is_member(opts, state) ? DUAL_EV_DISCONNECTED : DUAL_EV_PEER_LOST;
}

/* A record that cannot be read is as good as none. */
static void recall(const struct disk_opts *opts, struct dual_window *w)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (dual_file_read(opts->resource, w, &why) == 0)
		return;
	log_warning("%s", why.text);
	*w = (struct dual_window){ .state = DUAL_CLOSED };
}

static void remember(const struct disk_opts *opts, const struct dual_window *w)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (dual_file_write(opts->resource, w, &why) < 0)
		log_warning("%s", why.text);
}

static void tell_window(const struct disk_opts *opts, const struct dual_window *w, const char *how)
{
	long long ms = (long long)(now_ms() - w->since);

	trace_event("dual-primary-cleared", "%s after %lld ms, %s", opts->resource, ms, how);
	log_info("%s: two Primaries were allowed here for %lld ms (%s)", opts->resource, ms, how);
}

static int apply(const struct disk_opts *opts, struct dual_window *w, enum dual_event ev,
		 enum dual_action *ret_action, struct ferry_error *err)
{
	struct dual_transition st = dual_next(w->state, ev);
	enum dual_state old = w->state;
	int r = 0;

	*ret_action = st.action;
	if (st.action == DUAL_ALLOW) {
		/* Write the record first: after a crash in between, the kernel contradicts it, and
		 * the kernel's word counts. */
		if (old == DUAL_CLOSED)
			w->since = now_ms();
		w->state = st.next;
		remember(opts, w);
		r = drbd_two_primaries_set(opts->resource, true, opts->deadline, err);
		if (r == 0)
			trace_event("dual-primary-allowed", "%s", opts->resource);
		return r;
	}
	if (st.action == DUAL_CLEAR) {
		r = drbd_two_primaries_set(opts->resource, false, opts->deadline, err);
		if (r < 0)
			return r;
		tell_window(opts, w, "cleared here");
	}
	w->state = st.next;
	if (w->state != old)
		remember(opts, w);
	return 0;
}

/* Handle EV while the kernel allows two Primaries. */
static int settle(const struct disk_opts *opts, enum dual_event ev, enum dual_action *ret_action,
		  struct ferry_error *err)
{
	struct dual_window w;

	recall(opts, &w);
	if (w.state == DUAL_CLOSED) {
		/* Allowed by the peer's notification a moment ago, or by hand: count the time from
		 * now. */
		w = (struct dual_window){ DUAL_ALLOWED, now_ms() };
		remember(opts, &w);
	}
	return apply(opts, &w, ev, ret_action, err);
}

void disk_dual_reset(const struct disk_opts *opts)
{
	struct dual_window w;

	recall(opts, &w);
	if (w.state == DUAL_CLOSED)
		return;
	tell_window(opts, &w, "by the peer, or with the connection");
	w.state = DUAL_CLOSED;
	remember(opts, &w);
}

/* Does the kernel allow two Primaries? If not, close the record. */
static int look(const struct disk_opts *opts, bool *ret_allowed, struct ferry_error *err)
{
	int r = drbd_two_primaries_get(opts->resource, opts->deadline, ret_allowed, err);

	if (r == 0 && !*ret_allowed)
		disk_dual_reset(opts);
	return r;
}

static int announced(const struct disk_opts *opts, const struct drbd_state *state,
		     struct ferry_error *err)
{
	enum dual_action action;
	struct dual_window w;

	if (!dual_second_primary(state, opts->promoting))
		return 0;
	/* If only one end allowed two Primaries, DRBD would not connect again; and disconnected
	 * Primaries would diverge. */
	if (!all_connected(state))
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
				 "'%s' is not connected to its peer: two Primaries are not allowed",
				 opts->resource);
	recall(opts, &w);
	return apply(opts, &w, DUAL_EV_PRE_PROMOTE, &action, err);
}

int disk_dual_notify(const struct disk_opts *opts, const char *type_op,
		     const struct drbd_state *state, struct ferry_error *err)
{
	enum dual_event ev = DUAL_EV_ENDED;
	enum dual_action action;
	bool allowed;
	int r;

	if (strcmp(type_op, "pre-promote") == 0)
		return announced(opts, state, err);
	if (strcmp(type_op, "post-promote") == 0)
		ev = DUAL_EV_ONE_BUSY;
	else if (strcmp(type_op, "post-demote") != 0 && strcmp(type_op, "post-stop") != 0 &&
		 strcmp(type_op, "pre-start") != 0)
		return 0;
	r = look(opts, &allowed, err);
	if (r < 0 || !allowed)
		return r;
	return settle(opts, two_primaries(state) ? DUAL_EV_TWO_BUSY : ev, &action, err);
}

static bool is_held(const struct drbd_state *state, char *buf, size_t size)
{
	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (blockdev_holder(DRBD_BLOCK_MAJOR, (unsigned int)state->volumes[i].minor, buf,
				    size))
			return true;
	return false;
}

static void offer(const struct disk_opts *opts, const struct drbd_state *state, int quality,
		  bool held, bool idle, bool stopped)
{
	int score = dual_score(state, quality, held, idle, stopped);

	if (score != DUAL_SCORE_KEEP)
		disk_set_score(opts, score);
}

void disk_dual_update_score(const struct disk_opts *opts, const struct drbd_state *state,
			    int quality, const char *type_op)
{
	offer(opts, state, quality, false, false, strcmp(type_op, "post-stop") == 0);
}

/* Asks the cluster's controller, so call it only if two Primaries are still allowed. */
static bool is_idle(const struct disk_opts *opts)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	bool idle = false;

	if (cluster_is_idle(opts->deadline, &idle, &why) < 0)
		log_warning("%s: nobody says whether a move is under way, so two Primaries stay "
			    "allowed for now: %s",
			    opts->resource, why.text);
	return idle;
}

bool disk_dual_monitor(const struct disk_opts *opts, const struct drbd_state *state, int quality,
		       struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	enum dual_action action = DUAL_NOTHING;
	bool allowed = false, idle = false, held = false;
	char holder[200] = "";
	int r = look(opts, &allowed, &why);

	if (r == 0 && allowed) {
		idle = is_idle(opts);
		r = settle(opts, event_of(opts, state, idle), &action, &why);
	}
	if (r < 0)
		log_warning("%s: %s; the next monitor tries again", opts->resource, why.text);
	if (two_primaries(state))
		held = is_held(state, holder, sizeof holder);
	offer(opts, state, quality, held, idle, false);
	if (action != DUAL_REPORT)
		return false;
	error_clear(err);
	error_set(err, OCF_DEGRADED_PROMOTED, 0,
		  "'%s' is Primary on two nodes though no move is under way (here held open by "
		  "%s): a migration has failed, or something else has the device open on the node "
		  "that the guest has left; see crm_mon, and man ferry-drbd, TWO PRIMARIES DURING "
		  "A MOVE",
		  opts->resource, held ? holder : "nobody");
	return true;
}
