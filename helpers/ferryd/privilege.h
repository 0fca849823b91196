/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The privileges that ferryd and its sessions give up. doc/transfer.md lists those that they keep,
 * and why. */
#pragma once

#include <stddef.h>

#include "lib/util/error.h"

/* Give up all capabilities, for this process and its children, and all ways to regain them; also
 * supplementary groups, core dumps and the environment. The process keeps root's uid, but only as
 * an owner of files. FILES: how many descriptors it may have open. */
int privilege_drop(size_t files, struct ferry_error *err);

/* Close all inherited descriptors but standard input, output and error and two more (-1: none): a
 * session must not have ferryd's, nor ferryd those of whoever started it. */
void privilege_close_files(int keep, int keep_too);
