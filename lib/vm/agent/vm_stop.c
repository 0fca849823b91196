/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stop action of ocf:ferry:vm.
 *
 * A failed stop gets the node fenced, and any libvirt call can hang. So a child process stops the
 * guest through libvirt (stop_domain()), and if the child fails or times out, the parent kills QEMU
 * (stop_guest()). Begin reading at vm_stop().
 */
#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_checkpoint.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/agent/vm_scripts.h"
#include "lib/vm/agent/vm_standby.h"
#include "lib/vm/agent/vm_utilization.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/qemu_ga.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/hang.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/resource/reboot.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"

#define QUERY_TIMEOUT_MS 5000 /* for the cluster and other nodes */

#define REBOOT_TIMEOUT_MS 60000 /* until libvirt has created the new instance */

#define SAVE_CONFIG_SHARE 4 /* of the action's time, at most */
#define REPLICATOR_SHARE 8 /* likewise */

/* For asking a busy CIB why the guest is stopped; at most a quarter of the action's time. */
#define REASON_TIMEOUT_MS 45000

/* A fifth of the action's time, up to a limit, is reserved for destroying the guest. */
#define DESTROY_SHARE 5
#define DESTROY_MAX_MS 30000

/* An eighth, within these limits but never more than half, is reserved for killing QEMU. */
#define KILL_SHARE 8
#define KILL_MIN_MS 3000
#define KILL_MAX_MS 15000

static struct ferry_deadline get_replicator_deadline(const struct vm_opts *opts)
{
	return deadline_min(opts->deadline, deadline_poll_ms(opts->deadline) / REPLICATOR_SHARE);
}

/* Shut a running guest down, and destroy it if it has not exited by VM->shutdown_deadline. */
static int shut_down(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (virt_find_instance(vm->domain, vm->info.uuid) == 0)
		return 0;
	if (vm->opts->force_stop)
		return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	/* A guest that was paused when the stop began has no replicator yet. */
	if (vm->opts->gate)
		call_or_warn(firmware_start_replicator, vm->opts->gate, vm->domain,
			     get_replicator_deadline(vm->opts));
	/* An interrupted save may have left the file systems frozen, which blocks a shutdown. */
	if (qemu_ga_thaw(vm->dom, vm->domain, vm->opts->deadline, &cause) < 0)
		log_warning("%s: cannot thaw file systems: %s", vm->domain, cause.text);
	error_clear(&cause);
	if (guest_shut_down(vm->dom, &vm->info, vm->opts->shutdown_mode, vm->shutdown_deadline,
			    &cause) == 0)
		return 0;
	log_warning("%s: shutdown timed out, destroying the domain: %s", vm->domain, cause.text);
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/*
 * Fail unless this paused instance still owns its disks. An instance that a failed migration has
 * left behind would corrupt them if it were resumed.
 */
static int check_current(struct vm_ctx *vm, struct ferry_error *err)
{
	const bool handoff = storage_has_handoff(vm->opts);
	bool found = false;
	struct owner_record owner;
	int r = storage_load(vm, err);

	if (r < 0)
		return r;
	r = storage_is_writable(vm, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_fail(err, EROFS, "its gate is closed");
	if (!handoff && !vm_identity_proved(vm->opts))
		return error_fail(err, ESTALE, "the cluster has not seen this instance");
	/* Ask the peers before reading the record, which another instance updates as it stops. */
	r = storage_check_inactive_elsewhere(vm, vm->guest.deadline, err);
	if (r < 0)
		return r;
	r = vm_ctx_load_shared_owner(vm, err);
	if (r < 0 || !vm->guest.resource)
		return r;
	r = guest_read_owner(&vm->guest, &vm->info.meta, &found, &owner, err);
	if (r < 0)
		return r;
	if (!found || owner.saved || (handoff && strcmp(owner.node, vm->opts->node) != 0) ||
	    verdict_of(&vm->info.meta, vm->info.uuid, &owner) != VERDICT_RUN_ORIGINAL)
		return error_fail(err, ESTALE, "the owner record does not name this instance");
	return 0;
}

/*
 * Stop a guest that is neither running nor held. If its user has paused it, try to resume it for a
 * clean shutdown; otherwise destroy it.
 */
static int stop_paused(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (vm->opts->stop_mode != VM_STOP_DESTROY && !vm->opts->force_stop &&
	    (virt_paused_by_user(&vm->info) || virt_paused_without_meta(&vm->info))) {
		vm->guest.deadline = deadline_half(vm->shutdown_deadline);
		if (check_current(vm, &cause) == 0 && virt_resume(vm->dom, &cause) == 0)
			return shut_down(vm, err);
		log_warning("%s: cannot be resumed for a shutdown, destroying the domain: %s",
			    vm->domain, cause.text);
	}
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/*
 * Save a held guest. If that fails, destroy it, unless on_full=fail or an explicit save forbids
 * that: a failed stop gets the node fenced, with all of its guests.
 */
static int save_held(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	/* With Xen, only a restore leaves a guest held, and its checkpoint still exists. */
	if (!hypervisor_has(HYPERVISOR_HOLD))
		return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	/* Nothing could prove at the restore that a disk outside DRBD is unchanged. */
	if (storage_check_replicated(vm, NULL, &cause) == 0 && vm_checkpoint_held(vm, &cause) == 0)
		return 0;
	if (vm->opts->full_fails || vm->opts->must_save)
		return error_copy(err, &cause);
	log_error("%s: cannot save the held guest, discarding its memory: %s", vm->domain,
		  cause.text);
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

static int check_and_save(struct vm_ctx *vm, struct ferry_error *err)
{
	/* If writes bypass DRBD, the checkpoint would not match the disk. */
	int r = storage_check_replicated(vm, NULL, err);

	if (r < 0)
		return r;
	r = vm_identity_check_unchanged(vm, err);
	if (r < 0)
		return r;
	return vm_checkpoint_stop(vm, err);
}

/* Save the guest; if that fails, apply on_full. */
static int save_or_shut_down(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (check_and_save(vm, &cause) == 0)
		return 0;
	if (vm->opts->full_fails && !vm->opts->rescue)
		return error_set(err, cause.code, cause.err,
				 "no checkpoint saved (on_full='fail'): %s", cause.text);

	log_warning("%s: no checkpoint saved, shutting down instead: %s", vm->domain, cause.text);
	/* A held guest may still be saved. If it is not, its next start reports the loss. */
	if (vm->info.meta.state != RUN_META_HELD)
		trace_event("memory-abandoned", "%s: it could not be saved", vm->domain);
	if (!vm->dom || vm->info.state == VIRT_OFF)
		return 0;
	if (vm->info.state == VIRT_RUNNING)
		return shut_down(vm, err);
	/* The guest could not even be resumed after the failed save. */
	if (vm->info.meta.state == RUN_META_HELD)
		return save_held(vm, err);
	return stop_paused(vm, err);
}

/*
 * Claim an epoch and resume the guest. Returns false after an error, or with ERR empty if the disks
 * are not writable or have no owner record.
 */
static bool try_resume(struct vm_ctx *vm, struct ferry_error *err)
{
	if (storage_load(vm, err) < 0 || vm_ctx_load_shared_owner(vm, err) < 0 ||
	    !vm->guest.resource)
		return false;
	if (vm->guest.shared && vm->info.state != VIRT_RUNNING) {
		struct ferry_deadline deadline = deadline_min(vm->opts->deadline, QUERY_TIMEOUT_MS);

		if (storage_check_inactive_elsewhere(vm, deadline, err) < 0)
			return false;
	}
	if (storage_is_writable(vm, err) <= 0)
		return false;
	return storage_resume_guest(vm, err) == 0 && vm_ctx_connect(vm, err) == 0;
}

/*
 * Resume a guest in a new epoch, if possible, after a process has died while resuming, holding or
 * saving it. QEMU cannot save a guest twice without running it in between.
 */
static void finish_claim(struct vm_ctx *vm)
{
	const struct run_meta *meta = &vm->info.meta;
	struct ferry_error err = FERRY_ERROR_INIT;

	if (vm->opts->stop_mode == VM_STOP_DESTROY)
		return;
	if (!run_meta_is_waiting(meta))
		return;
	if (vm->info.state != VIRT_RUNNING &&
	    !(vm->info.state == VIRT_PAUSED_USER && meta->nonce[0]))
		return;
	if (!try_resume(vm, &err))
		log_info("%s: %s", vm->domain, err.code ? err.text : "its gate is closed");
}

/* Whether the stop must fail rather than end a running guest without a checkpoint. */
static bool insists_on_checkpoint(const struct vm_opts *opts)
{
	return opts->stop_mode == VM_STOP_CHECKPOINT && opts->full_fails && !opts->rescue;
}

static bool may_run_again(enum virt_state state)
{
	return domstate_leave_alone(state) || state == VIRT_STRANDED;
}

/* Whether on_full=fail forbids destroying the guest in its present state. Needs no libvirtd. */
static bool must_keep_memory(const struct vm_ctx *vm)
{
	const bool saving = insists_on_checkpoint(vm->opts);
	struct domstatus status;

	if (!vm->opts->full_fails || !virt_status_active(vm->domain, &status))
		return false;
	if (status.state == VIRT_SHUTTING_DOWN ||
	    (status.state != VIRT_RUNNING && status.state != VIRT_PAUSED_IOERROR &&
	     !may_run_again(status.state)))
		return false;
	return status.meta.state == RUN_META_HELD ||
	       (saving && status.meta.state != RUN_META_RESERVED);
}

/* A QEMU that hangs can be neither migrated, saved nor shut down, whatever on_full says. */
static bool is_hung(const struct vm_ctx *vm)
{
	struct domstatus status;

	return !vm->opts->must_save && virt_status_active(vm->domain, &status) &&
	       hang_check(&status, NULL) == OCF_ERR_GENERIC;
}

/* End the guest's libvirt job and wake it from suspend to RAM; both prevent a clean stop. */
static void await_idle(struct vm_ctx *vm)
{
	const struct ferry_deadline half = deadline_half(vm->opts->deadline);

	if (vm->opts->stop_mode != VM_STOP_DESTROY)
		call_or_warn(vm_await_idle, vm, !vm->opts->must_save, half);
}

/*
 * Whether the domain has memory to save, and is running or paused by an I/O error. A reserved
 * domain has not booted yet, and behind a gate, one without run metadata cannot be restored.
 */
static bool is_live(const struct vm_ctx *vm)
{
	if (vm->info.state != VIRT_RUNNING && vm->info.state != VIRT_PAUSED_IOERROR)
		return false;
	if (vm->info.meta.state == RUN_META_NONE)
		return !storage_has_handoff(vm->opts);
	return vm->info.meta.state != RUN_META_RESERVED;
}

/* Apply on_full=fail to a live guest that has an I/O error, or could not claim an epoch. */
static int save_or_fail(struct vm_ctx *vm, struct ferry_error *err)
{
	if (vm->info.meta.state == RUN_META_NONE || !hypervisor_has(HYPERVISOR_HOLD))
		return error_fail(err, EINVAL,
				  "%s: cannot save a guest whose epoch is unknown "
				  "(on_full='fail'); shut it down or destroy it",
				  vm->domain);
	if (vm->info.meta.state == RUN_META_HELD || storage_get_access(vm->opts) == STORAGE_CLOSED)
		return save_held(vm, err);
	return save_or_shut_down(vm, err);
}

/* No save is possible without the owner record, so it may take a quarter of a long timeout. */
static void limit_owner_time(struct vm_ctx *vm)
{
	int timeout_ms = storage_driver(vm->opts)->stop_owner_timeout_ms;

	if (!timeout_ms)
		return;
	if (vm->opts->stop_mode == VM_STOP_CHECKPOINT)
		timeout_ms = MAX(timeout_ms, deadline_poll_ms(vm->opts->deadline) / 4);
	vm->guest.deadline = deadline_min(vm->opts->deadline, timeout_ms);
}

/* Save, shut down or destroy the domain through libvirt, as its state and stop_mode require. */
static int stop_domain(struct vm_ctx *vm, struct ferry_error *err)
{
	if (vm_is_unproved(vm->opts->instance, vm->domain)) {
		if (vm->opts->must_save || must_keep_memory(vm))
			return error_fail(err, ESTALE,
					  "%s: cannot save what a migration in doubt has left; see "
					  "ferry recover",
					  vm->domain);
		return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	}
	await_idle(vm);
	limit_owner_time(vm);
	finish_claim(vm);
	storage_register_run(vm);
	vm->guest.deadline = vm->opts->deadline;
	if (vm->opts->stop_mode == VM_STOP_CHECKPOINT && vm->info.meta.state == RUN_META_RUNNING &&
	    (vm->info.state == VIRT_RUNNING || virt_paused_by_user(&vm->info)))
		return save_or_shut_down(vm, err);
	if (vm->opts->must_save && vm->info.meta.state != RUN_META_HELD)
		return error_fail(err, EINVAL,
				  "%s: cannot save while %s with run metadata '%s'; it must have "
				  "been started by Ferry",
				  vm->domain, virt_state_name(vm->info.state),
				  run_meta_state_name(vm->info.meta.state));
	if (insists_on_checkpoint(vm->opts) && is_live(vm))
		return save_or_fail(vm, err);
	switch (vm->info.state) {
	case VIRT_OFF:
		return 0;
	case VIRT_PAUSED_USER:
	case VIRT_PAUSED_IOERROR: /* the gate may have been closed under the guest */
		if (vm->info.meta.state == RUN_META_HELD)
			return save_held(vm, err);
		/*
		 * Without a gate, a paused domain that lacks run metadata may still have valid
		 * memory. Behind a gate, it can never own the disk, so it may be destroyed.
		 */
		if (virt_paused_without_meta(&vm->info) && !storage_has_handoff(vm->opts) &&
		    must_keep_memory(vm))
			return error_fail(err, EINVAL,
					  "%s: cannot save a paused guest whose epoch is unknown "
					  "(on_full='fail'); resume or destroy it",
					  vm->domain);
		return stop_paused(vm, err);
	case VIRT_RUNNING:
		if (vm->opts->stop_mode != VM_STOP_DESTROY)
			return shut_down(vm, err);
		break;
	default:
		if (may_run_again(vm->info.state) && must_keep_memory(vm))
			return error_fail(err, EBUSY, "%s: cannot save while %s (on_full='fail')",
					  vm->domain, virt_state_name(vm->info.state));
		break;
	}
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/*
 * Return 0 instead of the error R if QEMU is gone. Some step of the stop fails if QEMU exits by
 * itself, as after a crash or a cancelled incoming migration, but that must not get the node
 * fenced.
 */
static int ignore_error_if_gone(const struct vm_ctx *vm, int r, struct ferry_error *err)
{
	if (r == 0 || vm->opts->must_save || vm_find_instance(vm) != 0)
		return r;
	log_warning("%s: exited during the stop: %s", vm->domain, err ? err->text : strerror(-r));
	return error_ignore(err);
}

/* Kill each remaining instance of the guest, without libvirt. Fails if the search does. */
static int kill_instances(const struct vm_ctx *vm, struct ferry_error *err)
{
	pid_t pid;

	while ((pid = vm_find_instance(vm)) > 0) {
		int r;

		log_warning("%s: terminating %s %d without libvirt", vm->domain,
			    hypervisor_get()->instance_name, (int)pid);
		r = virt_instance_kill(pid, vm->opts->deadline, err);
		if (r < 0)
			return error_wrap(err, r, "%s: %s", vm->domain, hypervisor_get()->name);
	}
	if (pid < 0)
		return virt_find_error(pid, err);
	return 0;
}

/*
 * Let the stop continue although a dead worker's migration cannot be recovered yet, for example
 * because the target does not answer. stop_guest() retries once QEMU is gone.
 */
static void defer_recovery(const struct vm_ctx *vm, struct vm_opts *opts, struct ferry_error *err)
{
	log_warning("%s: stopping anyway: %s", vm->domain,
		    err ? err->text : "migration recovery failed");
	error_clear(err);
	/* Without a handoff, a paused guest may have run on the target, and must not be saved. */
	if (!storage_has_handoff(opts) && vm->info.state != VIRT_RUNNING)
		opts->stop_mode = VM_STOP_DESTROY;
}

struct stop_job {
	struct vm_ctx *vm;
	struct vm_opts *opts; /* VM->opts, but writable */
};

/*
 * Connect to the default URI if the hypervisor parameter does not work. All supported URIs lead to
 * the same daemon, so a mistyped one need not prevent a shutdown.
 */
static void connect_with_fallback(struct vm_ctx *vm, struct vm_opts *opts)
{
	const char *system_uri = hypervisor_get()->system_uri;

	if (!opts->hypervisor || strcmp(opts->hypervisor, system_uri) == 0)
		return;
	if (virt_open(opts->hypervisor, &vm->conn, NULL) < 0 &&
	    virt_open(system_uri, &vm->conn, NULL) == 0) {
		log_warning("hypervisor='%s': cannot connect; using %s", opts->hypervisor,
			    system_uri);
		opts->hypervisor = system_uri;
	}
}

/* For bounded(). REPLY is a bool: whether a migration must be recovered once QEMU is gone. */
static int stop_via_libvirt(void *arg, void *reply, struct ferry_error *err)
{
	const struct stop_job *job = arg;
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = job->vm;
	struct ferry_error cause = FERRY_ERROR_INIT;
	bool *ret_needs_recovery = reply;
	bool defined;
	int r;

	connect_with_fallback(vm, job->opts);
	r = migration_recover(vm->domain, job->opts, err);
	*ret_needs_recovery = r < 0;
	if (vm_ctx_connect(vm, &cause) < 0) {
		error_clear(err);
		return error_copy(err, &cause);
	}
	/* -EBUSY means that a migration worker is still running. */
	if (r == -EBUSY || (r < 0 && job->opts->must_save))
		return r;
	if (r < 0)
		defer_recovery(vm, job->opts, err);
	if (!vm->dom)
		return 0;
	defined = vm_firmware_define(vm);
	r = stop_domain(vm, err);
	if (defined)
		vm_firmware_undefine(vm);
	return ignore_error_if_gone(vm, r, err);
}

/*
 * Stop an active guest through libvirt, in a child process. If the child fails, this still returns
 * 0 and leaves the guest to kill_instances(), unless its memory must be kept. OPTS is VM->opts.
 */
static int stop_active(struct vm_ctx *vm, struct vm_opts *opts, bool *ret_needs_recovery,
		       struct ferry_error *err)
{
	const struct ferry_deadline deadline = opts->deadline;
	const struct ferry_deadline by_share = deadline_reserve(deadline, KILL_SHARE, KILL_MAX_MS);
	const struct ferry_deadline by_minimum = deadline_reserve(deadline, 2, KILL_MIN_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct stop_job job = { vm, opts };
	int r;

	vm->shutdown_deadline = deadline_reserve(deadline, DESTROY_SHARE, DESTROY_MAX_MS);
	if (opts->must_save)
		return stop_via_libvirt(&job, ret_needs_recovery, err);
	storage_log_diverted(vm);
	vm_overlay_watch(vm);
	*ret_needs_recovery = true; /* unless the child reports otherwise */
	opts->deadline = vm->guest.deadline = by_share.at < by_minimum.at ? by_share : by_minimum;
	r = bounded("stopping through libvirt", stop_via_libvirt, &job, ret_needs_recovery,
		    sizeof *ret_needs_recovery, opts->deadline, &cause);
	opts->deadline = deadline;
	if (r == 0)
		return 0;
	if (must_keep_memory(vm) && !is_hung(vm))
		return error_copy_as(err, -r, &cause);
	log_warning("%s: %s", vm->domain, cause.text);
	return 0;
}

static int stop_inactive(const struct vm_ctx *vm, struct ferry_error *err)
{
	if (vm->opts->must_save)
		return error_fail(err, ENOENT, "%s: not on this node, nothing to save", vm->domain);
	/* If the guest has migrated, the handoff token must be on disk before the gate closes. */
	return migration_recover(vm->domain, vm->opts, err);
}

/*
 * Wait for the new instance if a Xen guest is rebooting. A reboot replaces the instance, so the
 * absence of one does not prove that the guest is stopped.
 */
static void await_reboot(struct vm_ctx *vm)
{
	if (!hypervisor_has(HYPERVISOR_RESET) && vm_find_instance(vm) == 0)
		vm_await_start(vm,
			       deadline_min(deadline_half(vm->opts->deadline), REBOOT_TIMEOUT_MS));
}

/*
 * Restart the replicator of the firmware state, in case it has died or hangs. This must precede
 * QEMU's exit, because libvirt deletes the TPM state of a converted guest when its first QEMU ends.
 */
static void renew_replicator(const struct vm_ctx *vm)
{
	const struct ferry_deadline deadline = get_replicator_deadline(vm->opts);

	if (!vm->opts->gate)
		return;
	gate_replicator_stop(vm->opts->gate, deadline);
	call_or_warn(firmware_start_replicator, vm->opts->gate, vm->domain, deadline);
}

static bool was_booted_by_hand(const struct vm_ctx *vm)
{
	struct domstatus status;

	return virt_status_active(vm->domain, &status) && status.meta.state == RUN_META_NONE &&
	       status.job != VIRT_JOB_MIGRATION_IN;
}

/*
 * Make the checkpoints stale after killing a guest that was booted by hand. A stop through libvirt
 * does that in storage_register_run().
 */
static void revoke_memory(struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (storage_revoke_memory(vm, vm->def, true, &err) < 0)
		log_warning("%s: cannot update the owner record: %s", vm->domain, err.text);
}

/* Stop the guest, verify that its QEMU is gone, and recover an unfinished migration. */
static int stop_guest(struct vm_ctx *vm, struct vm_opts *opts, struct ferry_error *err)
{
	bool needs_recovery = false, unrecorded;
	uint64_t start_time = 0;
	pid_t pid;
	int r;

	vm_start_await_guard(vm);
	migration_await_exit(vm->domain, deadline_half(opts->deadline));
	vm->guest.stopping = true;
	/* Wait for libvirtd: without it the guest can only be killed, and its memory is lost. */
	vm->connect_deadline = vm_connect_deadline(opts);
	await_reboot(vm);
	pid = vm_find_instance(vm);
	if (pid > 0) {
		virt_instance_start(pid, &start_time);
		renew_replicator(vm);
	}

	if (pid == 0)
		r = stop_inactive(vm, err);
	else /* also if the search has failed */
		r = stop_active(vm, opts, &needs_recovery, err);
	if (r < 0)
		return r;
	if (pid != 0)
		await_reboot(vm);
	unrecorded = pid != 0 && !opts->gate && was_booted_by_hand(vm);
	r = kill_instances(vm, err);
	if (r < 0)
		return r;
	/*
	 * Wait for the original process too. The search misses a QEMU that is still exiting: it has
	 * no arguments any more, and libvirt may have removed its pid file.
	 */
	if (start_time) {
		r = virt_instance_wait_gone(pid, start_time, opts->deadline, err);
		if (r < 0)
			return r;
	}

	vm_reboot_forbid(vm);
	vm_overlay_unwatch(vm->opts, vm->domain);
	/* A guest that was gone already may have migrated with its overlay. */
	if (pid != 0)
		vm_overlay_after_stop(vm);
	/*
	 * The stop of the gate also ends the firmware replicator, but Pacemaker can restart the
	 * guest alone, and the replicator must not outlive its domain.
	 */
	if (opts->gate) {
		gate_replicator_stop(opts->gate, opts->deadline);
		vm_firmware_keep_unreplicated(vm);
	} else {
		vm_firmware_keep(vm);
	}
	if (needs_recovery) {
		r = migration_recover(vm->domain, opts, err);
		if (r < 0)
			return r;
	}
	if (unrecorded)
		revoke_memory(vm);
	return 0;
}

/* What the cluster says about the stop of an active guest. */
struct stop_reason {
	xmlDoc *cib; /* NULL if it was not read */
	bool wanted; /* the guest is known not to be disabled */
	bool side_effect; /* of a migration's history (history.h), or of a standby that ended */
};

static void stop_reason_clear(struct stop_reason *reason)
{
	xmlFreeDoc(reason->cib);
}

static struct ferry_deadline get_reason_deadline(const struct vm_opts *opts)
{
	return deadline_min(deadline_half(deadline_half(opts->deadline)), REASON_TIMEOUT_MS);
}

/* Whether Pacemaker restarts a healthy guest only because of its operation history (history.h). */
static bool is_caused_by_history(const struct vm_opts *opts, const xmlNode *cib,
				 struct ferry_deadline deadline)
{
	const bool dangling = history_is_dangling(cib, opts->instance, opts->node);

	if (history_end_restarts(cib, opts->instance, deadline))
		return true;
	/* Behind a gate a suspicion is enough: the owner record refuses a stale checkpoint. */
	if (storage_has_handoff(opts))
		return dangling || history_get(opts->instance) == HISTORY_PROBED ||
		       history_seems_active_twice(cib, opts->instance, opts->node);
	/* A rescue may use a local store, from which nothing is fetched once this node has left. */
	if (vm_standby_is_shutdown(cib, opts->node))
		return false;
	/* Nothing says that the next node could restore any other guest: see vm_standby.h. */
	return dangling && opts->stop_mode == VM_STOP_CHECKPOINT;
}

/*
 * If the CIB does not answer, the guest counts as disabled. A shutdown costs only its memory,
 * whereas a checkpoint that nobody expects may be resumed on a changed disk.
 */
static void read_reason(const struct vm_opts *opts, struct stop_reason *reason)
{
	const struct ferry_deadline deadline = get_reason_deadline(opts);
	struct ferry_error err = FERRY_ERROR_INIT;
	const xmlNode *cib;
	int r = pacemaker_query(NULL, NULL, deadline, &reason->cib, &err);

	cib = xmlDocGetRootElement(reason->cib);
	if (r == 0)
		r = cluster_resource_wanted_in(xml_child(cib, "configuration"), opts->instance,
					       deadline, &err);
	if (r < 0)
		log_warning("%s: may be disabled: %s", opts->instance, err.text);
	reason->wanted = r > 0;
	reason->side_effect = is_caused_by_history(opts, cib, deadline);
}

/* ferry restart and ferry restore stop a guest in order to boot it. */
static bool is_held_for_boot(const struct vm_opts *opts, const struct stop_reason *reason)
{
	g_autofree char *xpath =
		g_strdup_printf("configuration/resources//nvpair[@id='%s" CIB_HOLD_SUFFIX
				"-description" CIB_PAIR_SUFFIX "'][@value='%s' or @value='%s']",
				opts->instance, CIB_HOLDER_RESTART, CIB_HOLDER_RESTORE);

	return name_valid(opts->instance) &&
	       xml_xpath_node(xmlDocGetRootElement(reason->cib), xpath);
}

/*
 * Make OPTS keep the memory of a guest that nobody has meant to stop, and give up that of a guest
 * that is disabled or sick. A stop while the handoff is UNCONFIRMED is the recovery of a failed
 * migration.
 */
static void override_stop_mode(struct vm_opts *opts, const char *domain,
			       const struct stop_reason *reason, bool unconfirmed)
{
	/* A rescue never fails the stop, so it must not override on_full=fail. */
	if (!insists_on_checkpoint(opts) &&
	    (unconfirmed || (reason->wanted && reason->side_effect) ||
	     supervisor_get_eviction(opts->instance) == EVICTION_CHECKPOINT)) {
		opts->stop_mode = VM_STOP_CHECKPOINT;
		opts->rescue = true;
	}
	if (opts->must_save || unconfirmed) {
		opts->shutdown_if_disabled = false;
	} else if (opts->stop_mode == VM_STOP_CHECKPOINT) {
		if (vm_scripts_have_failed(opts)) {
			log_warning("%s: not saved, because a monitor script has failed", domain);
			opts->stop_mode = VM_STOP_SHUTDOWN;
		} else if (opts->instance && !reason->wanted &&
			   (opts->shutdown_if_disabled || is_held_for_boot(opts, reason))) {
			opts->stop_mode = VM_STOP_SHUTDOWN;
		}
	}
}

/* A QEMU that was only stopped by a signal is intact, and can still write the guest's data. */
static void continue_if_stopped(const struct vm_ctx *vm)
{
	struct domstatus status;

	if (virt_status_active(vm->domain, &status))
		hang_continue(&status);
}

/* Whether the stop may migrate the guest, should Pacemaker have been unable to (vm_standby.h). */
static bool may_migrate(const struct vm_ctx *vm)
{
	const struct vm_opts *opts = vm->opts;
	struct domstatus status;

	/* With on_full=fail, a save that is short of time would get the node fenced. */
	if (opts->must_save || (opts->full_fails && opts->gate) || vm_scripts_have_failed(opts) ||
	    is_hung(vm))
		return false;
	/* After a failed migration, the supervisor or the administrator wants a real stop. */
	if (history_get(opts->instance) == HISTORY_LEAVING ||
	    supervisor_get_eviction(opts->instance) != EVICTION_NONE)
		return false;
	if (!virt_status_active(vm->domain, &status) ||
	    (status.state != VIRT_RUNNING && status.state != VIRT_PAUSED_USER))
		return false;
	return status.meta.state == RUN_META_RUNNING ||
	       (status.meta.state == RUN_META_NONE && !storage_has_handoff(opts));
}

/* Apply save_config_on_stop by running "ferry save", which can reach the other nodes. */
static void save_config(const struct vm_ctx *vm)
{
	static const char program[] = FERRY_SBINDIR "/ferry";
	/* --force ignores the guest's lock, because ferry remove holds that during the stop. */
	const char *const argv[] = { program, "save", vm->opts->instance, "--force", NULL };
	const struct ferry_deadline deadline =
		deadline_min(vm->opts->deadline,
			     deadline_poll_ms(vm->opts->deadline) / SAVE_CONFIG_SHARE);
	struct ferry_error err = FERRY_ERROR_INIT;

	if (vm->opts->save_config && vm->opts->instance && vm_find_instance(vm) > 0 &&
	    run_checked(argv, deadline, NULL, &err) < 0)
		log_warning("%s: save_config_on_stop: %s", vm->domain, err.text);
}

int vm_stop(const struct vm_opts *opts, struct ferry_error *err)
{
	TAKEOVER_EXCLUDE(opts->gate, opts->deadline);
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct vm_opts effective = *opts;
	vm_autoctx struct vm_ctx vm = { 0 };
	ferry_cleanup(stop_reason_clear) struct stop_reason reason = { .cib = NULL };
	enum standby_result standby = STANDBY_NOT_TRIED;
	bool identified, unconfirmed;
	int r;

	effective.use_cached_config = vm_config_hangs(opts);
	identified = vm_identify_effective(&vm, &effective, &cause) == 0;
	opts = &effective;
	if (identified)
		continue_if_stopped(&vm);

	unconfirmed = storage_handoff_unconfirmed(opts);
	if (identified && opts->instance && vm_find_instance(&vm) != 0)
		read_reason(opts, &reason);
	if (reason.wanted && !unconfirmed && may_migrate(&vm))
		standby = vm_standby_migrate(opts, vm.domain, reason.cib);
	/* The guest may have been disabled during the wait. Without an answer, it is wanted. */
	if (standby != STANDBY_NOT_TRIED && vm_find_instance(&vm) != 0)
		reason.wanted = call_or_warn(cluster_resource_wanted, opts->instance,
					     get_reason_deadline(opts)) != 0;
	/* Otherwise, after a standby that has ended, Pacemaker starts it again. */
	if (standby == STANDBY_ENDED)
		reason.side_effect = true;
	override_stop_mode(&effective, vm.domain, &reason, unconfirmed);
	if (standby == STANDBY_TRIED && reason.wanted && opts->stop_mode != VM_STOP_CHECKPOINT &&
	    vm_find_instance(&vm) > 0)
		trace_event("memory-abandoned", "%s: it had to leave, and could not migrate",
			    vm.domain);
	if (identified && is_hung(&vm)) {
		log_warning("%s: QEMU hangs, destroying the domain", vm.domain);
		effective.stop_mode = VM_STOP_DESTROY;
		effective.full_fails = false;
	}

	if (identified) {
		save_config(&vm);
		r = stop_guest(&vm, &effective, err);
		if (r == 0)
			r = vm_cross_revoke(vm.domain, err);
		if (r < 0)
			return r;
		if (standby == STANDBY_TRIED)
			vm_standby_announce(opts, vm.domain);
		r = migration_delete_record(vm.domain, err);
		if (r < 0)
			return r;
	} else if ((opts->config || cause.err == EEXIST) && !opts->must_save) {
		/* A namesake, or a missing or invalid file, must not get the node fenced. */
		log_warning("%s; its guest is not on this node, nothing to stop", cause.text);
	} else {
		return error_copy(err, &cause);
	}

	if (unconfirmed) {
		r = storage_driver(opts)->handoff->undo(opts, err);
		if (r < 0)
			return r;
	}
	if (identified)
		trace_event("stopped", "%s", vm.domain);
	vm_identity_delete(opts);
	vm_scripts_end(opts);
	vm_utilization_forget(opts);
	return 0;
}
