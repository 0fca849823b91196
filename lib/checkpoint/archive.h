/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A directory of regular files as one image, for checkpoints that CRIU has written. Each file is a
 * line "SIZE NAME\n", with SIZE in decimal, followed by that many bytes. There are no owners,
 * modes, links or subdirectories, so extracting cannot write outside the directory.
 */
#pragma once

#include <glib.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

#define ARCHIVE_HEADER_SIZE (NAME_SIZE + 24)

struct archive { /* private */
	const char *path;
	int dir, file;
	uint64_t remaining; /* bytes of FILE */
	char header[ARCHIVE_HEADER_SIZE];
	size_t header_len, header_pos;
	GDir *listing;
};

#define ARCHIVE_INIT { .dir = -1, .file = -1 }

/* Open the directory PATH, which is not copied. Call archive_close() even after an error. */
int archive_open(struct archive *archive, const char *path, struct ferry_error *err);

void archive_close(struct archive *archive);

/* For struct image_source: the next bytes of the image. Symbolic links are left out. */
ssize_t archive_read(void *archive, void *buf, size_t len, struct ferry_error *err);

/* For store_read(): extract the next bytes, to new files of mode 0600. -EBADMSG if malformed. */
int archive_extract(void *archive, const void *buf, size_t len);

/* Whether the bytes extracted so far end with a complete file. */
bool archive_is_complete(const struct archive *archive);

/* Parse a header line without its newline. Returns the name, which is in LINE, or NULL. */
const char *archive_parse_header(const char *line, uint64_t *ret_size);
