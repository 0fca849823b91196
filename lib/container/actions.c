/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:container. */
#include "lib/container/actions.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store_dir.h"
#include "lib/cluster/history.h"
#include "lib/container/checkpoint.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/fingerprint.h"
#include "lib/container/guest.h"
#include "lib/container/name.h"
#include "lib/container/shares.h"
#include "lib/container/volumes.h"
#include "lib/util/bounded.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define HISTORY_TIMEOUT_MS 5000
#define HEALTH_POLL_MS 1000

/* Matches the errors of crun and runc for a program that the container does not have. */
#define NO_PROGRAM_PATTERN "executable file .*not found|unable to start .*exec: .*no such file"

/* Of the remaining time, 1/SHARE and at most MAX_MS is reserved for what follows a step. */
#define SAVE_SHARE 3 /* resuming the container, and shutting it down */
#define SAVE_MAX_MS 120000
#define ROLLBACK_SHARE 3 /* shutting it down */
#define SHUTDOWN_SHARE 4 /* destroying it */
#define SHUTDOWN_MAX_MS 30000
#define REPORT_SHARE 10 /* saying what has timed out */
#define REPORT_MAX_MS 2000

/* How long CRIU may go on after the action that ran it was interrupted */
#define ORPHAN_GRACE_MS 30000

static const struct statefile lock_file = { STATEFILE_LOCK, ".container", name_valid };

/* Whether the container's memory is, or may be, in a dump on this node instead of running. */
static bool is_held(const struct container *ct)
{
	return !container_is_active(ct) &&
	       (ct->state.dumped || ct->state.restore_failed || container_is_unexported(ct));
}

/* ---- health ---- */

/*
 * Run monitor_cmd and the container's own health check. If STARTING, the health check must pass;
 * otherwise it may fail as often as its retries allow. Returns -ENOEXEC if the program of
 * monitor_cmd does not exist, which says nothing about the container's health.
 */
static int check_health(struct container *ct, bool starting, struct ferry_error *err)
{
	g_auto(GStrv) command = command_split(ct->opts->monitor_cmd);
	int r = 0;

	if (command[0])
		r = ct->driver->exec(ct, (const char *const *)command, err);
	if (r == -EIO && g_regex_match_simple(NO_PROGRAM_PATTERN, err->text, G_REGEX_RAW, 0)) {
		error_clear(err);
		return error_set(err, OCF_DEGRADED, ENOEXEC,
				 "monitor_cmd='%s': the container has no such program",
				 ct->opts->monitor_cmd);
	}
	if (r < 0)
		return error_wrap(err, r, "monitor_cmd");
	if (!ct->state.has_healthcheck)
		return 0;
	r = ct->driver->healthcheck(ct, err);
	if (r == -EIO && !starting && container_refresh(ct, NULL) == 0 &&
	    ct->info.status == CONTAINER_RUNNING && !ct->info.unhealthy)
		return error_ignore(err);
	return error_wrap(err, r, "health check");
}

static int wait_healthy(struct container *ct, struct ferry_error *err)
{
	struct ferry_error last = FERRY_ERROR_INIT;

	while (container_has_process(ct, ct->state.pid)) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r = check_health(ct, true, &cause);

		container_set_failed(ct, r < 0 && r != -ENOEXEC);
		if (r == -ENOEXEC)
			log_warning("%s: %s", ct->opts->name, cause.text);
		if (r == 0 || r == -ENOEXEC)
			return 0;
		/*
		 * The last attempt may just run out of time, so prefer the cause of an earlier one.
		 */
		if (r != -ETIMEDOUT || !last.code)
			last = cause;
		if (!deadline_retry(ct->deadline, HEALTH_POLL_MS))
			return error_fail(err, ETIMEDOUT, "not healthy in time: %s", last.text);
	}
	return error_fail(err, ESRCH,
			  "exited right after its start; see its output in the system log");
}

/*
 * Begin an epoch for a running container that has none, for example because it was started by hand.
 * That makes its old checkpoint stale. The caller holds the lock.
 */
static void adopt_or_warn(struct container *ct)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const struct ferry_deadline deadline = ct->deadline;

	ct->deadline = deadline_half(deadline);
	if (ct->state.meta.state != RUN_META_RUNNING && container_adopt(ct, &err) < 0)
		log_warning("%s: cannot begin a new epoch: %s", ct->opts->name, err.text);
	ct->deadline = deadline;
}

/*
 * Let the monitor adopt or clean up a container that has no state file. Pacemaker does not start a
 * container that a probe has found running, nor stop one after its node has crashed.
 */
static void handle_missing_state(struct container *ct)
{
	ferry_autoclose int lock =
		statefile_lock(&lock_file, ct->opts->name, LOCK_EX, deadline_in(0), NULL);

	if (lock < 0 || container_read_state(ct, NULL) < 0 || ct->state.meta.state != RUN_META_NONE)
		return;
	if (!container_is_active(ct))
		io_remove_tree(ct->staging);
	else if (!ct->opts->probe)
		adopt_or_warn(ct);
	if (container_is_active(ct) && !ct->opts->probe)
		shares_remember(ct);
	/* A stop without quorum could not add its checkpoint to the owner record. */
	if (ct->opts->probe && !container_is_active(ct))
		container_record_checkpoint(ct);
}

/*
 * Whether a container of this name has run outside Ferry's control, and may have changed the data
 * since the checkpoint was made.
 */
static bool may_have_run_outside(struct container *ct)
{
	const struct container_info *info = &ct->info;
	const int64_t due_ms = container_revocation_due(ct);

	if (container_is_active(ct) && (ct->state.meta.state == RUN_META_NONE || ct->state.dumped))
		return true;
	if (due_ms && !container_predates_checkpoint(ct, due_ms))
		return true;
	return (info->name_taken || info->ran_outside) && info->may_have_written &&
	       !container_predates_checkpoint(ct, info->finished_ms);
}

/*
 * Fail if another container has the name. Make the checkpoint stale first, if necessary: the error
 * advises to remove that container, and afterwards nothing would show that it has run.
 */
static int check_namesake(struct container *ct, bool starting, struct ferry_error *err)
{
	const struct ferry_deadline deadline = ct->deadline;
	int r = 0;

	ct->deadline = deadline_half(deadline);
	if (may_have_run_outside(ct))
		r = container_note_namesake(ct, starting || container_has_checkpoint(ct), err);
	ct->deadline = deadline;
	if (r < 0)
		return r;
	return container_check_name(ct, err);
}

static int monitor(struct container *ct, int *ret_code, struct ferry_error *err)
{
	struct ferry_error taken = FERRY_ERROR_INIT;
	int r;

	/* While the recorded process is alive, there is no need to ask the runtime. */
	if (ct->state.meta.state != RUN_META_RUNNING || !container_has_process(ct, ct->state.pid)) {
		r = container_refresh(ct, err);
		if (r < 0)
			return r;
		if (check_namesake(ct, false, &taken) < 0)
			log_warning("%s: %s", ct->opts->name, taken.text);
		if (ct->state.meta.state == RUN_META_NONE)
			handle_missing_state(ct);
		if (is_held(ct))
			return error_fail(err, EINPROGRESS,
					  "dumped by an action that has failed; a stop saves it");
		if (!container_is_active(ct)) {
			if (ct->state.meta.state == RUN_META_RUNNING)
				log_warning("%s: has exited; its output is in the system log",
					    ct->opts->name);
			*ret_code = OCF_NOT_RUNNING;
			return 0;
		}
		ct->state.has_healthcheck = ct->info.has_healthcheck;
	}

	r = check_health(ct, false, err);
	if (r == -EIO && container_refresh(ct, NULL) == 0 && ct->info.status == CONTAINER_PAUSED) {
		error_clear(err);
		error_set(err, OCF_DEGRADED, 0, "%s: paused, so its health is unknown",
			  ct->opts->name);
		r = -ENOEXEC;
	}
	if (r == -ENOSPC) {
		error_clear(err);
		error_set(err, OCF_DEGRADED, 0,
			  "%s: podman's disk is full, so its health is unknown", ct->opts->name);
		r = -ENOEXEC;
	}
	if (r == -ENOEXEC) {
		*ret_code = OCF_DEGRADED;
		return 0;
	}
	container_set_failed(ct, r < 0);
	if (r == 0)
		history_monitor(ct->opts->instance, ct->opts->probe, ct->deadline);
	return r;
}

int container_monitor(const struct container_opts *opts, int *ret_code, struct ferry_error *err)
{
	struct container ct;
	int r = container_init(&ct, opts, err);

	ct.is_monitoring = true;
	if (opts->probe)
		volumes_note_probe(&ct);
	if (r == 0)
		r = container_check_resource(&ct, false, err);
	/* The container belongs to another resource of the same name. */
	if (r == -EEXIST) {
		error_clear(err);
		*ret_code = OCF_NOT_RUNNING;
		return 0;
	}
	if (r == 0)
		r = monitor(&ct, ret_code, err);
	return error_wrap(err, r, "%s", opts->name);
}

/* ---- start and migrate_from ---- */

static int make_directories(const struct container_opts *opts, struct ferry_error *err)
{
	g_auto(GStrv) dirs = g_strsplit(opts->mount_points ? opts->mount_points : "", ",", 0);
	ferry_autoclose int store = -1;

	for (char **dir = dirs; *dir; dir++) {
		const mode_t mask = umask(0); /* Pacemaker's umask would lock out other users */
		int r = io_make_dirs(g_strstrip(*dir), 0755);

		umask(mask);
		if (r < 0)
			return error_errno(err, -r, "mount_points: %s", *dir);
	}
	/* The store must exist before a claim writes the sidecar file into it. */
	return store_dir_open(opts->store, true, &store, err);
}

/*
 * Extract the checkpoint, so that the container is held. Also returns 0 if the container may start
 * afresh: it has no checkpoint, or an unusable one and on_stale=boot. A migration never may.
 */
static int load(struct container *ct, bool migrating, bool *ret_damaged, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char fingerprint[FINGERPRINT_SIZE];
	int r = container_prepare(ct, fingerprint, err);

	if (r < 0)
		return r;
	r = container_load(ct, fingerprint, &cause);
	memcpy(ct->state.fingerprint, fingerprint, sizeof fingerprint);
	if (r == 0 || (r == -ENOENT && !migrating))
		return 0;
	if (!checkpoint_is_unusable(r) && !migrating)
		log_warning("%s: its checkpoint is kept; to do without, run: " DISCARD_COMMAND
			    " %s --checkpoint-store %s --yes",
			    ct->opts->name, ct->opts->name, ct->opts->store);
	if (!checkpoint_is_unusable(r) || migrating)
		return error_copy_as(err, -r, &cause);
	if (ct->opts->stale_fails)
		return error_set(err, cause.code, -r, "on_stale='fail': %s; set on_stale=boot",
				 cause.text);
	log_warning("%s: %s", ct->opts->name, cause.text);
	*ret_damaged = r == -EBADMSG;
	return 0;
}

/* After a boot with the RESULT: alert unless it has failed before making the checkpoint stale. */
static void trace_abandoned_memory(const struct container *ct, int result, const char *reason)
{
	if (result == 0 || ct->state.meta.epoch > 0 || ct->state.meta.claim[0])
		trace_event("memory-abandoned", "%s: %s", ct->opts->name, reason);
}

/*
 * Restore the held container, or create a new one. If CRIU cannot restore the dump, start afresh
 * unless NO_BOOT is set. A container that stays held after an error is saved by the stop that
 * follows.
 */
static int restore_or_boot(struct container *ct, bool no_boot, struct ferry_error *err)
{
	int r = container_resume(ct, no_boot, err);

	if (r != -ENOEXEC || no_boot)
		return r;
	log_warning("%s: %s; starting it afresh", ct->opts->name, err->text);
	error_clear(err);
	r = container_discard_dump(ct, err);
	if (r < 0)
		return r;
	r = container_resume(ct, false, err);
	trace_abandoned_memory(ct, r, "CRIU could not restore it");
	return r;
}

static int create(struct container *ct, bool migrating, struct ferry_error *err)
{
	bool damaged = false;
	int r;

	/* container_destroy() would delete the only dump, which is in podman's own images. */
	if (container_is_unexported(ct))
		return container_resume(ct, true, err);
	r = container_destroy(ct, err);
	if (r < 0)
		return r;
	if (!ct->state.dumped) {
		container_forget(ct);
		r = load(ct, migrating, &damaged, err);
		if (r < 0)
			return r;
	}
	r = restore_or_boot(ct, migrating || ct->opts->stale_fails, err);
	/* The claim would not report a migration's checkpoint, which the owner record lacks. */
	if (damaged)
		trace_abandoned_memory(ct, r, "its checkpoint is damaged");
	return r;
}

static int activate(struct container *ct, bool migrating, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = check_namesake(ct, true, err);

	if (r < 0)
		return r;
	r = make_directories(ct->opts, err);
	if (r < 0)
		return r;
	r = container_claim_store(ct, err);
	if (r < 0)
		return r;
	if (container_is_active(ct))
		r = container_adopt(ct, err);
	else
		r = create(ct, migrating, err);
	if (r < 0)
		return r;
	history_set(ct->opts->instance, HISTORY_DUE);
	shares_remember(ct);

	if (container_expire(ct, &cause) < 0)
		log_warning("%s: cannot delete used checkpoints: %s", ct->opts->name, cause.text);
	if (ct->opts->stop_mode == CONTAINER_CHECKPOINT)
		keyring_prepare(ct->deadline);
	if (ct->opts->stop_mode == CONTAINER_CHECKPOINT && ct->info.named_volume[0])
		log_warning("%s: cannot be saved, because it uses the podman volume %s",
			    ct->opts->name, ct->info.named_volume);
	if (ct->info.status == CONTAINER_PAUSED)
		return 0;
	return wait_healthy(ct, err);
}

/* ---- stop and migrate_to ---- */

struct save_call {
	struct container *ct;
	const char *target;
	struct ferry_deadline deadline;
};

static int save_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct save_call *call = arg;

	call->ct->deadline = deadline_reserve(call->deadline, REPORT_SHARE, REPORT_MAX_MS);
	return container_save(call->ct, call->target, err);
}

/*
 * Read the state and query the runtime again, and settle any dump or restore that was interrupted.
 * An earlier action, or the child process of save(), may have been killed.
 */
static int reload(struct container *ct, struct ferry_error *err)
{
	int r = container_read_state(ct, err);

	if (r < 0)
		return r;
	if (ct->state.restore_failed)
		return container_settle_restore(ct, err);
	r = container_refresh(ct, err);
	if (r < 0 || ct->state.meta.state != RUN_META_HELD)
		return r;
	/* CRIU outlives a worker that is killed, and then completes or undoes its work. */
	r = criu_terminate(ct->info.criu_dir,
			   deadline_min(deadline_half(ct->deadline), ORPHAN_GRACE_MS), ct->deadline,
			   err);
	if (r == 0)
		r = container_refresh(ct, err);
	/*
	 * Check whether CRIU has completed the dump meanwhile. Its log is in the staging directory
	 * only with runc and crun.
	 */
	if (r < 0 || !ct->state.dumping || container_is_active(ct) || !criu_has_dumped(ct->staging))
		return r;
	ct->state.dumping = false;
	ct->state.dumped = true;
	ct->state.pid = 0;
	container_set_failed(ct, false);
	return container_write_state(ct, err);
}

/* After a failed save, let the container run again, and delete what was stored of it. */
static int roll_back(struct container *ct, struct ferry_error *err)
{
	int r;

	owner_shared_set_caching(&ct->shared, false);
	r = reload(ct, err);
	if (r < 0)
		return r;
	if (container_is_active(ct)) {
		io_remove_tree(ct->staging);
		if (ct->state.meta.state == RUN_META_HELD)
			r = container_adopt(ct, err);
	} else if (container_is_unexported(ct)) {
		io_remove_tree(ct->staging);
		r = container_resume(ct, true, err);
	} else if (ct->state.dumped) {
		r = container_destroy(ct, err);
		if (r == 0)
			r = container_resume(ct, true, err);
	} else {
		return error_fail(err, ESRCH, "the dump has ended it");
	}
	if (r < 0)
		return r;
	return container_expire(ct, err);
}

/*
 * Save the container to a checkpoint, and remove it from this node. Only the files of its volumes
 * stay, because the checkpoint may never be restored. After an error, a container that was running
 * runs again if possible.
 */
static int save(struct container *ct, const char *target, struct ferry_error *err)
{
	const struct ferry_deadline deadline = ct->deadline;
	struct save_call call = { ct, target, deadline_reserve(deadline, SAVE_SHARE, SAVE_MAX_MS) };
	struct ferry_error cause = FERRY_ERROR_INIT;
	const bool was_active = container_is_active(ct) || container_is_unexported(ct);
	int r = 0;

	/* A dump that podman has failed to export must be restored before it can be made again. */
	if (container_is_unexported(ct)) {
		ct->deadline = call.deadline;
		r = roll_back(ct, err);
		ct->deadline = deadline;
	} else if (!was_active) {
		r = container_destroy(ct, err);
	}
	if (r < 0)
		return r;
	/* The store may hang at any time, so a child process writes to it. */
	r = bounded("saving the checkpoint", save_in_child, &call, NULL, 0, call.deadline, err);
	if (r == 0) {
		container_forget(ct);
		return 0;
	}
	ct->deadline = deadline_reserve(deadline, ROLLBACK_SHARE, SAVE_MAX_MS);
	if (was_active && roll_back(ct, &cause) < 0)
		log_warning("%s: after the failed save: %s", ct->opts->name, cause.text);
	ct->deadline = deadline;
	return r;
}

static int request_shutdown(const struct container *ct, struct ferry_error *cause)
{
	const struct ferry_deadline deadline =
		deadline_reserve(ct->deadline, SHUTDOWN_SHARE, SHUTDOWN_MAX_MS);
	int r;

	trace_event("shutdown-begin", "%s", ct->opts->name);
	do {
		if (ct->info.status == CONTAINER_PAUSED)
			ct->driver->unpause(ct, NULL);
		r = ct->driver->shutdown(ct, deadline, cause);
	} while (container_should_retry(ct, r, deadline, cause));
	return r;
}

static int shut_down(struct container *ct, struct ferry_error *err)
{
	const struct container_opts *opts = ct->opts;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (container_is_active(ct) && opts->stop_mode != CONTAINER_DESTROY && !opts->force_kill &&
	    request_shutdown(ct, &cause) < 0)
		log_warning("%s: did not shut down, so it is destroyed: %s", opts->name,
			    cause.text);
	r = container_destroy(ct, err);
	if (r == 0)
		container_forget(ct);
	return r;
}

static bool should_save(const struct container *ct)
{
	if (!container_is_active(ct))
		return is_held(ct);
	if (ct->opts->stop_mode != CONTAINER_CHECKPOINT)
		return false;
	if (container_has_failed(ct))
		log_warning("%s: not saved, because it has failed", ct->opts->name);
	return !container_has_failed(ct);
}

static int abandon_memory(struct container *ct, const char *reason, struct ferry_error *err)
{
	log_warning("%s: cannot save it, so it is shut down: %s", ct->opts->name, reason);
	trace_event("memory-abandoned", "%s: it could not be saved", ct->opts->name);
	return shut_down(ct, err);
}

static int stop(struct container *ct, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (check_namesake(ct, false, &cause) < 0) {
		log_warning("%s: %s", ct->opts->name, cause.text);
		/* Keep the exited container: only that shows the next start that it has run. */
		if (ct->info.ran_outside)
			return 0;
	}
	error_clear(&cause);
	if (container_is_active(ct))
		adopt_or_warn(ct);
	else
		container_record_checkpoint(ct);
	if (ct->info.is_partial && ct->state.meta.state == RUN_META_HELD && !is_held(ct))
		return abandon_memory(ct, "podman's disk is full", err);
	if (!should_save(ct))
		return shut_down(ct, err);
	/*
	 * Retry only once: a container that CRIU cannot dump fails in the same way again, and each
	 * attempt freezes it.
	 */
	for (bool is_retry = false;; is_retry = true) {
		int reloaded;

		r = save(ct, NULL, &cause);
		if (r == 0)
			return 0;
		/* After a rollback that has failed, it is unknown whether the container runs. */
		reloaded = reload(ct, err);
		if (reloaded < 0)
			return reloaded;
		if (is_retry || !container_is_active(ct) || container_has_failed(ct) ||
		    !container_should_retry(ct, r, ct->deadline, &cause))
			break;
	}
	/* After -ESTALE no start could use the memory, so on_full does not apply. */
	if (ct->opts->full_fails && r != -ESTALE && (container_is_active(ct) || is_held(ct)))
		return error_fail(err, -r, "on_full='fail': cannot save it: %s", cause.text);
	return abandon_memory(ct, cause.text, err);
}

static int migrate_to(struct container *ct, struct ferry_error *err)
{
	const struct container_opts *opts = ct->opts;
	const char *target = opts->target;

	if (strcmp(target, opts->node) == 0)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "migration target '%s' is this node",
				 target);
	if (!container_store_is_local(opts) &&
	    io_is_on_file_system(opts->store, "ext[234]|xfs|btrfs|zfs|tmpfs"))
		return error_fail(err, EXDEV,
				  "checkpoint_store='%s' is not shared; set checkpoint_peers, or "
				  "on DRBD allow-migrate=false",
				  opts->store);
	if (!container_is_active(ct) || container_has_failed(ct))
		return error_fail(err, ESRCH, "not running on this node, or not healthy");
	/* If this fails, the migration is at risk only from an aborted transition. */
	history_leave(opts->instance, target, false, deadline_min(ct->deadline, HISTORY_TIMEOUT_MS),
		      NULL);
	return save(ct, target, err);
}

/*
 * A success lets the administrator change the container's files. The name or the store may be
 * wrong, and another node may have a replica or may have read the dump already. So deleting files
 * is never enough: the owner record must be changed first.
 */
static int discard(struct container *ct, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const char *store = ct->opts->store;
	bool has_sidecar, has_dump;
	int r, revoked;

	if (container_is_active(ct))
		return error_fail(err, EBUSY, "it is running; stop it first");
	r = container_claim_store(ct, err);
	if (r < 0)
		return r;
	has_sidecar = access(ct->shared.file, F_OK) == 0;
	/* A new one would make a mount point pass for the store. */
	if (!has_sidecar)
		ct->shared.file[0] = '\0';
	has_dump = container_has_any_dump(ct);
	revoked = container_revoke_memory(ct, &cause);
	if (revoked == -EALREADY)
		return error_copy_as(err, EBUSY, &cause);
	if (revoked == -EINPROGRESS)
		return error_fail(err, EINPROGRESS, "nothing was discarded, because %s",
				  cause.text);
	if (revoked < 0)
		return error_fail(err, -revoked,
				  "nothing was discarded, because another node may run or restore "
				  "it; repeat this when Pacemaker is running and has quorum: %s",
				  cause.text);
	r = container_delete_checkpoints(ct, err);
	if (r < 0)
		return r;

	if (revoked == 0 && !has_sidecar && !has_dump && !is_held(ct))
		return error_fail(err, ENOENT,
				  "checkpoint_store=%s has no checkpoint of it, and the cluster "
				  "does not know it; check the name, and that the store is mounted",
				  store);
	if (revoked && !has_sidecar && !has_dump)
		log_warning("%s: checkpoint_store=%s has no checkpoint of it; one that is "
			    "elsewhere will not be restored, but its files have not been "
			    "deleted",
			    ct->opts->name, store);
	/* Only now: an exited container may be the only sign that the checkpoint is stale. */
	return shut_down(ct, err);
}

/* ---- running an action ---- */

static int dispatch(struct container *ct, enum container_action action, struct ferry_error *err)
{
	if (action == CONTAINER_STOP)
		return stop(ct, err);
	if (action == CONTAINER_MIGRATE_TO)
		return migrate_to(ct, err);
	if (action == CONTAINER_DISCARD)
		return discard(ct, err);
	return activate(ct, action == CONTAINER_MIGRATE_FROM, err);
}

struct action {
	enum container_action id;
	const struct container_opts *opts;
};

static int run_locked(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct action *action = arg;
	const struct container_opts *opts = action->opts;
	ferry_autoclose int lock =
		statefile_lock(&lock_file, opts->name, LOCK_EX, opts->deadline, err);
	struct container ct;
	int r;

	detach_exit_after((unsigned int)(deadline_poll_ms(opts->deadline) + REPORT_MAX_MS) / 1000 +
			  1);
	if (lock < 0)
		return error_fail(err, -lock, "another action is still running");
	r = container_init(&ct, opts, err);
	if (r == 0)
		r = container_check_resource(&ct, action->id == CONTAINER_START, err);
	/* The container belongs to another resource of the same name, so this one is stopped. */
	if (r == -EEXIST && action->id == CONTAINER_STOP)
		return error_ignore(err);
	/* Pacemaker fences the node if a stop fails. */
	ct.is_stopping = action->id == CONTAINER_STOP;
	owner_shared_set_caching(&ct.shared, true);
	if (r == 0)
		r = reload(&ct, err);
	if (r == 0)
		r = dispatch(&ct, action->id, err);
	flock(lock, LOCK_UN); /* a child that hangs on the store has inherited the lock */
	return r;
}

int container_run(enum container_action action, const struct container_opts *opts,
		  struct ferry_error *err)
{
	int r = detach_run(run_locked, &(struct action){ action, opts }, err);

	return error_wrap(err, r, "%s", opts->name);
}
