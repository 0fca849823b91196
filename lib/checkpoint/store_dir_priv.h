/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the writer and the readers of a directory of checkpoints share: its file names,
 * DOMAIN.ID.KIND, and how it is opened. */
#pragma once

#include <stdbool.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define DIR_DATA "ram"
#define DIR_TEXT "json"
#define DIR_PART "tmp" /* a manifest that is being written */
#define DIR_NAME_SIZE (NAME_SIZE + NONCE_SIZE + 8)

void store_dir_name(char out[DIR_NAME_SIZE], const char *domain, const char *id, const char *kind);
/* Split a file name, from its end, because a domain's name may have dots. *ret_kind points into
 * NAME. False for a name that is not Ferry's. */
bool store_dir_parse(const char *name, char ret_domain[NAME_SIZE], char ret_id[NONCE_SIZE],
		     const char **ret_kind);
/* Open the directory, and create it before if MAKE. -ENOENT, without filling ERR, if it does not
 * exist. -EPERM if others can write to it. */
int store_dir_open(const char *path, bool make, int *ret_fd, struct ferry_error *err);

/* Parse TEXT, the content of DOMAIN.ID.json in the directory PATH, with READ (manifest_from_json()
 * or manifest_head_from_json()). -EBADMSG also if it is the manifest of another checkpoint. The
 * caller clears *ret_m. */
typedef int (*manifest_read_fn)(const char *text, size_t len, struct manifest *ret_m,
				struct ferry_error *err);
int store_dir_manifest(const char *path, const char *domain, const char *id, const char *text,
		       size_t size, manifest_read_fn read, struct manifest *ret_m,
		       struct ferry_error *err);

/* Remove data without a manifest, and unfinished manifests, if nobody is writing them and they are
 * at least AGE_MS old: those of DOMAIN, or of all domains if NULL. */
int store_dir_remove_partial(const char *path, const char *domain, int64_t age_ms,
			     struct ferry_error *err);
