/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether another node could start a guest, by the nodes' readiness and the constraints. */
/* Pure: no I/O, no clock. */
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/status/state_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/fence/cib.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/xml.h"
#include "lib/vm/agent/vm_firmware.h"

const char *state_describe_unavailable(const struct view_node *node)
{
	if (view_node_is(node, "shutdown"))
		return "is shutting down";
	if (view_node_is(node, "standby"))
		return "is in standby";
	if (view_node_is(node, "maintenance"))
		return "is in maintenance";
	return NULL;
}

bool state_lacks_node(const struct view *view, const struct managed_guest *guest)
{
	view_for_each_node (node, view)
		if (inventory_may_have(guest, node->name) &&
		    (!node->online || state_describe_unavailable(node)))
			return true;
	return false;
}

const char *state_files_option(const struct guest_state *state)
{
	return state->node[0] ? "" : " --files-from NODE";
}

/* Like attend(), for the text of an ERROR that a node has reported, after some CONTEXT. */
static void attend_to_error(struct guest_state *state, enum problem_code code, const char *node,
			    const char *context, const char *error)
{
	g_autofree char *message = NULL;
	const char *hint = problem_split_error(error, &message);

	attend(state, code, node, "%s %s", context, message);
	advise(state, "%s", hint);
}

/* Whether a failed start has set a fail count of INFINITY, which bars NODE until a cleanup. */
static bool has_failed_start(const struct view *view, const struct managed_guest *guest,
			     const char *node)
{
	const xmlNode *status = xml_child(xmlDocGetRootElement(view->cib), "status");
	const xmlNode *attributes =
		xml_child(cib_child(status, "node_state", "uname", node), "transient_attributes");

	for (unsigned int i = 0; i < guest->parts->len; i++) {
		g_autofree char *name =
			g_strconcat(FAIL_COUNT, guest->parts->pdata[i], "#start_0", NULL);

		if (g_str_equal(cib_nvpair(attributes, "instance_attributes", name), "INFINITY"))
			return true;
	}
	return false;
}

static bool has_fence_ban(const xmlNode *constraints)
{
	xml_for_each_child (location, constraints, "rsc_location")
		if (g_str_has_prefix(cib_id(location), FENCE_BAN_PREFIX))
			return true;
	return false;
}

/*
 * Whether ferry-fence's constraint bans the disk on NODE. The ban outlasts a resync by a moment, or
 * until the next monitor.
 */
static bool is_still_banned(const struct view *view, const struct managed_guest *guest,
			    const char *node)
{
	const xmlNode *constraints = xml_child(view->configuration, "constraints");
	struct fence_resource rsc;

	/* Bans are rare, and finding the resource searches the parameters of every clone. */
	return guest->drbd[0] && has_fence_ban(constraints) &&
	       fence_cib_resource(view->configuration->parent, guest->drbd, &rsc, NULL) == 0 &&
	       fence_cib_ban(constraints, &rsc, node, node) == FENCE_BAN_SELF;
}

/* Returns the part of the guest that "crm resource ban" keeps off NODE, or NULL. */
static const char *find_banned_part(const struct view *view, const struct managed_guest *guest,
				    const char *node)
{
	g_autofree char *suffix = g_strconcat("-on-", node, NULL);

	xml_for_each_child (xml, xml_child(view->configuration, "constraints"), "rsc_location") {
		const char *id = cib_id(xml), *part;

		if (!g_str_has_prefix(id, BAN_PREFIX) || !g_str_has_suffix(id, suffix))
			continue;
		part = inventory_find_part(guest, id + strlen(BAN_PREFIX), suffix);
		/* The guest can do without a placeholder that only follows it. */
		if (part &&
		    (g_str_equal(part, guest->placed) || !g_str_equal(part, guest->placeholder)))
			return part;
	}
	return NULL;
}

static void warn_of_ban(const char *part, const char *node, struct guest_state *state)
{
	attend(state, PROBLEM_CONSTRAINT, node,
	       "the constraint " BAN_PREFIX "%s-on-%s keeps it off that node", part, node);
	advise(state, for_shell("run: crm resource clear %s"), part);
}

/* A tiebreaker needs the disk, although the guest may not run there. */
static void warn_of_banned_tiebreaker(const struct view *view, const struct managed_guest *guest,
				      const char *node, struct guest_state *state)
{
	ptr_array_for_each (const xmlNode, disk, guest->disks) {
		g_autofree char *ban = g_strdup_printf(BAN_PREFIX "%s-on-%s", cib_id(disk), node);

		if (state->redundancy == REDUNDANCY_LOST && view_find_location(view, ban))
			warn_of_ban(cib_id(disk), node, state);
	}
}

/* Name the bans in the hint of the last message. */
static void advise_of_bans(const struct view *view, const struct managed_guest *guest,
			   struct guest_state *state)
{
	g_autoptr(GString) ids = g_string_new(NULL);

	xml_for_each_match (ban, view->configuration,
			    "constraints/rsc_location[@score='-INFINITY']")
		if (inventory_is_part(guest, cib_attr(ban, "rsc")))
			g_string_append_printf(ids, " %s", cib_id(ban));
	if (ids->len > 0)
		advise(state,
		       for_shell("delete the ban that is not meant, among%s; see: crm configure "
				 "show"),
		       ids->str);
}

/* Returns the result of readiness_end() for GUEST on NODE, or NULL. */
static struct json_object *get_readiness(const struct view_node *node,
					 const struct managed_guest *guest)
{
	return json_object_object_get(json_object_object_get(node->report, "readiness"), guest->id);
}

static void read_problems(const struct managed_guest *guest, const struct view_node *node,
			  struct guest_state *state)
{
	json_for_each (problem, json_object_object_get(get_readiness(node, guest), "problems")) {
		const enum problem_code code = problem_read_code(problem);

		/* The command that holds it is changing the domain, and nothing else may. */
		if ((code == PROBLEM_UNSAVED_CHANGE || code == PROBLEM_STALE_DISK) &&
		    resources_is_held(guest->primitive))
			continue;
		attend(state, code, node->name, "%s %s", node->name,
		       json_get_string(problem, "message"));
		advise(state, "%s", json_get_string(problem, "hint"));
	}
}

/*
 * Returns REDUNDANCY_FULL if the guest could start on NODE, by that node's report and by the
 * constraints. Otherwise the reason is the last message in STATE's attention.
 */
static enum redundancy read_readiness(const struct view *view, const struct managed_guest *guest,
				      const struct view_node *node, struct guest_state *state)
{
	struct json_object *result = get_readiness(node, guest);
	const char *banned = find_banned_part(view, guest, node->name);
	struct json_object *obstacles = json_object_object_get(result, "obstacles");

	if (json_array_length(obstacles) > 0) {
		g_autofree char *context = g_strdup_printf("it would not start on %s:", node->name);

		for (size_t i = 0; i < json_array_length(obstacles); i++)
			attend_to_error(state, PROBLEM_CANNOT_START, node->name, context,
					json_string_at(obstacles, i));
		return REDUNDANCY_LOST;
	}
	if (banned) {
		warn_of_ban(banned, node->name, state);
		return REDUNDANCY_LOST;
	}
	if (state->redundancy == REDUNDANCY_FULL && is_still_banned(view, guest, node->name)) {
		attend(state, PROBLEM_DISK_BANNED, node->name,
		       "the disk on %s is in sync but still banned", node->name);
		advise(state, "see ferry-fence(8)");
		return REDUNDANCY_LOST;
	}
	if (has_failed_start(view, guest, node->name)) {
		attend(state, PROBLEM_FAILED, node->name, "a failed start keeps it off %s",
		       node->name);
		return REDUNDANCY_LOST;
	}
	if (result)
		return REDUNDANCY_FULL;
	attend(state, PROBLEM_NO_ANSWER, node->name, "it is unknown whether it could start on %s",
	       node->name);
	return REDUNDANCY_UNKNOWN;
}

/* Warn if the nodes that may run the guest have different domain XML for it. */
static void compare_files(const struct view *view, const struct managed_guest *guest,
			  struct guest_state *state)
{
	const char *first = NULL, *first_digest = "";

	view_for_each_node (node, view) {
		struct json_object *result = get_readiness(node, guest);
		const char *digest = json_get_string(result, "digest");

		if (!digest[0] || !inventory_may_run(guest, node->name))
			continue;
		if (!first) {
			first = node->name;
			first_digest = digest;
		}
		if (strcmp(digest, first_digest) == 0)
			continue;
		if (json_get_bool(result, "defined")) {
			attend(state, PROBLEM_XML_DIFFERS, node->name,
			       "its UUID or disks differ between its definitions on %s and %s",
			       first, node->name);
			advise(state,
			       "compare them with virsh dumpxml --inactive %s, and define the "
			       "right one",
			       inventory_name(guest));
		} else {
			attend(state, PROBLEM_XML_DIFFERS, node->name,
			       "its XML file differs between %s and %s", first, node->name);
			advise(state, "run: ferry repair %s%s", guest->id,
			       state_files_option(state));
		}
	}
}

/* Whether all nodes would boot the guest with the same firmware state. If not, add a message. */
static bool compare_firmware(const struct view *view, const struct managed_guest *guest,
			     struct guest_state *state)
{
	const char *lacking = NULL, *path = "";
	bool shared = false;

	view_for_each_node (node, view) {
		struct json_object *result = get_readiness(node, guest);
		const char *problem = json_get_string(result, "firmware_problem");

		if (!inventory_may_run(guest, node->name))
			continue;
		if (problem[0]) {
			g_autofree char *context =
				g_strdup_printf("not redundant: on %s,", node->name);

			attend_to_error(state, PROBLEM_FIRMWARE_STATE, node->name, context,
					problem);
			return false;
		}
		if (json_get_string(result, "firmware_missing")[0]) {
			lacking = node->name;
			path = json_get_string(result, "firmware_missing");
		} else {
			shared |= json_get_bool(result, "firmware_shared");
		}
	}
	if (!shared || !lacking)
		return true;
	attend(state, PROBLEM_FIRMWARE_STATE, lacking, "not redundant: %s lacks %s", lacking, path);
	advise(state, FIRMWARE_HINT);
	return false;
}

void state_judge_readiness(const struct view *view, const struct managed_guest *guest,
			   struct guest_state *state)
{
	enum redundancy best = REDUNDANCY_LOST;
	const struct view_node *home = view_find_node(view, state->node);
	const char *off_drbd = json_get_string(view_report(home, guest), "off_drbd");
	const char *obstacle = "";

	view_for_each_node (node, view) {
		enum redundancy found;

		if (!inventory_may_run(guest, node->name))
			warn_of_banned_tiebreaker(view, guest, node->name, state);
		if (!node->online || !inventory_may_run(guest, node->name))
			continue;
		read_problems(guest, node, state);
		if (state_describe_unavailable(node)) {
			attend(state, PROBLEM_ADVICE, node->name, "%s %s", node->name,
			       state_describe_unavailable(node));
			continue;
		}
		found = read_readiness(view, guest, node, state);
		if (strcmp(node->name, state->node) == 0)
			continue;
		if (found == REDUNDANCY_LOST)
			obstacle = problems_text(state->attention, state->attention->len - 1);
		else if (best != REDUNDANCY_FULL)
			best = found;
	}
	compare_files(view, guest, state);
	if (!compare_firmware(view, guest, state)) {
		best = REDUNDANCY_LOST;
		obstacle = problems_text(state->attention, state->attention->len - 1);
	}
	if (off_drbd[0]) {
		attend_to_error(state, PROBLEM_OFF_DRBD, "", "not redundant:", off_drbd);
		best = REDUNDANCY_LOST;
		obstacle = off_drbd;
	}
	if (best == REDUNDANCY_LOST)
		state->obstacle = obstacle;
	if (state->redundancy != REDUNDANCY_FULL)
		return;
	state->redundancy = best;
	/* Pacemaker does not fail over what it does not manage, and no node runs refused memory. */
	if (state->unmanaged || (state->refused && state->state != STATE_RUNNING))
		state->redundancy = REDUNDANCY_LOST;
	if (best != REDUNDANCY_LOST || obstacle[0])
		return;
	attend(state, PROBLEM_NOT_REDUNDANT, "",
	       "not redundant: no other node that may run it is available");
	if (!state_lacks_node(view, guest))
		advise_of_bans(view, guest, state);
}
