/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moving a guest by a location constraint, and asking the real scheduler what that would do.
 * The constraint is that of "crm resource move", so "crm resource clear" deletes it.
 * Functions return 0 or -errno. Source: crm_simulate(8).
 */
#pragma once

#include "lib/admin/status/view.h"

/* In CIB, a copy of the view's: keep GUEST on NODE, or with NULL delete that constraint. */
void scheduler_set_pin(xmlDoc *cib, const struct managed_guest *guest, const char *node);

/* The node of that constraint in the view, or "". */
const char *scheduler_get_pin(const struct view *view, const struct managed_guest *guest);

/* Like scheduler_set_pin(), in the live cluster. Does not wait for the effect. */
int scheduler_pin(const struct view *view, const struct managed_guest *guest, const char *node,
		  struct ferry_deadline deadline, struct ferry_error *err);

struct prediction {
	bool leaves; /* the guest is migrated, stopped or demoted */
	bool migrates;
	char node[NAME_SIZE]; /* where it then runs; "" if nowhere, or if it does not leave */
	char others[200]; /* what else happens, as in "stop ip, move web to node2"; or "" */
	char rebooted[200]; /* the other guests that lose their memory, each after a space */
};

/*
 * What Pacemaker would do with CIB. If RET_AFTER is not NULL, the caller frees the resulting CIB.
 * -ELOOP if not all of the plan can be executed, as while another guest is blocked in a standby.
 * *RET_PREDICTION then has what is planned.
 */
int scheduler_predict(xmlDoc *cib, const struct managed_guest *guest,
		      struct ferry_deadline deadline, struct prediction *ret_prediction,
		      xmlDoc **ret_after, struct ferry_error *err);

typedef bool (*prediction_test)(const struct prediction *prediction, const void *arg);

/*
 * The constraints in CIB without which the prediction would pass TEST: their IDs, each after a
 * space. NULL if constraints are not the reason. The caller frees the result.
 */
char *scheduler_blame(xmlDoc *cib, const struct managed_guest *guest, prediction_test test,
		      const void *arg, struct ferry_deadline deadline);
