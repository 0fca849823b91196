/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The migrate_to action of ocf:ferry:vm. The work is done by lib/vm/migration/worker.c, and the
 * target is checked in lib/vm/migration/check.c.
 */
#include <errno.h>
#include <string.h>

#include "lib/cluster/history.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/storage/storage.h"

/* The CIB gets a quarter of the action's time, as it is slow during a standby of many guests. */
#define CIB_SHARE 4

int vm_migrate_to(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_min(opts->deadline, deadline_poll_ms(opts->deadline) / CIB_SHARE);
	const bool is_early = storage_has_handoff(opts) && opts->early_handoff;
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct vm_opts effective = *opts;
	int r;

	if (strcmp(target, opts->node) == 0)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "migration target '%s' is this node",
				 target);
	/* A cleanup during an eviction makes Pacemaker try again. */
	if (supervisor_get_eviction(opts->instance) != EVICTION_NONE)
		return error_fail(err, EBUSY,
				  "%s is being stopped, because its last migration has failed",
				  opts->instance);
	/*
	 * An early handoff is safe only if Pacemaker will know that the guest is on the target. An
	 * old migrate_from in the target's history would hide that (doc/design/handoff.md).
	 */
	r = history_leave(opts->instance, target, is_early, deadline, &cause);
	if (r < 0 && is_early) {
		/* A guest that stays held on the target is found there by the next start. */
		log_warning("%s: migrating with handoff=ordered: %s", opts->instance, cause.text);
		effective.early_handoff = false;
	}
	return migration_run(&effective, target, err);
}
