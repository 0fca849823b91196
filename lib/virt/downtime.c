/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads what libvirt keeps on the target of a successful migration: the statistics of the completed
 * job, which the source sent along. */
#include "lib/virt/virt_priv.h"

int64_t virt_get_downtime(struct virt_dom *dom)
{
	const struct virt_api *a = dom->api;
	virTypedParameterPtr p = NULL;
	unsigned long long ms = 0;
	int n = 0, type = VIR_DOMAIN_JOB_NONE;
	bool told;

	/* Leave the statistics there, for virsh domjobinfo --completed. */
	if (a->virDomainGetJobStats(dom->dom, &type, &p, &n,
				    VIR_DOMAIN_JOB_STATS_COMPLETED |
					    VIR_DOMAIN_JOB_STATS_KEEP_COMPLETED) < 0)
		return -1;
	/* Prefer the first, which does not depend on the clocks of the two nodes. */
	told = type == VIR_DOMAIN_JOB_COMPLETED &&
	       (a->virTypedParamsGetULLong(p, n, VIR_DOMAIN_JOB_DOWNTIME_NET, &ms) == 1 ||
		a->virTypedParamsGetULLong(p, n, VIR_DOMAIN_JOB_DOWNTIME, &ms) == 1);
	a->virTypedParamsFree(p, n);
	return told ? (int64_t)ms : -1;
}
