/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Clocks and deadlines, in milliseconds.
 *
 * An action derives one deadline from its timeout, less a margin for reporting a failure, and
 * passes it down. Callees only shorten it, with deadline_min() or deadline_reserve().
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#define NS_PER_MS (1000ULL * 1000)

struct ferry_deadline {
	int64_t at; /* CLOCK_MONOTONIC; INT64_MAX means never */
};

/* CLOCK_MONOTONIC */
int64_t now_ms(void);

/* CLOCK_REALTIME, for timestamps */
int64_t wall_ms(void);

struct ferry_deadline deadline_in(int64_t ms);

struct ferry_deadline deadline_never(void);

/* The earlier of DEADLINE and MS from now. */
struct ferry_deadline deadline_min(struct ferry_deadline deadline, int64_t ms);

/*
 * Shorten DEADLINE by 1/SHARE of the remaining time, at most by MAX_MS, to leave time for error
 * recovery. If DEADLINE is never, the result is MAX_MS from now.
 */
struct ferry_deadline deadline_reserve(struct ferry_deadline deadline, int share, int64_t max_ms);

/* Shorten DEADLINE by half of the remaining time. */
static inline struct ferry_deadline deadline_half(struct ferry_deadline deadline)
{
	return deadline_reserve(deadline, 2, INT32_MAX);
}

bool deadline_passed(struct ferry_deadline deadline);

/* The remaining time as a poll(2) timeout: 0 to INT_MAX, or -1 for never. */
int deadline_poll_ms(struct ferry_deadline deadline);

/* Sleep for MS, but not beyond DEADLINE. Use it only if there is no event to wait for. */
void deadline_sleep(struct ferry_deadline deadline, int64_t ms);

/* Return false if DEADLINE has passed. Otherwise sleep before another attempt, and return true. */
static inline bool deadline_retry(struct ferry_deadline deadline, int64_t ms)
{
	if (deadline_passed(deadline))
		return false;
	deadline_sleep(deadline, ms);
	return true;
}

/* The time of the clock ID, in nanoseconds. */
int64_t clock_ns(clockid_t id);
