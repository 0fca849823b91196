/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which cluster and which resource a container's name belongs to. */
#include "lib/container/name.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/owner/cib.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define IS_CONTAINER "@provider='ferry' and @type='container'"
#define NAME_VALUE "instance_attributes/nvpair[@name='name']/@value"
/* The container resources with a given name, which may come from a template or from the ID */
#define SAME_NAME_XPATH \
	"/cib/configuration/resources//primitive[@id%s'%s']" \
	"[(" IS_CONTAINER ") or @template=//template[" IS_CONTAINER "]/@id]" \
	"[" NAME_VALUE "='%s' or (not(" NAME_VALUE ") and " \
	"(@id='%s' or @template=//template[" NAME_VALUE "='%s']/@id))]"

/* Returns a digest that identifies this cluster even without its CIB. The caller frees it. */
static char *get_cluster_digest(void)
{
	static const char *const files[] = { "/etc/corosync/authkey",
					     "/etc/corosync/corosync.conf" };
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);

	for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
		g_autofree char *data = NULL;
		gsize len;

		if (g_file_get_contents(files[i], &data, &len, NULL))
			g_checksum_update(sum, (const guchar *)data, (gssize)len);
	}
	return g_strdup(g_checksum_get_string(sum));
}

static int claim_store(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	g_autofree char *path =
		g_strdup_printf("%s/.%s.ferry-cluster", ct->opts->store, ct->opts->name);
	g_autofree char *digest = get_cluster_digest(), *last = NULL;
	const bool is_free = access(ct->shared.file, F_OK) < 0 && errno == ENOENT;
	bool found = false;
	struct owner_record owner;
	int r = 0;

	if (io_read_file(path, strlen(digest) + 1, &last, NULL) == 0 && strcmp(last, digest) == 0)
		return 0;
	if (!is_free)
		r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);
	if (r < 0)
		return r;
	if (!is_free && !(found && owner.has_sidecar))
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "checkpoint_store has a container of this name that is not known "
				 "to be this cluster's; set another name or store, or if it is the "
				 "same container, delete %s",
				 ct->shared.file);
	/*
	 * Ignore a failure: a full disk must not prevent a start, and the file is needed only if
	 * the CIB loses the owner record.
	 */
	io_replace_file(path, digest, strlen(digest), 0600);
	return 0;
}

int container_claim_store(struct container *ct, struct ferry_error *err)
{
	if (container_store_is_local(ct->opts))
		return 0;
	return bounded("checking checkpoint_store", claim_store, ct, NULL, 0, ct->deadline, err);
}

/*
 * Query the CIB for the resources that have the container's name. RELATION is "=" to consider only
 * the resource ID, or "!=" to consider all others. *RET_DOC is NULL if there is none.
 */
static int find_resources(const struct container *ct, const char *relation, const char *id,
			  xmlDoc **ret_doc, struct ferry_error *err)
{
	const char *name = ct->opts->name;
	g_autofree char *xpath = g_strdup_printf(SAME_NAME_XPATH, relation, id, name, name, name);

	return pacemaker_query(NULL, xpath, ct->deadline, ret_doc, err);
}

/* Returns -EEXIST if find_resources() finds one. */
static int check_unique(const struct container *ct, const char *relation, const char *id,
			struct ferry_error *err)
{
	ferry_autofree char *other = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r = find_resources(ct, relation, id, &doc, err);

	if (r < 0 || !doc)
		return r;
	other = xml_xpath_string(xmlDocGetRootElement(doc), "//primitive/@id");
	return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
			 "the resource %s has the same name; give one of them another", other);
}

/*
 * Returns -EEXIST if the resource that the state file names still has the container. Otherwise that
 * resource has been renamed. This retries until the CIB answers, because after an error Pacemaker
 * would restart the container (in a monitor) or fence the node (in a stop).
 */
static int check_holder(const struct container *ct, struct ferry_error *err)
{
	for (;;) {
		const int r = check_unique(ct, "=", ct->state.instance, err);

		if (r == 0 || r == -EEXIST ||
		    deadline_poll_ms(ct->deadline) < 2 * CONTAINER_RETRY_MS)
			return r;
		error_clear(err);
		deadline_sleep(ct->deadline, CONTAINER_RETRY_MS);
	}
}

int container_check_resource(const struct container *ct, bool starting, struct ferry_error *err)
{
	const char *self = ct->opts->instance, *holder = ct->state.instance;
	struct owner_record owner;
	bool found = false;
	int r;

	if (!self || strcmp(self, holder) == 0)
		return 0;
	if (holder[0])
		return check_holder(ct, err);
	if (!starting)
		return 0;
	r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, NULL);
	if (r == 0 && found && strcmp(owner.resource, self) == 0)
		return 0;
	return check_unique(ct, "!=", self, err);
}

/* Whether STATUS, which is crm_mon's output, has FLAG set for the node NAME. */
static bool node_is(const xmlNode *status, const char *name, const char *flag)
{
	return cib_is_true(
		cib_attr(cib_child(xml_child(status, "nodes"), "node", "name", name), flag));
}

/* Whether OWNER, which may be NULL, says that another node has started it and has not saved it. */
static bool may_be_elsewhere(const struct container *ct, const struct owner_record *owner)
{
	return owner && !owner->saved && strcmp(owner->node, ct->opts->node) != 0;
}

/* Fail with -EALREADY if RESOURCE, an element of STATUS, may be on another node. */
static int check_location(const struct container *ct, const struct owner_record *owner,
			  const xmlNode *status, const xmlNode *resource, struct ferry_error *err)
{
	xml_for_each_child (node, resource, "node") {
		g_autofree char *name = xml_xpath_string(node, "@name");

		if (name && strcmp(name, ct->opts->node) != 0)
			return error_fail(err, EALREADY,
					  "Pacemaker has it on %s; wait until it is stopped, or if "
					  "it is held there, run this on that node",
					  name);
	}
	/* Pacemaker does not know of a start by hand, but the owner record does. */
	if (may_be_elsewhere(ct, owner) && (xml_prop_is(resource, "managed", "false") ||
					    node_is(status, owner->node, "maintenance")))
		return error_fail(err, EALREADY,
				  "it is unmanaged, and may be running on %s; let Pacemaker manage "
				  "the stopped resource, or run this on that node",
				  owner->node);
	return 0;
}

/*
 * Fail unless CIB has a history of the resource ID on NODE, or that node is known to be down. With
 * transition-delay, even an idle cluster may have yet to probe the resource or to fence the node.
 */
static int check_probed(const xmlNode *cib, const xmlNode *status, const char *id, const char *node,
			struct ferry_error *err)
{
	const bool may_be_up = node_is(status, node, "online") ||
			       node_is(status, node, "pending") || node_is(status, node, "unclean");

	if (!may_be_up || cib_resource_history(cib_node_state(cib, node), id))
		return 0;
	return error_fail(err, EINPROGRESS,
			  "Pacemaker has not probed %s on %s, where it last ran; repeat this "
			  "later, or on that node",
			  id, node);
}

/* Ask crm_mon where the resource ID is. It need not exist. */
static int check_resource(const struct container *ct, const struct owner_record *owner,
			  const xmlNode *cib, const char *id, struct ferry_error *err)
{
	g_autofree char *filter = g_strconcat("--resource=", id, NULL);
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *out = NULL;
	const xmlNode *status;
	int r = RUN(ct->deadline, &out, err, "crm_mon", "--output-as=xml", "--inactive",
		    "--include=none,nodes,resources", filter);

	if (r == 0)
		r = xml_read_doc(out, strlen(out), RUN_OUTPUT_MAX, "crm_mon's output", &doc, err);
	if (r < 0)
		return r;
	status = xmlDocGetRootElement(doc);
	xml_for_each_match (resource, status, "resources//resource") {
		g_autofree char *other = xml_xpath_string(resource, "@id");

		if (r < 0 || g_strcmp0(other, id) != 0)
			continue;
		r = check_location(ct, owner, status, resource, err);
		if (r == 0 && may_be_elsewhere(ct, owner))
			r = check_probed(cib, status, id, owner->node, err);
	}
	return r;
}

/* A running resource is shown as stopped until it has been probed, as after a refresh. */
static int check_idle(const struct container *ct, struct ferry_error *err)
{
	const int r = pacemaker_is_idle(ct->deadline, err);

	if (r == 0)
		return error_fail(err, EINPROGRESS,
				  "the cluster has not finished its actions; repeat this later");
	return MIN(r, 0);
}

/* Fail if the live CIB differs from CIB: a refresh may have begun since, and even ended. */
static int check_unchanged(const struct container *ct, const xmlNode *cib, struct ferry_error *err)
{
	static const char *const counters[] = { "admin_epoch", "epoch", "num_updates" };
	xml_autodoc xmlDoc *live = NULL;
	const int r = pacemaker_query(NULL, NULL, ct->deadline, &live, err);

	if (r < 0)
		return r;
	for (size_t i = 0; i < G_N_ELEMENTS(counters); i++)
		if (strcmp(cib_attr(cib, counters[i]),
			   cib_attr(xmlDocGetRootElement(live), counters[i])) != 0)
			return error_fail(err, EINPROGRESS,
					  "the cluster's state is changing; repeat this later");
	return 0;
}

int container_check_not_elsewhere(const struct container *ct, const struct owner_record *owner,
				  struct ferry_error *err)
{
	xml_autodoc xmlDoc *snapshot = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, NULL, ct->deadline, &snapshot, err);
	const xmlNode *cib = xmlDocGetRootElement(snapshot);

	if (r == 0)
		r = check_idle(ct, err);
	/*
	 * The owner record's resource may be an orphan by now. After a rename or an action that was
	 * run by hand, only the configuration has the right ID.
	 */
	if (r == 0 && owner)
		r = check_resource(ct, owner, cib, owner->resource, err);
	if (r == 0)
		r = find_resources(ct, "!=", "", &doc, err);
	xml_for_each_match (primitive, doc ? xmlDocGetRootElement(doc) : NULL, "//primitive") {
		g_autofree char *id = xml_xpath_string(primitive, "@id");

		if (r == 0 && id)
			r = check_resource(ct, owner, cib, id, err);
	}
	return r < 0 ? r : check_unchanged(ct, cib, err);
}
