/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The mount table of a process. Source: proc_pid_mountinfo(5). */
#pragma once

#include <glib.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/error.h"

#define MOUNTINFO_SELF "/proc/self/mountinfo"

struct mount_info {
	uint64_t id; /* as in statx(2) */
	dev_t dev; /* has the major number 0 unless the mount is on exactly one block device */
	bool writable; /* according to the mount's options, not the superblock's */
	char *dir, *type, *source; /* octal escapes in DIR and SOURCE are decoded */
};

/* Returns an array of struct mount_info, which the caller releases. Skips malformed lines. */
GPtrArray *mountinfo_parse(const char *text);

/* Read and parse the file PATH. Returns NULL, with EIO in ERR, if it cannot be read. */
GPtrArray *mountinfo_read(const char *path, struct ferry_error *err);
