/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fence handlers' view of the CIB, and their location constraint. */
/* Pure: no I/O, no clock. */
#include "lib/fence/cib.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

/* ocf:ferry:drbd and ocf:linbit:drbd reach this score only with an UpToDate disk. */
#define SCORE_UPTODATE 1000

static bool attr_is(const xmlNode *node, const char *name, const char *value)
{
	return strcmp(cib_attr(node, name), value) == 0;
}

const xmlNode *fence_cib_section(const xmlNode *cib, const char *name)
{
	return xml_child(xml_child(cib, "configuration"), name);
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
	return xml_xpath_node(fence_cib_section(cib, "resources"), path);
}

int fence_cib_resource(const xmlNode *cib, const char *drbd_resource,
		       struct fence_resource *ret_rsc, struct ferry_error *err)
{
	const xmlNode *primitive = find_primitive(cib, drbd_resource);
	const xmlNode *clone = xml_xpath_node(primitive, "ancestor::clone|ancestor::master");

	if (!name_valid(cib_attr(primitive, "id")) || !name_valid(cib_attr(clone, "id")))
		return error_fail(err, ENOENT, "no clone in the cluster has drbd_resource=%s",
				  drbd_resource);
	strcpy(ret_rsc->primitive, cib_attr(primitive, "id"));
	strcpy(ret_rsc->clone, cib_attr(clone, "id"));
	snprintf(ret_rsc->ban_id, sizeof ret_rsc->ban_id, FENCE_BAN_PREFIX "%s-%s", drbd_resource,
		 cib_attr(clone, "id"));
	g_strdelimit(ret_rsc->ban_id, "+", '_'); /* not allowed in an XML ID */
	return 0;
}

/* Like cib_is_true(), but also for in_ccm and crmd, which since 2.1.7 are a timestamp or 0. */
static bool is_true(const char *value)
{
	return cib_is_true(value) || strcasecmp(value, "online") == 0 ||
	       strtoll(value, NULL, 10) > 0;
}

bool fence_cib_quorate(const xmlNode *cib, bool corosync_quorate)
{
	const char *policy = cib_nvpair(fence_cib_section(cib, "crm_config"),
					"cluster_property_set", "no-quorum-policy");

	return (corosync_quorate && is_true(cib_attr(cib, "have-quorum"))) ||
	       strcasecmp(policy, "ignore") == 0;
}

/* Pacemaker 3.0.2 has renamed stonith-NAME to fencing-NAME. */
static const char *fencing_property(const xmlNode *configuration, const char *name)
{
	const xmlNode *options = xml_child(configuration, "crm_config");
	g_autofree char *current = g_strconcat("fencing-", name, NULL);
	g_autofree char *legacy = g_strconcat("stonith-", name, NULL);
	const char *value = cib_nvpair(options, "cluster_property_set", current);

	return value[0] ? value : cib_nvpair(options, "cluster_property_set", legacy);
}

static bool fencing_is_enabled(const xmlNode *configuration)
{
	const char *enabled = fencing_property(configuration, "enabled");

	return !enabled[0] || is_true(enabled);
}

const char *fence_cib_action(const xmlNode *cib)
{
	const xmlNode *configuration = xml_child(cib, "configuration");
	const char *action = fencing_property(configuration, "action");

	if (!fencing_is_enabled(configuration))
		return NULL;
	return !action[0] || strcasecmp(action, "reboot") == 0 ? "reboot" : "off";
}

bool fence_cib_has_watchdog(const xmlNode *configuration)
{
	/* A negative timeout is derived from SBD's. */
	return strtoll(fencing_property(configuration, "watchdog-timeout"), NULL, 10) != 0;
}

int fence_cib_require_fencing(const xmlNode *configuration, struct ferry_error *err)
{
	static const char devices[] = "resources//primitive[@class='stonith' or @template = "
				      "ancestor::resources/template[@class='stonith']/@id]";

	if (!fencing_is_enabled(configuration))
		return error_set(err, OCF_ERR_CONFIGURED, ENODEV,
				 "fencing is disabled, so a guest could run twice; configure a "
				 "fence device, and set stonith-enabled=true");
	if (!fence_cib_has_watchdog(configuration) && !xml_xpath_node(configuration, devices))
		return error_set(err, OCF_ERR_CONFIGURED, ENODEV,
				 "the cluster cannot fence a node; add a stonith resource, or SBD "
				 "with stonith-watchdog-timeout");
	return 0;
}

bool fence_cib_has_history(const xmlNode *cib, const char *node)
{
	return xml_xpath_node(cib_node_state(cib, node), "lrm/*/lrm_resource") != NULL;
}

/*
 * Derive the role of PRIMITIVE from the history in a node's STATE. The entry RESOURCE_last_0 is the
 * latest non-recurring operation, whether pending, failed or successful.
 */
static enum fence_role resource_role(const xmlNode *state, const char *primitive)
{
	const xmlNode *history = cib_resource_history(state, primitive), *op;
	long rc;

	if (!history)
		return FENCE_ROLE_STOPPED;
	op = xml_xpath_node(history, "lrm_rsc_op[@id = concat(../@id, '_last_0')]");
	if (attr_is(op, "operation", "promote") && attr_is(op, "op-status", "-1"))
		return FENCE_ROLE_PROMOTING;
	if (attr_is(op, "operation", "demote") && attr_is(op, "op-status", "-1"))
		return FENCE_ROLE_DEMOTING;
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
 * Classify a node by its STATE in the CIB and the ROLE of its DRBD resource.
 *
 * After fencing, the DC sets expected="down" and erases the node's history; it sets "member" again
 * before it starts anything there. "down" alone is no proof: a new DC also writes it for a lost
 * node that it knows nothing about.
 */
static enum fence_node classify_node(const xmlNode *state, enum fence_role role)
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
		     const char *peer, struct fence_facts *facts)
{
	const xmlNode *state = cib_node_state(cib, peer);
	g_autofree char *name = g_strdup_printf(CIB_PROMOTION_PREFIX "%s", rsc->primitive);
	const char *score;

	facts->role = resource_role(state, rsc->primitive);
	facts->node = classify_node(state, facts->role);
	facts->ban = fence_cib_ban(fence_cib_section(cib, "constraints"), rsc, self, peer);
	score = cib_nvpair(xml_child(state, "transient_attributes"), "instance_attributes", name);
	if (strtol(score, NULL, 10) >= SCORE_UPTODATE)
		facts->flags |= FENCE_PEER_UPTODATE;
}

const char *fence_cib_generation(const xmlNode *cib, const char *drbd_resource, const char *node)
{
	g_autofree char *name = g_strconcat(FENCE_GENERATION_PREFIX, drbd_resource, NULL);

	return cib_nvpair(xml_child(cib_node_state(cib, node), "transient_attributes"),
			  "instance_attributes", name);
}

bool fence_cib_migrating(const xmlNode *cib, const char *node)
{
	static const char pending[] = "lrm/*/*/"
				      "lrm_rsc_op[@operation='migrate_to'][@op-status='-1']";

	return xml_xpath_node(cib_node_state(cib, node), pending) != NULL;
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

char *fence_cib_format_ban(const xmlNode *cib, const struct fence_resource *rsc,
			   char exempt[][NAME_SIZE], unsigned int nexempt)
{
	GString *xml = g_string_new(NULL);

	g_string_append_printf(xml,
			       "<rsc_location id='%s' rsc='%s'>"
			       "<rule id='%s-rule' role='%s' score='-INFINITY'>",
			       rsc->ban_id, rsc->clone, rsc->ban_id, promoted_role(cib));
	for (unsigned int i = 0; i < nexempt; i++)
		g_string_append_printf(xml,
				       "<expression id='%s-expr-%u' attribute='#uname'"
				       " operation='ne' value='%s'/>",
				       rsc->ban_id, i, exempt[i]);
	g_string_append(xml, "</rule></rsc_location>");
	return g_string_free(xml, FALSE);
}
