/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The second step of a live migration: send the memory with libvirt. A failed attempt is rolled
 * back, and retried if that may help.
 */
#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/vm/migration/converge.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"

/* A quarter of the action's time, up to a minute, is reserved for a rollback. */
#define ROLLBACK_SHARE 4
#define ROLLBACK_MAX_MS 60000
#define ROLLBACK_MIN_MS 20000
#define CRASH_MS 2000 /* how long to wait for the exit of a QEMU that has failed a rollback */
/* How long to wait until the target is ready for a retry. */
#define RETRY_WAIT_MS 60000
#define RETRY_POLL_MS 500

static void trace_precopy_done(const struct virt_progress *last)
{
	trace_event("precopy-done", "%llu MiB in %lld ms",
		    (unsigned long long)(last->processed >> 20), (long long)last->elapsed_ms);
}

/* Called periodically during the pre-copy. An error makes virt_migrate() abort the job. */
static int on_progress(void *arg, const struct virt_progress *progress, struct ferry_error *err)
{
	struct migration_worker *worker = arg;
	const struct drbd_state *state;
	char text[160];
	int r;

	/* If migrate_to was killed, Pacemaker expects the guest to stay on the source. */
	if (detach_is_orphaned(worker->self))
		return error_fail(err, ECANCELED, "migration cancelled: migrate_to was killed");
	r = migration_check_cancel(worker->vm.domain, err);
	if (r < 0)
		return r;
	migration_progress_write(worker->vm.domain, worker->target, progress);
	r = migration_converge(worker, progress, err);
	if (r < 0 || !worker->watch)
		return r;
	/* The disk can follow the guest only as long as the target's replica is up to date. */
	r = drbd_watch_poll(worker->watch, &state, err);
	if (r < 0)
		return r;
	if (drbd_peers_current(state, text, sizeof text))
		return 0;
	return error_fail(err, ENOTCONN, "replication of '%s' was lost during the migration (%s)",
			  state->resource, text);
}

static void on_sent(void *arg)
{
	migration_release(arg);
}

/* Called when the source QEMU has been killed. Returns true if the guest has been handed off. */
static bool on_gone(void *arg, const struct virt_progress *last)
{
	struct migration_worker *worker = arg;

	trace_precopy_done(last);
	migration_finish_early(worker);
	return worker->finished || !storage_has_handoff(worker->vm.opts);
}

/* Whether the worker itself tells the target that it may run the guest. */
static bool confirms(const struct migration_worker *worker)
{
	if (storage_has_handoff(worker->vm.opts))
		return worker->handoff == MIGRATION_HANDOFF_PLANNED;
	return !worker->relay;
}

/*
 * Called when an aborted job does not end, as happens if the target has died. This lets migrate_to
 * fail before the rollback: Pacemaker fences the target only after that action has returned, and
 * DRBD freezes this Primary until then.
 */
static void on_stuck(void *arg, const struct ferry_error *cause)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	struct migration_worker *worker = arg;

	trace_event("early-reply", "%s", worker->vm.domain);
	error_fail(&problem, EIO,
		   "%.700s; libvirt is still waiting for the target, and the rollback follows when "
		   "it gives up",
		   cause->text);
	detach_fail(worker->self, &problem);
}

/*
 * Make the target's domain XML for a guest with a gate. Its run metadata says that the instance is
 * held, and names this migration, as the handoff token will. For an early handoff, the XML also
 * asks the target's libvirt hook to start a takeover. Sets WORKER->handoff. The caller frees
 * *RET_XML.
 */
static int make_dest_xml(struct migration_worker *worker, char **ret_xml, struct ferry_error *err)
{
	const struct vm_opts *opts = worker->vm.opts;
	struct run_meta held = { .state = RUN_META_HELD,
				 .epoch = worker->record.epoch,
				 .user_paused = virt_paused_by_user(&worker->vm.info) };
	struct takeover_request request = {
		.timeout_s = (unsigned int)CLAMP((opts->deadline.at - now_ms()) / 1000, 0,
						 TAKEOVER_TIMEOUT_MAX),
	};
	ferry_autofree char *xml = NULL;
	ferry_autofree char *held_xml = NULL;
	const struct drbd_state *state;
	int r = virt_get_xml(worker->vm.dom, &xml, err);

	if (r < 0)
		return r;
	memcpy(held.migration, worker->record.id, sizeof held.migration);
	memcpy(held.source, worker->record.source, sizeof held.source);
	r = domxml_with_run_meta(xml, strlen(xml), &held, &held_xml, err);
	if (r < 0)
		return r;
	r = drbd_watch_poll(worker->watch, &state, err);
	if (r < 0)
		return r;
	/*
	 * Request no takeover if a replica has failed. The source then does not release the disk
	 * early, and migrate_from would wait for the takeover in vain.
	 */
	if (opts->early_handoff && drbd_fully_redundant(state)) {
		g_strlcpy(request.node, worker->target, sizeof request.node);
		g_strlcpy(request.gate, opts->gate, sizeof request.gate);
		/*
		 * If Pacemaker does not know yet that this node is Primary, nothing could take the
		 * disk back. The worker then demotes only after the final token.
		 */
		request.provisional = !storage_handoff_unconfirmed(opts);
	}
	worker->handoff = request.provisional ? MIGRATION_HANDOFF_PLANNED : MIGRATION_HANDOFF_NONE;
	return domxml_with_takeover(held_xml, strlen(held_xml), &request, ret_xml, err);
}

/*
 * Make the target's domain XML for a guest without a gate. Such a guest is not held, so a flag
 * tells the target's libvirt hook that Ferry sends it, and whether it is to be resumed.
 */
static int make_flagged_xml(const struct migration_worker *worker, char **ret_xml,
			    struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	int r = virt_get_xml(worker->vm.dom, &xml, err);

	if (r < 0)
		return r;
	return domxml_with_incoming(xml, strlen(xml), worker->vm.info.state == VIRT_RUNNING,
				    ret_xml, err);
}

/*
 * Whether libvirt may resume the domain with this XML behind a closed gate. A disk that was
 * converted or attached while the guest ran may lack the settings for that, and would lose writes.
 */
static bool tolerates_closed_gate(const char *xml)
{
	ferry_autofree char *completed = NULL;

	return virt_complete_xml(xml, &completed, NULL) == 0 && !completed;
}

/* Run libvirt's migration job. After an early handoff, WORKER->finished is set on return. */
static int send_memory(struct migration_worker *worker, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	ferry_autofree char *dest_xml = NULL;
	struct virt_progress last;
	struct virt_migration mig = {
		.endpoint = &worker->endpoint,
		/*
		 * The guest always arrives paused. Otherwise it could run on both nodes, because
		 * libvirt resumes the source if the target's last reply is lost.
		 */
		.paused = true,
		.bandwidth_mib = worker->vm.opts->bandwidth_mib,
		.parallel = worker->vm.opts->parallel,
		.convergence = worker->vm.opts->convergence,
		.watch = on_progress,
		.pid = worker->record.source_pid,
		.arg = worker,
		.stuck = on_stuck,
	};
	int r = 0;

	/* A relayed guest keeps its run metadata, which names the migration in its token. */
	if (storage_has_handoff(worker->vm.opts) && !worker->relay)
		r = make_dest_xml(worker, &dest_xml, err);
	else if (!worker->relay)
		r = make_flagged_xml(worker, &dest_xml, err);
	/* A snapshot may have been made while the target was being checked. */
	if (r == 0 && dest_xml)
		r = storage_check_replicated(&worker->vm, NULL, err);
	if (r == 0 && confirms(worker))
		r = migration_confirm_prepare(worker, err);
	if (r < 0)
		return r;
	if (confirms(worker) && hypervisor_has(HYPERVISOR_MIGRATION_CONTROL))
		mig.gone = on_gone;
	if (worker->handoff == MIGRATION_HANDOFF_PLANNED && tolerates_closed_gate(dest_xml))
		mig.sent = on_sent;
	mig.dest_xml = mig.source_xml = dest_xml;
	migration_converge_begin(worker);
	trace_event("precopy-begin", "%s to %s", worker->vm.domain, worker->target);
	/*
	 * Raise the priority for on_gone(), whose work is downtime. It competes for the CPU with
	 * other migrations, and with Pacemaker's reaction to the result of migrate_to.
	 */
	proc_set_urgent(mig.gone != NULL);
	r = virt_migrate(worker->vm.dom, &mig, deadline, &last, err);
	proc_set_urgent(false);
	if (r == 0 && worker->record.phase == MIGRATION_SENDING)
		trace_precopy_done(&last);
	return r;
}

/* Write the record of a new attempt, with all that a recovery needs if this worker dies. */
static int begin_record(struct migration_worker *worker, struct ferry_error *err)
{
	struct migration_record *record = &worker->record;
	int r;

	memset(record, 0, sizeof *record);
	r = nonce_generate(record->id, err);
	if (r < 0)
		return r;
	memcpy(record->domain, worker->vm.domain, sizeof record->domain);
	memcpy(record->uuid, worker->vm.info.uuid, sizeof record->uuid);
	snprintf(record->source, sizeof record->source, "%s", worker->vm.opts->node);
	snprintf(record->target, sizeof record->target, "%s", worker->target);
	/* A relayed guest has not run, so it needs no new token. */
	if (!worker->relay)
		memcpy(record->nonce, worker->vm.info.meta.nonce, sizeof record->nonce);
	record->early = storage_has_handoff(worker->vm.opts) && worker->vm.opts->early_handoff &&
			!worker->relay;
	record->epoch = worker->vm.info.meta.epoch;
	record->begun_ms = wall_ms();
	record->log = virt_log_position(worker->vm.domain);
	record->source_pid = virt_find_instance(worker->vm.domain, worker->vm.info.uuid);
	if (record->source_pid <= 0 ||
	    virt_instance_start(record->source_pid, &record->source_start_time) < 0)
		return error_fail(err, ESRCH, "%s: cannot find its %s", worker->vm.domain,
				  hypervisor_get()->instance_name);
	r = migration_advance(record, MIGRATION_EV_BEGIN, err);
	if (r == -ENOSPC)
		return error_wrap(err, r, "free some space on %s, which must record the migration",
				  record->source);
	return r;
}

/*
 * Decide the outcome if libvirt reports a failure, but the source instance is gone. Returns 1 or
 * -errno, as roll_back() does.
 */
static int handle_source_gone(struct migration_worker *worker, const struct ferry_error *cause,
			      struct ferry_error *err)
{
	const struct vm_opts *opts = worker->vm.opts;
	const struct storage_driver *storage = storage_driver(opts);
	int r;

	/* libvirt's files are complete only now that QEMU is gone. */
	if (migration_has_completed(&worker->record, opts->deadline))
		return 1;
	if (storage_has_handoff(opts) && !worker->relay)
		call_or_warn(storage->handoff->reacquire, &worker->vm);
	if (!storage_has_handoff(opts))
		r = storage->confirm_migration(opts, worker->vm.domain, worker->target, cause->text,
					       err);
	else
		r = error_fail(err, EIO,
			       "%s; the source instance is gone and the migration is in doubt: an "
			       "instance on %s will not be resumed",
			       cause->text, worker->target);
	if (r == 0)
		return 1;

	migration_advance(&worker->record, MIGRATION_EV_WORKER_DIED, NULL);
	if (!migration_is_lost(opts, worker->vm.domain, worker->target))
		return r;
	error_clear(err);
	return 1;
}

/*
 * Let the storage driver decide on the instance that is still on the source. This gets some time
 * even after the action's deadline, because the guest may be waiting for its released disk.
 */
static int recover_source(struct migration_worker *worker, bool *ret_migrated,
			  struct ferry_error *err)
{
	struct vm_ctx *vm = &worker->vm;
	const bool was_paused = virt_paused_by_user(&vm->info);
	const struct vm_opts *opts = vm->opts;
	struct vm_opts extended = *opts;
	int r = vm_ctx_connect(vm, err);

	if (r < 0)
		return r;
	if (vm->info.state == VIRT_OFF)
		return error_fail(err, ESRCH, "libvirt has lost the domain");
	if (storage_has_handoff(opts))
		extended.deadline.at = MAX(opts->deadline.at, deadline_in(ROLLBACK_MIN_MS).at);
	vm->opts = &extended;
	vm->guest.deadline = extended.deadline;
	r = storage_driver(opts)->recover_migration(vm, &worker->record, was_paused, ret_migrated,
						    err);
	vm->opts = opts;
	return r;
}

/*
 * Find out where the guest is after libvirt has reported the failure CAUSE, and leave only one
 * instance that may run.
 *
 * Returns 0 if the guest continues on the source. Returns 1 if it has reached the target after all,
 * or is on neither node; in the latter case the record is MIGRATION_IN_DOUBT. Otherwise returns
 * -errno.
 */
static int roll_back(struct migration_worker *worker, const struct ferry_error *cause,
		     struct ferry_error *err)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	bool migrated = false;
	int r;

	trace_event("precopy-failed", "%s", cause->text);
	/* libvirtd may fail between recording the success and reporting it. */
	if (storage_has_handoff(worker->vm.opts) &&
	    migration_has_completed(&worker->record, worker->vm.opts->deadline))
		return 1;
	if (!virt_instance_alive(worker->record.source_pid, worker->record.source_start_time))
		return handle_source_gone(worker, cause, err);

	r = recover_source(worker, &migrated, &problem);
	/* QEMU may crash when it resumes. libvirt notices that before the process has exited. */
	if (r < 0 &&
	    virt_instance_wait_gone(worker->record.source_pid, worker->record.source_start_time,
				    deadline_in(CRASH_MS), NULL) == 0)
		return migrated ? 1 : handle_source_gone(worker, cause, err);
	if (r < 0)
		return error_fail(err, -r,
				  "%s; the guest is still on the source, but cannot be resumed: %s",
				  cause->text, problem.text);
	if (migrated)
		return 1;

	trace_event("rolled-back", "%s", worker->vm.domain);
	if (storage_has_handoff(worker->vm.opts))
		call_or_warn(migration_destroy_target, worker, worker->record.id);
	r = migration_advance(&worker->record, MIGRATION_EV_FAILED, &problem);
	if (r < 0)
		return error_fail(err, -r, "%s; the guest continues on the source; %s", cause->text,
				  problem.text);
	migration_restore_limit(&worker->vm);
	return 0;
}

/*
 * Repeat migration_check() until it passes, because a link, a restarted daemon or the replication
 * may need a moment to recover. This gives up at once on a target that has left the cluster:
 * Pacemaker recovers that node's resources only after this action has ended.
 */
static int wait_for_retry(struct migration_worker *worker, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	int r;

	do {
		error_clear(&problem);
		deadline_sleep(deadline, RETRY_POLL_MS);
		if (cluster_node_has_left(worker->target, deadline))
			return error_fail(err, EHOSTDOWN, "%s has left the cluster",
					  worker->target);
		drbd_watch_close(take_ptr(worker->watch));
		r = vm_ctx_connect(&worker->vm, &problem);
		if (r == 0)
			r = migration_check(worker, &problem);
	} while (r < 0 && worker->vm.info.state == VIRT_RUNNING && !deadline_passed(deadline));
	if ((r == 0 && deadline_passed(deadline)) ||
	    (r == -ETIMEDOUT && deadline_passed(worker->vm.opts->deadline)))
		return error_fail(err, ETIMEDOUT, "timed out");
	if (r < 0)
		return error_copy_as(err, -r, &problem);
	return 0;
}

/*
 * Make one attempt to send the memory. Returns 1 if the guest has left the source, or -errno if no
 * further attempt is possible. Returns 0 after a rollback; CAUSE then has the reason, and
 * *RET_RETRY says whether another attempt may help.
 */
static int try_once(struct migration_worker *worker, struct ferry_deadline deadline,
		    bool *ret_retry, struct ferry_error *cause, struct ferry_error *err)
{
	int r = begin_record(worker, err);

	if (r < 0)
		return r;
	/* A relayed guest has not run on this node, so its block nodes may still be inactive. */
	if (worker->relay)
		r = virt_activate_blocks(worker->vm.dom, cause);
	if (r == 0)
		r = send_memory(worker, deadline, cause);
	/*
	 * The call may fail after libvirt has recorded its success, and after
	 * migration_finish_early() has seen that.
	 */
	if (r == 0 || migration_was_sent(&worker->record))
		return 1;
	*ret_retry = r == -ECONNRESET && !worker->relay;
	return roll_back(worker, cause, err);
}

int migration_send(struct migration_worker *worker, struct ferry_error *err)
{
	struct ferry_deadline deadline =
		vm_reserve_time(worker->vm.opts, ROLLBACK_SHARE, ROLLBACK_MAX_MS);

	worker->span_ms = deadline.at - now_ms();
	for (unsigned int left = worker->vm.opts->retries;; left--) {
		struct ferry_error cause = FERRY_ERROR_INIT, problem = FERRY_ERROR_INIT;
		bool retry = false;
		int r = try_once(worker, deadline, &retry, &cause, err);

		if (r != 0)
			return r < 0 ? r : 0;
		if (!retry || left == 0)
			return error_fail(err, EIO, "%.700s; the guest continues on the source",
					  cause.text);
		log_warning("%s: %s; retrying", worker->vm.domain, cause.text);
		r = wait_for_retry(worker, deadline_min(deadline, RETRY_WAIT_MS), &problem);
		if (r == -ESRCH) /* the guest has crashed meanwhile: see migrate_locked() */
			return error_copy_as(err, ESRCH, &problem);
		if (r < 0)
			return error_fail(err, EIO,
					  "%.450s; the guest continues on the source; not retried: "
					  "%s",
					  cause.text, problem.text);
		trace_event("precopy-retry", "%s to %s, %u more", worker->vm.domain, worker->target,
			    left - 1);
	}
}
