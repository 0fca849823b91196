/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The replica of the firmware state (lib/owner/firmware_slot.h) behind the open gate of a DRBD
 * resource, and the lock of the one process that updates it (lib/guest/firmware.h).
 *
 * Functions return 0 or -errno unless noted; -EROFS if the gate is not open. I/O blocks while DRBD
 * is suspended.
 */
#pragma once

#include "lib/owner/firmware_slot.h"
#include "lib/util/deadline.h"

/* The caller clears *RET_STATE. */
int gate_firmware_read(const char *resource, const char *uuid, struct firmware_state *ret_state,
		       struct ferry_error *err);

/* Store the files of CHANGES durably, and keep the others. Returns 1, or 0 if none differs. */
int gate_firmware_update(const char *resource, const char *uuid,
			 const struct firmware_state *changes, struct ferry_error *err);

/* Become the replicator until the returned descriptor is closed. -EBUSY if there is one. */
int gate_replicator_lock(const char *resource, struct ferry_error *err);

bool gate_replicator_is_running(const char *resource);

/* Make the replicator, if any, store the last changes and exit. It is killed if that hangs. */
void gate_replicator_stop(const char *resource, struct ferry_deadline deadline);
