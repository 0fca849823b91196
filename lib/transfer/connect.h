/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef FERRY_TRANSFER_CONNECT_H
#define FERRY_TRANSFER_CONNECT_H

#include "lib/base/deadline.h"
#include "lib/base/error.h"

/* Connect by TCP to PORT of ADDRESS, a name or a number, within MS and before D. The socket is
 * blocking afterwards. */
int connect_to(const char *address, const char *port, int64_t ms, struct ferry_deadline d,
	       int *ret_fd, struct ferry_error *e);

#endif
