/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Pacemaker's scheduler would do with a CIB. Source: crm_simulate(8). */
#pragma once

#include <libxml/tree.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Selects the resource actions in a graph's root element. */
#define SIMULATE_ACTIONS_XPATH "synapse/action_set/rsc_op"

/*
 * Simulate one transition from CIB, which is not changed. *RET_GRAPH gets the transition graph, and
 * *RET_AFTER, unless that pointer is NULL, the resulting CIB. The caller frees both. Returns 0 or
 * -errno. After -ELOOP, which means that not all actions can be executed, there is only the graph.
 */
int simulate_transition(xmlDoc *cib, struct ferry_deadline deadline, xmlDoc **ret_graph,
			xmlDoc **ret_after, struct ferry_error *err);

/*
 * Likewise, without the resulting CIB. In a large cluster this is many times faster, because
 * crm_simulate would update the CIB for each action.
 */
int simulate_plan(xmlDoc *cib, struct ferry_deadline deadline, xmlDoc **ret_graph,
		  struct ferry_error *err);
