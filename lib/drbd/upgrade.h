/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Brings one node's files and metadata of a resource up to what DRBD 9 and Ferry need: that
 * version's syntax and format, explicit node IDs, and slots for more peers. No data is touched. See
 * doc/design/drbd9.md. Functions return 0 or -errno unless noted.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct drbd_upgrade_opts {
	const char *resource;
	bool dry_run;
	struct ferry_deadline deadline;
	void (*announce)(void *arg, const char *resource, const char *change); /* may be NULL */
	void *arg;
};

/*
 * Upgrade the resource on this node; DRBD 9 must be loaded. After an interruption, call this again.
 * Returns -ENXIO if the resource is not configured for this host, and -EBUSY if it needs the
 * upgrade but is up.
 */
int drbd_upgrade(const struct drbd_upgrade_opts *opts, struct ferry_error *err);

/*
 * Returns a descriptor that prevents an upgrade of RESOURCE until it is closed, or -errno. An
 * unfinished upgrade gives -EBUSY.
 */
int drbd_upgrade_exclude(const char *resource, struct ferry_deadline deadline,
			 struct ferry_error *err);

/* After a failure to bring RESOURCE up: replace ERR if the cause is that it needs the upgrade. */
void drbd_upgrade_explain(const char *resource, struct ferry_deadline deadline,
			  struct ferry_error *err);
