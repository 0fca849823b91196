/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which connections ferryd serves when there are more than it has places for. A stranger is a peer
 * that has not yet proved that it has the key. Each one costs a process, so strangers from the
 * cluster's own nodes get at most half of the places, and those from elsewhere a quarter. When
 * these, or all places, are taken, a new stranger may displace the oldest one of the address that
 * has the most strangers. So nobody keeps others out by connecting often, and no outsider keeps out
 * a node of the cluster. Pure: ferryd keeps the list.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ADMIT_YOUNG_MS \
	500 /* a younger stranger may be about to prove itself; this also limits how many \
	       processes a flood can start */

struct admit_session {
	bool there, proved;
	bool own; /* connects from a node of the cluster */
	unsigned char from[16]; /* IPv6, or IPv4 mapped into IPv6 */
	int64_t since_ms;
};

#define ADMIT_YES (-1)
#define ADMIT_NO (-2)

/* May the new stranger WHO be served, when at most MAX sessions are? V has N places. Returns
 * ADMIT_YES, ADMIT_NO, or the index in V of the session to end for it. */
int admit(const struct admit_session *v, size_t n, size_t max, const struct admit_session *who);
