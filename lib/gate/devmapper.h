/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The device-mapper operations that gates need. Source: libdevmapper.h.
 *
 * Functions return 0 or -errno. The OCF code is OCF_ERR_PERM for users other than root, and
 * OCF_ERR_INSTALLED if the kernel module (-ENODEV) or the library (-ELIBACC) is missing.
 * Not thread-safe.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

/* A table with a single target. */
struct devmapper_table {
	char target[16]; /* such as "error" or "linear"; "" if there is no table */
	char params[128];
	uint64_t sectors;
};

struct devmapper_status {
	bool exists;
	bool suspended;
	bool inactive_table; /* loaded, and activated by the next resume */
	bool multiple_targets; /* LIVE has only the first */
	int open_count;
	unsigned int major, minor;
	char uuid[129];
	struct devmapper_table live;
};

/* A missing device is not an error. */
int devmapper_get_status(const char *name, struct devmapper_status *ret_status,
			 struct ferry_error *err);

/* Get the names of all devices. The caller frees them with g_strfreev(). */
int devmapper_list(char ***ret_names, struct ferry_error *err);

/* These match the dmsetup(8) commands, and return once /dev/mapper reflects the change. */
int devmapper_create(const char *name, const char *uuid, const struct devmapper_table *table,
		     struct ferry_error *err);
int devmapper_load(const char *name, const struct devmapper_table *table, struct ferry_error *err);
int devmapper_clear(const char *name, struct ferry_error *err);
int devmapper_suspend(const char *name, struct ferry_error *err);
int devmapper_resume(const char *name, struct ferry_error *err);
int devmapper_remove(const char *name, struct ferry_error *err);

/* devmapper_suspend() without writing the page cache first, which no signal could interrupt. */
int devmapper_drain(const char *name, struct ferry_error *err);

/*
 * devmapper_resume() for a device that is in /dev/mapper already. It does not wait for udev, whose
 * queue may be long. Like every resume with an inactive table, it first suspends the device, and
 * lets the writes in flight complete.
 */
int devmapper_swap(const char *name, struct ferry_error *err);
