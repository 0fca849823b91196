/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The directories and files of backups. */
#include "lib/admin/backup/store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"
#include "lib/util/xxh3.h"

#define READ_SIZE (256 * 1024)
#define HEADER_SIZE 4096
#define CACHE_LIMIT "'cache-size':'1M'"

void backup_free(void *backup)
{
	g_free(((struct backup *)backup)->path);
	g_free(backup);
}

/* Returns a descriptor or -errno. A link, a device or a FIFO is no part of a backup. */
static int open_file(const struct backup *backup, const char *name, struct ferry_error *err)
{
	g_autofree char *path = g_build_filename(backup->path, name, NULL);
	ferry_autoclose int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return error_errno(err, errno, "%s", path);
	if (!S_ISREG(st.st_mode))
		return error_fail(err, EINVAL, "%s is not a regular file", path);
	return take_fd(&fd);
}

static int read_file(const struct backup *backup, const char *name, size_t max, char **ret_text,
		     size_t *ret_len, struct ferry_error *err)
{
	ferry_autoclose int fd = open_file(backup, name, err);
	const int r = fd < 0 ? fd : io_read_fd(fd, max, ret_text, ret_len);

	return r < 0 ? error_errno(err, r, "%s/%s", backup->path, name) : 0;
}

int backup_read_file(const struct backup *backup, const char *name, GBytes **ret_bytes,
		     struct ferry_error *err)
{
	char *text = NULL;
	size_t len = 0;
	int r = 0;

	if (backup_find_file(&backup->manifest, name))
		r = read_file(backup, name, FIRMWARE_FILE_MAX, &text, &len, err);
	*ret_bytes = text ? g_bytes_new_take(text, len) : NULL;
	return r;
}

/* Returns NULL on error. */
static struct backup *load(const char *path, struct ferry_error *err)
{
	struct backup *backup = g_new0(struct backup, 1);
	json_auto struct json_object *obj = NULL;
	g_autofree char *text = NULL;
	size_t len = 0;

	backup->path = g_strdup(path);
	if (read_file(backup, BACKUP_MANIFEST, MIB, &text, &len, err) == 0) {
		obj = json_read_object(text, len, err);
		if (obj && backup_manifest_from_json(obj, &backup->manifest, err) == 0)
			return backup;
		error_context(err, "%s/" BACKUP_MANIFEST, path);
	}
	backup_free(backup);
	return NULL;
}

static bool is_parent(const struct backup_manifest *parent, const struct backup_manifest *child)
{
	array_for_each (disk, child->disks, child->ndisks)
		if (disk->incremental && !backup_find_disk(parent, disk->target))
			return false;
	return g_str_equal(parent->id, child->parent_id) && parent->sequence < child->sequence;
}

int backup_load_chain(const char *path, GPtrArray **ret_chain, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	g_autofree char *real = realpath(path, NULL);
	struct backup *backup = load(real ? real : path, &cause);

	*ret_chain = g_ptr_array_new_with_free_func(backup_free);
	if (!backup)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "%s; name a backup, such as DIRECTORY/GUEST/" BACKUP_LATEST,
				 cause.text);
	g_ptr_array_add(*ret_chain, backup);
	while (backup->manifest.parent[0]) {
		const struct backup *child = backup;
		/* This is how qemu-img finds the backing file. */
		g_autofree char *relative =
			g_build_filename(child->path, "..", child->manifest.parent, NULL);
		g_autofree char *parent = realpath(relative, NULL);

		backup = load(parent ? parent : relative, err);
		if (!backup)
			return error_wrap(err, -EINVAL, "%s needs its parent", child->path);
		g_ptr_array_add(*ret_chain, backup);
		if (!is_parent(&backup->manifest, &child->manifest))
			return error_fail(err, EINVAL, "%s is not the backup on which %s is based",
					  backup->path, child->path);
	}
	return 0;
}

/*
 * QEMU would cache up to 32 MiB of each image's tables, although each is needed only once, and a
 * backing file inherits no limit. The name of a backing file has at most 1023 bytes, which is
 * enough for BACKUP_CHAIN_MAX - 1 images if the path is short.
 */
int backup_image_open(const struct backup *backup, const GPtrArray *chain, const char *target,
		      struct backup_image *ret_image, struct ferry_error *err)
{
	const struct backup_disk *disk = backup_find_disk(&backup->manifest, target);
	g_autofree char *file = backup_disk_file(disk);
	g_autoptr(GString) options = g_string_new(CACHE_LIMIT);

	ret_image->dir_fd = open(backup->path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (ret_image->dir_fd < 0)
		return error_errno(err, errno, "%s", backup->path);
	for (unsigned int i = 0; disk->incremental; i++) {
		const struct backup *ancestor = chain->pdata[i];

		if (ancestor == backup)
			continue;
		g_string_prepend(options, CACHE_LIMIT ",'backing':{");
		g_string_append_c(options, '}');
		disk = backup_find_disk(&ancestor->manifest, target);
	}
	ret_image->name = g_strdup_printf("json:{'file.filename':'/proc/%d/fd/%d/%s',%s}", getpid(),
					  ret_image->dir_fd, file, options->str);
	return 0;
}

void backup_image_close(struct backup_image *image)
{
	if (image->name)
		close(image->dir_fd);
	g_clear_pointer(&image->name, g_free);
}

/* Set the size and the checksum in FILE. PROGRESS may be NULL. */
static int checksum(int fd, struct backup_file *file, backup_progress_fn progress)
{
	g_autofree char *buf = g_malloc(READ_SIZE);
	XXH3_state_t *state = XXH3_createState();
	const uint64_t total = file->bytes;
	XXH128_hash_t hash;
	ssize_t n;

	if (!state)
		return -ENOMEM;
	XXH3_128bits_reset(state);
	for (file->bytes = 0; (n = io_pread_upto(fd, buf, READ_SIZE, (off_t)file->bytes)) > 0;
	     file->bytes += (uint64_t)n) {
		XXH3_128bits_update(state, buf, (size_t)n);
		if (progress)
			progress(NULL, file->name, file->bytes, total);
	}
	hash = XXH3_128bits_digest(state);
	XXH3_freeState(state);
	snprintf(file->sum, sizeof file->sum, "%016" PRIx64 "%016" PRIx64, hash.high64, hash.low64);
	return (int)n;
}

static int verify_file(const struct backup *backup, const struct backup_file *file,
		       backup_progress_fn progress, struct ferry_error *err)
{
	ferry_autoclose int fd = open_file(backup, file->name, err);
	struct backup_file found = *file;
	int r;

	if (fd < 0)
		return fd;
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	r = checksum(fd, &found, progress);
	if (r < 0)
		return error_errno(err, r, "%s/%s", backup->path, file->name);
	if (found.bytes != file->bytes || !g_str_equal(found.sum, file->sum))
		return error_fail(err, EBADMSG, "%s/%s is damaged: its checksum is wrong",
				  backup->path, file->name);
	return 0;
}

int backup_verify_header(const struct backup *backup, const struct backup_disk *disk,
			 struct ferry_error *err)
{
	g_autofree char *name = backup_disk_file(disk);
	ferry_autoclose int fd = open_file(backup, name, err);
	unsigned char header[HEADER_SIZE];

	if (fd < 0 || io_pread_all(fd, header, sizeof header, 0) < 0 ||
	    !backup_header_valid(&backup->manifest, disk, header, sizeof header))
		return error_fail(err, EBADMSG,
				  "%s/%s is not the image that the manifest describes",
				  backup->path, name);
	return 0;
}

int backup_verify_chain(const GPtrArray *chain, backup_progress_fn progress,
			struct ferry_error *err)
{
	int r = 0;

	ptr_array_for_each (const struct backup, backup, chain) {
		for (unsigned int i = 0; r == 0 && i < backup->manifest.nfiles; i++)
			r = verify_file(backup, &backup->manifest.files[i], progress, err);
		for (unsigned int i = 0; r == 0 && i < backup->manifest.ndisks; i++)
			r = backup_verify_header(backup, &backup->manifest.disks[i], err);
	}
	return r;
}

/* Returns the name that Ferry gives a backup's directory, which the caller frees. */
static char *format_name(const struct backup_manifest *manifest)
{
	g_autoptr(GString) time = g_string_new(manifest->time);

	g_string_replace(time, ":", "", 0);
	return g_strdup_printf("%s-%" PRIu64, time->str, manifest->sequence);
}

static int compare_age(const void *a, const void *b)
{
	const struct backup *const *first = a, *const *second = b;

	return (int)(*second)->manifest.sequence - (int)(*first)->manifest.sequence;
}

GPtrArray *backup_list(const char *series, const char *uuid)
{
	GPtrArray *backups = g_ptr_array_new_with_free_func(backup_free);
	g_autoptr(GDir) dir = g_dir_open(series, 0, NULL);
	const char *name;

	while (dir && (name = g_dir_read_name(dir))) {
		g_autofree char *path = g_build_filename(series, name, NULL);
		struct backup *backup = name[0] == '.' || g_file_test(path, G_FILE_TEST_IS_SYMLINK)
						? NULL
						: load(path, NULL);

		if (backup && g_str_equal(backup->manifest.uuid, uuid))
			g_ptr_array_add(backups, backup);
		else if (backup)
			backup_free(backup);
	}
	g_ptr_array_sort(backups, compare_age);
	return backups;
}

int backup_add_file(struct backup *backup, const char *name, struct ferry_error *err)
{
	struct backup_file *file = &backup->manifest.files[backup->manifest.nfiles++];
	ferry_autoclose int fd = open_file(backup, name, err);
	int r;

	if (fd < 0)
		return fd;
	g_strlcpy(file->name, name, sizeof file->name);
	sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	r = checksum(fd, file, NULL);
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	/* Whoever reads it next must get what the storage has. */
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return r < 0 ? error_errno(err, r, "%s/%s", backup->path, name) : 0;
}

/*
 * The link may be missing, because not every file system has links. But it must never lead a
 * restore to an older backup, as it would if a copy has made a directory of it.
 */
static int link_latest(const char *series, const char *name, struct ferry_error *err)
{
	g_autofree char *link = g_build_filename(series, BACKUP_LATEST, NULL);
	g_autofree char *new = g_build_filename(series, ".ferry-latest", NULL);
	int cause;

	unlink(new);
	if (symlink(name, new) == 0 && rename(new, link) == 0)
		return 0;
	cause = errno;
	unlink(new);
	if (access(link, F_OK) == 0 || errno != ENOENT)
		return error_fail(err, cause,
				  "the backup %s is complete, but %s cannot be made to name it "
				  "(%s); rename that",
				  name, link, strerror(cause));
	log_warning("cannot create %s: %s", link, strerror(cause));
	return 0;
}

int backup_publish(struct backup *backup, struct ferry_error *err)
{
	json_auto struct json_object *obj = backup_manifest_to_json(&backup->manifest);
	g_autofree char *text =
		g_strconcat(json_object_to_json_string_ext(obj,
							   JSON_C_TO_STRING_PRETTY |
								   JSON_C_TO_STRING_NOSLASHESCAPE),
			    "\n", NULL);
	g_autofree char *file = g_build_filename(backup->path, BACKUP_MANIFEST, NULL);
	g_autofree char *series = g_path_get_dirname(backup->path),
			*name = format_name(&backup->manifest);
	g_autofree char *path = g_build_filename(series, name, NULL);
	int synced, r = io_replace_file(file, text, strlen(text), 0600);

	if (r < 0)
		return file_error(file, r, err);
	if (rename(backup->path, path) < 0)
		return error_errno(err, errno, "%s", path);
	g_free(backup->path);
	backup->path = take_ptr(path);
	r = link_latest(series, name, err);
	synced = file_error(series, io_sync(series), err);
	return r < 0 ? r : synced;
}

/* The manifest goes last, so that the next run can finish this. */
static int delete_backup(const struct backup *backup, struct ferry_error *err)
{
	ferry_autoclose int dir =
		open(backup->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (dir < 0)
		return error_errno(err, errno, "%s", backup->path);
	array_for_each (file, backup->manifest.files, backup->manifest.nfiles)
		if (unlinkat(dir, file->name, 0) < 0 && errno != ENOENT)
			return error_errno(err, errno, "cannot delete %s/%s", backup->path,
					   file->name);
	if (unlinkat(dir, BACKUP_MANIFEST, 0) < 0 || rmdir(backup->path) < 0)
		log_warning("%s is kept: %s", backup->path, strerror(errno));
	return 0;
}

/* The administrator keeps a backup by giving it, or a copy of it, another name. */
static bool is_renamed(const struct backup *backup)
{
	g_autofree char *name = format_name(&backup->manifest),
			*found = g_path_get_basename(backup->path);

	return !g_str_equal(name, found);
}

/* Verify the BACKUPS, which are the newest first, reading each chain only once. */
static int verify_all(const GPtrArray *backups, struct ferry_error *err)
{
	const char *verified = "";
	int r = 0;

	ptr_array_for_each (const struct backup, backup, backups) {
		g_autoptr(GPtrArray) chain = NULL;

		if (r == 0 && !g_str_equal(backup->manifest.id, verified))
			r = backup_load_chain(backup->path, &chain, err);
		if (r == 0 && chain)
			r = backup_verify_chain(chain, NULL, err);
		verified = backup->manifest.parent_id;
	}
	return r;
}

int backup_prune(const char *series, const char *uuid, unsigned int keep, GPtrArray *deleted,
		 struct ferry_error *err)
{
	g_autoptr(GPtrArray) backups = backup_list(series, uuid), obsolete = g_ptr_array_new();
	g_autoptr(GHashTable) needed = g_hash_table_new(g_str_hash, g_str_equal);
	g_autoptr(GPtrArray) newest = g_ptr_array_new();
	struct ferry_error cause = FERRY_ERROR_INIT;

	g_hash_table_add(needed, "");
	ptr_array_for_each (struct backup, backup, backups) {
		const bool is_needed = g_hash_table_remove(needed, strrchr(backup->path, '/') + 1);
		const bool is_new = !is_renamed(backup) && newest->len < keep;

		if (is_new)
			g_ptr_array_add(newest, backup);
		if (is_new || is_needed || is_renamed(backup))
			g_hash_table_add(needed, backup->manifest.parent);
		else
			g_ptr_array_add(obsolete, backup);
	}
	/* Nothing tells what an unreadable parent needs in turn. */
	if (g_hash_table_size(needed) > 1 && obsolete->len > 0) {
		log_warning("%s: a backup lacks its parent, so none is deleted", series);
		return 0;
	}
	if (obsolete->len > 0 && verify_all(newest, &cause) < 0) {
		log_warning("no older backup is deleted, because %s", cause.text);
		return 0;
	}
	ptr_array_for_each (const struct backup, backup, obsolete) {
		const int r = delete_backup(backup, err);

		if (r < 0)
			return r;
		g_ptr_array_add(deleted, g_strdup(backup->path));
	}
	return 0;
}
