/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads DRBD's state and the CIB into a view, and writes the ban for that view. */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/fence/fence_priv.h"
#include "lib/util/xml.h"

int fence_take_lock(const struct view *view, enum fence_file kind, struct ferry_error *err)
{
	const int r = fence_file_lock(view->opts->resource, kind);

	return r < 0 ? error_errno(err, -r, "cannot lock") : 0;
}

int fence_read_drbd(struct view *view, struct ferry_error *err)
{
	const int r = fence_take_lock(view, FENCE_FILE_UPDATE, err);

	if (r < 0)
		return r;
	return drbd_get_state(view->opts->resource, deadline_never(), &view->drbd, err);
}

int fence_read_cib(struct view *view, struct ferry_error *err)
{
	xmlDoc *doc;
	int r = pacemaker_query(NULL, NULL, deadline_never(), &doc, err);

	if (r < 0)
		return r;
	view->cib = xmlDocGetRootElement(doc);
	view->nodes = fence_cib_section(view->cib, "nodes");
	view->constraints = fence_cib_section(view->cib, "constraints");
	r = fence_cib_resource(view->cib, view->opts->resource, &view->rsc, err);
	if (r < 0 || cib_node_name(view->nodes, view->opts->host, view->self))
		return r;
	return pacemaker_local_node(deadline_never(), view->self, err);
}

/* Whether HOST is a cluster node other than this one. Its node name is stored in VIEW->peer. */
static bool is_peer_host(struct view *view, const char *host)
{
	return host && cib_node_name(view->nodes, host, view->peer) &&
	       strcmp(view->peer, view->self) != 0;
}

int fence_read_cib_for_peer(struct view *view, const struct drbd_peer *peer,
			    struct ferry_error *err)
{
	const int named_id = view->opts->peer_node_id;
	const bool is_named = !peer || named_id < 0 || peer->node_id == named_id;
	struct drbd_conf conf;
	int r = fence_read_cib(view, err);

	if (r < 0)
		return r;
	if (is_named && is_peer_host(view, view->opts->peer_host))
		return 0;
	if (peer && is_peer_host(view, peer->name))
		return 0;
	/* With one peer, it is the other of the cluster's two nodes, or of DRBD's two hosts. */
	if (view->drbd.npeers <= 1) {
		const xmlNode *first = xml_child(view->nodes, "node");

		if (first && xmlChildElementCount(first->parent) == 2 &&
		    (is_peer_host(view, cib_attr(first, "uname")) ||
		     is_peer_host(view, cib_attr(xml_next(first, "node"), "uname"))))
			return 0;
		if (drbd_conf_load(view->opts->resource, deadline_never(), &conf, NULL) == 0 &&
		    conf.nhosts == 2 &&
		    (is_peer_host(view, conf.hosts[0]) || is_peer_host(view, conf.hosts[1])))
			return 0;
	}
	return error_fail(err, ENXIO,
			  "DRBD's peer matches no cluster node; set its node "
			  "attribute " CIB_HOSTNAME_ATTRIBUTE
			  " to its uname -n, or " CIB_ADDRESSES_ATTRIBUTE
			  " to its floating address");
}

const struct drbd_peer *fence_find_connection(const struct drbd_state *state, int node_id)
{
	if (node_id >= 0)
		return drbd_find_peer(state, node_id);
	return state->npeers > 0 ? &state->peers[0] : NULL;
}

char *fence_format_ban(const struct view *view)
{
	char exempt[DRBD_MAX_PEERS + 1][NAME_SIZE];
	unsigned int nexempt = 0;

	strcpy(exempt[nexempt++], view->self);
	drbd_for_each_peer (peer, &view->drbd)
		if (fence_peer_in_sync(peer) &&
		    cib_node_name(view->nodes, peer->name, exempt[nexempt]))
			nexempt++;
	return fence_cib_format_ban(view->cib, &view->rsc, exempt, nexempt);
}

int fence_create_ban(const struct view *view, struct ferry_error *err)
{
	g_autofree char *ban = fence_format_ban(view);

	return pacemaker_create("constraints", ban, deadline_never(), err);
}

int fence_remove_from_ban(const struct view *view, const char *holder, const char *node,
			  struct ferry_error *err)
{
	g_autoptr(GString) xpath = g_string_new(NULL);

	g_string_printf(xpath, FENCE_BAN_XPATH, view->rsc.ban_id, holder);
	if (node)
		g_string_append_printf(xpath, "/rule/expression[@value='%s']", node);
	return pacemaker_remove(xpath->str, deadline_never(), err);
}
