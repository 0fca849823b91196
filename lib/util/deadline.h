/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Time: int64_t milliseconds of CLOCK_MONOTONIC. One deadline is made from the action's own
 * time-out, less a margin for reporting a failure, and is passed down; never make a second one, but
 * for an earlier bound inside the same action (deadline_min(), deadline_reserve()).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct ferry_deadline {
	int64_t at; /* ms of CLOCK_MONOTONIC; INT64_MAX = never */
};

int64_t now_ms(void); /* CLOCK_MONOTONIC */
int64_t wall_ms(void); /* CLOCK_REALTIME since the epoch, for records that people read */

struct ferry_deadline deadline_in(int64_t ms);
struct ferry_deadline deadline_never(void);
/* The earlier of DEADLINE and now + MS. */
struct ferry_deadline deadline_min(struct ferry_deadline deadline, int64_t ms);
/* DEADLINE brought forward by 1/SHARE of the time left, by MAX_MS at most: that time is kept back
 * for what must follow a failure. If DEADLINE is "never": MAX_MS from now. */
struct ferry_deadline deadline_reserve(struct ferry_deadline deadline, int share, int64_t max_ms);
bool deadline_passed(struct ferry_deadline deadline);
/* Milliseconds left, at least 0, at most INT_MAX: the argument for poll(2); -1 for "never". */
int deadline_poll_ms(struct ferry_deadline deadline);
/* Sleep MS or until DEADLINE, whichever is earlier: only for retries where there is no event to
 * wait for.
 */
void deadline_sleep(struct ferry_deadline deadline, int64_t ms);
