/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs of ferry-xfer that talk to the local ferryd. The table in main.c describes them. */
#pragma once

#include "helpers/common/cli.h"

int verb_locate(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_expire(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_cancel(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_status(const struct cli *cli, struct params *params, struct ferry_error *err);
