/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The replica of the firmware state (lib/owner/firmware_slot.h) behind the open gate of a DRBD
 * resource, and the lock of the one process that updates it (lib/vm/guest/firmware.h).
 *
 * Functions return 0 or -errno unless noted; -EROFS if the gate is not open. I/O blocks while DRBD
 * is suspended.
 */
#pragma once

#include "lib/owner/firmware_slot.h"
#include "lib/util/deadline.h"

/*
 * How long to let the files settle after a change, because UEFI writes a variable byte by byte.
 * This also limits the load that a guest can cause.
 */
#define FIRMWARE_SETTLE_MS 50

/*
 * A domain's firmware files on this node. The strings are borrowed. A path is "" if the domain has
 * no such file.
 */
struct firmware_source {
	const char *uuid;
	const char *paths[FIRMWARE_FILES];
};

/*
 * Open a firmware file with FLAGS as for open(2), and return the descriptor. Links and special
 * files are refused, because QEMU's and swtpm's users own the directories, and could otherwise
 * redirect root to another file.
 */
int firmware_file_open(const char *path, int flags);

/* The caller releases *RET_BYTES, which is NULL if the file is missing or empty. */
int firmware_read_file(const char *path, GBytes **ret_bytes, struct ferry_error *err);

/* The caller clears *RET_STATE. */
int gate_firmware_read(const char *resource, const char *uuid, struct firmware_state *ret_state,
		       struct ferry_error *err);

/*
 * While the gate is closed: read or replace the state on PATH, the DRBD device of volume 0, whose
 * gate has GATE_BYTES. The latter sets the seq of STATE.
 */
int device_firmware_read(const char *path, uint64_t gate_bytes, const char *uuid,
			 struct firmware_state *ret_state, struct ferry_error *err);
int device_firmware_replace(const char *path, uint64_t gate_bytes, const char *uuid,
			    struct firmware_state *state, struct ferry_error *err);

/*
 * Copy the files to the replica, and make both durable. A file that is missing or empty leaves the
 * replica as it is.
 */
int gate_firmware_save(const char *resource, const struct firmware_source *source,
		       struct ferry_error *err);

/*
 * Set or clear the note that the local files may be newer than the replica. Set it when the guest
 * runs, and clear it after the replicator's last copy.
 */
int gate_firmware_set_pending(const char *resource, const struct firmware_source *source,
			      struct ferry_error *err);
void gate_firmware_clear_pending(const char *resource);
bool gate_firmware_is_pending(const char *resource);

/*
 * Clear that note unless the gate is known to be open. Behind a closed gate the guest may have run
 * elsewhere, so that the files are older than the replica. Call this before opening a gate.
 */
void gate_firmware_expire_pending(const char *resource);

/* Become the replicator until the returned descriptor is closed. -EBUSY if there is one. */
int gate_replicator_lock(const char *resource, struct ferry_error *err);

bool gate_replicator_is_running(const char *resource);

/*
 * Make the replicator, if any, store the last changes and exit. It is killed if that hangs. If the
 * files are still pending then, this copies them itself. If that fails too, it logs an error, and
 * keeps a copy on this node. While the gate is open, the next call tries again.
 */
void gate_replicator_stop(const char *resource, struct ferry_deadline deadline);

/* Likewise, but the files stay pending, because the guest runs on and may end at any time. */
void gate_replicator_interrupt(const char *resource, struct ferry_deadline deadline);
