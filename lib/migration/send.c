/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_to: the memory is sent, and where that fails the move is undone, and tried anew if
 * that may help. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/migration/handoff.h"
#include "lib/vm/shared.h"
#include "lib/migration/worker.h"
#include "lib/migration/converge.h"
#include "lib/migration/recover.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/cluster/cluster.h"
#include "lib/util/proc.h"
#include "lib/owner/disk.h"
#include "lib/virt/log.h"
#include "lib/util/ocf.h"

#define ROLLBACK_SHARE 4 /* a quarter of the action's time, at most ... */
#define ROLLBACK_MAX_MS \
	60000 /* ... this, is reserved for deciding where the guest runs after a failure */
#define ANEW_MAX_MS 60000 /* how long to wait until the target is ready for another try */
#define ANEW_POLL_MS 500

static struct ferry_deadline precopy_deadline(struct ferry_deadline d)
{
	int64_t left = d.at == INT64_MAX ? INT64_MAX : d.at - now_ms();
	int64_t keep = left / ROLLBACK_SHARE;

	if (left == INT64_MAX)
		return d;
	if (keep > ROLLBACK_MAX_MS)
		keep = ROLLBACK_MAX_MS;
	return (struct ferry_deadline){ d.at - keep };
}

static void sent(const struct virt_progress *last)
{
	step("precopy-done", "%llu MiB in %lld ms", (unsigned long long)(last->processed >> 20),
	     (long long)last->elapsed_ms);
}

static int on_progress(void *arg, const struct virt_progress *p, struct ferry_error *why)
{
	struct mover *m = arg;
	const struct drbd_state *s;
	char text[160];
	int r;

	/* Pacemaker takes the move for failed, and expects the guest here. */
	if (detach_alone(m->self))
		return error_set(why, OCF_ERR_GENERIC, ECANCELED,
				 "the action that asked for the move was killed: the guest stays "
				 "here");
	r = move_converge(m, p, why);
	if (r < 0 || !m->watch)
		return r;
	r = drbd_watch_look(m->watch, &s, why);
	if (r < 0)
		return r;
	if (drbd_peers_current(s, text, sizeof text))
		return 0;
	return error_set(why, OCF_ERR_GENERIC, ENOTCONN,
			 "replication of '%s' was lost during the move (%s): the guest stays here",
			 s->resource, text);
}

static bool on_gone(void *arg, const struct virt_progress *last)
{
	struct mover *m = arg;

	sent(last);
	move_at_once(m);
	return m->finished;
}

/* Answer now: Pacemaker fences a dead target only after migrate_to returns, and DRBD freezes this
 * Primary until then. */
static void on_stuck(void *arg, const struct ferry_error *cause)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct mover *m = arg;

	step("answer-early", "%s", m->v.domain);
	error_set(&why, OCF_ERR_GENERIC, EIO,
		  "%.700s; libvirt still waits for the target, and the move is undone as soon as "
		  "it gives up",
		  cause->text);
	detach_fail(m->self, &why);
}

static int send_memory(struct mover *m, struct ferry_deadline until, struct ferry_error *e)
{
	struct mark held = { .state = MARK_HELD,
			     .epoch = m->rec.epoch,
			     .user_paused = virt_paused_by_user(&m->v.info) };
	ferry_autofree char *xml = NULL;
	ferry_autofree char *marked = NULL;
	struct virt_migrated done;
	struct virt_migration mig = {
		.way = &m->way,
		.paused = m->v.o->gate != NULL,
		.downtime_ms = m->v.o->downtime_ms,
		.bandwidth_mib = m->v.o->bandwidth_mib,
		.parallel = m->v.o->parallel,
		.convergence = m->v.o->convergence,
		.watch = on_progress,
		.gone = m->v.o->gate && m->watch && handoff_wanted(m->v.o) ? on_gone : NULL,
		.pid = m->rec.qemu_pid,
		.arg = m,
		.stuck = on_stuck,
	};
	int r;

	/* A held copy that is passed on without having run keeps its mark: its certificate names
	 * the move in that mark. */
	if (m->v.o->gate && !m->relay) {
		r = virt_get_xml(m->v.dom, &xml, e);
		memcpy(held.move, m->rec.id, sizeof held.move);
		memcpy(held.source, m->rec.source, sizeof held.source);
		if (r == 0)
			r = domxml_with_mark(xml, strlen(xml), &held, &marked, e);
		if (r < 0)
			return r;
		mig.dest_xml = marked;
	}
	step("precopy-begin", "%s to %s", m->v.domain, m->target);
	r = virt_migrate(m->v.dom, &mig, until, &done, e);
	if (r == 0 && !m->finished)
		sent(&done.last);
	return r;
}

static int begin(struct mover *m, struct ferry_error *e)
{
	struct move *rec = &m->rec;
	int r;

	memset(rec, 0, sizeof *rec);
	r = nonce_make(rec->id, e);
	if (r < 0)
		return r;
	memcpy(rec->domain, m->v.domain, sizeof rec->domain);
	memcpy(rec->uuid, m->v.info.uuid, sizeof rec->uuid);
	snprintf(rec->source, sizeof rec->source, "%s", m->v.o->node);
	snprintf(rec->target, sizeof rec->target, "%s", m->target);
	/* A copy that is passed on without having run has its certificate already, or none: there
	 * is nothing to certify. */
	if (!m->relay)
		memcpy(rec->nonce, m->v.info.mark.nonce, sizeof rec->nonce);
	rec->epoch = m->v.info.mark.epoch;
	rec->begun_ms = wall_ms();
	rec->log = virt_log_place(m->v.domain);
	rec->qemu_pid = proc_find_qemu(m->v.domain, m->v.info.uuid);
	if (rec->qemu_pid <= 0 || proc_start_time(rec->qemu_pid, &rec->qemu_start, NULL) < 0)
		return error_set(e, OCF_ERR_GENERIC, ESRCH,
				 "the QEMU process of '%s' cannot be found in /proc", m->v.domain);
	return move_advance(rec, MOVE_EV_BEGIN, e);
}

/* The migrate call has failed: find out where the guest is, and settle the move. 0: it runs on
 * here, and the move is undone. 1: it is on the target after all (and runs there, without a gate),
 * or on neither node, which the record then says. On an error, E tells the situation. */
static int roll_back(struct mover *m, const struct ferry_error *cause, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	bool was_paused, there = false;
	int r;

	step("precopy-failed", "%s", cause->text);
	/* libvirtd may fail after it has recorded the success and before it has reported it to us.
	 */
	if (m->v.o->gate && move_went(&m->rec, m->v.o->deadline))
		return 1;
	if (!proc_alive(m->rec.qemu_pid, m->rec.qemu_start)) {
		if (!m->v.o->gate)
			r = shared_went(m->v.o, m->v.domain, m->target, cause->text, e);
		else if (move_went(&m->rec, m->v.o->deadline)) /* libvirt's files are complete only
								  now that QEMU is gone */
			r = 0;
		else
			r = error_set(e, OCF_ERR_GENERIC, EIO,
				      "%s; the guest's QEMU is gone from this node and nobody saw "
				      "the move succeed: a copy that waits on %s is not let run",
				      cause->text, m->target);
		if (r == 0)
			return 1;
		move_advance(&m->rec, MOVE_EV_MOVER_DIED, &why);
		if (!move_is_lost(m->v.o, m->v.domain, m->target))
			return r;
		error_clear(e);
		return 1;
	}
	was_paused = virt_paused_by_user(&m->v.info);
	r = vm_ctx_connect(&m->v, &why);
	if (r == 0 && m->v.o->gate)
		r = move_confirm_here(&m->v, &m->rec, &why);
	else if (r == 0)
		r = shared_decide(&m->v, m->target, was_paused, &there, &why);
	if (r == 0 && there)
		return 1;
	if (r < 0)
		return error_set(e, OCF_ERR_GENERIC, -r,
				 "%s; the guest is still on this node, but could not be let run: "
				 "%s",
				 cause->text, why.text);
	step("rolled-back", "%s", m->v.domain);
	if (m->v.o->gate && move_discard_there(m, m->rec.id, &why) < 0)
		log_warning("%s", why.text);
	error_clear(&why);
	r = move_advance(&m->rec, MOVE_EV_FAILED_HERE, &why);
	if (r < 0)
		return error_set(e, OCF_ERR_GENERIC, -r, "%s; the guest runs on here; %s",
				 cause->text, why.text);
	return 0;
}

/*
 * Before another try: what broke (a link, a restarted daemon, replication) may need a moment, so
 * repeat all checks until they pass. Do not wait for a target that has left the cluster: Pacemaker
 * recovers what ran there only when this action has ended.
 */
static int ready_again(struct mover *m, struct ferry_deadline until, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct cluster_view view;
	int r;

	do {
		error_clear(&why);
		deadline_sleep(until, ANEW_POLL_MS);
		if (cluster_look(until, &view, NULL) == 0 && !cluster_has(&view, m->target))
			return error_set(e, OCF_ERR_GENERIC, EHOSTDOWN, "%s has left the cluster",
					 m->target);
		drbd_watch_close(m->watch);
		m->watch = NULL;
		r = vm_ctx_connect(&m->v, &why);
		if (r == 0)
			r = move_check(m, &why);
	} while (r < 0 && m->v.info.run == VIRT_RUNNING && !deadline_passed(until));
	if ((r == 0 && deadline_passed(until)) ||
	    (r == -ETIMEDOUT && deadline_passed(m->v.o->deadline)))
		return error_set(e, OCF_ERR_GENERIC, ETIMEDOUT, "the time is over");
	return r < 0 ? error_set(e, why.code, -r, "%s", why.text) : 0;
}

/* One try. 1: sent; 0: it failed, the guest runs on here, CAUSE says why and *ret_anew whether
 * another may help; -errno: final. */
static int try_once(struct mover *m, struct ferry_deadline until, bool *ret_anew,
		    struct ferry_error *cause, struct ferry_error *e)
{
	int r = begin(m, e);

	if (r < 0)
		return r;
	if (m->relay)
		r = virt_activate_blocks(m->v.dom, cause);
	if (r == 0)
		r = send_memory(m, until, cause);
	/* The call may fail after libvirt has recorded its success, and after move_at_once() has
	 * seen that. */
	if (r == 0 || m->finished || m->rec.phase == MOVE_SENT)
		return 1;
	*ret_anew = r == -ECONNRESET && !m->relay;
	return roll_back(m, cause, e);
}

int move_send(struct mover *m, struct ferry_error *e)
{
	struct ferry_deadline until = precopy_deadline(m->v.o->deadline);

	m->span_ms = until.at - now_ms();
	for (unsigned int left = m->v.o->retries;; left--) {
		struct ferry_error cause = FERRY_ERROR_INIT, why = FERRY_ERROR_INIT;
		bool anew = false;
		int r = try_once(m, until, &anew, &cause, e);

		if (r != 0)
			return r < 0 ? r : 0;
		if (!anew || left == 0)
			return error_set(e, OCF_ERR_GENERIC, EIO, "%.700s; the guest runs on here",
					 cause.text);
		log_warning("%s: %s; trying again", m->v.domain, cause.text);
		r = ready_again(m, deadline_min(until, ANEW_MAX_MS), &why);
		if (r == -ESRCH) /* the guest has crashed meanwhile: move_locked() handles that */
			return error_set(e, why.code, ESRCH, "%s", why.text);
		if (r < 0)
			return error_set(e, OCF_ERR_GENERIC, EIO,
					 "%.450s; the guest runs on here; not tried again: %s",
					 cause.text, why.text);
		step("precopy-again", "%s to %s, %u more", m->v.domain, m->target, left - 1);
	}
}
