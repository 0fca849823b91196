/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs DRBD's online verification for a part of a volume, and waits for its end. */
#include "lib/admin/verify/slice.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>

#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"

#define SECTOR 512
#define SETTLE_TIMEOUT_MS 60000 /* for the last slice of a command that was killed */
#define START_TIMEOUT_MS 10000
#define RETRY_MS 1000 /* each attempt suspends the guest's I/O for a round trip */

struct slice {
	struct drbd_watch *watch;
	struct drbd_state state;
	struct ferry_deadline deadline;
	uint64_t offset, bytes, volume_bytes;
};

static void slice_clear(struct slice *slice)
{
	drbd_watch_close(slice->watch);
}

static bool has_begun(const struct drbd_state *state, void *arg)
{
	return drbd_is_verifying(state) || !drbd_fully_redundant(state);
}

static bool has_ended(const struct drbd_state *state, void *arg)
{
	return !drbd_is_verifying(state) || !drbd_fully_redundant(state);
}

static int require_redundancy(const struct drbd_state *state, struct ferry_error *err)
{
	char reason[200] = "it is down";

	if (drbd_fully_redundant(state))
		return 0;
	if (state->exists)
		drbd_redundancy_text(state, reason, sizeof reason);
	return error_fail(err, ENOTCONN, "DRBD resource %s: %s", state->resource, reason);
}

/* Returns -EREMOTE unless this is a node that slice.h asks for. */
static int require_role(const struct drbd_state *state, struct ferry_error *err)
{
	const bool is_primary = state->role == DRBD_PRIMARY;
	const bool has_primary_peer = drbd_any_peer_primary(state);

	if (is_primary && has_primary_peer)
		return error_fail(err, EREMOTE, "DRBD resource %s is Primary on two nodes",
				  state->resource);
	if (state->npeers > 1 ? has_primary_peer : is_primary)
		return error_fail(err, EREMOTE,
				  "the Primary of %s has moved, or a node does not answer",
				  state->resource);
	return 0;
}

static int await_state(struct slice *slice, bool (*done)(const struct drbd_state *state, void *arg),
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = drbd_watch_until(slice->watch, done, NULL, deadline, &slice->state, err);

	if (r < 0)
		return r;
	r = require_redundancy(&slice->state, err);
	if (r < 0)
		return r;
	return require_role(&slice->state, err);
}

static int open_resource(struct slice *slice, struct json_object *args, struct ferry_error *err)
{
	char resource[NAME_SIZE];
	int r = json_read_string(args, "resource", name_valid, resource, sizeof resource, err);

	if (r < 0)
		return r;
	r = drbd_watch_open(resource, &slice->watch, err);
	if (r < 0)
		return r;
	r = await_state(slice, has_ended, deadline_min(slice->deadline, SETTLE_TIMEOUT_MS), err);
	if (r == -ETIMEDOUT && drbd_is_verifying(&slice->state)) {
		error_clear(err);
		return error_fail(err, EBUSY, "another verification of %s is running", resource);
	}
	return r;
}

static int list_volumes(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(slice_clear) struct slice slice = { .deadline = deadline };
	struct json_object *volumes = json_add_array(reply, "volumes");
	g_autofree char *options = NULL;
	int r = open_resource(&slice, args, err);

	if (r < 0)
		return r;
	r = drbd_show(slice.state.resource, deadline, &options, err);
	if (r < 0)
		return r;
	if (!g_regex_match_simple("verify-alg\\s+\"[^\"]", options, 0, 0))
		return error_fail(err, ENOTSUP,
				  "DRBD resource %s has no verify-alg; add \"verify-alg crc32c;\" "
				  "to its net section on all nodes, and run on each: drbdadm "
				  "net-options %s",
				  slice.state.resource, slice.state.resource);
	json_add_u64(reply, "min_rate", proc_parse_field(options, "c-min-rate") * 1024);
	drbd_for_each_volume (volume, &slice.state) {
		struct json_object *obj = json_append_object(volumes);
		unsigned int block_size;
		uint64_t bytes;

		r = drbd_device_limits(volume->minor, &bytes, &block_size, err);
		if (r < 0)
			return r;
		json_add_int(obj, "number", volume->volume);
		json_add_u64(obj, "bytes", bytes);
	}
	return 0;
}

const struct node_op slice_op_list = { "verify-volumes", list_volumes };

/* Only without a stop sector does DRBD forget its position, where "drbdadm verify" would resume. */
static int start_verification(const struct slice *slice, const struct drbd_volume *volume,
			      int peer_id, struct ferry_error *err)
{
	g_autofree char *start = g_strdup_printf("--start=%" PRIu64 "s", slice->offset / SECTOR);
	g_autofree char *stop =
		g_strdup_printf("--stop=%" PRIu64 "s", (slice->offset + slice->bytes) / SECTOR);
	g_autofree char *minor = g_strdup_printf("%d", volume->minor);
	g_autofree char *number = g_strdup_printf("%d", volume->volume);
	g_autofree char *peer = g_strdup_printf("%d", peer_id);
	const char *end = slice->offset + slice->bytes >= slice->volume_bytes ? NULL : stop;
	const struct drbd_state *state;
	int r = drbd_watch_poll(slice->watch, &state, err);

	if (r == 0)
		r = require_role(state, err);
	if (r < 0)
		return r;
	if (drbd_module_major() < 9)
		return RUN(slice->deadline, NULL, err, drbd_setup_program(), "verify", minor, start,
			   end);
	return RUN(slice->deadline, NULL, err, drbd_setup_program(), "verify",
		   slice->state.resource, peer, number, start, end);
}

static int verify_with_peer(struct slice *slice, const struct drbd_volume *volume, int peer_id,
			    struct ferry_error *err)
{
	const struct ferry_deadline soon = deadline_min(slice->deadline, START_TIMEOUT_MS);
	int r;

	/* The peer refuses until it has noticed the end of the previous slice. */
	while ((r = start_verification(slice, volume, peer_id, err)) == -EIO &&
	       deadline_retry(soon, RETRY_MS))
		error_clear(err);
	if (r < 0)
		return r;
	r = await_state(slice, has_begun, slice->deadline, err);
	if (r < 0)
		return r;
	return await_state(slice, has_ended, slice->deadline, err);
}

static int verify_volume(struct slice *slice, const struct drbd_volume *volume,
			 struct ferry_error *err)
{
	const struct drbd_state before = slice->state;
	unsigned int block_size;
	int r = drbd_device_limits(volume->minor, &slice->volume_bytes, &block_size, err);

	if (r < 0)
		return r;
	drbd_for_each_peer (peer, &before)
		if (r == 0 && !drbd_peer_is_tiebreaker(peer))
			r = verify_with_peer(slice, volume, peer->node_id, err);
	return r;
}

static uint64_t count_differing_kib(const struct drbd_state *state)
{
	uint64_t most = 0;

	drbd_for_each_peer (peer, state)
		if (!drbd_peer_is_tiebreaker(peer))
			most = MAX(most, drbd_peer_out_of_sync_kib(peer));
	return most;
}

static int verify_slice(struct json_object *args, struct json_object *reply,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(slice_clear) struct slice slice = { .deadline = deadline };
	const int64_t began = now_ms();
	unsigned int number;
	int r;

	if (json_read_uint(args, "volume", INT_MAX, &number, err) < 0 ||
	    json_read_u64(args, "offset", INT64_MAX, &slice.offset, err) < 0 ||
	    json_read_u64(args, "bytes", INT64_MAX, &slice.bytes, err) < 0)
		return -EINVAL;
	r = open_resource(&slice, args, err);
	if (r < 0)
		return r;
	drbd_for_each_volume (found, &slice.state) {
		const struct drbd_volume volume = *found; /* the state changes with each event */

		if (volume.volume != (int)number)
			continue;
		r = verify_volume(&slice, &volume, err);
		json_add_int(reply, "elapsed_ms", now_ms() - began);
		json_add_u64(reply, "volume_bytes", slice.volume_bytes);
		json_add_u64(reply, "differing_kib", count_differing_kib(&slice.state));
		return r;
	}
	return error_fail(err, ENXIO, "DRBD resource %s has no volume %u", slice.state.resource,
			  number);
}

const struct node_op slice_op_verify = { "verify-slice", verify_slice };
