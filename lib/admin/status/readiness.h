/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether this node could start a guest now. This is part of its report (report.h). */
#pragma once

#include "lib/admin/remote/call.h"
#include "lib/util/deadline.h"
#include "lib/util/json.h"

struct readiness;

/*
 * In a child process, connect to libvirt. If ARGS, the arguments of a report, ask for "readiness",
 * also examine each domain.
 */
struct readiness *readiness_begin(struct json_object *args, struct ferry_deadline deadline);

/*
 * Wait for the child, and free READINESS. Returns 0, or -errno if libvirtd has not answered.
 * If the child has finished, REPLY gets the object "readiness", with a member for each ID that was
 * examined before the deadline. Each member has:
 *
 *   obstacles         an array of the reasons why a start would fail; without details, the first
 *   problems          lesser ones, from problems_to_json(); each message follows the node's name
 *   digest            of the domain XML file, or of a definition's UUID and writable disks; or ""
 *   defined           true if the digest is that of a definition in libvirt
 *   firmware_problem  the error of vm_firmware_check(), or ""
 *   firmware_missing  the path of UEFI variables or TPM state that this node lacks, or ""
 *   firmware_shared   true if such a file is on shared storage
 *
 * With the argument "details", each has those of details_examine() too, and REPLY also gets the
 * object "hypervisor" from details_describe_host().
 */
int readiness_end(struct readiness *readiness, struct json_object *reply, struct ferry_error *err);

/*
 * Check that QEMU starts on this node for "xml", or else for the file "config", or else for the
 * defined domain "name". This finds what no other check foresees, such as too few huge pages or a
 * port that is in use. The trial domain has another name and no storage, and is destroyed before it
 * has run. On Xen, this succeeds without a trial.
 */
extern const struct node_op readiness_op_try_start;
