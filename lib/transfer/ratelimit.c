/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lock-free bandwidth limiting. */
#include "lib/transfer/ratelimit.h"

#include <glib.h>

#define BURST_US 100000 /* idle time that may be made up for with a burst */

void ratelimit_wait(struct ratelimit *limit, size_t len)
{
	int64_t now, next, start;

	if (limit->rate == 0)
		return;
	now = g_get_monotonic_time();
	next = limit->next_us;
	do
		start = MAX(next, now - BURST_US);
	while (!atomic_compare_exchange_weak(&limit->next_us, &next,
					     start + (int64_t)(len * 1000000.0 /
							       (double)limit->rate)));
	if (start > now)
		g_usleep((gulong)(start - now));
}
