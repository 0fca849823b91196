/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replacing VirtualDomain by ocf:ferry:vm under a running guest. Nothing disturbs the old agents
 * until the CIB is changed. From then on the CIB has all that is needed to continue on any node, so
 * this job has no journal. See doc/design/operation.md. Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/job/job.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/status/state.h"

struct adoption {
	/* Set by the caller. The strings are borrowed options of ferry adopt. */
	const char *name;
	const char *firmware_from, *assume_shared; /* may be NULL */
	bool dry_run;
	struct ferry_deadline deadline;
	void (*announce)(void *arg, const struct job_step *step); /* as in struct job */
	void *arg;
	struct job_lock lock; /* JOB_LOCK_INIT */

	/* Set by adoption_open() */
	struct view view;
	const struct managed_guest *guest;
	bool in_maintenance; /* the guest has Ferry's agents, but its adoption is unfinished */

	/* Set by adoption_plan(), even if it fails: a line for each change and each lost setting */
	GPtrArray *changes, *lost;

	/* Private */
	struct guest_state state;
	GPtrArray *nodes; /* that may run the guest: first its own, or else DRBD's Primary */
	GStrv disk_nodes; /* DRBD's other nodes, such as a tiebreaker, which run only the disk */
	GPtrArray *params; /* NAME=VALUE, then NULL */
	struct json_object *home; /* the reply of adopt_op_inspect from the first node */
	struct json_object *reservation; /* that of adopt_op_reserve, if this run has one */
	bool gated;
};

void adoption_clear(struct adoption *adoption);

/*
 * Find the guest, and take its lock unless there is nothing to do. After -EHOSTUNREACH, the view's
 * problems say why a node has not answered.
 */
int adoption_open(struct adoption *adoption, struct ferry_error *err);

/* Check a VirtualDomain, and plan its adoption with the extra PARAMS (NAME=VALUE, then NULL). */
int adoption_plan(struct adoption *adoption, char *const *params, struct ferry_error *err);

/* Carry out the plan, or finish an adoption that is in maintenance. A dry run only announces. */
int adoption_run(struct adoption *adoption, struct ferry_error *err);
