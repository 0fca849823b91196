/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Turns the state of the guests, and the nodes' surveys, into findings. */
/* Pure: no I/O, no clock. */
#include "lib/admin/verify/rules.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/admin/verify/constraints.h"
#include "lib/admin/verify/survey.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/fence/cib.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/proc.h"
#include "lib/util/store_name.h"
#include "lib/util/xml.h"

/* The member of NODE's survey or report that the further arguments lead to, or NULL. */
#define FACT(facts, node, ...) find_fact(facts, node, (const char *const[]){ __VA_ARGS__, NULL })

static struct json_object *find_fact(const struct verify_facts *facts, const char *node,
				     const char *const *path)
{
	struct json_object *obj = json_object_object_get(facts->surveys, node);

	if (obj && !json_object_object_get(obj, *path))
		obj = view_find_node(facts->view, node)->report;
	while (*path)
		obj = json_object_object_get(obj, *path++);
	return obj;
}

/* Sizes come from other nodes, so they are limited to what can be added up safely. */
static int64_t get_mib(struct json_object *obj, const char *key)
{
	return MIN(json_get_number(obj, key), INT32_MAX);
}

struct difference {
	const char *node, *value; /* the first node that has the fact */
	const char *other, *other_value; /* NULL if all agree */
};

/* Whether NODE may run GUEST, or is a tiebreaker of DISK, which may be NULL. */
static bool is_host(const struct verify_facts *facts, const struct managed_guest *guest,
		    const xmlNode *disk, const char *node)
{
	return inventory_may_run(guest, node) ||
	       (disk && view_clone_belongs_on(facts->view, disk, node));
}

/* Compare a text in the surveys of all nodes. */
#define COMPARE(facts, ...) compare(facts, NULL, NULL, (const char *const[]){ __VA_ARGS__, NULL })

/* With GUEST, only the nodes for which is_host() holds are compared. */
static struct difference compare(const struct verify_facts *facts,
				 const struct managed_guest *guest, const xmlNode *disk,
				 const char *const *path)
{
	struct difference found = { 0 };

	view_for_each_node (node, facts->view) {
		const char *value = json_object_get_string(find_fact(facts, node->name, path));

		if (!value || (guest && !is_host(facts, guest, disk, node->name)))
			continue;
		if (!found.node)
			found = (struct difference){ .node = node->name, .value = value };
		else if (!g_str_equal(value, found.value))
			return (struct difference){ found.node, found.value, node->name, value };
	}
	return found;
}

/* If NEEDS_REPAIR, the guest's past failures cannot be cleaned up before ferry repair has run. */
static void add_problems(GPtrArray *findings, const char *guest, const GPtrArray *problems,
			 bool needs_repair)
{
	ptr_array_for_each (const struct problem, problem, problems) {
		if (problem->code == PROBLEM_ADVICE)
			continue;
		/* These are the blocks that verify_data() has just reported. */
		if (problem->code == PROBLEM_MISMATCH && verify_has(findings, problem->code, guest))
			continue;
		verify_add(findings, problem->code, guest, problem->node, "%s", problem->message);
		if (problem->code == PROBLEM_PAST_FAILURE && needs_repair)
			verify_advise(findings, "run: ferry repair %s", guest);
		verify_advise(findings, "%s", problem->hint);
	}
}

/* The cluster */

static const char *get_property(const struct verify_facts *facts, const char *name)
{
	return cib_nvpair(xml_child(facts->view->configuration, "crm_config"),
			  "cluster_property_set", name);
}

/* Whether the other nodes have said that they have no device for TARGET. */
static bool lacks_fence_device(const struct verify_facts *facts, const struct view_node *target)
{
	bool denied = false;

	view_for_each_node (node, facts->view) {
		struct json_object *answer = FACT(facts, node->name, "fences", target->name);

		if (node == target || !answer)
			continue;
		if (json_object_get_boolean(answer))
			return false;
		denied = true;
	}
	return denied;
}

/* SBD resets a node that loses its quorum, which never happens with two_node. Source: sbd(8). */
static bool watchdog_suffices(const struct verify_facts *facts)
{
	return fence_cib_has_watchdog(facts->view->configuration) &&
	       cib_is_true(get_property(facts, "have-watchdog")) &&
	       !(facts->votes && strstr(facts->votes, " 2Node"));
}

static void judge_fencing(const struct verify_facts *facts, GPtrArray *findings)
{
	/* Without a monitor that runs, nothing shows that a device still works. */
	static const char inactive[] =
		"resources//resource[starts-with(@resource_agent, 'stonith:')]"
		"[@failed='true' or @active='false']";
	const xmlNode *mon = xmlDocGetRootElement(facts->view->mon);
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (fence_cib_require_fencing(facts->view->configuration, &cause) < 0) {
		verify_add_error(findings, PROBLEM_FENCING, "", "", cause.text);
		return;
	}
	view_for_each_node (node, facts->view)
		if (!watchdog_suffices(facts) && lacks_fence_device(facts, node)) {
			verify_add(findings, PROBLEM_FENCING, "", node->name,
				   "no other host of guests has a device that can fence it");
			verify_advise(findings,
				      "add or enable one, or correct its pcmk_host_list, until "
				      "this names it there: stonith_admin --list %s",
				      node->name);
		}
	xml_for_each_match (device, mon, inactive) {
		g_autofree char *start = g_strconcat(cib_id(device), "_start_0", NULL);

		if (cib_is_true(cib_attr(device, "failed")) ||
		    cib_child(xml_child(mon, "failures"), "failure", "op_key", start)) {
			verify_add(findings, PROBLEM_FENCING, "", "",
				   "the fence device %s has failed", cib_id(device));
			verify_advise(findings,
				      for_shell("repair it, and run: crm resource cleanup %s"),
				      cib_id(device));
		}
	}
}

/* Source: corosync-quorumtool(8) and votequorum(5). Each member is a line "NODEID VOTES ...". */
static void judge_quorum(const struct verify_facts *facts, GPtrArray *findings)
{
	const char *policy = get_property(facts, "no-quorum-policy");
	const uint64_t total = proc_parse_field(facts->votes, "\nTotal votes:");
	const uint64_t needed = proc_parse_field(facts->votes, "\nQuorum:");
	g_auto(GStrv) lines = NULL;
	unsigned int members = 0, most = 0;

	/* ferry status reports a quorum that is lost already. */
	if (!facts->votes || total < needed || g_str_equal(policy, "ignore"))
		return;
	lines = g_strsplit(facts->votes, "\n", 0);
	for (char **line = lines; *line; line++) {
		unsigned int id, votes;

		/* The quorum device has the ID 0. */
		if (sscanf(*line, "%u %u", &id, &votes) == 2 && id != 0) {
			members++;
			most = MAX(most, votes);
		}
	}
	if (members > 1 && total < needed + most) {
		verify_add(findings, PROBLEM_QUORUM, "", "",
			   "the loss of a node would end the quorum, which needs %" PRIu64
			   " of the present %" PRIu64 " votes",
			   needed, total);
		verify_advise(findings, "bring back the missing node or quorum device, or for two "
					"nodes set two_node in corosync.conf");
	}
}

static void judge_version(const char *component, struct difference found, GPtrArray *findings)
{
	if (found.other) {
		verify_add(findings, PROBLEM_VERSION, "", found.other,
			   "it has %s %s, and %s has %s", component, found.other_value, found.node,
			   found.value);
		verify_advise(findings, "upgrade the older one: see doc/howto/upgrade.md");
	}
}

static void judge_sameness(const struct verify_facts *facts, GPtrArray *findings)
{
	static const char *const host[] = { "Pacemaker", "DRBD", NULL };
	static const char *const hypervisor[] = { "libvirt", "QEMU", "Xen", NULL };
	const struct difference key = COMPARE(facts, "authkey");
	const struct difference common = COMPARE(facts, "drbd_files", SURVEY_COMMON);

	for (const char *const *name = host; *name; name++)
		judge_version(*name, COMPARE(facts, "versions", *name), findings);
	for (const char *const *name = hypervisor; *name; name++)
		judge_version(*name, COMPARE(facts, "hypervisor", "versions", *name), findings);
	if (key.other) {
		verify_add(findings, PROBLEM_AUTHKEY, "", key.other,
			   "its /etc/corosync/authkey differs from that of %s", key.node);
		verify_advise(findings,
			      "copy the one with which corosync was started to all nodes");
	}
	if (common.other) {
		verify_add(findings, PROBLEM_DRBD_FILE_DIFFERS, "", common.other,
			   "the common section of DRBD's files differs from that on %s",
			   common.node);
		verify_advise(findings,
			      "copy the right file, usually /etc/drbd.d/global_common.conf");
	}
}

/* Nodes */

/* Whether the guest ID may run on NODE. */
static bool concerns(const struct verify_facts *facts, const char *id, const char *node)
{
	ptr_array_for_each (const struct managed_guest, guest, facts->view->guests)
		if (g_str_equal(guest->id, id))
			return inventory_may_run(guest, node);
	return false;
}

static void judge_node(const struct verify_facts *facts, const struct view_node *node,
		       GPtrArray *findings)
{
	struct json_object *unused = FACT(facts, node->name, "unused");

	if (node->online && view_node_is(node, "shutdown"))
		verify_add(findings, PROBLEM_NODE_OFFLINE, "", node->name, "it is shutting down");
	/* A node from which all guests are banned has no report, and may stay in standby. */
	if (view_node_is(node, "standby") && node->report)
		verify_add(findings, PROBLEM_NODE_STANDBY, "", node->name, "it is in standby");
	if (view_node_is(node, "maintenance"))
		verify_add(findings, PROBLEM_NODE_MAINTENANCE, "", node->name,
			   "it is in maintenance");
	json_for_each (problem, FACT(facts, node->name, "problems")) {
		const int code = verify_find_code(json_get_string(problem, "code"));
		const char *guest = json_get_string(problem, "guest");

		if (guest[0] && !concerns(facts, guest, node->name))
			continue;
		verify_add(findings, code < 0 ? PROBLEM_NO_ANSWER : (enum problem_code)code, guest,
			   node->name, "%s", json_get_string(problem, "text"));
		verify_advise(findings, "%s", json_get_string(problem, "hint"));
	}
	for (size_t i = 0; !facts->has_jobs && i < json_array_length(unused); i++) {
		verify_add(findings, PROBLEM_UNUSED_VOLUME, "", node->name,
			   "no DRBD resource or domain uses %s", json_string_at(unused, i));
		verify_advise(findings,
			      "it may be the only copy of a removed guest's disk, so only if you "
			      "are sure that nothing needs it, run there: lvremove %s",
			      json_string_at(unused, i));
	}
}

/* Check that TARGET has the memory for the guests that it would get from LOST. */
static void judge_memory(const struct verify_facts *facts, const char *lost, const char *target,
			 GPtrArray *findings)
{
	struct json_object *memory = FACT(facts, target, "memory");
	struct json_object *placement = json_object_object_get(facts->placements, lost);
	int64_t resident = 0;
	struct {
		const char *name;
		int64_t available, needed;
	} pools[] = {
		{ "memory", get_mib(memory, "available"), 0 },
		{ "huge pages", get_mib(memory, "huge_pages"), 0 },
	};

	ptr_array_for_each (const struct managed_guest, guest, facts->view->guests) {
		struct json_object *domain = FACT(facts, target, "readiness", guest->id);

		if (!g_str_equal(json_get_string(placement, guest->id), target))
			continue;
		if (g_str_equal(facts->states[guest_index].node, target))
			resident += get_mib(domain, "memory");
		else
			pools[json_get_bool(domain, "huge_pages")].needed +=
				get_mib(domain, "memory");
	}
	/* Memory that the target's own guests have not touched yet only seems to be available. */
	if (get_mib(memory, "total") > 0)
		pools[0].available =
			CLAMP(get_mib(memory, "total") - resident, 0, pools[0].available);
	array_for_each (pool, pools, G_N_ELEMENTS(pools))
		if (memory && pool->needed > pool->available) {
			verify_add(findings, PROBLEM_MEMORY, "", target,
				   "the guests of %s would need %" PRId64
				   " MiB of %s here, and %" PRId64 " are available",
				   lost, pool->needed, pool->name, pool->available);
			verify_advise(findings, "add some, or shrink or stop a guest");
		}
}

/* Returns the directory in which a stop saves GUEST, or "". */
static const char *get_checkpoint_dir(const struct managed_guest *guest)
{
	const char *store = cib_param(guest->primitive, "checkpoint_store");

	if (!g_str_equal(cib_param(guest->primitive, "stop_mode"), "checkpoint"))
		return "";
	if (!store[0])
		return STORE_DEFAULT;
	return store[0] == '/' ? store : "";
}

/* Check that NODE could save all of its guests at once, as at a shutdown of the cluster. */
static void judge_stores(const struct verify_facts *facts, const char *node, GPtrArray *findings)
{
	json_auto struct json_object *needs = json_object_new_object();

	ptr_array_for_each (const struct managed_guest, guest, facts->view->guests) {
		struct json_object *domain = FACT(facts, node, "readiness", guest->id);
		const char *dir = get_checkpoint_dir(guest);
		const int64_t needed = get_mib(needs, dir) + get_mib(domain, "memory");

		if (!domain || !dir[0] || !g_str_equal(facts->states[guest_index].node, node))
			continue;
		json_add_int(needs, dir, needed);
		if (needed > get_mib(domain, "store_free")) {
			verify_add(findings, PROBLEM_SPACE, guest->id, node,
				   "checkpoints may need %" PRId64 " MiB in %s, which has %" PRId64
				   " free",
				   needed, dir, get_mib(domain, "store_free"));
			verify_advise(findings, "make room, or set another checkpoint_store");
		}
	}
}

/* Guests */

static void judge_drbd(const struct verify_facts *facts, const struct managed_guest *guest,
		       const struct guest_state *state, const xmlNode *disk, GPtrArray *findings)
{
	const char *resource = inventory_drbd(disk);
	const char *const path[] = { "drbd_files", resource, NULL };
	const struct difference files = compare(facts, guest, disk, path);
	const char *const sizes_path[] = { "block_sizes", resource, NULL };
	const struct difference sizes = compare(facts, guest, disk, sizes_path);

	if (sizes.other && !files.other)
		verify_add(findings, PROBLEM_BLOCK_SIZE, guest->id, sizes.other,
			   "its DRBD resource %s has logical blocks of %s bytes here and of %s on "
			   "%s, so a small write can detach a replica",
			   resource, sizes.other_value, sizes.value, sizes.node);
	if (files.other) {
		verify_add(findings, PROBLEM_DRBD_FILE_DIFFERS, guest->id, files.other,
			   "the file of its DRBD resource %s differs from that on %s", resource,
			   files.node);
		verify_advise(findings, "run: ferry repair %s%s", guest->id,
			      state_files_option(state));
	}
	view_for_each_node (node, facts->view) {
		struct json_object *digests = FACT(facts, node->name, "drbd_files");
		const char *change =
			json_get_optional(FACT(facts, node->name, "drbd_changes"), resource);

		if (digests && !json_get_optional(digests, resource) &&
		    is_host(facts, guest, disk, node->name)) {
			verify_add(findings, PROBLEM_DRBD_FILE, guest->id, node->name,
				   "DRBD's files lack the resource %s", resource);
			verify_advise(findings,
				      "if this node was never its replica or tiebreaker, ban the "
				      "guest from it, or see --add in ferry(8); otherwise run: "
				      "ferry repair %s",
				      guest->id);
		}
		/* While the files differ, it is unknown which of them should be applied. */
		if (!change || files.other)
			continue;
		verify_add(findings, PROBLEM_DRBD_OPTIONS, guest->id, node->name,
			   "DRBD runs with other settings than its file has (%s)", change);
		/* Anything else resizes, detaches or disconnects a replica of a running guest. */
		if (g_str_has_suffix(change, "-options"))
			verify_advise(findings,
				      "correct the file, or if it is right, apply what this lists "
				      "there: drbdadm --dry-run adjust %s",
				      resource);
		else
			verify_advise(findings,
				      "do not apply the file, which could truncate or drop a "
				      "replica; make its sizes, disks and addresses agree with "
				      "what this shows there: drbdsetup show %s",
				      resource);
	}
}

/* Whether what the scheduler would do with the guest depends on the very moment. */
static bool is_in_transition(const struct guest_state *state)
{
	if (state->pending || state->moving || state->state == STATE_MIGRATING)
		return true;
	/* Pacemaker has not learned yet where it runs. */
	return state->state == STATE_RUNNING && !state->placed && !state->failed;
}

static void judge_failover(const struct verify_facts *facts, const struct managed_guest *guest,
			   const struct guest_state *state, GPtrArray *findings)
{
	const bool is_degraded =
		state->redundancy == REDUNDANCY_LOST || state->redundancy == REDUNDANCY_SYNCING;

	if (is_in_transition(state)) {
		verify_add(findings, PROBLEM_IN_TRANSITION, guest->id, "",
			   "Pacemaker is at work on it, so it is unknown whether it would fail "
			   "over");
		return;
	}
	/* Another finding says already that it would not survive, and has the better fix. */
	if (is_degraded && !state->has_spare &&
	    verify_health(findings, guest->id) == HEALTH_CRITICAL)
		return;
	view_for_each_node (lost, facts->view) {
		struct json_object *placement =
			json_object_object_get(facts->placements, lost->name);

		if (json_object_object_get(placement, guest->id) &&
		    !json_get_optional(placement, guest->id)) {
			verify_add(findings, PROBLEM_NO_FAILOVER, guest->id, lost->name,
				   "without this node, Pacemaker would run it nowhere");
			verify_advise(findings,
				      "mend its other findings, make another node available, and "
				      "check the utilization and the constraints: crm_resource "
				      "--stack --resource %s",
				      guest->id);
		}
	}
}

static void judge_guest(const struct verify_facts *facts, const struct managed_guest *guest,
			const struct guest_state *state, GPtrArray *findings)
{
	static const char *const cpu_path[] = { "hypervisor", "cpu", NULL };
	const struct difference cpu = compare(facts, guest, NULL, cpu_path);

	add_problems(findings, guest->id, state->attention, state->needs_only_repair);
	if (state->failed && !state->needs_only_repair)
		verify_add(findings, PROBLEM_FAILED, guest->id, "",
			   "one of its resources is failed or blocked");
	if ((state->state == STATE_HELD || state->state == STATE_PAUSED) && !state->pending &&
	    !state->settling) {
		verify_add(findings, PROBLEM_NOT_RUNNING, guest->id, state->node, "it is paused");
		verify_advise(findings, "unless you have suspended it, run: ferry recover %s",
			      guest->id);
	}
	if (state->redundancy == REDUNDANCY_SYNCING) {
		verify_add(findings, state->has_spare ? PROBLEM_LESS_REDUNDANT : PROBLEM_RESYNC,
			   guest->id, "", "a replica is being synchronized, and is at %d%%",
			   state->sync_percent);
		verify_advise(findings, "wait for it: ferry status --watch %s", guest->id);
	}
	if (!guest->disk &&
	    json_get_bool(FACT(facts, state->node, "readiness", guest->id), "on_drbd") &&
	    !verify_has(findings, PROBLEM_MISSING_CONSTRAINT, guest->id)) {
		verify_add(findings, PROBLEM_MISSING_CONSTRAINT, guest->id, "",
			   "it uses a DRBD device, but is not colocated with DRBD's clone");
		verify_advise(findings,
			      "add the constraints, as in doc/examples/active-passive.crm");
	}
	ptr_array_for_each (const xmlNode, disk, guest->disks)
		judge_drbd(facts, guest, state, disk, findings);
	if (cpu.other && json_get_bool(FACT(facts, cpu.node, "readiness", guest->id), "host_cpu")) {
		verify_add(findings, PROBLEM_HOST_CPU, guest->id, cpu.other,
			   "it takes its CPU from the host, which is %s here and %s on %s, so it "
			   "may be unable to migrate",
			   cpu.other_value, cpu.value, cpu.node);
		verify_advise(findings, "give it a model from: virsh hypervisor-cpu-baseline");
	}
	judge_failover(facts, guest, state, findings);
}

void verify_judge(const struct verify_facts *facts, GPtrArray *findings)
{
	const struct view *view = facts->view;

	add_problems(findings, "", view->problems, false);
	judge_fencing(facts, findings);
	judge_quorum(facts, findings);
	judge_sameness(facts, findings);
	constraints_judge(view->configuration, view->guests, findings);
	view_for_each_node (node, view) {
		judge_node(facts, node, findings);
		judge_stores(facts, node->name, findings);
		view_for_each_node (lost, view)
			judge_memory(facts, lost->name, node->name, findings);
	}
	ptr_array_for_each (const struct managed_guest, guest, facts->view->guests)
		judge_guest(facts, guest, &facts->states[guest_index], findings);
}
