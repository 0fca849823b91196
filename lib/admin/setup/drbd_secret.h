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

/* The two options that it takes, and their names, in DRBD's files and in these operations. */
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
 * Takes each option, and unless it is "", adds it to the resource's file, which only root can then
 * read. -EEXIST if it has another value. With "withdraw", deletes it if it has this value.
 */
extern const struct node_op drbd_secret_op_write;

/* Give the kernel the secret of the files, if it lacks that. */
extern const struct node_op drbd_secret_op_apply;
