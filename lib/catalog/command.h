/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks this node's ferryd through ferry-xfer(8), for the actions of a guest: so ferry-vm, whose
 * monitor runs every few seconds, does not load the libraries for it. -ENOTCONN if ferry-xfer
 * fails, as when no ferryd answers. See ferryd_who() and ferryd_forget() in lib/catalog/ipc.h.
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/catalog/location.h"

int ferryd_run_who(const char *domain, struct ferry_deadline d, struct ferryd_holder *ret,
		   size_t max, size_t *ret_n, struct ferry_error *e);
int ferryd_run_forget(const char *domain, uint64_t epoch, struct ferry_deadline d,
		      struct ferry_error *e);
