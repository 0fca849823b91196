/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state of a resource's gates on this node, for display. Changes nothing. */
#pragma once

#include "lib/drbd/events.h"
#include "lib/gate/gate.h"

struct gate_volume {
	struct gate_device gate; /* only name and volume are set */
	struct gate_info seen;
	char below[64]; /* path of the device that it leads to; "" if it leads nowhere */
	uint64_t below_sectors; /* 0 if the kernel does not say */
	char holder[200]; /* who has it open, as text; "" if nobody has */
};

/* List the existing gates by volume number; there may be none. Does not ask DRBD. RET_VOLUMES has
 * room for DRBD_MAX_VOLUMES. */
int gate_status(const struct gate_opts *opts, struct gate_volume *ret_volumes, unsigned int *ret_n,
		struct ferry_error *err);
/* One word: "open", "closed", "half", "foreign" or "absent". */
const char *gate_status_name(enum gate_state s);
/* Details of the word: which half, or why the gate is foreign; "" if there are none. */
const char *gate_status_detail(const struct gate_info *info);
