/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Image files that an operation creates, and may have to delete again after an interruption.
 *
 * A path does not show who has made a file. So until the operation ends, its image has a second
 * name, PATH.new-ID, where ID is the operation's nonce. Only a file that has both names is deleted.
 * On a file system without hard links nothing proves that, and the image is never deleted.
 *
 * Functions return 0 or -errno. All but image_create() can be repeated.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

/* Create PATH as an empty file that only root can read. Returns -EEXIST if there is one already. */
int image_create(const char *path, const char *id, struct ferry_error *err);

/* Delete PATH if the operation ID has created it. Any other file is kept, with a warning. */
int image_delete(const char *path, const char *id, struct ferry_error *err);

/* Returns 1 if PATH is in qcow2 format, and has internal snapshots; else 0 or -errno. */
int image_has_snapshots(const char *path);

/* Whether the second name proves that PATH is the file that ID has created, and it has data. */
bool image_is_intact(const char *path, const char *id);

/*
 * Delete the second name, so that the operation ID can no longer delete PATH. If it has become the
 * only name, it is kept with a warning.
 */
void image_keep(const char *path, const char *id);
