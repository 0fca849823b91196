/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of the cluster's guests, as Pacemaker sees it and as the nodes report it (report.h).
 * Pacemaker's view comes from crm_mon, because deriving it from the CIB needs the scheduler. A node
 * or daemon that does not answer is listed as a problem, and the other answers are used.
 */
#pragma once

#include "lib/admin/cib/inventory.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/remote/call.h"
#include "lib/admin/status/problem.h"
#include "lib/util/cleanup.h"
#include "lib/util/for_each.h"
#include "lib/util/ids.h"

#define VIEW_ALONE_GUIDE "\"One node starts without its peer\" in doc/howto/recover.md"

struct view_node {
	const char *name; /* name_valid() */
	bool online; /* in Pacemaker; true if that is unknown */
	const xmlNode *status; /* its <node> in crm_mon's output, or NULL */
	struct json_object *report; /* NULL if it was not asked, or has not answered */
	bool silent; /* it was asked, and has not answered */
};

struct view {
	xmlDoc *cib; /* without Pacemaker, the copy on disk */
	const xmlNode *configuration;
	xmlDoc *mon; /* crm_mon's output, or NULL */
	GHashTable *instances; /* by resource ID, an array of its <resource> elements in MON */
	char self[NAME_SIZE]; /* the local node */
	GPtrArray *guests; /* struct managed_guest */
	const struct managed_guest *guest; /* the only one, if view_load() was given a GUEST */
	GArray *nodes; /* struct view_node; only cluster nodes */
	GPtrArray *problems; /* struct problem, about nodes and daemons */
	bool has_readiness; /* VIEW_READINESS */
};

enum view_flags {
	VIEW_LOG = 1 << 0, /* reports have all trace events */
	VIEW_VIRTUALDOMAIN = 1 << 1, /* GUEST may be a VirtualDomain resource */
	VIEW_LIVE = 1 << 2, /* fail unless Pacemaker answers */
	VIEW_READINESS = 1 << 3, /* reports say whether the node could start each guest */
	VIEW_NO_REPORTS = 1 << 4, /* ask only Pacemaker */
	VIEW_BY_NAME = 1 << 5, /* GUEST is not a resource ID */
	VIEW_DETAILS = 1 << 6, /* with VIEW_READINESS: reports have what details.h describes */
};

/*
 * Load all of Ferry's guests, or only GUEST: a resource ID, or the name of a domain or container.
 * Returns 0, -ENOENT for an unknown guest, or -errno. The caller clears VIEW in any case.
 * After -ENOENT, VIEW still has the configuration and the nodes.
 */
int view_load(struct view *view, const char *guest, unsigned int flags,
	      struct ferry_deadline deadline, struct ferry_error *err);

/* Read Pacemaker's copy of the CIB on disk, which the caller frees. Returns 0 or -errno. */
int view_read_saved_cib(xmlDoc **ret_doc);

void view_clear(struct view *view);
#define view_auto ferry_cleanup(view_clear)

#define VIEW_NODE(view, i) (&g_array_index((view)->nodes, struct view_node, i))
#define view_for_each_node(node, view) \
	indexed_for_each(struct view_node, node, (view)->nodes->len, VIEW_NODE(view, node##_index))

/* Returns NODE's report on GUEST (report.h), owned by the view; or NULL. NODE may be NULL. */
static inline struct json_object *view_report(const struct view_node *node,
					      const struct managed_guest *guest)
{
	if (!node)
		return NULL;
	return json_object_object_get(json_object_object_get(node->report, "guests"), guest->id);
}

/* Returns the node NAME, owned by VIEW, or NULL if the cluster has no such node. */
const struct view_node *view_find_node(const struct view *view, const char *name);

/* Likewise, with an error that lists the nodes. */
const struct view_node *view_require_node(const struct view *view, const char *name,
					  struct ferry_error *err);

/*
 * Returns the guest that view_load() would take for WANTED, owned by VIEW; or NULL with an error.
 */
const struct managed_guest *view_require_guest(const struct view *view, const char *wanted,
					       unsigned int flags, struct ferry_error *err);

/* Whether crm_mon shows the flag NAME, such as "standby", for NODE, which may be NULL. */
bool view_node_is(const struct view_node *node, const char *name);

/* Whether an instance of CLONE, an element of the configuration, runs on NODE or ought to. */
bool view_clone_belongs_on(const struct view *view, const xmlNode *clone, const char *node);

/* node_call() for a node of the cluster, which may be the local one. Releases ARGS. */
int view_call(const struct view *view, const char *node, const struct node_op *op,
	      struct json_object *args, struct ferry_deadline deadline,
	      struct json_object **ret_reply, struct ferry_error *err);

/* job_list(), with the journals of this node and of those that have reported. */
GArray *view_list_jobs(const struct view *view);

/*
 * The state of a job in the view's configuration. Its node is asked, if that has answered so far.
 */
enum job_state view_job_state(const struct view *view, const struct job_entry *entry,
			      struct ferry_deadline deadline);

/* Returns the location constraint ID, or NULL. */
const xmlNode *view_find_location(const struct view *view, const char *id);

/* Returns the <expression> of the guest's constraint with OVERLAY_BAN_PREFIX, or NULL. */
const xmlNode *view_overlay_note(const struct view *view, const struct managed_guest *guest);
