/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the CIB says of a peer, checked against corosync and the fencer. */
#include "lib/fence/peer.h"

#include <glib.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/fence/fencer.h"
#include "lib/util/bounded.h"
#include "lib/util/xml.h"

struct claim {
	const xmlNode *cib;
	const char *peer;
};

bool fence_is_quorate(const xmlNode *cib)
{
	int r = quorum_query(NULL);

	return r >= 0 && fence_cib_quorate(cib, r > 0);
}

int fence_apply_history(const xmlNode *cib, const char *peer, struct fence_facts *facts,
			struct ferry_error *err)
{
	const bool is_known = fence_cib_has_history(cib, peer);
	struct fencer_history history = { .is_pending = false };
	int r = 0;

	if (facts->node == FENCE_NODE_LOST || (facts->node == FENCE_NODE_DOWN && !is_known))
		r = fencer_get_history(peer, &history, err);
	/* In the CIB, a node that this cluster has never probed looks as if it were fenced. */
	if (facts->node == FENCE_NODE_DOWN && !is_known && !history.has_succeeded)
		facts->node = FENCE_NODE_LOST;
	if (facts->node == FENCE_NODE_LOST && history.is_pending)
		facts->flags |= FENCE_PENDING;
	return r;
}

/* In a bounded() child: correct the facts in REPLY by asking corosync and the fencer. */
static int check_claim(void *arg, void *reply, struct ferry_error *err)
{
	const struct claim *claim = arg;
	struct fence_facts *facts = reply;

	if (!fence_is_quorate(claim->cib))
		facts->flags |= FENCE_NO_QUORUM;
	return fence_apply_history(claim->cib, claim->peer, facts, err);
}

static bool is_stopped(const struct fence_facts *facts)
{
	if (facts->flags & FENCE_NO_QUORUM)
		return false;
	return facts->node == FENCE_NODE_DOWN ||
	       (facts->node == FENCE_NODE_MEMBER && facts->role == FENCE_ROLE_STOPPED);
}

bool fence_peer_is_stopped(const char *primitive, const char *peer, struct ferry_deadline deadline)
{
	struct fence_resource resource = { 0 };
	struct fence_facts facts = { 0 };
	struct claim claim = { .peer = peer };
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, NULL, deadline, &doc, NULL);

	if (r < 0 || !doc)
		return false;
	claim.cib = xmlDocGetRootElement(doc);
	g_strlcpy(resource.primitive, primitive, sizeof resource.primitive);
	fence_cib_facts(claim.cib, &resource, "", peer, &facts);
	if (!is_stopped(&facts))
		return false;
	if (facts.node == FENCE_NODE_MEMBER &&
	    !cib_resource_history(cib_node_state(claim.cib, peer), primitive))
		return false;
	r = bounded("querying the cluster", check_claim, &claim, &facts, sizeof facts, deadline,
		    NULL);
	return r == 0 && is_stopped(&facts);
}
