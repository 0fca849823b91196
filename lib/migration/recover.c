/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/migration/recover.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "lib/vm/shared.h"
#include "lib/migration/converge.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/migration/record_file.h"
#include "lib/util/proc.h"
#include "lib/owner/disk.h"
#include "lib/virt/log.h"
#include "lib/virt/status.h"
#include "lib/util/ocf.h"

#define CANCEL_RETRY_MS 100
#define WENT_POLL_MS 100

int move_advance(struct move *m, enum move_event ev, struct ferry_error *e)
{
	enum move_phase next = move_next(m->phase, ev);

	if (next == MOVE_STATES)
		return error_set(e, OCF_ERR_GENERIC, EINVAL,
				 "the record of the move of '%s' is '%s', where event %d is "
				 "impossible",
				 m->domain, move_phase_name(m->phase), (int)ev);
	m->phase = next;
	step("move-phase", "%s %s", m->domain, move_phase_name(next));
	return next == MOVE_NONE ? move_file_remove(m->domain, e) : move_file_write(m, e);
}

int move_forget(const char *domain, struct ferry_error *e)
{
	struct move m;
	int r = move_file_read(domain, &m, e);

	if (r < 0 || m.phase == MOVE_NONE || m.phase == MOVE_SENDING || m.phase == MOVE_SENT)
		return r;
	return move_advance(&m, MOVE_EV_SETTLED, e);
}

struct heir {
	const struct move *m;
	const struct drbd_conf *conf;
	const struct vm_opts *o;
};

/* For stamp_change(). */
static int name_heir(void *arg, struct stamp *s, struct ferry_error *e)
{
	const struct heir *h = arg;
	const struct move *m = h->m;
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	unsigned int n = 0;
	int r;

	if (s->seq == 0)
		return error_set(e, OCF_ERR_GENERIC, EBADMSG, "the stamp of '%s' has gone",
				 h->o->gate);
	if (s->certified && strcmp(s->cert.move, m->id) == 0)
		return 0;
	if (strcmp(s->nonce, m->nonce) != 0 || s->epoch != m->epoch ||
	    strcmp(s->uuid, m->uuid) != 0)
		return error_set(e, OCF_ERR_GENERIC, ESTALE,
				 "the stamp of '%s' (epoch %llu) is not that of the guest that was "
				 "moved (epoch %llu): no certificate",
				 h->o->gate, (unsigned long long)s->epoch,
				 (unsigned long long)m->epoch);
	r = drbd_gates(h->conf, gates, &n, e);
	if (r < 0)
		return r;
	s->certified = true;
	memset(&s->cert, 0, sizeof s->cert);
	memcpy(s->cert.move, m->id, sizeof s->cert.move);
	memcpy(s->cert.from, m->source, sizeof s->cert.from);
	memcpy(s->cert.to, m->target, sizeof s->cert.to);
	s->cert.epoch = m->epoch;
	s->cert.volumes = n;
	for (unsigned int i = 0; i < n; i++)
		s->cert.volume_bytes[i] = gates[i].sectors * 512;
	snprintf(s->node, sizeof s->node, "%s", h->o->node);
	return 1;
}

int move_certify(const struct move *m, const struct drbd_conf *conf, const struct vm_opts *o,
		 struct ferry_error *e)
{
	struct heir heir = { m, conf, o };
	int r = stamp_change(conf->minors[0], name_heir, &heir, o->deadline, NULL, e);

	if (r <= 0)
		return r;
	step("certificate-written", "move %.8s epoch %llu to %s", m->id,
	     (unsigned long long)m->epoch, m->target);
	return 0;
}

static bool libvirt_says_went(const struct move *m)
{
	struct domstatus s;

	/* In this order: libvirt writes into the log before it removes the file. */
	return (virt_status_read(m->domain, &s) == 0 && s.pid == m->qemu_pid && s.moved_away) ||
	       virt_log_moved_away(m->domain, &m->log);
}

bool move_went(const struct move *m, struct ferry_deadline d)
{
	const struct ferry_deadline patience = deadline_min(d, GONE_MS);

	if (!libvirt_says_went(m))
		return false;
	while (proc_wait_gone(m->qemu_pid, m->qemu_start, deadline_min(d, WENT_POLL_MS), NULL) <
	       0) {
		/* Libvirt's last word while QEMU was alive counts. A restarted libvirtd also ends
		 * QEMU, but logs another reason. */
		if (!libvirt_says_went(m) && proc_alive(m->qemu_pid, m->qemu_start))
			return false;
		if (!deadline_passed(patience))
			continue;
		/* libvirtd died while it was ending QEMU, and is not back. */
		step("move-ended", "%s process %d", m->domain, (int)m->qemu_pid);
		kill(m->qemu_pid, SIGKILL);
		return proc_wait_gone(m->qemu_pid, m->qemu_start, d, NULL) == 0;
	}
	return true;
}

/*
 * Write the certificate that a dead mover left unwritten. Only the Primary can do that, and only
 * while the disk still belongs to the run that was moved. If this node has crashed since, others
 * may have decided without it: then the record has outlived its move.
 */
static int certify_late(struct vm_ctx *v, struct move *m, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state s;
	int r = 0;

	if (v->o->gate && m->nonce[0]) {
		r = drbd_state_now(v->o->gate, v->o->deadline, &s, &why);
		if (r == 0 && s.role != DRBD_PRIMARY)
			r = error_set(&why, OCF_ERR_GENERIC, ESTALE,
				      "'%s' is not Primary here any more", v->o->gate);
		if (r == 0)
			r = vm_ctx_disk(v, &why);
		if (r == 0)
			r = move_certify(m, &v->conf, v->o, &why);
	}
	if (r == -ESTALE) {
		log_info("%s: the move %.8s to %s is over, and gets no certificate from here any "
			 "more: %s",
			 v->domain, m->id, m->target, why.text);
		return move_advance(m, MOVE_EV_SETTLED, e);
	}
	return r < 0 ? error_set(e, why.code, -r, "%s", why.text)
		     : move_advance(m, MOVE_EV_CERTIFIED, e);
}

/*
 * The mover did not learn that the migration succeeded, or could not record it, but libvirt's files
 * may prove it. *ret_went: they do, and the rest of the mover's work is done. Once the gate has
 * been closed, this node has no say about the disk any more.
 */
static int settle_unseen(struct vm_ctx *v, struct move *m, bool *ret_went, struct ferry_error *e)
{
	int r;

	/* Ask only device-mapper: the record may be older than this node's last crash, and DRBD
	 * down. */
	*ret_went = v->o->gate && (!m->nonce[0] || dm_gate_all(v->o->gate) == GATE_OPEN) &&
		    move_went(m, v->o->deadline);
	if (!*ret_went)
		return 0;
	step("move-went", "%s", v->domain);
	r = move_advance(m, MOVE_EV_SUCCEEDED, e);
	return r < 0 ? r : certify_late(v, m, e);
}

static int cancel_job(struct vm_ctx *v, struct ferry_error *e)
{
	int r = vm_ctx_connect(v, e);

	while (r == 0 && v->dom && (r = virt_job_active(v->dom, e)) == 1) {
		step("settle-cancel", "%s", v->domain);
		virt_abort_job(v->dom, NULL);
		if (deadline_passed(v->o->deadline))
			return error_set(e, OCF_ERR_GENERIC, ETIMEDOUT,
					 "the migration job of '%s' could not be cancelled",
					 v->domain);
		deadline_sleep(v->o->deadline, CANCEL_RETRY_MS);
		r = 0;
	}
	return r < 0 ? r : vm_ctx_connect(v, e);
}

int move_confirm_here(struct vm_ctx *v, const struct move *m, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int gate = dm_gate_all(v->o->gate), r = gate == GATE_OPEN ? vm_ctx_disk(v, e) : 0;

	if (gate < 0)
		return error_set(e, OCF_ERR_GENERIC, -gate,
				 "whether the gate of '%s' is open cannot be told: %s", v->o->gate,
				 strerror(-gate));
	/* Only when gate and disk are known: once the mark says "held", no monitor tries this
	 * again. */
	if (r == 0)
		r = move_own_pause(v, m, e);
	if (r < 0 || gate != GATE_OPEN)
		return r;
	r = guest_confirm_here(v->dom, &v->where, &why);
	if (r == -EKEYREJECTED && !m->nonce[0]) {
		log_info("%s: its memory is held here, as before the move: %s", v->domain,
			 why.text);
		return 0;
	}
	return r < 0 ? error_set(e, why.code, -r, "%s", why.text) : 0;
}

/* QEMU is still here, and has no job any more: make whatever copy the mover left provably stale. */
static int settle_here(struct vm_ctx *v, struct move *m, struct ferry_error *e)
{
	bool there = false;
	int r = 0;

	/* Now that the job is cancelled, only its user can have paused it, or the mover. */
	if (!v->o->gate)
		r = shared_decide(v, m->target, v->info.run == VIRT_PAUSED_USER && !m->paused,
				  &there, e);
	if (r == 0 && there)
		r = move_advance(m, MOVE_EV_SUCCEEDED, e);
	if (r == 0 && there)
		return move_advance(m, MOVE_EV_CERTIFIED, e);
	if (r == 0 && v->o->gate)
		r = move_confirm_here(v, m, e);
	return r < 0 ? r : move_advance(m, MOVE_EV_FAILED_HERE, e);
}

static int settle_sending(struct vm_ctx *v, struct move *m, struct ferry_error *e)
{
	bool went = false;
	int r = settle_unseen(v, m, &went, e);

	if (r == 0 && !went && proc_alive(m->qemu_pid, m->qemu_start)) {
		r = cancel_job(v, e);
		if (r == 0) /* the migration may have succeeded before it was cancelled */
			r = settle_unseen(v, m, &went, e);
	}
	if (r < 0 || went)
		return r;
	if (proc_alive(m->qemu_pid, m->qemu_start))
		return settle_here(v, m, e);
	/* QEMU may have ended since the last look: libvirt's files are complete only now. */
	r = settle_unseen(v, m, &went, e);
	return r < 0 || went ? r : move_advance(m, MOVE_EV_MOVER_DIED, e);
}

static int settle_locked(struct vm_ctx *v, struct ferry_error *e)
{
	struct move m;
	int r = move_file_read(v->domain, &m, e);

	if (r < 0)
		return r;
	switch (m.phase) {
	case MOVE_SENDING:
		log_warning("%s: the mover of move %.8s to %s died", v->domain, m.id, m.target);
		return settle_sending(v, &m, e);
	case MOVE_SENT:
		return certify_late(v, &m, e);
	default:
		return 0;
	}
}

int vm_settle(const char *domain, const struct vm_opts *o, struct ferry_error *e)
{
	ferry_autoclose int lock = -1;
	struct vm_ctx v = { .o = o, .patience = vm_patience(o) };
	struct move m;
	int r = move_file_read(domain, &m, e);

	if (r < 0 || m.phase == MOVE_NONE)
		return r;
	r = move_lock(domain, o->deadline, &lock, e);
	if (r < 0)
		return r;
	snprintf(v.domain, sizeof v.domain, "%s", domain);
	v.where = (struct guest_where){ .resource = o->gate,
					.stamp_minor = -1,
					.node = o->node,
					.deadline = o->deadline };
	r = settle_locked(&v, e);
	vm_ctx_clear(&v);
	return r;
}
