/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The gate's monitor (declared in gate_action.h). Only the tables decide whether the gate runs; all
 * else can at most make it "degraded". */
#include <errno.h>

#include "lib/agent/gate.h"
#include "lib/cluster/cluster.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/disk/handoff_file.h"
#include "lib/migration/record_file.h"
#include "lib/util/proc.h"
#include "lib/util/ocf.h"

#define ASK_MS 5000 /* for the controller's answer */

/* Has Pacemaker promoted the disk again, after a probe told it of the demotion? It still believes
 * this gate open, so only a monitor that reports the gate closed gets it opened again. */
static bool promoted_since(const struct gate_opts *o)
{
	struct drbd_state s;

	return handoff_file_read(HANDOFF_DISK, o->resource, NULL) != HANDOFF_GAVE &&
	       drbd_state_now(o->resource, o->deadline, &s, NULL) == 0 && s.role == DRBD_PRIMARY;
}

/* *ret_code: what the tables say. *ret_outgrown: a volume has grown beyond its open gate. */
static int look_at_tables(const struct gate_opts *o, int *ret_code, bool *ret_outgrown,
			  struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	unsigned int n = 0, open = 0;
	struct dm_seen seen;
	int r = dm_gate_list(o->resource, gates, DRBD_MAX_VOLUMES, &n, e);

	*ret_code = n == 0 ? OCF_NOT_RUNNING : OCF_SUCCESS;
	*ret_outgrown = false;
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		int code;

		r = dm_gate_look(&gates[i], &seen, e);
		if (r < 0)
			return r;
		code = gate_monitor_code(seen.state);
		if (code == OCF_ERR_GENERIC)
			return error_set(e, OCF_ERR_GENERIC, EIO, "the gate %s is %s%s%s",
					 gates[i].name, gate_state_name(seen.state),
					 seen.why[0] ? ": " : "", seen.why);
		open += code == OCF_SUCCESS;
		*ret_outgrown |= gate_outgrown(&gates[i], &seen);
		if (code == OCF_NOT_RUNNING)
			*ret_code = code;
	}
	if (r == 0 && open > 0 && open < n)
		return error_set(e, OCF_ERR_GENERIC, EIO,
				 "only %u of the %u gates of '%s' are open", open, n, o->resource);
	return r;
}

/* Pacemaker believes a probe's answer, so the record of the hand-off ends. But a gate that was
 * opened ahead of Pacemaker for a guest that is here is reported as stopped: the guest may still be
 * waiting for the gate's start to resume it. */
static void tell_probe(const struct gate_opts *o, int *ret_code)
{
	enum handoff h = handoff_file_read(HANDOFF_GATE, o->resource, NULL);

	if (h == HANDOFF_TOOK && *ret_code == OCF_SUCCESS && proc_find_qemu(o->domain, NULL) > 0)
		*ret_code = OCF_NOT_RUNNING;
	else if (h == (*ret_code == OCF_SUCCESS ? HANDOFF_TOOK : HANDOFF_GAVE))
		handoff_file_end(HANDOFF_GATE, o->resource);
}

/* An administrator has resized the volumes. The guest would run on without this, but could not be
 * moved. */
static void follow_size(const struct gate_opts *o, int *ret_code, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state s;
	struct drbd_conf c;
	int r = drbd_state_now(o->resource, o->deadline, &s, &why);

	if (r == 0) {
		drbd_conf_as_up(&s, &c);
		r = gate_follow(&c, true, o->deadline, &why);
	}
	if (r == 0)
		return;
	*ret_code = OCF_DEGRADED;
	error_set(e, OCF_DEGRADED, 0,
		  "the volumes of '%s' have grown, and stamp and gates cannot follow: %s",
		  o->resource, why.text);
}

/*
 * The guest has left, but its migrate_to has failed, so Pacemaker has blocked it and it stays
 * paused. Only this monitor can say so: Pacemaker keeps no exit reason of a migrate_to, and has
 * cancelled the guest's own monitor. It shows 128 characters of a reason.
 */
static void tell_stranded(const struct gate_opts *o, int *ret_code, struct ferry_error *e)
{
	bool idle = false;
	struct move m;

	if (move_file_read(o->domain, &m, NULL) < 0 || m.phase == MOVE_NONE ||
	    proc_find_qemu(o->domain, NULL) != 0 ||
	    cluster_idle(deadline_min(o->deadline, ASK_MS), &idle, NULL) < 0 || !idle)
		return;
	if (move_file_read(o->domain, &m, NULL) < 0 ||
	    m.phase == MOVE_NONE) /* the move has just ended well */
		return;
	*ret_code = OCF_DEGRADED;
	error_set(e, OCF_DEGRADED, 0,
		  "'%s' does not run: its move to %s failed after it left; to go on: crm resource "
		  "clear, then refresh, of its resource",
		  o->domain, m.target);
}

int gate_monitor(const struct gate_opts *o, int *ret_code, struct ferry_error *e)
{
	bool outgrown, fresh,
		gave = handoff_file_read(HANDOFF_GATE, o->resource, &fresh) == HANDOFF_GAVE;
	int r = look_at_tables(o, ret_code, &outgrown, e);

	if (r == 0 && o->probe)
		tell_probe(o, ret_code);
	if (r == 0 && !o->probe && *ret_code == OCF_SUCCESS && outgrown && !gave)
		follow_size(o, ret_code, e);
	if (r == 0 && !o->probe && o->domain && *ret_code == OCF_SUCCESS)
		tell_stranded(o, ret_code, e);
	if (o->probe || (r == 0 && *ret_code != OCF_NOT_RUNNING))
		return r;
	/* Until Pacemaker's own stop arrives, a gate that was closed ahead of it is reported as
	 * running. The record may have come or gone while the tables were read, so either reading
	 * of it counts. */
	if (!gave)
		gave = handoff_file_read(HANDOFF_GATE, o->resource, &fresh) == HANDOFF_GAVE;
	if (!gave || (!fresh && promoted_since(o)))
		return r;
	*ret_code = fresh ? OCF_SUCCESS : OCF_DEGRADED;
	error_clear(e);
	if (!fresh)
		error_set(e, OCF_DEGRADED, 0,
			  "the gate of '%s' was closed for a move, and Pacemaker has not confirmed "
			  "that yet",
			  o->resource);
	return 0;
}
