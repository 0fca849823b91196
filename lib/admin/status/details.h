/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a node adds to its readiness (readiness.h) for ferry verify. All of it may block. */
#pragma once

#include "lib/admin/status/problem.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/virt.h"

/* What has been read about a guest. All members are borrowed. */
struct guest_definition {
	struct json_object *request; /* from the arguments of report_op */
	struct virt_dom *dom; /* NULL if libvirt has no such domain */
	const char *xml; /* from which this node would start it */
	struct domxml *def;
	const char *live_xml; /* NULL unless it is active here */
	struct domxml *live;
};

/*
 * Append to PROBLEMS, with messages that follow the node's name, and add these members to RESULT:
 *
 *   memory      that the guest may use, in MiB
 *   huge_pages  true if that consists of huge pages
 *   host_cpu    true if it sees the CPU of its host
 *   on_drbd     true if one of its disks is a DRBD device
 *   store_free  the MiB that are free for its checkpoints, if those go to a directory
 *
 * SERVERS is for reach_check().
 */
void details_examine(struct virt_conn *conn, struct json_object *servers,
		     const struct guest_definition *guest, struct json_object *result,
		     GPtrArray *problems);

/* The part of that which ferry status shows too: how the running domain differs from its XML. */
int details_compare(const struct guest_definition *guest, GPtrArray *problems,
		    struct ferry_error *err);

/* Add the host's "cpu", and "versions" with a text for each component. Returns 0 or -errno. */
int details_describe_host(struct virt_conn *conn, struct json_object *result,
			  struct ferry_error *err);

/* The free space of the absolute path DIR, or of the file system in which it would be created. */
uint64_t details_free_mib(const char *dir);
