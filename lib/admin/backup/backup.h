/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry backup. See doc/design/backup.md. */
#pragma once

#include "lib/admin/backup/store.h"
#include "lib/admin/definition/guest.h"

struct backup_opts {
	const char *directory; /* on this node; absolute */
	const char *scratch; /* a directory on the guest's node; NULL: libvirt's for the domain */
	bool incremental, verify;
	unsigned int keep; /* 0: all */
	unsigned int bandwidth_mib; /* MiB/s; 0: unlimited */
	backup_progress_fn progress;
};

/*
 * Back GUEST up, under its lock. The caller frees the path of RET_BACKUP, which is zeroed, in any
 * case. For PRUNED, see backup_prune(). Returns 0 or -errno.
 */
int backup_run(const struct admin_guest *guest, const struct backup_opts *opts,
	       struct backup *ret_backup, GPtrArray *pruned, struct ferry_error *err);
