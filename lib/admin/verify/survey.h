/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The node operation of ferry verify. It finds what is too slow for ferry status, and only reads.
 */
#pragma once

#include "lib/admin/remote/call.h"

/* The key in "drbd_files" for the common section, which is not a valid name of a resource */
#define SURVEY_COMMON "(common)"

/*
 * Takes these arguments:
 *
 *   agents     an array of the types of Ferry's agents that the cluster uses
 *   containers an array of objects with "id" and "params", an array of NAME=VALUE
 *   drbd       an object with a member for each DRBD resource in the CIB. It is true if the
 *              resource is at rest on all of its nodes, so that its options can be compared.
 *   disks      an array of objects with a guest's "id" and the "resource" of its ocf:ferry:drbd
 *   fence      an array of the nodes for which a fence device is needed
 *   tiebreaker true if no guest may run on this node, so that only DRBD and corosync matter
 *
 * The reply has the following members. Sizes are in MiB. If one cannot be collected, it is missing,
 * and a problem says why.
 *
 *   problems      an array of objects with "code" (verify_code_name()), "guest", "text", "hint"
 *   versions      an object with a text for each component that is installed
 *   authkey       a digest of corosync's key, or "" if there is none
 *   fences        an object that says for each node in "fence" whether a device here can fence it
 *   memory        "available", "total" (0 if unknown) and "huge_pages" (those that are free)
 *   drbd_files    an object with a digest for each resource in the files, and for SURVEY_COMMON
 *   drbd_changes  an object with the gravest command that "drbdadm adjust" would run, by resource
 *   block_sizes   an object with a text of the volumes' logical block sizes in bytes, by resource
 *   unused        an array of the logical volumes that Ferry has made for DRBD, and nothing uses
 */
extern const struct node_op survey_op;
