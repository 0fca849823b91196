/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest for the commands that look after it: ferry disk, edit, restart, backup and restore. These
 * run on any node. Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/status/state.h"
#include "lib/vm/domain/domxml.h"

/* The constant strings belong to VIEW. */
struct admin_guest {
	struct view view;
	struct guest_state state;
	const char *id; /* of its resource */
	const char *config; /* the path of its XML */
	const char *resource; /* the DRBD resource of its gate, or "" */
	const char *home; /* the node that runs it, or else its Primary, or else any of its nodes */
	char *xml; /* the text of CONFIG on HOME */
	struct domxml *def;
	struct ferry_deadline deadline;
};

/* Load the ocf:ferry:vm NAME into GUEST, which is zeroed or loaded. -ENOENT if there is none. */
int admin_guest_load(struct admin_guest *guest, const char *name, struct ferry_deadline deadline,
		     struct ferry_error *err);
int admin_guest_reload(struct admin_guest *guest, struct ferry_error *err);

void admin_guest_clear(struct admin_guest *guest);
#define admin_guest_auto ferry_cleanup(admin_guest_clear)

/* Take the guest's LOCK, and load it again, because another job may just have ended. */
int admin_guest_lock(struct admin_guest *guest, struct job_lock *lock, enum job_kind kind,
		     bool dry_run, struct ferry_error *err);

/* Fail while it is starting, stopping or migrating, or if its state is unknown. */
int admin_guest_require_steady(const struct admin_guest *guest, struct ferry_error *err);

/* Fail unless it is behind a gate. */
int admin_guest_require_gate(const struct admin_guest *guest, struct ferry_error *err);

/* Fail if its latest data may be in an overlay, and not on DRBD. */
int admin_guest_require_no_overlay(const struct admin_guest *guest, struct ferry_error *err);

/* Fail unless every node that may run it has answered. */
int admin_guest_require_nodes(const struct admin_guest *guest, struct ferry_error *err);

/* view_call(), with "name", "config" and "resource" added to ARGS, which may be NULL. */
int admin_guest_call(const struct admin_guest *guest, const char *node, const struct node_op *op,
		     struct json_object *args, struct json_object **ret_reply,
		     struct ferry_error *err);

/*
 * Write XML to its file on all nodes, and on HOME last. After an error, the nodes that can be
 * reached get GUEST->xml back. The change waits for a restart, unless it IS_APPLIED already.
 */
int admin_guest_install(const struct admin_guest *guest, const char *xml, bool is_applied,
			struct ferry_error *err);

/*
 * Have Pacemaker stop it without a checkpoint, and keep it stopped until admin_guest_release(). Its
 * own target-role stays as it is. Both wait for the cluster, and load GUEST again. COMMAND is for
 * resources_held_by().
 */
int admin_guest_stop(struct admin_guest *guest, const char *command, struct ferry_error *err);
int admin_guest_release(struct admin_guest *guest, struct ferry_error *err);
