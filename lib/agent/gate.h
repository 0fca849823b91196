/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:gate. Each returns 0 or -errno with the OCF code in E; idempotent. */
#pragma once

#include <stdbool.h>

#include "lib/gate/gate.h"
#include "lib/storage/gate_start.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Correct OPTS->domain: the gate's guest is the one whose disks are on it, whatever its name. A
 * running guest that does not use the gate never is. Reads only libvirt's status files. */
void gate_find_guest(struct gate_opts *opts);

/* Hold a guest that could still write (paused, mark "held"), close every gate with a flush, prove
 * that DRBD's devices are no longer held by us. Closes also if the guest cannot be held, or DOMAIN
 * is NULL. */
int gate_stop(const struct gate_opts *opts, struct ferry_error *err);
/* *ret_code: the worst gate_monitor_code() of all volumes. A gate that was closed ahead of
 * Pacemaker (handoff_file.h) is reported as running until Pacemaker stops or probes it. Except in a
 * probe, open gates also follow volumes that have grown. */
int gate_monitor(const struct gate_opts *opts, int *ret_code, struct ferry_error *err);
int gate_validate(const struct gate_opts *opts, int level, struct ferry_error *err);
