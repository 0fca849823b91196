/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which nodes have a checkpoint, as ferryd answers and ferry-xfer prints it ("held" in
 * lib/catalog/ipc.h). */
#pragma once

#include <json-c/json.h>

#include "lib/catalog/catalog.h"

struct catalog_location {
	char node[NAME_SIZE], address[ADDRESS_SIZE]; /* address: to fetch the checkpoint from; by
							default the node's name */
	uint16_t port;
	struct catalog_entry entry;
};

/* Read the first MAX entries of the answer's list "held". */
int catalog_locations_read(struct json_object *answer, struct catalog_location *ret, size_t max,
			   size_t *ret_n, struct ferry_error *err);
