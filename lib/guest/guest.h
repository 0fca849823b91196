/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The only code that starts the virtual CPUs of a guest behind a gate: it reads the stamp, takes
 * the verdict, advances the epoch with a flush, then resumes the guest. Used by the gate's opening,
 * by vm's start behind an open gate and by the return of a failed move.
 */
#pragma once

#include "lib/guest/resume_policy.h"
#include "lib/owner/shared.h"
#include "lib/owner/verdict.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/virt/virt.h"

struct guest_ctx {
	const char *resource; /* DRBD resource with the guest's stamp, or the guest's name if the
				 stamp is SHARED; NULL: no stamp */
	struct owner_shared *shared; /* where the stamp is if not on DRBD; else NULL */
	int owner_minor; /* minor of the volume with the stamp, Primary here, gate open; unused
			    without a resource, -1: not known */
	const struct owner_record *owner; /* the stamp as read a moment ago, when the gate was
				      opened; NULL: not known */
	const char *node; /* this node */
	struct ferry_deadline deadline;
	bool stopping; /* resumed only to be stopped: the stop itself makes the requests to the
			  guest agent */
	unsigned int downtime_ms; /* migration_downtime, if the guest arrived live and waits to be
				     resumed; else 0 */
	struct resume_policy
		plan; /* from vm's start: what to do if saved memory does not fit or is not here */
};

/*
 * Let the guest DOM run if it is entitled to; what was decided comes back in *ret_verdict (may be
 * NULL).
 * - running already on its own nonce: nothing to do, or a claim cut short is finished.
 * - held, reserved, or paused by an I/O error: by verdict_of(): advance and resume / discard and
 *   boot anew / refuse with the guest left paused, its memory kept, and a reason with a cure.
 * - paused by the user or for a job, or suspended to RAM (mark "running"): left alone.
 * The claim: nonce into the mark, then the stamp, then resume, then mark "running"; killed
 * anywhere in between, a second call finishes.
 */
int guest_resume(struct virt_conn *conn, struct virt_dom *dom, const struct guest_ctx *ctx,
		 enum verdict *ret_verdict, struct ferry_error *err);

/* The guest runs here again after a move that failed (libvirt resumes it with no hook in between):
 * advance the epoch, so that whatever copy the move left elsewhere is proved stale. */
int guest_reclaim(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/* Make sure that the stamp names the guest that runs here. If not (it was started without a stamp,
 * or the CIB was reset), begin a new run. A paused guest is left as it is. For shared storage,
 * where only the cluster and libvirt know who runs. */
int guest_register(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/* Pause a running guest as "held" in place (same nonce), so that its gate can be closed without
 * losing its memory. Idempotent. A guest that its user has paused, or without a mark, is left as it
 * is. If a process resumed the guest and died before it could update the mark, the claim on the
 * stamp shows that the guest has run. */
int guest_hold(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/* End a guest here (any state) and prove that its QEMU is gone. */
int guest_destroy(struct virt_dom *dom, const struct virt_info *info,
		  struct ferry_deadline deadline, struct ferry_error *err);
