/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of this directory share. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/job/lock.h"
#include "lib/admin/repair/ops.h"
#include "lib/admin/repair/repair.h"

#define TASKS(repair, side) ((repair)->tasks[(side) - (repair)->sides.nodes])

/* nodes.c */

/* Load the view, and ask the nodes. Waits while Pacemaker is dealing with a failed disk. */
int repair_observe(struct repair *repair, const char *guest, struct ferry_error *err);

/* Ask a node that repair_observe() has left out, because the guest cannot run there. */
int repair_inspect(const struct repair *repair, struct side *side, struct ferry_error *err);

/* Take the guest's lock. It is held for changes, but not while a resync is awaited. */
int repair_lock(const struct repair *repair, struct job_lock *lock, struct ferry_error *err);

/* Run OP on SIDE for the guest's DRBD resource. Releases ARGS, which may be NULL. */
int repair_call(const struct repair *repair, const struct side *side, const struct node_op *op,
		struct json_object *args, struct json_object **ret_reply, struct ferry_error *err);

/* Renew SIDE->drbd, after waiting for at most WAIT_MS until the resource is redundant there. */
int repair_update_state(const struct repair *repair, struct side *side, int wait_ms,
			struct ferry_error *err);

/* Returns the node NAME, or NULL. NAME may be NULL. */
struct side *repair_find_side(const struct repair *repair, const char *name);

/* Returns the host in REPAIR->conf that is the node NAME, even one that has left; or NULL. */
const char *repair_find_host(const struct repair *repair, const char *name);

/* Whether --node includes SIDE, and that node has answered. */
bool repair_covers(const struct repair *repair, const struct side *side);

/* Add TASK on SIDE to the plan. FMT says what is done, in the imperative. */
void repair_add_task(struct repair *repair, const struct side *side, unsigned int task,
		     const char *fmt, ...) G_GNUC_PRINTF(4, 5);

/* Call repair_op_connect, except for the peers that SIDE keeps apart. ARGS is as above. */
int repair_connect(const struct repair *repair, const struct side *side, struct json_object *args,
		   struct ferry_error *err);

/* Call repair_op_volumes. */
int repair_call_volumes(const struct repair *repair, const struct side *side, bool apply,
			struct json_object **ret_reply, struct ferry_error *err);

/* files.c */

/* Choose the DRBD file and the domain XML, edit the former, and plan to copy them. */
int repair_plan_config(struct repair *repair, struct ferry_error *err);
void repair_plan_xml(struct repair *repair);

/* placement.c */

/* Let Pacemaker use the node of --add or --replace. Without APPLY, only plan that. */
int repair_place(struct repair *repair, bool apply, struct ferry_error *err);

/* resync.c */

/* Copy the volumes of the victim SIDE for --save. Without APPLY, only check and plan that. */
int repair_save(struct repair *repair, const struct side *side, bool apply,
		struct ferry_error *err);

/*
 * If replicas have been connected without a source, wait until DRBD has found one, and give the
 * others TASK_AWAIT.
 */
int repair_await_source(struct repair *repair, struct ferry_error *err);

/* Wait until the nodes with TASK_AWAIT have the data of the source. */
int repair_await_resync(struct repair *repair, struct ferry_error *err);

/* Afterwards, wait for the links between replicas that do not involve the source. */
int repair_await_links(struct repair *repair, struct ferry_error *err);

/* Wait until the nodes with TASK_TIEBREAKER accept the replicas. Restarts one that does not. */
int repair_await_tiebreakers(struct repair *repair, struct ferry_error *err);
