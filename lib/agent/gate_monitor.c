/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The gate's monitor (declared in gate_action.h). Only the tables decide whether the gate runs; all
 * else can at most make it "degraded". */
#include <errno.h>

#include "lib/agent/gate.h"
#include "lib/cluster/cluster.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/device.h"
#include "lib/util/ocf.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/migration_file.h"

#define ASK_MS 5000 /* for the controller's answer */

/* Has Pacemaker promoted the disk again, after a probe told it of the demotion? It still believes
 * this gate open, so only a monitor that reports the gate closed gets it opened again. */
static bool promoted_since(const struct gate_opts *opts)
{
	struct drbd_state state;

	return handoff_file_read(HANDOFF_DISK, opts->resource, NULL) != HANDOFF_RELEASED &&
	       drbd_get_state(opts->resource, opts->deadline, &state, NULL) == 0 &&
	       state.role == DRBD_PRIMARY;
}

/* *ret_code: what the tables say. *ret_outgrown: a volume has grown beyond its open gate. */
static int look_at_tables(const struct gate_opts *opts, int *ret_code, bool *ret_outgrown,
			  struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	unsigned int n = 0, open = 0;
	struct gate_info info;
	int r = gate_list(opts->resource, gates, DRBD_MAX_VOLUMES, &n, err);

	*ret_code = n == 0 ? OCF_NOT_RUNNING : OCF_SUCCESS;
	*ret_outgrown = false;
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		int code;

		r = gate_get_info(&gates[i], &info, err);
		if (r < 0)
			return r;
		code = gate_monitor_code(info.state);
		if (code == OCF_ERR_GENERIC)
			return error_set(err, OCF_ERR_GENERIC, EIO, "the gate %s is %s%s%s",
					 gates[i].name, gate_state_name(info.state),
					 info.reason[0] ? ": " : "", info.reason);
		open += code == OCF_SUCCESS;
		*ret_outgrown |= gate_needs_resize(&gates[i], &info);
		if (code == OCF_NOT_RUNNING)
			*ret_code = code;
	}
	if (r == 0 && open > 0 && open < n)
		return error_set(err, OCF_ERR_GENERIC, EIO,
				 "only %u of the %u gates of '%s' are open", open, n,
				 opts->resource);
	return r;
}

/* Pacemaker believes a probe's answer, so the record of the hand-off ends. But a gate that was
 * opened ahead of Pacemaker for a guest that is here is reported as stopped: the guest may still be
 * waiting for the gate's start to resume it. */
static void tell_probe(const struct gate_opts *opts, int *ret_code)
{
	enum handoff h = handoff_file_read(HANDOFF_GATE, opts->resource, NULL);

	if (h == HANDOFF_ACQUIRED && *ret_code == OCF_SUCCESS &&
	    virt_find_process(opts->domain, NULL) > 0)
		*ret_code = OCF_NOT_RUNNING;
	else if (h == (*ret_code == OCF_SUCCESS ? HANDOFF_ACQUIRED : HANDOFF_RELEASED))
		handoff_file_end(HANDOFF_GATE, opts->resource);
}

/* An administrator has resized the volumes. The guest would run on without this, but could not be
 * moved. */
static void follow_size(const struct gate_opts *opts, int *ret_code, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state state;
	struct drbd_conf conf;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, &why);

	if (r == 0) {
		drbd_conf_from_state(&state, &conf);
		r = gate_resize(&conf, true, opts->deadline, &why);
	}
	if (r == 0)
		return;
	*ret_code = OCF_DEGRADED;
	error_set(err, OCF_DEGRADED, 0,
		  "the volumes of '%s' have grown, and stamp and gates cannot follow: %s",
		  opts->resource, why.text);
}

/*
 * The guest has left, but its migrate_to has failed, so Pacemaker has blocked it and it stays
 * paused. Only this monitor can say so: Pacemaker keeps no exit reason of a migrate_to, and has
 * cancelled the guest's own monitor. It shows 128 characters of a reason.
 */
static void tell_stranded(const struct gate_opts *opts, int *ret_code, struct ferry_error *err)
{
	bool idle = false;
	struct migration_record record;

	if (migration_file_read(opts->domain, &record, NULL) < 0 ||
	    record.phase == MIGRATION_NONE || virt_find_process(opts->domain, NULL) != 0 ||
	    cluster_is_idle(deadline_min(opts->deadline, ASK_MS), &idle, NULL) < 0 || !idle)
		return;
	if (migration_file_read(opts->domain, &record, NULL) < 0 ||
	    record.phase == MIGRATION_NONE) /* the move has just ended well */
		return;
	*ret_code = OCF_DEGRADED;
	error_set(err, OCF_DEGRADED, 0,
		  "'%s' does not run: its move to %s failed after it left; to go on: crm resource "
		  "clear, then refresh, of its resource",
		  opts->domain, record.target);
}

int gate_monitor(const struct gate_opts *opts, int *ret_code, struct ferry_error *err)
{
	bool outgrown, fresh,
		gave = handoff_file_read(HANDOFF_GATE, opts->resource, &fresh) == HANDOFF_RELEASED;
	int r = look_at_tables(opts, ret_code, &outgrown, err);

	if (r == 0 && opts->probe)
		tell_probe(opts, ret_code);
	if (r == 0 && !opts->probe && *ret_code == OCF_SUCCESS && outgrown && !gave)
		follow_size(opts, ret_code, err);
	if (r == 0 && !opts->probe && opts->domain && *ret_code == OCF_SUCCESS)
		tell_stranded(opts, ret_code, err);
	if (opts->probe || (r == 0 && *ret_code != OCF_NOT_RUNNING))
		return r;
	/* Until Pacemaker's own stop arrives, a gate that was closed ahead of it is reported as
	 * running. The record may have come or gone while the tables were read, so either reading
	 * of it counts. */
	if (!gave)
		gave = handoff_file_read(HANDOFF_GATE, opts->resource, &fresh) == HANDOFF_RELEASED;
	if (!gave || (!fresh && promoted_since(opts)))
		return r;
	*ret_code = fresh ? OCF_SUCCESS : OCF_DEGRADED;
	error_clear(err);
	if (!fresh)
		error_set(err, OCF_DEGRADED, 0,
			  "the gate of '%s' was closed for a move, and Pacemaker has not confirmed "
			  "that yet",
			  opts->resource);
	return 0;
}
