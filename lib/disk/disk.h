/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The actions of ocf:ferry:drbd. Each returns 0 or -errno with the OCF code in E, and is
 * idempotent.
 */
#pragma once

#include <stdbool.h>

#include "lib/drbd/conf.h"
#include "lib/drbd/events.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct disk_opts {
	const char *resource;
	const char *instance; /* the cluster's name of this resource, for the promotion score; NULL:
				 set none */
	bool during_migration; /* dual_primary=during_migration: see disk_dual.h */
	const char *promoting; /* notify: the nodes that are about to be promoted, blank-separated;
				  NULL: not told */
	bool probe; /* Pacemaker's probe: report the true role, and set the score again */
	struct ferry_deadline deadline;
};

/* Bring the resource up, create closed gates once its disks are attached, wait a little for the
 * peers and for a short resync, and set the promotion score. */
int disk_start(const struct disk_opts *opts, struct ferry_error *err);
/* Remove the gates, take the resource down, remove the score. Fails if an open gate is in use. A
 * closed gate that a held guest still has open stays: it leads nowhere. */
int disk_stop(const struct disk_opts *opts, struct ferry_error *err);
/* Waits up to half a minute for a running resync to this disk, and refuses it if it is still
 * Inconsistent or Outdated, before asking the kernel. Afterwards checks that the role is Primary
 * and every local disk UpToDate; if not, demotes again and fails. Never uses --force. */
int disk_promote(const struct disk_opts *opts, struct ferry_error *err);
/* Promote for an early hand-off (handoff.h), ahead of Pacemaker: only if the peer is connected,
 * Secondary and as up to date as this disk. *ret_state: the resource before its promotion. */
int disk_promote_early(const struct disk_opts *opts, struct drbd_state *ret_state,
		       struct ferry_error *err);
/* Demote. Fails, naming the gate, if one is still open. */
int disk_demote(const struct disk_opts *opts, struct ferry_error *err);
/* Demote a disk that was promoted ahead of Pacemaker and that Pacemaker has not confirmed since:
 * nobody else would demote it. */
int disk_demote_unconfirmed(const struct disk_opts *opts, struct ferry_error *err);
/* *ret_code: 0 Secondary, 8 Primary, 7 not up, whatever the state of the peer. 190 and 191 instead
 * of 0 and 8, with the reason in ERR, only in an idle cluster: Pacemaker has not confirmed an early
 * hand-off, or two nodes stay Primary. 1 (9 on a Primary): a gate device is foreign, or a disk has
 * failed or was detached. Creates missing gates; updates the promotion score and node attribute. */
int disk_monitor(const struct disk_opts *opts, int *ret_code, struct drbd_state *ret_state,
		 struct ferry_error *err);
/* LEVEL 0: parameters alone; 10: configuration and host as well. */
int disk_validate(const struct disk_opts *opts, int level, struct ferry_error *err);
/* Pacemaker's notification of a peer's change: set the score again; with DURING_MOVE, also allow or
 * forbid two Primaries. TYPE_OP is "post-promote" and so on. */
int disk_notify(const struct disk_opts *opts, const char *type_op, struct ferry_error *err);

/* Promotion score by disk state: DISK_SCORE_UPTODATE if every local disk is UpToDate;
 * DISK_SCORE_CONSISTENT if one is only Consistent and no peer is connected (offered only while the
 * peer's node is a member of the cluster); else none (-1). All UpToDate nodes get the same score,
 * or the guest would be pulled back when a move's constraint is cleared.
 * doc/examples/single-primary.crm relies on the value 10000, and gives the guest a greater
 * stickiness. */
#define DISK_SCORE_UPTODATE 10000
#define DISK_SCORE_CONSISTENT 10
int disk_score(const struct drbd_state *state);

/* ---- internal to the disk's actions ---- */

/* All that would keep the resource CONF from starting on this node. Loads DRBD's module. */
int disk_check_host(const struct disk_opts *opts, const struct drbd_conf *conf,
		    struct ferry_error *err);
/* A score that cannot be set now is set by the next monitor: no reason to fail an action. */
void disk_set_score(const struct disk_opts *opts, int score);
/* Is another node of the resource's configuration a member of the cluster? True if that is not
 * known. */
bool disk_peer_is_member(const struct disk_opts *opts, const struct drbd_conf *conf);
/* disk_score(), but none (-1), with a log message, if an absent peer may have newer data and DRBD's
 * fencing would refuse the promotion. */
int disk_base_score(const struct disk_opts *opts, const struct drbd_state *state);
/* Set the score that STATE deserves. TYPE_OP as in disk_notify(), "" for no notification. */
void disk_update_score(const struct disk_opts *opts, const struct drbd_state *state,
		       const char *type_op);
/* Publish drbd_degradation() as the node attribute ferry-degraded-RESOURCE, and log its changes.
 * STATE is NULL for a resource that is down. */
void disk_report_redundancy(const struct disk_opts *opts, const struct drbd_state *state);
/* A disk that has failed or was detached is an error. */
int disk_check(const struct drbd_state *state, struct ferry_error *err);
