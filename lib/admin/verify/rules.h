/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules of ferry verify, which judge the whole cluster. */
#pragma once

#include "lib/admin/status/state.h"
#include "lib/admin/verify/finding.h"

/* What is known about the cluster. A member that is missing has been reported as no-answer. */
struct verify_facts {
	const struct view *view; /* of all guests, with VIEW_DETAILS */
	const struct guest_state *states; /* one for each of its guests */
	struct json_object *surveys; /* by node, the reply of survey_op */
	struct json_object
		*placements; /* by the node that is lost, the result of failover_predict() */
	const char *votes; /* the output of corosync-quorumtool -s, or NULL */
	bool has_jobs; /* some command is unfinished, and may own volumes that the CIB lacks */
};

/* Append to FINDINGS, which is from verify_findings_new(). */
void verify_judge(const struct verify_facts *facts, GPtrArray *findings);
