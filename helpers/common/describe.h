/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Documentation generated from a program's tables. All of it is printed to stdout. */
#pragma once

#include "helpers/common/cli.h"

/* --help for VERB, or for the whole program if that is NULL. */
void describe_usage(const struct cli_program *program, const struct cli_verb *verb);

/* --help for the verbs of two words whose first word is GROUP, such as "disk". */
void describe_group(const struct cli_program *program, const char *group);

/* The agent's meta-data (OCF Resource Agent API 1.1). */
void describe_metadata(const struct cli_program *program);

/* The manual ocf_ferry_NAME(7). */
void describe_agent_roff(const struct cli_program *program);

/* The sections VERBS and OPTIONS of the program's own manual. */
void describe_program_roff(const struct cli_program *program);
