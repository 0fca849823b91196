/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The monitor action of ocf:ferry:vm. For a healthy guest it reads only libvirt's status file and
 * /proc, which takes a few milliseconds and no fork. Otherwise a child process queries libvirt.
 */
#include <errno.h>

#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/agent/vm_scripts.h"
#include "lib/vm/agent/vm_utilization.h"
#include "lib/vm/guest/qemu_ga.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/migration/converge.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/hang.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/resource/reboot.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"

#define CLUSTER_TIMEOUT_MS 5000
#define RECOVER_TIMEOUT_MS 5000

/* Waiting for a paused guest to be resumed after its gate has opened. */
#define RESUME_TRIES 6
#define RESUME_POLL_MS 500

/* Waiting for the new QEMU after a revert to a snapshot. */
#define REVERT_TIMEOUT_MS 5000
#define REVERT_TRIES 4
#define REVERT_POLL_MS 50

/* An eighth of the action's time, up to a limit, is reserved for reporting that libvirt hangs. */
#define REPORT_SHARE 8
#define REPORT_MAX_MS 2000

struct monitor_result {
	int code;
	enum virt_state state;
	struct ferry_error reason;
};

static bool is_paused_by_ferry(enum virt_state state, const struct run_meta *meta)
{
	return state == VIRT_PAUSED_USER && run_meta_is_waiting(meta);
}

/*
 * Whether the guest is held or reserved although its gate is open. This does not query libvirt,
 * because the action that opened the gate may be waiting for libvirt too.
 */
static bool awaits_resume(const struct vm_ctx *vm)
{
	struct domstatus status;

	return storage_get_access(vm->opts) == STORAGE_OPEN && !restore_is_locked(vm->domain) &&
	       virt_status_active(vm->domain, &status) &&
	       is_paused_by_ferry(status.state, &status.meta);
}

/*
 * Whether the action that opened the gate has failed to resume the guest. On a busy node that
 * action may take a while, so this is true only if the guest still waits when the cluster is idle.
 */
static bool resume_was_missed(const struct vm_ctx *vm)
{
	for (int i = 0; i < RESUME_TRIES; i++) {
		if (!awaits_resume(vm))
			return false;
		deadline_sleep(vm->opts->deadline, RESUME_POLL_MS);
	}
	if (pacemaker_is_idle(deadline_min(vm->opts->deadline, CLUSTER_TIMEOUT_MS), NULL) <= 0)
		return false;
	return awaits_resume(vm);
}

/* Thaw the guest's file systems if a save has left them frozen. Returns the OCF code. */
static int thaw_guest(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	/* Expires before query_libvirt() gives up. */
	const struct ferry_deadline deadline =
		deadline_reserve(vm->opts->deadline, REPORT_SHARE / 2, 2 * REPORT_MAX_MS);
	/* A backup thaws the guest itself, once it has its point in time. */
	int r = vm_backup_is_locked(vm->domain)
			? 0
			: qemu_ga_thaw(vm->dom, vm->domain, deadline, &cause);

	if (r < 0) {
		error_clear(err);
		error_set(err, OCF_DEGRADED, 0,
			  "%s: file systems are still frozen after a save: %s; once its agent "
			  "responds, run: virsh domfsthaw '%s'",
			  vm->domain, cause.text, vm->domain);
		return OCF_DEGRADED;
	}
	/* If the thaw failed when the guest was resumed, so did setting its clock. */
	if (r > 0 && !vm->opts->keep_clock)
		qemu_ga_set_clock(vm->dom, vm->domain, deadline);
	return OCF_SUCCESS;
}

/*
 * Try to end a pre-copy that has lost its worker, and that may have paused the guest. Returns true,
 * and sets *RET_CODE, if the migration remains unfinished. Otherwise VM->info is up to date.
 */
static bool precopy_is_unfinished(struct vm_ctx *vm, int *ret_code, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = migration_recover_precopy(vm, &cause);

	if (r == 0)
		return false;
	/* -EBUSY means that the worker is alive, and the migration still in progress. */
	*ret_code = r == -EBUSY ? OCF_SUCCESS : OCF_DEGRADED;
	error_clear(err);
	if (r != -EBUSY)
		error_set(err, OCF_DEGRADED, 0,
			  "%s: cannot recover from a failed migration yet: %s", vm->domain,
			  cause.text);
	return true;
}

/* The OCF code for this state. ERR gets the reason for OCF_ERR_GENERIC and OCF_DEGRADED. */
static int state_to_ocf(const struct vm_ctx *vm, enum virt_state state, const struct run_meta *meta,
			struct ferry_error *err)
{
	const int code = domstate_monitor_code(state);
	struct migration_record record;

	if (is_paused_by_ferry(state, meta))
		return OCF_SUCCESS;
	/*
	 * The gate's monitor reports a closed gate, and its start resumes the guest. Failing here
	 * too would restart the guest and lose its memory.
	 */
	if (state == VIRT_PAUSED_IOERROR && storage_get_access(vm->opts) == STORAGE_CLOSED) {
		log_warning("%s: paused until its gate is opened", vm->domain);
		return OCF_SUCCESS;
	}
	/* The source of a migration counts as running. */
	if (state == VIRT_PAUSED_MIGRATING && migration_file_read(vm->domain, &record, NULL) == 0 &&
	    record.phase != MIGRATION_NONE &&
	    virt_instance_alive(record.source_pid, record.source_start_time))
		return OCF_SUCCESS;
	if (state == VIRT_OFF && vm_find_instance(vm) != 0) {
		error_fail(err, EIO, "%s: %s is unknown to libvirt; restart libvirtd, or kill it",
			   vm->domain, hypervisor_get()->instance_name);
		return OCF_ERR_GENERIC;
	}
	if (state == VIRT_PAUSED_USER && vm_is_unproved(vm->opts->instance, vm->domain))
		error_set(err, code, 0,
			  "%s: left by a migration in doubt; do not resume it; see ferry recover",
			  vm->domain);
	else if (state == VIRT_PAUSED_USER)
		error_set(err, code, 0, "%s: " VM_PAUSED_BY_USER ", until: virsh resume '%s'",
			  vm->domain, vm->domain);
	else if (code == OCF_DEGRADED || code == OCF_ERR_GENERIC)
		error_set(err, code, EIO, "%s: %s; see virsh domstate --reason '%s'", vm->domain,
			  virt_state_name(state), vm->domain);
	return code;
}

/*
 * Ask libvirt for the guest's state, and fill the struct monitor_result in REPLY. This runs in
 * bounded(), and fails only if libvirt does not answer.
 */
static int query_in_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = arg;
	struct monitor_result *result = reply;
	struct domstatus status;
	int r = vm_ctx_connect(vm, err);

	/* A gate that was just opened resumes its guest within a moment: not a failure yet. */
	for (int i = 0; r == 0 && vm->info.state == VIRT_PAUSED_IOERROR && i < RESUME_TRIES; i++) {
		const enum storage_access access = storage_get_access(vm->opts);

		if (access == STORAGE_DIRECT || access == STORAGE_CLOSED)
			break;
		deadline_sleep(vm->opts->deadline, RESUME_POLL_MS);
		r = vm_ctx_connect(vm, err);
	}
	if (r < 0)
		return r;
	result->state = vm->info.state;
	if (precopy_is_unfinished(vm, &result->code, &result->reason))
		return 0;
	result->state = vm->info.state;
	if (result->state == VIRT_RUNNING) {
		result->code = thaw_guest(vm, &result->reason);
		return 0;
	}
	/*
	 * Prefer the state in the status file, which also reflects the domain's job. But libvirt
	 * does not write every failure to that file, so it may say "running" wrongly.
	 */
	if (result->state != VIRT_OFF && virt_status_active(vm->domain, &status) &&
	    (result->state == VIRT_PAUSED_MIGRATING || status.state != VIRT_RUNNING))
		result->state = status.state;
	if (result->state == VIRT_UNKNOWN)
		result->state = virt_query_hypervisor(vm->dom);
	result->code = state_to_ocf(vm, result->state, &vm->info.meta, &result->reason);
	return 0;
}

/*
 * Query libvirt, and fall back to its status file if it does not answer. Guests outlive libvirtd,
 * so a dead or hung libvirtd makes a healthy guest only degraded, and never "not running".
 */
static int query_libvirt(struct vm_ctx *vm, struct monitor_result *result, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct domstatus status;
	int r = bounded("libvirt", query_in_child, vm, result, sizeof *result,
			deadline_reserve(vm->opts->deadline, REPORT_SHARE, REPORT_MAX_MS), &cause);

	if (r == 0)
		return 0;
	if (!virt_status_active(vm->domain, &status))
		return error_copy_as(err, -r, &cause);
	result->state = status.state;
	result->code = state_to_ocf(vm, status.state, &status.meta, &result->reason);
	if (result->code == OCF_NOT_RUNNING)
		return error_copy_as(err, -r, &cause);
	if (result->code == OCF_SUCCESS) {
		result->code = OCF_DEGRADED;
		error_set(&result->reason, OCF_DEGRADED, 0, "%s: %s, but: %s", vm->domain,
			  virt_state_name(status.state), cause.text);
	}
	return 0;
}

/* Fill RESULT and return true if the status file proves that the guest needs no repair. */
static bool result_from_status(const struct vm_ctx *vm, const struct domstatus *status,
			       struct monitor_result *result)
{
	const bool held = is_paused_by_ferry(status->state, &status->meta);

	if ((!held && domstate_monitor_code(status->state) != OCF_SUCCESS) ||
	    (status->state == VIRT_RUNNING && status->frozen) ||
	    (hypervisor_has(HYPERVISOR_MIGRATION_CONTROL) && migration_is_abandoned(vm->domain)))
		return false;
	result->state = held ? VIRT_RUNNING : status->state;
	result->code = OCF_SUCCESS;
	if (held && resume_was_missed(vm)) {
		result->code = OCF_DEGRADED;
		error_set(&result->reason, OCF_DEGRADED, 0,
			  "%s: paused although its gate is open; unless it is being saved, run: "
			  "ferry-gate open --drbd-resource %s --domain '%s'",
			  vm->domain, vm->opts->gate, vm->domain);
	}
	return true;
}

/* The guest is gone. Write a missing handoff token while libvirt's log still proves a migration. */
static void recover_migration(const struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct vm_opts opts = *vm->opts;

	opts.deadline = deadline_min(opts.deadline, RECOVER_TIMEOUT_MS);
	if (migration_recover(vm->domain, &opts, &err) < 0)
		log_info("%s: cannot recover the migration yet: %s", vm->domain, err.text);
}

/* Whether the guest was on this node, and no stop, restore or migration explains its absence. */
static bool is_expected(const struct vm_ctx *vm)
{
	struct migration_record record;

	return vm_identity_recorded(vm->opts) && !restore_is_locked(vm->domain) &&
	       migration_file_read(vm->domain, &record, NULL) >= 0 &&
	       record.phase == MIGRATION_NONE;
}

/*
 * Fill RESULT from the cheapest source that is conclusive; it is left as "not running" if there is
 * no instance. STATUS is NULL if libvirt's status file does not show the guest as active.
 */
static int query_state(struct vm_ctx *vm, const struct domstatus *status, bool deep,
		       struct monitor_result *result, struct ferry_error *err)
{
	if (status) {
		const int code = hang_check(status, &result->reason);

		/* A query of libvirt might wait for this QEMU. */
		if (code != OCF_SUCCESS) {
			result->code = code;
			result->state = status->state;
			return 0;
		}
	}
	if (!deep && status && result_from_status(vm, status, result))
		return 0;
	if (restore_is_locked(vm->domain)) { /* the gate's start is restoring the guest */
		*result = (struct monitor_result){ .code = OCF_SUCCESS,
						   .state = VIRT_PAUSED_MIGRATING };
		return 0;
	}
	if (!deep && vm_find_instance(vm) == 0) { /* no need to query libvirt */
		recover_migration(vm);
		return 0;
	}
	return query_libvirt(vm, result, err);
}

/* For bounded(). */
static int prepare_definition(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = arg;
	const int r = vm_ctx_connect(vm, err);

	if (r < 0 || vm->info.state == VIRT_OFF)
		return r;
	vm_config_recreate(vm);
	return vm_reboot_prepare(vm, err);
}

/*
 * Once a probe has found a guest that a migration has brought, Pacemaker runs neither its start nor
 * migrate_from. So leave the state for its resume and its monitors that those would have left. The
 * guest may have returned before this node's stop, and so to the records of its earlier stay.
 */
static void record_unannounced_arrival(struct vm_ctx *vm, const struct domstatus *status)
{
	const enum run_meta_state arrived = vm->opts->gate ? RUN_META_HELD : RUN_META_RUNNING;

	if (!vm->opts->probe || vm_identity_proved(vm->opts))
		return;
	/* An adopted guest has no run metadata, but may have migrated too. */
	if (!vm->opts->gate)
		call_or_warn(migration_delete_record, vm->domain);
	if (status->meta.state != arrived)
		return;
	vm_write_resume_policy(vm);
	call_or_warn(vm_scripts_begin, vm, false);
	if (!vm->opts->gate)
		call_or_warn(bounded, "preparing the definition", prepare_definition, vm, NULL, 0,
			     deadline_half(vm->opts->deadline));
}

/*
 * For bounded(): clean up after a backup whose command has died. Its job's scratch files would grow
 * until the guest's writes fail.
 */
static int clean_up_backup(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = arg;
	struct domstatus status;
	const bool active = virt_status_active(vm->domain, &status);
	ferry_autoclose int lock = -1;
	int r;

	if (!(active && vm_backup_is_ours(&status)) && !vm_backup_blocks_definition(vm->domain))
		return 0;
	lock = vm_backup_lock(vm->domain, deadline_in(0), NULL);
	if (lock < 0)
		return 0;
	log_warning("%s: aborting a backup whose command has died", vm->domain);
	r = active ? vm_ctx_connect(vm, err) : 0;
	if (r == 0)
		vm_backup_abort(vm->dom, vm->domain, vm->opts->deadline);
	return r;
}

/* A recovery would boot the guest, although its memory waits at the destination. */
static int report_departure(const struct vm_ctx *vm, struct monitor_result *result,
			    struct ferry_error *err)
{
	result->code = OCF_DEGRADED;
	error_clear(err);
	error_set(err, OCF_DEGRADED, 0,
		  "%s: paused in another cluster; if this lasts, run: ferry recover %s", vm->domain,
		  vm->domain);
	return 0;
}

static int monitor_guest(struct vm_ctx *vm, bool deep, struct monitor_result *result,
			 struct ferry_error *err)
{
	struct domstatus status;
	bool active;

	/*
	 * To revert to a snapshot, or to reboot a Xen guest, libvirt replaces the instance, perhaps
	 * during a query. So if nothing explains an absence, wait for a start, and confirm it.
	 */
	for (int attempt = 1;; attempt++) {
		int r;

		active = virt_status_active(vm->domain, &status);
		if (!active && is_expected(vm)) {
			struct ferry_deadline deadline = deadline_half(vm->opts->deadline);

			if (hypervisor_has(HYPERVISOR_RESET))
				deadline = deadline_min(deadline, REVERT_TIMEOUT_MS);
			vm_await_start(vm, deadline);
			active = virt_status_active(vm->domain, &status);
		}
		r = query_state(vm, active ? &status : NULL, deep, result, err);
		if (vm_cross_has_left(vm->domain))
			return report_departure(vm, result, err);
		if (r < 0)
			return r;
		if (result->code != OCF_NOT_RUNNING)
			break;
		if (attempt == REVERT_TRIES || !is_expected(vm))
			return vm_cross_revoke(vm->domain, err);
		deadline_sleep(vm->opts->deadline, REVERT_POLL_MS);
	}

	if (active && !vm_is_unproved(vm->opts->instance, vm->domain)) {
		record_unannounced_arrival(vm, &status);
		vm_identity_record(vm);
		vm_overlay_watch(vm);
		vm_firmware_protect(vm, &status);
	}
	if (active && result->code == OCF_SUCCESS && status.state == VIRT_RUNNING &&
	    !vm->opts->probe)
		result->code = vm_scripts_monitor(vm, &result->reason);
	if (result->code == OCF_ERR_GENERIC)
		return error_fail(err, EIO, "%s", result->reason.text);
	if (active && storage_check_replicated(vm, &status, &result->reason) < 0)
		result->code = OCF_DEGRADED;
	if (result->code == OCF_DEGRADED)
		error_set(err, OCF_DEGRADED, 0, "%s", result->reason.text);
	vm_utilization_update(vm);
	history_monitor(vm->opts->instance, vm->opts->probe, vm->opts->deadline);
	return 0;
}

int vm_monitor(const struct vm_opts *opts, bool deep, int *ret_code, const char **ret_state,
	       struct ferry_error *err)
{
	struct monitor_result result = { .code = OCF_NOT_RUNNING, .state = VIRT_OFF };
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct vm_opts effective = *opts;
	vm_autoctx struct vm_ctx vm = { 0 };
	int r;

	/* Once the guest's identity is recorded, the monitor need not read the config file. */
	effective.use_cached_config =
		opts->instance && (vm_identity_recorded(opts) || vm_config_hangs(opts));
	r = vm_identify_effective(&vm, &effective, &cause);
	if (r == 0) {
		r = monitor_guest(&vm, deep, &result, err);
		/* A node that has crashed gets no stop, so its probe keeps the firmware files. */
		if (r == 0 && opts->probe && result.code == OCF_NOT_RUNNING)
			vm_firmware_keep(&vm);
		if (r == 0 && (opts->probe || vm_backup_has_run(vm.domain)))
			call_or_warn(bounded, "cleaning up after a backup", clean_up_backup, &vm,
				     NULL, 0,
				     deadline_min(deadline_half(opts->deadline),
						  RECOVER_TIMEOUT_MS));
	} else if (r == -EEXIST || (vm.config_error.code && !vm.xml)) {
		log_warning("%s", cause.text); /* not running; a start will report the error */
		r = 0;
	} else {
		error_copy_as(err, -r, &cause);
	}
	*ret_code = result.code;
	if (ret_state)
		*ret_state = virt_state_name(result.state);
	return r;
}
