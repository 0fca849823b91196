/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions around a resync, which keep the ban in step with the replicas. */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/find.h"
#include "lib/fence/fence_priv.h"
#include "lib/fence/peer.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"

#define RESYNC_END_MS 2000
/*
 * The time limit of before-resync-source, for which the guest's writes may have to wait. After a
 * timeout, the monitor writes the ban.
 */
#define RESYNC_DELAY_MS 2000

/* While the ban must stay for one replica, rewrite it if another has caught up or fallen behind. */
static int update_exemptions(const struct view *view, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(FENCE_BAN_XPATH, view->rsc.ban_id, view->self);
	g_autofree char *ban = fence_format_ban(view);
	char node[NAME_SIZE];

	if (!fence_has_current_data(&view->drbd) ||
	    (view->drbd.role != DRBD_PRIMARY &&
	     fence_cib_nexempt(view->constraints, &view->rsc) > 1))
		return 0;
	drbd_for_each_peer (peer, &view->drbd) {
		bool is_banned;

		if (!cib_node_name(view->nodes, peer->name, node))
			continue;
		is_banned = fence_cib_ban(view->constraints, &view->rsc, view->self, node) ==
			    FENCE_BAN_PEER;
		if (is_banned && fence_peer_in_sync(peer))
			trace_event("readmitting", "%s: %s", view->rsc.ban_id, node);
		else if (!is_banned && fence_peer_is_behind(peer) && fence_is_ahead(&view->drbd) &&
			 fence_is_quorate(view->cib))
			trace_event("banning", "%s: it is behind", node);
		else
			continue;
		return pacemaker_replace(xpath, ban, deadline_never(), err);
	}
	return 0;
}

static bool needs_ban(const struct drbd_state *state)
{
	return fence_is_ahead(state) || (fence_has_outdated_peer(state) &&
					 fence_file_is_marked(state->resource, FENCE_FILE_BANNED));
}

/* Peers must be able to find this node by its host name, even while it is down. */
static int publish_hostname(const struct view *view, struct ferry_error *err)
{
	if (cib_node_of_host(view->nodes, view->opts->host))
		return 0;
	return pacemaker_set_node_attribute(view->self, CIB_HOSTNAME_ATTRIBUTE, view->opts->host,
					    deadline_never(), err);
}

/*
 * Mark the peer NODE_ID as Inconsistent in STATE. After a resize, it is still UpToDate when DRBD
 * calls before-resync-source.
 */
static void anticipate_resync(struct drbd_state *state, int node_id)
{
	const struct drbd_peer *peer = fence_find_connection(state, node_id);

	if (peer)
		state->peers[peer - state->peers].volumes[0].disk = DRBD_INCONSISTENT;
}

/* In a bounded() child: create, rewrite or remove this node's ban, to match DRBD's state. */
static int update_ban(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	const char *resource = view.opts->resource;
	enum fence_ban ban;
	int r = fence_take_lock(&view, FENCE_FILE_RELAX, err);

	if (r < 0)
		return r;
	r = fence_read_drbd(&view, err);
	if (r < 0)
		return r;
	if (view.opts->resync_begins)
		anticipate_resync(&view.drbd, view.opts->peer_node_id);
	r = fence_read_cib(&view, err);
	if (r == -ENOENT) { /* no clone, so no ban */
		fence_file_mark(resource, FENCE_FILE_CLEAR);
		return 0;
	}
	if (r < 0)
		return r;
	ban = fence_cib_ban(view.constraints, &view.rsc, view.self, "");
	if (ban == FENCE_BAN_NONE && needs_ban(&view.drbd)) {
		log_info("%s: banning the replicas that are behind", resource);
		if (!fence_is_quorate(view.cib))
			return 0;
		r = fence_create_ban(&view, err);
		if (r == 0) /* so that the monitor removes it after the resync */
			fence_file_mark_banned(&view.drbd);
		return r;
	}
	if (ban == FENCE_BAN_PEER) {
		/* Empty the marker's list of peers, so that the monitor retries after a failure. */
		fence_file_mark(resource, FENCE_FILE_BANNED);
		if (!fence_may_unban(&view.drbd, fence_cib_nexempt(view.constraints, &view.rsc))) {
			if (view.drbd.npeers > 1)
				r = update_exemptions(&view, err);
			if (r == 0)
				fence_file_mark_banned(&view.drbd);
			return r;
		}
		r = fence_remove_from_ban(&view, view.self, NULL, err);
		if (r < 0)
			return r;
		trace_event("unbanned", "%s", view.rsc.ban_id);
		log_info("%s: all replicas are in sync; removed %s", resource, view.rsc.ban_id);
	}
	/* A conversion, a killed promotion or resume_io() may have left DRBD's quorum off. */
	if (view.drbd.npeers > 1 && drbd_fully_redundant(&view.drbd))
		r = drbd_restore_quorum(resource, deadline_never(), err);
	if (r < 0)
		return r;
	r = publish_hostname(&view, err);
	if (r < 0)
		return r;
	fence_file_mark_clear(resource, view.rsc.ban_id);
	return 0;
}

int fence_update_ban(const struct fence_opts *opts, struct ferry_error *err)
{
	return bounded("updating the ban", update_ban, (void *)opts, NULL, 0,
		       deadline_in(FENCE_ROUND_TIMEOUT_MS), err);
}

int fence_end_resync(const struct fence_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(FENCE_ROUND_TIMEOUT_MS);
	struct drbd_state state;

	if (drbd_module_major() >= 9 && drbd_get_state(opts->resource, deadline, &state, NULL) == 0)
		drbd_resend_missed_writes(&state, deadline);
	return fence_update_ban(opts, err);
}

int fence_before_resync(const struct fence_opts *opts, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(RESYNC_DELAY_MS);
	struct fence_opts resync_opts = *opts;
	struct drbd_state state;
	const int r = drbd_get_state(opts->resource, deadline, &state, err);

	if (r < 0)
		return r;
	anticipate_resync(&state, opts->peer_node_id);
	if (!fence_is_ahead(&state) || fence_file_ban_is_current(&state))
		return 0;
	resync_opts.resync_begins = true;
	return bounded("writing the ban", update_ban, &resync_opts, NULL, 0, deadline, err);
}

bool fence_resync_waits(const struct fence_opts *opts)
{
	const struct drbd_peer *peer = NULL;
	struct drbd_state state;

	if (drbd_module_major() < 9)
		return true;
	if (drbd_get_state(opts->resource, deadline_in(RESYNC_DELAY_MS), &state, NULL) == 0)
		peer = fence_find_connection(&state, opts->peer_node_id);
	if (!peer)
		return true;
	drbd_for_each_volume (volume, peer)
		if (strcmp(volume->replication, "WFBitMapS") == 0 ||
		    strcmp(volume->replication, "StartingSyncS") == 0)
			return true;
	return false;
}

int fence_check_resync(const struct fence_opts *opts, struct ferry_error *err)
{
	/* DRBD calls the handler for each volume, and only one of them may reconnect. */
	ferry_autoclose int lock = fence_file_lock(opts->resource, FENCE_FILE_RESYNC);
	const struct ferry_deadline deadline = deadline_in(FENCE_ROUND_TIMEOUT_MS);
	const struct drbd_peer *marked;
	struct drbd_state state;
	int r;

	if (lock < 0)
		return error_errno(err, -lock, "cannot lock");
	r = drbd_get_state(opts->resource, deadline, &state, err);
	/*
	 * A source learns of the end of its resync only after the handler has returned, and no
	 * event here says when. If it is disconnected before that, it begins another resync, during
	 * which this replica misses the Primary's writes.
	 */
	if (r == 0 && drbd_find_marked_peer(&state)) {
		deadline_sleep(deadline, RESYNC_END_MS);
		r = drbd_get_state(opts->resource, deadline, &state, err);
	}
	if (r < 0)
		return r;
	/*
	 * Blocks that stay marked as out of sync with another Secondary would look like damage
	 * after a migration. A reconnection clears the marks.
	 */
	marked = drbd_find_marked_peer(&state);
	if (marked)
		return drbd_restart_connection_now(opts->resource, marked, deadline, err);
	return drbd_resync_left_behind(&state, deadline, err);
}
