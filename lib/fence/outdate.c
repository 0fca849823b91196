/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The administrator's declaration that an absent peer is lost. */
#include <errno.h>
#include <glib.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/fence/fence_priv.h"
#include "lib/fence/peer.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"

/*
 * The bounded() child of check_peer_down() and give_up_peer(). Returns -EPERM unless the peer's
 * disk is known not to be running.
 */
static int give_up_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	struct fence_facts facts = { .flags = 0 };
	const bool *check_only = reply;
	const struct drbd_peer *peer;
	int r = fence_read_drbd(&view, err);

	if (r < 0)
		return r;
	peer = fence_find_connection(&view.drbd, view.opts->peer_node_id);
	if (peer && drbd_peer_is_tiebreaker(peer))
		return 0;
	r = fence_read_cib_for_peer(&view, peer, err);
	if (r < 0)
		return r;
	if (!fence_is_quorate(view.cib))
		return error_fail(err, EPERM,
				  "this partition has no quorum; see ferry-fence(8), A LOST PEER");
	fence_cib_facts(view.cib, &view.rsc, view.self, view.peer, &facts);
	if (facts.node == FENCE_NODE_MEMBER && facts.role == FENCE_ROLE_PROMOTED)
		return error_fail(err, EPERM,
				  "%s is promoted, and has the current data; let this disk connect",
				  view.peer);
	if (facts.node == FENCE_NODE_MEMBER && !fence_may_give_up(&facts))
		return error_fail(err, EPERM,
				  for_shell("the disk is running on %s; let it connect, or stop it "
					    "with crm node standby %s"),
				  view.peer, view.peer);
	if (!fence_may_give_up(&facts))
		return error_fail(err, EPERM,
				  "%s is neither fenced nor shut down; see ferry-fence(8)",
				  view.peer);
	if (*check_only)
		return 0;
	/*
	 * The lost node's CIB must not win when it returns: its ban would move the guest back to
	 * the data that was given up.
	 */
	if (facts.node == FENCE_NODE_DOWN)
		r = cluster_outrank_absent(deadline_never(), err);
	if (r < 0)
		return r;
	if (facts.ban == FENCE_BAN_SELF)
		return fence_remove_from_ban(&view, view.peer, NULL, err);
	return 0;
}

static int check_peer_down(const struct fence_opts *opts, struct ferry_error *err)
{
	bool check_only = true;

	return bounded("querying the cluster", give_up_in_child, (void *)opts, &check_only,
		       sizeof check_only, opts->deadline, err);
}

/* Overrule the CIB of a peer that is down, and remove a ban that it has left behind. */
static int give_up_peer(const struct fence_opts *opts, struct ferry_error *err)
{
	bool check_only = false;

	return bounded("updating the CIB", give_up_in_child, (void *)opts, &check_only,
		       sizeof check_only, opts->deadline, err);
}

/*
 * In a bounded() child: ban all peers that are not in sync. This only makes the ban stricter, so it
 * does not need FENCE_FILE_RELAX.
 */
static int ban_in_child(void *arg, void *reply, struct ferry_error *err)
{
	struct view view = { .opts = arg };
	g_autofree char *xpath = NULL, *ban = NULL;
	int r = fence_read_drbd(&view, err);

	if (r < 0)
		return r;
	r = fence_read_cib(&view, err);
	if (r < 0)
		return r;
	fence_file_mark_banned(&view.drbd);
	if (fence_cib_ban(view.constraints, &view.rsc, view.self, "") != FENCE_BAN_PEER)
		return fence_create_ban(&view, err);
	xpath = g_strdup_printf(FENCE_BAN_XPATH, view.rsc.ban_id, view.self);
	ban = fence_format_ban(&view);
	return pacemaker_replace(xpath, ban, deadline_never(), err);
}

/* Write the ban, and promote an Outdated disk. That needs force, and DRBD then calls no handler. */
static int promote_outdated(const struct fence_opts *opts, struct ferry_error *err)
{
	const int r = bounded("writing the ban", ban_in_child, (void *)opts, NULL, 0,
			      opts->deadline, err);

	if (r < 0)
		return r;
	return drbd_force_primary(opts->resource, opts->deadline, err);
}

int fence_outdate_peer(const struct fence_opts *opts,
		       int (*prepare)(const struct fence_opts *opts, struct ferry_error *err),
		       struct ferry_error *err)
{
	ferry_autoclose int override = fence_file_lock(opts->resource, FENCE_FILE_OVERRIDE);
	struct drbd_state state;
	int r;

	if (override < 0)
		return error_errno(err, -override, "cannot lock");
	r = drbd_get_state(opts->resource, opts->deadline, &state, err);
	if (r < 0)
		return r;
	if (!state.exists || state.role != DRBD_SECONDARY ||
	    (fence_local_state(&state) == FENCE_NO_DATA && !fence_is_outdated_alone(&state)) ||
	    drbd_fully_redundant(&state))
		return error_fail(err, EINVAL,
				  "not a disconnected Secondary with complete data; "
				  "see drbdadm status %s",
				  opts->resource);
	r = fence_for_each_lost_peer(opts, &state, check_peer_down, err);
	if (r < 0)
		return r;
	r = prepare(opts, err);
	if (r < 0)
		return r;
	r = fence_for_each_lost_peer(opts, &state, give_up_peer, err);
	if (r == 0)
		fence_file_mark_watched(opts->resource);
	/* Only a ban makes Pacemaker's promotion ignore the report of a stopped replica. */
	if (r == 0 && drbd_all_uptodate(&state) && fence_find_rival(&state))
		r = bounded("writing the ban", ban_in_child, (void *)opts, NULL, 0, opts->deadline,
			    err);
	if (r < 0 || drbd_all_uptodate(&state))
		return r;
	/* Only a promotion makes DRBD call the handler, and record its answer. */
	if (fence_is_outdated_alone(&state))
		r = promote_outdated(opts, err);
	else
		r = drbd_primary(&state, opts->deadline, err);
	if (r < 0)
		return r;
	return drbd_secondary(&state, opts->deadline, err);
}
