/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changing a guest's XML. The caller holds its lock. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/definition/guest.h"

/*
 * Check TEXT as the new XML of GUEST, on all of its nodes. *RET_XML is what to install: TEXT, with
 * an address for each new interface. The caller frees it in any case.
 */
int edit_check(const struct admin_guest *guest, const char *text, char **ret_xml,
	       struct ferry_error *err);

/* Only check that each of the guest's nodes could start XML. */
int edit_check_nodes(const struct admin_guest *guest, const char *xml, struct ferry_error *err);

/*
 * Install XML, and apply what libvirt can to the running guest. The caller releases *RET_RESULT,
 * which has the arrays of texts "applied" and "pending", or neither if the guest is stopped.
 */
int edit_run(const struct admin_guest *guest, const char *xml, struct json_object **ret_result,
	     struct ferry_error *err);

/* Shut GUEST down, and boot it. This also finishes a restart that was interrupted. */
int edit_restart(struct admin_guest *guest, struct ferry_error *err);

/* Apply the difference between "old" and "xml" to the domain "name". Replies as edit_run(). */
extern const struct node_op edit_op_apply;
