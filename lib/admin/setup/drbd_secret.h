/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shared secret by which the nodes of a DRBD resource authenticate each other. Without one,
 * whoever takes the peer's address can read and write the disk. DRBD checks it when it connects, so
 * a resource that is in use can get one without a stop. Source: shared-secret in drbd.conf(5).
 *
 * These are operations on a node (call.h). Each takes "resource", and can be repeated.
 */
#pragma once

#include "lib/admin/remote/call.h"

#define DRBD_SECRET_ALGORITHM "sha256"

/* The two options that authentication needs. The operations use DRBD's names for them. */
enum drbd_secret_option { DRBD_SECRET_TEXT, DRBD_SECRET_HMAC, DRBD_SECRET_OPTIONS };
extern const char *const drbd_secret_keys[DRBD_SECRET_OPTIONS];

/* Whether VALUE needs no escapes in DRBD's files. */
bool drbd_secret_can_write(const char *value);

/*
 * Replies with nothing if the resource is not configured here. Otherwise with "hosts", their
 * number; each option, which is "" if the files lack it; and "stale", which is true if the kernel
 * lacks the secret of the files.
 */
extern const struct node_op drbd_secret_op_inspect;

/*
 * Add each option that is given and not "" to the resource's file, and make the file readable only
 * by root. Returns -EEXIST if an option has another value already. With "withdraw", delete the
 * options that have the given values instead.
 */
extern const struct node_op drbd_secret_op_write;

/* Give the kernel the secret of the files, if it lacks that. */
extern const struct node_op drbd_secret_op_apply;
