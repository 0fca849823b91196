/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pacemaker (2.1 and 3.0) calls stop with the parameters of the last start, reload or probe on the
 * same node, not with those in the CIB. It does not count migrate_from, so the stop of a guest that
 * has migrated here would miss every change made while the guest ran elsewhere.
 *
 * So migrate_from saves its parameters in /run/ferry/parameters/INSTANCE, and stop uses them, until
 * a start, reload or probe brings Pacemaker's copy up to date.
 * Source: update_history_cache() and construct_op() in Pacemaker's controld_execd.c.
 */
#pragma once

#include "helpers/common/cli.h"

/*
 * For cli_agent.prepare. PROGRAM must have the verb stop, and the options instance, node and probe.
 * Does nothing unless the cluster is the caller. Failures are warnings.
 */
void stop_params_prepare(struct cli *cli, const struct cli_program *program);
