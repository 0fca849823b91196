/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disk's monitor, and Pacemaker's notifications about its peers. */
#include <errno.h>
#include <stdio.h>

#include "lib/disk/dual_primary.h"
#include "lib/agent/gate.h"
#include "lib/util/log.h"
#include "lib/cluster/cluster.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/fence/file.h"
#include "lib/disk/handoff_file.h"
#include "lib/util/run.h"
#include "lib/util/ocf.h"

#define ATTRIBUTE_MS 5000
#define UPKEEP_MS 8000

int disk_check(const struct drbd_state *s, struct ferry_error *e)
{
	for (unsigned int i = 0; i < s->nvolumes; i++) {
		enum drbd_disk disk = s->volumes[i].disk;

		if (disk == DRBD_DISKLESS || disk == DRBD_DETACHING || disk == DRBD_FAILED)
			return error_set(e, OCF_ERR_GENERIC, EIO,
					 "volume %d of '%s' is %s: its disk has failed or was "
					 "detached; see the kernel's log, then: drbdadm attach %s",
					 s->volumes[i].volume, s->resource, drbd_disk_name(disk),
					 s->resource);
	}
	return 0;
}

/*
 * Not by the exit codes 190 and 191: Pacemaker records those as failed actions. And if the lost
 * peer was the DC, the new DC does not find such a monitor in the history, and waits for its
 * cancellation to time out before it fences.
 */
void disk_report_redundancy(const struct disk_opts *o, const struct drbd_state *s)
{
	const char *value = s ? drbd_degradation(s) : NULL;
	struct ferry_error why = FERRY_ERROR_INIT;
	char name[NAME_SIZE + 16], text[200];
	int r;

	if (!o->instance)
		return;
	snprintf(name, sizeof name, "ferry-degraded-%s", o->resource);
	r = cluster_set_attribute(name, value, o->probe, deadline_min(o->deadline, ATTRIBUTE_MS),
				  &why);
	if (r < 0)
		log_warning("%s", why.text);
	if (r == 0 || !s)
		return;
	drbd_redundancy_text(s, text, sizeof text);
	if (value)
		log_warning("%s is not redundant: %s", o->resource, text);
	else
		log_info("%s is redundant again", o->resource);
}

/* Unused device-mapper devices get removed, by blkdeactivate(8) or "dmsetup remove_all". */
static int create_missing_gates(const struct disk_opts *o, const struct drbd_state *s,
				struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct drbd_conf c;
	unsigned int n = 0;
	int r = 0;

	/* A resource that was brought up by hand has not passed the checks of a start. */
	if (o->probe)
		r = drbd_snapshot_read(o->resource, &c) == 0 ? disk_check_host(o, &c, e)
							     : disk_validate(o, 10, e);
	if (r < 0)
		return r;
	drbd_conf_as_up(s, &c);
	r = drbd_gates(&c, gates, &n, e);
	for (unsigned int i = 0; r == 0 && i < n; i++)
		r = dm_gate_create(&gates[i], e);
	if (r == 0)
		log_info("%s: created the missing gate devices", o->resource);
	return r;
}

/* What is wrong with a resource that is up; 0 if nothing. */
static int check_health(const struct disk_opts *o, const struct drbd_state *s,
			struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct dm_seen seen;
	unsigned int n = 0;
	int r;

	r = disk_check(s, e);
	if (r < 0)
		return r;
	r = dm_gate_list(o->resource, gates, DRBD_MAX_VOLUMES, &n, e);
	if (r == 0 && n < s->nvolumes && !o->during_move)
		r = create_missing_gates(o, s, e);
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = dm_gate_look(&gates[i], &seen, e);
		if (r == 0 && seen.state == GATE_FOREIGN)
			r = error_set(e, OCF_ERR_GENERIC, EEXIST, "%s is not as Ferry makes it: %s",
				      gates[i].name, seen.why);
	}
	return r;
}

/* Nothing here is a reason to fail a resource that is up. */
static void upkeep(const struct disk_opts *o, const struct drbd_state *s)
{
	const struct ferry_deadline d = deadline_min(o->deadline, UPKEEP_MS);
	struct ferry_error why = FERRY_ERROR_INIT;

	if (drbd_snapshot_update(o->resource, d, &why) < 0)
		log_warning("%s keeps its last valid configuration: %s", o->resource, why.text);
	error_clear(&why);
	if (drbd_snapshot_register(s, &why) < 0)
		log_warning("%s", why.text);
	error_clear(&why);
	if (!o->probe && drbd_reconnect(s, d, &why) < 0)
		log_warning("%s", why.text);
}

struct ahead {
	enum handoff what;
	bool fresh;
};

static struct ahead look_ahead(const struct disk_opts *o)
{
	struct ahead a;

	a.what = handoff_file_read(HANDOFF_DISK, o->resource, &a.fresh);
	return a;
}

/* The role that the monitor reports: the true one, except that between an early hand-off and
 * Pacemaker's confirmation (handoff_file.h) it is the one that Pacemaker expects. *ret_late: the
 * confirmation is overdue. BEFORE: the record as read before S; it counts if the record has ended
 * since, because it was still valid for S. */
static bool believed_primary(const struct disk_opts *o, const struct drbd_state *s,
			     const struct ahead *before, bool *ret_late)
{
	struct ahead now = look_ahead(o);
	bool primary = s->role == DRBD_PRIMARY;
	enum handoff h;

	if (now.what == HANDOFF_NONE && !o->probe)
		now = *before;
	h = now.what;
	*ret_late = false;
	if (h == HANDOFF_NONE || primary != (h == HANDOFF_TOOK))
		return primary;
	if (o->probe) { /* Pacemaker knows it now */
		handoff_file_end(HANDOFF_DISK, o->resource);
		return primary;
	}
	*ret_late = !now.fresh;
	return !primary;
}

/* DRBD calls each handler once at most; this makes up for a call that failed or never came. */
static void reconcile_fencing(const struct disk_opts *o, const struct drbd_state *s)
{
	static const char program[] = FERRY_SBINDIR "/ferry-fence";
	const char *const argv[] = { program, "reconcile", "--drbd-resource", o->resource, NULL };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct run_result res;

	if (!o->instance || !fence_file_reconcile_due(s))
		return;
	if (run(argv, NULL, o->deadline, &res, &why) < 0) {
		log_warning("%s", why.text);
		return;
	}
	if (res.status != 0)
		log_warning("ferry-fence reconcile failed (%d): %s", res.status, res.err);
	run_result_clear(&res);
}

int disk_monitor(const struct disk_opts *o, int *ret_code, struct drbd_state *ret_state,
		 struct ferry_error *e)
{
	const struct ahead before = look_ahead(o);
	struct ferry_error why = FERRY_ERROR_INIT;
	bool primary, late, lingers = false;
	struct drbd_conf c;
	int r = drbd_state_now(o->resource, o->deadline, ret_state, e);

	if (r < 0)
		return r;
	if (!ret_state->exists) {
		handoff_file_end(HANDOFF_DISK, o->resource); /* the resource will come up Secondary,
								as Pacemaker expects */
		disk_report_redundancy(o, NULL);
		*ret_code = OCF_NOT_RUNNING;
		return 0;
	}
	primary = believed_primary(o, ret_state, &before, &late);
	if (o->probe && o->instance)
		cluster_forget_promotion(o->instance);
	upkeep(o, ret_state);
	reconcile_fencing(o, ret_state);
	r = check_health(o, ret_state, e);
	if (r < 0)
		disk_set_score(o, -1);
	else if (o->during_move)
		lingers = disk_dual_monitor(o, ret_state, disk_quality(o, ret_state), e);
	else
		disk_offer(o, ret_state, "");
	if (r < 0) {
		if (primary && e)
			e->code = OCF_FAILED_PROMOTED;
		return r;
	}
	disk_report_redundancy(o, ret_state);
	if (!o->probe && !o->during_move && ret_state->role != DRBD_PRIMARY) {
		drbd_conf_as_up(ret_state, &c);
		if (gate_follow(&c, false, o->deadline, &why) < 0)
			log_warning("%s", why.text);
	}
	*ret_code = lingers ? OCF_DEGRADED_PROMOTED : primary ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;
	if (late) {
		*ret_code = primary ? OCF_DEGRADED_PROMOTED : OCF_DEGRADED;
		error_clear(e);
		error_set(e, *ret_code, 0,
			  "'%s' is %s here for a move, and Pacemaker has not confirmed that yet",
			  o->resource, drbd_role_name(ret_state->role));
	}
	return 0;
}

int disk_notify(const struct disk_opts *o, const char *type_op, struct ferry_error *e)
{
	struct drbd_state s;
	int r = drbd_state_now(o->resource, o->deadline, &s, e);

	if (r < 0 || !s.exists)
		return r;
	log_debug("%s: %s", o->resource, type_op);
	if (o->during_move)
		r = disk_dual_notify(o, type_op, &s, e);
	disk_offer(o, &s, type_op);
	return r;
}
