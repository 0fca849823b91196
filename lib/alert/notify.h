/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The alert agent. Each alert has one sender, so that the nodes need not agree on anything:
 *
 *	an action's result, or a note	the node on which the action ran
 *	redundancy			the node whose pacemaker-attrd writes the attributes
 *	a failover			the first surviving node by name
 *
 * Pacemaker runs the agent as hacluster, once for each recipient, and several at a time. The agent
 * never writes to the CIB, because that would abort the transition.
 */
#pragma once

#include "lib/alert/rules.h"
#include "lib/alert/send.h"

/* Send the alerts that are due after EVENT. Returns 0 or -errno. */
int alert_notify(const struct alert_opts *opts, const struct alert_event *event,
		 struct ferry_error *err);
