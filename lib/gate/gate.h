/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All gates of a DRBD resource together, without regard to the guest behind them. */
#pragma once

#include <stdbool.h>

#include "lib/drbd/conf.h"
#include "lib/gate/device.h"

struct gate_set {
	struct gate_device g[DRBD_MAX_VOLUMES];
	unsigned int n;
};

struct gate_opts {
	const char *resource;
	const char *domain; /* the guest behind it; NULL: none is known */
	char found[NAME_SIZE]; /* storage for DOMAIN, see gate_find_guest() */
	const char *hypervisor; /* libvirt URI */
	const char *node; /* this node's name in the cluster */
	bool probe; /* monitor: Pacemaker's probe, whose answer it will believe */
	struct ferry_deadline deadline;
};

/* Can VOLUME have a gate, if DEVICE (its DRBD or backing device) has these limits, in bytes? Else
 * OCF_ERR_INSTALLED: logical blocks other than 512, or no room for the stamp. */
int gate_check_limits(const char *device, int volume, uint64_t bytes, unsigned int logical_block,
		      struct ferry_error *err);

/* The gates of a resource: volumes, minors, sizes filled from configuration and sysfs; sizes less
 * the stamp's MiB on volume 0. Refuses what gate_check_limits() does. */
int gate_list_configured(const struct drbd_conf *conf, struct gate_device *ret_gates,
			 unsigned int *ret_n, struct ferry_error *err);

/* Open all gates of a resource that is Primary here. CONF: its volumes and minors. */
int gate_open(const struct drbd_conf *conf, struct ferry_deadline deadline,
	      struct ferry_error *err);

/* Close all gates. The caller must have made sure that no guest writes. */
int gate_close(const struct gate_opts *opts, struct ferry_error *err);

/*
 * What gate_close() would have to do. *RET_OPEN: writes can still pass. *RET_LEFT: a closed device
 * is suspended, or has the table of an interrupted start loaded, which also holds DRBD's device.
 */
int gate_find_unclosed(const struct gate_set *gates, bool *ret_open, bool *ret_left,
		       struct ferry_error *err);

/* Fail if opening the gate of volume 0 would truncate the disk's content. For RESERVE, see
 * owner_disk_check_space(). */
int gate_check_space(const struct drbd_conf *conf, bool reserve, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* The volume below this open gate has grown beyond it. */
bool gate_needs_resize(const struct gate_device *gate, const struct gate_info *info);

/*
 * Adapt stamp and gates to volumes that have grown. On the PRIMARY, move the stamp to the new end
 * of volume 0 and lengthen each gate that is too short, even under a running guest. On a Secondary,
 * lengthen closed gates that nobody has open, once the Primary has moved the stamp, so that an
 * arriving guest finds the right length.
 */
int gate_resize(const struct drbd_conf *conf, bool primary, struct ferry_deadline deadline,
		struct ferry_error *err);
