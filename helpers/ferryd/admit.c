/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Admission control for unauthenticated peers. */
/* Pure: no I/O, no clock. */
#include "helpers/ferryd/admit.h"

#include <string.h>

static bool is_pending(const struct admit_session *session, bool cluster)
{
	return session->active && !session->authenticated && session->cluster == cluster;
}

/*
 * An IPv6 host usually controls a whole /64, so that counts as one source. Cluster nodes have known
 * addresses and may share a /64.
 */
static bool same_source(const struct admit_session *a, const struct admit_session *b)
{
	static const unsigned char v4_mapped[12] = { [10] = 0xff, [11] = 0xff };
	bool exact = a->cluster || memcmp(a->address, v4_mapped, sizeof v4_mapped) == 0;

	return memcmp(a->address, b->address, exact ? 16 : 8) == 0;
}

static size_t count_from_source(const struct admit_session *slots, size_t n,
				const struct admit_session *peer, bool cluster)
{
	size_t count = 0;

	for (size_t i = 0; i < n; i++)
		count += is_pending(&slots[i], cluster) && same_source(&slots[i], peer);
	return count;
}

/* The oldest unauthenticated session of the source that has the most, or -1. */
static int find_victim(const struct admit_session *slots, size_t n, bool cluster, size_t *ret_count)
{
	int victim = -1;

	*ret_count = 0;
	for (size_t i = 0; i < n; i++) {
		size_t count;

		if (!is_pending(&slots[i], cluster))
			continue;
		count = count_from_source(slots, n, &slots[i], cluster);
		if (count < *ret_count ||
		    (count == *ret_count && slots[i].start_ms >= slots[victim].start_ms))
			continue;
		*ret_count = count;
		victim = (int)i;
	}
	return victim;
}

int admit(const struct admit_session *slots, size_t n, size_t max, const struct admit_session *peer)
{
	size_t active = 0, pending = 0, quota = max / (peer->cluster ? 2 : 4), count;
	int victim;

	if (quota == 0)
		quota = 1;
	for (size_t i = 0; i < n; i++) {
		active += slots[i].active;
		pending += is_pending(&slots[i], peer->cluster);
	}
	if (active < max && pending < quota)
		return ADMIT_YES;
	/* A cluster node that is within its quota takes the place of an outsider. */
	if (peer->cluster && pending < quota) {
		victim = find_victim(slots, n, false, &count);
		if (victim >= 0)
			return victim;
	}
	victim = find_victim(slots, n, peer->cluster, &count);
	if (victim < 0)
		return ADMIT_NO;
	/* No grace period applies if the victim's source has more sessions than the peer's. */
	if (count > count_from_source(slots, n, peer, peer->cluster) + 1 ||
	    peer->start_ms - slots[victim].start_ms >= ADMIT_GRACE_MS)
		return victim;
	return ADMIT_NO;
}
