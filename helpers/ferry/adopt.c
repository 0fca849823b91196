/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry adopt: replace VirtualDomain under a running guest. Up to the change of the CIB, nothing
 * disturbs the old agents. After it, the CIB has all that is needed to continue.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "helpers/ferry/ferry.h"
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
#include "lib/vm/guest/sharing.h"
#include "lib/vm/resource/virtualdomain.h"

#define PROBE_TIMEOUT_MS 120000
#define SWITCH_ATTEMPTS 3

struct adoption {
	const struct cli *cli;
	struct ferry_options options;
	struct ferry_deadline deadline;
	struct view view;
	const struct managed_guest *guest;
	struct guest_state state;
	GPtrArray *nodes; /* that may run the guest: first its own, or else DRBD's Primary */
	GStrv disk_nodes; /* DRBD's other nodes, such as a tiebreaker, which run only the disk */
	GPtrArray *params; /* NAME=VALUE; ends with NULL once it is complete */
	struct json_object *home; /* the reply of adopt_op_inspect from the first node */
	struct json_object *reservation; /* that of adopt_op_reserve, if this run has one */
	bool gated;
	bool loses_settings;
};

static void adoption_clear(struct adoption *adoption)
{
	json_object_put(adoption->home);
	json_object_put(adoption->reservation);
	g_clear_pointer(&adoption->nodes, g_ptr_array_unref);
	g_clear_pointer(&adoption->params, g_ptr_array_unref);
	g_strfreev(adoption->disk_nodes);
	state_clear(&adoption->state);
	view_clear(&adoption->view);
}

static const char *find_primary(const struct adoption *adoption)
{
	for (unsigned int i = 0; i < adoption->view.nodes->len; i++) {
		const struct view_node *node = VIEW_NODE(&adoption->view, i);
		struct json_object *report = state_report(node, adoption->guest);

		if (json_get_bool(json_object_object_get(report, "drbd"), "primary"))
			return node->name;
	}
	return "";
}

static int load(struct adoption *adoption, struct ferry_error *err)
{
	const char *home;

	if (view_load(&adoption->view, adoption->options.guest, VIEW_LIVE | VIEW_VIRTUALDOMAIN,
		      adoption->deadline, err) < 0)
		return -ENOENT;
	adoption->guest = adoption->view.guests->pdata[0];
	state_get(&adoption->view, adoption->guest, &adoption->state);
	home = adoption->state.node[0] ? adoption->state.node : find_primary(adoption);

	g_clear_pointer(&adoption->nodes, g_ptr_array_unref);
	adoption->nodes = g_ptr_array_new();
	for (unsigned int i = 0; i < adoption->view.nodes->len; i++) {
		const struct view_node *node = VIEW_NODE(&adoption->view, i);

		if (!inventory_may_run(adoption->guest, node->name))
			continue;
		if (!node->report) {
			warn_about_view(&adoption->view);
			return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH,
					 "%s must be online and have Ferry, or have a constraint "
					 "that excludes %s",
					 node->name, adoption->guest->id);
		}
		g_ptr_array_insert(adoption->nodes, strcmp(node->name, home) == 0 ? 0 : -1,
				   (char *)node->name);
	}
	if (adoption->nodes->len == 0)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT, "constraints allow %s on no node",
				 adoption->guest->id);
	return 0;
}

/* Each operation takes what it needs of these arguments. */
static int call_node(const struct adoption *adoption, const char *node, const struct node_op *op,
		     struct json_object **ret_reply, struct ferry_error *err)
{
	struct json_object *args = json_object_new_object();

	json_add_string(args, "config", cib_param(adoption->guest->primitive, "config"));
	json_add_string(args, "drbd", adoption->gated ? adoption->guest->drbd : "");
	json_add_string(args, "name", adoption->state.name);
	json_add_string(args, "node", node);
	json_add_string(args, "gated_xml", json_get_string(adoption->home, "gated_xml"));
	json_add_string(args, "stamp", json_get_string(adoption->reservation, "stamp"));
	json_add(args, "primary", json_object_new_boolean(node == adoption->nodes->pdata[0]));
	return view_call(&adoption->view, node, op, args, adoption->deadline, ret_reply, err);
}

static int call(const struct adoption *adoption, unsigned int index, const struct node_op *op,
		struct json_object **ret_reply, struct ferry_error *err)
{
	return call_node(adoption, adoption->nodes->pdata[index], op, ret_reply, err);
}

/* On all of DRBD's nodes. The guest's own comes last. */
static int call_all(const struct adoption *adoption, const struct node_op *op,
		    struct ferry_error *err)
{
	for (unsigned int i = 1; i < adoption->nodes->len; i++)
		if (call(adoption, i, op, NULL, err) < 0)
			return -EIO;
	for (char **node = adoption->disk_nodes; *node; node++)
		if (call_node(adoption, *node, op, NULL, err) < 0)
			return -EIO;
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

	for (unsigned int i = 0; i < count_hosts(adoption); i++) {
		const char *host = json_object_get_string(json_object_array_get_idx(hosts, i));
		char node[NAME_SIZE];
		unsigned int index;

		/* Two hosts are the guest's two nodes, and will record their names themselves. */
		if (!host || (count_hosts(adoption) == 2 && !g_hostname_is_ip_address(host)))
			continue;
		if (cib_require_node(nodes, adoption->guest->drbd, host, node, err) < 0)
			return -ENOENT;
		if (is_guest_node(adoption, node, &index)) {
			if (i < json_get_number(adoption->home, "replicas"))
				continue;
			/* A stopped guest may have left its firmware state there. */
			if (index == 0 || adoption->state.copies == 0)
				return error_set(err, OCF_ERR_GENERIC, EBUSY,
						 "%s may have last run on the tiebreaker %s; first "
						 "run it on a node with a replica",
						 adoption->guest->id, node);
			g_ptr_array_remove_index(adoption->nodes, index);
		}
		g_strv_builder_add(names, node);
	}
	g_strfreev(adoption->disk_nodes);
	adoption->disk_nodes = g_strv_builder_end(names);
	return 0;
}

static int reserve_space(struct adoption *adoption, struct ferry_error *err)
{
	int r = call_all(adoption, &adopt_op_extend, err);

	g_clear_pointer(&adoption->reservation, json_object_put);
	return r < 0 ? r : call(adoption, 0, &adopt_op_reserve, &adoption->reservation, err);
}

/* The plan */

static int check_state(const struct managed_guest *guest, const struct guest_state *state,
		       struct ferry_error *err)
{
	const xmlNode *primitive = guest->primitive;
	const char *id = guest->id;

	if (state->pending || state->failed || state->copies > 1 ||
	    (state->state != STATE_RUNNING && state->state != STATE_STOPPED))
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s must be running or stopped, and not failed; see crm_mon", id);
	if (state->state == STATE_STOPPED && cib_param(primitive, "snapshot")[0])
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s may have its memory in a snapshot; start it first", id);
	if (xml_xpath_node(primitive, "ancestor::clone | ancestor::master | operations[@id-ref]"))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is cloned or shares its operations; make it a resource of its "
				 "own",
				 id);
	return 0;
}

/* What in the cluster keeps the guest from getting a gate, or NULL. */
static const char *find_obstacle(const struct adoption *adoption)
{
	const struct managed_guest *guest = adoption->guest;
	g_autoptr(GPtrArray) guests = inventory_list(adoption->view.configuration);

	for (unsigned int i = 0; i < guests->len; i++) {
		const struct managed_guest *other = guests->pdata[i];

		if (other->primitive != guest->primitive && other->disk == guest->disk)
			return "another guest uses the same DRBD resource";
	}
	if (fence_cib_require_fencing(adoption->view.configuration, NULL) < 0)
		return "the cluster has no fencing";
	if (guest->parts->len != 3) /* itself, the clone and its primitive */
		return "it is in a group, or uses a file system or several DRBD resources";
	return adoption->nodes->len > 1 ? NULL : "constraints allow it on only one node";
}

/* Sets ADOPTION->gated, ->home and ->disk_nodes. A node that is none of DRBD's is an obstacle. */
static int inspect(struct adoption *adoption, struct ferry_error *err)
{
	const struct managed_guest *guest = adoption->guest;
	g_autofree char *obstacle = guest->disk ? g_strdup(find_obstacle(adoption)) : NULL;
	g_autoptr(GPtrArray) allowed = g_ptr_array_copy(adoption->nodes, NULL, NULL);

	adoption->gated = guest->disk && !obstacle;
	for (unsigned int i = 0; i < adoption->nodes->len; i++) {
		json_auto struct json_object *reply = NULL;

		if (call(adoption, i, &adopt_op_inspect, &reply, err) < 0)
			return -EIO;
		if (!obstacle && json_get_string(reply, "obstacle")[0])
			obstacle =
				g_strdup_printf("%s: %s", (const char *)adoption->nodes->pdata[i],
						json_get_string(reply, "obstacle"));
		if (i > 0)
			continue;
		adoption->home = take_ptr(reply);
		if (!obstacle && find_disk_nodes(adoption, err) < 0)
			return -EINVAL;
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
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
				 "DRBD resource %s must have a Primary, and be UpToDate and in "
				 "sync on all nodes",
				 guest->drbd);
	if (adoption->gated && adoption->state.verifying)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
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

	if (!adoption->gated || adoption->state.copies > 0)
		return 0;
	for (unsigned int i = 0; i < adoption->nodes->len; i++) {
		json_auto struct json_object *survey = NULL;

		r = call(adoption, i, &adopt_op_survey, &survey, err);
		if (r < 0)
			return r;
		json_object_array_add(surveys, take_ptr(survey));
		g_string_append_printf(names, "%s%s", i ? " and " : "", nodes[i]);
		if (g_strcmp0(adoption->options.firmware_from, nodes[i]) == 0)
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

/* A disk may be on a file system or volume group that Pacemaker moves with the guest. */
static int check_sharing(const struct adoption *adoption, struct ferry_error *err)
{
	g_autoptr(GPtrArray) nodes = g_ptr_array_copy(adoption->nodes, NULL, NULL);

	g_ptr_array_add(nodes, NULL);
	return sharing_require(&(struct sharing_request){ .xml = json_get_string(adoption->home,
										 "xml"),
							  .nodes =
								  (const char *const *)nodes->pdata,
							  .self = adoption->view.self,
							  .assumed =
								  adoption->options.assume_shared,
							  .may_be_absent = true },
			       adoption->deadline, err);
}

static void set_param(GPtrArray *params, const char *pair)
{
	for (unsigned int i = params->len; i-- > 0;)
		if (strncmp(params->pdata[i], pair, strcspn(pair, "=") + 1) == 0)
			g_ptr_array_remove_index(params, i);
	g_ptr_array_add(params, g_strdup(pair));
}

/* A start asks libvirt on every node that may have the guest. */
static char *format_peers(const struct adoption *adoption)
{
	GString *pair = g_string_new("peers=");

	for (unsigned int i = 0; i < adoption->view.nodes->len; i++)
		if (inventory_may_run(adoption->guest, VIEW_NODE(&adoption->view, i)->name))
			g_string_append_printf(pair, "%s ", VIEW_NODE(&adoption->view, i)->name);
	return g_strchomp(g_string_free(pair, FALSE));
}

static int choose_params(struct adoption *adoption, struct ferry_error *err)
{
	g_autoptr(GPtrArray) lost = g_ptr_array_new_with_free_func(g_free);
	g_auto(GStrv) given = NULL;

	adoption->params = g_ptr_array_new_with_free_func(g_free);
	virtualdomain_translate(adoption->guest->primitive, adoption->params, lost);
	if (adoption->gated)
		g_ptr_array_add(adoption->params,
				g_strconcat("gate=", adoption->guest->drbd, NULL));
	else if (adoption->nodes->len < adoption->view.nodes->len)
		g_ptr_array_add(adoption->params, format_peers(adoption));
	if (parse_vm_params(adoption->cli, adoption->options.params, &given, err) < 0)
		return -EINVAL;
	if (layout_param(given, "config"))
		return cli_refuse(adoption->cli, "params", err, "config cannot be changed");
	for (char **pair = given; *pair; pair++)
		set_param(adoption->params, *pair);
	g_ptr_array_add(adoption->params, NULL);

	for (unsigned int i = 0; i < lost->len; i++) {
		g_autofree char *text = printable(lost->pdata[i]);

		log_warning("%s: %s", adoption->guest->id, text);
	}
	adoption->loses_settings = lost->len > 0;
	return 0;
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

		r = preflight_require_connection(g_str_equal(node, adoption->view.self) ? NULL
											: node,
						 peer, (char **)params->pdata, adoption->deadline,
						 err);
	}
	if (r < 0)
		error_context(err, "run ferry setup, or give a migration_transport with --params");
	return r;
}

/* The caller frees *RET_XML, the new <configuration>. */
static int edit_configuration(const struct adoption *adoption, GPtrArray *changes, char **ret_xml,
			      struct ferry_error *err)
{
	const char *xml = json_get_string(adoption->home, "xml");
	xml_autodoc xmlDoc *doc = xmlNewDoc(BAD_CAST "1.0");
	xmlNode *root = xmlDocCopyNode((xmlNode *)adoption->view.configuration, doc, 1);
	g_autoptr(GPtrArray) guests = NULL, banned = g_ptr_array_new();
	g_autofree struct domxml *def = NULL;
	struct layout layout = { .storage = adoption->gated ? LAYOUT_SINGLE_PRIMARY : LAYOUT_SHARED,
				 .params = (char **)adoption->params->pdata };

	xmlDocSetRootElement(doc, root);
	if (domxml_new(xml, strlen(xml), &def, err) < 0)
		return -EINVAL;
	for (unsigned int i = 0; adoption->gated && i < adoption->view.nodes->len; i++)
		if (!is_guest_node(adoption, VIEW_NODE(&adoption->view, i)->name, NULL))
			g_ptr_array_add(banned, (char *)VIEW_NODE(&adoption->view, i)->name);
	g_ptr_array_add(banned, NULL);
	layout.banned_nodes = (char **)banned->pdata;
	layout.tiebreakers = adoption->disk_nodes;
	layout.drbd_nodes = count_hosts(adoption);
	layout.domain = def->name;
	layout.memory_mib = def->memory_mib;

	guests = inventory_list(root);
	for (unsigned int i = 0; i < guests->len; i++)
		if (strcmp(((const struct managed_guest *)guests->pdata[i])->id,
			   adoption->guest->id) == 0) {
			adoption_edit(root, guests->pdata[i], &layout, changes);
			break;
		}
	return xml_print(doc, ret_xml, err);
}

static void show_changes(const struct adoption *adoption, GPtrArray *changes)
{
	const struct managed_guest *guest = adoption->guest;
	struct json_object *array = json_object_new_array();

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
	say(adoption->cli, "%s %s:\n", adoption->options.dry_run ? "Would adopt" : "To adopt",
	    guest->id);
	for (unsigned int i = 0; i < changes->len; i++) {
		g_autofree char *text = printable(changes->pdata[i]);

		say(adoption->cli, "  %s\n", text);
		json_object_array_add(array, json_object_new_string(text));
	}
	cli_answer(adoption->cli, "changes", array);
}

static int confirm(const struct adoption *adoption, struct ferry_error *err)
{
	if (adoption->options.yes)
		return 0;
	if (!isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY,
				 "nothing was changed; add --yes to do this");
	return ask_to_continue(err);
}

/* The plan may be minutes old, and must not undo another change. */
static int replace_configuration(const struct adoption *adoption, const char *xml,
				 struct ferry_error *err)
{
	const char *planned = cib_attr(xmlDocGetRootElement(adoption->view.cib), "epoch");

	for (;;) {
		xml_autodoc xmlDoc *cib = NULL;
		int r = pacemaker_query(NULL, NULL, adoption->deadline, &cib, err);

		if (r < 0)
			return r;
		if (!cib || strcmp(cib_attr(xmlDocGetRootElement(cib), "epoch"), planned) != 0)
			return error_set(err, OCF_ERR_GENERIC, ESTALE,
					 "the cluster's configuration has changed meanwhile; run "
					 "this command again");
		r = pacemaker_replace_configuration(cib, xml, adoption->deadline, err);
		if (r != -ESTALE || deadline_passed(adoption->deadline))
			return r;
		/* It may be only the status that has changed. */
		error_clear(err);
	}
}

/* VirtualDomain may have saved the guest since, without any change of the configuration. */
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

/* Returns 1 if the CIB has been changed, 0 after a dry run, or -errno. */
static int begin(struct adoption *adoption, struct ferry_error *err)
{
	g_autoptr(GPtrArray) changes = g_ptr_array_new_with_free_func(g_free);
	g_autofree char *xml = NULL;

	if (check_state(adoption->guest, &adoption->state, err) < 0 || inspect(adoption, err) < 0 ||
	    find_home(adoption, err) < 0 ||
	    (!adoption->gated && check_sharing(adoption, err) < 0) ||
	    choose_params(adoption, err) < 0 || check_params(adoption, err) < 0 ||
	    edit_configuration(adoption, changes, &xml, err) < 0)
		return -EINVAL;
	show_changes(adoption, changes);
	if (adoption->loses_settings && !adoption->options.force)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s has settings that would be lost; replace them with --params, "
				 "and add --force",
				 adoption->guest->id);
	if (adoption->options.dry_run)
		return 0;
	if (confirm(adoption, err) < 0)
		return -ECANCELED;
	if (adoption->gated && reserve_space(adoption, err) < 0)
		return -EIO;
	if (resources_await_idle(adoption->deadline, err) < 0 ||
	    check_not_saved(adoption, err) < 0 || replace_configuration(adoption, xml, err) < 0)
		return -EIO;
	trace_event("configured", "%s", adoption->guest->id);
	return 1;
}

/* The rest, in maintenance */

/* A guest that has booted meanwhile has seen the whole device, and may have grown into its end. */
static int switch_to_gate(struct adoption *adoption, struct ferry_error *err)
{
	for (int attempt = 1;; attempt++) {
		json_auto struct json_object *reply = NULL;
		int r = call(adoption, 0, &adopt_op_switch, &reply, err);

		if (r < 0 || !json_get_bool(reply, "needs_space"))
			return r;
		if (attempt == SWITCH_ATTEMPTS)
			return error_set(err, OCF_ERR_GENERIC, EBUSY,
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

static int put_gate_in_place(struct adoption *adoption, struct ferry_error *err)
{
	g_autoptr(GPtrArray) changed = g_ptr_array_new();
	g_autofree char *xml = NULL;
	int r = find_home(adoption, err);

	if (r < 0)
		return r;
	g_ptr_array_insert(adoption->nodes, 0, g_ptr_array_steal_index(adoption->nodes, (guint)r));
	if (inspect_home(adoption, err) < 0 || find_disk_nodes(adoption, err) < 0)
		return -EIO;
	/* Inspect it again, because the devices may not have existed. */
	if (count_hosts(adoption) > 0 &&
	    (call_all(adoption, &adopt_op_configure, err) < 0 || inspect_home(adoption, err) < 0))
		return -EIO;
	if (!json_get_string(adoption->home, "gated_xml")[0])
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "%s",
				 json_get_string(adoption->home, "obstacle"));
	xml = g_strconcat(json_get_string(adoption->home, "gated_xml"), "\n", NULL);
	if (definition_distribute(&adoption->view, adoption->guest, xml, changed,
				  adoption->deadline, err) < 0)
		return -EIO;
	return switch_to_gate(adoption, err);
}

static bool has_score(const struct adoption *adoption)
{
	g_autofree char *name =
		g_strconcat(CIB_PROMOTION_PREFIX,
			    cib_attr(xml_child(adoption->guest->disk, "primitive"), "id"), NULL);
	char value[32] = "";

	cluster_node_attribute(adoption->nodes->pdata[0], name, adoption->deadline, value,
			       sizeof value, NULL);
	return atoi(value) == DRBD_AGENT_SCORE_UPTODATE;
}

/* The history is that of the old agents, which Pacemaker would stop. */
static int probe(struct adoption *adoption, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(adoption->deadline, PROBE_TIMEOUT_MS);
	const struct managed_guest *guest = adoption->guest;
	const struct guest_state *state = &adoption->state;

	if (resources_refresh(guest->id, false, adoption->deadline, err) < 0 ||
	    (adoption->gated &&
	     (resources_refresh(guest->gate, false, adoption->deadline, err) < 0 ||
	      resources_refresh(cib_attr(guest->disk, "id"), false, adoption->deadline, err) < 0)))
		return -EIO;
	do {
		if (resources_await_idle(adoption->deadline, err) < 0 || load(adoption, err) < 0)
			return -EIO;
		if (!state->failed && (state->placed || state->state == STATE_STOPPED) &&
		    (!adoption->gated || has_score(adoption)))
			return 0;
	} while (!state->failed && !deadline_passed(deadline));
	return error_set(err, OCF_ERR_GENERIC, EIO,
			 "Pacemaker has not found %s as it is; see ferry status",
			 adoption->guest->id);
}

static int end_maintenance(const struct adoption *adoption, struct ferry_error *err)
{
	const GPtrArray *parts = adoption->guest->parts;
	g_autoptr(GString) xpath = g_string_new("/cib/configuration/resources//meta_attributes[");

	for (unsigned int i = 0; i < parts->len; i++)
		g_string_append_printf(xpath, "%s@id='%s" ADOPTION_SUFFIX "'", i ? " or " : "",
				       (const char *)parts->pdata[i]);
	g_string_append_c(xpath, ']');
	if (history_prune(adoption->guest->id, adoption->deadline, err) < 0 ||
	    pacemaker_remove(xpath->str, adoption->deadline, err) < 0)
		return -EIO;
	return resources_await_idle(adoption->deadline, err);
}

static int finish(struct adoption *adoption, struct ferry_error *err)
{
	if (resources_await_idle(adoption->deadline, err) < 0 || load(adoption, err) < 0)
		return -EIO;
	adoption->gated = adoption->guest->gate[0];
	if ((adoption->gated && put_gate_in_place(adoption, err) < 0) || probe(adoption, err) < 0)
		return -EIO;
	return end_maintenance(adoption, err);
}

int cmd_adopt(const struct cli *cli, int *ret_code, struct ferry_error *err)
{
	ferry_cleanup(adoption_clear) struct adoption adoption = { .cli = cli,
								   .deadline = cli_deadline(cli) };
	const char *name;
	int r;

	(void)ret_code;
	if (cli_read_params(cli, &adoption.options, err) < 0 || load(&adoption, err) < 0)
		return -EINVAL;
	name = adoption.options.guest;
	if (adoption.guest->kind == GUEST_VIRTUALDOMAIN) {
		r = begin(&adoption, err);
		if (r <= 0)
			return r;
	} else if (!adoption_is_unfinished(adoption.guest)) {
		say(cli, "%s is one of Ferry's guests already.\n", name);
		return 0;
	} else {
		say(cli, "%s the adoption of %s.\n",
		    adoption.options.dry_run ? "Would finish" : "Finishing", name);
		if (adoption.options.dry_run)
			return 0;
	}
	if (finish(&adoption, err) < 0) {
		log_warning("%s is left in maintenance; fix the cause, and run this command again",
			    name);
		return -EIO;
	}
	say(cli, "%s is managed by Ferry. Next: ferry check %s\n", name, name);
	return 0;
}
