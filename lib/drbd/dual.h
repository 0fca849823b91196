/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Policy for dual_primary=during_migration of ocf:ferry:drbd: when to set and clear DRBD's
 * allow-two-primaries, and which node gets a promotion score. See doc/design/storage.md.
 *
 * The window is the period during which the option is set. The option is never in a configuration
 * file, so "drbdadm down" or a reboot clears it. The kernel is authoritative: if the option is off,
 * the window is closed, whatever the node has recorded.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/drbd/events.h"
#include "lib/util/error.h"

enum dual_state {
	DUAL_CLOSED, /* not allowed */
	DUAL_ALLOWED, /* allowed, for a pending promotion or an unknown reason */
	DUAL_OPEN, /* two Primaries have been seen */
	DUAL_LINGERING, /* there were still two when the cluster was idle */
	DUAL_STATES
};

enum dual_event {
	DUAL_EV_PRE_PROMOTE, /* Pacemaker is about to promote a second Primary */
	DUAL_EV_TWO_BUSY, /* two Primaries; cluster in transition, or its state unknown */
	DUAL_EV_TWO_IDLE, /* two Primaries; cluster idle */
	DUAL_EV_ONE_BUSY, /* one Primary or none, all peers connected */
	DUAL_EV_ONE_IDLE,
	DUAL_EV_DISCONNECTED, /* a peer is disconnected, but is a cluster member */
	DUAL_EV_PEER_LOST, /* a peer is disconnected, and is not a member */
	DUAL_EV_ENDED, /* an instance was demoted, stopped or is starting; at most one Primary */
	DUAL_EVENTS
};

enum dual_action { DUAL_NOTHING, DUAL_ALLOW, DUAL_CLEAR, DUAL_REPORT };

struct dual_transition {
	enum dual_state next;
	enum dual_action action;
};

/* Look up a transition. An invalid state or event closes the window. */
struct dual_transition dual_next(enum dual_state state, enum dual_event event);

/* A node's record of the window. */
struct dual_window {
	enum dual_state state;
	int64_t since; /* ms of CLOCK_MONOTONIC; the record does not outlive the boot */
};

/* Format WINDOW as one line, with a newline. Returns 0 or -ENOSPC. */
int dual_window_print(const struct dual_window *window, char *ret_text, size_t size);

/* Returns 0 or -EINVAL. */
int dual_window_parse(const char *text, struct dual_window *ret_window, struct ferry_error *err);

/*
 * Whether any connection has "allow-two-primaries yes" in TEXT, the output of `drbdsetup show
 * --show-defaults RES` (8.4 or 9).
 */
bool dual_allowed_in(const char *text);

/*
 * Whether promoting NODES (space-separated; NULL or "": one unnamed node) would result in two
 * Primaries.
 */
bool dual_second_primary(const struct drbd_state *state, const char *nodes);

/* Keeps the Primary promoted while it has the guest. */
#define DUAL_SCORE_PRIMARY 10000
/*
 * No node is Primary and only this one is eligible: the peer is stopped or its disk is not
 * UpToDate. The placeholder resource does not follow the disk, so this score is what lets the guest
 * run on this node.
 */
#define DUAL_SCORE_FALLBACK 5
/* Outweighs the colocation with the placeholder resource. */
#define DUAL_SCORE_INELIGIBLE (-1000)
#define DUAL_SCORE_NONE (-1)
#define DUAL_SCORE_KEEP (-2) /* leave the score unchanged */

/*
 * Return one of DUAL_SCORE_*. A Secondary normally has no score: the colocation with the
 * placeholder resource promotes it.
 *
 * BASE_SCORE is the single-primary score, negative if the disk must not be promoted. IN_USE: the
 * local device is open. IDLE: the cluster has no transition in progress; a Primary's score is
 * removed only then. PEER_STOPPED: a peer's instance was just stopped or fenced.
 */
int dual_score(const struct drbd_state *state, int base_score, bool in_use, bool idle,
	       bool peer_stopped);
