/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two Primaries during a move (dual_primary=during_migration of ocf:ferry:drbd): when DRBD's
 * allow-two-primaries is set and cleared, and on which node the disk is offered for promotion.
 * doc/architecture.md, "Two Primaries during a move".
 *
 * The window is what one node remembers of a permission that DRBD's kernel module holds (the option
 * is never in a configuration file, so it dies with drbdadm down and with the node). The kernel is
 * authoritative: if it does not allow two Primaries the window is closed, whatever the node
 * remembers.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/drbd/events.h"
#include "lib/util/error.h"

enum dual_state {
	DUAL_CLOSED, /* not allowed */
	DUAL_ALLOWED, /* allowed, for an announced promotion or for a reason not known here */
	DUAL_OPEN, /* two Primaries have been seen */
	DUAL_LINGERS, /* there were still two when the cluster was idle */
	DUAL_STATES
};

enum dual_event {
	DUAL_EV_ANNOUNCED, /* Pacemaker is about to promote a second Primary */
	DUAL_EV_TWO_BUSY, /* two Primaries; a transition is under way, or the cluster cannot be
			     asked */
	DUAL_EV_TWO_IDLE, /* two Primaries, and no transition is under way */
	DUAL_EV_ONE_BUSY, /* one Primary or none, all peers connected */
	DUAL_EV_ONE_IDLE,
	DUAL_EV_APART, /* a peer whose node is a member of the cluster is not connected */
	DUAL_EV_ALONE, /* a peer is not connected, and its node is not a member */
	DUAL_EV_ENDED, /* a node was demoted or stopped, or starts anew; not two Primaries */
	DUAL_EVENTS
};

enum dual_order { DUAL_NOTHING, DUAL_ALLOW, DUAL_CLEAR, DUAL_COMPLAIN };

struct dual_step {
	enum dual_state next;
	enum dual_order order;
};

/* Every pair has a step; an invalid state or event closes the window. */
struct dual_step dual_next(enum dual_state s, enum dual_event ev);

/* What a node remembers of its window. */
struct dual_window {
	enum dual_state state;
	int64_t since; /* ms of CLOCK_MONOTONIC; the record does not outlive the boot */
};
/* One line of text with its newline. -ENOSPC if it does not fit. */
int dual_window_print(const struct dual_window *w, char *ret_text, size_t size);
int dual_window_parse(const char *text, struct dual_window *ret_w, struct ferry_error *err);

/* `drbdsetup show --show-defaults RES`, 8.4 and 9: whether any of its connections has
 * allow-two-primaries yes. */
bool dual_allowed_in(const char *text);

/* Whether promoting NODES (blank-separated names; NULL or "": one node, not named) makes a second
 * Primary. */
bool dual_second_primary(const struct drbd_state *state, const char *nodes);

/*
 * Promotion score with dual_primary=during_migration. A node that is not Primary has none: the
 * colocation with the guest's place promotes it. A Primary keeps its role through its score while
 * the guest is there. QUALITY: the score that the single-primary setup would give (below 0: not fit
 * to be promoted). HELD: something has the device open here. IDLE: no transition is under way in
 * the cluster: during one, no score is removed. STOPPED: a peer's instance has just been stopped or
 * fenced.
 */
#define DUAL_SCORE_HERE 10000
/* This node is fit and the peer cannot be promoted: it is stopped, or connected but not fit, and
 * nobody is Primary. The guest's place does not follow its disk, so this score makes the guest run
 * here all the same. */
#define DUAL_SCORE_BETTER 5
#define DUAL_SCORE_UNFIT \
	(-1000) /* outweighs the colocation: not promoted even at the guest's place */
#define DUAL_SCORE_NONE (-1)
#define DUAL_SCORE_KEEP (-2) /* leave the score unchanged */
int dual_score(const struct drbd_state *state, int quality, bool held, bool idle, bool stopped);
