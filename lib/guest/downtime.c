/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How long a guest stood still for its live move (declared in guest_release.h). */
#include "lib/guest/activate.h"
#include "lib/util/log.h"

void guest_log_downtime(struct virt_dom *dom, unsigned int limit_ms)
{
	struct virt_info info;
	int64_t ms;

	/* A pause by its user does not count as the move's. */
	if (virt_get_info(dom, &info, NULL) < 0 || info.run != VIRT_RUNNING)
		return;
	ms = virt_get_downtime(dom);
	if (ms < 0)
		return;
	trace_event("downtime", "%s: %lld ms, migration_downtime %u ms", info.name, (long long)ms,
		    limit_ms);
	log_info("%s stood still for %lld ms until all of its memory was here; migration_downtime "
		 "is %u ms",
		 info.name, (long long)ms, limit_ms);
}
