/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file of a start's plan, /run/ferry/start/DOMAIN. Like the guest, it does not survive a
 * reboot. */
#pragma once

#include "lib/guest/resume_policy.h"

/* An empty plan if there is no file, or it cannot be read, which logs a warning. */
void start_file_read(const char *domain, struct start_plan *ret_plan);
int start_file_write(const char *domain, const struct start_plan *p, struct ferry_error *e);

/* Lock the guest while a restored one takes its place. Returns a descriptor that holds the lock
 * until it is closed, or -errno. */
int start_lock(const char *domain);
bool start_locked(const char *domain);
