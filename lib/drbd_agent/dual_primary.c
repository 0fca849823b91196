/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dual_primary=during_migration: sets DRBD's allow-two-primaries for the duration of a migration.
 * The state machine is in lib/drbd/dual.h.
 */
#include <errno.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/dual.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"

/* This node's record of the window. Like the option itself, it does not survive a reboot. */
static const struct statefile window_file = { STATEFILE_RUN "/drbd", ".dual-primary", name_valid };

static bool has_two_primaries(const struct drbd_state *state)
{
	return state->role == DRBD_PRIMARY && drbd_any_peer_primary(state);
}

/*
 * Whether a disconnected peer is a cluster member. DRBD 8.4 does not name its peers, so there any
 * other node of the resource counts.
 */
static bool lost_peer_is_member(const struct drbd_agent_opts *opts, const struct drbd_state *state)
{
	struct cluster_membership membership;
	struct drbd_conf conf;

	if (drbd_conf_load(opts->resource, opts->deadline, &conf, NULL) < 0)
		return true;
	if (drbd_module_major() == 8 ||
	    cluster_get_membership(opts->deadline, &membership, NULL) < 0)
		return drbd_agent_count_members(opts, &conf) > 1;
	drbd_for_each_peer (peer, state)
		if (!peer->connected && cluster_has_host(&membership, peer->name, opts->deadline))
			return true;
	return false;
}

static enum dual_event monitor_event(const struct drbd_agent_opts *opts,
				     const struct drbd_state *state, bool idle)
{
	if (has_two_primaries(state))
		return idle ? DUAL_EV_TWO_IDLE : DUAL_EV_TWO_BUSY;
	if (drbd_all_peers_connected(state))
		return idle ? DUAL_EV_ONE_IDLE : DUAL_EV_ONE_BUSY;
	return lost_peer_is_member(opts, state) ? DUAL_EV_DISCONNECTED : DUAL_EV_PEER_LOST;
}

/* Read the recorded window. A missing or unreadable record counts as a closed window. */
static void window_load(const struct drbd_agent_opts *opts, struct dual_window *window)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autofree char *text = NULL;
	int r = statefile_read(&window_file, opts->resource, &text, NULL, &cause);

	*window = (struct dual_window){ .state = DUAL_CLOSED };
	if (r == 0 && dual_window_parse(text, window, &cause) < 0)
		statefile_error(&window_file, opts->resource, -EINVAL, &cause);
	if (cause.code)
		log_warning("%s", cause.text);
}

/* Record WINDOW, or delete the record if it is closed. Errors are only logged. */
static void window_save(const struct drbd_agent_opts *opts, const struct dual_window *window)
{
	char text[64]; /* enough for any state and time */

	if (window->state == DUAL_CLOSED)
		call_or_warn(statefile_remove, &window_file, opts->resource);
	else if (dual_window_print(window, text, sizeof text) == 0)
		call_or_warn(statefile_write, &window_file, opts->resource, text);
}

static void log_window_closed(const struct drbd_agent_opts *opts, const struct dual_window *window,
			      const char *reason)
{
	long long ms = (long long)(now_ms() - window->since);

	trace_event("dual-primary-cleared", "%s after %lld ms, %s", opts->resource, ms, reason);
	log_info("%s: two Primaries were allowed for %lld ms (%s)", opts->resource, ms, reason);
}

/* Make the transition for EVENT: set or clear allow-two-primaries, and record the new WINDOW. */
static int apply_event(const struct drbd_agent_opts *opts, struct dual_window *window,
		       enum dual_event event, enum dual_action *ret_action, struct ferry_error *err)
{
	struct dual_transition transition = dual_next(window->state, event);
	enum dual_state old = window->state;
	int r;

	*ret_action = transition.action;
	if (transition.action == DUAL_ALLOW) {
		/*
		 * Record the window first. If the option is then never set, the next monitor sees
		 * that in the kernel, and closes the window.
		 */
		if (old == DUAL_CLOSED)
			window->since = now_ms();
		window->state = transition.next;
		window_save(opts, window);
		r = drbd_two_primaries_set(opts->resource, true, opts->deadline, err);
		if (r < 0)
			return r;
		trace_event("dual-primary-allowed", "%s", opts->resource);
		return 0;
	}
	if (transition.action == DUAL_CLEAR) {
		r = drbd_two_primaries_set(opts->resource, false, opts->deadline, err);
		if (r < 0)
			return r;
		log_window_closed(opts, window, "cleared locally");
	}
	window->state = transition.next;
	if (window->state != old)
		window_save(opts, window);
	return 0;
}

/* Handle EVENT while the kernel allows two Primaries. */
static int handle_event(const struct drbd_agent_opts *opts, enum dual_event event,
			enum dual_action *ret_action, struct ferry_error *err)
{
	struct dual_window window;

	window_load(opts, &window);
	if (window.state == DUAL_CLOSED) {
		/* The peer's agent or the administrator has set the option: start the window. */
		window = (struct dual_window){ DUAL_ALLOWED, now_ms() };
		window_save(opts, &window);
	}
	return apply_event(opts, &window, event, ret_action, err);
}

void drbd_agent_dual_reset(const struct drbd_agent_opts *opts)
{
	struct dual_window window;

	window_load(opts, &window);
	if (window.state == DUAL_CLOSED)
		return;
	log_window_closed(opts, &window, "cleared by the peer or with the connection");
	window.state = DUAL_CLOSED;
	window_save(opts, &window);
}

/* Query allow-two-primaries, and close the recorded window if it is not set. */
static int query_allowed(const struct drbd_agent_opts *opts, bool *ret_allowed,
			 struct ferry_error *err)
{
	int r = drbd_two_primaries_get(opts->resource, opts->deadline, ret_allowed, err);

	if (r == 0 && !*ret_allowed)
		drbd_agent_dual_reset(opts);
	return r;
}

static int handle_pre_promote(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			      struct ferry_error *err)
{
	enum dual_action action;
	struct dual_window window;

	if (!dual_second_primary(state, opts->promoting))
		return 0;
	/*
	 * DRBD does not reconnect if the nodes disagree about the option, and disconnected
	 * Primaries would diverge.
	 */
	if (!drbd_all_peers_connected(state))
		return error_fail(err, ENOTCONN,
				  "%s: not connected to its peer; cannot allow two Primaries",
				  opts->resource);
	window_load(opts, &window);
	return apply_event(opts, &window, DUAL_EV_PRE_PROMOTE, &action, err);
}

int drbd_agent_dual_notify(const struct drbd_agent_opts *opts, const char *notification,
			   const struct drbd_state *state, struct ferry_error *err)
{
	enum dual_event event = DUAL_EV_ENDED;
	enum dual_action action;
	bool allowed;
	int r;

	if (strcmp(notification, "pre-promote") == 0)
		return handle_pre_promote(opts, state, err);
	if (strcmp(notification, "post-promote") == 0)
		event = DUAL_EV_ONE_BUSY;
	else if (strcmp(notification, "post-demote") != 0 &&
		 strcmp(notification, "post-stop") != 0 && strcmp(notification, "pre-start") != 0)
		return 0;
	r = query_allowed(opts, &allowed, err);
	if (r < 0 || !allowed)
		return r;
	return handle_event(opts, has_two_primaries(state) ? DUAL_EV_TWO_BUSY : event, &action,
			    err);
}

/*
 * Whether the cluster is known to be idle. This contacts the DC, so call it only while two
 * Primaries are allowed.
 */
static bool query_idle(const struct drbd_agent_opts *opts)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = pacemaker_is_idle(deadline_half(opts->deadline), &cause);

	if (r < 0)
		log_warning("%s: cluster state unknown, so two Primaries remain allowed: %s",
			    opts->resource, cause.text);
	return r > 0;
}

bool drbd_agent_dual_monitor(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			     int base_score, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	enum dual_action action = DUAL_NOTHING;
	bool allowed = false, idle = false, in_use = false;
	char holder[200] = "";
	int r = query_allowed(opts, &allowed, &cause);

	if (r == 0 && allowed) {
		idle = query_idle(opts);
		r = handle_event(opts, monitor_event(opts, state, idle), &action, &cause);
	}
	if (r < 0)
		log_warning("%s: %s; the next monitor tries again", opts->resource, cause.text);
	if (has_two_primaries(state))
		in_use = drbd_find_holder(state, holder, sizeof holder);
	drbd_agent_set_score(opts, dual_score(state, base_score, in_use, idle, false));
	if (action != DUAL_REPORT)
		return false;
	error_clear(err);
	error_set(err, OCF_DEGRADED_PROMOTED, 0,
		  "%s: Primary on two nodes outside a migration (local holder: %s); "
		  "a migration failed, the guest is unmanaged, or the source has the device open; "
		  "see crm_mon and ferry-drbd(8), DUAL-PRIMARY MIGRATION",
		  opts->resource, in_use ? holder : "none");
	return true;
}
