/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A bandwidth limit shared by all connections of a transfer. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct ratelimit {
	uint64_t rate; /* bytes per second; 0: no limit */
	_Atomic int64_t next_us; /* earliest time of the next send (CLOCK_MONOTONIC); initially 0 */
};

/* Sleep until earlier sends are within the rate, and account for LEN more bytes. Thread-safe. */
void ratelimit_wait(struct ratelimit *limit, size_t len);
