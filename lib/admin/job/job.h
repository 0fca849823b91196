/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The job engine. A job is a table of steps, and a journal by which it can be resumed or undone
 * after any interruption. The caller holds the guest's lock (lock.h). See doc/design/jobs.md.
 *
 * Functions return 0 or -errno. Those of a step get the job's DATA.
 */
#pragma once

#include <signal.h>

#include "lib/util/json.h"
#include "lib/util/statefile.h"

/* The member "format" of a journal. A journal without one has format 0. */
#define JOB_FORMAT 1

#define JOB_STEP_SIZE 32

/* The result of an undo if the job has passed its point of no return. */
#define JOB_TOO_LATE 1

struct job_step {
	const char *name; /* stored in the journal; NULL ends a table */
	const char *description; /* for a dry run and for progress */
	/* Only reads. Returns 1 if the step is done, else 0 or -errno. If NULL, it always runs. */
	int (*verify)(const void *data, struct ferry_error *err);
	/* Must be repeatable, wherever it or its undo was interrupted. */
	int (*run)(void *data, struct ferry_error *err);
	/*
	 * Must be repeatable too, and harmless if the step has never run. May return JOB_TOO_LATE.
	 * If NULL, the beginning of this step is the point of no return.
	 */
	int (*undo)(void *data, struct ferry_error *err);
	bool uninterruptible; /* signals wait until RUN and the job's FAILED have returned */
};

struct job {
	const struct job_step *steps;
	void *data;
	char *reached; /* JOB_STEP_SIZE bytes in DATA: the furthest step that has begun, or "" */

	/* If NULL, the job has no journal, needs no REACHED or SAVE, and cannot be undone. */
	const struct statefile *journal;
	const char *domain;
	/* Store DATA by job_write_journal(). Steps do that too, whenever they need to. */
	int (*save)(const void *data, struct ferry_error *err);

	/* Optional. Called after a step has failed, to leave the guest safe until the next run. */
	void (*failed)(void *data);
	/* Optional. Called with ARG before a step runs, or in a dry run instead. */
	void (*announce)(void *arg, const struct job_step *step);
	void *arg;
};

/* Begin or resume JOB: run each step that is not done, and then delete the journal. */
int job_run(const struct job *job, struct ferry_error *err);

/* Only announce the steps that are not done. */
int job_dry_run(const struct job *job, struct ferry_error *err);

/* Undo the steps in reverse, and delete the journal. JOB_TOO_LATE keeps the journal. */
int job_undo(const struct job *job, struct ferry_error *err);

/*
 * Read the journal of DOMAIN, which the caller releases. Returns -ENOENT, with ERR untouched, if
 * there is none, and -EPROTONOSUPPORT if it has a newer format.
 */
int job_read_journal(const struct statefile *file, const char *domain, struct json_object **ret_obj,
		     struct ferry_error *err);

/* Add the format number to OBJ, and store it durably as the journal of DOMAIN. */
int job_write_journal(const struct statefile *file, const char *domain, struct json_object *obj,
		      struct ferry_error *err);

/* Block the signals that would end or stop this process, for example while a guest is paused. */
void block_interruptions(sigset_t *ret_old);
