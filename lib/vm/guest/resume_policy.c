/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of the resume policy. */
/* Pure: no I/O, no clock. */
#include "lib/vm/guest/resume_policy.h"

#include <errno.h>
#include <string.h>

#include "lib/util/json_fields.h"

static bool empty_or_uri(const char *text)
{
	return text[0] == '\0' || strstr(text, "://");
}

static const struct json_field policy_fields[] = {
	{ "stale_fails", JSON_MEMBER(resume_policy, stale_fails), .as_number = true },
	{ "keep_clock", JSON_MEMBER(resume_policy, keep_clock), .as_number = true,
	  .optional = true },
	{ "copies", JSON_MEMBER(resume_policy, replicated), .as_number = true, .sparse = true },
	{ "downtime_ms", JSON_MEMBER(resume_policy, downtime_ms), .sparse = true },
	{ "store", JSON_MEMBER(resume_policy, store), .valid = store_name_valid, .or_empty = true },
	{ "id", JSON_MEMBER(resume_policy, id), .valid = nonce_valid, .or_empty = true },
	{ 0 },
};

static const struct json_field from_fields[] = {
	{ "from", JSON_MEMBER(resume_policy, from), .valid = empty_or_uri },
	{ "from_id", JSON_MEMBER(resume_policy, from_id), .valid = nonce_valid },
	{ 0 },
};

char *resume_policy_to_json(const struct resume_policy *policy)
{
	struct json_object *obj = json_object_new_object();

	json_add_fields(obj, policy_fields, policy);
	if (policy->from[0])
		json_add_fields(obj, from_fields, policy);
	return json_write_line(obj);
}

int resume_policy_from_json(const char *text, size_t len, struct resume_policy *ret_policy,
			    struct ferry_error *err)
{
	json_auto struct json_object *obj = json_read_object(text, len, err);
	struct resume_policy policy;

	if (!obj)
		return -EINVAL;
	memset(&policy, 0, sizeof policy);

	if (json_read_fields(obj, policy_fields, &policy, err) < 0)
		return -EINVAL;
	if (json_object_object_get_ex(obj, "from", NULL) &&
	    json_read_fields(obj, from_fields, &policy, err) < 0)
		return -EINVAL;
	if (policy.id[0] && !policy.store[0])
		return error_fail(err, EINVAL, "checkpoint id without a store");

	*ret_policy = policy;
	return 0;
}
