/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parts of a move on its source: checks, what is done to the target, the way back. */
#pragma once

#include "lib/drbd/drbd.h"
#include "lib/util/detach.h"
#include "lib/vm/endpoint.h"
#include "lib/vm/migration_record.h"

struct migration_worker {
	struct vm_ctx vm;
	const char *target;
	struct endpoint endpoint; /* to TARGET */
	struct drbd_watch *watch; /* of the guest's disk; NULL without DRBD, or when this node is
				     not Primary */
	struct migration_record rec;
	struct detached *self;
	int lock; /* migration_lock(); -1: not held */
	bool finished; /* the lock is released: change nothing any more */
	bool relay; /* a held guest, which never ran here, is passed on */
	int64_t span_ms; /* for the pre-copy, however many tries it takes */
	struct precopy_round round; /* vm_pause.h */
	unsigned int throttle; /* the highest that was logged so far */
};

/* Migrate the guest to TARGET in a detached worker, and recover at once if that is killed. */
int migration_run(const struct vm_opts *opts, const char *target, struct ferry_error *err);

/* Check everything that can prevent the move, before the first byte is sent: state of guest, gate,
 * replicas and stamp. A copy on the target that an earlier move has left is removed if it is
 * provably not the heir. */
int migration_check(struct migration_worker *worker, struct ferry_error *err);

/* After migration_check(): record the move and send the memory, again if the connection broke and
 * migration_retries allows it. 0: the memory is on the target, or on neither node
 * (MIGRATION_IN_DOUBT). On an error the guest's place is decided, and ERR names it. (vm_send.c) */
int migration_send(struct migration_worker *worker, struct ferry_error *err);

/* True if no QEMU of the guest is left here or on TARGET, so its memory is lost. Then migrate_to
 * must succeed: migrate_from fails, and Pacemaker boots the guest. If migrate_to failed, the guest
 * would stay down until an administrator steps in. */
bool migration_is_lost(const struct vm_opts *opts, const char *domain, const char *target);

/* True if the target has left the cluster after the copy arrived there, so the memory is lost.
 * Waits until the target answers or has left, for half a minute at most. */
bool migration_target_died(const struct migration_worker *worker);

/* End the copy on the target that has move ID in its mark. 0 also if there is none. */
int migration_destroy_target(struct migration_worker *worker, const char *id,
			     struct ferry_error *err);

/* Whether the worker releases the disks ahead of Pacemaker. Not if this node acquired them that
 * way: that is undone before migrate_to returns, because nobody else would do it. */
bool migration_hands_off_early(const struct vm_opts *opts);

/* The memory has moved and QEMU here has ended, but libvirt's call has not returned yet. For an
 * early hand-off the mover now writes the certificate, reports success, hands the disk over and
 * sets WORKER->finished. If that is not wanted or fails, the move continues in the normal way. */
void migration_finish_early(struct migration_worker *worker);

/* The copy has arrived, but its disk cannot follow: bring it back here and let it run. */
int migration_roll_back(struct migration_worker *worker, struct ferry_error *err);
