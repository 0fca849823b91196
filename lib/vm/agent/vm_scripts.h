/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parameter monitor_scripts: programs that check services in the guest.
 *
 * A guest behind a gate boots only after its start has returned. So the scripts may fail until they
 * have succeeded once, or until the timeout of that start or migrate_from has expired. That state
 * is in /run/ferry/scripts/INSTANCE.
 */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * Call this at the end of a start or migrate_from. With WAIT, run the scripts until they succeed or
 * the action's deadline passes. Otherwise let the monitor tolerate failures until that deadline.
 * Returns 0 or -errno.
 */
int vm_scripts_begin(const struct vm_ctx *vm, bool wait, struct ferry_error *err);

/* For a monitor of a running guest. Returns the OCF code; ERR has the reason for any but 0. */
int vm_scripts_monitor(const struct vm_ctx *vm, struct ferry_error *err);

/* Whether a script has failed since the last start. A checkpoint would bring that fault back. */
bool vm_scripts_have_failed(const struct vm_opts *opts);

/* Forget the scripts' state after a stop. */
void vm_scripts_end(const struct vm_opts *opts);

/* Add each script that this node cannot run. */
void vm_scripts_validate(const struct vm_opts *opts, struct findings *findings);
