/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Image files that an operation creates. */
#include "lib/admin/convert/image.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"

/* Returns the second name of the image PATH, which the caller frees. */
static char *get_tag(const char *path, const char *id)
{
	return g_strconcat(path, ".new-", id, NULL);
}

static int create_file(const char *path)
{
	ferry_autoclose int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	return fd < 0 ? -errno : 0;
}

int image_create(const char *path, const char *id, struct ferry_error *err)
{
	g_autofree char *tag = get_tag(path, id);
	int r = create_file(tag);

	if (r < 0)
		return file_error(tag, r, err);
	if (link(tag, path) == 0)
		return 0;
	/* Either PATH exists, or the file system has no hard links. */
	unlink(tag);
	r = create_file(path);
	if (r == -EEXIST)
		return error_fail(err, EEXIST, "%s exists already; move it away, or delete it",
				  path);
	return file_error(path, r, err);
}

int image_delete(const char *path, const char *id, struct ferry_error *err)
{
	g_autofree char *tag = get_tag(path, id);
	struct stat ours, found;
	int r = 0;

	if (lstat(path, &found) < 0)
		r = errno == ENOENT ? 0 : -errno;
	else if (lstat(tag, &ours) == 0 && ours.st_ino == found.st_ino)
		r = io_remove_file(path);
	else
		log_warning("%s is kept, because nothing shows that Ferry has created it", path);
	if (r == 0)
		r = io_remove_file(tag);
	return file_error(path, r, err);
}

bool image_is_intact(const char *path, const char *id)
{
	g_autofree char *tag = get_tag(path, id);
	struct stat ours, found;

	return stat(path, &found) == 0 && lstat(tag, &ours) == 0 && found.st_size > 0 &&
	       ours.st_dev == found.st_dev && ours.st_ino == found.st_ino;
}

void image_keep(const char *path, const char *id)
{
	g_autofree char *tag = get_tag(path, id);
	struct stat st;

	if (lstat(tag, &st) == 0 && st.st_nlink == 1)
		log_warning("%s has been deleted or replaced; its data is kept in %s", path, tag);
	else
		io_remove_file(tag);
}

/* Source: "Header" in QEMU's docs/interop/qcow2.txt. */
int image_has_snapshots(const char *path)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	uint32_t header[16]; /* from magic to nb_snapshots */
	int r;

	if (fd < 0)
		return -errno;
	r = io_pread_all(fd, header, sizeof header, 0);
	if (r < 0)
		return r;
	return memcmp(header, "QFI\xfb", 4) == 0 && header[15] != 0;
}
