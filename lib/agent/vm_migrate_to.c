/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The migrate_to action of ocf:ferry:vm. */
#include <errno.h>
#include <string.h>

#include "lib/agent/vm.h"
#include "lib/cluster/history.h"
#include "lib/migration/worker.h"
#include "lib/util/ocf.h"

int vm_migrate_to(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	if (strcmp(target, opts->node) == 0)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "migration target '%s' is this node",
				 target);
	history_set(opts->instance, HISTORY_LEAVING);
	return migration_run(opts, target, err);
}
