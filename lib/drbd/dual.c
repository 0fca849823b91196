/* SPDX-License-Identifier: GPL-2.0-or-later */
/* State table and promotion scores for dual-primary migration. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/dual.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/*
 * The less obvious transitions:
 *
 * - ONE_BUSY keeps ALLOWED, because the promotion may be Pacemaker's next action. It closes OPEN:
 *   the second Primary is gone, and another would get its own notification.
 * - DISCONNECTED changes nothing. DRBD goes StandAlone if the nodes disagree about the option, and
 *   the live peer keeps it set. It is cleared after they reconnect, or when the peer's disk or
 *   node stops.
 * - PEER_LOST and ENDED clear it, because a returning node starts without it.
 * - It is never cleared while there are two Primaries: the kernel refuses. In an idle cluster they
 *   are reported, but only the second time: the first time, the migration's source has only just
 *   lost its score.
 */
static const struct dual_transition transitions[DUAL_STATES][DUAL_EVENTS] = {
	[DUAL_CLOSED] = {
		[DUAL_EV_PRE_PROMOTE] = { DUAL_ALLOWED, DUAL_ALLOW },
		[DUAL_EV_TWO_BUSY] = { DUAL_CLOSED, DUAL_NOTHING },
		[DUAL_EV_TWO_IDLE] = { DUAL_CLOSED, DUAL_NOTHING },
		[DUAL_EV_ONE_BUSY] = { DUAL_CLOSED, DUAL_NOTHING },
		[DUAL_EV_ONE_IDLE] = { DUAL_CLOSED, DUAL_NOTHING },
		[DUAL_EV_DISCONNECTED] = { DUAL_CLOSED, DUAL_NOTHING },
		[DUAL_EV_PEER_LOST] = { DUAL_CLOSED, DUAL_NOTHING },
		[DUAL_EV_ENDED] = { DUAL_CLOSED, DUAL_NOTHING },
	},
	[DUAL_ALLOWED] = {
		[DUAL_EV_PRE_PROMOTE] = { DUAL_ALLOWED, DUAL_ALLOW },
		[DUAL_EV_TWO_BUSY] = { DUAL_OPEN, DUAL_NOTHING },
		[DUAL_EV_TWO_IDLE] = { DUAL_LINGERING, DUAL_NOTHING },
		[DUAL_EV_ONE_BUSY] = { DUAL_ALLOWED, DUAL_NOTHING },
		[DUAL_EV_ONE_IDLE] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_DISCONNECTED] = { DUAL_ALLOWED, DUAL_NOTHING },
		[DUAL_EV_PEER_LOST] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_ENDED] = { DUAL_CLOSED, DUAL_CLEAR },
	},
	[DUAL_OPEN] = {
		[DUAL_EV_PRE_PROMOTE] = { DUAL_OPEN, DUAL_ALLOW },
		[DUAL_EV_TWO_BUSY] = { DUAL_OPEN, DUAL_NOTHING },
		[DUAL_EV_TWO_IDLE] = { DUAL_LINGERING, DUAL_NOTHING },
		[DUAL_EV_ONE_BUSY] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_ONE_IDLE] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_DISCONNECTED] = { DUAL_OPEN, DUAL_NOTHING },
		[DUAL_EV_PEER_LOST] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_ENDED] = { DUAL_CLOSED, DUAL_CLEAR },
	},
	[DUAL_LINGERING] = {
		[DUAL_EV_PRE_PROMOTE] = { DUAL_OPEN, DUAL_ALLOW },
		[DUAL_EV_TWO_BUSY] = { DUAL_OPEN, DUAL_NOTHING },
		[DUAL_EV_TWO_IDLE] = { DUAL_LINGERING, DUAL_REPORT },
		[DUAL_EV_ONE_BUSY] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_ONE_IDLE] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_DISCONNECTED] = { DUAL_LINGERING, DUAL_NOTHING },
		[DUAL_EV_PEER_LOST] = { DUAL_CLOSED, DUAL_CLEAR },
		[DUAL_EV_ENDED] = { DUAL_CLOSED, DUAL_CLEAR },
	},
};

static const char *const state_names[DUAL_STATES] = {
	[DUAL_CLOSED] = "closed",
	[DUAL_ALLOWED] = "allowed",
	[DUAL_OPEN] = "open",
	[DUAL_LINGERING] = "lingers",
};

struct dual_transition dual_next(enum dual_state state, enum dual_event event)
{
	if ((unsigned int)state >= DUAL_STATES || (unsigned int)event >= DUAL_EVENTS)
		return (struct dual_transition){ DUAL_CLOSED, DUAL_CLEAR };
	return transitions[state][event];
}

int dual_window_print(const struct dual_window *window, char *ret_text, size_t size)
{
	int n = snprintf(ret_text, size, "%s %" PRId64 "\n", state_names[window->state],
			 window->since);

	return n < 0 || (size_t)n >= size ? -ENOSPC : 0;
}

int dual_window_parse(const char *text, struct dual_window *ret_window, struct ferry_error *err)
{
	char word[16];
	int64_t since;
	char end;

	if (sscanf(text, "%15s %" SCNd64 "%c", word, &since, &end) == 3 && end == '\n' &&
	    since >= 0)
		for (enum dual_state state = DUAL_ALLOWED; state < DUAL_STATES; state++)
			if (strcmp(word, state_names[state]) == 0) {
				*ret_window = (struct dual_window){ state, since };
				return 0;
			}
	return error_fail(err, EINVAL, "invalid dual-primary record \"%.40s\"", text);
}

bool dual_allowed_in(const char *text)
{
	static const char option[] = "allow-two-primaries";

	for (const char *p = strstr(text, option); p; p = strstr(p, option)) {
		p += strlen(option);
		p += strspn(p, " \t");
		if (strncmp(p, "yes", 3) == 0)
			return true;
	}
	return false;
}

bool dual_second_primary(const struct drbd_state *state, const char *nodes)
{
	g_auto(GStrv) words = g_strsplit(nodes ? nodes : "", " ", -1);
	unsigned int count = 0;

	for (char **word = words; *word; word++)
		count += **word != '\0';
	return count > 1 || state->role == DRBD_PRIMARY || drbd_any_peer_primary(state);
}

static bool peer_is_promotable(const struct drbd_peer *peer)
{
	drbd_for_each_volume (volume, peer)
		if (volume->disk < DRBD_UPTODATE || volume->client)
			return false;
	return peer->connected && peer->nvolumes > 0;
}

static int secondary_score(const struct drbd_state *state, bool peer_stopped)
{

	drbd_for_each_peer (peer, state)
		if (peer_is_promotable(peer) || peer->role == DRBD_PRIMARY)
			return DUAL_SCORE_NONE;
	/* Only Pacemaker knows anything about a peer that is not connected. */
	return drbd_any_peer_connected(state) || peer_stopped ? DUAL_SCORE_FALLBACK
							      : DUAL_SCORE_KEEP;
}

int dual_score(const struct drbd_state *state, int base_score, bool in_use, bool idle,
	       bool peer_stopped)
{
	if (!state->exists)
		return DUAL_SCORE_NONE;
	if (state->role == DRBD_PRIMARY) {
		if (!drbd_any_peer_primary(state) || in_use)
			return DUAL_SCORE_PRIMARY;
		return idle ? DUAL_SCORE_NONE : DUAL_SCORE_KEEP;
	}
	return base_score < 0 ? DUAL_SCORE_INELIGIBLE : secondary_score(state, peer_stopped);
}
