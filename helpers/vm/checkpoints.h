/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verbs of ferry-vm that manage checkpoints; main.c describes them. */
#pragma once

#include "helpers/common/cli.h"

int verb_checkpoint_save(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_checkpoint_restore(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_checkpoint_list(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_checkpoint_show(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_checkpoint_verify(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_checkpoint_discard(const struct cli *cli, struct params *params, struct ferry_error *err);
int verb_discard(const struct cli *cli, struct params *params, struct ferry_error *err);
