/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A directory of regular files as one image. */
#include "lib/checkpoint/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"

int archive_open(struct archive *archive, const char *path, struct ferry_error *err)
{
	*archive = (struct archive){ .path = path, .file = -1 };
	archive->dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (archive->dir >= 0)
		archive->listing = g_dir_open(path, 0, NULL);
	if (!archive->listing)
		return file_error(path, -errno, err);
	return 0;
}

void archive_close(struct archive *archive)
{
	cleanup_close(&archive->file);
	cleanup_close(&archive->dir);
	g_clear_pointer(&archive->listing, g_dir_close);
}

/* Open the next file, skipping symbolic links. Returns 1, 0 after the last file, or -errno. */
static int open_next(struct archive *archive, struct ferry_error *err)
{
	const char *name;
	struct stat st;

	cleanup_close(&archive->file);
	do {
		errno = 0;
		name = g_dir_read_name(archive->listing);
		if (!name && errno)
			return error_errno(err, errno, "%s: cannot list", archive->path);
		if (!name)
			return 0;
		archive->file =
			openat(archive->dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	} while (archive->file < 0 && errno == ELOOP);

	if (archive->file < 0 || fstat(archive->file, &st) < 0)
		return error_errno(err, errno, "%s/%s", archive->path, name);
	if (!S_ISREG(st.st_mode) || !name_valid(name))
		return error_fail(err, EINVAL, "%s/%s: not a regular file with a plain name",
				  archive->path, name);
	archive->remaining = (uint64_t)st.st_size;
	archive->header_pos = 0;
	archive->header_len = (size_t)snprintf(archive->header, sizeof archive->header,
					       "%" PRIu64 " %s\n", archive->remaining, name);
	return 1;
}

ssize_t archive_read(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	struct archive *archive = arg;
	ssize_t n;

	if (archive->header_pos == archive->header_len && archive->remaining == 0) {
		int r = open_next(archive, err);

		if (r <= 0)
			return r;
	}
	if (archive->header_pos < archive->header_len) {
		len = MIN(len, archive->header_len - archive->header_pos);
		memcpy(buf, archive->header + archive->header_pos, len);
		archive->header_pos += len;
		return (ssize_t)len;
	}

	n = TEMP_FAILURE_RETRY(read(archive->file, buf, MIN(len, archive->remaining)));
	if (n < 0)
		return file_error(archive->path, -errno, err);
	if (n == 0)
		return error_fail(err, EIO, "%s: a file was truncated", archive->path);
	archive->remaining -= (uint64_t)n;
	return n;
}

const char *archive_parse_header(const char *line, uint64_t *ret_size)
{
	const size_t digits = strspn(line, "0123456789");

	if (digits == 0 || digits > 18 || line[digits] != ' ' || !name_valid(line + digits + 1))
		return NULL;
	*ret_size = g_ascii_strtoull(line, NULL, 10);
	return line + digits + 1;
}

/* Append C to the header line. At its end, create the file that it names. */
static int add_to_header(struct archive *archive, char c)
{
	const char *name;

	if (c == '\0' || archive->header_len == sizeof archive->header)
		return -EBADMSG;
	archive->header[archive->header_len++] = c == '\n' ? '\0' : c;
	if (c != '\n')
		return 0;

	archive->header_len = 0;
	name = archive_parse_header(archive->header, &archive->remaining);
	if (!name)
		return -EBADMSG;
	cleanup_close(&archive->file);
	archive->file = openat(archive->dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (archive->file < 0)
		return errno == EEXIST ? -EBADMSG : -errno;
	return 0;
}

int archive_extract(void *arg, const void *buf, size_t len)
{
	struct archive *archive = arg;
	const char *p = buf;

	while (len > 0) {
		const size_t data = MIN(len, archive->remaining), used = data ? data : 1;
		int r;

		if (data > 0)
			r = io_write_all(archive->file, p, data);
		else
			r = add_to_header(archive, *p);
		if (r < 0)
			return r;
		archive->remaining -= data;
		p += used;
		len -= used;
	}
	return 0;
}

bool archive_is_complete(const struct archive *archive)
{
	return archive->header_len == 0 && archive->remaining == 0;
}
