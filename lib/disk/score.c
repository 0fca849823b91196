/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The promotion score: how fit this node's disk is to be Primary. */
#include "lib/cluster/cluster.h"
#include "lib/disk/dual_primary.h"
#include "lib/drbd/drbd.h"
#include "lib/util/log.h"

#define IDLE_MS 8000 /* for the DC's answer */

int disk_score(const struct drbd_state *state)
{
	bool consistent = state->nvolumes > 0;

	if (!state->exists)
		return -1;
	if (drbd_all_uptodate(state))
		return DISK_SCORE_UPTODATE;
	for (unsigned int i = 0; i < state->nvolumes; i++)
		if (state->volumes[i].disk < DRBD_CONSISTENT)
			consistent = false;
	for (unsigned int i = 0; i < state->npeers; i++)
		if (state->peers[i].connected)
			consistent = false;
	return consistent ? DISK_SCORE_CONSISTENT : -1;
}

void disk_set_score(const struct disk_opts *opts, int score)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (opts->instance &&
	    cluster_set_promotion(opts->instance, score, opts->deadline, &why) < 0)
		log_warning("%s", why.text);
}

bool disk_peer_is_member(const struct disk_opts *opts, const struct drbd_conf *conf)
{
	struct cluster_membership view;
	unsigned int n = 0;

	if (!opts->instance || conf->nhosts == 0 ||
	    cluster_get_membership(opts->deadline, &view, NULL) < 0)
		return true; /* not known: then wait, and let the kernel refuse */
	for (unsigned int i = 0; i < conf->nhosts; i++)
		n += cluster_has_host(&view, conf->hosts[i], opts->deadline);
	return n > 1;
}

/*
 * After a stop of both nodes, a disk that is only Consistent may lack later writes of the other
 * node. DRBD promotes it only if its fencing handler can keep the peer from being promoted, which
 * requires the peer's node to be in the cluster. Otherwise the promotion would fail, and the
 * failure would ban this disk when the peer comes back.
 */
int disk_base_score(const struct disk_opts *opts, const struct drbd_state *state)
{
	int score = disk_score(state);
	struct drbd_conf conf;

	if (opts->instance && score == DISK_SCORE_CONSISTENT &&
	    drbd_conf_load(opts->resource, opts->deadline, &conf, NULL) == 0 &&
	    !disk_peer_is_member(opts, &conf)) {
		log_warning("%s: the disk here is Consistent, but its peer is neither connected "
			    "nor a member of the cluster, and may have newer data: not offered for "
			    "promotion; start the peer's node, or if it is lost for good, see man "
			    "ferry-drbd, A NODE THAT COMES UP ALONE",
			    opts->resource);
		score = -1;
	}
	return score;
}

/*
 * The peer's disk may be about to start. It would connect, get the full score before this node's
 * next monitor, and attract a guest that was just created here. Only in an idle cluster is no such
 * start pending.
 */
static bool peer_may_start(const struct disk_opts *opts)
{
	bool idle = false;

	return opts->instance &&
	       (cluster_is_idle(deadline_min(opts->deadline, IDLE_MS), &idle, NULL) < 0 || !idle);
}

void disk_update_score(const struct disk_opts *opts, const struct drbd_state *state,
		       const char *type_op)
{
	int score = disk_base_score(opts, state);

	if (opts->during_migration)
		disk_dual_update_score(opts, state, score, type_op);
	else if (score != DISK_SCORE_CONSISTENT || !peer_may_start(opts))
		disk_set_score(opts, score);
}
