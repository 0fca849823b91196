/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dropping privileges. doc/design/transfer.md lists those that remain, and why. */
#pragma once

#include <stddef.h>

#include "lib/util/error.h"

/*
 * Irrevocably drop all capabilities and supplementary groups, disable core dumps, reset the
 * environment, and limit open descriptors to MAX_FDS. The uid stays root, for file ownership only.
 */
int privilege_drop(size_t max_fds, struct ferry_error *err);

/*
 * Close all descriptors except stdin, stdout, stderr, KEEP1 and KEEP2 (-1: none). Neither ferryd
 * nor a session may keep those of its parent.
 */
void privilege_close_files(int keep1, int keep2);
