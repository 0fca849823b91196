/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parts of a repair that take long: the copy of a victim, and the resync. */
#include <errno.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/repair/repair_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/find.h"
#include "lib/util/log.h"
#include "lib/util/units.h"

#define SAVE_CHUNK (512 * (uint64_t)MIB) /* well within the time limit of node_call() */
#define POLL_MS 3000
#define LINK_POLL_MS 1000
#define POLL_MIN_MS 250
/* For a connection, or for its resync to begin. The time counts only while Pacemaker is idle. */
#define STALL_TIMEOUT_MS 90000
#define CANCELLED_AFTER_MS 15000
#define REFUSED_AFTER_MS 15000 /* more than DRBD's default connect-int */
#define REFRESH_TIMEOUT_MS 60000

static uint64_t count_bytes(const struct side *side)
{
	uint64_t bytes = 0;

	json_for_each (volume, json_object_object_get(side->facts, "volumes"))
		bytes += (uint64_t)json_get_number(volume, "bytes");
	return bytes;
}

struct chunk {
	const char *path;
	int64_t volume;
	uint64_t size, offset, bytes;
};

static int save_chunk(const struct repair *repair, const struct side *side,
		      const struct chunk *chunk, struct ferry_error *err)
{
	struct json_object *args = JSON_STRINGS({ "path", chunk->path });

	json_add_int(args, "volume", chunk->volume);
	json_add_u64(args, "size", chunk->size);
	json_add_u64(args, "offset", chunk->offset);
	json_add_u64(args, "bytes", chunk->bytes);
	return repair_call(repair, side, &repair_op_save, args, NULL, err);
}

int repair_save(struct repair *repair, const struct side *side, bool apply, struct ferry_error *err)
{
	struct repair_progress progress = { repair->view.guest->id, "saved",
					    .total = count_bytes(side) };
	struct json_object *volumes = json_object_object_get(side->facts, "volumes");
	g_autoptr(GDateTime) now = g_date_time_new_now_local();
	g_autofree char *time = g_date_time_format(now, "%Y%m%d-%H%M%S");
	g_autofree char *stem =
		g_strdup_printf("%s/%s-%s", repair->opts->save, repair->conf.resource, side->name);
	const int64_t began = now_ms();

	if (json_array_length(volumes) != repair->conf.nvolumes)
		return error_fail(err, ENODATA, "--save: the size of the volumes on %s is unknown",
				  side->name);
	if (!apply) {
		repair_add_task(repair, side, 0, "save the replica as %s-DATE-TIME-VOLUME.raw",
				stem);
		return save_chunk(repair, side, &(struct chunk){ stem, .size = progress.total },
				  err);
	}
	json_for_each (volume, volumes) {
		const int64_t number = json_get_number(volume, "number");
		g_autofree char *path = g_strdup_printf("%s-%s-%d.raw", stem, time, (int)number);
		struct chunk chunk = { path, number,
				       .size = (uint64_t)json_get_number(volume, "bytes") };

		for (; chunk.offset < chunk.size; chunk.offset += chunk.bytes) {
			int r;

			chunk.bytes = MIN(SAVE_CHUNK, chunk.size - chunk.offset);
			r = save_chunk(repair, side, &chunk, err);
			if (r < 0)
				return r;
			progress.done += chunk.bytes;
			progress.rate =
				(double)progress.done * 1000 / (double)MAX(now_ms() - began, 1);
			repair->opts->progress(&progress);
		}
	}
	return 0;
}

enum link { LINK_DONE, LINK_WAITING, LINK_SYNCING, LINK_QUEUED };

static enum link get_link(const struct drbd_peer *peer)
{
	enum link link = LINK_DONE;

	if (!peer || !peer->connected)
		return LINK_WAITING;
	drbd_for_each_volume (volume, peer) {
		/* With resync-after, this can last as long as the resyncs of all other guests. */
		if (g_str_has_prefix(volume->replication, "PausedSync"))
			return LINK_QUEUED;
		/* An Inconsistent peer may also be synchronized by a third replica. */
		if (volume->disk == DRBD_INCONSISTENT &&
		    !g_str_has_prefix(volume->replication, "WF"))
			return LINK_SYNCING;
		if (!volume->client &&
		    (volume->disk != DRBD_UPTODATE || volume->out_of_sync_kib > 0 ||
		     !g_str_equal(volume->replication, "Established")))
			link = LINK_WAITING;
	}
	return link;
}

/* Say why the replica on SIDE does not run. */
static int explain_stop(const struct repair *repair, const struct side *side,
			struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	int r = view_load(&view, repair->view.guest->id, VIEW_LIVE, repair->opts->deadline, err);

	if (r < 0)
		return r;
	state_get(&view, view.guest, &state);
	return error_fail(err, EIO, "Pacemaker does not run the replica on %s: %s", side->name,
			  state.failed_parts->len > 0 ? problems_text(state.attention, 0)
						      : "see ferry verify, and the constraints");
}

/*
 * The link to SIDE has made no progress for WAITED_MS, in an idle cluster. Fail if it never will.
 */
static int check_stall(const struct repair *repair, struct side *side, int64_t waited_ms,
		       struct ferry_error *err)
{
	const struct side *source = repair->sides.source;
	const struct drbd_peer *peer = side_find_peer(source, side),
			       *back = side_find_peer(side, source);

	if (waited_ms < CANCELLED_AFTER_MS)
		return 0;
	if (!side->drbd.exists)
		return explain_stop(repair, side, err);
	if (peer && back &&
	    (g_str_equal(peer->connection, "StandAlone") ||
	     g_str_equal(back->connection, "StandAlone")))
		return error_fail(err, ECONNREFUSED, "DRBD refuses to connect %s and %s; %s",
				  source->name, side->name,
				  side->is_victim ? "see the kernel's log on both"
						  : "run this again to look for a split brain, and "
						    "see the kernel's log");
	if (waited_ms > STALL_TIMEOUT_MS)
		return error_fail(err, ETIMEDOUT,
				  "%s does not synchronize from %s; check the replication network, "
				  "and see ferry status",
				  side->name, source->name);
	/* See "Stalled resyncs" in doc/design/drbd9.md. */
	if (peer && drbd_resync_seems_cancelled(&source->drbd) &&
	    drbd_resync_seems_cancelled(&side->drbd)) {
		struct json_object *args = json_object_new_object();

		json_add_int(args, "node_id", peer->node_id);
		return repair_call(repair, source, &repair_op_restart_resync, args, NULL, err);
	}
	return 0;
}

static void show_resync(const struct repair *repair, struct repair_progress *progress,
			uint64_t left, int64_t elapsed_ms)
{
	const uint64_t done = progress->total - MIN(left, progress->total);

	progress->rate = 0;
	if (progress->done > 0 && done > progress->done)
		progress->rate =
			(double)(done - progress->done) * 1000 / (double)MAX(elapsed_ms, 1);
	progress->done = done;
	repair->opts->progress(progress);
}

static int await_side(struct repair *repair, struct side *side, struct ferry_error *err)
{
	struct side *source = repair_find_side(repair, repair->sides.source->name);
	struct repair_progress progress = { repair->view.guest->id, .total = count_bytes(source) };
	int64_t active_ms = now_ms();
	uint64_t left_kib = 0;

	do {
		int r = repair_update_state(repair, source, POLL_MS, err);
		enum link link = get_link(side_find_peer(source, side));
		const bool advances =
			link == LINK_SYNCING && side_marked_kib(source, side) != left_kib;

		if (r == 0 && !advances)
			r = repair_update_state(repair, side, 0, err);
		if (r < 0)
			return r;
		if (!side_has_data(source))
			return error_fail(err, EIO,
					  "the replica on %s has been stopped or has failed; see "
					  "ferry status",
					  source->name);
		if (link == LINK_DONE &&
		    (drbd_all_uptodate(&side->drbd) || drbd_is_tiebreaker(&side->drbd)))
			return 0;
		left_kib = side_marked_kib(source, side);
		progress.activity = link == LINK_QUEUED ? "resync paused at" : "synchronized";
		if (advances || link == LINK_QUEUED)
			show_resync(repair, &progress, left_kib * 1024, now_ms() - active_ms);
		if (advances || link == LINK_QUEUED ||
		    pacemaker_is_idle(repair->opts->deadline, NULL) == 0)
			active_ms = now_ms();
		r = check_stall(repair, side, now_ms() - active_ms, err);
		if (r < 0)
			return r;
	} while (deadline_retry(repair->opts->deadline, POLL_MIN_MS));
	return error_fail(err, ETIMEDOUT,
			  "the time is up; the resync goes on, and this command can be run again");
}

int repair_await_source(struct repair *repair, struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(repair->opts->deadline, STALL_TIMEOUT_MS);
	bool has_connected = false;
	int r = 0;

	for_each_side (side, &repair->sides)
		has_connected |= (TASKS(repair, side) & TASK_CONNECT) != 0;
	if (repair->sides.source || !has_connected)
		return 0;
	while (sides_find_source(&repair->sides, NULL) < 0) {
		if (!deadline_retry(deadline, LINK_POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "its replicas do not all connect, or none is up to date; "
					  "check the replication network, and see ferry status");
		for_each_side (side, &repair->sides)
			if (r == 0 && side->drbd.exists)
				r = repair_update_state(repair, side, 0, err);
		if (r < 0)
			return r;
	}
	for_each_side (side, &repair->sides)
		if (side != repair->sides.source && side->drbd.exists &&
		    repair_covers(repair, side) && repair_find_host(repair, side->name) &&
		    !drbd_is_tiebreaker(&side->drbd))
			TASKS(repair, side) |= TASK_AWAIT;
	return 0;
}

int repair_await_resync(struct repair *repair, struct ferry_error *err)
{
	for_each_side (side, &repair->sides) {
		const int r = TASKS(repair, side) & TASK_AWAIT ? await_side(repair, side, err) : 0;

		if (r < 0)
			return r;
	}
	return 0;
}

/* Returns a running replica that SIDE should be connected to, and is not; or NULL. */
static const struct side *find_unconnected(const struct repair *repair, const struct side *side)
{
	for_each_side (other, &repair->sides) {
		const struct drbd_peer *peer = side_find_peer(side, other);

		if (peer && !peer->connected && other->drbd.exists &&
		    !drbd_is_tiebreaker(&other->drbd) &&
		    (repair_covers(repair, side) || repair_covers(repair, other)))
			return other;
	}
	return NULL;
}

int repair_await_links(struct repair *repair, struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(repair->opts->deadline, STALL_TIMEOUT_MS);

	for_each_side (side, &repair->sides) {
		const struct side *other;

		if (side->drbd.npeers < 2 || drbd_is_tiebreaker(&side->drbd) ||
		    !(TASKS(repair, side) & (TASK_AWAIT | TASK_CONNECT)))
			continue;
		while ((other = find_unconnected(repair, side))) {
			const int r = repair_update_state(repair, side, 0, err);

			if (r < 0)
				return r;
			if (!deadline_retry(deadline, LINK_POLL_MS))
				return error_fail(err, ETIMEDOUT,
						  "%s does not connect to %s; check the "
						  "replication network",
						  side->name, other->name);
		}
	}
	return 0;
}

/* Tiebreakers */

static bool is_current(const struct repair *repair, const struct side *side)
{
	return drbd_all_uptodate(&side->drbd) && side_is_linked(side, repair->sides.source);
}

/* Connect TIEBREAKER to the current replicas. Returns true if it already sees all as UpToDate. */
static bool offer_replicas(const struct repair *repair, const struct side *tiebreaker)
{
	bool accepted = true;

	for_each_side (side, &repair->sides) {
		const struct drbd_peer *peer = side_find_peer(tiebreaker, side);

		if (!peer || !is_current(repair, side) ||
		    !(repair_covers(repair, side) || repair_covers(repair, tiebreaker)))
			continue;
		accepted &= peer->connected && !side_distrusts(tiebreaker, side);
		if (peer->connected)
			continue;
		/* Either may fail because the connection has just changed, and is then repeated. */
		repair_connect(repair, tiebreaker, NULL, NULL);
		repair_connect(repair, side, NULL, NULL);
	}
	return accepted;
}

/* Returns 1 if the tiebreaker SIDE accepts the replicas within TIMEOUT_MS, or else 0 or -errno. */
static int await_acceptance(const struct repair *repair, struct side *side, int64_t timeout_ms,
			    struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(repair->opts->deadline, timeout_ms);

	do {
		const int r = repair_update_state(repair, side, 0, err);

		if (r < 0)
			return r;
		if (!side->drbd.exists)
			return explain_stop(repair, side, err);
		if (offer_replicas(repair, side))
			return 1;
	} while (deadline_retry(deadline, LINK_POLL_MS));
	return 0;
}

static int restart_tiebreaker(const struct repair *repair, const struct side *side,
			      struct ferry_error *err)
{
	struct side *source = repair_find_side(repair, repair->sides.source->name);
	unsigned int current = 0;
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int refreshed, r = repair_lock(repair, &lock, err);

	if (r == 0)
		r = repair_update_state(repair, source, 0, err);
	for_each_side (other, &repair->sides)
		current += is_current(repair, other);
	if (r < 0)
		return r;
	/*
	 * A tiebreaker can keep the source's quorum, but cannot give it back. And its start would
	 * connect it to a replica that could not be examined.
	 */
	if (side->kept_apart || (side_is_linked(side, source) && current < repair->conf.nhosts))
		return error_fail(err, EBUSY,
				  "the tiebreaker on %s must be restarted, which is not safe while "
				  "a replica is away; bring that back, and run this again",
				  side->name);
	if (repair->state.unmanaged ||
	    view_node_is(view_find_node(&repair->view, side->name), "maintenance"))
		return error_fail(err, EBUSY,
				  "the tiebreaker on %s must be restarted, but Pacemaker does not "
				  "manage it; end any maintenance",
				  side->name);

	trace_event("repair-tiebreaker", "%s: %s", repair->resource, side->name);
	r = repair_call(repair, side, &repair_op_stop_tiebreaker, NULL, NULL, err);
	/* Even after an error or a timeout, it may have stopped. */
	refreshed = cluster_refresh_on(inventory_disk_id(repair->disk), side->name,
				       deadline_in(REFRESH_TIMEOUT_MS), err);
	if (r < 0 || refreshed < 0)
		return r < 0 ? r : refreshed;
	return resources_await_idle(repair->opts->deadline, err);
}

/*
 * A tiebreaker remembers the generation of the last Primary until it is restarted. If that was a
 * victim, it may refuse every replica, or take them for Outdated.
 */
int repair_await_tiebreakers(struct repair *repair, struct ferry_error *err)
{
	for_each_side (side, &repair->sides) {
		int r;

		if (!(TASKS(repair, side) & TASK_TIEBREAKER) || !drbd_is_tiebreaker(&side->drbd))
			continue;
		r = await_acceptance(repair, side, REFUSED_AFTER_MS, err);
		if (r == 0)
			r = restart_tiebreaker(repair, side, err);
		if (r == 0)
			r = await_acceptance(repair, side, STALL_TIMEOUT_MS, err);
		if (r < 0)
			return r;
		if (r == 0)
			return error_fail(err, ETIMEDOUT,
					  "the tiebreaker on %s does not see the replicas as "
					  "UpToDate; check the replication network, and see its "
					  "kernel's log",
					  side->name);
	}
	return 0;
}
