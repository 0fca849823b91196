/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Admission control. Every connection costs a process before it is authenticated. Unauthenticated
 * peers therefore have a quota: half of the sessions for cluster nodes, and a quarter for others.
 *
 * At a quota or at the session limit, a new peer may evict the oldest unauthenticated session of
 * the source that has the most. Thus connecting often does not lock others out, and an outsider
 * cannot lock out a cluster node.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Time to authenticate before being evicted. Also limits the fork rate during a flood. */
#define ADMIT_GRACE_MS 500

struct admit_session {
	bool active, authenticated;
	bool cluster; /* the peer is a cluster node */
	unsigned char address[16]; /* IPv6, or IPv4-mapped */
	int64_t start_ms;
};

#define ADMIT_YES (-1)
#define ADMIT_NO (-2)

/*
 * Decide on a new PEER, given N SLOTS of which MAX may be active. Returns ADMIT_YES, ADMIT_NO, or
 * the index of the session to evict for it.
 */
int admit(const struct admit_session *slots, size_t n, size_t max,
	  const struct admit_session *peer);
