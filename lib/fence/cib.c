/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/fence/cib.h"

#include <errno.h>
#include <libxml/xpath.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define SCORE_UPTODATE 1000 /* ocf:ferry:drbd and ocf:linbit:drbd stay below it otherwise */

static bool attr_is(const xmlNode *node, const char *name, const char *value)
{
	return strcmp(cib_attr(node, name), value) == 0;
}

const xmlNode *fence_cib_section(const xmlNode *cib, const char *name)
{
	return xml_child(xml_child(cib, "configuration"), name);
}

/* The first element that PATH selects, relative to FROM; NULL if none. */
static const xmlNode *select_first(const xmlNode *from, const char *path)
{
	xmlXPathContext *context = from ? xmlXPathNewContext(from->doc) : NULL;
	xmlXPathObject *result;
	const xmlNode *found = NULL;

	if (!context)
		return NULL;
	result = xmlXPathNodeEval((xmlNode *)from, BAD_CAST path, context);
	if (result && !xmlXPathNodeSetIsEmpty(result->nodesetval))
		found = result->nodesetval->nodeTab[0];
	xmlXPathFreeObject(result);
	xmlXPathFreeContext(context);
	return found;
}

static const xmlNode *find_primitive(const xmlNode *cib, const char *drbd_resource)
{
	char pair[NAME_SIZE + 64], path[5 * sizeof pair + 512];

	if (!name_valid(drbd_resource))
		return NULL;
	snprintf(pair, sizeof pair, "nvpair[@name='drbd_resource'][@value='%s']", drbd_resource);
	/* The parameter may also be a reference, or come from a template. */
	snprintf(path, sizeof path,
		 "(clone|master)//primitive[instance_attributes[%s"
		 " or @id-ref[. = ancestor::resources//*[%s]/@id]"
		 " or nvpair/@id-ref[. = ancestor::resources//%s/@id]]"
		 " or @template[not(../*/nvpair[@name='drbd_resource'])]"
		 "[. = ancestor::resources/template[*/%s]/@id]]",
		 pair, pair, pair, pair);
	return select_first(fence_cib_section(cib, "resources"), path);
}

int fence_cib_resource(const xmlNode *cib, const char *drbd_resource, struct fence_resource *ret,
		       struct ferry_error *err)
{
	const xmlNode *primitive = find_primitive(cib, drbd_resource);
	const xmlNode *clone = select_first(primitive, "ancestor::clone|ancestor::master");

	if (!name_valid(cib_attr(primitive, "id")) || !name_valid(cib_attr(clone, "id")))
		return error_set(err, OCF_ERR_GENERIC, ENOENT,
				 "no clone in the cluster has drbd_resource=%s", drbd_resource);
	strcpy(ret->primitive, cib_attr(primitive, "id"));
	strcpy(ret->clone, cib_attr(clone, "id"));
	snprintf(ret->ban_id, sizeof ret->ban_id, "drbd-fence-by-handler-%s-%s", drbd_resource,
		 cib_attr(clone, "id"));
	for (char *p = ret->ban_id; (p = strchr(p, '+'));)
		*p = '_'; /* not allowed in an XML ID */
	return 0;
}

static const char *property(const xmlNode *cib, const char *name)
{
	return cib_nvpair(fence_cib_section(cib, "crm_config"), "cluster_property_set", name);
}

/* Pacemaker's booleans; also in_ccm and crmd, which since 2.1.7 are a timestamp or 0. */
static bool is_true(const char *value)
{
	static const char *const words[] = { "true", "yes", "y", "on", "online" };

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcasecmp(value, words[i]) == 0)
			return true;
	return strtoll(value, NULL, 10) > 0;
}

bool fence_cib_quorate(const xmlNode *cib, bool corosync_quorate)
{
	return (corosync_quorate && is_true(cib_attr(cib, "have-quorum"))) ||
	       strcasecmp(property(cib, "no-quorum-policy"), "ignore") == 0;
}

const char *fence_cib_action(const xmlNode *cib)
{
	/* Pacemaker 3.0.2 has renamed both. */
	const char *enabled = property(cib, "fencing-enabled");
	const char *action = property(cib, "fencing-action");

	if (!enabled[0])
		enabled = property(cib, "stonith-enabled");
	if (!action[0])
		action = property(cib, "stonith-action");
	if (enabled[0] && !is_true(enabled))
		return NULL;
	return !action[0] || strcasecmp(action, "reboot") == 0 ? "reboot" : "off";
}

static const xmlNode *node_state(const xmlNode *cib, const char *node)
{
	return cib_child(xml_child(cib, "status"), "node_state", "uname", node);
}

/* RESOURCE_last_0 is the latest non-recurring operation, whether pending, failed or successful. */
static enum fence_role role_on(const xmlNode *state, const char *primitive)
{
	const xmlNode *history, *op;
	char path[2 * NAME_SIZE + 96];
	long rc;

	snprintf(path, sizeof path, "lrm/*/lrm_resource[@id='%s' or starts-with(@id, '%s:')]",
		 primitive, primitive);
	history = select_first(state, path);
	if (!history)
		return FENCE_ROLE_STOPPED;
	op = select_first(history, "lrm_rsc_op[@id = concat(../@id, '_last_0')]");
	if (attr_is(op, "operation", "promote") && attr_is(op, "op-status", "-1"))
		return FENCE_ROLE_PROMOTING;
	if (!attr_is(op, "op-status", "0"))
		return FENCE_ROLE_UNPROMOTED;
	rc = strtol(cib_attr(op, "rc-code"), NULL, 10);
	if (rc == OCF_NOT_RUNNING || (rc == OCF_SUCCESS && attr_is(op, "operation", "stop")))
		return FENCE_ROLE_STOPPED;
	if (rc == OCF_RUNNING_PROMOTED || rc == OCF_DEGRADED_PROMOTED ||
	    (rc == OCF_SUCCESS && attr_is(op, "operation", "promote")))
		return FENCE_ROLE_PROMOTED;
	return FENCE_ROLE_UNPROMOTED;
}

/*
 * After fencing, the DC sets expected="down" and erases the node's history; it sets "member" again
 * before it starts anything there. "down" alone is no proof: a new DC also writes it for a lost
 * node that it knows nothing about.
 */
static enum fence_node classify(const xmlNode *state, enum fence_role role)
{
	bool online = is_true(cib_attr(state, "in_ccm")) && is_true(cib_attr(state, "crmd"));
	bool expected = !attr_is(state, "expected", "down") && !attr_is(state, "expected", "");

	if (attr_is(state, "in_ccm", ""))
		return FENCE_NODE_LOST;
	if (online && attr_is(state, "join", "member"))
		return FENCE_NODE_MEMBER;
	if (!expected && role == FENCE_ROLE_STOPPED)
		return FENCE_NODE_DOWN;
	return online ? FENCE_NODE_JOINING : FENCE_NODE_LOST;
}

void fence_cib_facts(const xmlNode *cib, const struct fence_resource *rsc, const char *self,
		     const char *peer, struct fence_facts *f)
{
	const xmlNode *state = node_state(cib, peer);
	char name[NAME_SIZE + 8];
	const char *score;

	f->role = role_on(state, rsc->primitive);
	f->node = classify(state, f->role);
	f->ban = fence_cib_ban(fence_cib_section(cib, "constraints"), rsc, self, peer);
	snprintf(name, sizeof name, "master-%s", rsc->primitive);
	score = cib_nvpair(xml_child(state, "transient_attributes"), "instance_attributes", name);
	if (strtol(score, NULL, 10) >= SCORE_UPTODATE)
		f->flags |= FENCE_PEER_UPTODATE;
}

bool fence_cib_migrating(const xmlNode *cib, const char *node)
{
	return select_first(node_state(cib, node), "lrm/*/*/"
						   "lrm_rsc_op[@operation='migrate_to'][@op-status="
						   "'-1']") != NULL;
}

static bool is_exempt(const xmlNode *ban, const char *node)
{
	return attr_is(cib_child(xml_child(ban, "rule"), "expression", "value", node), "operation",
		       "ne");
}

enum fence_ban fence_cib_ban(const xmlNode *constraints, const struct fence_resource *rsc,
			     const char *self, const char *peer)
{
	const xmlNode *ban = cib_child(constraints, "rsc_location", "id", rsc->ban_id);

	if (!ban)
		return FENCE_BAN_NONE;
	if (!is_exempt(ban, self))
		return FENCE_BAN_SELF;
	return is_exempt(ban, peer) ? FENCE_BAN_OTHERS : FENCE_BAN_PEER;
}

unsigned int fence_cib_nexempt(const xmlNode *constraints, const struct fence_resource *rsc)
{
	const xmlNode *ban = cib_child(constraints, "rsc_location", "id", rsc->ban_id);

	return (unsigned int)xmlChildElementCount(xml_child(ban, "rule"));
}

/* Schemas before 3.7 know only "Master"; Pacemaker 3 warns about that name. */
static const char *promoted_role(const xmlNode *cib)
{
	const char *schema = cib_attr(cib, "validate-with");
	int major, minor;

	if (sscanf(schema, "pacemaker-%4d.%4d", &major, &minor) == 2 &&
	    (major < 3 || (major == 3 && minor < 7)))
		return "Master";
	return "Promoted";
}

xmlDoc *fence_cib_new_ban(const xmlNode *cib, const struct fence_resource *rsc,
			  char exempt[][NAME_SIZE], unsigned int n)
{
	xmlDoc *doc = NULL;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	if (!out)
		return NULL;
	fprintf(out,
		"<rsc_location id='%s' rsc='%s'>"
		"<rule id='%s-rule' role='%s' score='-INFINITY'>",
		rsc->ban_id, rsc->clone, rsc->ban_id, promoted_role(cib));
	for (unsigned int i = 0; i < n; i++)
		fprintf(out,
			"<expression id='%s-expr-%u' attribute='#uname'"
			" operation='ne' value='%s'/>",
			rsc->ban_id, i, exempt[i]);
	fputs("</rule></rsc_location>", out);
	if (fclose(out) == 0)
		xml_read_doc(text, len, len, "the ban", &doc, NULL);
	free(text);
	return doc;
}
