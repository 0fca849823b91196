/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:gate. Each returns 0 or -errno with the OCF code in E; idempotent. */
#pragma once

#include <stdbool.h>

#include "lib/drbd/conf.h"
#include "lib/gate/state.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct gate_opts {
	const char *resource;
	const char *domain; /* the guest behind it; NULL: none is known */
	char found[NAME_SIZE]; /* storage for DOMAIN, see gate_find_guest() */
	const char *hypervisor; /* libvirt URI */
	const char *node; /* this node's name in the cluster */
	bool probe; /* monitor: Pacemaker's probe, whose answer it will believe */
	struct ferry_deadline deadline;
};

/* Correct OPTS->domain: the gate's guest is the one whose disks are on it, whatever its name. A
 * running guest that does not use the gate never is. Reads only libvirt's status files. */
void gate_find_guest(struct gate_opts *opts);

/* Open every volume's gate (role Primary and sizes checked first), drop caches, then resume the
 * guest if Ferry holds it here and the stamp entitles it to run (guest_resume). Without a guest
 * here, only open. */
int gate_start(const struct gate_opts *opts, struct ferry_error *err);
/* Hold a guest that could still write (paused, mark "held"), close every gate with a flush, prove
 * that DRBD's devices are no longer held by us. Closes also if the guest cannot be held, or DOMAIN
 * is NULL. */
int gate_stop(const struct gate_opts *opts, struct ferry_error *err);
/* *ret_code: the worst gate_monitor_code() of all volumes. A gate that was closed ahead of
 * Pacemaker (handoff_file.h) is reported as running until Pacemaker stops or probes it. Except in a
 * probe, open gates also follow volumes that have grown. */
int gate_monitor(const struct gate_opts *opts, int *ret_code, struct ferry_error *err);
int gate_validate(const struct gate_opts *opts, int level, struct ferry_error *err);

/* ---- the gates alone, without regard to the guest ---- */

/* Open all gates of a resource that is Primary here. CONF: its volumes and minors. */
int gate_open(const struct drbd_conf *conf, struct ferry_deadline deadline,
	      struct ferry_error *err);
/* The volume below this open gate has grown beyond it. */
struct gate_device;
struct gate_info;
bool gate_needs_resize(const struct gate_device *gate, const struct gate_info *info);
/*
 * Adapt stamp and gates to volumes that have grown. On the PRIMARY, move the stamp to the new end
 * of volume 0 and lengthen each gate that is too short, even under a running guest. On a Secondary,
 * lengthen closed gates that nobody has open, once the Primary has moved the stamp, so that an
 * arriving guest finds the right length.
 */
int gate_resize(const struct drbd_conf *conf, bool primary, struct ferry_deadline deadline,
		struct ferry_error *err);
/* Close all gates. The caller must have made sure that no guest writes. */
int gate_close(const struct gate_opts *opts, struct ferry_error *err);
