/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Clocks and deadlines. */
#include "lib/util/deadline.h"

#include <errno.h>
#include <limits.h>

int64_t clock_ns(clockid_t id)
{
	struct timespec ts;

	clock_gettime(id, &ts);
	return (int64_t)ts.tv_sec * 1000000000 + ts.tv_nsec;
}

int64_t now_ms(void)
{
	return clock_ns(CLOCK_MONOTONIC) / 1000000;
}

int64_t wall_ms(void)
{
	return clock_ns(CLOCK_REALTIME) / 1000000;
}

struct ferry_deadline deadline_in(int64_t ms)
{
	int64_t at;

	if (__builtin_add_overflow(now_ms(), ms > 0 ? ms : 0, &at))
		return deadline_never();
	return (struct ferry_deadline){ at };
}

struct ferry_deadline deadline_never(void)
{
	return (struct ferry_deadline){ INT64_MAX };
}

struct ferry_deadline deadline_min(struct ferry_deadline deadline, int64_t ms)
{
	struct ferry_deadline other = deadline_in(ms);

	return other.at < deadline.at ? other : deadline;
}

struct ferry_deadline deadline_reserve(struct ferry_deadline deadline, int share, int64_t max_ms)
{
	int64_t reserve;

	if (deadline.at == INT64_MAX)
		return deadline_in(max_ms);
	reserve = (deadline.at - now_ms()) / share;
	return (struct ferry_deadline){ deadline.at - (reserve > max_ms ? max_ms : reserve) };
}

bool deadline_passed(struct ferry_deadline deadline)
{
	return now_ms() >= deadline.at;
}

int deadline_poll_ms(struct ferry_deadline deadline)
{
	int64_t remaining;

	if (deadline.at == INT64_MAX)
		return -1;
	remaining = deadline.at - now_ms();
	if (remaining < 0)
		return 0;
	return remaining > INT_MAX ? INT_MAX : (int)remaining;
}

void deadline_sleep(struct ferry_deadline deadline, int64_t ms)
{
	struct ferry_deadline until = deadline_min(deadline, ms);
	struct timespec ts = { until.at / 1000, (until.at % 1000) * 1000000 };

	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &ts, NULL) == EINTR)
		;
}
