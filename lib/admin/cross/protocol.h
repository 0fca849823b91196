/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The two-phase commit of a cross-cluster migration. Each end keeps its state in a durable record,
 * and tells it to the other whenever they can talk. See doc/design/cross-cluster.md, and
 * tests/model/cross.pml for the same table.
 */
#pragma once

#include <stdbool.h>

enum cross_state {
	CROSS_UNKNOWN, /* only of the peer: it has not answered */
	CROSS_NONE, /* no record: it has not begun, or has finished */
	CROSS_SENDING, /* the source; nothing may start the guest there */
	CROSS_RECEIVING, /* the destination */
	CROSS_ARRIVED, /* the destination has flushed the disks, and the guest is paused there */
	CROSS_COMMITTED, /* the guest belongs to the destination */
	CROSS_ABORTED, /* the guest belongs to the source */
};

/* What an end's own libvirt shows. */
enum cross_memory {
	MEMORY_MOVING, /* libvirt's migration may still succeed */
	MEMORY_MOVED, /* it has succeeded; before a commit, the source also needs proof of that */
	MEMORY_STAYED, /* it has failed, or the guest has run at the source since */
};

/* The state that follows STATE, or STATE itself. */
enum cross_state cross_next(enum cross_state state, enum cross_memory memory,
			    enum cross_state peer);

/* The name of STATE in records and messages, as a static string. */
const char *cross_state_name(enum cross_state state);

/* The state with this NAME, or CROSS_UNKNOWN. */
enum cross_state cross_state_parse(const char *name);
