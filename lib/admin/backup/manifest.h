/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The description of a backup, its file manifest.json. See doc/design/backup.md for the format. */
#pragma once

#include "lib/drbd/events.h"
#include "lib/owner/firmware_slot.h"
#include "lib/util/json.h"

#define BACKUP_MANIFEST "manifest.json"
#define BACKUP_XML "domain.xml"
#define BACKUP_SUM_SIZE 33 /* XXH128, in hex */
#define BACKUP_MAX_DISKS DRBD_MAX_VOLUMES

/* The names of the files with the firmware state, by enum firmware_file */
extern const char *const backup_firmware_files[FIRMWARE_FILES];

struct backup_file {
	char name[NAME_SIZE], sum[BACKUP_SUM_SIZE];
	uint64_t bytes;
};

struct backup_disk {
	char target[32]; /* its file is TARGET.qcow2 */
	uint64_t bytes; /* as the guest sees it */
	bool incremental; /* its backing file is that of the parent */
};

struct backup_manifest {
	char id[NONCE_SIZE];
	char domain[NAME_SIZE], uuid[UUID_SIZE];
	uint64_t sequence; /* orders the backups of a guest, whatever the clocks say */
	char time[32]; /* ISO 8601 */
	bool frozen; /* the file systems were */
	char parent[NAME_SIZE], parent_id[NONCE_SIZE]; /* its directory and ID; "" if it is full */
	char params[4096]; /* of the guest's resource, as for --params */
	unsigned int ndisks, nfiles;
	struct backup_disk disks[BACKUP_MAX_DISKS];
	struct backup_file files[BACKUP_MAX_DISKS + FIRMWARE_FILES + 1];
};

/* The caller releases the result. */
struct json_object *backup_manifest_to_json(const struct backup_manifest *manifest);

/* Validates every member, and that each needed file is listed. Returns 0 or -EINVAL. */
int backup_manifest_from_json(struct json_object *obj, struct backup_manifest *ret_manifest,
			      struct ferry_error *err);

/* Likewise, for only the array of DISKS. */
int backup_manifest_read_disks(struct json_object *disks, struct backup_manifest *manifest,
			       struct ferry_error *err);

/* These return a part of MANIFEST, or NULL. */
const struct backup_disk *backup_find_disk(const struct backup_manifest *manifest,
					   const char *target);
const struct backup_file *backup_find_file(const struct backup_manifest *manifest,
					   const char *name);

/* The name of DISK's file, and that of its backing file or "". The caller frees them. */
char *backup_disk_file(const struct backup_disk *disk);
char *backup_disk_backing(const struct backup_manifest *manifest, const struct backup_disk *disk);

/*
 * Whether the first LEN bytes of DISK's file are the header of a qcow2 image of its size, which
 * refers to no file but its parent's. Root must not open any other with qemu-img.
 */
bool backup_header_valid(const struct backup_manifest *manifest, const struct backup_disk *disk,
			 const unsigned char *header, size_t len);
