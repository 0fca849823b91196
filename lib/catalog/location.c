/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of checkpoint locations. */
/* Pure: no I/O, no clock. */
#include "lib/catalog/location.h"

#include <errno.h>
#include <glib.h>

#include "lib/util/json.h"
#include "lib/util/ocf.h"

static bool address_valid(const char *address)
{
	return address_kind(address) != ADDRESS_BAD;
}

static int parse_location(struct json_object *obj, struct catalog_location *loc,
			  struct ferry_error *err)
{
	uint64_t port;

	if (json_read_string(obj, "node", name_valid, loc->node, sizeof loc->node, err) < 0 ||
	    catalog_entry_from_json(obj, &loc->entry, err) < 0 ||
	    json_read_u64(obj, "port", UINT16_MAX, &port, err) < 0)
		return -EINVAL;
	loc->port = (uint16_t)port;
	return json_read_string(obj, "address", address_valid, loc->address, sizeof loc->address,
				err);
}

int catalog_locations_read(struct json_object *reply, struct catalog_location *ret, size_t max,
			   size_t *ret_n, struct ferry_error *err)
{
	struct json_object *list;
	size_t n;

	if (!json_object_object_get_ex(reply, "held", &list) ||
	    !json_object_is_type(list, json_type_array))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "ferryd's reply has no checkpoint list");
	n = MIN(json_object_array_length(list), max);
	for (size_t i = 0; i < n; i++) {
		int r = parse_location(json_object_array_get_idx(list, i), &ret[i], err);

		if (r < 0)
			return r;
	}
	*ret_n = n;
	return 0;
}

struct json_object *catalog_location_to_json(const char *node, const char *address, uint16_t port,
					     const struct catalog_entry *entry)
{
	struct json_object *obj = json_object_new_object();

	json_add_string(obj, "node", node);
	json_add_string(obj, "address", address);
	json_add_int(obj, "port", port);
	catalog_entry_to_json(entry, obj);
	return obj;
}
