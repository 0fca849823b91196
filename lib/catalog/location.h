/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The location of a checkpoint, as reported by ferryd and by `ferry-xfer locate --json`. */
#pragma once

#include <json-c/json.h>

#include "lib/catalog/catalog.h"

struct catalog_location {
	char node[NAME_SIZE];
	char address[ADDRESS_SIZE]; /* to fetch from; by default the node name */
	unsigned int port;
	struct catalog_entry entry;
};

/* Parse up to MAX elements of REPLY's array "held". Fails with -EINVAL. */
int catalog_locations_read(struct json_object *reply, struct catalog_location *ret, size_t max,
			   size_t *ret_n, struct ferry_error *err);
