/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Layout of a directory store, for code that transfers its files between nodes.
 * Files are named DOMAIN.ID.SUFFIX.
 */
#pragma once

#include <stdbool.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define STORE_SUFFIX_DATA "ram"
#define STORE_SUFFIX_MANIFEST "json"
#define STORE_SUFFIX_TMP "tmp" /* an uncommitted manifest */
#define STORE_FILENAME_SIZE (NAME_SIZE + NONCE_SIZE + 8)

void store_dir_name(char out[STORE_FILENAME_SIZE], const char *domain, const char *id,
		    const char *suffix);

/*
 * Split a file name; the domain name may contain dots. *ret_suffix points into NAME.
 * Returns false if NAME is not that of a checkpoint file.
 */
bool store_dir_parse(const char *name, char ret_domain[NAME_SIZE], char ret_id[NONCE_SIZE],
		     const char **ret_suffix);

/*
 * Open the directory; the caller closes *ret_fd. Returns -EPERM if other users can write to it,
 * and -ENOENT, without setting ERR, if it is missing and CREATE is false.
 */
int store_dir_open(const char *path, bool create, int *ret_fd, struct ferry_error *err);

/* manifest_from_json() or manifest_head_from_json() */
typedef int (*manifest_parse_fn)(const char *json, size_t len, struct manifest *ret_manifest,
				 struct ferry_error *err);

/*
 * Parse JSON, the contents of PATH/DOMAIN.ID.json. Returns -EBADMSG if it describes a different
 * checkpoint. The caller clears *ret_manifest.
 */
int store_dir_manifest(const char *path, const char *domain, const char *id, const char *json,
		       size_t len, manifest_parse_fn parse, struct manifest *ret_manifest,
		       struct ferry_error *err);

/*
 * Remove uncommitted checkpoints of DOMAIN (NULL: all domains) that have no writer and are at
 * least AGE_MS old.
 */
int store_dir_remove_partial(const char *path, const char *domain, int64_t age_ms,
			     struct ferry_error *err);
