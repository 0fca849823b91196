/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copies of saved memory on other nodes (checkpoint_peers), so that it is already there when the
 * guest starts there next. One ferry-xfer(8) per node reads the checkpoint's file while it is being
 * written, so a failing network or peer cannot harm the save. A failed copy is only logged.
 */
#pragma once

#include "lib/checkpoint/store.h"
#include "lib/vm/vm.h"

#define REPLICATE_ALL "all" /* as checkpoint_peers: every node that may run the guest */

struct replication;

/* Start copying checkpoint ID, which store_begin() has begun in the directory STORE. Each copy may
 * need up to ROOM bytes on its node. NULL: no copies are made. */
struct replication *replicate_begin(const struct vm_ctx *vm, const struct store *store,
				    const char *id, uint64_t room);
/* For store_watch(). */
void replicate_append(void *copies, const void *buf, size_t len, uint64_t bytes);
/* The checkpoint is complete, with BYTES of data. The rest is sent while the caller goes on.
 * Accepts NULL. */
void replicate_complete(struct replication *c, uint64_t bytes);
/* SAVED: the guest is gone and its memory is stored here, so wait for the copies until DEADLINE;
 * one that is incomplete by then is not usable. If not SAVED, abandon the copies at once. Accepts
 * NULL. */
void replicate_end(struct replication *c, bool saved, struct ferry_deadline deadline);
