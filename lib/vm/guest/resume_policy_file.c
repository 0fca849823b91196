/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A domain's resume policy file and restore lock. */
#include "lib/vm/guest/resume_policy_file.h"

#include <errno.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

static const struct statefile policy_file = { STATEFILE_RUN "/resume", "", domain_name_valid };
static const struct statefile lock_file = { STATEFILE_LOCK, ".restore", domain_name_valid };

void resume_policy_read(const char *domain, struct resume_policy *ret_policy)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	ferry_autofree char *text = NULL;
	size_t len;

	memset(ret_policy, 0, sizeof *ret_policy);
	if (!domain_name_valid(domain))
		return;
	if (statefile_read(&policy_file, domain, &text, &len, &err) == 0 &&
	    resume_policy_from_json(text, len, ret_policy, &err) < 0)
		statefile_error(&policy_file, domain, -EINVAL, &err);
	if (err.code)
		log_warning("%s", err.text);
}

int resume_policy_write(const char *domain, const struct resume_policy *policy,
			struct ferry_error *err)
{
	ferry_autofree char *text = resume_policy_to_json(policy);

	return statefile_write(&policy_file, domain, text, err);
}

int restore_lock(const char *domain)
{
	return statefile_lock(&lock_file, domain, LOCK_EX, deadline_in(0), NULL);
}

bool restore_is_locked(const char *domain)
{
	return statefile_is_locked(&lock_file, domain, LOCK_SH);
}
