/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/migration/converge.h"

#include "lib/migration/worker.h"
#include "lib/migration/recover.h"
#include "lib/util/log.h"
#include "lib/migration/record_file.h"

#define SETTLE_MS 5000 /* of a monitor's time */

static void pause_guest(struct mover *m, const struct virt_progress *p)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	m->rec.paused = true;
	r = move_file_write(&m->rec, &why);
	if (r < 0) /* without that record the guest must run on */
		m->rec.paused = false;
	else
		r = virt_suspend(m->v.dom, &why);
	if (r < 0) {
		log_warning("%s changes its memory faster than that goes, and cannot be paused: %s",
			    m->v.domain, why.text);
		m->span_ms = 0; /* nor is it tried again */
		return;
	}
	step("precopy-paused", "%s, %llu MiB left", m->v.domain,
	     (unsigned long long)(p->remaining >> 20));
	log_info("%s changes its memory faster than that goes: it is paused until the rest of it, "
		 "%llu MiB, has gone",
		 m->v.domain, (unsigned long long)(p->remaining >> 20));
}

int move_converge(struct mover *m, const struct virt_progress *p, struct ferry_error *why)
{
	const enum virt_convergence c = m->v.o->convergence;

	if (p->throttle > m->throttle) {
		m->throttle = p->throttle;
		log_info("%s changes its memory faster than that goes: its CPUs are slowed down by "
			 "%u %%",
			 m->v.domain, p->throttle);
	}
	precopy_look(&m->round, p);
	if (p->left_ms <= 0)
		return precopy_late(&m->round, p, c, m->rec.paused, why);
	/* A guest that is paused already, by its user or as held, does not change its memory. */
	if (c == VIRT_CONVERGE_PAUSE && !m->rec.paused && m->v.info.run == VIRT_RUNNING &&
	    precopy_pause_now(&m->round, p, m->span_ms))
		pause_guest(m, p);
	return 0;
}

int move_own_pause(struct vm_ctx *v, const struct move *m, struct ferry_error *e)
{
	const struct mark held = mark_held_run(v->info.mark.epoch, v->info.mark.nonce);
	int r;

	if (!m->paused || !v->o->gate || v->info.run != VIRT_PAUSED_USER ||
	    v->info.mark.state != MARK_RUNNING)
		return 0;
	step("pause-owned", "%s", v->domain);
	r = virt_set_mark(v->dom, &held, e);
	return r < 0 ? r : virt_look(v->dom, &v->info, e);
}

int vm_pause_settle(struct vm_ctx *v, struct ferry_error *e)
{
	struct vm_opts soon = *v->o;
	struct move m;
	int r;

	if (v->info.run != VIRT_PAUSED_USER || v->info.mark.state == MARK_HELD ||
	    v->info.mark.state == MARK_RESERVED || move_file_read(v->domain, &m, NULL) < 0 ||
	    m.phase != MOVE_SENDING || !m.paused)
		return 0;
	soon.deadline = deadline_min(soon.deadline, SETTLE_MS);
	r = vm_settle(v->domain, &soon, e);
	return r < 0 ? r : vm_ctx_connect(v, e);
}
