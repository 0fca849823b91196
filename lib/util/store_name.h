/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The value of the checkpoint_store parameter: the absolute path of a directory, or
 * "volume:RESOURCE/NUMBER" for a raw DRBD volume.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

#define STORE_NAME_SIZE 512
#define STORE_DEFAULT "/var/lib/ferry/checkpoint"

/* In RAM. Takes the checkpoint after a failed migration if no disk has enough free space. */
#define STORE_FALLBACK "/run/ferry/checkpoint"

/* In a store, a container's dump has the container's name with this appended. */
#define STORE_CONTAINER_SUFFIX "@container"

struct store_name {
	bool is_volume;
	char dir[STORE_NAME_SIZE]; /* "" for a volume */
	char resource[NAME_SIZE]; /* "" for a directory */
	int volume; /* -1 for a directory */
};

/* Returns 0, or -EINVAL (OCF_ERR_CONFIGURED) with a hint; the caller adds the parameter's name. */
int store_name_parse(const char *text, struct store_name *ret_name, struct ferry_error *err);

bool store_name_valid(const char *text);
