/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disk's monitor, and Pacemaker's notifications about its peers. */
#include <errno.h>
#include <stdio.h>

#include "lib/cluster/cluster.h"
#include "lib/disk/dual_primary.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/fence/file.h"
#include "lib/gate/gate.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define ATTRIBUTE_MS 5000
#define UPKEEP_MS 8000

int disk_check(const struct drbd_state *state, struct ferry_error *err)
{
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		enum drbd_disk disk = state->volumes[i].disk;

		if (disk == DRBD_DISKLESS || disk == DRBD_DETACHING || disk == DRBD_FAILED)
			return error_set(err, OCF_ERR_GENERIC, EIO,
					 "volume %d of '%s' is %s: its disk has failed or was "
					 "detached; see the kernel's log, then: drbdadm attach %s",
					 state->volumes[i].volume, state->resource,
					 drbd_disk_name(disk), state->resource);
	}
	return 0;
}

/*
 * Not by the exit codes 190 and 191: Pacemaker records those as failed actions. And if the lost
 * peer was the DC, the new DC does not find such a monitor in the history, and waits for its
 * cancellation to time out before it fences.
 */
void disk_report_redundancy(const struct disk_opts *opts, const struct drbd_state *state)
{
	const char *value = state ? drbd_degradation(state) : NULL;
	struct ferry_error why = FERRY_ERROR_INIT;
	char name[NAME_SIZE + 16], text[200];
	int r;

	if (!opts->instance)
		return;
	snprintf(name, sizeof name, "ferry-degraded-%s", opts->resource);
	r = cluster_set_attribute(name, value, opts->probe,
				  deadline_min(opts->deadline, ATTRIBUTE_MS), &why);
	if (r < 0)
		log_warning("%s", why.text);
	if (r == 0 || !state)
		return;
	drbd_redundancy_text(state, text, sizeof text);
	if (value)
		log_warning("%s is not redundant: %s", opts->resource, text);
	else
		log_info("%s is redundant again", opts->resource);
}

/* Unused device-mapper devices get removed, by blkdeactivate(8) or "dmsetup remove_all". */
static int create_missing_gates(const struct disk_opts *opts, const struct drbd_state *state,
				struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct drbd_conf conf;
	unsigned int n = 0;
	int r = 0;

	/* A resource that was brought up by hand has not passed the checks of a start. */
	if (opts->probe)
		r = drbd_snapshot_read(opts->resource, &conf) == 0
			    ? disk_check_host(opts, &conf, err)
			    : disk_validate(opts, 10, err);
	if (r < 0)
		return r;
	drbd_conf_from_state(state, &conf);
	r = gate_list_configured(&conf, gates, &n, err);
	for (unsigned int i = 0; r == 0 && i < n; i++)
		r = gate_create(&gates[i], err);
	if (r == 0)
		log_info("%s: created the missing gate devices", opts->resource);
	return r;
}

/* What is wrong with a resource that is up; 0 if nothing. */
static int check_health(const struct disk_opts *opts, const struct drbd_state *state,
			struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct gate_info info;
	unsigned int n = 0;
	int r;

	r = disk_check(state, err);
	if (r < 0)
		return r;
	r = gate_list(opts->resource, gates, DRBD_MAX_VOLUMES, &n, err);
	if (r == 0 && n < state->nvolumes && !opts->during_migration)
		r = create_missing_gates(opts, state, err);
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = gate_get_info(&gates[i], &info, err);
		if (r == 0 && info.state == GATE_FOREIGN)
			r = error_set(err, OCF_ERR_GENERIC, EEXIST,
				      "%s is not as Ferry makes it: %s", gates[i].name, info.why);
	}
	return r;
}

/* Nothing here is a reason to fail a resource that is up. */
static void upkeep(const struct disk_opts *opts, const struct drbd_state *state)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, UPKEEP_MS);
	struct ferry_error why = FERRY_ERROR_INIT;

	if (drbd_snapshot_update(opts->resource, deadline, &why) < 0)
		log_warning("%s keeps its last valid configuration: %s", opts->resource, why.text);
	error_clear(&why);
	if (drbd_snapshot_register(state, &why) < 0)
		log_warning("%s", why.text);
	error_clear(&why);
	if (!opts->probe && drbd_reconnect(state, deadline, &why) < 0)
		log_warning("%s", why.text);
}

struct ahead {
	enum handoff what;
	bool fresh;
};

static struct ahead look_ahead(const struct disk_opts *opts)
{
	struct ahead a;

	a.what = handoff_file_read(HANDOFF_DISK, opts->resource, &a.fresh);
	return a;
}

/* The role that the monitor reports: the true one, except that between an early hand-off and
 * Pacemaker's confirmation (handoff_file.h) it is the one that Pacemaker expects. *ret_late: the
 * confirmation is overdue. BEFORE: the record as read before STATE; it counts if the record has
 * ended since, because it was still valid for STATE. */
static bool believed_primary(const struct disk_opts *opts, const struct drbd_state *state,
			     const struct ahead *before, bool *ret_late)
{
	struct ahead now = look_ahead(opts);
	bool primary = state->role == DRBD_PRIMARY;
	enum handoff h;

	if (now.what == HANDOFF_NONE && !opts->probe)
		now = *before;
	h = now.what;
	*ret_late = false;
	if (h == HANDOFF_NONE || primary != (h == HANDOFF_ACQUIRED))
		return primary;
	if (opts->probe) { /* Pacemaker knows it now */
		handoff_file_end(HANDOFF_DISK, opts->resource);
		return primary;
	}
	*ret_late = !now.fresh;
	return !primary;
}

/* DRBD calls each handler once at most; this makes up for a call that failed or never came. */
static void reconcile_fencing(const struct disk_opts *opts, const struct drbd_state *state)
{
	static const char program[] = FERRY_SBINDIR "/ferry-fence";
	const char *const argv[] = { program, "reconcile", "--drbd-resource", opts->resource,
				     NULL };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct run_result res;

	if (!opts->instance || !fence_file_reconcile_due(state))
		return;
	if (run(argv, NULL, opts->deadline, &res, &why) < 0) {
		log_warning("%s", why.text);
		return;
	}
	if (res.status != 0)
		log_warning("ferry-fence reconcile failed (%d): %s", res.status, res.err);
	run_result_clear(&res);
}

int disk_monitor(const struct disk_opts *opts, int *ret_code, struct drbd_state *ret_state,
		 struct ferry_error *err)
{
	const struct ahead before = look_ahead(opts);
	struct ferry_error why = FERRY_ERROR_INIT;
	bool primary, late, lingers = false;
	struct drbd_conf conf;
	int r = drbd_get_state(opts->resource, opts->deadline, ret_state, err);

	if (r < 0)
		return r;
	if (!ret_state->exists) {
		handoff_file_end(HANDOFF_DISK, opts->resource); /* the resource will come up
								Secondary, as Pacemaker expects */
		disk_report_redundancy(opts, NULL);
		*ret_code = OCF_NOT_RUNNING;
		return 0;
	}
	primary = believed_primary(opts, ret_state, &before, &late);
	if (opts->probe && opts->instance)
		cluster_invalidate_promotion(opts->instance);
	upkeep(opts, ret_state);
	reconcile_fencing(opts, ret_state);
	r = check_health(opts, ret_state, err);
	if (r < 0)
		disk_set_score(opts, -1);
	else if (opts->during_migration)
		lingers = disk_dual_monitor(opts, ret_state, disk_base_score(opts, ret_state), err);
	else
		disk_update_score(opts, ret_state, "");
	if (r < 0) {
		if (primary && err)
			err->code = OCF_FAILED_PROMOTED;
		return r;
	}
	disk_report_redundancy(opts, ret_state);
	if (!opts->probe && !opts->during_migration && ret_state->role != DRBD_PRIMARY) {
		drbd_conf_from_state(ret_state, &conf);
		if (gate_resize(&conf, false, opts->deadline, &why) < 0)
			log_warning("%s", why.text);
	}
	*ret_code = lingers ? OCF_DEGRADED_PROMOTED : primary ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
	if (late) {
		*ret_code = primary ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
		error_clear(err);
		error_set(err, *ret_code, 0,
			  "'%s' is %s here for a move, and Pacemaker has not confirmed that yet",
			  opts->resource, drbd_role_name(ret_state->role));
	}
	return 0;
}

int disk_notify(const struct disk_opts *opts, const char *type_op, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0 || !state.exists)
		return r;
	log_debug("%s: %s", opts->resource, type_op);
	if (opts->during_migration)
		r = disk_dual_notify(opts, type_op, &state, err);
	disk_update_score(opts, &state, type_op);
	return r;
}
