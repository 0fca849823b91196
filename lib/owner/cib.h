/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest's stamp in the cluster's configuration: a resource template of its own, ferry-stamp-UUID,
 * whose meta attribute "stamp" is the stamp as JSON. No resource is made from it, so Pacemaker does
 * not read it; and it survives a shutdown of the whole cluster. Like any change of the
 * configuration, a write makes Pacemaker replan a transition in progress, but it does no more than
 * that. A cluster property would do as well, but after every change of one the DC's controller
 * stalls for a second (seen with Pacemaker 2.1.5). Accessed through Pacemaker's cibadmin(8).
 */
#pragma once

#include <stdbool.h>

#include "lib/owner/record.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Read from this node's copy of the CIB. *ret_there false: there is no entry. An entry that is no
 * valid stamp is an error. */
int owner_cib_read(const char *uuid, struct ferry_deadline deadline, bool *ret_there,
		   struct owner_record *ret_owner, struct ferry_error *err);

/* Replace OLD with OWNER (OLD NULL: create an entry that must not exist yet). All nodes apply
 * changes in the same order, so of two that replace the same OLD only one succeeds. -ESTALE:
 * another node was faster. */
int owner_cib_replace(const struct owner_record *old, const struct owner_record *owner,
		      struct ferry_deadline deadline, struct ferry_error *err);

/* Remove OWNER if it is still there. */
int owner_cib_remove(const struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* True if NODE's own copy of the CIB has exactly OWNER; false also if NODE does not answer. */
bool owner_cib_node_has(const char *node, const struct owner_record *owner,
			struct ferry_deadline deadline);
