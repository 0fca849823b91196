/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moving a guest by a location constraint, and asking the real scheduler what that would do.
 * This "pin" is the constraint of "crm resource move", so "crm resource clear" deletes it.
 * Functions return 0 or -errno. Source: crm_simulate(8).
 */
#pragma once

#include "lib/admin/status/view.h"

/* Edit CIB, a copy of the view's: pin GUEST to NODE, or delete the pin if NODE is NULL. */
void scheduler_set_pin(xmlDoc *cib, const struct managed_guest *guest, const char *node);

/* Returns the node to which GUEST is pinned, owned by VIEW; or "". */
const char *scheduler_get_pin(const struct view *view, const struct managed_guest *guest);

/*
 * In the live cluster, change GUEST's pin to the node FROM ("": there is no pin) into one to the
 * node TO, or delete it if TO is NULL. Does not wait for the effect.
 *
 * Every move of a guest uses the same constraint, so a pin that names neither node belongs to a
 * later move and is left as it is. A deletion then returns 0, and a change returns -ESTALE.
 * Returns -EINVAL if a node's name is not valid.
 */
int scheduler_pin(const struct managed_guest *guest, const char *from, const char *to,
		  struct ferry_deadline deadline, struct ferry_error *err);

/*
 * In the live cluster, delete the CONSTRAINT of a move or a ban, unless a later move has made it
 * name another node. CONSTRAINT is from a view, and the caller has validated its ID.
 */
int scheduler_delete_move(const xmlNode *constraint, struct ferry_deadline deadline,
			  struct ferry_error *err);

struct prediction {
	bool leaves; /* the guest is migrated, stopped or demoted */
	bool migrates;
	char node[NAME_SIZE]; /* where it then runs; "" if nowhere, or if it does not leave */
	char others[200]; /* what else happens, as in "stop ip, move web to node2"; or "" */
	char rebooted[200]; /* the other guests that lose their memory, each after a space */
};

/*
 * Predict what Pacemaker would do with CIB. If RET_AFTER is not NULL, it gets the resulting CIB,
 * which the caller frees. Returns -ELOOP if not all of the plan can be executed, as while another
 * guest is blocked in a standby; *RET_PREDICTION is filled in that case too.
 */
int scheduler_predict(xmlDoc *cib, const struct managed_guest *guest,
		      struct ferry_deadline deadline, struct prediction *ret_prediction,
		      xmlDoc **ret_after, struct ferry_error *err);

typedef bool (*prediction_test)(const struct prediction *prediction, const void *arg);

/*
 * Find the constraints in CIB that make the prediction fail TEST. Returns their IDs, each after a
 * space, or NULL if constraints are not the reason. The caller frees the result.
 */
char *scheduler_blame(xmlDoc *cib, const struct managed_guest *guest, prediction_test test,
		      const void *arg, struct ferry_deadline deadline);
