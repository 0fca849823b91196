/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry verify: would every guest survive the loss of any one node, now? It takes no lock, and
 * changes nothing. See "Verification" in doc/design/operation.md.
 */
#pragma once

#include "lib/admin/verify/finding.h"
#include "lib/util/deadline.h"

/*
 * Examine the cluster, and append to FINDINGS, the most severe first. Unless GUEST is NULL, the
 * findings about other guests are left out. Returns the number of guests that are checked, -ENOENT
 * for an unknown GUEST, or -EIO if Pacemaker does not answer. Any other failure is a finding.
 */
int verify_cluster(const char *guest, GPtrArray *findings, struct ferry_deadline deadline,
		   struct ferry_error *err);
