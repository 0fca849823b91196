/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guests in a CIB's <configuration>, and the resources that belong to each. Those are found by
 * their colocations, whatever their IDs. Strings are owned by the document, and are "" if a guest
 * has no such part.
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <stdint.h>

/* "crm resource move" names its location constraint with this prefix and the resource's ID. */
#define PIN_PREFIX "cli-prefer-"

enum guest_kind { GUEST_VM, GUEST_CONTAINER, GUEST_COLO, GUEST_VIRTUALDOMAIN };

struct managed_guest {
	const char *id; /* name_valid() */
	enum guest_kind kind;
	const xmlNode *primitive;
	const char *placed; /* what a move must name: ID, its group or clone, or its placeholder */
	const char *placeholder; /* of the dual-primary configuration */
	const char *gate; /* the resource of ocf:ferry:gate */
	const xmlNode *disk; /* the clone of DRBD, or NULL */
	const char *drbd; /* its DRBD resource */
	GPtrArray *disks; /* DISK, and then any further clones of DRBD with which it is colocated */
	GPtrArray *parts; /* the IDs of all its resources, with their groups and clones */
	GPtrArray *banned; /* nodes excluded by constraints, other than "crm resource ban" */
};

/*
 * Returns Ferry's guests and all VirtualDomain resources as struct managed_guest, in the order of
 * the CIB. The caller frees the array.
 */
GPtrArray *inventory_list(const xmlNode *configuration);

/* Whether RESOURCE (may be NULL), or the first primitive in it, has the agent PROVIDER:TYPE. */
bool inventory_has_agent(const xmlNode *resource, const char *provider, const char *type);

/* Returns the ID of the primitive in the clone DISK, by which Pacemaker records its history. */
const char *inventory_disk_id(const xmlNode *disk);

/* Returns the DRBD resource of the clone DISK. */
const char *inventory_drbd(const xmlNode *disk);

/* Whether LIST, an array of resource IDs or node names, contains ID. */
bool id_list_has(GPtrArray *list, const char *id);

bool inventory_is_part(const struct managed_guest *guest, const char *id);

/* Returns the ID of the guest's resource for which KEY begins with ID and NEXT, or NULL. */
const char *inventory_find_part(const struct managed_guest *guest, const char *key,
				const char *next);

bool inventory_may_run(const struct managed_guest *guest, const char *node);

/* Whether the guest may run on NODE or, by the CIB's <status>, may not have left it yet. */
bool inventory_may_have(const struct managed_guest *guest, const char *node);

/* Returns the name of the domain or container if a parameter gives it, and otherwise "". */
const char *inventory_name(const struct managed_guest *guest);

/*
 * Returns the parameters that Pacemaker passes to the guest's agent on NODE, as NAME=VALUE. Rules
 * are not evaluated. The caller frees the array.
 */
GPtrArray *inventory_params(const struct managed_guest *guest, const char *node);

/* Whether Pacemaker moves the guest with migrate_to. */
bool inventory_migrates(const struct managed_guest *guest);

/* Returns an attribute of the guest's operation NAME, or else that in op_defaults, or "". */
const char *inventory_op(const struct managed_guest *guest, const char *name,
			 const char *attribute);

/* Returns the timeout of the guest's operation NAME in seconds, or Pacemaker's default. */
uint64_t inventory_timeout(const struct managed_guest *guest, const char *name);

/*
 * ferry adopt keeps a resource in maintenance by a set of meta-attributes, whose ID is the
 * resource's ID with this suffix.
 */
#define ADOPTION_SUFFIX "-ferry-adopt"

/* Whether an adoption has edited the guest's resource, and has not finished yet. */
bool adoption_is_unfinished(const struct managed_guest *guest);
