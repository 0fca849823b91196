/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest's owner record in the CIB: JSON in the meta-attribute "stamp" of the resource template
 * ferry-stamp-UUID. No resource uses the template, and it survives a shutdown of the whole cluster.
 *
 * Like any configuration change, a write aborts a transition in progress. A cluster property would
 * also stall the DC's controller for a second after every change (seen with Pacemaker 2.1.5).
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>
#include <stdbool.h>

#include "lib/owner/record.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Read from the local copy of the CIB. A missing record is not an error; an invalid one is. */
int owner_cib_read(const char *uuid, struct ferry_deadline deadline, bool *ret_found,
		   struct owner_record *ret_owner, struct ferry_error *err);

/*
 * Compare and swap: replace OLD with OWNER, or create the record if OLD is NULL. All nodes apply
 * changes in the same order, so of two writers with the same OLD one fails with -ESTALE.
 */
int owner_cib_replace(const struct owner_record *old, const struct owner_record *owner,
		      struct ferry_deadline deadline, struct ferry_error *err);

/* Remove OWNER if it is still the current record. */
int owner_cib_remove(const struct owner_record *owner, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* Whether NODE's own copy of the CIB has exactly OWNER. False if NODE does not reply. */
bool owner_cib_node_has(const char *node, const struct owner_record *owner,
			struct ferry_deadline deadline);

/* Whether CONFIGURATION, of any copy of the CIB, has a record for UUID. */
bool owner_cib_is_in(const xmlNode *configuration, const char *uuid);

/* Get all records. The caller frees *RET_DOC, which is NULL if there is none. */
int owner_cib_read_all(struct ferry_deadline deadline, xmlDoc **ret_doc, struct ferry_error *err);

/*
 * Returns the valid records that have any of DISKS, or all valid records if DISKS is NULL. NODE,
 * which may be NULL, is any node of a CIB or of the result of owner_cib_read_all(). The caller
 * releases the array of struct owner_record.
 */
GArray *owner_cib_find_by_disks(const xmlNode *node, const char *disks);

/*
 * Returns the ID of the template that has the record of the guest UUID, or NULL. If UUID is "", the
 * guest is found by its name, DOMAIN. The caller frees the ID.
 */
char *owner_cib_find(const xmlNode *configuration, const char *domain, const char *uuid);
