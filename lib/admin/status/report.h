/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node operations (lib/admin/remote/call.h) that report on guests and cancel a migration. */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * "guests" is an array of objects with "id", "kind" (enum guest_kind), and the parameters "name",
 * "config", "store", "gate" and "drbd", which may be "". "filesystems" is for stores_report(). The
 * reply has "problems", an array of texts, and "guests", an object with a member for each ID. Of
 * its members, only the first is always there:
 *
 *   name        of the domain or container
 *   state       of the local domain: "running", "paused", "held" or "incoming"
 *   migration   see migration_progress_read()
 *   moving      true while ferry migrate runs for it on this node
 *   settling    true while the supervisor of a migration from here is at work
 *   unproved    true if vm_is_unproved()
 *   in_doubt    true if the last migration from here is in doubt
 *   failure     why the last migrate_to here has failed
 *   checkpoint  when the newest local checkpoint was made, in ms since 1970
 *   store_down  true if its checkpoint volume was not read here, or its own directory is missing,
 *               or a Filesystem resource with one of its stores is not mounted here
 *   store_error why one of its stores or checkpoints could not be read
 *   saved_epoch the highest epoch in which a local checkpoint may be resumed
 *   saved_uuid  the UUID in the local checkpoints, or "" if they differ in it
 *   owner_uuid  of the owner record on DRBD, if a checkpoint is here and all replicas are in sync
 *   owner_epoch of that record
 *   drbd        "primary", "verifying", "problem" ("" if redundant), "repair" (enum drbd_repair),
 *               and during a resync "percent"
 *   more_drbd   a message, if a resource in the guest's array of that name is not redundant
 *   colo        "phase" (enum colo_phase), "summary", "problem" and "percent"
 *   off_drbd    a message, if the domain writes to a disk that DRBD does not replicate
 *   events      the latest milestones (timeline.h) or, with the argument "log", trace events
 *
 * The reply also has "time", the node's clock in ms since 1970; and with the argument "readiness",
 * that member (readiness.h), for which each guest needs "has_disks". Without "log", it has
 * "reasons": see exit_reason_list(). For "journals", see job_list_journals().
 */
extern const struct node_op report_op;

/* Have reports say "moving" for the guest ID until the result is closed. It may be -errno. */
int report_announce_move(const char *id);

/* Cancel the outgoing migration of the domain "name". */
extern const struct node_op report_op_cancel;

/*
 * Returns the domain name of the resource ID, which the caller frees, or NULL. It is read from the
 * XML file CONFIG, unless HANGS says that this would block. The fallback is the name that the agent
 * has last seen on this node.
 */
char *report_read_name(const char *id, const char *config, bool hangs);
