/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Takes the guest from the source's Pacemaker, which may recover it until then. */
#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/status/view.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/log.h"
#include "lib/vm/resource/migration_file.h"

#define HOLD_TIMEOUT_MS 40000
#define SAVE_TIMEOUT_MS 20000
#define POLL_MS 10

/* The nodes that have neither shut down nor been fenced. */
#define LIVE_NODES \
	"status/node_state[not(@remote_node='true')][not(@join='down' and @expected='down')]"

bool cross_has_guest(const struct cross_end *end)
{
	return !end->record.conv.instance[0] || vm_cross_is_claimed(end->record.conv.domain);
}

static const xmlNode *find_primitive(xmlDoc *doc, const char *id)
{
	xml_for_each_match (primitive, xmlDocGetRootElement(doc), "//resources//primitive")
		if (g_str_equal(cib_id(primitive), id))
			return primitive;
	return NULL;
}

static bool is_held(xmlDoc *doc, const char *id)
{
	return resources_is_held(find_primitive(doc, id));
}

/* A node that is cut off from this one would fence it, and start the guest. */
static int confirm_on(const char *node, const char *id, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	const int r = pacemaker_query(node, "/cib/configuration/resources", deadline, &doc, err);

	if (r < 0)
		return error_wrap(err, r, "%s", node);
	if (!is_held(doc, id))
		return error_fail(err, EAGAIN, "it is not in maintenance on %s", node);
	return 0;
}

/* Pacemaker saves the CIB in the background, and the hold must outlast a power loss. */
static int await_saved(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *id = json_get_string(args, "instance");

	deadline = deadline_min(deadline, SAVE_TIMEOUT_MS);
	do {
		xml_autodoc xmlDoc *doc = NULL;

		if (view_read_saved_cib(&doc) == 0 && (!id[0] || is_held(doc, id)))
			return 0;
	} while (deadline_retry(deadline, POLL_MS));
	return error_fail(err, ETIMEDOUT, "Pacemaker has not saved the CIB");
}

const struct node_op cross_op_saved = { "cross-saved", await_saved };

/* Run cross_op_saved on every live node of CIB: any may be the first back after a power loss. */
static int confirm_saved(xmlDoc *cib, const char *self, const char *id,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *args = JSON_STRINGS({ "instance", id });
	g_autoptr(GArray) results = g_array_new(false, true, sizeof(struct node_result));
	int r = 0;

	g_array_set_size(results, 1); /* this node */
	xml_for_each_match (node, xmlDocGetRootElement(cib), LIVE_NODES) {
		const struct node_result peer = { .node = cib_attr(node, "uname") };

		if (!g_str_equal(peer.node, self))
			g_array_append_val(results, peer);
	}
	node_call_all(&g_array_index(results, struct node_result, 0), results->len, &cross_op_saved,
		      args, deadline);
	for (unsigned int i = 0; i < results->len; i++) {
		const struct node_result *result = &g_array_index(results, struct node_result, i);

		/* A node without Ferry cannot start it. */
		if (r == 0 && !result->reply && result->error.err != ENOPKG)
			r = error_copy(err, &result->error);
		json_object_put(result->reply);
	}
	return r;
}

int cross_check_hold(const struct cross_end *end, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(HOLD_TIMEOUT_MS);
	xml_autodoc xmlDoc *cib = NULL;
	char self[NAME_SIZE];
	int r;

	if (!end->record.conv.instance[0])
		return 0;
	r = pacemaker_local_node(deadline, self, err);
	if (r == 0)
		r = pacemaker_query(NULL, NULL, deadline, &cib, err);
	if (r < 0)
		return r;
	return confirm_saved(cib, self, "", deadline, err);
}

int cross_hold(struct cross_end *end, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(HOLD_TIMEOUT_MS);
	const char *id = end->record.conv.instance;
	ferry_cleanup(removal_clear) struct removal resources = { 0 };
	xml_autodoc xmlDoc *cib = NULL;
	const xmlNode *configuration;
	int r;

	if (!id[0])
		return 0;
	r = pacemaker_query(NULL, NULL, deadline, &cib, err);
	if (r < 0)
		return r;
	configuration = xml_child(xmlDocGetRootElement(cib), "configuration");
	if (!find_primitive(cib, id))
		return 0;
	r = resources_plan_remove(configuration, id, &resources, err);
	if (r == 0)
		r = resources_hold(configuration, &resources, deadline, err);
	xml_for_each_match (node, xmlDocGetRootElement(cib), LIVE_NODES)
		if (r == 0 && !g_str_equal(cib_attr(node, "uname"), end->lock.entry.node))
			r = confirm_on(cib_attr(node, "uname"), id, deadline, err);
	if (r == 0)
		r = confirm_saved(cib, end->lock.entry.node, id, deadline, err);
	if (r == 0)
		trace_event("cross-held", "%s", id);
	return r;
}

/*
 * Returns 1 if any hold of the resource is this migration's, else 0 or -errno. Without the lock,
 * which an administrator may have deleted, that is true only of a maintenance that no job claims.
 */
static int owns_hold(struct cross_end *end, xmlDoc *cib, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	int r = cross_end_has_resource(end, err);

	if (r != 0 || !is_held(cib, conv->instance))
		return r;
	r = cross_end_lock_cluster(end, false, err);
	return r < 0 ? r : 1;
}

int cross_release(struct cross_end *end, bool refresh, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;
	xml_autodoc xmlDoc *cib = NULL;
	int r, is_ours;

	if (!conv->instance[0])
		return 0;
	r = resources_read_configuration(end->opts->deadline, &cib, err);
	if (r < 0 || !find_primitive(cib, conv->instance))
		return r;
	is_ours = owns_hold(end, cib, err);
	if (is_ours < 0)
		return is_ours;
	if (refresh && !is_ours)
		r = job_check_unlocked(xmlDocGetRootElement(cib), conv->domain, end->opts->deadline,
				       err);
	if (refresh && r == 0)
		r = resources_refresh(conv->instance, false, end->opts->deadline, err);
	if (r < 0 || !is_ours)
		return r;
	return convert_set_managed(conv, true, end->opts->deadline, err);
}
