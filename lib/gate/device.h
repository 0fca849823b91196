/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The gate of one DRBD volume: a device-mapper device with an "error" table while closed, and a
 * "linear" table onto the DRBD device while open. For logical blocks of more than 512 bytes, the
 * closed table is "linear" onto an empty loop device instead (empty_loop.h), or "crypt" onto it if
 * buffers must be aligned to those blocks too, as on LUKS. No other target asks for that.
 *
 * Its name is ferry-RESOURCE-VOLUME. Its UUID, FERRY-RESOURCE-VOLUME, identifies it to udev and LVM
 * rules and distinguishes it from a foreign device of the same name. Sizes are in 512-byte sectors.
 * Functions return 0 or -errno unless noted. Source: Linux, admin-guide/device-mapper.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/drbd/events.h"
#include "lib/gate/state.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/util/statefile.h"

/* The cipher, key and IV offset of a closed "crypt" table. Source: dm-crypt.rst. */
#define GATE_NO_CIPHER "cipher_null-ecb - 0"

/* A gate as it should be. */
struct gate_device {
	char name[NAME_SIZE + 16];
	int volume;
	uint64_t sectors; /* 0 if unknown */
	unsigned int block_size; /* logical, in bytes; 0 if unknown */
	unsigned int alignment; /* of buffers, in bytes; matters only with blocks over 512 bytes */
	unsigned int major, minor; /* of the DRBD device; major is 0 if unknown */
};

struct gate_set {
	struct gate_device devices[DRBD_MAX_VOLUMES];
	unsigned int count;
};

/* A gate as the kernel reports it. */
struct gate_info {
	enum gate_state state;
	uint64_t sectors; /* of the live table; 0 if there is none */
	int open_count;
	unsigned int major, minor; /* of the device that an open gate maps, else 0:0 */
	bool suspended;
	bool loaded; /* it has an inactive table */
	unsigned int own_major, own_minor; /* of the gate itself */
	char reason[128]; /* explains GATE_FOREIGN */
};

/*
 * Exists for a resource from volumes_drain() until volumes_resume() or gate_close(). Its guest then
 * only sees slow I/O, so the state of a gate that is open and suspended is GATE_OPEN.
 */
extern const struct statefile gate_drain_file;

/* Returns -ENAMETOOLONG if the name exceeds SIZE or device-mapper's limit. */
int gate_device_name(const char *resource, int volume, char *ret_name, size_t size);

/* The caller frees the result. */
char *gate_device_uuid(const struct gate_device *gate);

/*
 * List the existing gates of RESOURCE, sorted by volume. Does not need DRBD, and so sets only name
 * and volume. Returns -EOVERFLOW if there are more than DRBD_MAX_VOLUMES.
 */
int gate_list(const char *resource, struct gate_set *ret_gates, struct ferry_error *err);

/*
 * Returns GATE_OPEN if all gates of RESOURCE are open, GATE_ABSENT if it has none, GATE_CLOSED if
 * any is not open (even if others cannot be queried), or -errno.
 */
int gate_resource_state(const char *resource);

/* Query the gate. If GATE->major is 0, a linear table onto any device counts as open. */
int gate_get_info(const struct gate_device *gate, struct gate_info *ret_info,
		  struct ferry_error *err);

/* Whether the gate is closed and unused, and has less strict limits than its volume. */
bool gate_needs_limits(const struct gate_device *gate, const struct gate_info *info);

/*
 * Open, close or remove the gate, from any state.
 *
 * Opening needs GATE's size and DRBD device. It checks both before suspending anything, and drops
 * the gate's page cache afterwards. If the volume has grown, it returns -ERANGE, because the owner
 * record must be relocated first, or -EINVAL if the gate is closed and in use.
 *
 * Closing flushes all acknowledged writes to disk, and verifies that the DRBD device is released.
 * If the flush meets an I/O error, only a gate that nobody has open is closed, with a warning.
 * A closed gate of the wrong size is resized, which fails if it is in use. A wrong block size is
 * corrected if the gate is not in use.
 *
 * After a failure the old table or a closed table is live; otherwise the message says so.
 */
int gate_set_state(const struct gate_device *gate, enum gate_goal goal,
		   struct ferry_deadline deadline, struct ferry_error *err);

/* Create a closed gate. An existing gate is not touched, as another action may be opening it. */
int gate_create(const struct gate_device *gate, struct ferry_error *err);

/* Grow the gate to GATE->sectors. An open gate may be in use meanwhile, a closed one may not. */
int gate_extend(const struct gate_device *gate, struct ferry_deadline deadline,
		struct ferry_error *err);
