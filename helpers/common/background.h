/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The output of processes that continue in the background. */
#pragma once

#include "lib/util/error.h"
#include "lib/util/log.h"

/* A log_sink_fn: syslog(3), facility daemon. */
void log_to_syslog(void *arg, enum log_level level, const char *line);

/*
 * Log to syslog from now on, and redirect the standard streams to /dev/null: whoever ran the helper
 * may be reading them until they are closed. Returns 0 or -errno.
 */
int background_redirect(struct ferry_error *err);
