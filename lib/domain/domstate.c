/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/domain/domstate.h"

#include <string.h>

#include "lib/util/ocf.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))
#define STATE_PAUSED 3

struct row {
	const char *word;
	enum virt_state run;
};

/*
 * By virDomainState. Only a paused domain's reason matters; the others say how the state came
 * about. That includes "running (crashed)", which is writing a kdump, and "running (post-copy
 * failed)", whose migration can be resumed.
 */
static const struct row states[] = {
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
static const struct row paused[] = {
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
	int monitor;
	bool leave_alone;
} runs[] = {
	[VIRT_OFF] = { "off", OCF_NOT_RUNNING, false },
	[VIRT_RUNNING] = { "running", OCF_SUCCESS, false },
	[VIRT_PAUSED_USER] = { "paused", OCF_DEGRADED, true },
	/* An incoming guest belongs to its source until all of it has arrived. */
	[VIRT_PAUSED_MIGRATING] = { "paused (start or migration under way)", OCF_NOT_RUNNING,
				    false },
	[VIRT_PAUSED_JOB] = { "paused for a libvirt job", OCF_SUCCESS, true },
	[VIRT_PAUSED_IOERROR] = { "paused by an I/O error", OCF_ERR_GENERIC, false },
	[VIRT_PAUSED_BROKEN] = { "paused (watchdog or failed post-copy)", OCF_ERR_GENERIC, false },
	[VIRT_PMSUSPENDED] = { "suspended to RAM", OCF_SUCCESS, true },
	[VIRT_SHUTTING_DOWN] = { "shutting down", OCF_SUCCESS, true },
	[VIRT_CRASHED] = { "crashed", OCF_ERR_GENERIC, false },
	[VIRT_UNKNOWN] = { "in an unexplained state", OCF_DEGRADED, true },
};

/* RUN: what a guest is that is paused during this job, unless by its user or by a failure. */
static const struct row jobs[] = {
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

/* QEMU's RunState. libvirt shows a KVM internal error only as "paused (unknown)", and so it does
 * with any event that it has missed. */
static const struct row qemu_states[] = {
	{ "running", VIRT_RUNNING },	    { "paused", VIRT_PAUSED_USER },
	{ "suspended", VIRT_PMSUSPENDED },  { "internal-error", VIRT_CRASHED },
	{ "guest-panicked", VIRT_CRASHED }, { "io-error", VIRT_PAUSED_IOERROR },
	{ "watchdog", VIRT_PAUSED_BROKEN },
};

/* By virDomainJobType: none, bounded, unbounded, completed, failed, cancelled. */
static const bool job_type_active[] = { false, true, true, false, false, false };

static int index_of(const struct row *rows, int count, const char *word)
{
	for (int i = 0; i < count; i++)
		if (strcmp(rows[i].word, word) == 0)
			return i;
	return -1;
}

enum virt_state domstate_from_api(int state, int reason)
{
	if (state == STATE_PAUSED && reason >= 0 && reason < COUNT(paused))
		return paused[reason].run;
	return state >= 0 && state < COUNT(states) ? states[state].run : VIRT_UNKNOWN;
}

enum virt_state domstate_from_status(const char *state, const char *reason, enum virt_job job)
{
	const int number = index_of(states, COUNT(states), state);
	enum virt_state run = domstate_from_api(number, index_of(paused, COUNT(paused), reason));

	/* <watchdog action='dump'/> and <on_crash>coredump-*: recovery would cut the dump short. */
	if (job == VIRT_JOB_DUMP && (run == VIRT_PAUSED_BROKEN || run == VIRT_CRASHED))
		return VIRT_PAUSED_JOB;
	/* A guest that was restored paused keeps the reason "migration". */
	if (job == VIRT_JOB_NONE && run == VIRT_PAUSED_MIGRATING)
		return VIRT_PAUSED_USER;
	/* At the end of a live dump or snapshot QEMU pauses by itself: the reason is "unknown". */
	if (number == STATE_PAUSED &&
	    (run == VIRT_PAUSED_MIGRATING || run == VIRT_PAUSED_JOB || run == VIRT_UNKNOWN))
		return jobs[job].run;
	return run;
}

enum virt_state domstate_from_qemu(const char *status)
{
	int i = index_of(qemu_states, COUNT(qemu_states), status);

	return i < 0 ? VIRT_UNKNOWN : qemu_states[i].run;
}

int domstate_monitor_code(enum virt_state run)
{
	return runs[run].monitor;
}

bool domstate_leave_alone(enum virt_state run)
{
	return runs[run].leave_alone;
}

const char *virt_state_name(enum virt_state run)
{
	return runs[run].name;
}

enum virt_job virt_job_from_status(const char *word)
{
	int i = word[0] ? index_of(jobs, COUNT(jobs), word) : VIRT_JOB_NONE;

	return i < 0 ? VIRT_JOB_UNKNOWN : (enum virt_job)i;
}

const char *virt_job_name(enum virt_job job)
{
	return jobs[job].word;
}

bool virt_job_type_active(int type)
{
	return type < 0 || type >= COUNT(job_type_active) || job_type_active[type];
}
