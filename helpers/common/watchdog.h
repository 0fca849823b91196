/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Steps and the watchdog, which are active while a verb runs. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/trace.h"

struct cli_watch {
	struct trace trace;
	bool json; /* the watchdog's answer goes to stdout as well */
	int64_t after_ms; /* when the watchdog fires, from now */
};

/* Install the step sink and arm the watchdog; W must live until the process ends. */
void cli_watch_begin(const struct cli_watch *w);
