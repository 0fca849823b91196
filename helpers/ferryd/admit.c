/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "helpers/ferryd/admit.h"

#include <string.h>

static bool is_stranger(const struct admit_session *s, bool own)
{
	return s->there && !s->proved && s->own == own;
}

/* Whoever has one IPv6 address usually has the whole /64, so that counts as one source. Cluster
 * nodes, whose addresses are known, may share a /64. */
static bool same_source(const struct admit_session *a, const struct admit_session *b)
{
	static const unsigned char ipv4[12] = { [10] = 0xff, [11] = 0xff };
	bool whole = a->own || memcmp(a->from, ipv4, sizeof ipv4) == 0;

	return memcmp(a->from, b->from, whole ? 16 : 8) == 0;
}

static size_t from_where(const struct admit_session *v, size_t n, const struct admit_session *who,
			 bool own)
{
	size_t count = 0;

	for (size_t i = 0; i < n; i++)
		count += is_stranger(&v[i], own) && same_source(&v[i], who);
	return count;
}

/* The oldest stranger of the address that has the most of them; -1: there is none. */
static int worst(const struct admit_session *v, size_t n, bool own, size_t *ret_count)
{
	int at = -1;

	*ret_count = 0;
	for (size_t i = 0; i < n; i++) {
		size_t count = is_stranger(&v[i], own) ? from_where(v, n, &v[i], own) : 0;

		if (count == 0 || count < *ret_count ||
		    (count == *ret_count && v[i].since_ms >= v[at].since_ms))
			continue;
		*ret_count = count;
		at = (int)i;
	}
	return at;
}

int admit(const struct admit_session *v, size_t n, size_t max, const struct admit_session *who)
{
	size_t all = 0, strangers = 0, most = max / (who->own ? 2 : 4), count;
	int victim;

	if (most == 0)
		most = 1;
	for (size_t i = 0; i < n; i++) {
		all += v[i].there;
		strangers += is_stranger(&v[i], who->own);
	}
	if (all < max && strangers < most)
		return ADMIT_YES;
	if (who->own && strangers < most) {
		victim = worst(v, n, false, &count);
		if (victim >= 0)
			return victim;
	}
	victim = worst(v, n, who->own, &count);
	if (victim < 0)
		return ADMIT_NO;
	/* A peer with fewer connections than the victim's address need not wait until the victim is
	 * old. */
	if (count > from_where(v, n, who, who->own) + 1 ||
	    who->since_ms - v[victim].since_ms >= ADMIT_YOUNG_MS)
		return victim;
	return ADMIT_NO;
}
