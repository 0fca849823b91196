/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ownership protocol (lib/owner/claim.h) applied to libvirt domains. No other code resumes a
 * domain behind a gate.
 */
#pragma once

#include "lib/owner/shared.h"
#include "lib/owner/verdict.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/guest/resume_policy.h"
#include "lib/vm/virt/virt.h"

struct guest_ctx {
	/* Where the owner record is: see struct owner_store. */
	const char *resource; /* NULL if the guest has none */
	struct owner_shared *shared; /* NULL if it is on DRBD */
	int owner_minor; /* -1 if unknown */
	bool owner_in_store; /* owner_minor is the checkpoint volume, and there is no gate */
	const struct owner_record *owner; /* as read when the gate was opened, or NULL */

	const char *node; /* the local node */
	struct ferry_deadline deadline;
	/*
	 * Set by a stop, which resumes the guest only to end it, and calls the guest agent itself.
	 */
	bool stopping;
	unsigned int downtime_ms; /* migration_downtime after a live migration, else 0 */
	struct resume_policy policy;
};

/* The read() of CTX's backend: see lib/owner/store.h. META is NULL if there is no instance. */
int guest_read_owner(const struct guest_ctx *ctx, const struct run_meta *meta, bool *ret_found,
		     struct owner_record *ret_owner, struct ferry_error *err);

/* owner_add_checkpoint() with CTX's backend. */
int guest_add_checkpoint(const struct guest_ctx *ctx, const struct run_meta *meta, const char *id,
			 const char *store_name, struct ferry_error *err);

/*
 * owner_resume() for a domain that is running, held, reserved, or paused by an I/O error. One that
 * is paused by the user or by a job, or suspended to RAM, is left alone. -EAGAIN in other states.
 */
int guest_resume(struct virt_conn *conn, struct virt_dom *dom, const struct guest_ctx *ctx,
		 enum verdict *ret_verdict, struct ferry_error *err);

/* owner_reclaim(), after a failed migration: libvirt resumes the source without calling a hook. */
int guest_reclaim(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/* Apply owner_register() to DOM, with the owner record of CTX. */
int guest_register(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/* Apply owner_invalidate() to DOM, with the owner record of CTX. */
int guest_invalidate(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/* owner_seal(), as in guest_hold(). A failure is only logged, since the memory must be kept. */
void guest_seal(struct virt_dom *dom, const struct guest_ctx *ctx);

/* Without libvirt: owner_invalidate() if BOOTED, else owner_revoke_saved(). */
int guest_revoke(const struct guest_ctx *ctx, const char *name, const char *uuid, bool booted,
		 struct ferry_error *err);

/*
 * owner_hold(), so that the domain can be saved, or its gate closed without losing its memory.
 * Idempotent. A domain that the user has paused, or that has no run metadata, is left alone.
 */
int guest_hold(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err);

/*
 * Ask the guest to shut down until its process has exited. At DEADLINE, returns -ETIMEDOUT, or the
 * error that has prevented the search for the process.
 */
int guest_shut_down(struct virt_dom *dom, const struct virt_info *info,
		    enum virt_shutdown_mode mode, struct ferry_deadline deadline,
		    struct ferry_error *err);

/*
 * Destroy the domain, in any state, and wait until its process has exited. If the search for the
 * process keeps failing, the domain is destroyed all the same, and that error is returned.
 */
int guest_destroy(struct virt_dom *dom, const struct virt_info *info,
		  struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Recreate a destroyed domain, paused and reserved. INFO and XML describe it as it was. It is
 * created from XML, except that a persistent domain that was not reserved and has no config file is
 * started from libvirt's definition. The caller frees *RET_DOM, which may be set on error too.
 */
int guest_recreate_paused(struct virt_conn *conn, const struct virt_info *info, const char *xml,
			  struct virt_dom **ret_dom, struct ferry_error *err);
