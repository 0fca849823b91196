/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The resources and constraints of a guest, as CIB XML. The files in doc/examples give the reason
 * for each, and tests/virt/configure.t checks that both agree. Source: Pacemaker Explained.
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>
#include <stdint.h>

#define LAYOUT_ID_MAX 96 /* bytes, so that the IDs derived from it are name_valid() */

/* What a gigabit network and a plain disk can be expected to do, in MiB/s */
#define MIGRATION_MIB_S 100
#define CHECKPOINT_MIB_S 50

enum layout_storage {
	LAYOUT_SINGLE_PRIMARY,
	LAYOUT_DUAL_PRIMARY,
	LAYOUT_ACTIVE_PASSIVE,
	LAYOUT_SHARED,
	LAYOUT_CONTAINER_DRBD,
	LAYOUT_CONTAINER_SHARED,
	LAYOUT_COLO,
};

/* All members are borrowed. The arrays end with NULL. */
struct layout {
	enum layout_storage storage;
	const char *id; /* from layout_id() */
	const char *disk_id, *clone_id, *gate_id; /* NULL: derived from ID */
	const char *domain;
	const char *drbd_resource; /* NULL on shared storage */
	uint64_t memory_mib;
	char *const *params; /* all parameters of the guest's agent, as NAME=VALUE */
	char *const *filesystem; /* LAYOUT_CONTAINER_DRBD: the parameters of its Filesystem */
	char *const *banned_nodes;
	char *const *tiebreakers; /* banned nodes that still run the disk; may be NULL */
	unsigned int drbd_nodes; /* including tiebreakers; 0 means two */
	bool has_remote_nodes; /* the cluster has remote or guest nodes, which have no disks */
	bool unmanaged; /* with is-managed=false, until resources_release() */
	bool cold; /* the guest cannot migrate live, although its storage would allow that */
	bool stopped; /* the guest has target-role=Stopped */
	const char *receiver; /* the ID of the cluster's ocf:ferry:receiver clone; NULL: none yet */
};

/* Returns the domain's name, made into a valid resource ID. The caller frees it. */
char *layout_id(const char *domain);

/* The ID of the placeholder in the dual-primary configuration. The caller frees it. */
char *layout_placeholder_id(const char *id);

/* The ID of a container's Filesystem resource. The caller frees it. */
char *layout_filesystem_id(const char *id);

/* Whether the cluster has Pacemaker Remote nodes or guest nodes. */
bool layout_has_remote_nodes(const xmlNode *configuration);

/* The value of NAME in PARAMS, or NULL. */
const char *layout_param(char *const *params, const char *name);

/* Returns a <configuration> with <resources> and <constraints>, which the caller frees. */
xmlDoc *layout_build(const struct layout *layout);
