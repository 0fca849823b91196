/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parameters of ocf:ferry:container, which are also the options of ferry-container. */
#pragma once

#include "helpers/common/cli.h"
#include "lib/container/container.h"

/* cli_verb.id */
enum {
	V_START = 1 << 0,
	V_STOP = 1 << 1,
	V_MONITOR = 1 << 2,
	V_MIGRATE_TO = 1 << 3,
	V_MIGRATE_FROM = 1 << 4,
	V_RELOAD = 1 << 5,
	V_VALIDATE = 1 << 6,
	V_DISCARD = 1 << 7,
};

struct params {
	struct container_opts container;
	int level;
	bool yes;
};

extern const struct param container_param_table[];

/* Fill PARAMS as cli_collect_params() does. The name is NULL if there is no valid one. */
void container_params_collect(const struct cli *cli, struct params *params,
			      struct findings *findings);
