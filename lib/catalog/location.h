/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The location of a checkpoint, as reported by ferryd and by `ferry-xfer locate --json`. */
#pragma once

#include <json-c/json.h>

#include "lib/catalog/catalog.h"

struct catalog_location {
	char node[NAME_SIZE];
	char address[ADDRESS_SIZE]; /* to fetch from; by default the node name */
	uint16_t port;
	struct catalog_entry entry;
};

/* Parse up to MAX elements of REPLY's array "held". Fails with -EINVAL. */
int catalog_locations_read(struct json_object *reply, struct catalog_location *ret, size_t max,
			   size_t *ret_n, struct ferry_error *err);

/* Create one element of that array. The caller owns it. */
struct json_object *catalog_location_to_json(const char *node, const char *address, uint16_t port,
					     const struct catalog_entry *entry);
