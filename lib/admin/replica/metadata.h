/* SPDX-License-Identifier: GPL-2.0-or-later */
/* New DRBD metadata for a backing device. Source: drbdmeta(8). */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * Write empty metadata for the DRBD device MINOR, in the loaded module's format and with SLOTS for
 * peers. PATH is the backing device, or the separate one if the metadata is EXTERNAL. Its content
 * is lost, and it must not be in use. Returns 0 or -errno.
 */
int replica_create_metadata(const char *path, bool external, int minor, int slots,
			    struct ferry_deadline deadline, struct ferry_error *err);
