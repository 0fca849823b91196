/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The promotion score: how fit this node's disk is to be Primary. */
#include "lib/disk/dual_primary.h"
#include "lib/util/log.h"
#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"

#define IDLE_MS 8000 /* for the DC's answer */

int disk_score(const struct drbd_state *s)
{
	bool consistent = s->nvolumes > 0;

	if (!s->exists)
		return -1;
	if (drbd_all_uptodate(s))
		return DISK_SCORE_UPTODATE;
	for (unsigned int i = 0; i < s->nvolumes; i++)
		if (s->volumes[i].disk < DRBD_CONSISTENT)
			consistent = false;
	for (unsigned int i = 0; i < s->npeers; i++)
		if (s->peers[i].connected)
			consistent = false;
	return consistent ? DISK_SCORE_CONSISTENT : -1;
}

void disk_set_score(const struct disk_opts *o, int score)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (o->instance && cluster_set_promotion(o->instance, score, o->deadline, &why) < 0)
		log_warning("%s", why.text);
}

bool disk_peer_is_member(const struct disk_opts *o, const struct drbd_conf *c)
{
	struct cluster_view view;
	unsigned int n = 0;

	if (!o->instance || c->nhosts == 0 || cluster_look(o->deadline, &view, NULL) < 0)
		return true; /* not known: then wait, and let the kernel refuse */
	for (unsigned int i = 0; i < c->nhosts; i++)
		n += cluster_has_host(&view, c->hosts[i], o->deadline);
	return n > 1;
}

/*
 * After a stop of both nodes, a disk that is only Consistent may lack later writes of the other
 * node. DRBD promotes it only if its fencing handler can keep the peer from being promoted, which
 * requires the peer's node to be in the cluster. Otherwise the promotion would fail, and the
 * failure would ban this disk when the peer comes back.
 */
int disk_quality(const struct disk_opts *o, const struct drbd_state *s)
{
	int score = disk_score(s);
	struct drbd_conf c;

	if (o->instance && score == DISK_SCORE_CONSISTENT &&
	    drbd_conf_load(o->resource, o->deadline, &c, NULL) == 0 &&
	    !disk_peer_is_member(o, &c)) {
		log_warning("%s: the disk here is Consistent, but its peer is neither connected "
			    "nor a member of the cluster, and may have newer data: not offered for "
			    "promotion; start the peer's node, or if it is lost for good, see man "
			    "ferry-drbd, A NODE THAT COMES UP ALONE",
			    o->resource);
		score = -1;
	}
	return score;
}

/*
 * The peer's disk may be about to start. It would connect, get the full score before this node's
 * next monitor, and attract a guest that was just created here. Only in an idle cluster is no such
 * start pending.
 */
static bool peer_may_start(const struct disk_opts *o)
{
	bool idle = false;

	return o->instance &&
	       (cluster_idle(deadline_min(o->deadline, IDLE_MS), &idle, NULL) < 0 || !idle);
}

void disk_offer(const struct disk_opts *o, const struct drbd_state *s, const char *type_op)
{
	int score = disk_quality(o, s);

	if (o->during_move)
		disk_dual_offer(o, s, score, type_op);
	else if (score != DISK_SCORE_CONSISTENT || !peer_may_start(o))
		disk_set_score(o, score);
}
