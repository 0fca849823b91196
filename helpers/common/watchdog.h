/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The watchdog, which ends a hanging verb with an exit reason that names its last trace event. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/trace.h"

/* How the process ends at the timeout. */
struct watchdog_exit {
	int code;
	const char *prefix; /* of the reason on stderr */
	bool json; /* the reason also goes to stdout, as JSON */
	bool is_plugin; /* stdout also gets the status "unknown", for a monitoring system */
};

/*
 * Write trace events to TRACE, and exit as HOW says after TIMEOUT_MS. The strings of both must live
 * until exit. Forked children do not inherit the timer (fork(2)).
 */
void watchdog_start(const struct trace *trace, int64_t timeout_ms, const struct watchdog_exit *how);

/* Cancel the timer; tracing continues. For verbs that have no time limit. */
void watchdog_disarm(void);
