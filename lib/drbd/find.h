/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `drbdsetup events2 --now` of all resources: finds the resource that a device belongs to. Source
 * and texts as in drbd_events.h. */
#pragma once

#include <stddef.h>

/* 0 with the name of the resource whose device has MINOR; -ENOENT if none has; -ENAMETOOLONG. */
int drbd_find_minor(const char *events, int minor, char *ret_resource, size_t size);

enum drbd_attempt {
	DRBD_ATTEMPT_UNKNOWN, /* the log no longer has it */
	DRBD_ATTEMPT_NO_ADDRESS, /* given up, because the local address was missing */
	DRBD_ATTEMPT_OTHER, /* anything else, such as a split brain or a disconnect */
};

/* What became of the last "connect" of RESOURCE, by the kernel's LOG; DRBD 8.4 tells that nowhere
 * else. Source: drbd_try_connect() and prepare_listen_socket() in Linux's drbd_receiver.c. */
enum drbd_attempt drbd_find_attempt(const char *log, const char *resource);
