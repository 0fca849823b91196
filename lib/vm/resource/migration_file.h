/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files of an outgoing migration:
 *
 *   /var/lib/ferry/move/DOMAIN         the migration record
 *   /run/ferry/migration/DOMAIN.record its latest version, if /var can no longer be written
 *   /run/ferry/lock/DOMAIN.migration   flock(2) lock, held by the migration worker
 *   /run/ferry/migration/DOMAIN.json   the worker's progress
 *   /run/ferry/migration/DOMAIN.cancel a request to the worker
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/json.h"
#include "lib/vm/resource/migration_record.h"
#include "lib/vm/virt/precopy.h"

/* A missing record reads as MIGRATION_NONE. A damaged one gives -EINVAL. */
int migration_file_read(const char *domain, struct migration_record *ret_record,
			struct ferry_error *err);

/*
 * Replace the record atomically and durably, or delete it if its phase is MIGRATION_NONE. Only a
 * migration's first record must be durable: if /var fills up or becomes read-only later, the
 * migration has to end all the same, or the source's stop would fail. A reboot then brings back an
 * earlier phase, as if the node had crashed before the write.
 */
int migration_file_write(const struct migration_record *record, struct ferry_error *err);

/* Delete a record that cannot be read. The caller knows that its migration is over. */
int migration_file_remove(const char *domain, struct ferry_error *err);

/* Take the lock; closing *RET_FD releases it. -EBUSY if a worker still holds it at DEADLINE. */
int migration_lock(const char *domain, struct ferry_deadline deadline, int *ret_fd,
		   struct ferry_error *err);

/* Whether the record says MIGRATION_SENDING, but no process holds the lock. */
bool migration_is_abandoned(const char *domain);

/* Publish the worker's progress. PROGRESS is NULL until memory is sent. Errors are ignored. */
void migration_progress_write(const char *domain, const char *target,
			      const struct virt_progress *progress);

/* Delete the progress and any request to cancel. The caller holds the lock. */
void migration_progress_clear(const char *domain);

/*
 * NULL if no worker is running. Otherwise the caller releases an object with "target" and, once
 * memory is sent, "total", "remaining", "rate", "iteration" and "throttle" (struct virt_progress).
 */
struct json_object *migration_progress_read(const char *domain);

/* Ask the worker to cancel before the switchover. The request expires after some seconds. */
int migration_request_cancel(const char *domain, struct ferry_error *err);

/* Return -ECANCELED if a cancellation has been requested, or else 0. */
int migration_check_cancel(const char *domain, struct ferry_error *err);

#define MIGRATION_CANCELLED "cancelled by the administrator"

/* Exists while ferry convert moves a domain's disks. Only lib/admin/convert knows its content. */
extern const struct statefile vm_conversion_journal;

/* Likewise during a migration to or from another cluster, for lib/admin/cross. */
extern const struct statefile vm_cross_record;

/*
 * Fails if that record says that DOMAIN is leaving this cluster, or has left it while its resource
 * remains. The code is OCF_ERR_CONFIGURED, so that Pacemaker tries no other node either.
 */
int vm_cross_check_start(const char *domain, struct ferry_error *err);

/*
 * The guest stays managed while it is copied to another cluster. That migration has a claim on it,
 * which the agent revokes before it lets Pacemaker run the guest anywhere else. The migration then
 * aborts. No claim outlasts a reboot. See doc/design/cross-cluster.md.
 */
int vm_cross_claim(const char *domain, struct ferry_error *err);
int vm_cross_revoke(const char *domain, struct ferry_error *err);
bool vm_cross_is_claimed(const char *domain);

/* Whether the migration that has the claim has provably sent the guest. */
bool vm_cross_has_left(const char *domain);

/* The journal of ferry disk (lib/admin/disk/change.h). Each of the guest's nodes has a copy. */
extern const struct statefile vm_disk_journal;

/*
 * -EBUSY if that says that the nodes may have different volumes of RESOURCE, or during a drain of
 * its gates. Otherwise 0.
 */
int migration_check_volumes(const char *domain, const char *resource, struct ferry_error *err);
