/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A live migration on its source; worker.c gives an overview. Other directories need only the first
 * two functions. Functions that take ERR return 0 or -errno.
 */
#pragma once

#include "lib/drbd/drbd.h"
#include "lib/util/detach.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/migration_record.h"

/* For a reply from the target's libvirtd: enough to retransmit a lost packet a few times. */
#define TARGET_QUERY_MS 30000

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
	int64_t span_ms; /* the time allowed for the pre-copy, including retries */
	struct precopy_round round;
	struct precopy_limit limit;
	unsigned int throttle; /* the highest vCPU throttle logged so far, in percent */
};

/* Migrate the guest to TARGET in a detached worker. If the worker dies, recover at once. */
int migration_run(const struct vm_opts *opts, const char *target, struct ferry_error *err);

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
 * Resume a guest without a gate on the target, once the source instance is gone. A failure is only
 * logged, because migrate_from tries again.
 */
void migration_resume_target(struct migration_worker *worker);

/* Destroy the held or reserved instance that migration ID left on the target. Has no timeout. */
int migration_destroy_leftover(struct migration_worker *worker, const char *id,
			       struct ferry_error *err);

/* Likewise, but first make sure that the target's libvirt answers. */
int migration_destroy_target(struct migration_worker *worker, const char *id,
			     struct ferry_error *err);

/* Migrate a held guest back from the target and resume it, because its disk cannot follow. */
int migration_send_back(struct migration_worker *worker, struct ferry_error *err);

/* commit.c */

/*
 * Whether the worker is to release the disks ahead of Pacemaker, after its reply. It does not if
 * this node's own takeover is still unconfirmed: that must be undone before migrate_to returns.
 */
bool migration_hands_off_early(const struct vm_opts *opts);

/*
 * End the downtime when the source QEMU has been killed, but libvirt's call has not returned yet. A
 * guest without a gate is resumed. For one with a gate, attempt an early handoff: write the token,
 * report success, release the disk and set WORKER->finished. migration_complete() does the rest.
 */
void migration_finish_early(struct migration_worker *worker);

/*
 * After migration_send(), wait for the source instance to exit and commit the migration. If the
 * target's replica has fallen behind, migrate the guest back and return -ENOTCONN.
 */
int migration_complete(struct migration_worker *worker, struct ferry_error *err);

/* Release the worker's locks, set WORKER->finished, and let the process live only briefly. */
void migration_finish(struct migration_worker *worker);
