/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A limit of bytes a second, for all connections of a transfer together. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct ratelimit {
	uint64_t rate; /* bytes a second; 0: no limit */
	_Atomic int64_t next_us; /* when the next bytes may be sent, CLOCK_MONOTONIC; 0 at first */
};

/* Wait until LEN more bytes may be sent: at most for as long as those before them take at that
 * rate. */
void ratelimit_wait(struct ratelimit *p, size_t len);
