/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of checkpoint locations. */
/* Pure: no I/O, no clock. */
#include "lib/catalog/location.h"

#include <errno.h>
#include <glib.h>

#include "lib/util/json_fields.h"

static bool address_valid(const char *address)
{
	return address_kind(address) != ADDRESS_BAD;
}

static const struct json_field location_fields[] = {
	{ "node", JSON_MEMBER(catalog_location, node), .valid = name_valid },
	{ "address", JSON_MEMBER(catalog_location, address), .valid = address_valid },
	{ "port", JSON_MEMBER(catalog_location, port), .max = UINT16_MAX },
	{ 0 },
};

int catalog_locations_read(struct json_object *reply, struct catalog_location *ret, size_t max,
			   size_t *ret_n, struct ferry_error *err)
{
	struct json_object *list = json_object_object_get(reply, "held");
	const size_t n = MIN(json_array_length(list), max);

	if (!json_object_is_type(list, json_type_array))
		return error_fail(err, EINVAL, "ferryd's reply has no checkpoint list");
	for (size_t i = 0; i < n; i++) {
		struct json_object *obj = json_object_array_get_idx(list, i);

		if (json_read_fields(obj, location_fields, &ret[i], err) < 0 ||
		    catalog_entry_from_json(obj, &ret[i].entry, err) < 0)
			return -EINVAL;
	}
	*ret_n = n;
	return 0;
}
