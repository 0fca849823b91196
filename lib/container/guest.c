/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A container as a guest of the ownership protocol: dumping, restoring and adopting it. */
#include "lib/container/guest.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/cluster/cluster.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/name.h"
#include "lib/container/network.h"
#include "lib/container/shares.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/run.h"

/* A third of the time, up to a limit, is reserved for what follows a restore that hangs. */
#define RESTORE_SHARE 3
#define RESTORE_RESERVE_MAX_MS 120000

#define SIDECAR_TIMEOUT_MS 3000

/* The last run of another container of this name that has been dealt with */
static const struct statefile namesake_file = { STATEFILE_LIB "/namesake", ".run", name_valid };
/*
 * Exists while a revocation is pending. It has the nonce of the epoch that must end, or is empty if
 * that is unknown.
 */
static const struct statefile revoke_file = { STATEFILE_LIB "/namesake", ".due", name_valid };

struct owner_store container_owner_store(struct container *ct)
{
	return (struct owner_store){
		.backend = &owner_backend_shared,
		.resource = ct->opts->instance ? ct->opts->instance : ct->opts->name,
		.node = ct->opts->node,
		.deadline = ct->deadline,
		.shared = &ct->shared,
		.epoch_base = (uint64_t)wall_ms() / 1000,
	};
}

static int make_empty_dir(const char *dir, struct ferry_error *err)
{
	int r = io_remove_tree(dir);

	if (r == 0)
		r = io_make_dirs(dir, 0700);
	return file_error(dir, r, err);
}

/* Delete CRIU's LOG, so that it cannot be taken for that of the next dump or restore. */
static void remove_log(const struct container *ct, const char *log)
{
	g_autofree char *path = g_build_filename(ct->info.criu_dir, log, NULL);

	if (ct->info.criu_dir[0])
		unlink(path);
}

static int set_meta(const struct owner_guest *guest, const struct run_meta *meta,
		    struct ferry_error *err)
{
	struct container *ct = guest->opaque;

	ct->state.meta = *meta;
	if (meta->state == RUN_META_RUNNING)
		g_strlcpy(ct->state.store, ct->shared.file[0] ? ct->opts->store : "",
			  sizeof ct->state.store);
	return container_write_state(ct, err);
}

int container_pre_dump(struct container *ct, struct ferry_error *err)
{
	int r = make_empty_dir(ct->pre_dump_dir, err);

	if (r < 0)
		return r;
	remove_log(ct, CRIU_DUMP_LOG);
	r = ct->driver->pre_dump(ct, err);
	if (r < 0) {
		criu_explain(ct->info.criu_dir, CRIU_DUMP_LOG, err);
		io_remove_tree(ct->pre_dump_dir);
		return r;
	}
	trace_event("pre-dumped", "%s", ct->opts->name);
	return 0;
}

int container_dump(struct container *ct, struct ferry_error *err)
{
	int r = make_empty_dir(ct->dump_dir, err);

	if (r < 0)
		return r;
	remove_log(ct, CRIU_DUMP_LOG);
	ct->state.dumping = true;
	r = container_write_state(ct, err);
	if (r < 0)
		return r;
	trace_event("dump-begin", "%s", ct->opts->name);
	r = ct->driver->dump(ct, err);
	/*
	 * A CRIU that has timed out may have left the network locked, so the container counts as
	 * failed. With on_full=fail, its health check decides that.
	 */
	if (r == -ETIMEDOUT && !ct->opts->full_fails)
		container_set_failed(ct, true);
	if (r < 0) {
		criu_explain(ct->info.criu_dir, CRIU_DUMP_LOG, err);
		return r;
	}
	ct->state.dumped = true;
	ct->state.dumping = false;
	ct->state.pid = 0;
	r = container_write_state(ct, err);
	if (r < 0)
		return r;
	trace_event("dumped", "%s", ct->opts->name);
	return container_destroy(ct, err);
}

static int dump(const struct owner_guest *guest, struct ferry_error *err)
{
	return container_dump(guest->opaque, err);
}

/* Record the running container, and keep podman from starting it by itself. */
static void take_control(struct container *ct)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (podman_disable_restart(ct, &err) < 0)
		log_warning("%s: %s; podman may start it after a crash, so restart the "
			    "resource with stop_mode=shutdown",
			    ct->opts->name, err.text);
	container_note_process(ct);
}

int container_settle_restore(struct container *ct, struct ferry_error *err)
{
	int r = container_refresh(ct, err), written;

	if (r == 0)
		r = criu_terminate(ct->info.criu_dir, deadline_in(0), ct->deadline, err);
	if (r == 0 && container_is_active(ct))
		r = container_refresh(ct, err);
	ct->state.restore_failed = r < 0;
	ct->state.dumped = r == 0 && !ct->info.is_partial &&
			   criu_restore_progress(ct->info.criu_dir) != CRIU_MAY_HAVE_RESUMED;
	written = container_write_state(ct, err);
	return written < 0 ? written : r;
}

/*
 * Clean up after the runtime has reported a failed restore. Returns 0 if the container runs
 * nevertheless, and -ENOEXEC if CRIU has tried and failed. Any other failure gives -EIO, because
 * -ENOEXEC allows the caller to discard the dump.
 */
static int restore_failed(struct container *ct, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	enum criu_progress progress;

	if (container_settle_restore(ct, &cause) < 0) {
		log_warning("%s: %s", ct->opts->name, cause.text);
		return -EIO;
	}
	if (container_is_active(ct) && criu_has_restored(ct->info.criu_dir)) {
		log_warning("%s: %s; it runs nevertheless", ct->opts->name, err->text);
		return error_ignore(err);
	}
	criu_explain(ct->info.criu_dir, CRIU_RESTORE_LOG, err);
	progress = criu_restore_progress(ct->info.criu_dir);
	if (container_destroy(ct, &cause) < 0) {
		log_warning("%s: %s", ct->opts->name, cause.text);
		return -EIO;
	}
	return progress == CRIU_NOT_STARTED ? -EIO : -ENOEXEC;
}

int container_restore(struct container *ct, struct ferry_error *err)
{
	const struct ferry_deadline deadline = ct->deadline;
	int r;

	remove_log(ct, CRIU_RESTORE_LOG);
	/* Mark the dump as used before CRIU runs, so that it is never restored twice. */
	ct->state.dumped = false;
	ct->state.restored = true;
	ct->state.format.written_ms = 0; /* CRIU creates files, even if it fails */
	r = container_write_state(ct, err);
	if (r < 0)
		return r;

	trace_event("restore-begin", "%s", ct->opts->name);
	ct->deadline = deadline_reserve(deadline, RESTORE_SHARE, RESTORE_RESERVE_MAX_MS);
	r = ct->driver->restore(ct, err);
	ct->deadline = deadline;
	if (r < 0)
		r = restore_failed(ct, err);
	if (r < 0)
		return error_wrap(err, r, "cannot restore");
	log_info("%s: restored", ct->opts->name);
	trace_event("restored", "%s", ct->opts->name);
	return 0;
}

/*
 * Restore the container from the runtime's own images, after their export has failed. Like any
 * dump, they count as used unless CRIU's log proves that nothing has run from them.
 */
static int undo_dump(struct container *ct, struct ferry_error *err)
{
	const struct ferry_deadline deadline = ct->deadline;
	int r;

	remove_log(ct, CRIU_RESTORE_LOG);
	ct->state.dumping = false;
	ct->state.restored = false; /* its volumes are in no dump */
	r = container_write_state(ct, err);
	ct->deadline = deadline_reserve(deadline, RESTORE_SHARE, RESTORE_RESERVE_MAX_MS);
	if (r == 0)
		r = ct->driver->undo_dump(ct, err);
	ct->deadline = deadline;
	if (r == 0) {
		container_set_failed(ct, false); /* the export has failed, not CRIU */
		return 0;
	}
	if (criu_terminate(ct->info.criu_dir, deadline_in(0), deadline, NULL) == 0 &&
	    criu_restore_progress(ct->info.criu_dir) != CRIU_MAY_HAVE_RESUMED) {
		ct->state.dumping = true;
		container_write_state(ct, NULL);
	}
	criu_explain(ct->info.criu_dir, CRIU_RESTORE_LOG, err);
	return error_wrap(err, r, "cannot restore it after the failed export");
}

static int restore_or_start(const struct owner_guest *guest, struct ferry_error *err)
{
	struct container *ct = guest->opaque;
	const bool from_dump = ct->state.dumped;
	int r;

	if (from_dump)
		r = container_restore(ct, err);
	else if (ct->state.dumping)
		r = undo_dump(ct, err);
	else
		r = ct->driver->start(ct, err);
	if (r < 0)
		return r;
	r = container_refresh(ct, err);
	if (r < 0)
		return r;
	network_finish_restore(ct);
	take_control(ct);
	if (ct->driver->remove_images)
		ct->driver->remove_images(ct);
	if (from_dump && ct->driver->release_volumes && container_flush_volumes(ct, NULL) == 0)
		ct->driver->release_volumes(ct);
	return 0;
}

int container_discard_dump(struct container *ct, struct ferry_error *err)
{
	int r;

	ct->state.dumped = false;
	ct->state.meta = (struct run_meta){ .state = RUN_META_RESERVED };
	r = container_write_state(ct, err);
	if (r == 0)
		io_remove_tree(ct->staging);
	return r;
}

static int discard(const struct owner_guest *guest, struct ferry_error *err)
{
	return container_discard_dump(guest->opaque, err);
}

static int create(const struct container *ct, struct ferry_error *err)
{
	const int r = ct->driver->create(ct, err);

	if (r < 0)
		return r;
	return shares_check_mounted(ct, err);
}

static int reserve(struct owner_guest *guest, struct ferry_error *err)
{
	const struct container *ct = guest->opaque;

	guest->meta = ct->state.meta;
	return create(ct, err);
}

static struct owner_guest get_guest(struct container *ct)
{
	static const struct owner_guest_ops ops = {
		.set_meta = set_meta,
		.resume = restore_or_start,
		.suspend = dump,
		.destroy = discard,
		.recreate = reserve,
		.discard_command = DISCARD_COMMAND,
	};

	return (struct owner_guest){
		.ops = &ops,
		.opaque = ct,
		.name = ct->opts->name,
		.uuid = ct->uuid,
		.state_name = container_is_active(ct) ? "running" : "dumped",
		.meta = ct->state.meta,
		.running = container_is_active(ct),
	};
}

int container_adopt(struct container *ct, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	struct owner_guest guest;
	int r;

	/*
	 * The container was started by hand, or an action was interrupted, perhaps during a
	 * restore.
	 */
	if (ct->state.meta.state != RUN_META_RUNNING) {
		ct->state.meta = (struct run_meta){ .state = RUN_META_NONE };
		network_finish_restore(ct);
	}
	if (ct->state.pid && !container_has_process(ct, ct->info.pid))
		ct->state.restored = false;
	ct->state.dumped = false;
	ct->state.dumping = false;
	take_control(ct);
	r = container_write_state(ct, err);
	if (r == 0)
		r = container_claim_store(ct, err);
	if (r < 0)
		return r;
	shares_note_drbd(ct);
	guest = get_guest(ct);
	r = owner_register(&store, &guest, err);
	if (r == 0)
		statefile_remove(&revoke_file, ct->opts->name, NULL);
	return r;
}

int64_t container_revocation_due(const struct container *ct)
{
	g_autofree char *path = statefile_path(&revoke_file, ct->opts->name, NULL);
	struct stat st;

	return path && stat(path, &st) == 0 ? st.st_mtime * INT64_C(1000) : 0;
}

/* Whether NODE is known to be another member of the cluster, and to have this resource. */
static bool runs_elsewhere(const struct container *ct, const char *node)
{
	struct cluster_membership members;
	g_autofree char *out = NULL;

	return ct->opts->instance && strcmp(node, ct->opts->node) != 0 &&
	       cluster_get_membership(ct->deadline, &members, NULL) == 0 &&
	       cluster_has_node(&members, node) &&
	       RUN(ct->deadline, &out, NULL, "crm_resource", "--locate", "--quiet", "--resource",
		   ct->opts->instance) == 0 &&
	       strcmp(g_strchomp(out), node) == 0;
}

int container_revoke_memory(struct container *ct, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const struct owner_guest guest = get_guest(ct);
	struct owner_record owner;
	bool found = false;
	int r = store.backend->read(&store, &guest.meta, &found, &owner, err);

	if (r == 0)
		r = container_check_not_elsewhere(ct, found ? &owner : NULL, err);
	if (r < 0 || !found)
		return r;
	/* The record does not mention the dump of a migration, or of a stop without quorum. */
	r = owner_invalidate(&store, &guest, err);
	return r < 0 ? r : 1;
}

int container_note_namesake(struct container *ct, bool stopped, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const struct owner_guest guest = get_guest(ct);
	bool found = false, is_new = guest.running || ct->info.name_taken || ct->info.ran_outside;
	g_autofree char *noted = NULL;
	struct owner_record owner;
	int r;

	/* A run that has ended counts only once. */
	if (statefile_read(&namesake_file, ct->opts->name, &noted, NULL, NULL) == 0 && noted[0] &&
	    strcmp(noted, ct->info.last_run) == 0)
		is_new = false;
	if (!is_new && !container_revocation_due(ct))
		return 0;
	r = container_claim_store(ct, err);
	/* Note the revocation as pending first, unless the store is another cluster's (-EEXIST). */
	if (r != -EEXIST && is_new)
		statefile_write(&revoke_file, ct->opts->name, "", NULL);
	if (r < 0)
		return r;
	r = store.backend->read(&store, &guest.meta, &found, &owner, err);
	/* If the epoch that had to end is over, nothing is left to revoke. */
	if (r == 0 && found && !is_new && owner.nonce[0] &&
	    container_file_differs(&revoke_file, ct, owner.nonce))
		return statefile_remove(&revoke_file, ct->opts->name, err);
	if (r == 0 && stopped)
		r = owner_invalidate(&store, &guest, err);
	else if (r == 0)
		r = owner_revoke_saved(&store, &guest, err);
	if (r < 0) {
		/* The CIB cannot be changed, so only the sidecar file can tell the other nodes. */
		owner_shared_advance_file(&ct->shared, deadline_in(SIDECAR_TIMEOUT_MS));
		owner_shared_set_caching(&ct->shared, false);
		return r;
	}
	/*
	 * The revocation stays pending if the epoch may have ended with a checkpoint that could not
	 * be added to the owner record.
	 */
	if (!found || stopped || owner.saved || runs_elsewhere(ct, owner.node))
		statefile_remove(&revoke_file, ct->opts->name, NULL);
	else if (is_new)
		statefile_write(&revoke_file, ct->opts->name, owner.nonce, NULL);
	if (ct->info.last_run[0])
		statefile_write(&namesake_file, ct->opts->name, ct->info.last_run, NULL);
	return 0;
}

int container_hold(struct container *ct, bool incremental, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const struct owner_guest guest = get_guest(ct);
	struct dump_format *format = &ct->state.format;

	if (guest.running) {
		format->incremental = incremental;
		format->tcp_established = ct->info.address_moves;
		memcpy(format->apparmor_profile, ct->info.apparmor_profile, NAME_SIZE);
	}
	return owner_hold(&store, &guest, err);
}

int container_resume(struct container *ct, bool no_boot, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const bool held = ct->state.dumped || ct->state.dumping;
	const struct owner_policy policy = {
		.stale_fails = no_boot,
		.restored_from = held ? ct->opts->store : NULL,
	};
	struct owner_guest guest;
	int r = container_check_name(ct, err);

	if (r == 0 && held)
		r = container_check_writes(ct, err);
	if (r < 0)
		return r;
	/*
	 * Create the container before the claim, so that the checkpoint stays valid if this node
	 * cannot run it.
	 */
	if (!held && !container_is_active(ct)) {
		ct->state.meta = (struct run_meta){ .state = RUN_META_RESERVED };
		r = container_write_state(ct, err);
		if (r == 0)
			r = create(ct, err);
		if (r < 0)
			return r;
	}
	shares_note_drbd(ct);
	guest = get_guest(ct);
	r = owner_resume(&store, &guest, &policy, NULL, err);
	if (r == 0)
		io_remove_tree(ct->staging);
	return r;
}
