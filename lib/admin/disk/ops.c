/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a change of a disk does on one node. See doc/design/disks.md for the order. */
#include "lib/admin/disk/ops.h"

#include <errno.h>

#include "lib/admin/disk/change.h"
#include "lib/admin/disk/ops_priv.h"
#include "lib/admin/job/job.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/gate/exclusion.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/resource/migration_file.h"

/* A step of a killed command may still be running. */
static const struct statefile step_lock = { STATEFILE_LOCK, ".disk", name_valid };

static void add_problem(struct drbd_state *state, struct json_object *journal,
			struct json_object *reply)
{
	const int64_t action = json_get_number(journal, "action");
	char text[256] = "";

	if (journal &&
	    (action == DISK_REMOVE || (action == DISK_ADD && !json_get_bool(journal, "committed"))))
		step_forget_volume(state, (int)json_get_number(journal, "volume"));
	if (!state->exists)
		strcpy(text, "the resource is down");
	else if (drbd_is_verifying(state))
		strcpy(text, "the replicas are being compared");
	else
		drbd_redundancy_text(state, text, sizeof text);
	json_add_string(reply, "problem", text);
}

static int add_volumes(const struct drbd_conf *conf, struct json_object *volumes,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	for (unsigned int i = 0; i < conf->nvolumes && !conf->is_tiebreaker; i++) {
		g_autofree char *number = g_strdup_printf("%d", conf->volumes[i]);
		struct json_object *volume = json_add_object(volumes, number);
		struct lvm_volume lv;
		uint64_t available;
		const int r = lvm_find_volume(conf->disks[i], deadline, &lv, err);

		if (r < 0)
			return r;
		json_add_u64(volume, "bytes", step_device_bytes(conf->minors[i]));
		json_add_string(volume, "path", conf->disks[i]);
		json_add_string(volume, "vg", lv.vg);
		json_add_string(volume, "pool", lv.pool);
		json_add_bool(volume, "is_ours", lv.is_ours);
		json_add_bool(volume, "sparse",
			      lv.pool[0] && lvm_check_pool(lv.vg, lv.pool, deadline, &available,
							   NULL) == 0);
	}
	return 0;
}

static int inspect(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *resource = json_get_string(args, "resource");
	/* This also validates the name. */
	ferry_autoclose int lock = statefile_lock(&step_lock, resource, LOCK_SH, deadline, err);
	struct json_object *hosts = json_add_array(reply, "hosts"), *journal = NULL;
	struct drbd_state state;
	struct drbd_conf conf;
	int r = lock < 0 ? lock : drbd_files_read(resource, deadline, &conf, err);

	if (r == 0)
		r = drbd_get_state(resource, deadline, &state, err);
	if (r < 0)
		return r;
	r = job_read_journal(&vm_disk_journal, json_get_string(args, "name"), &journal, err);
	if (r < 0 && r != -ENOENT)
		return r;
	json_add(reply, "journal", journal);
	json_add_string(reply, "host", g_get_host_name());
	json_add_int(reply, "drbd", drbd_module_major());
	json_add_bool(reply, "primary", state.role == DRBD_PRIMARY);
	array_for_each (host, conf.hosts, conf.nhosts)
		json_append(hosts, json_object_new_string(*host));
	array_for_each (host, conf.tiebreakers, conf.ntiebreakers)
		json_append(hosts, json_object_new_string(*host));
	add_problem(&state, journal, reply);
	return add_volumes(&conf, json_add_object(reply, "volumes"), deadline, err);
}

const struct node_op disk_op_inspect = { "disk-inspect", inspect };

static int write_journal(struct step_context *ctx, struct ferry_error *err)
{
	json_auto struct json_object *obj = disk_change_to_json(&ctx->change);

	return job_write_journal(&vm_disk_journal, ctx->change.domain, obj, err);
}

static int delete_journal(struct step_context *ctx, struct ferry_error *err)
{
	return statefile_remove(&vm_disk_journal, ctx->change.domain, err);
}

static int check(struct step_context *ctx, struct ferry_error *err)
{
	const int r =
		step_check_edit(ctx, ctx->change.action == DISK_REMOVE ? 0 : ctx->wanted, err);
	const struct disk_place *place;

	if (r < 0 || ctx->conf.is_tiebreaker || ctx->change.action == DISK_REMOVE)
		return r;
	if (ctx->change.action == DISK_GROW)
		return step_extend_devices(ctx, false, err);
	place = step_find_place(ctx, err);
	if (!place)
		return -ENXIO;
	return step_check_space(ctx, place->vg, place->pool,
				replica_size_with_metadata(ctx->wanted), err);
}

static const struct node_step common_steps[] = {
	{ "check", .run = check },
	{ "journal", .run = write_journal },
	{ "end", .run = delete_journal },
	{ 0 },
};

static const struct node_step *find_step(const char *name)
{
	static const struct node_step *const tables[] = { common_steps, disk_volume_steps,
							  disk_grow_steps, disk_connection_steps,
							  disk_guest_steps };

	array_for_each (table, tables, G_N_ELEMENTS(tables))
		for (const struct node_step *step = *table; step->name; step++)
			if (g_str_equal(step->name, name))
				return step;
	return NULL;
}

static int run_atomic(struct step_context *ctx, struct ferry_error *err)
{
	const struct disk_change *change = &ctx->change;
	json_auto struct json_object *args = disk_change_to_json(change);
	g_autofree char *recovery = node_format_request(&disk_op_recover, args);
	volumes_autounlock int lock = volumes_lock(change->resource, ctx->deadline, err);
	int r = lock < 0 ? lock : step_refresh(ctx, err);

	/* A handoff changes roles and gates outside the agents' actions. */
	if (r == 0)
		r = step_require_idle(ctx, err);
	if (r == 0)
		r = volumes_begin_change(change->resource, (int)change->volume, recovery, err);
	if (r < 0)
		return r;
	r = ctx->step->run(ctx, err);
	call_or_warn(volumes_end_change, change->resource);
	return r;
}

/* For detach_run(), or with a NULL SELF. */
static int run_locked(void *arg, struct detached *self, struct ferry_error *err)
{
	struct step_context *ctx = arg;
	ferry_autoclose int lock =
		statefile_lock(&step_lock, ctx->change.resource, LOCK_EX, ctx->deadline, err);
	int r;

	if (lock < 0)
		return lock;
	if (ctx->step->is_atomic)
		return run_atomic(ctx, err);
	r = step_refresh(ctx, err);
	if (r < 0)
		return r;
	return ctx->step->run(ctx, err);
}

static int run_step(struct json_object *args, struct json_object *reply,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct step_context ctx = { .args = args, .reply = reply, .deadline = deadline };
	const int r = disk_change_from_json(args, &ctx.change, err);

	if (r < 0)
		return r;
	ctx.step = find_step(json_get_string(args, "step"));
	if (!ctx.step)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid step");
	return ctx.step->is_atomic ? detach_run(run_locked, &ctx, err)
				   : run_locked(&ctx, NULL, err);
}

const struct node_op disk_op_step = { "disk-step", run_step };

/* Remove a volume that was half added or removed, or finish extending the gates. */
static int recover_volume(struct step_context *ctx, struct ferry_error *err)
{
	const struct disk_change *change = &ctx->change;
	json_auto struct json_object *journal = NULL;
	int r = job_read_journal(&vm_disk_journal, change->domain, &journal, err);

	if (r == -ENOENT)
		return error_ignore(err);
	if (r == 0)
		r = step_refresh(ctx, err);
	if (r < 0 || !g_str_equal(json_get_string(journal, "id"), change->id))
		return r;
	if (change->action == DISK_GROW) {
		r = step_require_idle(ctx, err);
		return r < 0 ? r : find_step("gates")->run(ctx, err);
	}
	/* Unless the nodes may be uneven, each has the whole volume. */
	if (!json_get_bool(journal, "uneven"))
		return 0;
	/* Only the journal proves that the volume is not yet the guest's, or no longer. */
	if (json_get_bool(journal, "committed") != (change->action == DISK_REMOVE))
		return 0;
	return find_step("detach")->run(ctx, err);
}

/* The lock of the volumes excludes the atomic steps. An agent cannot wait for the others. */
static int recover_locked(void *arg, struct detached *self, struct ferry_error *err)
{
	struct step_context *ctx = arg;
	const char *resource = ctx->change.resource;
	volumes_autounlock int lock = -1;
	int r;

	do {
		error_clear(err);
		lock = volumes_lock(resource, deadline_in(0), err);
		/* Another action or a continued command may have been faster. */
		if (volumes_find_changing(resource) != (int)ctx->change.volume)
			return error_ignore(err);
	} while (lock == -EBUSY && deadline_retry(ctx->deadline, STEP_POLL_MS));
	r = lock < 0 ? lock : recover_volume(ctx, err);
	if (r < 0)
		return r;
	return volumes_end_change(resource, err);
}

static int recover(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct step_context ctx = { .args = args, .reply = reply, .deadline = deadline };
	const int r = disk_change_from_json(args, &ctx.change, err);

	if (r < 0)
		return r;
	return detach_run(recover_locked, &ctx, err);
}

const struct node_op disk_op_recover = { "disk-recover", recover };
