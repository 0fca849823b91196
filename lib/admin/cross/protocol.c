/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state table of a cross-cluster migration. */
/* Pure: no I/O, no clock. */
#include "lib/admin/cross/protocol.h"

#include <glib.h>
#include <string.h>

#define IS(value) (1U << (value))
#define ANY (~0U)

/* The first row that matches applies. */
static const struct {
	enum cross_state state;
	unsigned int memory, peer;
	enum cross_state next;
} table[] = {
	/* An administrator has given the source up for lost, and has resumed the guest. */
	{ CROSS_SENDING, ~IS(MEMORY_MOVING), IS(CROSS_COMMITTED), CROSS_COMMITTED },
	/* The commit point. The source's QEMU was killed, so its disks have nothing newer. */
	{ CROSS_SENDING, IS(MEMORY_MOVED), IS(CROSS_ARRIVED), CROSS_COMMITTED },
	/* The memory is lost, but the guest has never run at the destination. */
	{ CROSS_SENDING, IS(MEMORY_MOVED), IS(CROSS_ABORTED) | IS(CROSS_NONE), CROSS_ABORTED },
	/* Abort even if a copy has arrived: libvirt may have resumed the guest at the source. */
	{ CROSS_SENDING, IS(MEMORY_STAYED), ANY, CROSS_ABORTED },

	{ CROSS_RECEIVING, IS(MEMORY_MOVED), ANY, CROSS_ARRIVED },
	/* Before the arrival the destination has promised nothing, so it may abort alone. */
	{ CROSS_RECEIVING, ANY, ~IS(CROSS_SENDING), CROSS_ABORTED },

	/* From here on, only the source decides. */
	{ CROSS_ARRIVED, ANY, IS(CROSS_COMMITTED), CROSS_COMMITTED },
	{ CROSS_ARRIVED, ANY, IS(CROSS_ABORTED), CROSS_ABORTED },
};

static const char *const names[] = {
	[CROSS_UNKNOWN] = "unknown", [CROSS_NONE] = "none",
	[CROSS_SENDING] = "sending", [CROSS_RECEIVING] = "receiving",
	[CROSS_ARRIVED] = "arrived", [CROSS_COMMITTED] = "committed",
	[CROSS_ABORTED] = "aborted",
};

enum cross_state cross_next(enum cross_state state, enum cross_memory memory, enum cross_state peer)
{
	for (size_t i = 0; i < G_N_ELEMENTS(table); i++)
		if (table[i].state == state && (table[i].memory & IS(memory)) &&
		    (table[i].peer & IS(peer)))
			return table[i].next;
	return state;
}

const char *cross_state_name(enum cross_state state)
{
	return names[state];
}

enum cross_state cross_state_parse(const char *name)
{
	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		if (strcmp(names[i], name) == 0)
			return (enum cross_state)i;
	return CROSS_UNKNOWN;
}
