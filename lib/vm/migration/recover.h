/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recovery of a migration on its source. Functions that take ERR return 0 or -errno. */
#pragma once

#include <stdbool.h>

#include "lib/vm/resource/migration_record.h"
#include "lib/vm/resource/vm.h"

/* How long QEMU may take to exit after libvirt has reported success. */
#define QEMU_EXIT_TIMEOUT_MS 10000

/*
 * Bring an unfinished migration of DOMAIN from this node to a known end. Does nothing without a
 * record, or with a damaged one and no instance. Waits for a running worker. If that has died:
 *
 *   QEMU still exists                     cancel the job and claim a new epoch
 *   the record or libvirt proves success  write the handoff token, or else confirm it
 *   neither                               record it as in doubt; no token is ever written
 *
 * Call before the gate closes, before a stop or start, when the guest returns, and when a monitor
 * finds it gone. OPTS needs only gate, hypervisor, node and deadline; without a gate, also
 * transport.
 */
int migration_recover(const char *domain, const struct vm_opts *opts, struct ferry_error *err);

/*
 * Whether libvirt's files prove that this migration succeeded and that the source has not run
 * since. Needs no libvirtd. Waits for QEMU to exit, and kills it if libvirtd does not. False proves
 * nothing.
 */
bool migration_has_completed(const struct migration_record *record, struct ferry_deadline deadline);

/*
 * Repeat migration_recover() until no confirmation is owed, because a start would discard an
 * instance that lacks one. Then delete the record: if the next migration's worker died early, it
 * would be mistaken for that worker's.
 */
int migration_recover_for_start(const char *domain, const struct vm_opts *opts,
				struct ferry_error *err);

/* Apply EVENT and write the record durably. Reaching MIGRATION_NONE deletes it. */
int migration_advance(struct migration_record *record, enum migration_event event,
		      struct ferry_error *err);

/*
 * Delete the record when the guest is stopped, started again or back. Call migration_recover()
 * first: a record that may still lead to a handoff token is kept.
 */
int migration_delete_record(const char *domain, struct ferry_error *err);

/*
 * After a failed migration, set QEMU's limit to migration_downtime. With the worker's first
 * limit, a later migration by other means might never converge. A failure is only logged.
 */
void migration_restore_limit(const struct vm_ctx *vm);

/*
 * If the guest has migrated away, wait until its QEMU has exited and so closed the gates, which the
 * disk's stop may have to remove. An early handoff does not wait for that. A timeout is only
 * logged.
 */
void migration_await_exit(const char *domain, struct ferry_deadline deadline);
