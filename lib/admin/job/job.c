/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The job engine. */
#include "lib/admin/job/job.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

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
	if (r < 0) {
		statefile_error_context(file, domain, err);
		return r;
	}
	*ret_obj = take_ptr(obj);
	return 0;
}

int job_write_journal(const struct statefile *file, const char *domain, struct json_object *obj,
		      struct ferry_error *err)
{
	json_add(obj, "format", json_object_new_int(JOB_FORMAT));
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
