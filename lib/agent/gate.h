/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:gate. Each returns 0 or -errno with the OCF code in E; idempotent. */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/drbd/conf.h"
#include "lib/gate/state.h"

struct gate_opts {
	const char *resource;
	const char *domain; /* the guest behind it; NULL: none is known */
	char found[NAME_SIZE]; /* storage for DOMAIN, see gate_find_guest() */
	const char *hypervisor; /* libvirt URI */
	const char *node; /* this node's name in the cluster */
	bool probe; /* monitor: Pacemaker's probe, whose answer it will believe */
	struct ferry_deadline deadline;
};

/* Correct O->domain: the gate's guest is the one whose disks are on it, whatever its name. A
 * running guest that does not use the gate never is. Reads only libvirt's status files. */
void gate_find_guest(struct gate_opts *o);

/* Open every volume's gate (role Primary and sizes checked first), drop caches, then resume the
 * guest if Ferry holds it here and the stamp entitles it to run (guest_let_run). Without a guest
 * here, only open. */
int gate_open(const struct gate_opts *o, struct ferry_error *e);
/* Hold a guest that could still write (paused, mark "held"), close every gate with a flush, prove
 * that DRBD's devices are no longer held by us. Closes also if the guest cannot be held, or DOMAIN
 * is NULL. */
int gate_close(const struct gate_opts *o, struct ferry_error *e);
/* *ret_code: the worst gate_monitor_code() of all volumes. A gate that was closed ahead of
 * Pacemaker (handoff_file.h) is reported as running until Pacemaker stops or probes it. Except in a
 * probe, open gates also follow volumes that have grown. */
int gate_monitor(const struct gate_opts *o, int *ret_code, struct ferry_error *e);
int gate_validate(const struct gate_opts *o, int level, struct ferry_error *e);

/* ---- the gates alone, without regard to the guest ---- */

/* Open all gates of a resource that is Primary here. C: its volumes and minors. */
int gate_bring_open(const struct drbd_conf *c, struct ferry_deadline d, struct ferry_error *e);
/* The volume below this open gate has grown beyond it. */
struct dm_gate;
struct dm_seen;
bool gate_outgrown(const struct dm_gate *g, const struct dm_seen *seen);
/*
 * Adapt stamp and gates to volumes that have grown. On the PRIMARY, move the stamp to the new end
 * of volume 0 and lengthen each gate that is too short, even under a running guest. On a Secondary,
 * lengthen closed gates that nobody has open, once the Primary has moved the stamp, so that an
 * arriving guest finds the right length.
 */
int gate_follow(const struct drbd_conf *c, bool primary, struct ferry_deadline d,
		struct ferry_error *e);
/* Close all gates. The caller must have made sure that no guest writes. */
int gate_shut(const struct gate_opts *o, struct ferry_error *e);
