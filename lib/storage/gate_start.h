/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The start action of ocf:ferry:gate. A reversed handoff runs it without Pacemaker. */
#pragma once

#include "lib/gate/gate.h"

/* Open every volume's gate (role Primary and sizes checked first), drop caches, then resume the
 * guest if Ferry holds it here and the stamp entitles it to run (guest_resume). Without a guest
 * here, only open. */
int gate_start(const struct gate_opts *opts, struct ferry_error *err);
