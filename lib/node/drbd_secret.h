/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shared secret by which the nodes of a DRBD resource authenticate each other. Without one,
 * whoever takes the peer's address can read and write the disk. DRBD checks it when it connects, so
 * a resource that is in use can get one without a stop. Source: shared-secret in drbd.conf(5).
 *
 * These are operations on a node (call.h). Each takes "resource", and can be repeated.
 */
#pragma once

#include "lib/node/call.h"

#define DRBD_SECRET_ALGORITHM "sha256"

/*
 * Replies with nothing if the resource is not configured here. Otherwise with "hosts", their
 * number; "secret", which is "" if the files have none, "foreign" if Ferry has not made it, and
 * else its SHA-256; and "stale", which is true if the kernel lacks the secret of the files.
 */
extern const struct node_op drbd_secret_op_inspect;

/*
 * Takes "secret", a nonce, and writes it to the resource's file, which only root can then read. If
 * it is "", the file's secret is deleted.
 */
extern const struct node_op drbd_secret_op_write;

/* Give the kernel the secret of the files, if it lacks that. */
extern const struct node_op drbd_secret_op_apply;
