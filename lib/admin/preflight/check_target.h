/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checking a node before a guest is migrated to it, converted or adopted. The checks are listed in
 * rules.h. NODE is NULL for this node. Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/preflight/rules.h"
#include "lib/util/deadline.h"

/* Get NODE's facts for preflight_judge(). Fails as node_call() does. Release *RET_FACTS. */
int preflight_collect(const char *node, const struct preflight *preflight,
		      struct ferry_deadline deadline, struct json_object **ret_facts,
		      struct ferry_error *err);

/*
 * Collect and judge the facts, log the warnings, and fail if there is an error. Messages about
 * another node begin with its name. The caller releases *RET_FACTS; RET_FACTS may be NULL.
 */
int preflight_require(const char *node, const struct preflight *preflight,
		      struct ferry_deadline deadline, struct json_object **ret_facts,
		      struct ferry_error *err);

/* Fail unless NODE reaches libvirt on PEER, as an agent with PARAMS would. */
int preflight_require_connection(const char *node, const char *peer, char *const *params,
				 struct ferry_deadline deadline, struct ferry_error *err);
