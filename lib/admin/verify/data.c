/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Has one replica of each guest verify one slice after the other. */
#include "lib/admin/verify/data.h"

#include <errno.h>

#include "lib/admin/status/state.h"
#include "lib/admin/verify/slice.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/log.h"
#include "lib/util/units.h"

/* A slice grows or shrinks, within these limits, until it takes about SLICE_MS. */
#define SLICE_MS 10000
#define SLICE_MIN (4 * MIB)
#define SLICE_MAX (4096 * (uint64_t)MIB)
/* It must end within node_call()'s limit even if the guest becomes busy, and DRBD slows down. */
#define THROTTLED_SLICE_S 240

#define POLL_MS 2000
#define QUERY_TIMEOUT_MS 30000
#define IDLE_TIMEOUT_MS (3600 * 1000)
#define REFUSALS_MAX 10 /* of one slice, by nodes that have the wrong role */

struct comparison {
	const struct view *view;
	const struct managed_guest *guest;
	const char *resource;
	void (*show)(const struct data_progress *progress);
	struct ferry_deadline deadline;
	char node[NAME_SIZE]; /* that verifies */
	uint64_t slice_bytes, slice_max;
	int64_t differing_kib;
	struct data_progress progress;
};

static int await_idle(struct comparison *comparison, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(comparison->deadline, IDLE_TIMEOUT_MS);
	struct data_progress waiting = comparison->progress;

	waiting.waiting = true;
	while (pacemaker_is_idle(deadline_min(deadline, QUERY_TIMEOUT_MS), NULL) <= 0) {
		if (pacemaker_is_stopped())
			return error_fail(err, ESHUTDOWN,
					  "Pacemaker has been stopped on this node");
		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "the time is up, or the cluster stays busy, or its DC "
					  "does not answer");
		comparison->show(&waiting);
	}
	return 0;
}

/* Choose the next node that has a replica. Only a node itself knows whether it may verify. */
static int choose_node(struct comparison *comparison, struct ferry_error *err)
{
	view_auto struct view view = { 0 };
	const char *chosen = NULL, *previous = NULL;
	int r = view_load(&view, comparison->guest->id, VIEW_LIVE, comparison->deadline, err);

	if (r < 0)
		return r;
	view_for_each_node (node, &view) {
		struct json_object *drbd = state_replica(node, view.guest);

		if (!drbd || json_get_bool(drbd, "tiebreaker"))
			continue;
		if (!previous || g_str_equal(previous, comparison->node))
			chosen = node->name;
		previous = node->name;
	}
	if (!chosen)
		return error_fail(err, ENOTCONN, "its DRBD resource is up on no node that answers");
	g_strlcpy(comparison->node, chosen, sizeof comparison->node);
	return 0;
}

/* Call OP on that node, once the cluster is idle. The caller releases *RET_REPLY. */
static int call_replica(struct comparison *comparison, const struct node_op *op,
			struct json_object *args, struct json_object **ret_reply,
			struct ferry_error *err)
{
	json_add_string(args, "resource", comparison->resource);
	for (int refusals = 0;; refusals++) {
		int r = await_idle(comparison, err);

		if (r == 0 && (refusals > 0 || !comparison->node[0]))
			r = choose_node(comparison, err);
		if (r < 0)
			return r;
		r = view_call(comparison->view, comparison->node, op, json_object_get(args),
			      comparison->deadline, ret_reply, err);
		if (r != -EREMOTE || refusals == REFUSALS_MAX)
			return r;
		error_clear(err);
	}
}

static void note_slice(struct comparison *comparison, uint64_t bytes, struct json_object *reply)
{
	const int64_t elapsed_ms = MIN(json_get_number(reply, "elapsed_ms"), INT32_MAX);
	struct data_progress *progress = &comparison->progress;

	if (elapsed_ms < SLICE_MS)
		comparison->slice_bytes = MIN(comparison->slice_bytes * 2, comparison->slice_max);
	else
		comparison->slice_bytes =
			MAX(bytes * SLICE_MS / (uint64_t)elapsed_ms / MIB * MIB, SLICE_MIN);
	comparison->differing_kib =
		MAX(comparison->differing_kib, json_get_number(reply, "differing_kib"));
	progress->elapsed_ms += elapsed_ms;
	progress->done += bytes;
	progress->total = MAX(progress->total, progress->done);
	comparison->show(progress);
}

static int compare_volume(struct comparison *comparison, int64_t number, uint64_t size,
			  struct ferry_error *err)
{
	for (uint64_t offset = 0; offset < size;) {
		const uint64_t bytes = MIN(comparison->slice_bytes, size - offset);
		json_auto struct json_object *args = json_object_new_object(), *reply = NULL;
		int r;

		json_add_int(args, "volume", number);
		json_add_u64(args, "offset", offset);
		json_add_u64(args, "bytes", bytes);
		r = call_replica(comparison, &slice_op_verify, args, &reply, err);
		if (r < 0)
			return r;
		note_slice(comparison, bytes, reply);
		offset += bytes;
		/* The volume may have grown meanwhile. */
		size = MAX(size, (uint64_t)json_get_number(reply, "volume_bytes"));
	}
	return 0;
}

static uint64_t get_slice_max(int64_t min_rate)
{
	const uint64_t bytes = MIN((uint64_t)min_rate, SLICE_MAX) * THROTTLED_SLICE_S / MIB * MIB;

	return min_rate > 0 ? CLAMP(bytes, SLICE_MIN, SLICE_MAX) : SLICE_MAX;
}

static int compare_resource(struct comparison *comparison, struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object(), *reply = NULL;
	int r = call_replica(comparison, &slice_op_list, args, &reply, err);

	if (r < 0)
		return r;
	json_for_each (volume, json_object_object_get(reply, "volumes"))
		comparison->progress.total += (uint64_t)json_get_number(volume, "bytes");
	if (comparison->progress.total == 0)
		return error_fail(err, EPROTO, "%s has listed no volume", comparison->node);
	comparison->slice_max = get_slice_max(json_get_number(reply, "min_rate"));
	json_for_each (volume, json_object_object_get(reply, "volumes")) {
		r = compare_volume(comparison, json_get_number(volume, "number"),
				   (uint64_t)json_get_number(volume, "bytes"), err);
		if (r < 0)
			return r;
	}
	trace_event("replicas-compared", "%s", comparison->guest->id);
	return 0;
}

static void compare_and_report(struct comparison *comparison, GPtrArray *findings)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const char *id = comparison->guest->id;

	if (compare_resource(comparison, &cause) < 0)
		verify_add(findings, PROBLEM_UNVERIFIED, id, "",
			   "its replicas have not been compared completely: %s", cause.text);
	/* A reconnect may clear DRBD's marks before the other guests are done. */
	if (comparison->differing_kib > 0)
		verify_add(findings, PROBLEM_MISMATCH, id, "",
			   "the comparison of %s has found %" G_GINT64_FORMAT " KiB that differ",
			   comparison->resource, comparison->differing_kib);
}

int verify_data(const char *wanted, void (*show)(const struct data_progress *progress),
		GPtrArray *findings, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GHashTable) compared = g_hash_table_new(g_str_hash, g_str_equal);
	view_auto struct view view = { 0 };
	int r = view_load(&view, wanted, VIEW_LIVE | VIEW_NO_REPORTS, deadline, err);

	if (r < 0)
		return r;
	if (view.guest && !view.guest->drbd[0])
		return error_fail(err, ENODEV,
				  "%s is not on DRBD, so it has no replicas to compare; leave out "
				  "--data",
				  view.guest->id);
	ptr_array_for_each (const struct managed_guest, guest, view.guests) {
		ptr_array_for_each (const xmlNode, disk, guest->disks) {
			struct comparison comparison = {
				.view = &view,
				.guest = guest,
				.resource = inventory_drbd(disk),
				.show = show,
				.deadline = deadline,
				.slice_bytes = SLICE_MIN,
				.progress.guest = guest->id,
			};

			/* Containers can share a DRBD resource. */
			if (g_hash_table_add(compared, (char *)comparison.resource))
				compare_and_report(&comparison, findings);
		}
	}
	return 0;
}
