/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migrations that do not converge, because the guest dirties memory faster than it is sent.
 *
 * With migration_convergence=pause, the guest is paused while the rest is sent, and libvirt resumes
 * it wherever the migration ends. But a pause just after that end would look like the user's, and
 * last for ever. So the migration record says beforehand that the pause is Ferry's.
 */
#pragma once

#include "lib/vm/resource/vm.h"

struct migration_worker;

/* Call this before each attempt. It sets the first downtime limit (struct precopy_limit). */
void migration_converge_begin(struct migration_worker *worker);

/*
 * Call this for each progress report of the pre-copy. It raises the downtime limit, logs
 * throttling, and pauses the guest when that is due. Returns 0, or -ETIMEDOUT with figures and
 * hints in ERR.
 */
int migration_converge(struct migration_worker *worker, const struct virt_progress *progress,
		       struct ferry_error *err);

/*
 * For the monitor: end a pre-copy whose worker and agent were killed, and resume the guest if the
 * worker had paused it. Returns 0 with VM up to date, -EBUSY while a worker is running, or another
 * -errno.
 */
int migration_recover_precopy(struct vm_ctx *vm, struct ferry_error *err);
