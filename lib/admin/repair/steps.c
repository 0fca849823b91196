/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Carries out the plan of a repair. */
#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/job/job.h"
#include "lib/admin/repair/repair_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/util/log.h"
#include "lib/util/store_name.h"
#include "lib/util/xml.h"

#define PLAN_VALID_MS 5000
#define SETTLE_TIMEOUT_MS 90000
#define RESULT_POLL_MS 3000
#define POLL_MS 500

static int write_config(const struct repair *repair, const struct side *side,
			struct ferry_error *err)
{
	struct json_object *facts = repair->model->facts;

	if (!(TASKS(repair, side) & TASK_CONFIG))
		return 0;
	return repair_call(repair, side, &repair_op_write,
			   JSON_STRINGS({ "file", repair->file->str },
					{ "path", json_get_string(facts, "path") },
					{ "common", TASKS(repair, side) & TASK_COMMON
							    ? json_get_string(facts, "common")
							    : "" }),
			   NULL, err);
}

static int copy_files(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	const char *path = cib_param(repair->view.guest->primitive, "config");
	/* The model comes first, so that the next run spreads an edit instead of undoing it. */
	int r = repair->model ? write_config(repair, repair->model, err) : 0;

	for_each_side (side, &repair->sides) {
		if (r == 0 && repair->model && side != repair->model)
			r = write_config(repair, side, err);
		if (r == 0 && (TASKS(repair, side) & TASK_XML))
			r = repair_call(repair, side, &definition_op_write,
					JSON_STRINGS({ "path", path }, { "xml", repair->xml }),
					NULL, err);
	}
	if (r < 0 || !repair->xml_source)
		return r;
	/* The new text of the file must not pass for a change that waits for a restart. */
	call_or_warn(repair_call, repair, repair->xml_source, &definition_op_origin,
		     JSON_STRINGS({ "name", repair->state.name }, { "config", path },
				  { "xml", repair->xml }),
		     NULL);
	return 0;
}

static int create_volumes(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	int r = 0;

	for_each_side (side, &repair->sides)
		if (r == 0 && (TASKS(repair, side) & TASK_VOLUMES))
			r = repair_call_volumes(repair, side, true, NULL, err);
	return r;
}

/* Add to PEERS the names by which SIDE knows the victims, and the replicas that have diverged. */
static void list_victims(const struct repair *repair, const struct side *side,
			 struct json_object *peers)
{
	for_each_side (victim, &repair->sides)
		if ((victim->is_victim || victim->has_diverged) && side_find_peer(side, victim))
			json_add_bool(peers, side_find_peer(side, victim)->name, true);
}

static int disconnect_from_victims(const struct repair *repair, const struct side *side,
				   struct ferry_error *err)
{
	struct json_object *args = json_object_new_object();

	list_victims(repair, side, json_add_object(args, "peers"));
	return repair_call(repair, side, &repair_op_disconnect, args, NULL, err);
}

static int isolate_diverged(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	int r = 0;

	for_each_side (diverged, &repair->sides)
		for_each_side (side, &repair->sides)
			if (r == 0 && diverged->has_diverged && side->drbd.exists)
				r = disconnect_from_victims(repair, side, err);
	return r;
}

/*
 * After a demotion, DRBD 9 would overwrite the side to keep from any victim that it is connected
 * to. And an earlier run may have left that side waiting to discard its data. After a verification,
 * a third replica must refuse the victims, because one that restarts connects to all of its peers.
 */
static int separate_sides(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	const enum dispute dispute = repair->sides.dispute;
	int r = 0;

	for_each_side (side, &repair->sides) {
		if (r < 0 || side->is_victim || !side_has_data(side))
			continue;
		if (dispute == DISPUTE_SPLIT_BRAIN ||
		    (dispute == DISPUTE_MISMATCH && (TASKS(repair, side) & TASK_REJOIN))) {
			TASKS(repair, side) |= TASK_CONNECT;
			r = disconnect_from_victims(repair, side, err);
		}
	}
	return r;
}

/*
 * A victim must be synchronized by the source alone. Any other replica may be a victim too, and
 * knows nothing of the blocks that a verification has marked, so its resync could clear those
 * marks. After a split brain, DRBD 9 would also favour a victim that has the quorum, for which a
 * tiebreaker is enough.
 */
static int separate_victim(const struct repair *repair, const struct side *side,
			   struct ferry_error *err)
{
	const struct drbd_peer *source = side_find_peer(side, repair->sides.source);
	struct json_object *args = json_object_new_object();
	struct json_object *peers = json_add_object(args, "peers");

	drbd_for_each_peer (peer, &side->drbd)
		json_add_bool(peers, peer->name,
			      repair->sides.dispute == DISPUTE_SPLIT_BRAIN ||
				      (peer != source && !drbd_peer_is_tiebreaker(peer)));
	return repair_call(repair, side, &repair_op_disconnect, args, NULL, err);
}

static int separate_victims(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	int r = 0;

	for_each_side (side, &repair->sides)
		if (r == 0 && side->is_victim)
			r = separate_victim(repair, side, err);
	return r;
}

/* Delete the victims' checkpoints from the default stores, and from STORE unless that is "". */
static int delete_checkpoints(const struct repair *repair, const char *store,
			      struct ferry_error *err)
{
	int r = 0;

	for_each_side (victim, &repair->sides)
		for_each_side (side, &repair->sides)
			if (r == 0 && victim->is_victim && side->facts)
				r = repair_call(repair, side, &repair_op_forget,
						JSON_STRINGS({ "name", repair->state.name },
							     { "store", store },
							     { "saved_by", victim->name }),
						NULL, err);
	return r;
}

static const char *get_store(const struct repair *repair)
{
	return cib_param(repair->view.guest->primitive, "checkpoint_store");
}

static bool has_volume_store(const struct repair *repair)
{
	struct store_name name;

	return store_name_parse(get_store(repair), &name, NULL) == 0 && name.is_volume;
}

/* The hold of another command, such as an unfinished restore, stays that command's. */
static const char *get_holder(const struct repair *repair)
{
	const char *holder = resources_held_by(repair->view.guest->primitive);

	return holder[0] ? holder : CIB_HOLDER_REPAIR;
}

/*
 * Between connected replicas, a checkpoint on a volume reaches the side to keep. Only a Primary can
 * delete it, so the guest must stop before the demotion.
 */
static int forget_replicated_memory(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	int r;

	if (!repair->sides.must_stop || repair->sides.dispute != DISPUTE_MISMATCH ||
	    !has_volume_store(repair))
		return 0;
	r = resources_hold_role(repair->view.guest->primitive, "Stopped", get_holder(repair),
				repair->opts->deadline, err);
	if (r < 0)
		return r;
	return delete_checkpoints(repair, get_store(repair), err);
}

/* Pacemaker first stops whatever uses the disk. */
static int demote(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	int r;

	if (!repair->sides.must_stop)
		return 0;
	r = resources_hold_role(repair->disk, "Unpromoted", CIB_HOLDER_REPAIR,
				repair->opts->deadline, err);
	for_each_side (side, &repair->sides) {
		if (r == 0 && side->is_victim)
			r = repair_update_state(repair, side, 0, err);
		if (r == 0 && side->is_victim && side->drbd.role != DRBD_SECONDARY)
			r = error_fail(err, EBUSY,
				       "Pacemaker has not demoted %s; see crm_mon, and run this "
				       "again",
				       side->name);
	}
	return r;
}

static int save_victims(void *data, struct ferry_error *err)
{
	struct repair *repair = data;
	int r = 0;

	for_each_side (side, &repair->sides)
		if (r == 0 && side->is_victim && repair->opts->save)
			r = repair_save(repair, side, true, err);
	return r;
}

/* A start would fetch a victim's checkpoint if it had the highest epoch, and then stay paused. */
static int forget_memory(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;

	if (repair->sides.dispute != DISPUTE_SPLIT_BRAIN && !repair_stops_guest(repair))
		return 0;
	return delete_checkpoints(repair, has_volume_store(repair) ? "" : get_store(repair), err);
}

/* A resync from an Outdated replica would leave all of them Outdated. */
static int declare_current(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;

	if (repair->sides.dispute != DISPUTE_SPLIT_BRAIN)
		return 0;
	return repair_call(repair, repair->sides.source, &repair_op_declare_current, NULL, NULL,
			   err);
}

/* The source listens first, so that a victim waits to discard its data as briefly as possible. */
static int connect_source(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	struct json_object *args;

	if (repair->sides.dispute != DISPUTE_SPLIT_BRAIN)
		return 0;
	args = json_object_new_object();
	list_victims(repair, repair->sides.source, json_add_object(args, "victims"));
	return repair_connect(repair, repair->sides.source, args, err);
}

static int discard_victim(const struct repair *repair, const struct side *side, bool full,
			  struct ferry_error *err)
{
	const struct drbd_peer *source = side_find_peer(side, repair->sides.source);
	struct json_object *args = json_object_new_object();

	if (repair->sides.dispute == DISPUTE_SPLIT_BRAIN) {
		json_add_string(args, "discard",
				source ? source->name
				       : json_get_string(repair->sides.source->facts, "host"));
		return repair_call(repair, side, &repair_op_connect, args, NULL, err);
	}
	json_add_int(args, "node_id", source ? source->node_id : -1);
	json_add_bool(args, "full", full);
	return repair_call(repair, side, &repair_op_invalidate, args, NULL, err);
}

/*
 * Victims without marks come first, because only the others' marks show the dispute to a later run.
 */
static int discard_data(void *data, struct ferry_error *err)
{
	struct repair *repair = data;
	const struct side *source = repair->sides.source;
	int r = 0;

	repair->victims_may_wait = repair->sides.dispute == DISPUTE_SPLIT_BRAIN;
	for (int marked = 0; marked <= 1; marked++)
		for_each_side (side, &repair->sides)
			if (r == 0 && side->is_victim &&
			    marked ==
				    (side_marked_kib(side, source) + side_marked_kib(source, side) >
				     0))
				r = discard_victim(repair, side, !marked, err);
	return r;
}

static int connect_nodes(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	int r = 0;

	for_each_side (side, &repair->sides)
		if (r == 0 && (TASKS(repair, side) & (TASK_CONNECT | TASK_REJOIN)) == TASK_CONNECT)
			r = repair_connect(repair, side, NULL, err);
	return r;
}

static int place(void *data, struct ferry_error *err)
{
	return repair_place(data, true, err);
}

/*
 * A refresh is needed, because a cleanup can miss a stopped instance of a clone. It comes before a
 * new node is admitted, so that it cannot meet the start there: see cluster_refresh_on().
 */
static int start_replicas(void *data, struct ferry_error *err)
{
	const struct repair *repair = data;
	const char *disk = inventory_disk_id(repair->disk);
	int r = 0;

	for_each_side (side, &repair->sides) {
		ptr_array_for_each (const char, part, repair->state.failed_parts)
			if (r == 0 && (TASKS(repair, side) & TASK_CLEANUP) &&
			    !g_str_equal(part, disk))
				r = cluster_refresh_on(part, side->name, repair->opts->deadline,
						       err);
		/* A node in standby starts its new volumes when it is online again. */
		if (r == 0 && (TASKS(repair, side) & (TASK_START | TASK_VOLUMES)))
			r = cluster_refresh_on(disk, side->name, repair->opts->deadline, err);
	}
	return r;
}

/* A victim gets its other links back only when it has nothing of its own left to spread. */
static int rejoin_victims(void *data, struct ferry_error *err)
{
	struct repair *repair = data;
	int r = 0;

	for_each_side (side, &repair->sides) {
		if (r < 0 || !(TASKS(repair, side) & TASK_REJOIN) || side->drbd.npeers < 2)
			continue;
		r = repair_await_resync(repair, err);
		if (r == 0)
			r = repair_connect(repair, side, NULL, err);
	}
	return r;
}

int repair_release(struct repair *repair, struct ferry_error *err)
{
	g_autoptr(GPtrArray) ids = g_ptr_array_new();
	const struct removal held = { repair->view.guest->id, .resources = ids };
	int r;

	if (!repair_stops_guest(repair))
		return 0;
	/* The hold stays for the next run, in which the administrator chooses a side. */
	for_each_side (side, &repair->sides)
		if (side->has_diverged)
			return 0;
	trace_event("repair-release", "%s", repair->view.guest->id);
	r = repair_await_resync(repair, err);
	if (r == 0)
		r = repair_await_links(repair, err);
	if (r < 0)
		return r;
	g_ptr_array_add(ids, (char *)cib_id(repair->disk));
	if (g_str_equal(get_holder(repair), CIB_HOLDER_REPAIR))
		g_ptr_array_add(ids, (char *)repair->view.guest->id);
	return resources_release(&held, repair->opts->deadline, err);
}

static const struct job_step steps[] = {
	{ "isolate", .run = isolate_diverged },
	{ "files", .run = copy_files },
	{ "volumes", .run = create_volumes },
	{ "separate-sides", .run = separate_sides },
	{ "forget-replicated", .run = forget_replicated_memory },
	{ "demote", .run = demote },
	{ "save", .run = save_victims },
	{ "forget", .run = forget_memory },
	{ "separate-victims", .run = separate_victims },
	{ "declare-current", .run = declare_current },
	{ "listen", .run = connect_source },
	{ "discard", .run = discard_data },
	{ "connect", .run = connect_nodes },
	{ "start", .run = start_replicas },
	{ "place", .run = place },
	{ "rejoin", .run = rejoin_victims },
	{ 0 },
};

static void trace_step(void *arg, const struct job_step *step)
{
	const struct repair *repair = arg;
	g_autofree char *event = g_strconcat("repair-", step->name, NULL);

	trace_event(event, "%s", repair->view.guest->id);
}

/* The question may have been open for hours. What the administrator has not seen is not done. */
static int renew_plan(struct repair *repair, struct ferry_error *err)
{
	g_autoptr(GPtrArray) agreed = g_ptr_array_ref(repair->plan);
	const enum dispute dispute = repair->sides.dispute;
	const int r = repair_plan(repair, repair->view.guest->id, err);

	if (r < 0)
		return r;
	if (dispute != DISPUTE_NONE && repair->sides.dispute == DISPUTE_NONE)
		return error_fail(err, ESTALE,
				  "the replicas are no longer in dispute, so --keep has had no "
				  "effect; the kernel's log shows the direction of any resync");
	ptr_array_for_each (const char, line, repair->plan)
		if (!id_list_has(agreed, line))
			return error_fail(err, ESTALE,
					  "its state has changed since the plan was made; run this "
					  "again");
	return 0;
}

int repair_begin(struct repair *repair, struct ferry_error *err)
{
	const struct job job = { steps, repair, .announce = trace_step, .arg = repair };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int r;

	if (repair->plan->len == 0)
		return 0;
	r = repair_lock(repair, &lock, err);
	if (r == 0 && (repair->disk_index > 0 || now_ms() - repair->planned_ms > PLAN_VALID_MS))
		r = renew_plan(repair, err);
	if (r < 0)
		return r;
	return job_run(&job, err);
}

/* A replica can take over once it has its promotion score, and ferry-fence has lifted its ban. */
static int await_promotable(const struct repair *repair, const struct side *side,
			    struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(repair->opts->deadline, SETTLE_TIMEOUT_MS);
	/* Without a gate, a Secondary need not have a score: see lib/drbd/dual.h. */
	const bool needs_score = repair->view.guest->gate[0];

	do {
		struct fence_facts facts = { .flags = 0 };
		xml_autodoc xmlDoc *doc = NULL;
		struct fence_resource disk;
		int r = pacemaker_query(NULL, NULL, repair->opts->deadline, &doc, err);

		if (r == 0)
			r = fence_cib_resource(xmlDocGetRootElement(doc), repair->conf.resource,
					       &disk, err);
		if (r < 0)
			return r;
		fence_cib_facts(xmlDocGetRootElement(doc), &disk, repair->sides.source->name,
				side->name, &facts);
		if ((!needs_score || (facts.flags & FENCE_PEER_UPTODATE)) &&
		    (facts.ban == FENCE_BAN_NONE || facts.ban == FENCE_BAN_OTHERS))
			return 0;
	} while (deadline_retry(deadline, POLL_MS));
	return error_fail(err, ETIMEDOUT,
			  "%s is up to date, but Pacemaker may not promote it yet; see ferry "
			  "verify",
			  side->name);
}

static int check_result(const struct repair *repair, struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	const struct view_node *named = NULL;
	int r = view_load(&view, repair->view.guest->id, VIEW_LIVE | VIEW_READINESS,
			  repair->opts->deadline, err);

	if (r < 0)
		return r;
	state_get(&view, view.guest, &state);
	if (repair->opts->node)
		named = view_find_node(&view, repair->opts->node);
	if (state.obstacle[0])
		return error_fail(err, ENOENT, "it cannot fail over yet (see ferry verify): %s",
				  state.obstacle);
	if (state.redundancy == REDUNDANCY_UNKNOWN)
		return error_fail(err, EHOSTUNREACH,
				  "no other node has confirmed that it could start it; see ferry "
				  "verify");
	/* With --node, a third replica may stay away. */
	if (state.redundancy == REDUNDANCY_LOST &&
	    !(named && state_has_current_replica(named, view.guest)))
		return error_fail(err, ENOTCONN, "it is still not redundant: %s; see ferry status",
				  state.redundancy_problem);
	if (!g_str_equal(get_holder(repair), CIB_HOLDER_REPAIR))
		log_warning("%s has stopped %s, and is unfinished; run that again",
			    get_holder(repair), view.guest->id);
	else if (state.missing || state.failed)
		return error_fail(err, EIO,
				  "its replicas and files are in order, but it has failed or is "
				  "not running; run: ferry recover %s",
				  view.guest->id);
	return 0;
}

/*
 * The link between two Secondaries may need one of their monitors after a resync. So does the
 * promotion of a source that DRBD has only just found, after which the guest MAY_START.
 */
static int await_result(const struct repair *repair, bool may_start, struct ferry_error *err)
{
	const bool may_settle =
		repair->plan->len > 0 && repair->conf.nhosts + repair->conf.ntiebreakers > 2;
	const struct ferry_deadline deadline =
		deadline_min(repair->opts->deadline, SETTLE_TIMEOUT_MS);
	int r;

	while ((r = check_result(repair, err)) < 0 &&
	       (may_start || (r == -ENOTCONN && may_settle)) &&
	       deadline_retry(deadline, RESULT_POLL_MS))
		error_clear(err);
	return r;
}

int repair_finish(struct repair *repair, struct ferry_error *err)
{
	const struct side *planned_source = repair->sides.source;
	int r = repair_await_source(repair, err);

	if (r == 0)
		r = repair_await_resync(repair, err);
	if (r == 0)
		r = repair_await_links(repair, err);
	for_each_side (side, &repair->sides)
		if (r == 0 && (TASKS(repair, side) & TASK_AWAIT) &&
		    !drbd_is_tiebreaker(&side->drbd) && !repair->state.unmanaged)
			r = await_promotable(repair, side, err);
	if (r == 0 && !repair->state.node[0] && repair->plan->len > 0)
		r = resources_await_idle(repair->opts->deadline, err);
	if (r == 0)
		r = repair_await_tiebreakers(repair, err);
	if (r < 0)
		return r;
	if (repair->obstacle.code)
		return error_copy(err, &repair->obstacle);
	if (!repair->is_last)
		return 0;
	return await_result(repair, repair->sides.source != planned_source, err);
}
