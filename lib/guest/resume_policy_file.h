/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file of a start's plan, /run/ferry/resume/DOMAIN. Like the guest, it does not survive a
 * reboot. */
#pragma once

#include "lib/guest/resume_policy.h"

/* An empty plan if there is no file, or it cannot be read, which logs a warning. */
void resume_policy_read(const char *domain, struct resume_policy *ret_plan);
int resume_policy_write(const char *domain, const struct resume_policy *p, struct ferry_error *err);

/* Lock the guest while a restored one takes its place. Returns a descriptor that holds the lock
 * until it is closed, or -errno. */
int restore_lock(const char *domain);
bool restore_is_locked(const char *domain);
