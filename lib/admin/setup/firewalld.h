/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opening Ferry's ports in firewalld, in the zones that admit corosync. firewalld is never
 * reloaded, because that would drop runtime rules on which the cluster may depend.
 * Functions return 0 or -errno. Source: firewall-cmd(1).
 */
#pragma once

#include <glib.h>
#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define FIREWALLD_LOCAL_DIR "/etc/firewalld/services"

struct firewalld_plan {
	GPtrArray *zones; /* the names of those in which the ports are to be opened */
	GPtrArray *closed; /* of the active zones that will still refuse them */
	char **ports; /* of the service "ferry", such as "7788-7899/tcp" */
};

void firewalld_plan_clear(struct firewalld_plan *plan);

/* Ask the running firewalld. The caller clears *RET_PLAN, also after a failure. */
int firewalld_make_plan(struct ferry_deadline deadline, struct firewalld_plan *ret_plan,
			struct ferry_error *err);

/* Change the runtime and the permanent configuration. It can be repeated. */
int firewalld_apply_plan(const struct firewalld_plan *plan, struct ferry_deadline deadline,
			 struct ferry_error *err);

/*
 * Copy Ferry's services to FIREWALLD_LOCAL_DIR, where they outlive the package: firewalld rejects a
 * zone that names an unknown service. No file is replaced. Returns how many were missing there.
 */
int firewalld_keep_services(bool dry_run, struct ferry_error *err);
