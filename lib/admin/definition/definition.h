/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a running guest's definition as its domain XML file on all nodes. */
#pragma once

#include "lib/admin/status/state.h"
#include "lib/vm/virt/virt.h"

/* The definition of DOM as it would be saved. The caller frees *RET_TEXT. Returns 0 or -errno. */
int definition_read(struct virt_dom *dom, char **ret_text, struct ferry_error *err);

/* Fails unless the domain NAME is active here, and writes to no overlay or other disk off DRBD. */
int definition_check_disks(const char *name, struct ferry_error *err);

/* Replies with the definition of the active domain "name" as "xml" (lib/admin/remote/call.h). */
extern const struct node_op definition_op_read;

/* Write "xml" to "path", keeping the old file as PATH~. Replies with "changed". */
extern const struct node_op definition_op_write;

/*
 * Write XML to the guest's config on every node that may run it. CHANGED gets the names of the
 * nodes whose file was different. Goes on after a node has failed, and then returns its -errno.
 */
int definition_distribute(const struct view *view, const struct managed_guest *guest,
			  const char *xml, GPtrArray *changed, struct ferry_deadline deadline,
			  struct ferry_error *err);

/* The same with the definition of the running guest. */
int definition_save(const struct view *view, const struct managed_guest *guest, GPtrArray *changed,
		    struct ferry_deadline deadline, struct ferry_error *err);
