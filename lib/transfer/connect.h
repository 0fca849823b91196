/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Outgoing TCP connections, from a privileged port if possible. */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * Connect to PORT at ADDRESS (a host name or numeric), allowing TIMEOUT_MS for each resolved
 * address. Returns a blocking socket in *ret_fd. Fails with -ENXIO if ADDRESS does not resolve.
 */
int connect_to(const char *address, const char *port, int64_t timeout_ms,
	       struct ferry_deadline deadline, int *ret_fd, struct ferry_error *err);
