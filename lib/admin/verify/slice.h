/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The node operations of data.h. Both take a DRBD "resource". They fail with -ENOTCONN unless all
 * replicas are connected and UpToDate; with -EBUSY during another verification; and with -EREMOTE
 * if another node must do it.
 *
 * Of more than two nodes, that is the Primary, because two Secondaries differ while a write is
 * under way. Of two, it is a Secondary. A Primary of DRBD 8.4 waits for its writes first, and
 * deadlocks with its fence-peer handler if the link has just failed.
 */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * Replies with "volumes", an array of objects with "number" and "bytes"; and with "min_rate", the
 * bytes per second to which DRBD slows down while the guest uses its disk, or 0 if it does not.
 */
extern const struct node_op slice_op_list;

/*
 * Compare "bytes" of the "volume", from "offset", with each peer. Both are multiples of 512.
 * Replies with "elapsed_ms", the present "volume_bytes", and the "differing_kib" that DRBD has
 * marked in the whole resource.
 */
extern const struct node_op slice_op_verify;
