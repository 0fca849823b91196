/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/owner/verdict.h"

#include <string.h>

/* An empty string is the absence of an identity, so it equals nothing. */
static bool same_id(const char *a, const char *b)
{
	return a[0] != '\0' && strcmp(a, b) == 0;
}

static bool certificate_names(const struct stamp *s, const struct mark *m)
{
	return s->certified && m->state == MARK_HELD && s->cert.epoch == s->epoch &&
	       s->cert.epoch == m->epoch && same_id(m->move, s->cert.move);
}

/* The copy has never run, so it has no memory to judge. */
static enum verdict verdict_reserved(const struct mark *m, const struct stamp *s)
{
	if (!s)
		return VERDICT_BOOT;
	if (s->certified)
		return VERDICT_BOOT_UNCLAIMED;
	/* If Ferry died right after it resumed the guest, the mark is unchanged, but the guest may
	 * have run. */
	if (s->epoch > 0 && same_id(m->claim, s->nonce))
		return VERDICT_RUN_CLAIMED;
	return VERDICT_BOOT;
}

/* The copy holds memory: it is HELD or RUNNING. */
static enum verdict verdict_memory(const struct mark *m, const struct stamp *s)
{
	if (!s || s->epoch == 0 || m->epoch == 0)
		return VERDICT_OLD_DISK;
	if (certificate_names(s, m))
		return VERDICT_RUN_CERTIFIED;
	if (same_id(m->claim, s->nonce)) {
		if (s->epoch != m->epoch + 1)
			return VERDICT_OLD_DISK;
		/* The claimed run has ended with a move, which is certified only once the copy that
		 * ran is proved gone: this one is a leftover. */
		return s->certified ? VERDICT_STALE : VERDICT_RUN_CLAIMED;
	}
	/* An arrived copy's nonce, should it have one, is not its own. */
	if (m->move[0] == '\0' && same_id(m->nonce, s->nonce)) {
		if (s->epoch != m->epoch)
			return VERDICT_OLD_DISK;
		/* A certificate says that the copy which ran is gone. A copy that was held when it
		 * was sent on has not run since, so its memory is what the certificate hands over.
		 */
		if (s->certified && m->state == MARK_RUNNING)
			return VERDICT_STALE;
		return VERDICT_RUN_ORIGINAL;
	}
	if (m->epoch != s->epoch)
		return m->epoch < s->epoch ? VERDICT_STALE : VERDICT_OLD_DISK;
	/* An original of the same epoch with another nonce has another history, which this
	 * certificate says nothing about. Of the arrived copies of one run, the certificate names
	 * the only one that may run. */
	if (m->move[0] == '\0')
		return VERDICT_OLD_DISK;
	return s->certified ? VERDICT_STALE : VERDICT_UNDECIDED;
}

enum verdict verdict_of(const struct mark *m, const char *uuid, const struct stamp *s)
{
	if (m->state == MARK_NONE || !mark_valid(m) || (s && !same_id(s->uuid, uuid)))
		return VERDICT_FOREIGN;
	return m->state == MARK_RESERVED ? verdict_reserved(m, s) : verdict_memory(m, s);
}

const char *verdict_name(enum verdict v)
{
	switch (v) {
	case VERDICT_RUN_CLAIMED:
		return "run-claimed";
	case VERDICT_RUN_ORIGINAL:
		return "run-original";
	case VERDICT_RUN_CERTIFIED:
		return "run-certified";
	case VERDICT_BOOT:
		return "boot";
	case VERDICT_BOOT_UNCLAIMED:
		return "boot-unclaimed";
	case VERDICT_STALE:
		return "stale";
	case VERDICT_UNDECIDED:
		return "undecided";
	case VERDICT_OLD_DISK:
		return "old-disk";
	case VERDICT_FOREIGN:
		return "foreign";
	}
	return "unknown";
}

bool verdict_woke(enum verdict v, bool restored)
{
	switch (v) {
	case VERDICT_RUN_CLAIMED:
	case VERDICT_RUN_ORIGINAL:
		return true;
	case VERDICT_RUN_CERTIFIED: /* it arrived live, unless it was saved before it ran */
	case VERDICT_FOREIGN:
		return restored;
	default:
		return false; /* a guest that boots reads the hardware clock */
	}
}
