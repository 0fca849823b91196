/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm stop and discard: the guest is proved gone when these return 0. A failed stop gets the node
 * fenced, and any libvirt call can hang. So a child process stops the guest through libvirt, and if
 * it fails or is late, the parent terminates QEMU by signal.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/agent/vm.h"
#include "lib/agent/vm_checkpoint.h"
#include "lib/catalog/command.h"
#include "lib/checkpoint/store.h"
#include "lib/cluster/history.h"
#include "lib/guest/agent.h"
#include "lib/migration/recover.h"
#include "lib/storage/storage.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/config.h"
#include "lib/vm/identity.h"
#include "lib/vm/jobs.h"

#define DESTROY_SHARE 5 /* a fifth of the action's time, at most ... */
#define DESTROY_MAX_MS \
	30000 /* ... this, is kept back for ending a guest that does not shut down \
	       */
#define ASK_MS 5000 /* for the answers of other nodes */
#define REPEAT_MS 3000 /* between shutdown requests: a booting guest misses them */
#define KILL_SHARE 8 /* of the action's time, kept back for terminating QEMU: ... */
#define KILL_MIN_MS 3000 /* ... at least this, if it is no more than half, ... */
#define KILL_MAX_MS 15000 /* ... and at most this */

static int shut_down(struct vm_ctx *vm, struct ferry_error *err)
{
	pid_t pid = virt_find_process(vm->domain, vm->info.uuid);
	struct ferry_error why = FERRY_ERROR_INIT;
	uint64_t start;

	if (pid <= 0 || proc_start_time(pid, &start, NULL) < 0)
		return 0;
	/* A killed save may have left the guest's file systems frozen: then it could not write its
	 * data at shutdown. */
	if (guest_agent_thaw(vm->dom, vm->domain, vm->opts->deadline, &why) < 0)
		log_warning("%s: its file systems are frozen: %s", vm->domain, why.text);
	trace_event("shutdown-requested", "%s", vm->domain);
	error_clear(&why);
	do {
		virt_shutdown(vm->dom, &why);
		if (proc_wait_gone(pid, start, deadline_min(vm->shutdown_deadline, REPEAT_MS),
				   NULL) == 0)
			return 0;
	} while (!deadline_passed(vm->shutdown_deadline));
	log_warning("%s did not shut down in time, and is destroyed%s%s", vm->domain,
		    why.code ? ": " : "", why.text);
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/* If saving fails, end the guest anyway: a failed stop gets the node fenced, with every guest on
 * it. */
static int save_held(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (vm_checkpoint_held(vm, &why) == 0)
		return 0;
	if (vm->opts->full_fails || vm->opts->must_save)
		return error_set(err, why.code, why.err, "%s", why.text);
	log_error("%s: its memory was held, cannot be saved, and is given up: %s", vm->domain,
		  why.text);
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/* Save and end the guest; if it cannot be saved, do what on_full says. */
static int save_or_shut_down(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = storage_check_replicated(vm, NULL,
					 &why); /* or the memory would not match the disk */

	if (r == 0)
		r = vm_identity_check_unchanged(vm, &why);
	if (r == 0)
		r = vm_checkpoint_stop(vm, &why);
	if (r == 0)
		return 0;
	if (vm->opts->full_fails && !vm->opts->rescue)
		return error_set(err, why.code, why.err,
				 "on_full='fail', and no checkpoint could be made: %s", why.text);
	log_warning("%s: no checkpoint could be made, so it is shut down: %s", vm->domain,
		    why.text);
	if (!vm->dom || vm->info.run == VIRT_OFF)
		return 0;
	if (vm->info.run == VIRT_RUNNING)
		return shut_down(vm, err);
	/* The guest could not even be resumed after the failed save. */
	return vm->info.meta.state == RUN_META_HELD
		       ? save_held(vm, err)
		       : guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/*
 * A process that was resuming, holding or saving the guest died half-way. Behind an open gate,
 * resume the guest first, which begins a new run: QEMU cannot save a guest twice without running it
 * in between.
 */
static void finish_claim(struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	const struct run_meta *meta = &vm->info.meta;
	bool open = false;

	if (vm->opts->stop_mode == VM_STOP_DESTROY ||
	    !(meta->state == RUN_META_HELD || meta->state == RUN_META_RESERVED) ||
	    (vm->info.run != VIRT_RUNNING && !(vm->info.run == VIRT_PAUSED_USER && meta->nonce[0])))
		return;
	if (storage_load(vm, &why) < 0 || vm_ctx_load_shared_owner(vm, &why) < 0 ||
	    !vm->guest.resource ||
	    (vm->guest.shared && vm->info.run != VIRT_RUNNING &&
	     storage_check_inactive_elsewhere(vm, deadline_min(vm->opts->deadline, ASK_MS), &why) <
		     0) ||
	    storage_is_writable(vm, &open, &why) < 0 || !open ||
	    storage_resume_guest(vm, &why) < 0 || vm_ctx_connect(vm, &why) < 0)
		log_info("%s: %s", vm->domain, why.code ? why.text : "its gate is closed");
}

/* on_full=fail asks for a failed stop rather than the loss of memory that is to be saved. */
static bool must_keep_memory(const struct vm_ctx *vm)
{
	const bool saving = vm->opts->stop_mode == VM_STOP_CHECKPOINT && !vm->opts->rescue;
	struct domstatus s;

	if (!vm->opts->full_fails || !virt_status_active(vm->domain, &s))
		return false;
	if (s.meta.state == RUN_META_HELD && s.run == VIRT_PAUSED_IOERROR)
		return true;
	if (s.run == VIRT_SHUTTING_DOWN || (s.run != VIRT_RUNNING && !domstate_leave_alone(s.run)))
		return false;
	return s.meta.state == RUN_META_HELD || (saving && s.meta.state != RUN_META_RESERVED);
}

/* A guest cannot shut down or be saved while it is paused for a job or suspended to RAM. */
static void end_job(struct vm_ctx *vm)
{
	const struct ferry_deadline half = deadline_reserve(vm->opts->deadline, 2, INT32_MAX);
	struct ferry_error why = FERRY_ERROR_INIT;

	if (vm->opts->stop_mode != VM_STOP_DESTROY &&
	    vm_await_idle(vm, !vm->opts->must_save, half, &why) < 0)
		log_warning("%s", why.text);
}

static int stop_present(struct vm_ctx *vm, struct ferry_error *err)
{
	const int owner_timeout_ms = storage_driver(vm->opts)->stop_owner_timeout_ms;

	end_job(vm);
	if (owner_timeout_ms)
		vm->guest.deadline = deadline_min(vm->opts->deadline, owner_timeout_ms);
	finish_claim(vm);
	storage_register_run(vm);
	vm->guest.deadline = vm->opts->deadline;
	if (vm->opts->stop_mode == VM_STOP_CHECKPOINT && vm->info.meta.state == RUN_META_RUNNING &&
	    (vm->info.run == VIRT_RUNNING || virt_paused_by_user(&vm->info)))
		return save_or_shut_down(vm, err);
	if (vm->opts->must_save && vm->info.meta.state != RUN_META_HELD)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%s' cannot be saved: it is %s, and its mark says '%s'; a guest "
				 "that Ferry let run can",
				 vm->domain, virt_state_name(vm->info.run),
				 run_meta_state_name(vm->info.meta.state));
	switch (vm->info.run) {
	case VIRT_OFF:
		return 0;
	case VIRT_PAUSED_USER:
	case VIRT_PAUSED_IOERROR: /* caused by a closed gate, whose stop then held the guest */
		if (vm->info.meta.state == RUN_META_HELD)
			return save_held(vm, err);
		break;
	case VIRT_RUNNING:
		if (vm->opts->stop_mode != VM_STOP_DESTROY)
			return shut_down(vm, err);
		break;
	default:
		if (domstate_leave_alone(vm->info.run) && must_keep_memory(vm))
			return error_set(err, OCF_ERR_GENERIC, EBUSY,
					 "on_full='fail', and '%s' cannot be saved: it is %s",
					 vm->domain, virt_state_name(vm->info.run));
		break;
	}
	return guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
}

/*
 * If the guest ends by itself while it is being stopped (a crash, or a copy whose source gives up
 * the move), one step or another fails. But the guest is gone, as requested, and a failed stop
 * would get the node fenced.
 */
static int forgive_gone(const struct vm_ctx *vm, int r, struct ferry_error *err)
{
	if (r == 0 || vm->opts->must_save || vm_find_process(vm) != 0)
		return r;
	log_warning("%s has ended while it was being stopped: %s", vm->domain,
		    err ? err->text : strerror(-r));
	error_clear(err);
	return 0;
}

/* Nothing of it may be left, whatever libvirt says. */
static int prove_gone(const struct vm_ctx *vm, struct ferry_error *err)
{
	pid_t pid;

	while ((pid = vm_find_process(vm)) > 0) {
		int r;

		log_warning("%s: terminating QEMU process %d by signal", vm->domain, (int)pid);
		r = proc_terminate(pid, vm->opts->deadline, err);
		if (r < 0) {
			error_context(err, "QEMU of '%s'", vm->domain);
			return r;
		}
	}
	if (pid < 0)
		return error_set(err, OCF_ERR_GENERIC, -pid,
				 "/proc cannot be searched for QEMU: %s", strerror(-pid));
	return 0;
}

/*
 * A dead mover's move cannot be settled yet, for example because the target does not answer:
 * vm_stop() tries again once the guest is gone. Without a handoff, a guest that is paused here may
 * have run on there, so its memory must not be saved as its latest.
 */
static void leave_unsettled(const struct vm_ctx *vm, struct vm_opts *stopping,
			    struct ferry_error *err)
{
	log_warning("%s is stopped all the same: %s", vm->domain,
		    err ? err->text : "its move is not settled");
	error_clear(err);
	if (!storage_driver(stopping)->handoff && vm->info.run != VIRT_RUNNING)
		stopping->stop_mode = VM_STOP_DESTROY;
}

struct stop {
	struct vm_ctx *v;
	struct vm_opts *opts; /* the same as V->opts */
};

/* For bounded(). REPLY, a bool: a dead mover's move must be settled once QEMU is gone. */
static int stop_by_libvirt(void *arg, void *reply, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	const struct stop *stop = arg;
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = stop->v;
	struct vm_opts *stopping = stop->opts;
	bool *ret_unsettled = reply;
	int r;

	/* All supported URIs lead to the same daemon, so a mistyped one need not cost the shutdown.
	 */
	if (stopping->hypervisor &&
	    strcmp(stopping->hypervisor, hypervisor_get()->system_uri) != 0 &&
	    virt_open(stopping->hypervisor, &vm->conn, NULL) < 0 &&
	    virt_open(hypervisor_get()->system_uri, &vm->conn, NULL) == 0) {
		log_warning("hypervisor='%s' cannot be reached; using %s", stopping->hypervisor,
			    hypervisor_get()->system_uri);
		stopping->hypervisor = hypervisor_get()->system_uri;
	}
	r = migration_recover(vm->domain, stopping, err);
	*ret_unsettled = r < 0;
	if (vm_ctx_connect(vm, &why) < 0) {
		error_clear(err);
		return error_set(err, why.code, why.err, "%s", why.text);
	}
	if (r == -EBUSY || (r < 0 && stopping->must_save))
		return r;
	if (r < 0)
		leave_unsettled(vm, stopping, err);
	return vm->dom ? forgive_gone(vm, stop_present(vm, err), err) : 0;
}

/* Stop a guest whose QEMU is here. 0 also if QEMU is left for prove_gone(). VM->opts is OPTS. */
static int stop_here(struct vm_ctx *vm, struct vm_opts *opts, bool *ret_unsettled,
		     struct ferry_error *err)
{
	const struct ferry_deadline end = opts->deadline;
	const struct ferry_deadline by_share = deadline_reserve(end, KILL_SHARE, KILL_MAX_MS);
	const struct ferry_deadline at_least = deadline_reserve(end, 2, KILL_MIN_MS);
	struct ferry_error why = FERRY_ERROR_INIT;
	struct stop stop = { vm, opts };
	int r;

	vm->shutdown_deadline = deadline_reserve(end, DESTROY_SHARE, DESTROY_MAX_MS);
	if (opts->must_save)
		return stop_by_libvirt(&stop, ret_unsettled, err);
	storage_warn_overlays(vm);
	*ret_unsettled = true; /* unless the child reports otherwise */
	opts->deadline = vm->guest.deadline = by_share.at < at_least.at ? by_share : at_least;
	r = bounded("the stop through libvirt", stop_by_libvirt, &stop, ret_unsettled,
		    sizeof *ret_unsettled, opts->deadline, &why);
	opts->deadline = end;
	if (r == 0)
		return 0;
	if (must_keep_memory(vm))
		return error_set(err, why.code, -r, "%s", why.text);
	log_warning("%s: %s", vm->domain, why.text);
	return 0;
}

static int stop_absent(const struct vm_ctx *vm, struct ferry_error *err)
{
	if (vm->opts->must_save)
		return error_set(err, OCF_ERR_GENERIC, ENOENT,
				 "'%s' is not here, so there is nothing to save", vm->domain);
	/* If a move took the guest, its certificate must be on the disk before the gate closes. */
	return migration_recover(vm->domain, vm->opts, err);
}

/* Is this stop what Pacemaker makes of a cleanup after a move (lib/cluster/history.h), and not what
 * an administrator has asked for? */
static bool follows_cleanup(const struct vm_opts *opts)
{
	return storage_driver(opts)->handoff && history_get(opts->instance) == HISTORY_PROBED &&
	       !cluster_resource_disabled(opts->instance, deadline_min(opts->deadline, ASK_MS));
}

int vm_stop(const struct vm_opts *opts, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	bool took, unsettled = false;
	struct vm_opts stopping = *opts;
	struct vm_ctx vm;
	uint64_t start = 0;
	pid_t pid;
	int r;

	stopping.kept_config = vm_config_hangs(opts);
	r = vm_identify(&vm, &stopping, &why);
	if (vm.gate[0])
		stopping.gate = vm.guest.resource = vm.gate;
	opts = &stopping;
	took = storage_handoff_unconfirmed(opts);
	/* A stop before Pacemaker has confirmed the move is the recovery of a failed move, too:
	 * save the guest's memory. A rescue never fails the stop, so it does not replace a
	 * checkpoint that was configured to. */
	if (!(opts->stop_mode == VM_STOP_CHECKPOINT && opts->full_fails) &&
	    (took || follows_cleanup(opts))) {
		stopping.stop_mode = VM_STOP_CHECKPOINT;
		stopping.rescue = true;
	}
	if (r < 0 && opts->config && !opts->must_save) {
		/* The file is missing or wrong, and the guest is not here. Failing would fence this
		 * node. */
		log_warning("%s; no guest of that file is here, so nothing is stopped", why.text);
		r = took ? storage_driver(opts)->handoff->undo(opts, err) : 0;
		goto out;
	}
	if (r < 0) {
		error_set(err, why.code, why.err, "%s", why.text);
		goto out;
	}
	vm.guest.stopping = true;
	/* Wait for libvirtd: without it the guest can only be killed, and its memory is lost. */
	vm.connect_deadline = vm_connect_deadline(opts);
	pid = vm_find_process(&vm);
	if (pid > 0)
		proc_start_time(pid, &start, NULL);
	r = pid != 0 ? stop_here(&vm, &stopping, &unsettled, err) : stop_absent(&vm, err);
	if (r == 0)
		r = prove_gone(&vm, err);
	/* An exiting process has no arguments, and libvirt may have removed its pid file. */
	if (r == 0 && start)
		r = proc_wait_gone(pid, start, opts->deadline, err);
	if (r == 0 && unsettled)
		r = migration_recover(vm.domain, opts, err);
	if (r == 0)
		r = migration_delete_record(vm.domain, err);
	if (r == 0 && took)
		r = storage_driver(opts)->handoff->undo(opts, err);
	if (r == 0)
		trace_event("stopped", "%s", vm.domain);
out:
	if (r == 0)
		vm_identity_delete(opts);
	vm_ctx_clear(&vm);
	return r;
}

static int note_newest(void *arg, const char *id, const struct manifest *manifest,
		       const struct ferry_error *why)
{
	uint64_t *newest = arg;

	(void)id;
	(void)why;
	if (manifest && manifest->epoch > *newest)
		*newest = manifest->epoch;
	return 0;
}

/* Delete the guest's saved memory wherever a start on this node would look, and its copies on other
 * nodes, which the next start would fetch. */
static int discard_saved(const struct vm_ctx *vm, struct ferry_error *err)
{
	uint64_t newest = vm->info.meta.epoch;
	struct ferry_error why = FERRY_ERROR_INIT;
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(vm->opts, dirs, err), r = n < 0 ? n : 0;

	for (int i = 0; r == 0 && i < n; i++) {
		const struct store store = { STORE_DIRECTORY, dirs[i].dir };

		store_each(&store, vm->domain, note_newest, &newest, NULL);
		r = store_prune(&store, vm->domain, NULL, err);
	}
	if (r == 0 && newest > 0 &&
	    ferryd_run_expire(vm->domain, newest, deadline_min(vm->opts->deadline, ASK_MS), &why) <
		    0)
		log_info("%s: copies of that memory on other nodes, if there are any, stay: %s",
			 vm->domain, why.text);
	return r;
}

int vm_discard(const struct vm_opts *opts, struct ferry_error *err)
{
	struct vm_ctx vm;
	int r = vm_identify(&vm, opts, err);

	if (r == 0)
		r = vm_ctx_connect(&vm, err);
	if (r == 0 && (vm.info.run == VIRT_RUNNING ||
		       (vm.info.run != VIRT_PAUSED_USER && vm.info.meta.state != RUN_META_HELD &&
			domstate_leave_alone(vm.info.run))))
		r = error_set(err, OCF_ERR_GENERIC, EBUSY,
			      "'%s' runs here: discard gives up held copies only; to stop the "
			      "guest use crm resource stop",
			      vm.domain);
	if (r == 0 && vm.info.run != VIRT_OFF) {
		log_warning("%s: the copy held here (epoch %llu) is given up by its operator",
			    vm.domain, (unsigned long long)vm.info.meta.epoch);
		r = guest_destroy(vm.dom, &vm.info, opts->deadline, err);
	}
	if (r == 0)
		r = discard_saved(&vm, err);
	vm_ctx_clear(&vm);
	return r;
}
