/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The output of processes that continue in the background. */
#include "helpers/common/background.h"

#include <errno.h>
#include <stdio.h>
#include <syslog.h>

void log_to_syslog(void *arg, enum log_level level, const char *line)
{
	static const int priorities[] = { LOG_ERR, LOG_WARNING, LOG_NOTICE, LOG_DEBUG };

	syslog(LOG_DAEMON | priorities[level], "%s", line);
}

int background_redirect(struct ferry_error *err)
{
	log_set_sink(log_to_syslog, NULL);
	if (!freopen("/dev/null", "r", stdin) || !freopen("/dev/null", "w", stdout) ||
	    !freopen("/dev/null", "w", stderr))
		return file_error("/dev/null", -errno, err);
	return 0;
}
