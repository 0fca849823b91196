/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry settle: the supervisor of a migration (lib/vm/migration/supervisor.h). */
#include <errno.h>
#include <unistd.h>

#include "helpers/common/background.h"
#include "helpers/common/watchdog.h"
#include "helpers/ferry/ferry.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static void log_step(void *arg, const char *command)
{
	log_info("%s: after a failed migration: %s", (const char *)arg, command);
}

int cmd_settle(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	struct move_opts opts = { .deadline = deadline_never(), .step = log_step };
	int r;

	if (isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY,
				 "this verb is only for the vm agent; use ferry recover");
	watchdog_disarm();
	log_set_sink(log_to_syslog, NULL);
	opts.guest = options->guest;
	opts.arg = (void *)options->guest;
	r = move_settle(&opts, STDIN_FILENO, err);
	if (r < 0)
		log_warning("%s: %s", options->guest, err->text);
	return r;
}
