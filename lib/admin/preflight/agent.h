/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls the resource agents as Pacemaker does, so that they alone decide what is valid. */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/log.h"

typedef void (*agent_message_fn)(void *arg, enum log_level level, const char *text);

/* An agent_message_fn that logs the message. */
void agent_log_message(void *arg, enum log_level level, const char *text);

/*
 * Run any ACTION as agent_validate() does, but pass its messages to FN, and do not check the names
 * of the parameters. They may include CRM_meta_timeout, which is otherwise two minutes.
 */
int agent_run(const char *type, const char *action, char *const *params, int level,
	      agent_message_fn fn, void *arg, struct ferry_deadline deadline,
	      struct ferry_error *err);

/*
 * Run validate-all of ocf:ferry:TYPE at this OCF check level. PARAMS are NAME=VALUE, and end with
 * NULL. Unlike the agent, this refuses unknown names. Returns 0, or -EINVAL with the agent's code
 * and exit reason; its other messages are logged.
 */
int agent_validate(const char *type, char *const *params, int level, struct ferry_deadline deadline,
		   struct ferry_error *err);
