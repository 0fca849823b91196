/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The node operations (lib/admin/remote/call.h) of ferry repair. Each takes "resource", the name of
 * a DRBD resource, and can be repeated. Sizes are in bytes.
 */
#pragma once

#include "lib/admin/remote/call.h"

/* ops.c */

/*
 * Replies with "events", the lines for drbd_state_feed(). It first waits for at most "wait_ms"
 * until the resource is redundant.
 */
extern const struct node_op repair_op_state;

/*
 * Only reads. "resource" may be "", and so may "config", the path of a domain XML. Replies with:
 *
 *   host         uname -n
 *   xml          the text of "config", if that exists
 *   drbd_major   of the loaded module
 *   path, file   the name and the text of the file that defines the resource, if any does
 *   snapshot     from drbd_files_extract()
 *   common       the text of the common section, or ""
 *   events       as above
 *   stale_peer   the name of a peer that "events" wrongly calls UpToDate, if there is one
 *   split_brain  true if the kernel's log gives that as the reason for StandAlone
 *   histories    by the name of each disconnected peer, drbd_get_history()
 *   volumes      an array of "number", "bytes", "block_size" and any thin "pool" of those attached
 */
extern const struct node_op repair_op_inspect;

/*
 * Replies with "network", the ADDRESS/PREFIX of the interface by which this node replicates, if
 * that is known.
 */
extern const struct node_op repair_op_network;

/*
 * Make the resource's section equal to that in the text "file", and the common section to "common"
 * unless that is "". A section that is missing goes into the file "path". A file that changes is
 * kept as PATH~.
 */
extern const struct node_op repair_op_write;

/* Disconnect from the "peers", an object with their names. */
extern const struct node_op repair_op_disconnect;

/*
 * Apply the files' hosts and network options, and connect. With "discard", the name of a peer, this
 * Secondary instead becomes the victim of a split brain with that one. Two objects have names of
 * peers: towards the "victims", an earlier run's "discard" is withdrawn, and those in "except" are
 * left alone. With any of the latter, the options are not applied.
 */
extern const struct node_op repair_op_connect;

/* Make this Secondary UpToDate, if it is Outdated. It must be disconnected from other replicas. */
extern const struct node_op repair_op_declare_current;

/* Take the resource down, provided that this node is a tiebreaker. */
extern const struct node_op repair_op_stop_tiebreaker;

/* Overwrite this Secondary from the peer "node_id": the marked blocks, or with "full" all. */
extern const struct node_op repair_op_invalidate;

/* On the Primary, begin the resync of the peer "node_id" that DRBD 9 has cancelled. */
extern const struct node_op repair_op_restart_resync;

/*
 * Delete those checkpoints of the guest "name" that belong to the resource and were saved by the
 * node "saved_by". "store" is its checkpoint_store, or "". A volume counts only on its Primary.
 */
extern const struct node_op repair_op_forget;

/* volumes.c */

/*
 * Provide the backing devices that the configuration "snapshot" gives this node, for the good
 * replica's "volumes". Logical volumes that are missing are created, with the tag of "id". A device
 * that exists is written only if "overwrite", a list with commas, names it, or if it is Ferry's own
 * external metadata of a volume whose data is gone; the tag proves that if "id_is_unique". Unless
 * it is among the "new_volumes" (struct side), a device with metadata is left to DRBD.
 * "skipped_volumes" has a bit for each volume to leave alone. With "for_convert", no error advises
 * an option of ferry repair.
 *
 * Without "apply", this only checks, and with "config_only" just the configuration. It then replies
 * with "changes", an array of one line each. Any file "template" must exist. With DRBD's quorum
 * or "for_convert", "diverged" says that a stopped volume has data which the good replica's
 * "history" lacks, and "unreadable" that this is unknown. "all_new" says that every volume gets new
 * metadata.
 */
extern const struct node_op repair_op_volumes;

/*
 * Copy "bytes" at "offset" of the backing device of "volume" to the new file "path", which has the
 * suffix ".part" until all of "size" is there. With 0 bytes, only check that "size" would fit.
 */
extern const struct node_op repair_op_save;
