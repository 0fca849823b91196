/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The delivery of an alert, by sendmail(8) or by the administrator's program. */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define ALERT_RECIPIENT_HINT "expected one mail address, or the absolute path of a program"

struct alert_opts {
	const char *recipient;
	const char *host; /* the local host, for the text */
	struct ferry_deadline deadline;
};

struct alert {
	const char *code; /* as listed in doc/howto/monitor.md */
	const char *names; /* of the resources, separated by spaces */
	const char *summary; /* one line */
	const char *advice; /* whole lines */
};

bool alert_recipient_valid(const char *recipient);

/* The headers of ALERT's mail, and the empty line after them. The caller frees the result. */
char *alert_mail_headers(const char *recipient, const struct alert *alert);

/* Returns 0 once sendmail or the program has exited with 0, and otherwise -errno. */
int alert_send(const struct alert_opts *opts, const struct alert *alert, struct ferry_error *err);
