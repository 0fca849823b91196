/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm monitor. For a healthy guest it reads only libvirt's status file and /proc, which takes a few
 * milliseconds and no child process. It asks libvirt if in doubt, in a child process.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/agent/vm.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/guest/agent.h"
#include "lib/guest/resume_policy_file.h"
#include "lib/migration/converge.h"
#include "lib/migration/recover.h"
#include "lib/storage/storage.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/config.h"
#include "lib/vm/identity.h"
#include "lib/vm/migration_file.h"

#define RESUME_TRIES 6 /* looks at a guest that stands still behind an open gate ... */
#define RESUME_MS 500 /* ... this far apart */
#define FORGET_MS 5000
#define SETTLE_MS 5000
#define REVERT_MS 5000 /* for the start of a new QEMU */
#define REVERT_TRIES 4
#define REVERT_POLL_MS 50
#define ANSWER_SHARE 8 /* of the time, kept back in case libvirt hangs, ... */
#define ANSWER_MS 2000 /* ... but at most this */

/* Paused by Ferry. */
static bool is_held(enum virt_state run, const struct run_meta *meta)
{
	return run == VIRT_PAUSED_USER &&
	       (meta->state == RUN_META_HELD || meta->state == RUN_META_RESERVED);
}

/* Is the guest held behind an open gate, with no restore under way? Does not ask libvirt, because
 * whoever opened the gate may be waiting for libvirt, too. */
static bool stands_open(const struct vm_ctx *vm)
{
	struct domstatus s;

	return storage_get_access(vm->opts) == STORAGE_OPEN && !restore_is_locked(vm->domain) &&
	       virt_status_active(vm->domain, &s) && is_held(s.run, &s.meta);
}

/* Whoever opens or closes the gate takes care of the guest within a moment, or a little later on a
 * busy node. If the guest is still held when the cluster is idle, that action has failed although
 * Pacemaker believes that it succeeded. */
static bool is_forgotten(const struct vm_ctx *vm)
{
	bool idle = false;

	for (int i = 0; i < RESUME_TRIES; i++) {
		if (!stands_open(vm))
			return false;
		deadline_sleep(vm->opts->deadline, RESUME_MS);
	}
	return cluster_is_idle(deadline_min(vm->opts->deadline, FORGET_MS), &idle, NULL) == 0 &&
	       idle && stands_open(vm);
}

/* Its disk is out of reach because its gate is not open: the gate's monitor tells of that, and the
 * gate's start resumes the guest. Failing here as well would restart the guest and throw its memory
 * away. */
static bool gate_is_shut(const struct vm_ctx *vm)
{
	return storage_get_access(vm->opts) == STORAGE_CLOSED;
}

/* The guest runs, but a save may have left its file systems frozen: each monitor tries again to
 * thaw them. */
static int by_its_files(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	/* Before by_libvirt() gives up. */
	const struct ferry_deadline deadline =
		deadline_reserve(vm->opts->deadline, ANSWER_SHARE / 2, 2 * ANSWER_MS);
	int r = guest_agent_thaw(vm->dom, vm->domain, deadline, &why);

	if (r > 0 &&
	    !vm->opts->keep_clock) /* its clock could not be set either when it was resumed */
		guest_agent_set_clock(vm->dom, vm->domain, deadline);
	if (r >= 0)
		return OCF_SUCCESS;
	error_clear(err);
	error_set(err, OCF_DEGRADED, 0,
		  "the file systems of '%s' were frozen when it was saved, and its agent does not "
		  "thaw them: %s; when it answers: virsh domfsthaw '%s'",
		  vm->domain, why.text, vm->domain);
	return OCF_DEGRADED;
}

/* A failed move may have left the guest paused, if it did not converge. False: it has not, and VM
 * is up to date. */
static bool paused_for_a_move(struct vm_ctx *vm, int *ret_code, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = migration_recover_pause(vm, &why);

	if (r == 0)
		return false;
	*ret_code = r == -EBUSY ? OCF_SUCCESS : OCF_DEGRADED;
	error_clear(err);
	if (r != -EBUSY)
		error_set(err, OCF_DEGRADED, 0,
			  "'%s' was paused for a move, which has failed, and cannot be let run "
			  "yet: %s",
			  vm->domain, why.text);
	return true;
}

/* The exit code for a guest in this state; ERR gets the reason for 1 and 190. */
static int judge(const struct vm_ctx *vm, enum virt_state run, const struct run_meta *meta,
		 struct ferry_error *err)
{
	const int code = domstate_monitor_code(run);
	struct migration_record record;

	if (is_held(run, meta))
		return OCF_SUCCESS;
	if (run == VIRT_PAUSED_IOERROR && gate_is_shut(vm)) {
		log_warning("%s waits for its gate, which is not open", vm->domain);
		return OCF_SUCCESS;
	}
	/* A guest that is leaving is still ours. */
	if (run == VIRT_PAUSED_MIGRATING && migration_file_read(vm->domain, &record, NULL) == 0 &&
	    record.phase != MIGRATION_NONE && proc_alive(record.qemu_pid, record.qemu_start))
		return OCF_SUCCESS;
	if (run == VIRT_OFF && vm_find_process(vm) != 0) {
		error_set(err, OCF_ERR_GENERIC, EIO,
			  "libvirt does not know '%s', but a QEMU process of it is here: restart "
			  "libvirtd, or end that process",
			  vm->domain);
		return OCF_ERR_GENERIC;
	}
	if (run == VIRT_PAUSED_USER)
		error_set(err, code, 0,
			  "'%s' is paused by its user; to let it go on: virsh resume '%s'",
			  vm->domain, vm->domain);
	else if (code == OCF_DEGRADED || code == OCF_ERR_GENERIC)
		error_set(err, code, EIO, "'%s' is %s; see virsh domstate --reason", vm->domain,
			  virt_state_name(run));
	return code;
}

struct result {
	int code;
	enum virt_state run;
	struct ferry_error reason;
};

/* For bounded(). Fails only if libvirt does not answer. */
static int ask_libvirt(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = arg;
	struct result *res = reply;
	struct domstatus s;
	int r = vm_ctx_connect(vm, err);

	/* A gate that was just opened resumes its guest within a moment: not a failure yet. */
	for (int i = 0; r == 0 && vm->info.run == VIRT_PAUSED_IOERROR && i < RESUME_TRIES; i++) {
		const enum storage_access state = storage_get_access(vm->opts);

		if (state == STORAGE_DIRECT || state == STORAGE_CLOSED)
			break;
		deadline_sleep(vm->opts->deadline, RESUME_MS);
		r = vm_ctx_connect(vm, err);
	}
	if (r < 0)
		return r;
	res->run = vm->info.run;
	if (paused_for_a_move(vm, &res->code, &res->reason))
		return 0;
	res->run = vm->info.run;
	if (res->run == VIRT_RUNNING) {
		res->code = by_its_files(vm, &res->reason);
		return 0;
	}
	/* The status file also tells the job. But libvirt does not write every failure to it. */
	if (res->run != VIRT_OFF && virt_status_active(vm->domain, &s) &&
	    (res->run == VIRT_PAUSED_MIGRATING || s.run != VIRT_RUNNING))
		res->run = s.run;
	if (res->run == VIRT_UNKNOWN)
		res->run = virt_query_hypervisor(vm->dom);
	res->code = judge(vm, res->run, &vm->info.meta, &res->reason);
	return 0;
}

/* Guests outlive libvirtd: that it is dead or hangs is no reason to have one recovered. */
static int by_libvirt(struct vm_ctx *vm, struct result *res, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct domstatus s;
	int r = bounded("libvirt", ask_libvirt, vm, res, sizeof *res,
			deadline_reserve(vm->opts->deadline, ANSWER_SHARE, ANSWER_MS), &why);

	if (r == 0)
		return 0;
	if (!virt_status_active(vm->domain, &s))
		return error_set(err, why.code, -r, "%s", why.text);
	res->run = s.run;
	res->code = judge(vm, s.run, &s.meta, &res->reason);
	if (res->code == OCF_NOT_RUNNING)
		return error_set(err, why.code, -r, "%s", why.text);
	if (res->code == OCF_SUCCESS) {
		res->code = OCF_DEGRADED;
		error_set(&res->reason, OCF_DEGRADED, 0, "'%s' is %s, but: %s", vm->domain,
			  virt_state_name(s.run), why.text);
	}
	return 0;
}

/* True if the status file proves that the guest has not failed, and there is nothing to repair. */
static bool by_status(const struct vm_ctx *vm, const struct domstatus *s, struct result *res)
{
	const bool held = is_held(s->run, &s->meta);

	if ((!held && domstate_monitor_code(s->run) != OCF_SUCCESS) ||
	    (s->run == VIRT_RUNNING && s->frozen))
		return false;
	res->run = held ? VIRT_RUNNING : s->run;
	res->code = OCF_SUCCESS;
	if (held && is_forgotten(vm)) {
		res->code = OCF_DEGRADED;
		error_set(&res->reason, OCF_DEGRADED, 0,
			  "'%s' stands still behind its open gate; if nobody is saving it, whoever "
			  "opened that has failed, and this lets it go on: ferry-gate open "
			  "--drbd-resource %s --domain '%s'",
			  vm->domain, vm->opts->gate, vm->domain);
	}
	return true;
}

/* The history is pruned once after each start, migration or probe, by the first recurring monitor
 * that finds the cluster at rest. */
static void tend_history(const struct vm_opts *opts)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	enum history h = history_get(opts->instance);

	if (opts->probe)
		history_set(opts->instance, HISTORY_PROBED);
	else if ((h == HISTORY_DUE || h == HISTORY_PROBED) &&
		 history_prune(opts->instance, deadline_min(opts->deadline, FORGET_MS), &why) < 0)
		log_info("%s: what the cluster remembers of its moves is not put in order yet: %s",
			 opts->instance, why.text);
}

/* The guest is gone. If a move took it, write the certificate that may be missing, while libvirt's
 * log still proves the move. */
static void settle_move(const struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct vm_opts soon = *vm->opts;

	soon.deadline = deadline_min(soon.deadline, SETTLE_MS);
	if (migration_recover(vm->domain, &soon, &why) < 0)
		log_info("%s: its move is not settled yet: %s", vm->domain, why.text);
}

/* For bounded(). */
static int await_start(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(vm_ctx_disconnect) struct vm_ctx *vm = arg;
	int r;

	(void)reply;
	while ((r = vm_ctx_connect(vm, err)) == 0 && vm->info.run == VIRT_PAUSED_MIGRATING)
		deadline_sleep(vm->opts->deadline, REVERT_POLL_MS);
	return r;
}

/* The guest was here, and no stop, restore or migration explains an absence. */
static bool is_expected(const struct vm_ctx *vm)
{
	struct migration_record record;

	return vm_identity_recorded(vm->opts) && !restore_is_locked(vm->domain) &&
	       migration_file_read(vm->domain, &record, NULL) >= 0 &&
	       record.phase == MIGRATION_NONE;
}

/* STATUS is NULL if libvirt's status file does not show the guest as active. */
static int query_state(struct vm_ctx *vm, const struct domstatus *status, bool deep,
		       struct result *res, struct ferry_error *err)
{
	if (!deep && status && by_status(vm, status, res))
		return 0;
	if (restore_is_locked(vm->domain)) { /* the gate's start restores it */
		*res = (struct result){ .code = OCF_SUCCESS, .run = VIRT_PAUSED_MIGRATING };
		return 0;
	}
	if (!deep && vm_find_process(vm) == 0) { /* whatever libvirt would say */
		settle_move(vm);
		return 0;
	}
	return by_libvirt(vm, res, err);
}

static int examine(struct vm_ctx *vm, bool deep, struct result *res, struct ferry_error *err)
{
	struct domstatus s;
	bool active;

	/*
	 * To revert to a snapshot, libvirt replaces the guest's QEMU, perhaps in the middle of a
	 * query. So if nothing explains an absence, wait for a start in progress, and confirm it.
	 */
	for (int attempt = 1;; attempt++) {
		int r;

		active = virt_status_active(vm->domain, &s);
		if (!active && is_expected(vm)) {
			const struct ferry_deadline half =
				deadline_reserve(vm->opts->deadline, 2, INT32_MAX);

			bounded("libvirt", await_start, vm, NULL, 0, deadline_min(half, REVERT_MS),
				NULL);
			active = virt_status_active(vm->domain, &s);
		}
		r = query_state(vm, active ? &s : NULL, deep, res, err);
		if (r < 0)
			return r;
		if (res->code != OCF_NOT_RUNNING)
			break;
		if (attempt == REVERT_TRIES || !is_expected(vm))
			return 0;
		deadline_sleep(vm->opts->deadline, REVERT_POLL_MS);
	}

	if (active)
		vm_identity_record(vm);
	if (res->code == OCF_ERR_GENERIC)
		return error_set(err, OCF_ERR_GENERIC, EIO, "%s", res->reason.text);
	if (active && storage_check_replicated(vm, &s, &res->reason) < 0)
		res->code = OCF_DEGRADED;
	if (res->code == OCF_DEGRADED)
		error_set(err, OCF_DEGRADED, 0, "%s", res->reason.text);
	tend_history(vm->opts);
	return 0;
}

int vm_monitor(const struct vm_opts *opts, bool deep, int *ret_code, const char **ret_word,
	       struct ferry_error *err)
{
	struct result res = { .code = OCF_NOT_RUNNING, .run = VIRT_OFF };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct vm_opts actual = *opts;
	struct vm_ctx vm;
	int r;

	/* Once the guest is recorded, the cluster's monitors do not depend on the file. */
	actual.kept_config =
		opts->instance && (vm_identity_recorded(opts) || vm_config_hangs(opts));
	r = vm_identify(&vm, &actual, &why);
	if (vm.gate[0])
		actual.gate = vm.guest.resource = vm.gate;
	if (r == 0) {
		r = examine(&vm, deep, &res, err);
	} else if (r == -EEXIST || (vm.config_error.code && !vm.xml)) {
		log_warning("%s", why.text); /* it is not here; a start will report this */
		r = 0;
	} else {
		error_set(err, why.code, -r, "%s", why.text);
	}
	*ret_code = res.code;
	if (ret_word)
		*ret_word = virt_state_name(res.run);
	vm_ctx_clear(&vm);
	return r;
}
