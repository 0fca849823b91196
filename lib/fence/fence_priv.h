/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the actions of ferry-fence share. Functions that take ERR return 0 or -errno. */
#pragma once

#include "lib/drbd/events.h"
#include "lib/fence/cib.h"
#include "lib/fence/fence.h"
#include "lib/fence/file.h"

/* A round that takes longer is killed and repeated. */
#define FENCE_ROUND_TIMEOUT_MS 90000

/* The format of an XPath that selects a ban by its ID, provided that it exempts the given node. */
#define FENCE_BAN_XPATH "//rsc_location[@id='%s'][rule/expression/@value='%s']"

/* DRBD's and the cluster's state. Exists only in a bounded() child, whose exit frees it. */
struct view {
	const struct fence_opts *opts;
	struct drbd_state drbd;
	const xmlNode *cib, *nodes, *constraints;
	struct fence_resource rsc;
	char self[NAME_SIZE], peer[NAME_SIZE]; /* cluster node names */
};

/* view.c */

/* The lock is held until the child exits. */
int fence_take_lock(const struct view *view, enum fence_file kind, struct ferry_error *err);

/* Take the lock FENCE_FILE_UPDATE, and read DRBD's state into VIEW. */
int fence_read_drbd(struct view *view, struct ferry_error *err);

/* Read the CIB into VIEW. Returns -ENOENT only if no clone manages the resource. */
int fence_read_cib(struct view *view, struct ferry_error *err);

/*
 * fence_read_cib(), and set VIEW->peer to the cluster node of DRBD's PEER, which may be NULL.
 * -ENXIO if none matches.
 */
int fence_read_cib_for_peer(struct view *view, const struct drbd_peer *peer,
			    struct ferry_error *err);

/*
 * Returns the peer NODE_ID, or the first peer if NODE_ID is negative. The result may be NULL: DRBD
 * 8.4 lists no connection while it is StandAlone.
 */
const struct drbd_peer *fence_find_connection(const struct drbd_state *state, int node_id);

/* A ban that exempts this node and the peers that are in sync. The caller frees it. */
char *fence_format_ban(const struct view *view);

/* Add the result of fence_format_ban() to the CIB. */
int fence_create_ban(const struct view *view, struct ferry_error *err);

/* Remove the ban, or only the exemption of NODE, provided that it still exempts HOLDER. */
int fence_remove_from_ban(const struct view *view, const char *holder, const char *node,
			  struct ferry_error *err);

/* fence.c */

/* Call FN for each disconnected peer of STATE, until it fails. -ECANCELED if there is none. */
int fence_for_each_lost_peer(const struct fence_opts *opts, const struct drbd_state *state,
			     int (*fn)(const struct fence_opts *, struct ferry_error *),
			     struct ferry_error *err);
