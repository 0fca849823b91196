/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The local record of the dual-primary window, /run/ferry/drbd/RESOURCE.dual-primary. Like the
 * option itself, it does not survive a reboot.
 */
#pragma once

#include "lib/drbd/dual.h"
#include "lib/util/error.h"

/* Without a record the state is DUAL_CLOSED. An unreadable record is an error. */
int dual_file_read(const char *resource, struct dual_window *ret_w, struct ferry_error *err);

/* DUAL_CLOSED removes the record. */
int dual_file_write(const char *resource, const struct dual_window *w, struct ferry_error *err);
