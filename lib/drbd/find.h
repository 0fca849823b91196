/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lookups in the output of drbdsetup and in the kernel log. */
#pragma once

#include <stddef.h>

/*
 * Find the resource that owns MINOR in EVENTS, the output of `drbdsetup events2 --now` for all
 * resources (see events.h). Returns 0, -ENOENT or -ENAMETOOLONG.
 */
int drbd_find_minor(const char *events, int minor, char *ret_resource, size_t size);

enum drbd_attempt {
	DRBD_ATTEMPT_UNKNOWN, /* no longer in the log */
	DRBD_ATTEMPT_NO_ADDRESS, /* failed because the local address was missing */
	DRBD_ATTEMPT_OTHER, /* anything else, such as a split brain or a disconnect */
};

/*
 * Outcome of RESOURCE's last connection attempt, which DRBD 8.4 reports only in the kernel LOG.
 * Source: drbd_try_connect() and prepare_listen_socket() in Linux's drbd_receiver.c.
 */
enum drbd_attempt drbd_find_attempt(const char *log, const char *resource);
