/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passing a running guest to and from Pacemaker. Functions return 0 or -errno. */
#pragma once

#include "lib/resources/plan.h"
#include "lib/util/deadline.h"

/* The live CIB's <configuration>. The caller frees *RET_DOC. */
int resources_read_configuration(struct ferry_deadline deadline, xmlDoc **ret_doc,
				 struct ferry_error *err);

/* Wait, for at most ten minutes, until Pacemaker has acted on all changes so far. */
int resources_await_idle(struct ferry_deadline deadline, struct ferry_error *err);

/* Make Pacemaker forget the resource's history, or ONLY_FAILURES, and probe it again. */
int resources_refresh(const char *id, bool only_failures, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Wait until Pacemaker has probed the new single-primary resources of the guest ID, and has this
 * node's promotion score. If they were managed any earlier, it could demote the disk.
 */
int resources_await_probes(const char *id, struct ferry_deadline deadline, struct ferry_error *err);

/* Put the guest's resources into maintenance, and wait until no action or monitor runs. */
int resources_unmanage(const struct removal *resources, struct ferry_deadline deadline,
		       struct ferry_error *err);

/* Delete their meta-attributes maintenance and is-managed in one transaction; wait as above. */
int resources_manage(const struct removal *resources, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* Whether the primitive ID in CIB, a <configuration>, lacks is-managed=false. */
bool resources_is_managed(const xmlNode *cib, const char *id);

/* Set target-role=Stopped. Does not wait. */
int resources_disable(const char *id, struct ferry_deadline deadline, struct ferry_error *err);
