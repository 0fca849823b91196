/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Connect by TCP to PORT of ADDRESS, a name or a number, within MS and before DEADLINE. The socket
 * is blocking afterwards. */
int connect_to(const char *address, const char *port, int64_t ms, struct ferry_deadline deadline,
	       int *ret_fd, struct ferry_error *err);
