/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_to: the mover. */
#include "lib/migration/worker.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/migration/handoff.h"
#include "lib/vm/shared.h"
#include "lib/vm/identity.h"
#include "lib/vm/jobs.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/detach.h"
#include "lib/drbd/drbd.h"
#include "lib/cluster/history.h"
#include "lib/migration/record_file.h"
#include "lib/util/proc.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"

#define CLOSE_S 5 /* for closing the connections to libvirt */
#define CERTIFY_MS 10000 /* the least time for writing the certificate */

/* QEMU here is gone: record that, then write the certificate that makes the copy the heir.
 * *ret_state: DRBD's state after that. */
static int certify(struct mover *m, const struct drbd_state **ret_state, struct ferry_error *e)
{
	struct vm_opts o = *m->v.o;
	int r = 0;

	/* The mover outlives its action. Without the certificate, a crash of this node would cost
	 * the memory. */
	if (o.deadline.at < deadline_in(CERTIFY_MS).at)
		o.deadline = deadline_in(CERTIFY_MS);
	if (m->rec.phase == MOVE_SENDING) {
		step("source-gone", "%s", m->v.domain);
		r = move_advance(&m->rec, MOVE_EV_SUCCEEDED, e);
	}
	if (r < 0 || !m->v.o->gate || m->relay)
		return r;
	r = move_certify(&m->rec, &m->v.conf, &o, e);
	if (r < 0) {
		error_context(e, "'%s' has moved to %s, but its certificate could not be written",
			      m->v.domain, m->target);
		return r;
	}
	return drbd_watch_look(m->watch, ret_state, e);
}

/* The migration is decided, and only libvirt's connections are left to close. Nobody must wait for
 * that, and a libvirtd that hangs must not keep this process. */
static void finish(struct mover *m)
{
	m->finished = true;
	drbd_watch_close(take_ptr(m->watch));
	if (m->lock >= 0)
		close(take_fd(&m->lock));
	detach_end_in(CLOSE_S);
}

/* For an early hand-off, once certified: report success now, and hand the disk over while Pacemaker
 * plans its next action. Not if that is not wanted, or if the agent has been killed: Pacemaker then
 * takes the move for failed, and nobody would take the disk over. */
static void depart(struct mover *m, const struct drbd_state *s)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (!handoff_wanted(m->v.o) || !detach_succeed(m->self))
		return;
	/* The answer is given, so this write delays nobody. A record left at "sent" is settled from
	 * the disk's certificate. */
	if (move_advance(&m->rec, MOVE_EV_CERTIFIED, &why) < 0)
		log_warning("%s", why.text);
	handoff_give(&m->v, s);
	finish(m);
}

void move_at_once(struct mover *m)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	const struct drbd_state *s;

	if (certify(m, &s, &why) == 0 && drbd_fully_redundant(s))
		depart(m, s);
	if (m->finished)
		return;
	log_info("%s: its disk is not given away at once: %s", m->v.domain,
		 why.code ? why.text : "its replica is behind");
}

/* The migration has succeeded: nobody here runs the guest any more, and the copy becomes the heir.
 */
static int hand_over(struct mover *m, struct ferry_error *e)
{
	const struct drbd_state *s;
	char text[160];
	int r;

	if (m->finished || m->rec.phase == MOVE_LOST_SIGHT) /* there is nothing to hand over */
		return 0;
	r = proc_wait_gone(m->rec.qemu_pid, m->rec.qemu_start,
			   deadline_min(m->v.o->deadline, GONE_MS), e);
	if (r < 0) {
		error_context(e, "libvirt says that '%s' has moved, but its QEMU is still here",
			      m->v.domain);
		return r;
	}
	r = certify(m, &s, e);
	if (r < 0)
		return r;
	/* If the disk here has failed, the certificate was written to the peer's disk, or not at
	 * all. */
	if (!m->v.o->gate || m->relay || drbd_peers_current(s, text, sizeof text) ||
	    !drbd_all_uptodate(s)) {
		if (m->v.o->gate && m->watch && drbd_fully_redundant(s))
			depart(m, s);
		return m->finished ? 0 : move_advance(&m->rec, MOVE_EV_CERTIFIED, e);
	}
	step("replica-behind", "%s", text);
	r = move_advance(&m->rec, MOVE_EV_NO_REPLICA, e);
	if (r == 0 && move_died_there(m))
		return 0;
	if (r == 0)
		r = move_return(m, e);
	if (r < 0)
		return r;
	return error_set(e, OCF_ERR_GENERIC, ENOTCONN,
			 "replication of '%s' was lost at the switchover (%s): the guest was "
			 "brought back and runs here",
			 m->v.o->gate, text);
}

/* An earlier mover has completed exactly this move, and the action is repeated. */
static bool done_already(struct mover *m)
{
	return m->v.info.run == VIRT_OFF && m->rec.phase == MOVE_CERTIFIED &&
	       strcmp(m->rec.target, m->target) == 0;
}

static int move_locked(struct mover *m, struct ferry_error *e)
{
	int r = move_file_read(m->v.domain, &m->rec, e);

	if (r == 0)
		r = vm_ctx_connect(&m->v, e);
	if (r < 0)
		return r;
	if (done_already(m))
		return 0;
	/* libvirt runs one job at a time. Half of the time is kept for the migration. */
	r = vm_await_idle(&m->v, false, deadline_keep(m->v.o->deadline, 2, INT32_MAX), e);
	if (r < 0)
		return r;
	/* A gate's start that was killed after it resumed the guest has left the claim unfinished:
	 * finish it. */
	if (m->v.o->gate && m->v.info.run == VIRT_RUNNING && m->v.info.mark.state != MARK_RUNNING) {
		r = vm_run_if_open(&m->v, e);
		if (r == 0)
			r = vm_ctx_connect(&m->v, e);
	}
	if (r == 0)
		r = move_check(m, e);
	if (r == 0)
		vm_identity_label(&m->v);
	/* If a check hung, the action may have timed out meanwhile, and nobody waits for the move
	 * any more. */
	if (r == 0 && deadline_passed(m->v.o->deadline))
		r = error_set(e, OCF_ERR_GENERIC, ETIMEDOUT,
			      "the checks before the move of '%s' took all of the action's time: "
			      "nothing was moved",
			      m->v.domain);
	if (r == 0)
		r = move_send(m, e);
	/* The guest has crashed, and no monitor has noticed yet. */
	if (r == -ESRCH && m->rec.phase == MOVE_NONE &&
	    move_is_lost(m->v.o, m->v.domain, m->target)) {
		error_clear(e);
		return 0;
	}
	return r < 0 ? r : hand_over(m, e);
}

/* The guest has been moved back, or passed on without having run. If this node took its disk ahead
 * of Pacemaker, Pacemaker would never demote that disk, and the guest's new node waits for it. */
static void give_back(const struct vm_opts *o)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (handoff_took(o) && handoff_undo(o, &why) < 0)
		log_warning("%s", why.text);
}

struct job {
	const struct vm_opts *o;
	const char *target;
};

static int mover_main(void *arg, struct detached *self, struct ferry_error *e)
{
	struct job *job = arg;
	struct mover m = { .target = job->target, .self = self, .lock = -1 };
	int r = vm_identify(&m.v, job->o, e);

	m.v.patience = job->o->deadline;
	if (r == 0)
		r = vm_ctx_disk(&m.v, e);
	if (r == 0) /* clean up after a dead mover; wait for a live one */
		r = vm_settle(m.v.domain, job->o, e);
	if (r == 0)
		r = move_lock(m.v.domain, job->o->deadline, &m.lock, e);
	if (r == 0)
		r = move_locked(&m, e);
	if (r == 0 && !m.finished)
		give_back(job->o);
	finish(&m);
	if (r < 0)
		detach_fail(self, e);
	else
		detach_succeed(self);
	vm_ctx_clear(&m.v); /* libvirtd logs an error for a connection that just ends */
	return r;
}

/*
 * The mover was killed. libvirt's job does not notice that and would go on, to a copy that nobody
 * can certify: so settle the move at once, not in whichever action comes next.
 */
static int after_death(const struct vm_opts *o, const char *target, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct move rec;
	struct vm_ctx v;
	int r = vm_identify(&v, o, &why);

	step("mover-died", "%s", v.domain);
	if (r == 0)
		r = vm_settle(v.domain, o, &why);
	if (r == 0)
		r = move_file_read(v.domain, &rec, &why);
	if (r < 0)
		r = error_set(e, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died, and what it left could not be settled: %s",
			      v.domain, why.text);
	else if (rec.phase == MOVE_NONE)
		r = error_set(e, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died: the guest runs on here", v.domain);
	else if (rec.phase == MOVE_RETURNING)
		r = error_set(e, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died while it brought the guest back from %s, "
			      "because replication was lost: its memory is there or here, paused, "
			      "and is the heir; the next start here takes it up",
			      v.domain, target);
	else if (rec.phase == MOVE_LOST_SIGHT && move_is_lost(o, v.domain, target))
		r = 0;
	else if (rec.phase == MOVE_LOST_SIGHT && !o->gate)
		r = shared_went(o, v.domain, target, "the mover died", e);
	else if (rec.phase != MOVE_CERTIFIED)
		r = error_set(e, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died, the guest's QEMU is gone from this node and "
			      "nobody saw the move succeed: a copy that waits on %s is not let run",
			      v.domain, target);
	vm_ctx_clear(&v);
	return r;
}

int vm_migrate_to(const struct vm_opts *o, const char *target, struct ferry_error *e)
{
	struct job job = { o, target };
	int r;

	if (strcmp(target, o->node) == 0)
		return error_set(e, OCF_ERR_ARGS, EINVAL, "the target '%s' is this node", target);
	history_note(o->instance, HISTORY_LEAVING);
	r = detach_run(mover_main, &job, e);
	if (r == -ECHILD) {
		error_clear(e);
		r = after_death(o, target, e);
		if (r == 0)
			give_back(o);
	}
	return r;
}
