/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The actions of ocf:ferry:gate; for start, see lib/vm/storage/gate_start.h.
 * Each is idempotent, and returns 0 or -errno with the OCF code in ERR.
 */
#pragma once

#include "lib/gate/gate.h"
#include "lib/util/error.h"
#include "lib/vm/storage/gate_start.h"

/*
 * Correct OPTS->domain: set it to the active domain whose disks are on the gate, and clear it if it
 * names an active domain that does not use the gate. Reads only libvirt's status files.
 */
void gate_find_guest(struct gate_opts *opts);

/*
 * Hold the guest, flush and close every gate, and verify that the DRBD devices are released.
 * The gates are closed even if the guest cannot be held, or OPTS->domain is NULL.
 */
int gate_stop(const struct gate_opts *opts, struct ferry_error *err);

/*
 * *RET_CODE gets the worst gate_monitor_code() of all volumes. A gate closed by an early handoff
 * (handoff_file.h) is reported as running until Pacemaker stops or probes it. Except in a probe,
 * open gates are resized if their volumes have grown.
 */
int gate_monitor(const struct gate_opts *opts, int *ret_code, struct ferry_error *err);

/* Check the DRBD resource on this node, if LEVEL (OCF_CHECK_LEVEL) is at least 10. */
int gate_validate(const struct gate_opts *opts, int level, struct ferry_error *err);
