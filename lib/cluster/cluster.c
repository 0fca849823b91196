/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Cluster membership, controller state, node attributes and promotion scores.
 *
 * Pacemaker's tools are run only where it has no public API: to reach pacemaker-attrd, to refresh a
 * resource, and to evaluate a meta-attribute with its inheritance and rules.
 */
#include "lib/cluster/cluster.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"

#define NODES_XPATH "/cib/configuration/nodes"
#define CONFIRMATION_PREFIX "ferry-migrated-"
#define CONFIRMATION_XPATH NODE_ATTRIBUTE_XPATH(CONFIRMATION_PREFIX "%s")
#define OVERLAY_XPATH "/cib/configuration/constraints/*[@id='" OVERLAY_BAN_PREFIX "%s']"
/* The following two are relative to a resource. */
#define STOPPED_XPATH \
	"(ancestor::* | descendant-or-self::*)/meta_attributes/nvpair[@name='target-role']" \
	"[translate(@value, 'STOPED', 'stoped')='stopped']"
/* Matches if target-role may depend on a default, a template, a reference or a rule. */
#define INDIRECT_ROLE_XPATH \
	"(ancestor::configuration/rsc_defaults | ancestor::resources/template)" \
	"/meta_attributes/nvpair[@name='target-role'] | ancestor-or-self::*/meta_attributes" \
	"[@id-ref or nvpair/@id-ref or (rule and nvpair/@name='target-role')]"
/* In <configuration>, selects the clones that a resource must run with. */
#define NEEDED_CLONES_XPATH \
	"resources/clone[@id = ancestor::configuration/constraints" \
	"/rsc_colocation[@rsc='%s'][@score='INFINITY']/@with-rsc]"
#define REFRESH_TIMEOUT_MS 600000
/* A cached score of this age is compared with the CIB. */
#define SCORE_MAX_AGE_S 60

static const struct statefile score_cache = { STATEFILE_RUN "/score", "", NULL };
static const struct statefile attribute_cache = { STATEFILE_RUN "/attribute", "", NULL };
static const struct statefile cache_lock = { STATEFILE_LOCK, ".attribute", NULL };

int cluster_get_membership(struct ferry_deadline deadline, struct cluster_membership *ret_members,
			   struct ferry_error *err)
{
	struct cluster_membership members;
	int r = pacemaker_list_members(deadline, &members, err);

	if (r < 0)
		return r;
	r = quorum_query(err);
	if (r < 0)
		return r;
	members.quorate = r > 0;
	*ret_members = members;
	return 0;
}

bool cluster_has_node(const struct cluster_membership *members, const char *node)
{
	for (unsigned int i = 0; i < members->nnodes; i++)
		if (strcmp(members->nodes[i], node) == 0)
			return true;
	return false;
}

const char *cluster_node_of_host(const struct cluster_membership *members, const char *host,
				 struct ferry_deadline deadline, char buf[NAME_SIZE])
{
	xml_autodoc xmlDoc *nodes = NULL;

	if (members && cluster_has_node(members, host))
		return host;
	if (pacemaker_query(NULL, NODES_XPATH, deadline, &nodes, NULL) < 0)
		return host;
	return cib_node_name(xmlDocGetRootElement(nodes), host, buf) ? buf : host;
}

bool cluster_has_host(const struct cluster_membership *members, const char *host,
		      struct ferry_deadline deadline)
{
	char buf[NAME_SIZE];

	return cluster_has_node(members, cluster_node_of_host(members, host, deadline, buf));
}

bool cluster_host_is(const char *host, const char *node, struct ferry_deadline deadline)
{
	char buf[NAME_SIZE];

	return strcmp(host, node) == 0 ||
	       strcmp(cluster_node_of_host(NULL, host, deadline, buf), node) == 0;
}

int cluster_cib_has(const char *xpath, struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, deadline, &doc, err);

	return r < 0 ? r : doc != NULL;
}

bool cluster_controller_online(const char *node, struct ferry_deadline deadline)
{
	g_autofree char *xpath = NULL;

	/* crmd is "online" or "offline" before Pacemaker 2.1.7, and since then a timestamp or 0. */
	xpath = g_strdup_printf("/cib/status/node_state[@uname='%s'][@crmd='online' or @crmd>0]",
				node);
	return cluster_cib_has(xpath, deadline, NULL) != 0;
}

int cluster_resource_disabled(const char *rsc, struct ferry_deadline deadline,
			      struct ferry_error *err)
{
	g_autofree char *role = NULL;
	const int r = RUN(deadline, &role, err, "crm_resource", "--resource", rsc, "--meta",
			  "--get-parameter", "target-role");

	if (r < 0)
		return r;
	return strncasecmp(role, "stopped", strlen("stopped")) == 0;
}

/* Like cluster_resource_disabled(), but asks Pacemaker only if the XML does not tell. */
static int is_disabled(const xmlNode *resource, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	if (xml_xpath_node(resource, INDIRECT_ROLE_XPATH))
		return cluster_resource_disabled(cib_id(resource), deadline, err);
	return xml_xpath_node(resource, STOPPED_XPATH) != NULL;
}

int cluster_resource_wanted_in(const xmlNode *configuration, const char *rsc,
			       struct ferry_deadline deadline, struct ferry_error *err)
{
	const xmlNode *primitive = cib_find_primitive(configuration, rsc);
	g_autofree char *clones = NULL;
	int disabled;

	if (!primitive)
		return 0;
	if (strchr(rsc, '\''))
		return error_fail(err, EINVAL, "invalid resource ID");
	clones = g_strdup_printf(NEEDED_CLONES_XPATH, rsc);
	disabled = is_disabled(primitive, deadline, err);
	xml_for_each_match (clone, configuration, clones)
		if (disabled == 0)
			disabled = is_disabled(clone, deadline, err);
	return disabled < 0 ? disabled : !disabled;
}

int cluster_resource_wanted(const char *rsc, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	const int r = pacemaker_query(NULL, "/cib/configuration", deadline, &doc, err);

	if (r < 0)
		return r;
	return cluster_resource_wanted_in(xmlDocGetRootElement(doc), rsc, deadline, err);
}

int cluster_refresh_on(const char *rsc, const char *node, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	return RUN(deadline_min(deadline, REFRESH_TIMEOUT_MS), NULL, err, "crm_resource",
		   "--refresh", "--force", "--resource", rsc, "--node", node);
}

/*
 * The new admin_epoch is at least the time, so that the later decision wins if an absent node has
 * raised its own too. It is in seconds since 2020, because Pacemaker reads an int.
 */
int cluster_outrank_absent(struct ferry_deadline deadline, struct ferry_error *err)
{
	const long long now = time(NULL) - 1577836800;
	xml_autodoc xmlDoc *cib = NULL;
	g_autofree char *xml = NULL;
	long long last;
	int r = pacemaker_query(NULL, NULL, deadline, &cib, err);

	if (r < 0)
		return r;
	last = g_ascii_strtoll(cib_attr(xmlDocGetRootElement(cib), "admin_epoch"), NULL, 10);
	xml = g_strdup_printf("<cib admin_epoch=\"%lld\"/>", MAX(last + 1, now));
	r = pacemaker_merge(NULL, xml, deadline, err);
	if (r < 0) {
		/*
		 * A concurrent caller may have written a higher value, which Pacemaker refuses to
		 * lower. That counts as success.
		 */
		g_autofree char *xpath = g_strdup_printf("/cib[@admin_epoch>%lld]", last);

		if (cluster_cib_has(xpath, deadline, NULL) <= 0)
			return r;
		error_clear(err);
	}
	return 0;
}

enum lifetime { PERMANENT, TRANSIENT };

/*
 * The caller frees *RET_VALUE, which is "" if the attribute is not set. read_attr_delegate() is not
 * used because it needs query_node_uuid(), which reports every failure as "no such node".
 */
static int get_attribute(const char *node, const char *name, enum lifetime lifetime,
			 struct ferry_deadline deadline, char **ret_value, struct ferry_error *err)
{
	g_autofree char *lowercase = g_ascii_strdown(node, -1);
	g_autofree char *match = NULL;
	g_autofree char *xpath = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *root;
	unsigned int matches = 0;
	int r;

	if (!name_valid(node)) {
		error_fail(err, EINVAL, "invalid node name");
		return -EINVAL;
	}
	/* Node names are case-insensitive. */
	match = g_strdup_printf("[translate(@uname,'%s','%s')='%s'][1]", G_CSET_A_2_Z, G_CSET_a_2_z,
				lowercase);
	if (lifetime == PERMANENT)
		xpath = g_strdup_printf(NODES_XPATH "/node%s", match);
	else
		xpath = g_strdup_printf("/cib/status/node_state%s/transient_attributes", match);
	r = pacemaker_query(NULL, xpath, deadline, &doc, err);
	if (r < 0)
		return r;
	root = xmlDocGetRootElement(doc);
	/* Like crm_attribute, do not choose between sets: that needs their scores and rules. */
	xml_for_each_child (set, root, "instance_attributes")
		matches += cib_child(set, "nvpair", "name", name) != NULL;
	if (matches > 1) {
		error_fail(err, ENOTUNIQ, "set %u times; delete all but one", matches);
		return -ENOTUNIQ;
	}
	*ret_value = g_strdup(cib_nvpair(root, "instance_attributes", name));
	return 0;
}

int cluster_node_attribute(const char *node, const char *name, struct ferry_deadline deadline,
			   char *ret_value, size_t size, struct ferry_error *err)
{
	for (enum lifetime lifetime = PERMANENT; lifetime <= TRANSIENT; lifetime++) {
		g_autofree char *value = NULL;
		int r = get_attribute(node, name, lifetime, deadline, &value, err);

		if (r < 0)
			return error_wrap(err, r, "attribute %s of node %s", name, node);
		if (strlen(value) >= size)
			return error_fail(err, EMSGSIZE,
					  "attribute %s of node %s is longer than %zu bytes", name,
					  node, size - 1);
		strcpy(ret_value, value);
		if (value[0])
			break;
	}
	return 0;
}

/* Whether CACHE has VALUE for KEY. A missing file counts as "". */
static bool is_cached(const struct statefile *cache, const char *key, const char *value)
{
	g_autofree char *cached = NULL;

	statefile_read(cache, key, &cached, NULL, NULL);
	return strcmp(cached ? cached : "", value) == 0;
}

/*
 * An action and a background process may write the same attribute. Unless they take turns, the
 * cache can end with one value and pacemaker-attrd with the other. *RET_LOCK is negative if there
 * can be no lock, as on a full file system, where there is no cache either.
 */
static int lock_cache(const char *key, struct ferry_deadline deadline, int *ret_lock,
		      struct ferry_error *err)
{
	*ret_lock = statefile_lock(&cache_lock, key, LOCK_EX, deadline, NULL);
	if (*ret_lock == -EWOULDBLOCK)
		return error_fail(err, ETIMEDOUT, "%s: another process is still setting its value",
				  key);
	return 0;
}

/* Set the score, and cache it. The VALUE "-1" deletes the score. */
static int write_score(const char *rsc, const char *value, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	const char *score = g_str_equal(value, "-1") ? NULL : value;
	const char *action = score ? "--update" : "--delete";
	const char *const argv[] = { "crm_attribute", "--promotion", "--lifetime=reboot",
				     action,	      score,	     NULL };
	g_autofree char *instance = g_strconcat("OCF_RESOURCE_INSTANCE=", rsc, NULL);
	const char *const env[] = { instance, NULL };
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autoclose int lock = -1;
	int r = lock_cache(rsc, deadline, &lock, err);

	if (r < 0)
		return r;
	cluster_invalidate_promotion(rsc); /* a write that times out may still take effect */
	r = run_checked_env(argv, env, deadline, NULL, err);
	if (r < 0)
		return r;
	trace_event("promotion-score", "%s %s", rsc, score ? score : "removed");
	/* Without the cache, the next call sets the score again. */
	if (statefile_write(&score_cache, rsc, value, &cause) < 0)
		log_debug("%s", cause.text);
	return 0;
}

/*
 * When a controller dies, its node's scores are erased from the CIB, but not from pacemaker-attrd.
 * Setting the same score again then has no effect, and nothing is ever promoted on that node. A
 * refresh makes pacemaker-attrd write all its attributes. That would add to the load of a CIB that
 * is too busy to answer, so it is done only if the score is known to differ from VALUE.
 */
static int restore_score(const char *rsc, const char *value, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	g_autofree char *name = g_strconcat(CIB_PROMOTION_PREFIX, rsc, NULL);
	g_autofree char *current = NULL;
	char node[NAME_SIZE];
	int r = pacemaker_local_node(deadline, node, err);

	if (r == 0)
		r = get_attribute(node, name, TRANSIENT, deadline, &current, err);
	/* After a timeout too, let a busy CIB rest, instead of asking again in every monitor. */
	if (r == -ETIMEDOUT || g_strcmp0(current, value) == 0)
		statefile_renew(&score_cache, rsc);
	if (r < 0)
		return error_wrap(err, r, "%s: cannot check its promotion score", rsc);
	/* If another process has set the score during the query, VALUE is obsolete. */
	if (g_strcmp0(current, value) == 0 || !is_cached(&score_cache, rsc, value))
		return 0;
	r = RUN(deadline, NULL, err, "attrd_updater", "--refresh");
	if (r < 0)
		return r;
	return write_score(rsc, value, deadline, err);
}

int cluster_set_promotion(const char *rsc, int score, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	g_autofree char *value = g_strdup_printf("%d", score);

	if (strchr(rsc, '/'))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid resource name '%s'", rsc);
	if (!is_cached(&score_cache, rsc, value))
		return write_score(rsc, value, deadline, err);
	if (score == -1 || statefile_is_recent(&score_cache, rsc, SCORE_MAX_AGE_S))
		return 0;
	return restore_score(rsc, value, deadline, err);
}

void cluster_invalidate_promotion(const char *rsc)
{
	statefile_remove(&score_cache, rsc, NULL);
}

void cluster_recheck_promotion(const char *rsc)
{
	statefile_expire(&score_cache, rsc);
}

int cluster_set_attribute(const char *name, const char *value, bool force,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *action = value ? "--update" : "--delete";
	ferry_autoclose int lock = -1;
	bool changed;
	int r;

	if (strchr(name, '/'))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid attribute name '%s'", name);
	changed = !is_cached(&attribute_cache, name, value ? value : "");
	if (!changed && !(force && value))
		return 0;
	r = lock_cache(name, deadline, &lock, err);
	if (r < 0)
		return r;
	/* A write that times out may still take effect, and no file would mean "deleted". */
	statefile_write(&attribute_cache, name, "?", NULL);
	r = RUN(deadline, NULL, err, "attrd_updater", "--name", name, action, value);
	if (r < 0)
		return r;
	if (value)
		r = statefile_write(&attribute_cache, name, value, err);
	else
		r = statefile_remove(&attribute_cache, name, err);
	return r < 0 ? r : changed;
}

int cluster_set_overlay_note(const char *rsc, const char *note, bool ban,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *id = g_strconcat(OVERLAY_BAN_PREFIX, rsc, NULL);
	g_autofree char *value = g_utf8_make_valid(note, -1);
	g_autofree char *xml =
		g_markup_printf_escaped("<constraints><rsc_location id='%s' rsc='%s'><rule "
					"id='%s-rule' score='-INFINITY'>"
					"<expression id='%s-file' attribute='#uname' "
					"operation='%s' value='%s'/>"
					"</rule></rsc_location></constraints>",
					id, rsc, id, id, ban ? "ne" : "eq", value);

	return pacemaker_merge("constraints", xml, deadline, err);
}

int cluster_get_overlay_note(const char *rsc, struct ferry_deadline deadline, char **ret_note,
			     struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(OVERLAY_XPATH "/rule/expression", rsc);
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, deadline, &doc, err);

	*ret_note = doc ? g_strdup(cib_attr(xmlDocGetRootElement(doc), "value")) : NULL;
	return r;
}

int cluster_delete_overlay_note(const char *rsc, struct ferry_deadline deadline,
				struct ferry_error *err)
{
	g_autofree char *xpath =
		g_strdup_printf(OVERLAY_XPATH "[rule/expression/@operation='eq']", rsc);
	/* Query first: usually there is no note, and a query does not involve the other nodes. */
	int r = cluster_cib_has(xpath, deadline, err);

	if (r > 0)
		return pacemaker_remove(xpath, deadline, err);
	return r;
}

int cluster_confirm_migration(const char *node, const char *resource, const char *migration,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *name = g_strconcat(CONFIRMATION_PREFIX, resource, NULL);
	int r = pacemaker_set_node_attribute(node, name, migration, deadline, err);

	if (r == 0)
		trace_event("confirmation-stored", "%s, migration %.8s", resource, migration);
	return r;
}

int cluster_migration_is_confirmed(const char *resource, const char *migration,
				   struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath =
		g_strdup_printf(CONFIRMATION_XPATH "[@value='%s']", resource, migration);

	return cluster_cib_has(xpath, deadline, err);
}

int cluster_delete_confirmation(const char *resource, struct ferry_deadline deadline,
				struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(CONFIRMATION_XPATH, resource);

	return pacemaker_remove(xpath, deadline, err);
}
