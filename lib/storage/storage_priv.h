/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The storage drivers, and the operations that several of them use. */
#pragma once

#include "lib/storage/storage.h"

/* If the cluster or a file server hangs, a stop must have time left for the shutdown. */
#define STOP_OWNER_TIMEOUT_MS 15000

extern const struct storage_driver storage_gate;
extern const struct storage_driver storage_active_passive;
extern const struct storage_driver storage_shared;

/* load, for an owner record at the end of VOLUME. Errors name the parameter PARAM and its VALUE. */
int storage_load_volume(struct vm_ctx *vm, const char *resource, int volume, const char *param,
			const char *value, struct ferry_error *err);

/* check_migration: disks on DRBD devices must be up to date and Primary on both nodes. */
int dual_primary_check_migration(struct vm_ctx *vm, const char *target, bool relay,
				 struct drbd_watch **watch, struct ferry_error *err);

void shared_check_host(const struct vm_ctx *vm, const struct domxml *d, struct findings *findings);

void shared_register_run(struct vm_ctx *vm);

/* Whether the peers parameter names any node. */
bool peers_configured(const struct vm_opts *opts);

/* NODE may run this guest: peers names it, or names nobody. */
bool peers_allow_node(const struct vm_opts *opts, const char *node);

/* 0: the guest is on no other node. Asks every peer in this partition; one outside is ignored,
 * because Pacemaker starts nothing before it is fenced. A peer that has not answered by UNTIL is an
 * error. SAVED (may be
 * NULL): as for peer_query(). */
int peers_check_inactive(struct vm_ctx *vm, struct ferry_deadline until,
			 struct remote_checkpoint *saved, struct ferry_error *err);

/*
 * The migration of RECORD failed, or its mover died, and the guest's QEMU is still here (VM is
 * connected). Keep one copy and end the other:
 * - It has run there and is paused here: keep that one (*ret_there). Otherwise keep this one, and
 * let it run.
 * - The target does not answer: a guest that runs here runs on; one that is paused here stays
 * paused, and that is an error. USER_PAUSED: its user had paused it before the move.
 */
int peers_recover_migration(struct vm_ctx *vm, const struct migration_record *record,
			    bool user_paused, bool *ret_there, struct ferry_error *err);

/* The guest's QEMU is gone from here, and the move to TARGET was not seen to succeed (SAID: why).
 * 0: the guest runs, or has run, there. Otherwise ERR says that its memory is lost, or that this is
 * not known. */
int peers_confirm_migration(const struct vm_opts *opts, const char *domain, const char *target,
			    const char *said, struct ferry_error *err);
