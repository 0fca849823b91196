/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a running guest's definition as its domain XML file on all nodes. */
#pragma once

#include "lib/admin/status/state.h"
#include "lib/vm/resource/local.h"
#include "lib/vm/virt/virt.h"

/*
 * Replies with the definition of the active domain "name" as "xml" (lib/admin/remote/call.h). It
 * says whether that is "defined" in libvirt, and whether the file "config" has "pending" changes.
 */
extern const struct node_op definition_op_read;

/* Replies with the text of the file "config" as "xml". */
extern const struct node_op definition_op_file;

/*
 * Record that the domain "name", if it is active, corresponds to "xml" as its file "config". With
 * "old", do that only if no change was waiting for a restart while the file had that text.
 */
extern const struct node_op definition_op_origin;

/* Write "xml" to "path", keeping the old file as PATH~. Replies with "changed". */
extern const struct node_op definition_op_write;

/*
 * Write XML to the guest's config on every node that may run it. CHANGED gets the names of the
 * nodes whose file was different. Goes on after a node has failed, and then returns its -errno.
 */
int definition_distribute(const struct view *view, const struct managed_guest *guest,
			  const char *xml, GPtrArray *changed, struct ferry_deadline deadline,
			  struct ferry_error *err);

/*
 * Read the definition of the running GUEST on its node, and distribute it likewise. Without
 * DISCARD, this fails if it would undo changes that wait for a restart.
 */
int definition_save(const struct view *view, const struct managed_guest *guest, bool discard,
		    GPtrArray *changed, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * For a change of the file CONFIG from OLD to XML: remove libvirt's definition if ferry save has
 * copied it to OLD, because it would now pass for an unsaved change. One that has to stay is
 * replaced by XML, unless that is NULL. Returns 0 or -errno.
 */
int definition_drop_saved(const struct local_domain *guest, const char *config, const char *old,
			  const char *xml, struct ferry_error *err);

/*
 * Write "xml" to CONFIG_DIR/"domain".xml. A different file there is set aside. Unless the domain
 * runs here, copies are kept of the files at the paths of its firmware state.
 */
extern const struct node_op definition_op_create;

/*
 * Make the vm agent forget "domain": its file "config", and the state of "instance".
 * If "disk" is given, nothing is done unless the file contains that path.
 */
extern const struct node_op definition_op_release;
