/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's log of a guest, read from its file (domlog.h): no libvirtd is asked. */
#pragma once

#include "lib/domain/domlog.h"

/* Where the log ends now; size 0 if it cannot be read. */
struct domlog_position virt_log_position(const char *domain);
/* domlog_migrated() for what was written since then; false if the log cannot be read. */
bool virt_log_migrated(const char *domain, const struct domlog_position *since);
