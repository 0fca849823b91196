/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The check of an existing ban. */
#include "lib/fence/ban.h"

#include <glib.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/fence/file.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

/* A demotion may have the lock while it waits for the fence-peer handler. */
#define LOCK_TIMEOUT_MS 2000

#define CONFIGURATION "/cib/configuration"

void fence_ban_prepare(void)
{
	pacemaker_prepare_query(CONFIGURATION);
}

static bool covers_outdated(const xmlNode *cib, const struct drbd_state *state)
{
	const xmlNode *nodes = fence_cib_section(cib, "nodes");
	const xmlNode *constraints = fence_cib_section(cib, "constraints");
	char self[NAME_SIZE], peer[NAME_SIZE];
	struct fence_resource rsc;

	if (fence_cib_resource(cib, state->resource, &rsc, NULL) < 0 ||
	    !cib_node_name(nodes, g_get_host_name(), self))
		return false;
	drbd_for_each_peer (other, state) {
		if (!fence_peer_is_outdated(other))
			continue;
		if (!cib_node_name(nodes, other->name, peer) ||
		    fence_cib_ban(constraints, &rsc, self, peer) != FENCE_BAN_PEER)
			return false;
	}
	return true;
}

bool fence_ban_covers_outdated(const struct drbd_state *state, struct ferry_deadline deadline)
{
	ferry_autoclose int lock =
		fence_file_lock_ban(state->resource, deadline_min(deadline, LOCK_TIMEOUT_MS), NULL);
	xml_autodoc xmlDoc *doc = NULL;

	if (lock < 0 || pacemaker_query(NULL, CONFIGURATION, deadline, &doc, NULL) < 0)
		return false;
	/* The document is the parent of <configuration>, as <cib> would be. */
	if (!covers_outdated((const xmlNode *)doc, state))
		return false;
	fence_file_mark_banned(state);
	trace_event("peer-excluded", "it is outdated, and banned already");
	return true;
}
