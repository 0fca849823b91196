/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides what a repair must do on each node. */
#include <errno.h>
#include <inttypes.h>

#include "lib/admin/repair/repair_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"

static void describe_side(struct repair *repair, const struct side *side)
{
	const bool split = repair->sides.dispute == DISPUTE_SPLIT_BRAIN;
	struct json_object *report =
		view_report(view_find_node(&repair->view, side->name), repair->view.guest);
	GString *text = g_string_new(NULL);

	g_string_printf(text, "%s is %s and %s", side->name, drbd_role_name(side->drbd.role),
			drbd_disk_name(side->drbd.volumes[0].disk));
	for_each_side (other, &repair->sides) {
		const uint64_t kib = side_marked_kib(side, other);

		if (side == other || !side_has_data(other))
			continue;
		/* DRBD shows its marks only as a part of a connection. */
		if (split && !side_find_peer(side, other))
			g_string_append_printf(text,
					       "; how much it has changed without %s is unknown",
					       other->name);
		else if (split && !side_is_linked(side, other))
			g_string_append_printf(text,
					       "; it has changed up to %" PRIu64 " KiB without %s",
					       kib, other->name);
		else if (kib > 0)
			g_string_append_printf(text, "; %" PRIu64 " KiB differ from %s", kib,
					       other->name);
	}
	if (g_str_equal(repair->state.node, side->name))
		g_string_append_printf(text, "; the guest is %s there",
				       state_name(repair->state.state));
	if (json_get_number(report, "checkpoint"))
		g_string_append(text, "; it has a checkpoint");
	g_ptr_array_add(repair->notes, g_string_free(text, false));
}

static int choose_sides(struct repair *repair, struct ferry_error *err)
{
	const struct repair_opts *opts = repair->opts;
	struct side *named = repair_find_side(repair, opts->node);
	int r;

	if (opts->overwrite && named->drbd.role == DRBD_PRIMARY)
		return error_fail(err, EBUSY, "--overwrite: the replica on %s is in use as Primary",
				  named->name);
	/* After an interruption, the resync that has begun must not begin again. */
	if (opts->overwrite)
		named->to_overwrite = !drbd_any_peer_primary(&named->drbd) &&
				      !drbd_all_peers_connected(&named->drbd);
	if (opts->overwrite && !named->to_overwrite)
		g_ptr_array_add(repair->notes,
				g_strdup_printf("%s is connected, so --overwrite is ignored",
						named->name));
	r = sides_choose(&repair->sides, repair_find_side(repair, opts->keep), err);
	if (repair->sides.dispute == DISPUTE_NONE)
		return r;
	for_each_side (side, &repair->sides) {
		if (side_has_data(side))
			describe_side(repair, side);
		if (r == 0 && drbd_is_verifying(&side->drbd))
			r = error_fail(err, EBUSY,
				       "its replicas are being compared; let that end first");
	}
	if (r == 0 && repair->sides.must_stop && repair->state.unmanaged)
		return error_fail(err, EBUSY,
				  "it must be stopped for that, but Pacemaker does not manage it");
	return r;
}

static int plan_victim(struct repair *repair, const struct side *side, struct ferry_error *err)
{
	const char *source = repair->sides.source->name;

	if (side->drbd.role == DRBD_PRIMARY)
		repair_add_task(repair, side, 0, "%sdiscard the memory that is saved there",
				repair->state.node[0] ? "STOP the guest, and " : "");
	if (repair->opts->save) {
		const int r = repair_save(repair, side, false, err);

		if (r < 0)
			return r;
	}
	if (repair->sides.dispute == DISPUTE_SPLIT_BRAIN)
		repair_add_task(repair, side, 0,
				"DISCARD what was written without %s, and the checkpoints saved "
				"there",
				source);
	else
		repair_add_task(repair, side, 0, "OVERWRITE the blocks that differ from %s",
				source);
	if (!repair->opts->save)
		g_ptr_array_add(repair->notes,
				g_strdup_printf("To copy the data of %s first, add --save DIR",
						side->name));
	return 0;
}

/*
 * With its quorum, DRBD would overwrite this replica as soon as it connected. Started without its
 * connections, it is a side of an ordinary split brain.
 */
static int plan_isolation(struct repair *repair, struct side *side, struct ferry_error *err)
{
	if (repair->sides.dispute != DISPUTE_NONE || (TASKS(repair, side) & TASK_VOLUMES))
		return error_fail(err, EEXIST,
				  "the stopped replica on %s may have data that %s lacks; copy its "
				  "volumes if you need that, and then delete them",
				  side->name, repair->sides.source->name);
	side->has_diverged = true;
	repair_add_task(repair, side, 0,
			"keep it disconnected, because it may have data that %s lacks",
			repair->sides.source->name);
	error_fail(&repair->obstacle, ENOTUNIQ,
		   "possible split brain; once the replica on %s runs, run this again", side->name);
	return 0;
}

static int plan_volumes(struct repair *repair, struct side *side, struct ferry_error *err)
{
	json_auto struct json_object *reply = NULL;
	const int r = repair_call_volumes(repair, side, false, &reply, err);
	struct json_object *changes = json_object_object_get(reply, "changes");

	for (size_t i = 0; i < json_array_length(changes); i++)
		repair_add_task(repair, side, TASK_VOLUMES, "%s", json_string_at(changes, i));
	if (r == 0 && side->to_overwrite && !(TASKS(repair, side) & TASK_VOLUMES))
		return error_fail(err, EINVAL,
				  "--overwrite \"%s\": not a backing device on %s; write it as "
				  "drbdadm sh-ll-dev %s does there",
				  repair->opts->overwrite, side->name, repair->conf.resource);
	side->is_renewed = json_array_length(changes) > 0 && json_get_bool(reply, "all_new");
	side->is_unreadable = json_get_bool(reply, "unreadable");
	if (r == 0 && repair->sides.source && json_get_bool(reply, "diverged"))
		return plan_isolation(repair, side, err);
	return r;
}

/* This holds also while its disk is stopped. */
static bool is_tiebreaker(const struct repair *repair, const struct side *side)
{
	array_for_each (host, repair->conf.tiebreakers, repair->conf.ntiebreakers)
		if (g_strcmp0(*host, repair_find_host(repair, side->name)) == 0)
			return true;
	return false;
}

static int plan_replica(struct repair *repair, struct side *side, struct ferry_error *err)
{
	const bool covered = repair_covers(repair, side);
	const char *unavailable =
		state_describe_unavailable(view_find_node(&repair->view, side->name));
	int r = 0;

	/* With DRBD's quorum, even a replica outside --node must be known not to have diverged. */
	if ((TASKS(repair, side) & TASK_CONFIG) || side->to_overwrite ||
	    (!side->drbd.exists && (covered || drbd_conf_has_quorum(&repair->conf))))
		r = plan_volumes(repair, side, err);
	if (r == 0 && side->is_victim)
		r = plan_victim(repair, side, err);
	if (r < 0 || !covered || (side->drbd.exists && !(TASKS(repair, side) & TASK_VOLUMES)))
		return r;
	if (unavailable)
		error_fail(&repair->obstacle, EHOSTDOWN,
			   "its replica cannot start, because %s %s; end that, and see ferry "
			   "status",
			   side->name, unavailable);
	else
		repair_add_task(repair, side, TASK_START, "start the %s",
				is_tiebreaker(repair, side) ? "tiebreaker" : "replica");
	return 0;
}

/* Whether SIDE is a host whose replica runs, or will. */
static bool takes_part(const struct repair *repair, const struct side *side)
{
	return repair_find_host(repair, side->name) &&
	       (side->drbd.exists || (TASKS(repair, side) & TASK_START));
}

/*
 * Whether SIDE refuses OTHER, and may connect to it only once the source has synchronized that. New
 * volumes get a full resync, for which any replica will do.
 */
static bool must_wait_for(const struct repair *repair, const struct side *side,
			  const struct side *other)
{
	return side_refuses(&repair->sides, side, other) && !is_tiebreaker(repair, other) &&
	       !other->is_renewed;
}

/* Whether a replica that is being repaired waits for the resync of SIDE, even outside --node. */
static bool is_waited_for(const struct repair *repair, const struct side *side)
{
	for_each_side (other, &repair->sides)
		if (repair_covers(repair, other) && must_wait_for(repair, other, side))
			return takes_part(repair, side);
	return false;
}

static void keep_stopped_apart(struct repair *repair, struct side *side)
{
	for_each_side (other, &repair->sides) {
		if (!repair_find_host(repair, other->name) || takes_part(repair, other) ||
		    !must_wait_for(repair, side, other))
			continue;
		side->kept_apart |= UINT64_C(1) << side_find_peer(side, other)->node_id;
		g_ptr_array_add(repair->notes,
				g_strdup_printf("%s stays disconnected from %s; run this again "
						"once that replica runs",
						side->name, other->name));
	}
}

/* Even a connection that is waiting may have the address of a node that has been replaced. */
static bool must_connect(const struct repair *repair, const struct side *side,
			 const struct side *other)
{
	const struct drbd_peer *peer = side_find_peer(side, other);

	if (!side->drbd.exists || (TASKS(repair, side) & TASK_START))
		return false;
	if (side_is_linked(side, other))
		return false;
	if (!repair_covers(repair, side) && !repair_covers(repair, other) &&
	    !(side == repair->sides.source && is_waited_for(repair, other)))
		return false;
	if (peer && (side->kept_apart >> peer->node_id & 1))
		return false;
	/* A node in standby must find its peers ready when it starts. */
	return other->facts && !other->is_unreadable && repair_find_host(repair, other->name);
}

/* Even outside --node, such a replica gets its other connections only after its resync. */
static bool may_be_former_victim(const struct repair *repair, const struct side *side)
{
	if (is_waited_for(repair, side))
		return true;
	drbd_for_each_volume (volume, &side->drbd)
		if (volume->disk < DRBD_INCONSISTENT)
			return false;
	return !side_has_data(side) && (TASKS(repair, side) & TASK_CONNECT) &&
	       side_is_linked(side, repair->sides.source);
}

static void plan_resync(struct repair *repair, const struct side *side)
{
	const struct side *source = repair->sides.source;
	const bool is_behind =
		side->is_victim || !side_is_linked(side, source) || !drbd_all_uptodate(&side->drbd);

	if (side != source && !drbd_is_tiebreaker(&side->drbd) && is_behind &&
	    (side->is_victim || may_be_former_victim(repair, side) || repair_covers(repair, side)))
		repair_add_task(repair, side, TASK_AWAIT, "%s %s",
				is_tiebreaker(repair, side) ? "wait for the connection to"
							    : "synchronize from",
				source->name);
}

/*
 * Whether SIDE is at either end of a link that must wait for a victim's resync. After an
 * interruption, a former victim is known only by that resync, or by being refused.
 */
static bool connects_last(const struct repair *repair, const struct side *side)
{
	const struct side *source = repair->sides.source;

	if (side->is_victim)
		return true;
	if (side == source || !side_is_linked(side, source) || drbd_is_tiebreaker(&side->drbd))
		return false;
	if (repair->sides.dispute == DISPUTE_MISMATCH)
		return true;
	if (!(TASKS(repair, side) & TASK_CONNECT))
		return false;
	for_each_side (other, &repair->sides)
		if ((TASKS(repair, other) & TASK_AWAIT) &&
		    (other == side || must_wait_for(repair, side, other)))
			return true;
	return false;
}

/* A third replica must refuse the victims of a verification: see separate_sides(). */
static void plan_separation(struct repair *repair)
{
	const unsigned int planned = repair->plan->len;

	if (repair->sides.dispute != DISPUTE_MISMATCH)
		return;
	for_each_side (side, &repair->sides) {
		if (side->is_victim || !side_has_data(side) || !connects_last(repair, side))
			continue;
		for_each_side (victim, &repair->sides)
			if (victim->is_victim)
				repair_add_task(repair, side, 0,
						"disconnect from %s until that is synchronized",
						victim->name);
	}
	if (repair->plan->len > planned && drbd_conf_has_quorum(&repair->conf) &&
	    !repair_stops_guest(repair))
		g_ptr_array_add(repair->notes,
				g_strdup("The Secondaries lack the quorum for a failover until "
					 "this repair is complete, which includes any --save"));
}

static void plan_connections(struct repair *repair)
{
	for_each_side (side, &repair->sides) {
		keep_stopped_apart(repair, side);
		for_each_side (other, &repair->sides)
			if (takes_part(repair, side) && must_connect(repair, side, other))
				repair_add_task(repair, side, TASK_CONNECT, "connect to %s",
						other->name);
	}
	for_each_side (side, &repair->sides)
		if (takes_part(repair, side))
			plan_resync(repair, side);
	for_each_side (side, &repair->sides)
		if (connects_last(repair, side))
			TASKS(repair, side) |= TASK_REJOIN;
}

/* Whether a tiebreaker accepts a replica shows only when both are connected and synchronized. */
static void plan_tiebreaker(struct repair *repair, const struct side *side)
{
	bool in_doubt = repair_stops_guest(repair);

	for_each_side (other, &repair->sides) {
		in_doubt |= (TASKS(repair, other) & (TASK_AWAIT | TASK_CONNECT)) != 0;
		if (repair_covers(repair, side) || repair_covers(repair, other))
			in_doubt |= side_distrusts(side, other);
	}
	if (in_doubt)
		repair_add_task(repair, side, TASK_TIEBREAKER,
				"restart the tiebreaker if it does not accept the replicas");
}

static void note_absent_hosts(struct repair *repair)
{
	array_for_each (host, repair->conf.hosts, repair->conf.nhosts) {
		const xmlNode *node =
			cib_node_of_host(xml_child(repair->view.configuration, "nodes"), *host);
		const struct side *side = repair_find_side(repair, cib_attr(node, "uname"));
		const char *name = side ? side->name : *host;

		if (!side || !side->facts)
			error_fail(&repair->obstacle, EHOSTDOWN,
				   "the replica on %s is offline; start that node, or run: ferry "
				   "repair --node NEW --replace %s",
				   name, name);
	}
}

/* DRBD does not tell a replica that is away which of the Primary's blocks have been replaced. */
static void note_uncompared_replicas(struct repair *repair)
{
	if (repair->sides.dispute != DISPUTE_MISMATCH ||
	    repair->sides.source->drbd.role == DRBD_PRIMARY)
		return;
	for_each_side (side, &repair->sides)
		if (!side->drbd.exists && repair_find_host(repair, side->name) &&
		    !is_tiebreaker(repair, side))
			g_ptr_array_add(repair->notes,
					g_strdup_printf("The replica on %s does not run, and may "
							"differ too; once it is back, run: ferry "
							"verify --data",
							side->name));
}

/* Another replica that starts would connect to SIDE. */
static int check_isolation(const struct repair *repair, const struct side *side,
			   struct ferry_error *err)
{
	for_each_side (other, &repair->sides) {
		if (other == side || other->drbd.exists || !repair_find_host(repair, other->name))
			continue;
		if (TASKS(repair, other) & TASK_START)
			return error_fail(err, EBUSY,
					  "the stopped replica on %s may have data that %s lacks; "
					  "repair that first, with --node %s",
					  side->name, repair->sides.source->name, side->name);
		g_ptr_array_add(repair->notes, g_strdup_printf("Do not start the replica on %s "
							       "before you have chosen a side",
							       other->name));
	}
	return 0;
}

/* Whether PEER of SIDE stays a host, and nothing is known of its data. */
static bool is_unexamined(const struct repair *repair, const struct side *side,
			  const struct drbd_peer *peer)
{
	for_each_side (other, &repair->sides)
		if (other->facts && side_find_peer(side, other) == peer)
			return other->is_unreadable;
	array_for_each (host, repair->conf.hosts, repair->conf.nhosts)
		if (g_str_equal(*host, peer->name))
			return true;
	return false;
}

/* Such a replica may have been disconnected because it has diverged: see plan_isolation(). */
static int keep_unexamined_apart(struct repair *repair, struct side *side, struct ferry_error *err)
{
	drbd_for_each_peer (peer, &side->drbd) {
		if (!g_str_equal(peer->connection, "StandAlone") ||
		    !is_unexamined(repair, side, peer))
			continue;
		side->kept_apart |= UINT64_C(1) << peer->node_id;
		for_each_side (other, &repair->sides)
			if (TASKS(repair, other) & (TASK_START | TASK_CONFIG))
				return error_fail(err, EBUSY,
						  "the repair of %s would connect to %s, whose "
						  "replica cannot be examined; repair that too, or "
						  "if its data may be overwritten, run on %s: "
						  "drbdadm connect %s:%s",
						  other->name, peer->name, side->name,
						  repair->conf.resource, peer->name);
	}
	return 0;
}

/*
 * If all replicas run and have not diverged, DRBD finds the newest data once they are connected.
 * Returns false if that is not what they lack.
 */
static bool plan_reconnection(struct repair *repair)
{
	unsigned int running = 0;

	for_each_side (side, &repair->sides)
		running += side->drbd.exists && repair_find_host(repair, side->name) &&
			   !is_tiebreaker(repair, side);
	if (running != repair->conf.nhosts)
		return false;
	for_each_side (side, &repair->sides)
		for_each_side (other, &repair->sides)
			if (drbd_standalone(&side->drbd) && must_connect(repair, side, other))
				repair_add_task(repair, side, TASK_CONNECT,
						"connect to %s, so that DRBD finds the newest data",
						other->name);
	for_each_side (side, &repair->sides)
		if (repair->plan->len > 0 && takes_part(repair, side) &&
		    is_tiebreaker(repair, side))
			plan_tiebreaker(repair, side);
	return repair->plan->len > 0;
}

/*
 * No replica is provably good, as REFUSAL says, but a lost file may be why the good one cannot
 * start. Files are copied, or else the replicas are connected. No device is touched.
 */
static int plan_files_only(struct repair *repair, const struct ferry_error *refusal,
			   struct ferry_error *err)
{
	int r = repair_plan_config(repair, err);

	for_each_side (side, &repair->sides)
		if (r == 0 && (TASKS(repair, side) & TASK_CONFIG))
			r = plan_volumes(repair, side, err);
	if (repair->plan->len > 0)
		error_fail(&repair->obstacle, ENODATA,
			   "no replica is provably up to date, so only files can be repaired; to "
			   "start the disks with them, run: ferry recover %s",
			   repair->view.guest->id);
	else if (r < 0 || !plan_reconnection(repair))
		error_copy(&repair->obstacle, refusal);
	return r;
}

static bool needs_source(const struct repair *repair)
{
	const struct repair_opts *opts = repair->opts;

	return opts->keep || opts->overwrite || opts->vg || opts->add || opts->replace ||
	       repair->sides.dispute != DISPUTE_NONE || repair_stops_guest(repair);
}

/* Such replicas cannot connect, and neither's file describes what the other runs. */
static int require_same_volumes(const struct repair *repair, struct ferry_error *err)
{
	for_each_side (side, &repair->sides)
		for_each_side (other, &repair->sides)
			if (other->drbd.nvolumes > 0 && side->drbd.nvolumes > other->drbd.nvolumes)
				return error_fail(err, EBUSY,
						  "%s has a volume that %s lacks; see \"Different "
						  "volumes\" in " DRBD_REPAIR_GUIDE,
						  side->name, other->name);
	return 0;
}

static int plan_disk(struct repair *repair, struct ferry_error *err)
{
	struct ferry_error refusal = FERRY_ERROR_INIT;
	int r = require_same_volumes(repair, err);

	if (r < 0)
		return r;
	r = choose_sides(repair, &refusal);
	if (r == -ENODATA && !needs_source(repair))
		return plan_files_only(repair, &refusal, err);
	if (r < 0)
		return error_copy(err, &refusal);
	r = repair_plan_config(repair, err);
	plan_separation(repair);
	for_each_side (side, &repair->sides)
		if (r == 0 && side->facts && repair_find_host(repair, side->name))
			r = plan_replica(repair, side, err);
	for_each_side (side, &repair->sides)
		if (r == 0 && drbd_conf_has_quorum(&repair->conf))
			r = keep_unexamined_apart(repair, side, err);
	if (r < 0)
		return r;
	/* A node makes all of its connections at once, so the others must wait too. */
	for_each_side (side, &repair->sides)
		if (side->has_diverged)
			return check_isolation(repair, side, err);
	plan_connections(repair);
	for_each_side (side, &repair->sides)
		if (takes_part(repair, side) && is_tiebreaker(repair, side))
			plan_tiebreaker(repair, side);
	if (repair_stops_guest(repair))
		repair_add_task(repair, repair->sides.source, 0,
				"afterwards, let Pacemaker use the disk again");
	note_uncompared_replicas(repair);
	if (!repair->opts->node || !repair_find_host(repair, repair->opts->node))
		note_absent_hosts(repair);
	return 0;
}

static int require_online(const struct repair *repair, const char *option, const char *name,
			  struct ferry_error *err)
{
	const struct side *side = repair_find_side(repair, name);

	if (!name || (side && side->facts))
		return 0;
	return error_fail(err, EHOSTDOWN,
			  "--%s \"%s\": not an online node of this guest; see crm_mon", option,
			  name);
}

int repair_plan(struct repair *repair, const char *guest, struct ferry_error *err)
{
	int r = repair_observe(repair, guest, err);

	if (r == 0)
		r = require_online(repair, "node", repair->opts->node, err);
	if (r == 0)
		r = require_online(repair, "keep", repair->opts->keep, err);
	if (r == 0)
		r = require_online(repair, "files-from", repair->opts->files_from, err);
	if (r < 0)
		return r;
	if (repair->resource[0])
		r = plan_disk(repair, err);
	if (r == 0)
		r = repair_place(repair, false, err);
	if (r < 0)
		return r;
	if (repair->is_last)
		repair_plan_xml(repair);
	/* On the guest's own node a cleanup could restart it, so that is left to ferry recover. */
	for_each_side (side, &repair->sides)
		if ((TASKS(repair, side) & (TASK_XML | TASK_VOLUMES | TASK_START | TASK_AWAIT)) &&
		    !g_str_equal(side->name, repair->state.node))
			TASKS(repair, side) |= TASK_CLEANUP;
	repair->planned_ms = now_ms();
	return 0;
}
