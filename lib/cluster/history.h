/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes finished moves from Pacemaker's status section. For each node Pacemaker (2.1 and 3.0)
 * keeps a resource's last migrate_to and last migrate_from for good, and takes them for current. So
 * if a transition is replanned while a guest's memory is being sent, the move counts as finished,
 * because an earlier one in the same direction was. And if a guest's history is cleaned up on its
 * node, the guest is restarted, because an old migrate_to on another node has lost its
 * migrate_from.
 *
 * A probe that finds the guest running is recorded twice, the second time as a failure and without
 * the digest that allows a reload. With that entry, a change of any parameter restarts the guest.
 *
 * So these entries are deleted, but only once the guest runs and the cluster is idle, because any
 * change of the status makes Pacemaker replan. tests/sim/forgotten shows both problems, and that
 * this cures them.
 *
 * Until then a cleanup or refresh may still make Pacemaker restart a healthy guest; so it does
 * after a failed move that has left a copy on the target, because the probes find the guest twice.
 * Such a stop must save the memory. /run/ferry/moved/INSTANCE tells how things stand on this node.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

enum history {
	HISTORY_CLEAN,
	HISTORY_LEAVING, /* a move from here was begun; if it fails, that lasts until somebody
			    cleans up */
	HISTORY_DUE, /* the guest was started here or moved here: its old moves are to be deleted
			once the cluster is idle */
	HISTORY_PROBED, /* a probe has found the guest; the deletion is due as well */
};

/* INSTANCE is the cluster's name of the resource. NULL, for a helper that is run by hand, has no
 * history. */
void history_set(const char *instance, enum history h);
enum history history_get(const char *instance);
/* Delete, with cibadmin, a successful probe's second entry, and
 * every migrate_to and migrate_from that was followed on the same node by a successful start or
 * stop, or by a monitor that found nothing running. The others stay, because they still tell where
 * the resource is. (Such a monitor follows a restart of the node's controller; with the old
 * entries, each new plan would recover the guest.) While the cluster is busy this does nothing and
 * returns 0: the deletion is still due. */
int history_prune(const char *instance, struct ferry_deadline deadline, struct ferry_error *err);
