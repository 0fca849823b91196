/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Planning an adoption, and its steps. */
#include "lib/admin/adopt/adopt.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/adopt/cib_edit.h"
#include "lib/admin/adopt/ops.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/preflight/agent.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/admin/preflight/shared_disks.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd_agent/actions.h"
#include "lib/fence/cib.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/resource/virtualdomain.h"

#define PROBE_TIMEOUT_MS 120000
#define SWITCH_ATTEMPTS 3

void adoption_clear(struct adoption *adoption)
{
	json_object_put(adoption->home);
	json_object_put(adoption->reservation);
	g_clear_pointer(&adoption->nodes, g_ptr_array_unref);
	g_clear_pointer(&adoption->params, g_ptr_array_unref);
	g_clear_pointer(&adoption->changes, g_ptr_array_unref);
	g_clear_pointer(&adoption->lost, g_ptr_array_unref);
	g_strfreev(adoption->disk_nodes);
	state_clear(&adoption->state);
	view_clear(&adoption->view);
	job_unlock(&adoption->lock);
}

static const char *find_primary(const struct adoption *adoption)
{
	view_for_each_node (node, &adoption->view) {
		struct json_object *report = view_report(node, adoption->guest);

		if (json_get_bool(json_object_object_get(report, "drbd"), "primary"))
			return node->name;
	}
	return "";
}

/* Read the guest's state, and list the nodes that may run it, all of which must answer. */
static int load(struct adoption *adoption, struct ferry_error *err)
{
	const char *home;
	int r = view_load(&adoption->view, adoption->name, VIEW_LIVE | VIEW_VIRTUALDOMAIN,
			  adoption->deadline, err);

	if (r < 0)
		return r;
	adoption->guest = adoption->view.guests->pdata[0];
	adoption->in_maintenance = adoption->guest->kind != GUEST_VIRTUALDOMAIN &&
				   adoption_is_unfinished(adoption->guest);
	adoption->gated = adoption->guest->gate[0];
	state_get(&adoption->view, adoption->guest, &adoption->state);
	home = adoption->state.node[0] ? adoption->state.node : find_primary(adoption);

	g_clear_pointer(&adoption->nodes, g_ptr_array_unref);
	adoption->nodes = g_ptr_array_new();
	view_for_each_node (node, &adoption->view) {
		if (!inventory_may_run(adoption->guest, node->name))
			continue;
		if (!node->report)
			return error_fail(err, EHOSTUNREACH,
					  "%s must be online and have Ferry, or have a constraint "
					  "that excludes %s",
					  node->name, adoption->guest->id);
		g_ptr_array_insert(adoption->nodes, strcmp(node->name, home) == 0 ? 0 : -1,
				   (char *)node->name);
	}
	if (adoption->nodes->len == 0)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT, "constraints allow %s on no node",
				 adoption->guest->id);
	return 0;
}

int adoption_open(struct adoption *adoption, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	const char *name;
	int r = load(adoption, err);

	if (r < 0)
		return r;
	if (adoption->guest->kind != GUEST_VIRTUALDOMAIN && !adoption->in_maintenance)
		return 0;
	/* The name is unknown if no node can read the domain XML, which the plan will report. */
	name = adoption->state.name[0] ? adoption->state.name : adoption->guest->id;
	r = job_lock_take(&adoption->lock, name, JOB_ADOPT, adoption->dry_run, adoption->deadline,
			  err);
	if (r < 0 || adoption->dry_run)
		return r;
	r = pacemaker_query(NULL, NULL, adoption->deadline, &cib, err);
	if (r < 0 || job_same_configuration(cib, adoption->view.cib))
		return r;
	/* Another job may have changed the guest before this one got the lock. */
	return load(adoption, err);
}

/* Run OP on NODE. All operations get the same arguments, and each takes those that it needs. */
static int call_node(const struct adoption *adoption, const char *node, const struct node_op *op,
		     struct json_object **ret_reply, struct ferry_error *err)
{
	struct json_object *args = json_object_new_object();

	json_add_string(args, "config", cib_param(adoption->guest->primitive, "config"));
	json_add_string(args, "drbd", adoption->gated ? adoption->guest->drbd : "");
	json_add_string(args, "name", adoption->state.name);
	json_add_string(args, "node", node);
	if (adoption->nodes->len > 1)
		json_add_string(args, "peer", adoption->nodes->pdata[1]);
	else if (adoption->disk_nodes && adoption->disk_nodes[0])
		json_add_string(args, "peer", adoption->disk_nodes[0]);
	json_add_string(args, "gated_xml", json_get_string(adoption->home, "gated_xml"));
	json_add_string(args, "stamp", json_get_string(adoption->reservation, "stamp"));
	json_add_bool(args, "primary", node == adoption->nodes->pdata[0]);
	json_add_bool(args, "locked", g_str_equal(node, adoption->view.self));
	return view_call(&adoption->view, node, op, args, adoption->deadline, ret_reply, err);
}

static int call(const struct adoption *adoption, unsigned int index, const struct node_op *op,
		struct json_object **ret_reply, struct ferry_error *err)
{
	return call_node(adoption, adoption->nodes->pdata[index], op, ret_reply, err);
}

/* Run OP on all of DRBD's nodes, and on the guest's own node last. */
static int call_all(const struct adoption *adoption, const struct node_op *op,
		    struct ferry_error *err)
{
	int r = 0;

	for (unsigned int i = 1; r >= 0 && i < adoption->nodes->len; i++)
		r = call(adoption, i, op, NULL, err);
	for (char **node = adoption->disk_nodes; r >= 0 && *node; node++)
		r = call_node(adoption, *node, op, NULL, err);
	if (r < 0)
		return r;
	return call(adoption, 0, op, NULL, err);
}

static bool is_guest_node(const struct adoption *adoption, const char *node,
			  unsigned int *ret_index)
{
	return g_ptr_array_find_with_equal_func(adoption->nodes, node, g_str_equal, ret_index);
}

static unsigned int count_hosts(const struct adoption *adoption)
{
	return (unsigned int)json_array_length(json_object_object_get(adoption->home, "hosts"));
}

static int inspect_home(struct adoption *adoption, struct ferry_error *err)
{
	g_clear_pointer(&adoption->home, json_object_put);
	return call(adoption, 0, &adopt_op_inspect, &adoption->home, err);
}

/* Sets ADOPTION->disk_nodes from ->home, and takes the tiebreakers out of ->nodes. */
static int find_disk_nodes(struct adoption *adoption, struct ferry_error *err)
{
	struct json_object *hosts = json_object_object_get(adoption->home, "hosts");
	const xmlNode *nodes = xml_child(adoption->view.configuration, "nodes");
	g_autoptr(GStrvBuilder) names = g_strv_builder_new();
	int r;

	for (unsigned int i = 0; i < count_hosts(adoption); i++) {
		const char *host = json_object_get_string(json_object_array_get_idx(hosts, i));
		char node[NAME_SIZE];
		unsigned int index;

		/*
		 * With only two hosts, both are the guest's nodes, so their names need no look-up.
		 */
		if (!host || (count_hosts(adoption) == 2 && !g_hostname_is_ip_address(host)))
			continue;
		r = cib_require_node(nodes, adoption->guest->drbd, host, node, err);
		if (r < 0)
			return r;
		if (is_guest_node(adoption, node, &index)) {
			if (i < json_get_number(adoption->home, "replicas"))
				continue;
			/* A stopped guest may have left its firmware state there. */
			if (index == 0 || adoption->state.copies == 0)
				return error_fail(err, EBUSY,
						  "%s may have last run on the tiebreaker %s; "
						  "first run it on a node with a replica",
						  adoption->guest->id, node);
			g_ptr_array_remove_index(adoption->nodes, index);
		}
		g_strv_builder_add(names, node);
	}
	g_strfreev(adoption->disk_nodes);
	adoption->disk_nodes = g_strv_builder_end(names);
	return 0;
}

static int reserve_space(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	int r = call_all(adoption, &adopt_op_extend, err);

	g_clear_pointer(&adoption->reservation, json_object_put);
	if (r < 0)
		return r;
	return call(adoption, 0, &adopt_op_reserve, &adoption->reservation, err);
}

/* The plan */

static int check_state(const struct managed_guest *guest, const struct guest_state *state,
		       struct ferry_error *err)
{
	const xmlNode *primitive = guest->primitive;
	const char *id = guest->id;

	if (state->pending || state->failed || state->copies > 1 ||
	    (state->state != STATE_RUNNING && state->state != STATE_STOPPED))
		return error_fail(err, EBUSY,
				  "%s must be running or stopped, and not failed; see crm_mon", id);
	if (state->state == STATE_STOPPED && cib_param(primitive, "snapshot")[0])
		return error_fail(err, EBUSY,
				  "%s may have its memory in a snapshot; start it first", id);
	if (xml_xpath_node(primitive, "ancestor::clone | ancestor::master | operations[@id-ref]"))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is cloned or shares its operations; make it a resource of its "
				 "own",
				 id);
	return 0;
}

/* The reason why the cluster's configuration allows no gate for the guest, or NULL. */
static const char *find_obstacle(const struct adoption *adoption)
{
	const struct managed_guest *guest = adoption->guest;
	g_autoptr(GPtrArray) guests = inventory_list(adoption->view.configuration);

	ptr_array_for_each (const struct managed_guest, other, guests)
		if (other->primitive != guest->primitive && other->disk == guest->disk)
			return "another guest uses the same DRBD resource";
	if (fence_cib_require_fencing(adoption->view.configuration, NULL) < 0)
		return "the cluster has no fencing";
	if (guest->parts->len != 3) /* the guest, DRBD's clone and its primitive */
		return "it is in a group, or uses a file system or several DRBD resources";
	return adoption->nodes->len > 1 ? NULL : "constraints allow it on only one node";
}

/*
 * Ask all nodes whether the guest can get a gate, and set ADOPTION->gated, ->home and ->disk_nodes.
 * An obstacle, such as a node that is not one of DRBD's hosts, is only a warning.
 */
static int inspect(struct adoption *adoption, struct ferry_error *err)
{
	const struct managed_guest *guest = adoption->guest;
	g_autofree char *obstacle = guest->disk ? g_strdup(find_obstacle(adoption)) : NULL;
	g_autoptr(GPtrArray) allowed = g_ptr_array_copy(adoption->nodes, NULL, NULL);
	int r;

	adoption->gated = guest->disk && !obstacle;
	for (unsigned int i = 0; i < adoption->nodes->len; i++) {
		json_auto struct json_object *reply = NULL;

		r = call(adoption, i, &adopt_op_inspect, &reply, err);
		if (r < 0)
			return r;
		if (!obstacle && json_get_string(reply, "obstacle")[0])
			obstacle =
				g_strdup_printf("%s: %s", (const char *)adoption->nodes->pdata[i],
						json_get_string(reply, "obstacle"));
		if (i > 0)
			continue;
		adoption->home = take_ptr(reply);
		if (!obstacle) {
			r = find_disk_nodes(adoption, err);
			if (r < 0)
				return r;
		}
	}
	adoption->gated &= !obstacle;
	if (!adoption->gated) {
		g_ptr_array_unref(adoption->nodes);
		adoption->nodes = take_ptr(allowed);
	}
	if (obstacle)
		log_warning("%s keeps its agent, and %s gets no gate: %s",
			    cib_attr(guest->disk, "id"), guest->id, obstacle);
	if (adoption->gated &&
	    (adoption->state.redundancy != REDUNDANCY_FULL || !find_primary(adoption)[0]))
		return error_fail(err, ENOTCONN,
				  "DRBD resource %s must have a Primary, and be UpToDate and in "
				  "sync on all nodes",
				  guest->drbd);
	if (adoption->gated && adoption->state.verifying)
		return error_fail(err, EBUSY,
				  "DRBD resource %s cannot be enlarged while it is being verified; "
				  "wait for the end of the verification",
				  guest->drbd);
	return 0;
}

/* Returns the index of the node that has the guest, or its memory and firmware state; or -errno. */
static int find_home(const struct adoption *adoption, struct ferry_error *err)
{
	const char *const *nodes = (const char *const *)adoption->nodes->pdata;
	json_auto struct json_object *surveys = json_object_new_array();
	g_autoptr(GString) names = g_string_new(NULL);
	int r, named = -1;

	if (adoption->state.copies > 0)
		return 0;
	for (unsigned int i = 0; i < adoption->nodes->len; i++) {
		json_auto struct json_object *survey = NULL;

		r = call(adoption, i, &adopt_op_survey, &survey, err);
		if (r < 0)
			return r;
		json_append(surveys, take_ptr(survey));
		g_string_append_printf(names, "%s%s", i ? " and " : "", nodes[i]);
		if (g_strcmp0(adoption->firmware_from, nodes[i]) == 0)
			named = (int)i;
	}
	r = adopt_choose_node(surveys, named);
	if (r >= 0)
		return r;
	return error_set(err, OCF_ERR_CONFIGURED, ENOTUNIQ,
			 "%s has different UEFI variables or TPM state on %s; name the one "
			 "on which it has last run with --firmware-from",
			 adoption->guest->id, names->str);
}

/*
 * Check that all nodes have the same disks. A disk may be absent from a node, because it may be on
 * a file system or volume group that Pacemaker moves with the guest.
 */
static int check_sharing(const struct adoption *adoption, struct ferry_error *err)
{
	g_autoptr(GPtrArray) nodes = g_ptr_array_copy(adoption->nodes, NULL, NULL);
	struct sharing_request request = { .xml = json_get_string(adoption->home, "xml"),
					   .self = adoption->view.self,
					   .assumed = adoption->assume_shared,
					   .may_be_absent = true };

	g_ptr_array_add(nodes, NULL);
	request.nodes = (const char *const *)nodes->pdata;
	return sharing_require(&request, adoption->deadline, err);
}

static void set_param(GPtrArray *params, const char *pair)
{
	for (unsigned int i = params->len; i-- > 0;)
		if (strncmp(params->pdata[i], pair, strcspn(pair, "=") + 1) == 0)
			g_ptr_array_remove_index(params, i);
	g_ptr_array_add(params, g_strdup(pair));
}

/* Format the parameter peers, which names the nodes whose libvirt a start has to ask. */
static char *format_peers(const struct adoption *adoption)
{
	GString *pair = g_string_new("peers=");

	view_for_each_node (node, &adoption->view)
		if (inventory_may_run(adoption->guest, node->name))
			g_string_append_printf(pair, "%s ", node->name);
	return g_strchomp(g_string_free(pair, FALSE));
}

static void choose_params(struct adoption *adoption, char *const *given)
{
	adoption->params = g_ptr_array_new_with_free_func(g_free);
	virtualdomain_translate(adoption->guest->primitive, adoption->params, adoption->lost);
	if (adoption->gated)
		g_ptr_array_add(adoption->params,
				g_strconcat("gate=", adoption->guest->drbd, NULL));
	else if (adoption->nodes->len < adoption->view.nodes->len)
		g_ptr_array_add(adoption->params, format_peers(adoption));
	for (char *const *pair = given; *pair; pair++)
		set_param(adoption->params, *pair);
	g_ptr_array_add(adoption->params, NULL);
}

/*
 * Validate the new parameters, and check that each node reaches libvirt on the next one. Unlike
 * VirtualDomain, Ferry's agent needs that even for a start.
 */
static int check_params(const struct adoption *adoption, struct ferry_error *err)
{
	g_autoptr(GPtrArray) params = g_ptr_array_new();
	int r;

	/* Leave out the gate, because the domain XML does not use it yet. */
	for (char **pair = (char **)adoption->params->pdata; *pair; pair++)
		if (!g_str_has_prefix(*pair, "gate="))
			g_ptr_array_add(params, *pair);
	g_ptr_array_add(params, NULL);
	r = agent_validate("vm", (char **)params->pdata, 0, adoption->deadline, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; r == 0 && i < adoption->nodes->len; i++) {
		const char *node = adoption->nodes->pdata[i];
		const char *peer = adoption->nodes->pdata[(i + 1) % adoption->nodes->len];

		if (g_str_equal(node, adoption->view.self))
			node = NULL;
		r = preflight_require_connection(node, peer, (char **)params->pdata,
						 adoption->deadline, err);
	}
	return error_wrap(err, r, "run ferry setup, or give a migration_transport with --params");
}

/* Edit a copy of CIB's <configuration>, and list the changes. The caller frees *RET_XML. */
static int edit_configuration(struct adoption *adoption, xmlDoc *cib, char **ret_xml,
			      struct ferry_error *err)
{
	const char *xml = json_get_string(adoption->home, "xml");
	xmlNode *root = xmlCopyNode(xml_child(xmlDocGetRootElement(cib), "configuration"), 1);
	xml_autodoc xmlDoc *doc = xml_new_doc(root);
	g_autoptr(GPtrArray) guests = NULL, banned = g_ptr_array_new();
	g_autofree struct domxml *def = NULL;
	struct layout layout = { .storage = adoption->gated ? LAYOUT_SINGLE_PRIMARY : LAYOUT_SHARED,
				 .params = (char **)adoption->params->pdata };
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; adoption->gated && i < adoption->view.nodes->len; i++)
		if (!is_guest_node(adoption, VIEW_NODE(&adoption->view, i)->name, NULL))
			g_ptr_array_add(banned, (char *)VIEW_NODE(&adoption->view, i)->name);
	g_ptr_array_add(banned, NULL);
	layout.banned_nodes = (char **)banned->pdata;
	layout.tiebreakers = adoption->disk_nodes;
	layout.drbd_nodes = count_hosts(adoption);
	layout.domain = def->name;
	layout.memory_mib = def->memory_mib;

	g_ptr_array_set_size(adoption->changes, 0);
	guests = inventory_list(root);
	for (unsigned int i = 0; i < guests->len; i++)
		if (strcmp(((const struct managed_guest *)guests->pdata[i])->id,
			   adoption->guest->id) == 0) {
			adoption_edit(root, guests->pdata[i], &layout, adoption->changes);
			break;
		}
	return xml_print(doc, ret_xml, err);
}

static void list_node_changes(const struct adoption *adoption)
{
	const struct managed_guest *guest = adoption->guest;
	GPtrArray *changes = adoption->changes;

	if (adoption->gated) {
		g_ptr_array_add(changes, g_strdup_printf("enlarge volume 0 of %s by 4 MiB, for the "
							 "owner record",
							 guest->drbd));
		g_ptr_array_add(changes, g_strdup_printf("edit the DRBD resource %s on all nodes: "
							 "one Primary, and Ferry's fencing",
							 guest->drbd));
		g_ptr_array_add(changes,
				g_strdup_printf("edit %s on all nodes: the disks are gates",
						cib_param(guest->primitive, "config")));
	}
	if (adoption->state.state == STATE_RUNNING)
		g_ptr_array_add(changes, g_strdup(adoption->gated ? "pause the guest, to save its "
								    "memory and restore it behind "
								    "the gate"
								  : "the guest keeps running"));
}

int adoption_plan(struct adoption *adoption, char *const *params, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r;

	adoption->changes = g_ptr_array_new_with_free_func(g_free);
	adoption->lost = g_ptr_array_new_with_free_func(g_free);
	r = check_state(adoption->guest, &adoption->state, err);
	if (r < 0)
		return r;
	r = inspect(adoption, err);
	if (r < 0)
		return r;
	if (adoption->gated)
		r = find_home(adoption, err);
	else
		r = check_sharing(adoption, err);
	if (r < 0)
		return r;
	choose_params(adoption, params);
	r = check_params(adoption, err);
	if (r < 0)
		return r;
	r = edit_configuration(adoption, adoption->view.cib, &xml, err);
	if (r < 0)
		return r;
	list_node_changes(adoption);
	return 0;
}

/* The change of the CIB */

/*
 * Make the planned changes to the current CIB. Returns -ESTALE if more than locks have changed in
 * its configuration since the plan was checked and confirmed, which may be minutes ago.
 */
static int replace_configuration(struct adoption *adoption, struct ferry_error *err)
{
	for (;;) {
		xml_autodoc xmlDoc *cib = NULL;
		g_autofree char *xml = NULL;
		int r = pacemaker_query(NULL, NULL, adoption->deadline, &cib, err);

		if (r < 0)
			return r;
		if (!job_same_configuration(cib, adoption->view.cib))
			return error_fail(err, ESTALE,
					  "the cluster's configuration has changed meanwhile; run "
					  "this command again");
		r = edit_configuration(adoption, cib, &xml, err);
		if (r < 0)
			return r;
		r = pacemaker_replace_configuration(cib, xml, adoption->deadline, err);
		if (r != -ESTALE || deadline_passed(adoption->deadline))
			return r;
		/* Try again, because only the status section may have changed. */
		error_clear(err);
	}
}

/*
 * Check that VirtualDomain has not stopped the guest into its snapshot directory since the plan was
 * made. That can happen without any change of the configuration.
 */
static int check_not_saved(const struct adoption *adoption, struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	int r;

	if (!cib_param(adoption->guest->primitive, "snapshot")[0])
		return 0;
	r = view_load(&view, adoption->guest->id, VIEW_LIVE | VIEW_VIRTUALDOMAIN,
		      adoption->deadline, err);
	if (r < 0)
		return r;
	state_get(&view, view.guests->pdata[0], &state);
	return check_state(view.guests->pdata[0], &state, err);
}

static int is_in_maintenance(const void *data, struct ferry_error *err)
{
	const struct adoption *adoption = data;

	return adoption->in_maintenance;
}

/* Once the CIB has been changed, switch_to_gate() decides whether more space is needed. */
static int needs_no_space(const void *data, struct ferry_error *err)
{
	const struct adoption *adoption = data;

	return !adoption->gated || adoption->in_maintenance;
}

static int change_agents(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	int r = resources_await_idle(adoption->deadline, err);

	if (r < 0)
		return r;
	r = check_not_saved(adoption, err);
	if (r < 0)
		return r;
	r = replace_configuration(adoption, err);
	if (r < 0)
		return r;
	adoption->in_maintenance = true;
	trace_event("configured", "%s", adoption->guest->id);
	return 0;
}

/* The steps that run while the resources are in maintenance */

static int reload(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	int r = resources_await_idle(adoption->deadline, err);

	if (r < 0)
		return r;
	return load(adoption, err);
}

static int needs_no_gate(const void *data, struct ferry_error *err)
{
	const struct adoption *adoption = data;

	return !adoption->gated;
}

static int configure_drbd(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	int r = find_home(adoption, err);

	if (r < 0)
		return r;
	g_ptr_array_insert(adoption->nodes, 0, g_ptr_array_steal_index(adoption->nodes, (guint)r));
	r = inspect_home(adoption, err);
	if (r < 0)
		return r;
	r = find_disk_nodes(adoption, err);
	if (r < 0)
		return r;
	if (count_hosts(adoption) == 0)
		return 0; /* distribute_xml() reports the obstacle. */
	r = call_all(adoption, &adopt_op_configure, err);
	if (r < 0)
		return r;
	/* Inspect the node again, because DRBD's devices may not have existed before. */
	return inspect_home(adoption, err);
}

static int distribute_xml(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	g_autoptr(GPtrArray) changed = g_ptr_array_new();
	g_autofree char *xml = NULL;

	if (!json_get_string(adoption->home, "gated_xml")[0])
		return error_fail(err, EINVAL, "%s", json_get_string(adoption->home, "obstacle"));
	xml = g_strconcat(json_get_string(adoption->home, "gated_xml"), "\n", NULL);
	return definition_distribute(&adoption->view, adoption->guest, xml, changed,
				     adoption->deadline, err);
}

/*
 * Put the guest behind its gate. If it has booted since the volume was enlarged, it has seen the
 * space of the owner record and may use it, so the volume is enlarged again.
 */
static int switch_to_gate(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;

	for (int attempt = 1;; attempt++) {
		json_auto struct json_object *reply = NULL;
		int r = call(adoption, 0, &adopt_op_switch, &reply, err);

		if (r < 0 || !json_get_bool(reply, "needs_space"))
			return r;
		if (attempt == SWITCH_ATTEMPTS)
			return error_fail(err, EBUSY,
					  "something keeps restarting %s, or writing to its disks; "
					  "stop that",
					  adoption->guest->id);
		r = reserve_space(adoption, err);
		if (r < 0)
			return r;
		r = call_all(adoption, &adopt_op_configure, err);
		if (r < 0)
			return r;
	}
}

static bool has_score(const struct adoption *adoption)
{
	g_autofree char *name =
		g_strconcat(CIB_PROMOTION_PREFIX, inventory_disk_id(adoption->guest->disk), NULL);
	char value[32] = "";

	cluster_node_attribute(adoption->nodes->pdata[0], name, adoption->deadline, value,
			       sizeof value, NULL);
	return atoi(value) == DRBD_AGENT_SCORE_UPTODATE;
}

/*
 * Erase the operation history, which would make Pacemaker restart the resources because their
 * agents have changed. Then wait until the probes have found the guest.
 */
static int probe(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	const struct ferry_deadline deadline = deadline_min(adoption->deadline, PROBE_TIMEOUT_MS);
	const struct managed_guest *guest = adoption->guest;
	const struct guest_state *state = &adoption->state;
	int r = resources_refresh(guest->id, false, adoption->deadline, err);

	if (r < 0)
		return r;
	if (adoption->gated) {
		r = resources_refresh(guest->gate, false, adoption->deadline, err);
		if (r < 0)
			return r;
		r = resources_refresh(cib_attr(guest->disk, "id"), false, adoption->deadline, err);
		if (r < 0)
			return r;
	}
	do {
		r = reload(adoption, err);
		if (r < 0)
			return r;
		if (!state->failed && (state->placed || state->state == STATE_STOPPED) &&
		    (!adoption->gated || has_score(adoption)))
			return 0;
	} while (!state->failed && !deadline_passed(deadline));
	return error_fail(err, EIO, "Pacemaker has not found %s as it is; see ferry status",
			  adoption->guest->id);
}

static int end_maintenance(void *data, struct ferry_error *err)
{
	struct adoption *adoption = data;
	const GPtrArray *parts = adoption->guest->parts;
	g_autoptr(GString) xpath = g_string_new("/cib/configuration/resources//meta_attributes[");
	int r;

	for (unsigned int i = 0; i < parts->len; i++)
		g_string_append_printf(xpath, "%s@id='%s" ADOPTION_SUFFIX "'", i ? " or " : "",
				       (const char *)parts->pdata[i]);
	g_string_append_c(xpath, ']');
	r = history_prune(adoption->guest->id, adoption->deadline, err);
	if (r < 0)
		return r;
	r = pacemaker_remove(xpath->str, adoption->deadline, err);
	if (r < 0)
		return r;
	return resources_await_idle(adoption->deadline, err);
}

static const struct job_step steps[] = {
	{ "reserve", "enlarge volume 0 for the owner record", .verify = needs_no_space,
	  .run = reserve_space },
	{ "configure", "change the agents, and begin the maintenance", .verify = is_in_maintenance,
	  .run = change_agents },
	{ "wait", "wait until the cluster is idle", .run = reload },
	{ "configure-drbd", "adapt DRBD's configuration on all nodes", .verify = needs_no_gate,
	  .run = configure_drbd },
	{ "distribute-xml", "write the domain XML on all nodes", .verify = needs_no_gate,
	  .run = distribute_xml },
	{ "switch", "put the guest behind its gate", .verify = needs_no_gate,
	  .run = switch_to_gate },
	{ "probe", "let Pacemaker find the guest with Ferry's agents", .run = probe },
	{ "manage", "end the maintenance", .run = end_maintenance },
	{ 0 },
};

int adoption_run(struct adoption *adoption, struct ferry_error *err)
{
	const struct job job = { .steps = steps,
				 .data = adoption,
				 .announce = adoption->announce,
				 .arg = adoption->arg };

	if (adoption->dry_run)
		return job_dry_run(&job, err);
	return job_run(&job, err);
}
