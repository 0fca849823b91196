/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether two hosts see the same disk. Equal paths, contents or LVM UUIDs prove nothing, because
 * one host may be a clone of the other. No disk is ever written.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/json.h"
#include "lib/vm/domain/domxml.h"

enum sharing {
	SHARING_UNKNOWN,
	SHARING_PROVED,
	/* A network disk's server has the same address, which on separate networks is no proof. */
	SHARING_SAME_ADDRESS,
	SHARING_ABSENT, /* one host has nothing at that path */
	SHARING_DISPROVED, /* each host has a disk of its own */
};

/* False for a read-only disk, and for an empty drive. */
bool sharing_is_needed(const struct domxml_disk *disk);

/*
 * Describes DISK for another host, with its "target", a "path" for messages, "is_network", and the
 * evidence: the WWIDs under a block device, the addresses of a server, or the name of a new file
 * beside any other path, which need not exist. ID is nonce_valid(). ASSUMED is the value of
 * --assume-shared, or NULL. The caller releases the result, after sharing_end().
 */
struct json_object *sharing_begin(const struct domxml_disk *disk, const char *id,
				  const char *assumed);

/*
 * Extend OFFER to the backing files of DISK, which is in the domain XML. Unless they are shared
 * too, the result is unknown: each host may have a copy of them, which may or may not be equal.
 */
void sharing_add_backing(struct json_object *offer, const struct domxml_disk *disk, const char *xml,
			 struct ferry_deadline deadline);

/*
 * Evaluate OFFER on the other host. --assume-shared counts as proof, unless the disk is absent or
 * proved not to be shared.
 */
enum sharing sharing_check(struct json_object *offer);

/* Delete the marker files of OFFER, on the host that has made it. */
void sharing_end(struct json_object *offer);

/* The evidence for the block device whose directory in sysfs is DIR, or "". The caller frees it. */
char *sharing_identify_device(const char *dir);

/* Compare the results of sharing_identify_device() from two hosts. */
enum sharing sharing_compare_devices(const char *ours, const char *theirs);

/* -EINVAL unless each name in ASSUMED, "TARGET,..." or NULL, is a disk of DEF or "tpm". */
int sharing_check_assumed(const struct domxml *def, const char *assumed, struct ferry_error *err);

/*
 * sharing_begin() for each writable disk of the domain XML that is not on DRBD. Adds them to the
 * object OFFERS, as the array "disks". Returns 0 or -errno.
 */
int sharing_begin_all(const char *xml, const char *assumed, struct json_object *offers,
		      struct ferry_deadline deadline, struct ferry_error *err);

void sharing_end_all(struct json_object *offers);
