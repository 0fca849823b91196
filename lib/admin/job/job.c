/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The job engine. */
#include "lib/admin/job/job.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

/* Returns the number of steps that have begun according to the journal, or -EINVAL. */
static int count_begun(const struct job *job, struct ferry_error *err)
{
	if (!job->journal || !job->reached[0])
		return 0;
	for (int i = 0; job->steps[i].name; i++)
		if (g_str_equal(job->steps[i].name, job->reached))
			return i + 1;
	return error_fail(err, EINVAL, "%s: unknown step '%s' in the journal", job->domain,
			  job->reached);
}

static int verify(const struct job *job, const struct job_step *step, struct ferry_error *err)
{
	if (!step->verify)
		return 0;
	return step->verify(job->data, err);
}

/* A step that IS_NEW is recorded in the journal first. */
static int run_step(const struct job *job, const struct job_step *step, bool is_new,
		    struct ferry_error *err)
{
	int r;

	if (is_new && job->journal) {
		g_strlcpy(job->reached, step->name, JOB_STEP_SIZE);
		r = job->save(job->data, err);
		if (r < 0)
			return r;
	}
	r = step->run(job->data, err);
	/* Another node may have done the work, and only its reply be lost. */
	if (r == -EHOSTUNREACH && verify(job, step, NULL) > 0)
		return error_ignore(err);
	return r;
}

int job_run(const struct job *job, struct ferry_error *err)
{
	const int begun = count_begun(job, err);

	if (begun < 0)
		return begun;
	for (const struct job_step *step = job->steps; step->name; step++) {
		int r = verify(job, step, err);
		sigset_t old;

		if (r < 0)
			return r;
		if (r > 0)
			continue;
		if (job->announce)
			job->announce(job->arg, step);
		if (step->uninterruptible)
			block_interruptions(&old);
		r = run_step(job, step, step - job->steps >= begun, err);
		if (r < 0 && job->failed)
			job->failed(job->data);
		if (step->uninterruptible)
			sigprocmask(SIG_SETMASK, &old, NULL);
		if (r < 0)
			return r;
	}
	if (!job->journal)
		return 0;
	return statefile_remove(job->journal, job->domain, err);
}

int job_dry_run(const struct job *job, struct ferry_error *err)
{
	for (const struct job_step *step = job->steps; step->name; step++) {
		int r = verify(job, step, err);

		if (r < 0)
			return r;
		if (r == 0 && job->announce)
			job->announce(job->arg, step);
	}
	return 0;
}

int job_undo(const struct job *job, struct ferry_error *err)
{
	const int begun = count_begun(job, err);
	int undoable = 0;

	if (begun < 0)
		return begun;
	while (job->steps[undoable].undo)
		undoable++;
	if (begun > undoable)
		return JOB_TOO_LATE;
	/* This includes steps that seem not to have begun, because format 0 names no step. */
	for (int i = undoable - 1; i >= 0; i--) {
		int r = job->steps[i].undo(job->data, err);

		if (r != 0)
			return r;
	}
	return statefile_remove(job->journal, job->domain, err);
}

int job_read_journal(const struct statefile *file, const char *domain, struct json_object **ret_obj,
		     struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	uint64_t format = 0;
	int r = statefile_read_json(file, domain, &obj, err);

	if (r < 0)
		return r;
	if (json_object_object_get_ex(obj, "format", NULL))
		r = json_read_u64(obj, "format", UINT64_MAX, &format, err);
	if (format > JOB_FORMAT)
		r = error_set(err, OCF_ERR_INSTALLED, EPROTONOSUPPORT,
			      "format %" PRIu64 " is too new; finish this job with the version of "
			      "Ferry that began it",
			      format);
	if (r < 0)
		return statefile_error(file, domain, r, err);
	*ret_obj = take_ptr(obj);
	return 0;
}

int job_write_journal(const struct statefile *file, const char *domain, struct json_object *obj,
		      struct ferry_error *err)
{
	json_add_int(obj, "format", JOB_FORMAT);
	return statefile_write_json(file, domain, obj, err);
}

void block_interruptions(sigset_t *ret_old)
{
	static const int signals[] = { SIGALRM, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP };
	sigset_t blocked;

	sigemptyset(&blocked);
	for (size_t i = 0; i < G_N_ELEMENTS(signals); i++)
		sigaddset(&blocked, signals[i]);
	sigprocmask(SIG_BLOCK, &blocked, ret_old);
}
