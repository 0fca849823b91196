/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pacemaker's CIB manager and controller, through libcib and libcrmcommon.
 *
 * These libraries can block or abort, and Pacemaker 3 has no supported way to free their XML. So
 * each call loads them in a child process of its own, even after bounded_inline_nested(). Calls are
 * synchronous, and always go to the live cluster: CIB_file, CIB_shadow and CIB_user are ignored.
 *
 * All functions return 0, -ETIMEDOUT at DEADLINE, -EIO if Pacemaker is unreachable or refuses, or
 * another -errno. A write that failed with one of those two may still have been applied.
 * Sources: <crm/cib.h>, <crm/common/ipc_controld.h>.
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>

#include "lib/cluster/cluster.h"

/* The configuration as last written, for when the CIB manager does not answer. */
#define CIB_FILE "/var/lib/pacemaker/cib/cib.xml"

/* Map the libraries into this process, without calling them, so that later calls are quicker. */
void pacemaker_preload(void);

/*
 * Connect now for the next local pacemaker_query() of XPATH, a static string, so that it takes only
 * one round trip. The CIB is not read before that call. Until then, a child process keeps copies of
 * the caller's descriptors, and so of its locks.
 */
void pacemaker_prepare_query(const char *xpath);

/*
 * Get the element that XPATH selects (NULL: the whole CIB) from NODE's copy of the CIB (NULL: the
 * local copy). Several matches are wrapped in <xpath-query>. The caller frees *RET_DOC, which is
 * NULL if nothing matches.
 */
int pacemaker_query(const char *node, const char *xpath, struct ferry_deadline deadline,
		    xmlDoc **ret_doc, struct ferry_error *err);

/* Add the element XML to SECTION. Atomic within the partition: -ESTALE if its ID exists. */
int pacemaker_create(const char *section, const char *xml, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* Merge XML, which is the element SECTION (NULL: <cib>), into it. All is applied, or nothing. */
int pacemaker_merge(const char *section, const char *xml, struct ferry_deadline deadline,
		    struct ferry_error *err);

/* Replace the match of XPATH by XML. Atomic within the partition: -ESTALE if nothing matches. */
int pacemaker_replace(const char *xpath, const char *xml, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Make XML the <configuration> of CIB, which is from pacemaker_query(), and store that. Atomic
 * within the partition: -ESTALE if anything has changed since the query, even the status.
 */
int pacemaker_replace_configuration(xmlDoc *cib, const char *xml, struct ferry_deadline deadline,
				    struct ferry_error *err);

/* Remove all matches of XPATH, if there are any. */
int pacemaker_remove(const char *xpath, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * The same for entries of the operation history. Pacemaker's log shows this as a change by
 * crm_resource: after one by an unknown client, Pacemaker 3 holds a DC election, which writes
 * failures back. Source: cib__client_triggers_refresh().
 */
int pacemaker_remove_history(const char *xpath, struct ferry_deadline deadline,
			     struct ferry_error *err);

/* Set a permanent node attribute. */
int pacemaker_set_node_attribute(const char *node, const char *name, const char *value,
				 struct ferry_deadline deadline, struct ferry_error *err);

/* Whether Pacemaker is known not to run on this node, as opposed to not answering. */
bool pacemaker_is_stopped(void);

/*
 * A string that differs for each start of pacemakerd since the boot, or NULL if that is not seen to
 * run. This loads no library. The caller frees it. Source: /proc/net/unix in proc(5).
 */
char *pacemaker_get_run_id(void);

/* The local node's name in the cluster. */
int pacemaker_local_node(struct ferry_deadline deadline, char ret_node[NAME_SIZE],
			 struct ferry_error *err);

/* The members of this partition: at least one, sorted by name. Does not query quorum. */
int pacemaker_list_members(struct ferry_deadline deadline, struct cluster_membership *ret_members,
			   struct ferry_error *err);

/* Returns 1 if no transition is in progress, 0 if one is, or -errno. Times out without a DC. */
int pacemaker_is_idle(struct ferry_deadline deadline, struct ferry_error *err);
