/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The monitor and notify actions of ocf:ferry:drbd. */
#include <errno.h>

#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/fence/decision.h"
#include "lib/fence/file.h"
#include "lib/gate/exclusion.h"
#include "lib/gate/gate.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define REFRESH_TIMEOUT_MS 8000
/* How long the connections that ferry disk has dropped are left to it. */
#define DISK_CHANGE_S 60

int drbd_agent_check_attached(const struct drbd_state *state, struct ferry_error *err)
{
	if (drbd_is_tiebreaker(state))
		return 0;
	drbd_for_each_volume (volume, state) {
		enum drbd_disk disk = volume->disk;

		if (disk == DRBD_DISKLESS || disk == DRBD_DETACHING || disk == DRBD_FAILED)
			return error_fail(err, EIO,
					  "volume %d of '%s' is %s: disk failed or "
					  "detached; " DRBD_FAILED_DISK_HINT,
					  volume->volume, state->resource, drbd_disk_name(disk));
	}
	return 0;
}

/*
 * Create the gates that are missing, closed. blkdeactivate(8) and "dmsetup remove_all" remove every
 * device-mapper device that is not in use.
 */
static int create_missing_gates(const struct drbd_agent_opts *opts, const struct drbd_state *state,
				struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct drbd_conf conf;
	int r = 0;

	/* A resource that was brought up by hand has not passed the checks of a start. */
	if (opts->probe && drbd_snapshot_read(opts->resource, &conf) == 0)
		r = drbd_agent_check_host(opts, &conf, false, err);
	else if (opts->probe)
		r = drbd_agent_validate(opts, 10, err);
	if (r < 0)
		return r;
	drbd_conf_from_state(state, &conf);
	r = gate_list_configured(&conf, &gates, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < gates.count; i++) {
		r = gate_create(&gates.devices[i], err);
		if (r < 0)
			return r;
	}
	log_info("%s: created the missing gate devices", opts->resource);
	return 0;
}

/* Fail if a disk is detached or a gate is foreign. Missing gates are created. */
static int check_health(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;
	int r = drbd_agent_check_attached(state, err);

	if (r < 0 || drbd_is_tiebreaker(state))
		return r;
	r = gate_list(opts->resource, &gates, err);
	if (r < 0)
		return r;
	if (gates.count < state->nvolumes && !opts->during_migration) {
		r = create_missing_gates(opts, state, err);
		if (r < 0)
			return r;
	}
	for (unsigned int i = 0; i < gates.count; i++) {
		r = gate_get_info(&gates.devices[i], &info, err);
		if (r < 0)
			return r;
		if (info.state == GATE_FOREIGN)
			return error_fail(err, EEXIST, "%s: not a Ferry gate (%s)",
					  gates.devices[i].name, info.reason);
		gate_note_size(opts->resource, &gates.devices[i], info.sectors);
	}
	return 0;
}

/*
 * Update the snapshot of the configuration and, except in a probe, repair the connections. Errors
 * are only logged, because they must not fail a running resource.
 */
static void refresh_config_and_connection(const struct drbd_agent_opts *opts,
					  const struct drbd_state *state)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, REFRESH_TIMEOUT_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (drbd_snapshot_update(opts->resource, deadline, &cause) < 0)
		log_warning("%s keeps its last valid configuration: %s", opts->resource,
			    cause.text);
	call_or_warn(drbd_snapshot_register, state);
	if (opts->probe)
		return;
	drbd_reject_unknown_volumes(state, deadline);
	drbd_resend_missed_writes(state, deadline);
	if ((!drbd_standalone(state) ||
	     !fence_file_is_recent(opts->resource, FENCE_FILE_PLANNED, DISK_CHANGE_S)) &&
	    call_or_warn(drbd_restart_stalled_resync, state, deadline) == DRBD_HANDSHAKE_STUCK)
		drbd_agent_end_handshake(opts);
	call_or_warn(drbd_reconnect, state, deadline);
}

/*
 * Correct unsafe options in the kernel. The resource may have been brought up outside Pacemaker, or
 * adjusted to an unsafe configuration file.
 */
static void restore_safety(const struct drbd_agent_opts *opts)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, REFRESH_TIMEOUT_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (drbd_restore_safety(opts->resource, deadline, &cause) < 0)
		log_warning("%s may run with unsafe options: %s", opts->resource, cause.text);
}

/* DRBD never retries a fencing handler, so make up for a failed or missed call. */
static void reconcile(const struct drbd_agent_opts *opts, const struct drbd_state *state,
		      struct ferry_deadline deadline)
{
	if (opts->instance && fence_file_reconcile_due(state))
		call_or_warn(drbd_agent_run_fence, opts, "reconcile", deadline);
}

struct handoff_record {
	enum handoff change;
	bool fresh;
};

static struct handoff_record read_handoff(const struct drbd_agent_opts *opts)
{
	struct handoff_record record;

	record.change = handoff_file_read(HANDOFF_DISK, opts->resource, &record.fresh);
	return record;
}

/*
 * The role to report: the actual one or, during an unconfirmed handoff, the one that Pacemaker
 * expects (handoff_file.h). BEFORE is the record as read before STATE. It applies if the record has
 * been deleted since, because STATE may predate the deletion.
 */
static bool report_as_primary(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			      const struct handoff_record *before, bool *ret_overdue)
{
	struct handoff_record record = read_handoff(opts);
	bool primary = state->role == DRBD_PRIMARY;

	if (record.change == HANDOFF_NONE && !opts->probe)
		record = *before;
	*ret_overdue = false;
	if (record.change == HANDOFF_NONE || primary != (record.change == HANDOFF_ACQUIRED))
		return primary;
	if (opts->probe) { /* a probe tells Pacemaker the actual role */
		handoff_file_end(HANDOFF_DISK, opts->resource);
		return primary;
	}
	*ret_overdue = !record.fresh;
	return !primary;
}

int drbd_agent_monitor(const struct drbd_agent_opts *opts, int *ret_code,
		       struct drbd_state *ret_state, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->probe ? opts->resource : NULL, opts->deadline);
	const struct handoff_record before = read_handoff(opts);
	bool primary, overdue, lingering = false;
	struct drbd_agent_opts upkeep = *opts;
	struct drbd_conf conf;
	int r;

	upkeep.deadline = deadline_reserve(opts->deadline, UPKEEP_RESERVE_SHARE, INT32_MAX);
	r = drbd_get_state(opts->resource, opts->deadline, ret_state, err);
	if (r < 0)
		return r;
	if (!ret_state->exists) {
		/* It will start as Secondary, which is what Pacemaker expects. */
		handoff_file_end(HANDOFF_DISK, opts->resource);
		drbd_agent_report_redundancy(&upkeep, NULL);
		*ret_code = OCF_NOT_RUNNING;
		return 0;
	}

	primary = report_as_primary(opts, ret_state, &before, &overdue);
	/* A volume that is only half there is no reason to stop the guest. */
	if (volumes_fd == -EWOULDBLOCK) {
		/* The command may be waiting for writes that DRBD has suspended. */
		if (drbd_module_major() == 8 && fence_is_suspended(ret_state))
			reconcile(opts, ret_state, upkeep.deadline);
		*ret_code = primary ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
		return 0;
	}
	if (opts->probe && opts->instance)
		cluster_recheck_promotion(opts->instance);
	drbd_read_last_attempt(ret_state);
	refresh_config_and_connection(&upkeep, ret_state);
	if (opts->instance && (opts->probe || ret_state->role == DRBD_PRIMARY))
		restore_safety(&upkeep);
	if (opts->instance)
		fence_file_update_watched(ret_state, opts->probe, upkeep.deadline);
	reconcile(opts, ret_state, upkeep.deadline);
	r = check_health(opts, ret_state, err);
	if (r < 0) {
		/* Pacemaker chooses the next Primary as soon as it hears of this failure. */
		if (opts->instance)
			drbd_agent_confirm_ban(opts, ret_state);
		drbd_agent_set_score(opts, DRBD_AGENT_SCORE_NONE);
		if (primary && err)
			err->code = OCF_FAILED_PROMOTED;
		return r;
	}

	if (opts->during_migration)
		lingering = drbd_agent_dual_monitor(&upkeep, ret_state,
						    drbd_agent_base_score(opts, ret_state), err);
	else
		drbd_agent_update_score(&upkeep, ret_state, "");
	drbd_agent_report_redundancy(&upkeep, ret_state);
	/* A background process would inherit a probe's lock. A monitor follows the probe. */
	if (!opts->probe) {
		drbd_agent_follow_resync(opts, ret_state);
		drbd_agent_check_idle_disks(opts, ret_state);
	}
	/* If a volume has grown, give its closed gate the size that an incoming guest must see. */
	if (!opts->probe && !opts->during_migration && ret_state->role != DRBD_PRIMARY &&
	    !drbd_is_tiebreaker(ret_state)) {
		drbd_conf_from_state(ret_state, &conf);
		call_or_warn(gate_resize, &conf, false, upkeep.deadline);
	}

	*ret_code = primary ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
	if (lingering)
		*ret_code = OCF_DEGRADED_PROMOTED;
	if (overdue) {
		*ret_code = primary ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
		error_clear(err);
		error_set(err, *ret_code, 0,
			  "%s: %s after a handoff that Pacemaker has not confirmed", opts->resource,
			  drbd_role_name(ret_state->role));
	}
	return 0;
}

int drbd_agent_notify(const struct drbd_agent_opts *opts, const char *notification,
		      struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0 || !state.exists)
		return r;
	log_debug("%s: %s", opts->resource, notification);
	if (opts->during_migration)
		r = drbd_agent_dual_notify(opts, notification, &state, err);
	drbd_agent_update_score(opts, &state, notification);
	return r;
}
