/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gate devices through libdevmapper. A gate device is called ferry-RESOURCE-VOLUME and has the dm
 * UUID FERRY-RESOURCE-VOLUME, so that udev and LVM rules recognise it, and Ferry notices if
 * something else has taken the name. udev is told to leave it alone (DM_UDEV_DISABLE_* flags);
 * where no udev runs, libdevmapper makes the nodes in /dev/mapper itself. Source: libdevmapper.h;
 * the kernel's admin-guide/device-mapper.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/gate/state.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

struct gate_device {
	char name[NAME_SIZE + 16]; /* ferry-RES-VOL */
	int volume;
	uint64_t sectors; /* wanted length, 512-byte sectors; 0: unknown, not compared */
	unsigned int major,
		minor; /* of the DRBD device below; major 0: the gate is not to be opened */
};

struct gate_info {
	enum gate_state state;
	uint64_t sectors; /* length of the live table, 0 if none */
	int open_count; /* openers of the gate device itself (QEMU) */
	unsigned int major, minor; /* what a live `linear` table points to, else 0:0 */
	bool suspended;
	bool loaded; /* a second table waits for the next resume */
	unsigned int own_major, own_minor; /* of the gate device itself */
	char why[128]; /* for GATE_FOREIGN */
};

/* -ENAMETOOLONG where device-mapper's limit (127) or SIZE is too small. */
int gate_device_name(const char *resource, int volume, char *ret_name, size_t size);
/* The gate devices that RESOURCE has on this node, by volume number; sectors and major are 0. At
 * most MAX (-EOVERFLOW beyond). Asks device-mapper alone, so it works where DRBD does not. */
int gate_list(const char *resource, struct gate_device *ret_gates, unsigned int max,
	      unsigned int *ret_n, struct ferry_error *err);
/* The state of all gates of RESOURCE together: GATE_OPEN if all are open, GATE_ABSENT if there are
 * none, GATE_CLOSED if at least one is not open, even if others cannot be read; else -errno. */
int gate_resource_state(const char *resource);
/* Look; never changes anything. With major 0, a `linear` table onto any device counts as open. */
int gate_get_info(const struct gate_device *gate, struct gate_info *ret_seen,
		  struct ferry_error *err);
/*
 * Bring the gate to GOAL by the steps of gate_next().
 *
 * Opening needs SECTORS and the device below: both are compared with the device itself and with the
 * gate's present length before anything is suspended; afterwards the gate's caches are dropped.
 * Closing first syncs the gate and the device below, then suspends with a flush (never noflush), so
 * that acknowledged data is on the disk; afterwards sysfs proves that the device below is released.
 * A closed gate of another length gets the new length if nobody has it open, and is refused
 * otherwise. Opening a gate that is too short for its grown volume is -ERANGE, because a stamp at
 * the volume's old end must be moved first; -EINVAL if the gate is closed and in use. After a
 * failed swap an error table is put back and the device is resumed.
 */
int gate_set_state(const struct gate_device *gate, enum gate_goal goal,
		   struct ferry_deadline deadline, struct ferry_error *err);
/* Create the gate, closed, if it does not exist. Never changes one that exists, so another action
 * may open it at the same time. */
int gate_create(const struct gate_device *gate, struct ferry_error *err);
/* The volume has grown to SECTORS: give the gate that length. An open gate grows while it is in
 * use, a closed one only if nobody has it open. */
int gate_extend(const struct gate_device *gate, struct ferry_deadline deadline,
		struct ferry_error *err);
