/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of the resume policy. */
/* Pure: no I/O, no clock. */
#include "lib/vm/guest/resume_policy.h"

#include <errno.h>
#include <string.h>

#include "lib/util/json.h"
#include "lib/util/ocf.h"

static bool empty_or_store(const char *text)
{
	return text[0] == '\0' || store_name_valid(text);
}

static bool empty_or_nonce(const char *text)
{
	return text[0] == '\0' || nonce_valid(text);
}

static bool empty_or_uri(const char *text)
{
	return text[0] == '\0' || strstr(text, "://");
}

char *resume_policy_to_json(const struct resume_policy *policy)
{
	struct json_object *obj = json_object_new_object();

	if (obj && json_add(obj, "stale_fails", json_object_new_int(policy->stale_fails)) &&
	    json_add(obj, "keep_clock", json_object_new_int(policy->keep_clock)) &&
	    (!policy->replicated || json_add(obj, "copies", json_object_new_int(1))) &&
	    (!policy->downtime_ms ||
	     json_add(obj, "downtime_ms", json_object_new_int64(policy->downtime_ms))) &&
	    json_add(obj, "store", json_object_new_string(policy->store)) &&
	    json_add(obj, "id", json_object_new_string(policy->id)) &&
	    (!policy->from[0] ||
	     (json_add(obj, "from", json_object_new_string(policy->from)) &&
	      json_add(obj, "from_id", json_object_new_string(policy->from_id)))))
		return json_write_line(obj);
	json_object_put(obj);
	return NULL;
}

/* For members that are omitted when zero, or that an older version did not write. */
static int read_optional(struct json_object *obj, const char *key, uint64_t max,
			 uint64_t *ret_value, struct ferry_error *err)
{
	if (!json_object_object_get_ex(obj, key, NULL))
		return 0;
	return json_read_u64(obj, key, max, ret_value, err);
}

int resume_policy_from_json(const char *text, size_t len, struct resume_policy *ret_policy,
			    struct ferry_error *err)
{
	json_auto struct json_object *obj = json_read_object(text, len, err);
	struct resume_policy policy;
	uint64_t stale_fails, keep_clock = 0, replicated = 0, downtime = 0;

	if (!obj)
		return -EINVAL;
	memset(&policy, 0, sizeof policy);

	if (json_read_u64(obj, "stale_fails", 1, &stale_fails, err) < 0 ||
	    read_optional(obj, "keep_clock", 1, &keep_clock, err) < 0 ||
	    read_optional(obj, "copies", 1, &replicated, err) < 0 ||
	    read_optional(obj, "downtime_ms", UINT32_MAX, &downtime, err) < 0 ||
	    json_read_string(obj, "store", empty_or_store, policy.store, sizeof policy.store, err) <
		    0 ||
	    json_read_string(obj, "id", empty_or_nonce, policy.id, sizeof policy.id, err) < 0)
		return -EINVAL;
	if (json_object_object_get_ex(obj, "from", NULL) &&
	    (json_read_string(obj, "from", empty_or_uri, policy.from, sizeof policy.from, err) <
		     0 ||
	     json_read_string(obj, "from_id", nonce_valid, policy.from_id, sizeof policy.from_id,
			      err) < 0))
		return -EINVAL;
	if (policy.id[0] && !policy.store[0])
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "checkpoint id without a store");

	policy.stale_fails = stale_fails != 0;
	policy.keep_clock = keep_clock != 0;
	policy.replicated = replicated != 0;
	policy.downtime_ms = (unsigned int)downtime;
	*ret_policy = policy;
	return 0;
}
