/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks this node's ferryd through ferry-xfer(8), for the actions of a guest: so ferry-vm, whose
 * monitor runs every few seconds, does not load the libraries for it. -ENOTCONN if ferry-xfer
 * fails, as when no ferryd answers. See ferryd_locate() and ferryd_expire() in lib/catalog/ipc.h.
 */
#pragma once

#include "lib/catalog/location.h"
#include "lib/util/deadline.h"

int ferryd_run_locate(const char *domain, struct ferry_deadline deadline,
		      struct catalog_location *ret, size_t max, size_t *ret_n,
		      struct ferry_error *err);
int ferryd_run_expire(const char *domain, uint64_t epoch, struct ferry_deadline deadline,
		      struct ferry_error *err);
