/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The start action of ocf:ferry:gate. A reversed handoff runs it without Pacemaker. */
#pragma once

#include "lib/gate/gate.h"

/*
 * Check role and sizes, open every volume's gate, and resume a guest that is held or reserved on
 * this node if the owner record allows it. Idempotent. Returns 0 or -errno.
 */
int gate_start(const struct gate_opts *opts, struct ferry_error *err);
