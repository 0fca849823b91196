/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/catalog/location.h"

#include <errno.h>

#include "lib/util/json.h"
#include "lib/util/ocf.h"

static bool address_good(const char *s)
{
	return address_kind(s) != ADDRESS_BAD;
}

/* An entry of the answer's "held" is one of a group message, with the node that holds it. */
static int holder_read(struct json_object *o, struct catalog_location *h, struct ferry_error *err)
{
	uint64_t port = 0;
	int r = json_read_string(o, "node", name_valid, h->node, sizeof h->node, err);

	if (r == 0)
		r = json_read_string(o, "domain", domain_name_valid, h->entry.domain,
				     sizeof h->entry.domain, err);
	h->entry.uuid[0] = '\0';
	if (r == 0 && json_object_object_get_ex(o, "uuid", NULL))
		r = json_read_string(o, "uuid", uuid_valid, h->entry.uuid, sizeof h->entry.uuid,
				     err);
	if (r == 0)
		r = json_read_string(o, "id", nonce_valid, h->entry.id, sizeof h->entry.id, err);
	if (r == 0)
		r = json_read_string(o, "store", store_name_valid, h->entry.store,
				     sizeof h->entry.store, err);
	if (r == 0)
		r = json_read_u64(o, "epoch", UINT64_MAX, &h->entry.epoch, err);
	if (r == 0)
		r = json_read_u64(o, "bytes", UINT64_MAX, &h->entry.bytes, err);
	if (r == 0)
		r = json_read_i64(o, "made_ms", &h->entry.made_ms, err);
	if (r == 0)
		r = json_read_u64(o, "port", UINT16_MAX, &port, err);
	h->port = (uint16_t)port;
	if (r == 0)
		r = json_read_string(o, "address", address_good, h->address, sizeof h->address,
				     err);
	return r;
}

int catalog_locations_read(struct json_object *answer, struct catalog_location *ret, size_t max,
			   size_t *ret_n, struct ferry_error *err)
{
	struct json_object *list;
	size_t n;
	int r = 0;

	if (!json_object_object_get_ex(answer, "held", &list) ||
	    !json_object_is_type(list, json_type_array))
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "ferryd's answer has no list");
	n = json_object_array_length(list) < max ? json_object_array_length(list) : max;
	for (size_t i = 0; r == 0 && i < n; i++)
		r = holder_read(json_object_array_get_idx(list, i), &ret[i], err);
	if (r == 0)
		*ret_n = n;
	return r;
}
