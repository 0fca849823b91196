/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls the resource agents as Pacemaker does, so that they alone decide what is valid. */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * Run validate-all of ocf:ferry:TYPE at this OCF check level. PARAMS are NAME=VALUE, and end with
 * NULL. Unlike the agent, this refuses unknown names. Returns 0, or -EINVAL with the agent's code
 * and exit reason; its other messages are logged.
 */
int agent_validate(const char *type, char *const *params, int level, struct ferry_deadline deadline,
		   struct ferry_error *err);
