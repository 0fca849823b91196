/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state of a resource's gates on this node, for display. Changes nothing. */
#pragma once

#include "lib/agent/gate.h"
#include "lib/gate/device.h"
#include "lib/drbd/events.h"

struct gate_volume {
	struct dm_gate gate; /* only name and volume are set */
	struct dm_seen seen;
	char below[64]; /* path of the device that it leads to; "" if it leads nowhere */
	uint64_t below_sectors; /* 0 if the kernel does not say */
	char holder[200]; /* who has it open, as text; "" if nobody has */
};

/* List the existing gates by volume number; there may be none. Does not ask DRBD. RET_VOLUMES has
 * room for DRBD_MAX_VOLUMES. */
int gate_status(const struct gate_opts *o, struct gate_volume *ret_volumes, unsigned int *ret_n,
		struct ferry_error *e);
/* One word: "open", "closed", "half", "foreign" or "absent". */
const char *gate_status_word(enum gate_state s);
/* Details of the word: which half, or why the gate is foreign; "" if there are none. */
const char *gate_status_detail(const struct dm_seen *seen);
