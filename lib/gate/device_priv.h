/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What dm.c (looking), dm_swap.c (tables) and dm_bring.c (the way to a goal) share; nobody else
 * includes it. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lib/gate/device.h"
#include "lib/gate/dm_task.h"

void dm_uuid_of(const char *name, char *ret_uuid, size_t size);

/* Load a table beside the live one; users of the device notice nothing. */
int dm_load(const struct gate_device *gate, const struct dm_table *table, struct ferry_error *err);
int dm_load_error(const struct gate_device *gate, uint64_t sectors, struct ferry_error *err);
/* Make the loaded table the live one, or resume the old one if none is loaded, in a child with a
 * deadline. BEFORE is the state of the device before the load. After a failure either the old table
 * or an error table is live; if neither could be achieved, the error says so. */
int dm_swap(const struct gate_device *gate, const struct gate_info *before, enum gate_goal goal,
	    struct ferry_deadline deadline, struct ferry_error *err);
/* After closing: check that the kernel no longer lists the gate as a holder of the device below. */
int dm_verify_released(const struct gate_device *gate, const struct gate_info *before,
		       struct ferry_error *err);
