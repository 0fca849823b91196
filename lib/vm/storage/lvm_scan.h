/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether this node's LVM scans gates and DRBD devices, by the settings that are in force. */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/vm/domain/domxml.h"

struct lvm_scan {
	bool lacks_filter; /* false without LVM, or if it has a list of its devices */
	bool accepts_all; /* the filter has "a|.*|", as LVM's default does */
};

/* Returns 0 or -errno. */
int lvm_scan_read(struct ferry_deadline deadline, struct lvm_scan *ret_scan,
		  struct ferry_error *err);

/* Returns a static hint if LVM scans the guests' disks, and otherwise NULL. */
const char *lvm_scan_hint(const struct lvm_scan *scan);

/*
 * Fails if LVM may find a volume group in DEF's disks on DRBD, or if that is unknown. It is only a
 * warning: a guest may have none, and to refuse its start or move would protect nothing.
 */
int lvm_scan_check(const struct domxml *def, struct ferry_deadline deadline,
		   struct ferry_error *warning);
