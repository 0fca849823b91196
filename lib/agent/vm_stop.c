/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm stop and discard: the guest is proved gone when these return 0. A failed stop gets the node
 * fenced, and any libvirt call can hang. So a child process stops the guest through libvirt, and if
 * it fails or is late, the parent terminates QEMU by signal.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/agent.h"
#include "lib/migration/handoff.h"
#include "lib/vm/shared.h"
#include "lib/vm/vm.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/config.h"
#include "lib/vm/identity.h"
#include "lib/vm/jobs.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/bounded.h"
#include "lib/catalog/command.h"
#include "lib/cluster/history.h"
#include "lib/util/proc.h"
#include "lib/checkpoint/store.h"
#include "lib/virt/status.h"
#include "lib/util/ocf.h"

#define DESTROY_SHARE 5 /* a fifth of the action's time, at most ... */
#define DESTROY_MAX_MS 30000 /* ... this, is kept back for ending a guest that does not shut down \
			      */
#define ASK_MS 5000 /* for the answers of other nodes */
#define TELL_MS \
	15000 /* for the stamp on shared storage: if a cluster or file server hangs, time must be \
		 left for the shutdown */
#define REPEAT_MS 3000 /* between shutdown requests: a booting guest misses them */
#define KILL_SHARE 8 /* of the action's time, kept back for terminating QEMU: ... */
#define KILL_MIN_MS 3000 /* ... at least this, if it is no more than half, ... */
#define KILL_MAX_MS 15000 /* ... and at most this */

static int shut_down(struct vm_ctx *v, struct ferry_error *e)
{
	pid_t pid = proc_find_qemu(v->domain, v->info.uuid);
	struct ferry_error why = FERRY_ERROR_INIT;
	uint64_t start;

	if (pid <= 0 || proc_start_time(pid, &start, NULL) < 0)
		return 0;
	/* A killed save may have left the guest's file systems frozen: then it could not write its
	 * data at shutdown. */
	if (guest_agent_thaw(v->dom, v->domain, v->o->deadline, &why) < 0)
		log_warning("%s: its file systems are frozen: %s", v->domain, why.text);
	step("shutdown-asked", "%s", v->domain);
	error_clear(&why);
	do {
		virt_shutdown(v->dom, &why);
		if (proc_wait_gone(pid, start, deadline_min(v->grace, REPEAT_MS), NULL) == 0)
			return 0;
	} while (!deadline_passed(v->grace));
	log_warning("%s did not shut down in time, and is destroyed%s%s", v->domain,
		    why.code ? ": " : "", why.text);
	return guest_end(v->dom, &v->info, v->o->deadline, e);
}

/* If saving fails, end the guest anyway: a failed stop gets the node fenced, with every guest on
 * it. */
static int save_held(struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (vm_checkpoint_held(v, &why) == 0)
		return 0;
	if (v->o->full_fails || v->o->must_save)
		return error_set(e, why.code, why.err, "%s", why.text);
	log_error("%s: its memory was held, cannot be saved, and is given up: %s", v->domain,
		  why.text);
	return guest_end(v->dom, &v->info, v->o->deadline, e);
}

/* Save and end the guest; if it cannot be saved, do what on_full says. */
static int save_or_shut_down(struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = vm_check_replicated(v, NULL, &why); /* or the memory would not match the disk */

	if (r == 0)
		r = vm_identity_check_unchanged(v, &why);
	if (r == 0)
		r = vm_checkpoint_stop(v, &why);
	if (r == 0)
		return 0;
	if (v->o->full_fails && !v->o->rescue)
		return error_set(e, why.code, why.err,
				 "on_full='fail', and no checkpoint could be made: %s", why.text);
	log_warning("%s: no checkpoint could be made, so it is shut down: %s", v->domain, why.text);
	if (!v->dom || v->info.run == VIRT_OFF)
		return 0;
	if (v->info.run == VIRT_RUNNING)
		return shut_down(v, e);
	/* The guest could not even be resumed after the failed save. */
	return v->info.mark.state == MARK_HELD ? save_held(v, e)
					       : guest_end(v->dom, &v->info, v->o->deadline, e);
}

/*
 * A process that was resuming, holding or saving the guest died half-way. Behind an open gate,
 * resume the guest first, which begins a new run: QEMU cannot save a guest twice without running it
 * in between.
 */
static void finish_claim(struct vm_ctx *v)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	const struct mark *m = &v->info.mark;
	bool open = false;

	if (v->o->stop_mode == VM_STOP_DESTROY ||
	    !(m->state == MARK_HELD || m->state == MARK_RESERVED) ||
	    (v->info.run != VIRT_RUNNING && !(v->info.run == VIRT_PAUSED_USER && m->nonce[0])))
		return;
	if (vm_ctx_disk(v, &why) < 0 || vm_ctx_shared(v, &why) < 0 || !v->where.resource ||
	    (v->where.shared && v->info.run != VIRT_RUNNING &&
	     shared_alone(v, deadline_min(v->o->deadline, ASK_MS), NULL, &why) < 0) ||
	    vm_gate_is_open(v, &open, &why) < 0 || !open || vm_run_if_open(v, &why) < 0 ||
	    vm_ctx_connect(v, &why) < 0)
		log_info("%s: %s", v->domain, why.code ? why.text : "its gate is closed");
}

/* On shared storage the stamp must name the run that now ends, or older memory elsewhere would be
 * taken for the guest's latest. */
static void tell_run(struct vm_ctx *v)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	if (v->o->gate || v->info.run != VIRT_RUNNING ||
	    (v->o->stop_mode != VM_STOP_CHECKPOINT && !v->info.mark.nonce[0]))
		return;
	r = vm_ctx_disk(v, &why);
	if (r == 0)
		r = vm_ctx_shared(v, &why);
	if (r == 0 && v->where.shared) {
		shared_stamp_keep(v->where.shared,
				  true); /* until the saved memory is noted in it */
		r = guest_enrol(v->dom, &v->where, &why);
	}
	if (r == 0 && v->where.shared)
		r = virt_look(v->dom, &v->info, &why);
	if (r < 0)
		log_warning("%s: whether its stamp is that of this run cannot be seen to: %s",
			    v->domain, why.text);
}

/* on_full=fail asks for a failed stop rather than the loss of memory that is to be saved. */
static bool must_keep_memory(const struct vm_ctx *v)
{
	const bool saving = v->o->stop_mode == VM_STOP_CHECKPOINT && !v->o->rescue;
	struct domstatus s;

	if (!v->o->full_fails || !virt_status_active(v->domain, &s))
		return false;
	if (s.mark.state == MARK_HELD && s.run == VIRT_PAUSED_IOERROR)
		return true;
	if (s.run == VIRT_SHUTTING_DOWN || (s.run != VIRT_RUNNING && !domstate_leave_alone(s.run)))
		return false;
	return s.mark.state == MARK_HELD || (saving && s.mark.state != MARK_RESERVED);
}

/* A guest cannot shut down or be saved while it is paused for a job or suspended to RAM. */
static void end_job(struct vm_ctx *v)
{
	const struct ferry_deadline half = deadline_keep(v->o->deadline, 2, INT32_MAX);
	struct ferry_error why = FERRY_ERROR_INIT;

	if (v->o->stop_mode != VM_STOP_DESTROY &&
	    vm_await_idle(v, !v->o->must_save, half, &why) < 0)
		log_warning("%s", why.text);
}

static int stop_present(struct vm_ctx *v, struct ferry_error *e)
{
	end_job(v);
	if (!v->o->gate)
		v->where.deadline = deadline_min(v->o->deadline, TELL_MS);
	finish_claim(v);
	tell_run(v);
	v->where.deadline = v->o->deadline;
	if (v->o->stop_mode == VM_STOP_CHECKPOINT && v->info.mark.state == MARK_RUNNING &&
	    (v->info.run == VIRT_RUNNING || virt_paused_by_user(&v->info)))
		return save_or_shut_down(v, e);
	if (v->o->must_save && v->info.mark.state != MARK_HELD)
		return error_set(e, OCF_ERR_GENERIC, EINVAL,
				 "'%s' cannot be saved: it is %s, and its mark says '%s'; a guest "
				 "that Ferry let run can",
				 v->domain, virt_run_name(v->info.run),
				 mark_state_name(v->info.mark.state));
	switch (v->info.run) {
	case VIRT_OFF:
		return 0;
	case VIRT_PAUSED_USER:
	case VIRT_PAUSED_IOERROR: /* caused by a closed gate, whose stop then held the guest */
		if (v->info.mark.state == MARK_HELD)
			return save_held(v, e);
		break;
	case VIRT_RUNNING:
		if (v->o->stop_mode != VM_STOP_DESTROY)
			return shut_down(v, e);
		break;
	default:
		if (domstate_leave_alone(v->info.run) && must_keep_memory(v))
			return error_set(e, OCF_ERR_GENERIC, EBUSY,
					 "on_full='fail', and '%s' cannot be saved: it is %s",
					 v->domain, virt_run_name(v->info.run));
		break;
	}
	return guest_end(v->dom, &v->info, v->o->deadline, e);
}

/*
 * If the guest ends by itself while it is being stopped (a crash, or a copy whose source gives up
 * the move), one step or another fails. But the guest is gone, as requested, and a failed stop
 * would get the node fenced.
 */
static int forgive_gone(const struct vm_ctx *v, int r, struct ferry_error *e)
{
	if (r == 0 || v->o->must_save || vm_find_qemu(v) != 0)
		return r;
	log_warning("%s has ended while it was being stopped: %s", v->domain,
		    e ? e->text : strerror(-r));
	error_clear(e);
	return 0;
}

/* Nothing of it may be left, whatever libvirt says. */
static int prove_gone(const struct vm_ctx *v, struct ferry_error *e)
{
	pid_t pid;

	while ((pid = vm_find_qemu(v)) > 0) {
		int r;

		log_warning("%s: terminating QEMU process %d by signal", v->domain, (int)pid);
		r = proc_terminate(pid, v->o->deadline, e);
		if (r < 0) {
			error_context(e, "QEMU of '%s'", v->domain);
			return r;
		}
	}
	if (pid < 0)
		return error_set(e, OCF_ERR_GENERIC, -pid, "/proc cannot be searched for QEMU: %s",
				 strerror(-pid));
	return 0;
}

/*
 * A dead mover's move cannot be settled yet, for example because the target does not answer:
 * vm_stop() tries again once the guest is gone. Without a gate, a guest that is paused here may
 * have run on there, so its memory must not be saved as its latest.
 */
static void leave_unsettled(const struct vm_ctx *v, struct vm_opts *stopping, struct ferry_error *e)
{
	log_warning("%s is stopped all the same: %s", v->domain,
		    e ? e->text : "its move is not settled");
	error_clear(e);
	if (!stopping->gate && v->info.run != VIRT_RUNNING)
		stopping->stop_mode = VM_STOP_DESTROY;
}

struct stop {
	struct vm_ctx *v;
	struct vm_opts *o; /* the same as V->o */
};

/* For bounded(). REPLY, a bool: a dead mover's move must be settled once QEMU is gone. */
static int stop_by_libvirt(void *arg, void *reply, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	const struct stop *stop = arg;
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *v = stop->v;
	struct vm_opts *stopping = stop->o;
	bool *ret_unsettled = reply;
	int r;

	/* All supported URIs lead to the same daemon, so a mistyped one need not cost the shutdown.
	 */
	if (stopping->hypervisor && strcmp(stopping->hypervisor, VIRT_SYSTEM_URI) != 0 &&
	    virt_open(stopping->hypervisor, &v->conn, NULL) < 0 &&
	    virt_open(VIRT_SYSTEM_URI, &v->conn, NULL) == 0) {
		log_warning("hypervisor='%s' cannot be reached; using " VIRT_SYSTEM_URI,
			    stopping->hypervisor);
		stopping->hypervisor = VIRT_SYSTEM_URI;
	}
	r = vm_settle(v->domain, stopping, e);
	*ret_unsettled = r < 0;
	if (vm_ctx_connect(v, &why) < 0) {
		error_clear(e);
		return error_set(e, why.code, why.err, "%s", why.text);
	}
	if (r == -EBUSY || (r < 0 && stopping->must_save))
		return r;
	if (r < 0)
		leave_unsettled(v, stopping, e);
	return v->dom ? forgive_gone(v, stop_present(v, e), e) : 0;
}

/* Stop a guest whose QEMU is here. 0 also if QEMU is left for prove_gone(). V->o is O. */
static int stop_here(struct vm_ctx *v, struct vm_opts *o, bool *ret_unsettled,
		     struct ferry_error *e)
{
	const struct ferry_deadline end = o->deadline;
	const struct ferry_deadline by_share = deadline_keep(end, KILL_SHARE, KILL_MAX_MS);
	const struct ferry_deadline at_least = deadline_keep(end, 2, KILL_MIN_MS);
	struct ferry_error why = FERRY_ERROR_INIT;
	struct stop stop = { v, o };
	int r;

	v->grace = deadline_keep(end, DESTROY_SHARE, DESTROY_MAX_MS);
	if (o->must_save)
		return stop_by_libvirt(&stop, ret_unsettled, e);
	vm_warn_overlays(v);
	*ret_unsettled = true; /* unless the child reports otherwise */
	o->deadline = v->where.deadline = by_share.at < at_least.at ? by_share : at_least;
	r = bounded("the stop through libvirt", stop_by_libvirt, &stop, ret_unsettled,
		    sizeof *ret_unsettled, o->deadline, &why);
	o->deadline = end;
	if (r == 0)
		return 0;
	if (must_keep_memory(v))
		return error_set(e, why.code, -r, "%s", why.text);
	log_warning("%s: %s", v->domain, why.text);
	return 0;
}

static int stop_absent(const struct vm_ctx *v, struct ferry_error *e)
{
	if (v->o->must_save)
		return error_set(e, OCF_ERR_GENERIC, ENOENT,
				 "'%s' is not here, so there is nothing to save", v->domain);
	/* If a move took the guest, its certificate must be on the disk before the gate closes. */
	return vm_settle(v->domain, v->o, e);
}

/* Is this stop what Pacemaker makes of a cleanup after a move (lib/cluster/history.h), and not what an
 * administrator has asked for? */
static bool follows_cleanup(const struct vm_opts *o)
{
	return o->gate && history_of(o->instance) == HISTORY_PROBED &&
	       !cluster_disabled(o->instance, deadline_min(o->deadline, ASK_MS));
}

int vm_stop(const struct vm_opts *o, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	bool took, unsettled = false;
	struct vm_opts stopping = *o;
	struct vm_ctx v;
	uint64_t start = 0;
	pid_t pid;
	int r;

	stopping.kept_config = vm_config_hangs(o);
	r = vm_identify(&v, &stopping, &why);
	if (v.gate[0])
		stopping.gate = v.where.resource = v.gate;
	o = &stopping;
	took = handoff_took(o);
	/* A stop before Pacemaker has confirmed the move is the recovery of a failed move, too:
	 * save the guest's memory. A rescue never fails the stop, so it does not replace a
	 * checkpoint that was configured to. */
	if (!(o->stop_mode == VM_STOP_CHECKPOINT && o->full_fails) &&
	    (took || follows_cleanup(o))) {
		stopping.stop_mode = VM_STOP_CHECKPOINT;
		stopping.rescue = true;
	}
	if (r < 0 && o->config && !o->must_save) {
		/* The file is missing or wrong, and the guest is not here. Failing would fence this
		 * node. */
		log_warning("%s; no guest of that file is here, so nothing is stopped", why.text);
		r = took ? handoff_undo(o, e) : 0;
		goto out;
	}
	if (r < 0) {
		error_set(e, why.code, why.err, "%s", why.text);
		goto out;
	}
	v.where.stopping = true;
	/* Wait for libvirtd: without it the guest can only be killed, and its memory is lost. */
	v.patience = vm_patience(o);
	pid = vm_find_qemu(&v);
	if (pid > 0)
		proc_start_time(pid, &start, NULL);
	r = pid != 0 ? stop_here(&v, &stopping, &unsettled, e) : stop_absent(&v, e);
	if (r == 0)
		r = prove_gone(&v, e);
	/* An exiting process has no arguments, and libvirt may have removed its pid file. */
	if (r == 0 && start)
		r = proc_wait_gone(pid, start, o->deadline, e);
	if (r == 0 && unsettled)
		r = vm_settle(v.domain, o, e);
	if (r == 0)
		r = move_forget(v.domain, e);
	if (r == 0 && took)
		r = handoff_undo(o, e);
	if (r == 0)
		step("stopped", "%s", v.domain);
out:
	if (r == 0)
		vm_identity_forget(o);
	vm_ctx_clear(&v);
	return r;
}

static int note_newest(void *arg, const char *id, const struct manifest *m,
		       const struct ferry_error *why)
{
	uint64_t *newest = arg;

	(void)id;
	(void)why;
	if (m && m->epoch > *newest)
		*newest = m->epoch;
	return 0;
}

/* Delete the guest's saved memory wherever a start on this node would look, and its copies on other
 * nodes, which the next start would fetch. */
static int discard_saved(const struct vm_ctx *v, struct ferry_error *e)
{
	uint64_t newest = v->info.mark.epoch;
	struct ferry_error why = FERRY_ERROR_INIT;
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(v->o, dirs, e), r = n < 0 ? n : 0;

	for (int i = 0; r == 0 && i < n; i++) {
		const struct store s = { STORE_DIRECTORY, dirs[i].dir };

		store_each(&s, v->domain, note_newest, &newest, NULL);
		r = store_prune(&s, v->domain, NULL, e);
	}
	if (r == 0 && newest > 0 &&
	    ferryd_run_forget(v->domain, newest, deadline_min(v->o->deadline, ASK_MS), &why) < 0)
		log_info("%s: copies of that memory on other nodes, if there are any, stay: %s",
			 v->domain, why.text);
	return r;
}

int vm_discard(const struct vm_opts *o, struct ferry_error *e)
{
	struct vm_ctx v;
	int r = vm_identify(&v, o, e);

	if (r == 0)
		r = vm_ctx_connect(&v, e);
	if (r == 0 && (v.info.run == VIRT_RUNNING ||
		       (v.info.run != VIRT_PAUSED_USER && v.info.mark.state != MARK_HELD &&
			domstate_leave_alone(v.info.run))))
		r = error_set(e, OCF_ERR_GENERIC, EBUSY,
			      "'%s' runs here: discard gives up held copies only; to stop the "
			      "guest use crm resource stop",
			      v.domain);
	if (r == 0 && v.info.run != VIRT_OFF) {
		log_warning("%s: the copy held here (epoch %llu) is given up by its operator",
			    v.domain, (unsigned long long)v.info.mark.epoch);
		r = guest_end(v.dom, &v.info, o->deadline, e);
	}
	if (r == 0)
		r = discard_saved(&v, e);
	vm_ctx_clear(&v);
	return r;
}
