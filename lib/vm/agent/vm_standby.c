/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recognition of a standby that comes too early for a migration. */
#include "lib/vm/agent/vm_standby.h"

#include <glib.h>
#include <stdlib.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

/* Matches if any node may be in standby. That spares most stops a query of the whole CIB. */
#define STANDBY_XPATH \
	"(/cib/configuration/nodes/node | /cib/status/node_state/transient_attributes)" \
	"/*/nvpair[@name='standby'][@value!='off']"

enum node_mode { NODE_ONLINE, NODE_STANDBY, NODE_SHUTDOWN };

static enum node_mode get_mode(const xmlNode *cib, const char *name)
{
	const xmlNode *node = cib_child(fence_cib_section(cib, "nodes"), "node", "uname", name);
	const xmlNode *state = cib_child(xml_child(cib, "status"), "node_state", "uname", name);
	const xmlNode *transient = xml_child(state, "transient_attributes");

	/* The attribute is the time of the request, or 0. */
	if (strtoll(cib_param(transient, "shutdown"), NULL, 10) > 0)
		return NODE_SHUTDOWN;
	if (cib_is_true(cib_param(node, "standby")) || cib_is_true(cib_param(transient, "standby")))
		return NODE_STANDBY;
	return NODE_ONLINE;
}

static bool allows_migration(const xmlNode *cib, const char *instance)
{
	xml_for_each_match (primitive, fence_cib_section(cib, "resources"), ".//primitive")
		if (g_str_equal(cib_id(primitive), instance))
			return cib_is_true(cib_meta(primitive, "allow-migrate"));
	return false;
}

bool vm_standby_is_early_in(const xmlNode *cib, const struct vm_opts *opts)
{
	struct fence_resource disk;

	if (get_mode(cib, opts->node) != NODE_STANDBY || !allows_migration(cib, opts->instance) ||
	    fence_cib_resource(cib, opts->gate, &disk, NULL) < 0)
		return false;
	xml_for_each_child (node, fence_cib_section(cib, "nodes"), "node") {
		const char *peer = cib_attr(node, "uname");
		struct fence_facts facts = { .flags = 0 };

		fence_cib_facts(cib, &disk, opts->node, peer, &facts);
		if (facts.node == FENCE_NODE_MEMBER && facts.role != FENCE_ROLE_STOPPED &&
		    get_mode(cib, peer) == NODE_ONLINE)
			return true;
	}
	return false;
}

bool vm_standby_is_early(const struct vm_opts *opts, struct ferry_deadline deadline)
{
	xml_autodoc xmlDoc *doc = NULL;

	if (!opts->gate || !opts->instance)
		return false;
	return call_or_warn(cluster_cib_has, STANDBY_XPATH, deadline) > 0 &&
	       call_or_warn(pacemaker_query, NULL, NULL, deadline, &doc) == 0 &&
	       vm_standby_is_early_in(xmlDocGetRootElement(doc), opts);
}
