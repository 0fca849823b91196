/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm monitor. For a healthy guest it reads only libvirt's status file and /proc, which takes a few milliseconds and no child process. It asks libvirt if in
 * doubt, under the helper's watchdog.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/action/guest_agent.h"
#include "lib/action/vm.h"
#include "lib/action/vm_pause.h"
#include "lib/action/vm_settle.h"
#include "lib/base/cleanup.h"
#include "lib/base/io.h"
#include "lib/base/log.h"
#include "lib/edge/cluster.h"
#include "lib/edge/dm.h"
#include "lib/edge/history.h"
#include "lib/edge/move_file.h"
#include "lib/edge/proc.h"
#include "lib/edge/start_file.h"
#include "lib/edge/virt_status.h"
#include "lib/model/ocf.h"

#define RESUME_TRIES 6	/* looks at a guest that stands still behind an open gate ... */
#define RESUME_MS 500	/* ... this far apart */
#define FORGET_MS 5000
#define SETTLE_MS 5000

/* True when the files prove it healthy; nothing else is decided here. *RET_HELD: Ferry holds it. */
static bool healthy_by_files(const struct vm_ctx *v, bool *ret_held)
{
	struct domstatus s;

	if (virt_status_read(v->domain, &s) < 0 || !proc_is_qemu_of(s.pid, s.name, s.uuid))
		return false;
	if (strcmp(s.state, "running") == 0)
		return !s.frozen;
	*ret_held = strcmp(s.state, "paused") == 0 && strcmp(s.reason, "user") == 0 &&
		    (s.mark.state == MARK_HELD || s.mark.state == MARK_RESERVED);
	return *ret_held;
}

/* Is the guest held behind an open gate, with no restore under way? Does not ask libvirt, because whoever opened the gate may be waiting for libvirt, too. */
static bool stands_open(const struct vm_ctx *v)
{
	bool held = false;

	return v->o->gate && dm_gate_all(v->o->gate) == GATE_OPEN && !start_locked(v->domain) && healthy_by_files(v, &held) && held;
}

/* Whoever opens or closes the gate takes care of the guest within a moment, or a little later on a busy node. If the guest is still held when the cluster is
 * idle, that action has failed although Pacemaker believes that it succeeded. */
static bool is_forgotten(const struct vm_ctx *v)
{
	bool idle = false;

	for (int i = 0; i < RESUME_TRIES; i++) {
		if (!stands_open(v))
			return false;
		deadline_sleep(v->o->deadline, RESUME_MS);
	}
	return cluster_idle(deadline_min(v->o->deadline, FORGET_MS), &idle, NULL) == 0 && idle && stands_open(v);
}

/* Its disk is out of reach because its gate is not open: the gate's monitor tells of that, and the gate's
 * start resumes the guest. Failing here as well would restart the guest and throw its memory away. */
static bool gate_is_shut(const struct vm_ctx *v)
{
	return v->o->gate && dm_gate_all(v->o->gate) == GATE_CLOSED;
}

/* The guest runs, but a save may have left its file systems frozen: each monitor tries again to thaw them. */
static int by_its_files(const struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = guest_agent_thaw(v->dom, v->domain, v->o->deadline, &why);

	if (r > 0 && !v->o->keep_clock)	/* its clock could not be set either when it was resumed */
		guest_agent_set_clock(v->dom, v->domain, v->o->deadline);
	if (r >= 0)
		return OCF_SUCCESS;
	error_clear(e);
	error_set(e, OCF_DEGRADED, 0,
		  "the file systems of '%s' were frozen when it was saved, and its agent does not thaw them: %s; when it answers: virsh domfsthaw %s",
		  v->domain, why.text, v->domain);
	return OCF_DEGRADED;
}

/* A failed move may have left the guest paused, if it did not converge. False: it has not, and V is up to date. */
static bool paused_for_a_move(struct vm_ctx *v, int *ret_code, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = vm_pause_settle(v, &why);

	if (r == 0)
		return false;
	*ret_code = r == -EBUSY ? OCF_SUCCESS : OCF_DEGRADED;
	error_clear(e);
	if (r != -EBUSY)
		error_set(e, OCF_DEGRADED, 0, "'%s' was paused for a move, which has failed, and cannot be let run yet: %s", v->domain, why.text);
	return true;
}

static int by_libvirt(struct vm_ctx *v, int *ret_code, const char **ret_word, struct ferry_error *e)
{
	struct move m;
	int r = vm_ctx_connect(v, e);

	if (r < 0)
		return r;
	/* A gate that was just opened resumes its guest within a moment: not a failure yet. */
	for (int i = 0; r == 0 && v->info.run == VIRT_PAUSED_IOERROR && v->o->gate && i < RESUME_TRIES && !gate_is_shut(v); i++) {
		deadline_sleep(v->o->deadline, RESUME_MS);
		r = vm_ctx_connect(v, e);
	}
	if (r < 0)
		return r;
	*ret_word = virt_run_name(v->info.run);
	if (paused_for_a_move(v, ret_code, e))
		return 0;
	*ret_word = virt_run_name(v->info.run);
	switch (v->info.run) {
	case VIRT_RUNNING:
		*ret_code = by_its_files(v, e);
		return 0;
	case VIRT_SHUTTING_DOWN:
		*ret_code = OCF_SUCCESS;
		return 0;
	case VIRT_PAUSED_USER:
		*ret_code = OCF_SUCCESS;
		if (v->info.mark.state != MARK_HELD && v->info.mark.state != MARK_RESERVED) {
			*ret_code = OCF_DEGRADED;
			error_clear(e);
			error_set(e, OCF_DEGRADED, 0, "'%s' is paused by its user; to let it go on: virsh resume %s", v->domain,
				  v->domain);
		}
		return 0;
	case VIRT_PAUSED_MOVING:
		/* A guest that is leaving is still ours; one that is arriving is the source's until it is complete. */
		r = move_file_read(v->domain, &m, e);
		*ret_code = r == 0 && (m.phase == MOVE_NONE || !proc_alive(m.qemu_pid, m.qemu_start)) ? OCF_NOT_RUNNING : OCF_SUCCESS;
		return r;
	case VIRT_OFF:
		break;
	case VIRT_PAUSED_IOERROR:
		if (gate_is_shut(v)) {
			log_warning("%s waits for its gate, which is not open", v->domain);
			*ret_code = OCF_SUCCESS;
			return 0;
		}
		__attribute__((fallthrough));
	default:
		return error_set(e, OCF_ERR_GENERIC, EIO, "'%s' is %s", v->domain,
				 virt_run_name(v->info.run));
	}
	if (proc_find_qemu(v->domain, NULL) != 0)
		return error_set(e, OCF_ERR_GENERIC, EIO,
				 "libvirt does not know '%s', but a QEMU process of it is here: restart libvirtd, or end that process",
				 v->domain);
	*ret_code = OCF_NOT_RUNNING;
	return 0;
}

/* Finished moves are forgotten once after each start or move, by the first recurring monitor that finds the cluster at rest. */
static void tend_history(const struct vm_opts *o)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	enum history h = history_of(o->instance);

	if (h == HISTORY_CLEAN)
		return;
	if (o->probe)
		history_note(o->instance, HISTORY_PROBED);
	else if (h != HISTORY_LEAVING && history_forget(o->instance, deadline_min(o->deadline, FORGET_MS), &why) < 0)
		log_info("%s: what the cluster remembers of its moves is not put in order yet: %s", o->instance, why.text);
}

/* The guest is gone. If a move took it, write the certificate that may be missing, while libvirt's log still proves the move. */
static void settle_move(const struct vm_ctx *v)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct vm_opts soon = *v->o;

	soon.deadline = deadline_min(soon.deadline, SETTLE_MS);
	if (vm_settle(v->domain, &soon, &why) < 0)
		log_info("%s: its move is not settled yet: %s", v->domain, why.text);
}

int vm_monitor(const struct vm_opts *o, bool deep, int *ret_code, const char **ret_word,
	       struct ferry_error *e)
{
	const char *word = "off";
	bool held = false;
	struct vm_ctx v;
	pid_t pid;
	int r = vm_ctx_init(&v, o, e);

	if (r < 0 && v.config_why.code && !v.xml) {
		/* No file, no copy, and no guest here that was started from that file: the guest is not here. */
		log_warning("%s", v.config_why.text);
		error_clear(e);
		*ret_code = OCF_NOT_RUNNING;
		r = 0;
	} else if (r == 0 && !deep && healthy_by_files(&v, &held)) {
		*ret_code = OCF_SUCCESS;
		word = "running";
		if (held && is_forgotten(&v)) {
			*ret_code = OCF_DEGRADED;
			error_set(e, OCF_DEGRADED, 0,
				  "'%s' stands still behind its open gate; if nobody is saving it, whoever opened that has failed, and this lets it go on: ferry-gate open --drbd-resource %s --domain %s",
				  v.domain, v.o->gate, v.domain);
		}
	} else if (r == 0 && start_locked(v.domain)) {
		*ret_code = OCF_SUCCESS;	/* the gate's start restores it */
		word = "waking";
	} else if (r == 0) {
		pid = proc_find_qemu(v.domain, NULL);
		if (pid == 0 && !deep) {
			settle_move(&v);
			*ret_code = OCF_NOT_RUNNING;	/* no process, no guest: whatever libvirt would say */
		} else {
			r = by_libvirt(&v, ret_code, &word, e);
		}
	}
	if (r == 0 && (*ret_code == OCF_SUCCESS || *ret_code == OCF_DEGRADED))
		tend_history(o);
	if (ret_word)
		*ret_word = word;
	vm_ctx_clear(&v);
	return r;
}
