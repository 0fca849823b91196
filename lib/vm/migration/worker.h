/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A live migration on its source; worker.c gives an overview. Other directories need only the first
 * three functions. Functions that take ERR return 0 or -errno.
 */
#pragma once

#include "lib/drbd/drbd.h"
#include "lib/util/detach.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/migration_record.h"

/* For a reply from the target's libvirtd: enough to retransmit a lost packet a few times. */
#define TARGET_QUERY_MS 30000

/* The source's part of an early handoff, in one attempt to migrate. */
enum migration_handoff {
	MIGRATION_HANDOFF_NONE, /* not planned, or the disk could not be released */
	MIGRATION_HANDOFF_PLANNED,
	MIGRATION_HANDOFF_RELEASED, /* the provisional token is written, and the disk was demoted */
	MIGRATION_HANDOFF_CONFIRMED, /* the confirmation was sent too: the target may promote */
};

struct migration_worker {
	struct vm_ctx vm;
	const char *target;
	struct endpoint endpoint; /* to TARGET */
	struct drbd_watch *watch; /* NULL without DRBD, or unless this node is Primary */
	struct migration_record record;
	struct detached *self; /* for the reply to migrate_to */
	int lock; /* migration_lock(); -1: not held */
	int takeover_lock; /* takeover_exclude(); negative: not held */
	bool finished; /* the locks are released: nothing may be changed */
	bool relay; /* passing on a held or reserved guest that has not run on this node */
	enum migration_handoff handoff;
	struct bounded *confirmer; /* see migration_confirm_prepare(); may be NULL */
	int confirm_fd; /* the eventfd on which CONFIRMER waits */
	int64_t span_ms; /* the time allowed for the pre-copy, including retries */
	struct precopy_round round;
	struct precopy_limit limit;
	unsigned int throttle; /* the highest vCPU throttle logged so far, in percent */
};

/* Migrate the guest to TARGET in a detached worker. If the worker dies, recover at once. */
int migration_run(const struct vm_opts *opts, const char *target, struct ferry_error *err);

/*
 * Like migration_run(), for an action that must not fail: the worker is killed at the deadline, so
 * that it cannot keep the migration's lock. After an error, call migration_recover().
 */
int migration_run_bounded(const struct vm_opts *opts, const char *target, struct ferry_error *err);

/*
 * Recover the migration of OPTS->domain after migrate_to has failed or was killed. Unlike
 * migration_recover(), this also resumes a guest without a gate that has reached the target, since
 * no migrate_from will follow.
 */
int migration_recover_abandoned(const struct vm_opts *opts, struct ferry_error *err);

/* Fail where migration_run() would refuse to begin, or would have to wait. Changes nothing. */
int migration_dry_run(const struct vm_opts *opts, const char *target, struct ferry_error *err);

/* check.c */

/*
 * Check the guest, its storage and the target before anything is sent. An instance that an earlier
 * migration has left on the target is destroyed, if it is provably not the successor.
 */
int migration_check(struct migration_worker *worker, struct ferry_error *err);

/* send.c */

/*
 * After migration_check(): write the record and send the memory, retrying as migration_retries
 * allows. On success the memory is on the target, or on neither node (MIGRATION_IN_DOUBT). On an
 * error, ERR says where the guest is.
 */
int migration_send(struct migration_worker *worker, struct ferry_error *err);

/* target.c */

/*
 * Whether the guest has no QEMU on either node, so that its memory is lost. Then migrate_to must
 * succeed: migrate_from fails, and Pacemaker boots the guest. If migrate_to failed, the guest would
 * stay down until an administrator steps in.
 */
bool migration_is_lost(const struct vm_opts *opts, const char *domain, const char *target);

/* Whether the target has left the cluster, or has lost the guest. Waits up to 30 s to find out. */
bool migration_target_died(const struct migration_worker *worker);

/*
 * The confirmation tells the target's instance that the source's can never run again. A guest
 * without a gate is simply resumed. A child process does that, because libvirt's calls can hang.
 *
 * _prepare() starts the child before the pre-copy, so that connecting adds no downtime. _send()
 * lets it act, and does not wait. _end() waits until DEADLINE and ends the child. It returns 0 if
 * the target has the confirmation; after an error that is unknown, if it was sent.
 */
int migration_confirm_prepare(struct migration_worker *worker, struct ferry_error *err);
void migration_confirm_send(struct migration_worker *worker);
int migration_confirm_end(struct migration_worker *worker, struct ferry_deadline deadline,
			  struct ferry_error *err);

/* Confirm the migration of RECORD, of a guest without a gate. This can be repeated. */
int migration_confirm_late(const struct vm_opts *opts, const struct migration_record *record,
			   struct ferry_error *err);

/* Destroy the held or reserved instance that migration ID left on the target. Has no timeout. */
int migration_destroy_leftover(struct migration_worker *worker, const char *id,
			       struct ferry_error *err);

/* Likewise, but first make sure that the target's libvirt answers. */
int migration_destroy_target(struct migration_worker *worker, const char *id,
			     struct ferry_error *err);

/* Migrate a held guest back from the target and resume it, because its disk cannot follow. */
int migration_send_back(struct migration_worker *worker, struct ferry_error *err);

/* commit.c */

/* Release the disk once QEMU has sent everything, if an early handoff is planned. */
void migration_release(struct migration_worker *worker);

/*
 * End the downtime once the source QEMU can never run again, even if libvirt's call has not
 * returned. If an early handoff succeeds, this reports success and sets WORKER->finished. Otherwise
 * migration_complete() does the rest.
 */
void migration_finish_early(struct migration_worker *worker);

/*
 * After migration_send(), wait for the source instance to exit and commit the migration. If the
 * target's replica has fallen behind, migrate the guest back and return -ENOTCONN.
 */
int migration_complete(struct migration_worker *worker, struct ferry_error *err);

/* Release the worker's locks, set WORKER->finished, and let the process live only briefly. */
void migration_finish(struct migration_worker *worker);
