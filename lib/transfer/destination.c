/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the directory that a name belongs to. The files in it are handled by place_file.c. */
#include "lib/transfer/destination.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

static int open_dir(int above, const char *name, bool make)
{
	int fd;

	if (make && mkdirat(above, name, 0700) < 0 && errno != EEXIST)
		return -errno;
	fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

/* Open the directory that the last part of NAME is in, and return that part as LEAF. */
static int walk(const char *top, const char *name, bool make, int *ret_dir, const char **ret_leaf,
		struct ferry_error *err)
{
	ferry_autoclose int dir = -1;
	const char *slash;
	int r = make ? io_make_dirs(top, 0700) : 0;

	if (r == 0)
		dir = open(top, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return error_set(err, OCF_ERR_GENERIC, r < 0 ? -r : errno,
				 "the directory %s cannot be opened: %s", top,
				 strerror(r < 0 ? -r : errno));
	for (; (slash = strchr(name, '/')); name = slash + 1) {
		char part[NAME_MAX + 1];
		int next;

		snprintf(part, sizeof part, "%.*s", (int)(slash - name), name);
		next = open_dir(dir, part, make);
		if (next < 0)
			return error_set(err, OCF_ERR_GENERIC, -next,
					 "%s, below %s, cannot be opened as a directory: %s", part,
					 top, strerror(-next));
		close(dir);
		dir = next;
	}
	*ret_dir = take_fd(&dir);
	*ret_leaf = name;
	return 0;
}

static int find_file(const struct destination_roots *p, const struct frame_request *w, bool make,
		     struct destination *l, struct ferry_error *err)
{
	const char *leaf;
	int r;

	if (!p->files)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "ferryd has no directory for files there: only checkpoints are "
				 "taken and given");
	if (!w->name[0] || !frame_path_valid(w->name))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "a file without a name");
	r = walk(p->files, w->name, make, &l->dir, &leaf, err);
	if (r < 0)
		return r;
	snprintf(l->shown, sizeof l->shown, "%s", p->files);
	snprintf(l->name, sizeof l->name, "%s", leaf);
	snprintf(l->part, sizeof l->part, ".%.240s.part", leaf);
	return 0;
}

/* A peer can only choose between the directories that ferryd was given. */
static const char *find_store(const struct destination_roots *p, const char *wanted)
{
	if (!wanted[0])
		return p->stores[0];
	for (const char *const *s = p->stores; *s; s++)
		if (strcmp(*s, wanted) == 0)
			return *s;
	return NULL;
}

static int find_checkpoint(const struct destination_roots *p, const struct frame_request *w,
			   bool make, struct destination *l, struct ferry_error *err)
{
	const char *store = find_store(p, w->store), *kind;
	char domain[NAME_SIZE], id[NONCE_SIZE];
	int r;

	if (!store)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "%.200s is none of the directories of checkpoints that ferryd was "
				 "told there",
				 w->store);
	if (!store_dir_parse(w->name, domain, id, &kind) || strcmp(kind, STORE_SUFFIX_TMP) == 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "\"%.200s\" is no file of a checkpoint: DOMAIN.ID.ram or "
				 "DOMAIN.ID.json",
				 w->name);
	r = store_dir_open(store, make, &l->dir, err);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "there is no directory %s", store);
	l->kind = strcmp(kind, STORE_SUFFIX_DATA) == 0 ? DESTINATION_RAM : DESTINATION_MANIFEST;
	snprintf(l->shown, sizeof l->shown, "%s", store);
	store_dir_name(l->name, domain, id, kind);
	store_dir_name(l->part, domain, id,
		       l->kind == DESTINATION_RAM ? STORE_SUFFIX_DATA : STORE_SUFFIX_TMP);
	return 0;
}

int destination_find(const struct destination_roots *p, const struct frame_request *w, bool make,
		     struct destination *ret_p, struct ferry_error *err)
{
	struct destination l = { .kind = DESTINATION_FILE, .dir = -1 };
	int r = (w->area == AREA_FILES ? find_file : find_checkpoint)(p, w, make, &l, err);

	if (r == 0)
		*ret_p = l;
	return r;
}

int destination_local(const char *path, struct destination *ret_p, struct ferry_error *err)
{
	const char *slash = strrchr(path, '/'), *leaf = slash ? slash + 1 : path;
	struct destination l = { .kind = DESTINATION_FILE, .dir = -1 };

	snprintf(l.shown, sizeof l.shown, "%.*s", slash ? (int)(slash - path) : 1,
		 slash ? path : ".");
	if (!l.shown[0])
		strcpy(l.shown, "/");
	if (!leaf[0] || strlen(leaf) > 240 || strcmp(leaf, ".") == 0 || strcmp(leaf, "..") == 0)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "\"%s\" is no name for a file", path);
	l.dir = open(l.shown, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (l.dir < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "the directory %s cannot be opened: %s", l.shown, strerror(errno));
	snprintf(l.name, sizeof l.name, "%s", leaf);
	snprintf(l.part, sizeof l.part, ".%.240s.part", leaf);
	*ret_p = l;
	return 0;
}

void destination_close(struct destination *p)
{
	if (p->dir >= 0)
		close(take_fd(&p->dir));
}
