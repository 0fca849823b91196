/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the target of a migration, a conversion or an adoption for the ferry command: asks the
 * node for its facts (facts.c), and applies rules.c. The agent's own check, just before it
 * migrates, is in lib/vm/migration/check.c.
 */
#include "lib/admin/preflight/check_target.h"

#include "lib/admin/preflight/facts.h"
#include "lib/util/cleanup.h"

int preflight_collect(const char *node, const struct preflight *preflight,
		      struct ferry_deadline deadline, struct json_object **ret_facts,
		      struct ferry_error *err)
{
	json_auto struct json_object *args = preflight_request(preflight);

	return node_call(node, &preflight_op_facts, args, deadline, ret_facts, err);
}

int preflight_require(const char *node, const struct preflight *preflight,
		      struct ferry_deadline deadline, struct json_object **ret_facts,
		      struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	json_auto struct json_object *facts = NULL;
	int r = preflight_collect(node, preflight, deadline, &facts, err);

	if (r < 0)
		return r;
	preflight_judge(preflight, facts, node, &findings);
	r = findings_report(&findings, err);
	if (r < 0 && node)
		error_context(err, "%s", node);
	if (r == 0 && ret_facts)
		*ret_facts = take_ptr(facts);
	return r;
}

int preflight_require_connection(const char *node, const char *peer, char *const *params,
				 struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct preflight preflight = { RULE_CONNECTION, .params = params, .peer = peer };

	return preflight_require(node, &preflight, deadline, NULL, err);
}
