/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status of a resource's gates, for display. */
#pragma once

#include "lib/gate/gate.h"

struct gate_volume {
	struct gate_device gate; /* only name and volume are set */
	struct gate_info info;
	char lower[64]; /* path of the mapped device; "" if there is none */
	uint64_t lower_sectors; /* its size; 0 if unknown */
	char holder[200]; /* description of a user; "" if the gate is not in use */
};

/*
 * Query the existing gates, up to DRBD_MAX_VOLUMES, sorted by volume. Does not need DRBD. Returns 0
 * or -errno.
 */
int gate_status(const struct gate_opts *opts, struct gate_volume *ret_volumes,
		unsigned int *ret_count, struct ferry_error *err);

/* Returns "open", "closed", "half" (an interrupted change), "foreign" or "absent". */
const char *gate_status_name(enum gate_state state);

/* Explains "half" and "foreign"; "" for the other states. */
const char *gate_status_detail(const struct gate_info *info);
