/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The backups of a guest in its directory, the series. Each is a subdirectory, which never changes
 * once it has its name. Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/backup/manifest.h"

#define BACKUP_LATEST "LATEST"
#define BACKUP_CHAIN_MAX 32 /* a full backup, and the incremental ones on top of it */

/* Called often, with bytes. SUBJECT is a disk or a file. */
typedef void (*backup_progress_fn)(void *arg, const char *subject, uint64_t done, uint64_t total);

struct backup {
	char *path; /* absolute */
	struct backup_manifest manifest;
};

void backup_free(void *backup);

/* Read the struct backup at PATH, and then its ancestors. Free *RET_CHAIN in any case. */
int backup_load_chain(const char *path, GPtrArray **ret_chain, struct ferry_error *err);

/* Read all files of CHAIN from their storage, and compare their checksums. */
int backup_verify_chain(const GPtrArray *chain, backup_progress_fn progress,
			struct ferry_error *err);

/* The part of that which checks backup_header_valid(). */
int backup_verify_header(const struct backup *backup, const struct backup_disk *disk,
			 struct ferry_error *err);

/* A disk of a backup, with its backing files. */
struct backup_image {
	int dir_fd; /* valid if NAME is set */
	char *name; /* for qemu-img, in the format qcow2; it fits into an image's header */
};

/*
 * Open the disk TARGET of BACKUP so that the memory of qemu-img does not grow with its size. CHAIN
 * has the ancestors of BACKUP, and may begin with that; it may be NULL for a full backup. The name
 * is valid until backup_image_close().
 */
int backup_image_open(const struct backup *backup, const GPtrArray *chain, const char *target,
		      struct backup_image *ret_image, struct ferry_error *err);
void backup_image_close(struct backup_image *image);

/* Read a small file, with a NUL after its bytes. Release *RET_BYTES; NULL if it is not listed. */
int backup_read_file(const struct backup *backup, const char *name, GBytes **ret_bytes,
		     struct ferry_error *err);

/* Returns the backups in SERIES that have UUID, the newest first. The caller frees the array. */
GPtrArray *backup_list(const char *series, const char *uuid);

/* Make the file NAME in BACKUP durable, and add it to the manifest. */
int backup_add_file(struct backup *backup, const char *name, struct ferry_error *err);

/* Write the manifest, give BACKUP its final path, and make it the latest. */
int backup_publish(struct backup *backup, struct ferry_error *err);

/*
 * Delete the backups with UUID, except for the newest KEEP and those that they need. The paths are
 * added to DELETED, which owns them. Only files that a manifest lists are deleted, and none
 * unless those KEEP are intact.
 */
int backup_prune(const char *series, const char *uuid, unsigned int keep, GPtrArray *deleted,
		 struct ferry_error *err);
