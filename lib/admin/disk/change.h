/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A change to one disk of a guest, as it is kept in the journal and sent to the nodes. */
#pragma once

#include <libxml/tree.h>

#include "lib/drbd/conf.h"
#include "lib/util/json.h"

#define DISK_BYTES_MAX (UINT64_C(1) << 50)

/* These numbers are stored. */
enum disk_action { DISK_ADD, DISK_GROW, DISK_REMOVE };

/* Where one host has a new volume */
struct disk_place {
	char host[NAME_SIZE]; /* uname -n */
	char vg[NAME_SIZE]; /* "" on a tiebreaker */
	char pool[NAME_SIZE]; /* "" unless it is thin */
};

struct disk_change {
	enum disk_action action;
	char id[NONCE_SIZE]; /* tags the logical volumes that this change may delete */
	char domain[NAME_SIZE], uuid[UUID_SIZE], resource[NAME_SIZE];
	char target[32]; /* vdb */
	unsigned int volume;
	uint64_t bytes; /* as the guest will see the disk */
	uint64_t increase; /* if the size was given so; else 0 */
	bool uneven; /* the replicas may be isolated or have different volumes: no migration */
	bool committed; /* the point of no return has been passed */

	/* Only for DISK_ADD */
	char bus[16];
	unsigned int minor, nplaces;
	struct disk_place places[DRBD_MAX_PEERS + 1];
};

/* The result also has the "command" that finishes CHANGE. The caller releases it. */
struct json_object *disk_change_to_json(const struct disk_change *change);

/* Validates every member. Returns 0 or -EINVAL. */
int disk_change_from_json(struct json_object *obj, struct disk_change *ret_change,
			  struct ferry_error *err);

/* The size of the DRBD device afterwards, which may include the owner record. */
uint64_t disk_change_device_bytes(const struct disk_change *change);

/* The path of the gate, and "VG/NAME" of a new volume. The caller frees them. */
char *disk_change_gate(const struct disk_change *change);
char *disk_change_lv(const struct disk_change *change, const struct disk_place *place);

/* Returns the <disk> to add, which belongs to no document. The caller frees it. */
xmlNode *disk_change_new_element(const struct disk_change *change);

/* Returns the <disk> in DOC that has the gate, or NULL. */
xmlNode *disk_change_find_element(const struct disk_change *change, xmlDoc *doc);

/* Add or remove the disk in XML, unless that is done. The caller frees *RET_XML. */
int disk_change_edit_xml(const struct disk_change *change, const char *xml, char **ret_xml,
			 struct ferry_error *err);

/* Add the new volume to TEXT, a file of DRBD. Returns false if a host has no section there. */
bool disk_change_add_volume(const struct disk_change *change, GString *text);

/* Parse a size such as 512M, 20G or 1T, in powers of 1024. Returns the bytes, or 0. */
uint64_t disk_parse_size(const char *text);
