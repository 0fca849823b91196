/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logical volumes. Those that Ferry creates are tagged with an ID, which is nonce_valid(), so that
 * no others are ever deleted. LV is "VG/NAME". Functions return 0 or -errno. Source: lvm(8).
 */
#pragma once

#include <glib.h>
#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define LVM_UUID_SIZE 39 /* with its hyphens and a NUL */

/*
 * Run PROGRAM, such as lvs. Each row has the FIELDS separated by spaces, with sizes in bytes. The
 * caller frees *RET_ROWS.
 */
int lvm_report(const char *program, const char *fields, const char *selection,
	       struct ferry_deadline deadline, char ***ret_rows, struct ferry_error *err);

struct lvm_group {
	char name[NAME_SIZE];
	uint64_t free_bytes, extent_bytes; /* the latter is never 0 */
};

/*
 * Look up the volume group WANTED, or with "" the only one. Returns 1 if it is found, or -errno.
 * Otherwise returns 0, and NAMES (may be NULL) has got " NAME" for each group that exists.
 */
int lvm_find_group(const char *wanted, struct ferry_deadline deadline, struct lvm_group *ret_group,
		   GString *names, struct ferry_error *err);

/*
 * Get the bytes that are free in the thin pool VG/POOL. Returns -ENOENT if there is none, and
 * -EINVAL if the unwritten or discarded parts of its volumes need not read as zeros.
 */
int lvm_check_pool(const char *vg, const char *pool, struct ferry_deadline deadline,
		   uint64_t *ret_free, struct ferry_error *err);

struct lvm_volume {
	char vg[NAME_SIZE], lv[2 * NAME_SIZE];
	char pool[NAME_SIZE]; /* "" unless it is thin */
	uint64_t bytes;
	bool is_ours; /* Ferry has created it */
	bool has_snapshots; /* thick ones, which cannot outlast it */
};

/* Describe the logical volume at PATH. Returns 1, -errno, or 0 and zeros if that is none. */
int lvm_find_volume(const char *path, struct ferry_deadline deadline, struct lvm_volume *ret_volume,
		    struct ferry_error *err);

/* Give LV the tag of ID too. */
int lvm_add_tag(const char *lv, const char *id, struct ferry_deadline deadline,
		struct ferry_error *err);

/* Take the tag of ID from LV, if it has it. */
int lvm_remove_tag(const char *lv, const char *id, struct ferry_deadline deadline,
		   struct ferry_error *err);

/* Create LV with the tag of ID, in the thin POOL unless that is "". LVM rounds BYTES up. */
int lvm_create(const char *lv, const char *pool, uint64_t bytes, const char *id,
	       struct ferry_deadline deadline, struct ferry_error *err);

/* List the volumes with the tag of ID. The caller frees *RET_LVS. */
int lvm_list_tagged(const char *id, struct ferry_deadline deadline, char ***ret_lvs,
		    struct ferry_error *err);

/* Whether TAGS, the field lv_tags of a report, has the tag of some ID. */
bool lvm_has_our_tag(const char *tags);

/* Delete the volumes with the tag of ID. One that has snapshots is kept, with a warning. */
int lvm_delete_tagged(const char *id, struct ferry_deadline deadline, struct ferry_error *err);

/* The beginning of a name for DOMAIN's volumes that LVM and DRBD accept. The caller frees it. */
char *lvm_name_for(const char *domain);

/* Whether LVM could have given a logical volume this name (lvm(8), VALID NAMES). */
bool lvm_name_valid(const char *name);
