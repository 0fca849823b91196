/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces the logical volumes that the guest's node has lost while a conversion was unfinished.
 * DRBD does not start without them, and ferry repair needs a guest that Pacemaker manages.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/repair/ops.h"
#include "lib/admin/replica/lvm.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/migration_file.h"

#define POLL_MS 1000

/* Returns 1 if volume I is missing, else 0 or -errno. In place, it may have its original name. */
static int is_missing(const struct conversion *conv, unsigned int i, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	g_autofree char *lv = replica_lv(&conv->replica, i);
	g_autofree char *path = g_strconcat("/dev/", lv, NULL), *selection = NULL;
	const struct convert_disk *disk = &conv->disks[i];
	g_auto(GStrv) uuids = NULL;
	int r;

	if (access(path, F_OK) == 0)
		return 0;
	if (i >= conv->replica.nkept)
		return 1;
	selection = g_strdup_printf("lv_full_name=\"%s/%s\"", conv->replica.vg, disk->lv);
	r = lvm_report("lvs", "lv_uuid", selection, deadline, &uuids, err);
	if (r < 0)
		return r;
	return !uuids[0] || !convert_disk_has_uuid(disk, uuids[0]);
}

int find_missing_volumes(const struct conversion *conv, struct ferry_deadline deadline,
			 unsigned int *ret_volumes, GString *paths, struct ferry_error *err)
{
	*ret_volumes = 0;
	for (unsigned int i = 0; i < conv->replica.nvolumes; i++) {
		g_autofree char *lv = replica_lv(&conv->replica, i);
		const int r = is_missing(conv, i, deadline, err);

		if (r < 0)
			return r;
		if (r == 0)
			continue;
		g_string_append_printf(paths, "%s/dev/%s", *ret_volumes ? ", " : "", lv);
		*ret_volumes |= 1U << i;
	}
	return 0;
}

static bool is_complete(const struct drbd_state *state, unsigned int volumes)
{
	drbd_for_each_volume (volume, state)
		if (volume->volume < DRBD_MAX_VOLUMES &&
		    (volume->disk == DRBD_CONSISTENT || volume->disk == DRBD_UPTODATE))
			volumes &= ~(1U << volume->volume);
	return volumes == 0;
}

/* The history that a peer keeps for the guest's node, which has the ID 0; or "". */
static const char *get_history(struct json_object *facts, const struct drbd_state *state)
{
	struct json_object *histories = json_object_object_get(facts, "histories");
	const struct drbd_peer *peer = drbd_find_peer(state, 0);

	return peer ? json_get_string(histories, peer->name) : "";
}

/*
 * Describe PEER's replica in ARGS, for repair_op_volumes. Returns 1, -errno, or 0 if it has no
 * complete copy of the VOLUMES.
 */
static int describe_source(const struct conversion *conv, const char *peer, unsigned int volumes,
			   struct json_object *args, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	json_auto struct json_object *question = JSON_STRINGS({ "resource", conv->resource });

	/* It has a history only once it misses this node, which can take longer than a reboot. */
	do {
		json_auto struct json_object *facts = NULL;
		struct drbd_state state;
		const char *events;
		int r = node_call(peer, &repair_op_inspect, question, deadline, &facts, err);

		if (r < 0)
			return r;
		events = json_get_string(facts, "events");
		drbd_state_init(&state, conv->resource);
		r = drbd_state_feed_lines(&state, events, strlen(events), err);
		if (r < 0 || !is_complete(&state, volumes))
			return r;
		if (!get_history(facts, &state)[0])
			continue;
		json_add_string(args, "history", get_history(facts, &state));
		json_add(args, "volumes",
			 json_object_get(json_object_object_get(facts, "volumes")));
		return 1;
	} while (deadline_retry(deadline, POLL_MS));
	return error_fail(err, ETIMEDOUT, "DRBD on %s has not noticed that it is down here", peer);
}

/* Likewise, but 0 also if metadata on this node shows missed writes, or cannot be read. */
static int try_source(const struct conversion *conv, const char *peer, unsigned int volumes,
		      struct json_object *args, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	json_auto struct json_object *plan = NULL;
	int r = describe_source(conv, peer, volumes, args, deadline, err);

	if (r <= 0)
		return r;
	r = node_call(NULL, &repair_op_volumes, args, deadline, &plan, err);
	return r < 0 ? r : !json_get_bool(plan, "diverged") && !json_get_bool(plan, "unreadable");
}

static int ask_for_confirmation(const struct conversion *conv, struct ferry_error *err)
{
	g_autofree char *step = NULL;

	if (statefile_exists(&vm_cross_record, conv->domain))
		step = g_strdup_printf("run on %s: ferry recover %s", conv->node, conv->domain);
	return error_fail(err, ECANCELED,
			  "if that was deleted by mistake, use vgcfgrestore; to go on with the "
			  "data that a peer had when DRBD was last connected, %s --recreate",
			  step ? step : "add");
}

int create_volumes_again(const struct conversion *conv, unsigned int volumes, bool confirmed,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *config = replica_format_config(&conv->replica, drbd_module_major());
	json_auto struct json_object *args =
		JSON_STRINGS({ "resource", conv->resource }, { "id", conv->replica.id },
			     { "snapshot", config });
	int r = 0;

	json_add_bool(args, "id_is_unique", true);
	json_add_bool(args, "for_convert", true);
	json_add_int(args, "skipped_volumes", ~volumes);
	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		r = try_source(conv, conv->peers[i], volumes, args, deadline, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_fail(err, ENODATA,
				  "no peer has a complete and current copy; see \"If a disk "
				  "fails\" in doc/howto/convert.md");
	/* The metadata need not show that the peer has missed writes to a volume that is gone. */
	if (!confirmed)
		return ask_for_confirmation(conv, err);
	json_add_bool(args, "apply", true);
	return node_call(NULL, &repair_op_volumes, args, deadline, NULL, err);
}
