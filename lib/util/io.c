/* SPDX-License-Identifier: GPL-2.0-or-later */
/* File I/O. */
#include "lib/util/io.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glib.h>
#include <libgen.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/util/cleanup.h"
#include "lib/util/mountinfo.h"

#define MACHINE_ID_MAX 64
#define TEMP_PREFIX ".ferry-tmp-"

int io_read_fd(int fd, size_t max, char **ret_buf, size_t *ret_len)
{
	ferry_autofree char *buf = NULL;
	size_t len = 0, size = 4096;
	ssize_t n;

	for (;;) {
		char *grown;

		if (size > max + 1)
			size = max + 1;
		grown = realloc(buf, size + 1);
		if (!grown)
			return -ENOMEM;
		buf = grown;
		n = TEMP_FAILURE_RETRY(read(fd, buf + len, size - len));
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		len += (size_t)n;
		if (len > max)
			return -EFBIG;
		if (len == size)
			size *= 2;
	}
	buf[len] = '\0';
	if (ret_len)
		*ret_len = len;
	*ret_buf = take_ptr(buf);
	return 0;
}

int io_read_file(const char *path, size_t max, char **ret_buf, size_t *ret_len)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	return io_read_fd(fd, max, ret_buf, ret_len);
}

char *io_try_read(size_t max, const char *fmt, ...)
{
	g_autofree char *path = NULL;
	char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	path = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	return io_read_file(path, max, &text, NULL) < 0 ? NULL : text;
}

int io_write_all(int fd, const void *buf, size_t len)
{
	const char *p = buf;

	while (len > 0) {
		ssize_t n = TEMP_FAILURE_RETRY(write(fd, p, len));

		if (n < 0)
			return -errno;
		p += n;
		len -= (size_t)n;
	}
	return 0;
}

ssize_t io_pread_upto(int fd, void *buf, size_t len, off_t off)
{
	size_t done = 0;

	while (done < len) {
		ssize_t n = TEMP_FAILURE_RETRY(
			pread(fd, (char *)buf + done, len - done, off + (off_t)done));

		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (ssize_t)done;
}

int io_pread_all(int fd, void *buf, size_t len, off_t off)
{
	ssize_t n = io_pread_upto(fd, buf, len, off);

	if (n < 0)
		return (int)n;
	return (size_t)n == len ? 0 : -EIO;
}

int io_pwrite_all(int fd, const void *buf, size_t len, off_t off)
{
	const char *p = buf;

	while (len > 0) {
		ssize_t n = TEMP_FAILURE_RETRY(pwrite(fd, p, len, off));

		if (n < 0)
			return -errno;
		if (n == 0)
			return -EIO;
		p += n;
		off += n;
		len -= (size_t)n;
	}
	return 0;
}

int io_sync(const char *path)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

static int sync_parent(const char *path)
{
	ferry_autofree char *dir = g_path_get_dirname(path);

	return io_sync(dir);
}

/*
 * A temporary file is named after its writer's host and process ID, as in a Maildir. Hosts of two
 * clusters can have one name, and cloned hosts can have one machine ID, so both are used.
 */
static char *temp_prefix(void)
{
	g_autofree char *id = io_try_read(MACHINE_ID_MAX, "/etc/machine-id");
	g_autofree char *host = g_strconcat(g_get_host_name(), " ", id, NULL);

	return g_strdup_printf(TEMP_PREFIX "%08x-", g_str_hash(host));
}

/* Whether NAME is a temporary file of a process of this host that has died. */
static bool is_leftover(const char *name)
{
	g_autofree char *prefix = NULL;
	pid_t pid;

	if (!g_str_has_prefix(name, TEMP_PREFIX))
		return false;
	prefix = temp_prefix();
	pid = g_str_has_prefix(name, prefix) ? atoi(name + strlen(prefix)) : 0;
	return pid > 0 && kill(pid, 0) < 0 && errno == ESRCH;
}

/*
 * Delete the temporary files beside PATH whose writers have died, as far as possible. Those of
 * other hosts stay, because the directory may be shared.
 */
static void remove_leftovers(const char *path)
{
	g_autofree char *parent = g_path_get_dirname(path);
	g_autoptr(GDir) dir = g_dir_open(parent, 0, NULL);
	const char *name;

	while (dir && (name = g_dir_read_name(dir))) {
		if (is_leftover(name)) {
			g_autofree char *file = g_build_filename(parent, name, NULL);

			unlink(file);
		}
	}
}

/*
 * g_file_set_contents_full() ignores a failed fsync of the directory, so it could report an owner
 * record or a migration record as durable when it is not. It also hides the errno.
 */
int io_replace_file(const char *path, const void *buf, size_t len, mode_t mode)
{
	g_autofree char *parent = g_path_get_dirname(path), *prefix = temp_prefix();
	g_autofree char *temp = g_strdup_printf("%s/%s%d-XXXXXX", parent, prefix, (int)getpid());
	ferry_autoclose int fd = -1;

	remove_leftovers(path);
	fd = mkostemp(temp, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (fchmod(fd, mode) < 0 || io_write_all(fd, buf, len) < 0 || fsync(fd) < 0 ||
	    rename(temp, path) < 0) {
		int r = -errno;

		unlink(temp);
		return r;
	}
	return sync_parent(path);
}

int io_sync_file_system(const char *dir)
{
	ferry_autoclose int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 || syncfs(fd) < 0 ? -errno : 0;
}

int io_remove_file(const char *path)
{
	remove_leftovers(path);
	if (unlink(path) < 0)
		return errno == ENOENT ? 0 : -errno;
	return sync_parent(path);
}

int io_make_way(const char *path)
{
	for (unsigned int i = 1;; i++) {
		g_autofree char *numbered = g_strdup_printf("%s.%u", path, i);
		struct stat st;

		if (lstat(numbered, &st) == 0)
			continue;
		if (errno != ENOENT)
			return -errno;
		return rename(path, numbered) < 0 && errno != ENOENT ? -errno : 0;
	}
}

int io_set_aside(const char *path)
{
	g_autofree char *aside = g_strconcat(path, IO_ASIDE_SUFFIX, NULL);
	struct stat st;
	int r;

	if (lstat(path, &st) < 0)
		return -errno;
	r = io_make_way(aside);
	if (r < 0)
		return r;
	if (rename(path, aside) < 0)
		return -errno;
	return sync_parent(path);
}

int io_set_aside_if_present(const char *path, struct ferry_error *err)
{
	const int r = io_set_aside(path);

	return r == -ENOENT ? 0 : file_error(path, r, err);
}

bool io_file_contains(const char *path, size_t max, const char *text)
{
	g_autofree char *content = NULL;

	return io_read_file(path, max, &content, NULL) == 0 && strstr(content, text);
}

int io_make_dirs(const char *path, mode_t mode)
{
	return g_mkdir_with_parents(path, (int)mode) < 0 ? -errno : 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	return remove(path);
}

int io_remove_tree(const char *path)
{
	const int max_fds = 16;

	if (nftw(path, remove_entry, max_fds, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) < 0)
		return errno == ENOENT ? 0 : -errno;
	return 0;
}

int io_can_make_dirs(const char *path)
{
	ferry_autofree char *copy = g_strdup(path);
	char *dir = copy;
	struct stat st;

	while (stat(dir, &st) < 0) {
		if (errno != ENOENT || !strchr(dir, '/'))
			return -errno;
		dir = dirname(dir);
	}
	if (!S_ISDIR(st.st_mode))
		return -ENOTDIR;
	return access(dir, W_OK) < 0 ? -errno : 0;
}

uint64_t io_free_space(const char *path)
{
	struct statvfs fs;

	if (statvfs(path, &fs) < 0 || (fs.f_flag & ST_RDONLY))
		return 0;
	return (uint64_t)fs.f_bavail * fs.f_frsize;
}

/* By proc_pid_mountinfo(5): statfs(2) on 9p reports the server's type of file system. */
bool io_is_on_file_system(const char *path, const char *types)
{
	g_autofree char *pattern = g_strdup_printf("^(%s)$", types);
	g_autoptr(GPtrArray) mounts = NULL;
	struct stat st;

	if (stat(path, &st) < 0)
		return false;
	mounts = mountinfo_read(MOUNTINFO_SELF, NULL);
	for (unsigned int i = 0; mounts && i < mounts->len; i++) {
		const struct mount_info *mount = mounts->pdata[i];

		if (mount->dev == st.st_dev)
			return g_regex_match_simple(pattern, mount->type, G_REGEX_RAW, 0);
	}
	return false;
}
