/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pacemaker's CIB manager and fencer, through libcib and libstonithd. Only ferry-fence links this.
 *
 * Call these functions in a short-lived child (bounded.h): the libraries can block or abort, and
 * Pacemaker 3 has no supported way to free their XML. So the connections and all returned XML last
 * until the process exits. Sources: <crm/cib.h>, <crm/stonith-ng.h>.
 */
#pragma once

#include <libxml/tree.h>

#include "lib/util/error.h"

/* This node's whole CIB. */
int pacemaker_query(const xmlNode **ret_cib, struct ferry_error *err);
/* SECTION of the CIB as NODE has it; fails if NODE does not answer within TIMEOUT_S seconds. */
int pacemaker_query_from(const char *node, const char *section, int timeout_s,
			 const xmlNode **ret_section, struct ferry_error *err);
/* Add DOC's root to SECTION. Atomic within the partition: fails if the ID exists. */
int pacemaker_create(const char *section, xmlDoc *doc, struct ferry_error *err);
/* Remove the element that XPATH selects, if there is one. */
int pacemaker_remove(const char *xpath, struct ferry_error *err);

/* Add FENCE_PENDING (lib/fence/decision.h) to *FLAGS if NODE is being fenced. */
int pacemaker_fencing_status(const char *node, unsigned int *flags, struct ferry_error *err);
/* Request fencing unless NODE was fenced in the last TOLERANCE_S seconds. Does not wait for it. */
int pacemaker_fence(const char *node, const char *action, int tolerance_s, struct ferry_error *err);
