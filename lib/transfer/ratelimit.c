/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/ratelimit.h"

#include <errno.h>
#include <time.h>

#define BURST_US 100000 /* how much unused time may be made up for */

void ratelimit_wait(struct ratelimit *p, size_t len)
{
	struct timespec ts;
	int64_t now, at, mine;

	if (p->rate == 0)
		return;
	clock_gettime(CLOCK_MONOTONIC, &ts);
	now = (int64_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000;
	at = p->next_us;
	do
		mine = at < now - BURST_US ? now - BURST_US : at;
	while (!atomic_compare_exchange_weak(&p->next_us, &at,
					     mine + (int64_t)(len * 1000000.0 / (double)p->rate)));
	if (mine <= now)
		return;
	ts = (struct timespec){ mine / 1000000, mine % 1000000 * 1000 };
	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &ts, NULL) == EINTR)
		;
}
