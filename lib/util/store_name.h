/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The value of checkpoint_store: an absolute path of a directory, or "volume:RESOURCE/NUMBER", a
 * DRBD volume that is used raw. */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

#define STORE_NAME_SIZE 512
#define STORE_DEFAULT "/var/lib/ferry/checkpoint"
#define STORE_FALLBACK \
	"/run/ferry/checkpoint" /* in the host's RAM: for the memory of a failed move, if no disk \
				   has room for it */

struct store_name {
	bool is_volume;
	char dir[STORE_NAME_SIZE]; /* "" for a volume */
	char resource[NAME_SIZE]; /* "" for a directory */
	int volume; /* -1 for a directory */
};

/* -EINVAL with the cure in ERR (OCF_ERR_CONFIGURED); the caller puts the parameter's name in front.
 */
int store_name_parse(const char *text, struct store_name *ret_name, struct ferry_error *err);
/* The same as a predicate, for what is read from a disk. */
bool store_name_valid(const char *text);
