/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The resume policy in /run/ferry/resume/DOMAIN. Like the domain, it does not survive a reboot. */
#pragma once

#include "lib/vm/guest/resume_policy.h"

/* Yields a zeroed policy if the file is missing or, with a warning, unreadable. */
void resume_policy_read(const char *domain, struct resume_policy *ret_policy);

int resume_policy_write(const char *domain, const struct resume_policy *policy,
			struct ferry_error *err);

/*
 * Take the lock that is held while a checkpoint replaces DOMAIN, without waiting. Returns a
 * descriptor to be closed to release it, or -errno.
 */
int restore_lock(const char *domain);

bool restore_is_locked(const char *domain);
