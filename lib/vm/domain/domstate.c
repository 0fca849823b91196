/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tables of libvirt's domain states and jobs. No I/O. */
#include "lib/vm/domain/domstate.h"

#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"

#define COUNT(array) ((int)G_N_ELEMENTS(array))
#define STATE_PAUSED 3

struct state_map {
	const char *name;
	enum virt_state state;
};

/*
 * Indexed by virDomainState. The reason matters only for a paused domain; in other states it merely
 * says how the state came about. That includes "running (crashed)", where the guest is writing a
 * kdump, and "running (post-copy failed)", where the migration can be resumed.
 */
static const struct state_map states[] = {
	[0] = { "nostate", VIRT_UNKNOWN },
	[1] = { "running", VIRT_RUNNING },
	[2] = { "blocked", VIRT_RUNNING },
	[STATE_PAUSED] = { "paused", VIRT_UNKNOWN }, /* for a reason that is not listed below */
	[4] = { "shutdown", VIRT_SHUTTING_DOWN },
	[5] = { "shutoff", VIRT_OFF },
	[6] = { "crashed", VIRT_CRASHED },
	[7] = { "pmsuspended", VIRT_PMSUSPENDED },
};

/* By virDomainPausedReason. */
static const struct state_map paused_reasons[] = {
	[0] = { "unknown", VIRT_UNKNOWN },
	[1] = { "user", VIRT_PAUSED_USER },
	[2] = { "migration", VIRT_PAUSED_MIGRATING },
	[3] = { "save", VIRT_PAUSED_JOB },
	[4] = { "dump", VIRT_PAUSED_JOB },
	[5] = { "ioerror", VIRT_PAUSED_IOERROR },
	[6] = { "watchdog", VIRT_PAUSED_BROKEN },
	[7] = { "from snapshot", VIRT_PAUSED_USER },
	[8] = { "shutdown", VIRT_SHUTTING_DOWN },
	[9] = { "snapshot", VIRT_PAUSED_JOB },
	[10] = { "panicked", VIRT_CRASHED },
	[11] = { "starting up", VIRT_PAUSED_MIGRATING },
	[12] = { "post-copy", VIRT_PAUSED_MIGRATING },
	[13] = { "post-copy failed", VIRT_PAUSED_BROKEN },
	[14] = { "api error", VIRT_UNKNOWN },
};

static const struct {
	const char *name;
	int monitor_code;
	bool leave_alone;
} state_info[] = {
	[VIRT_OFF] = { "off", OCF_NOT_RUNNING, false },
	[VIRT_RUNNING] = { "running", OCF_SUCCESS, false },
	[VIRT_PAUSED_USER] = { "paused", OCF_DEGRADED, true },
	/* An incoming domain belongs to the source until the migration completes. */
	[VIRT_PAUSED_MIGRATING] = { "paused (start or migration under way)", OCF_NOT_RUNNING,
				    false },
	[VIRT_PAUSED_JOB] = { "paused for a libvirt job", OCF_SUCCESS, true },
	[VIRT_PAUSED_IOERROR] = { "paused by an I/O error", OCF_ERR_GENERIC, false },
	[VIRT_PAUSED_BROKEN] = { "paused (watchdog or failed post-copy)", OCF_ERR_GENERIC, false },
	[VIRT_STRANDED] = { "suspended by a failed save or migration", OCF_ERR_GENERIC, false },
	[VIRT_PMSUSPENDED] = { "suspended to RAM", OCF_SUCCESS, true },
	[VIRT_SHUTTING_DOWN] = { "shutting down", OCF_SUCCESS, true },
	[VIRT_CRASHED] = { "crashed", OCF_ERR_GENERIC, false },
	[VIRT_UNKNOWN] = { "in an unexplained state", OCF_DEGRADED, true },
};

/* What "paused" means during each job, unless the user or a failure has caused the pause. */
static const struct state_map jobs[] = {
	[VIRT_JOB_NONE] = { "none", VIRT_UNKNOWN },
	[VIRT_JOB_START] = { "start", VIRT_PAUSED_JOB },
	[VIRT_JOB_MIGRATION_IN] = { "migration in", VIRT_PAUSED_MIGRATING },
	[VIRT_JOB_MIGRATION_OUT] = { "migration out", VIRT_PAUSED_JOB },
	[VIRT_JOB_SAVE] = { "save", VIRT_PAUSED_JOB },
	[VIRT_JOB_DUMP] = { "dump", VIRT_PAUSED_JOB },
	[VIRT_JOB_SNAPSHOT] = { "snapshot", VIRT_PAUSED_JOB },
	[VIRT_JOB_BACKUP] = { "backup", VIRT_PAUSED_JOB },
	[VIRT_JOB_UNKNOWN] = { "unknown", VIRT_PAUSED_JOB },
};

/* QEMU's RunState. libvirt reports KVM internal errors and missed events as "paused (unknown)". */
static const struct state_map qemu_states[] = {
	{ "running", VIRT_RUNNING },	    { "paused", VIRT_PAUSED_USER },
	{ "suspended", VIRT_PMSUSPENDED },  { "internal-error", VIRT_CRASHED },
	{ "guest-panicked", VIRT_CRASHED }, { "io-error", VIRT_PAUSED_IOERROR },
	{ "watchdog", VIRT_PAUSED_BROKEN },
};

/* By virDomainJobType: none, bounded, unbounded, completed, failed, cancelled. */
static const bool job_type_active[] = { false, true, true, false, false, false };

static int index_of(const struct state_map *map, int count, const char *name)
{
	for (int i = 0; i < count; i++)
		if (strcmp(map[i].name, name) == 0)
			return i;
	return -1;
}

enum virt_state domstate_from_api(int state, int reason)
{
	if (state == STATE_PAUSED && reason >= 0 && reason < COUNT(paused_reasons))
		return paused_reasons[reason].state;
	return state >= 0 && state < COUNT(states) ? states[state].state : VIRT_UNKNOWN;
}

enum virt_state domstate_from_status(const char *state_name, const char *reason, enum virt_job job)
{
	const int raw_state = index_of(states, COUNT(states), state_name);
	enum virt_state state =
		domstate_from_api(raw_state,
				  index_of(paused_reasons, COUNT(paused_reasons), reason));

	/*
	 * libvirt is dumping a failed guest, for <watchdog action='dump'/> or <on_crash>coredump-*.
	 * Do not report the failure yet, because recovery would cut the dump short.
	 */
	if (job == VIRT_JOB_DUMP && (state == VIRT_PAUSED_BROKEN || state == VIRT_CRASHED))
		return VIRT_PAUSED_JOB;
	/* A guest that was restored paused keeps the reason "migration". */
	if (job == VIRT_JOB_NONE && state == VIRT_PAUSED_MIGRATING)
		return VIRT_PAUSED_USER;
	/* At the end of a live dump or snapshot QEMU pauses by itself: the reason is "unknown". */
	if (raw_state == STATE_PAUSED &&
	    (state == VIRT_PAUSED_MIGRATING || state == VIRT_PAUSED_JOB || state == VIRT_UNKNOWN))
		return jobs[job].state;
	return state;
}

enum virt_state domstate_from_qemu(const char *status)
{
	int i = index_of(qemu_states, COUNT(qemu_states), status);

	return i < 0 ? VIRT_UNKNOWN : qemu_states[i].state;
}

int domstate_monitor_code(enum virt_state state)
{
	return state_info[state].monitor_code;
}

bool domstate_leave_alone(enum virt_state state)
{
	return state_info[state].leave_alone;
}

const char *virt_state_name(enum virt_state state)
{
	return state_info[state].name;
}

enum virt_job virt_job_from_status(const char *name)
{
	int i = name[0] ? index_of(jobs, COUNT(jobs), name) : VIRT_JOB_NONE;

	return i < 0 ? VIRT_JOB_UNKNOWN : (enum virt_job)i;
}

const char *virt_job_name(enum virt_job job)
{
	return jobs[job].name;
}

bool virt_job_type_active(int type)
{
	return type < 0 || type >= COUNT(job_type_active) || job_type_active[type];
}
