/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What libvirt's domain states, reasons and jobs mean to Ferry. No other code interprets them.
 * Source: virDomainState, virDomain*Reason and virDomainJobType in libvirt-domain.h, up to libvirt
 * 11; the strings are those of libvirt's status files (domstatus.h).
 */
#pragma once

#include <stdbool.h>

enum virt_state {
	VIRT_OFF, /* shut off; also "no such domain" */
	VIRT_RUNNING,
	VIRT_PAUSED_USER, /* or migrated or restored paused: see the run metadata */
	VIRT_PAUSED_MIGRATING, /* starting up, migrating in, or switching over */
	VIRT_PAUSED_JOB, /* for a save, dump or snapshot; libvirt resumes it */
	VIRT_PAUSED_IOERROR,
	VIRT_PAUSED_BROKEN, /* by its watchdog, or post-copy has failed */
	VIRT_STRANDED, /* suspended for a save or migration that has failed: virt_undo_suspend() */
	VIRT_PMSUSPENDED, /* suspended to RAM by its operating system */
	VIRT_SHUTTING_DOWN, /* also for a moment during a reboot */
	VIRT_CRASHED,
	VIRT_UNKNOWN, /* unknown to libvirt or to this table; never a failure */
};

/* libvirt's asynchronous jobs. Block jobs are not among them, and never pause a guest. */
enum virt_job {
	VIRT_JOB_NONE,
	VIRT_JOB_START, /* also a restore, and reverting to a snapshot */
	VIRT_JOB_MIGRATION_IN,
	VIRT_JOB_MIGRATION_OUT,
	VIRT_JOB_SAVE,
	VIRT_JOB_DUMP,
	VIRT_JOB_SNAPSHOT,
	VIRT_JOB_BACKUP,
	VIRT_JOB_UNKNOWN,
};

/* Translate the state and reason that virDomainGetState() returns. */
enum virt_state domstate_from_api(int state, int reason);

/*
 * From the strings in a status file. The job distinguishes temporary from indefinite pauses, so
 * VIRT_PAUSED_MIGRATING is returned for incoming migrations only.
 */
enum virt_state domstate_from_status(const char *state_name, const char *reason, enum virt_job job);

/* Translate the RunState of QMP's query-status, for a state that libvirt cannot explain. */
enum virt_state domstate_from_qemu(const char *status);

/* The OCF code of a monitor, unless the run metadata or the gate explains the state. */
int domstate_monitor_code(enum virt_state state);

/*
 * Whether a guest in STATE is neither running nor failed, so that libvirt or the user resumes it,
 * and Ferry does not.
 */
bool domstate_leave_alone(enum virt_state state);

/* A static text that follows "the guest is". */
const char *virt_state_name(enum virt_state state);

/* Translate the async attribute of a status file's <job>; "" is VIRT_JOB_NONE. */
enum virt_job virt_job_from_status(const char *name);
const char *virt_job_name(enum virt_job job); /* static */

/* Does a job of this virDomainJobType still run? True for an unknown type. */
bool virt_job_type_active(int type);
