/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For a guest without a gate. Two nodes can use its disks at once, so no stamp tells which copy is
 * the heir. Instead, every peer is asked before a boot, and both nodes are checked after a failed
 * move. Behind a gate the first two functions allow everything, and the others must not be called.
 */
#pragma once

#include "lib/vm/remote_checkpoint.h"
#include "lib/vm/vm.h"

/* NODE may run this guest: peers names it, or names nobody. */
bool shared_node_allowed(const struct vm_opts *opts, const char *node);

/* 0: the guest is on no other node. Asks every peer in this partition; one outside is ignored,
 * because Pacemaker starts nothing before it is fenced. A peer that has not answered by UNTIL is an
 * error. Nobody is asked if the stamp is on a DRBD resource and peers is empty. SAVED (may be
 * NULL): as for peer_query(). */
int shared_check_inactive_elsewhere(struct vm_ctx *vm, struct ferry_deadline until,
				    struct remote_checkpoint *saved, struct ferry_error *err);

/*
 * A migration to TARGET failed, or its mover died, and the guest's QEMU is still here (VM is
 * connected). Keep one copy and end the other:
 * - It has run there and is paused here: keep that one (*ret_there). Otherwise keep this one, and
 * let it run.
 * - TARGET does not answer: a guest that runs here runs on; one that is paused here stays paused,
 * and that is an error. USER_PAUSED: its user had paused it before the move.
 */
int shared_recover_migration(struct vm_ctx *vm, const char *target, bool user_paused,
			     bool *ret_there, struct ferry_error *err);

/* The guest's QEMU is gone from here, and the move to TARGET was not seen to succeed (SAID: why).
 * 0: the guest runs, or has run, there. Otherwise ERR says that its memory is lost, or that this is
 * not known. */
int shared_check_migrated(const struct vm_opts *opts, const char *domain, const char *target,
			  const char *said, struct ferry_error *err);
