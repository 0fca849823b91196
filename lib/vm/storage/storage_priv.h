/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The storage drivers, and the operations that several of them use. */
#pragma once

#include "lib/vm/storage/storage.h"

/* If the cluster or a file server hangs, a stop must have time left for the shutdown. */
#define STOP_OWNER_TIMEOUT_MS 15000

extern const struct storage_driver storage_gate;
extern const struct storage_driver storage_active_passive;
extern const struct storage_driver storage_shared;

/*
 * Implement storage_load() for an owner record at the end of VOLUME. Errors name the parameter
 * PARAM and its VALUE.
 */
int storage_load_volume(struct vm_ctx *vm, const char *resource, int volume, const char *param,
			const char *value, struct ferry_error *err);

/* DRBD's peer on NODE, or NULL. DRBD 8.4 has only one, and does not report its name. */
const struct drbd_peer *storage_find_peer(const struct drbd_state *state, const char *node,
					  struct ferry_deadline deadline);

/*
 * A migration depends only on the link between its two nodes. So make WATCH, whose initial state
 * has been read into STATE, forget other peers than NODE. If none is known to be NODE, all count.
 */
void storage_select_peer(struct drbd_watch *watch, struct drbd_state *state, const char *node,
			 struct ferry_deadline deadline);

/* check_migration: disks on DRBD devices must be up to date and Primary on both nodes. */
int dual_primary_check_migration(struct vm_ctx *vm, const char *target, bool relay,
				 struct drbd_watch **watch, struct ferry_error *err);

void shared_check_host(const struct vm_ctx *vm, struct findings *findings);

/*
 * After a change of checkpoint_store: fail if the store in OWNER, the CIB's record, has a
 * checkpoint that a boot would make stale. A stop without quorum cannot name it in the record.
 */
int shared_check_former_store(const struct vm_ctx *vm, const struct owner_record *owner,
			      struct ferry_error *err);

void shared_register_run(struct vm_ctx *vm);

/* Whether the peers parameter names any node. */
bool peers_configured(const struct vm_opts *opts);

/* NODE may run this guest: peers names it, or names nobody. */
bool peers_allow_node(const struct vm_opts *opts, const char *node);

/*
 * Fail unless the guest is inactive on every peer in this partition. A peer outside it is ignored,
 * because Pacemaker starts nothing before it is fenced. No reply by DEADLINE is an error. REMOTE is
 * optional, as for peer_query().
 */
int peers_check_inactive(struct vm_ctx *vm, struct ferry_deadline deadline,
			 struct remote_checkpoint *remote, struct ferry_error *err);

/*
 * recover_migration: if the source may have sent all of its memory, it never runs again, and this
 * fails unless the target has the guest. Otherwise the target's instance is destroyed, and the
 * source's continues.
 */
int peers_recover_migration(struct vm_ctx *vm, const struct migration_record *record,
			    bool user_paused, bool *ret_migrated, struct ferry_error *err);

/* confirm_migration: on an error, ERR says whether the memory is lost or its fate is unknown. */
int peers_confirm_migration(const struct vm_opts *opts, const char *domain, const char *target,
			    const char *failure, struct ferry_error *err);
