/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/guest/resume_policy.h"

#include <errno.h>
#include <string.h>

#include "lib/util/json.h"
#include "lib/util/ocf.h"

static bool empty_or_store(const char *s)
{
	return s[0] == '\0' || store_name_valid(s);
}

static bool empty_or_nonce(const char *s)
{
	return s[0] == '\0' || nonce_valid(s);
}

static bool empty_or_uri(const char *s)
{
	return s[0] == '\0' || strstr(s, "://");
}

char *resume_policy_to_json(const struct resume_policy *p)
{
	struct json_object *o = json_object_new_object();

	if (o && json_add(o, "stale_fails", json_object_new_int(p->stale_fails)) &&
	    json_add(o, "keep_clock", json_object_new_int(p->keep_clock)) &&
	    (!p->copies || json_add(o, "copies", json_object_new_int(1))) &&
	    (!p->downtime_ms ||
	     json_add(o, "downtime_ms", json_object_new_int64(p->downtime_ms))) &&
	    json_add(o, "store", json_object_new_string(p->store)) &&
	    json_add(o, "id", json_object_new_string(p->id)) &&
	    (!p->from[0] || (json_add(o, "from", json_object_new_string(p->from)) &&
			     json_add(o, "from_id", json_object_new_string(p->from_id)))))
		return json_write_line(o);
	json_object_put(o);
	return NULL;
}

int resume_policy_from_json(const char *text, size_t len, struct resume_policy *ret_plan,
			    struct ferry_error *err)
{
	json_auto struct json_object *o = json_read_object(text, len, err);
	struct resume_policy p;
	uint64_t fails, keep = 0, copies = 0, downtime = 0;
	int r;

	if (!o)
		return -EINVAL;
	memset(&p, 0, sizeof p);
	r = json_read_u64(o, "stale_fails", 1, &fails, err);
	/* Optional, because a guest that was started before an upgrade has a plan without it. */
	if (r == 0 && json_object_object_get_ex(o, "keep_clock", NULL))
		r = json_read_u64(o, "keep_clock", 1, &keep, err);
	if (r == 0 && json_object_object_get_ex(o, "copies", NULL))
		r = json_read_u64(o, "copies", 1, &copies, err);
	if (r == 0 && json_object_object_get_ex(o, "downtime_ms", NULL))
		r = json_read_u64(o, "downtime_ms", UINT32_MAX, &downtime, err);
	if (r == 0)
		r = json_read_string(o, "store", empty_or_store, p.store, sizeof p.store, err);
	if (r == 0)
		r = json_read_string(o, "id", empty_or_nonce, p.id, sizeof p.id, err);
	if (r == 0 && json_object_object_get_ex(o, "from", NULL)) {
		r = json_read_string(o, "from", empty_or_uri, p.from, sizeof p.from, err);
		if (r == 0)
			r = json_read_string(o, "from_id", nonce_valid, p.from_id, sizeof p.from_id,
					     err);
	}
	if (r == 0 && p.store[0] == '\0' && p.id[0] != '\0')
		r = error_set(err, OCF_ERR_GENERIC, EINVAL, "a checkpoint without a store");
	if (r < 0)
		return r;
	p.stale_fails = fails != 0;
	p.keep_clock = keep != 0;
	p.copies = copies != 0;
	p.downtime_ms = (unsigned int)downtime;
	*ret_plan = p;
	return 0;
}
