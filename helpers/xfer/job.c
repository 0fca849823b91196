/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/xfer/job.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "helpers/xfer/follow.h"
#include "helpers/xfer/progress.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static const char *last_part(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

static int want(const struct job *j, const char *name, struct frame_request *ret_w,
		struct ferry_error *err)
{
	*ret_w = (struct frame_request){ .area = j->area, .shares = 1 };
	if (!frame_path_valid(name))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "\"%.200s\" is no name that ferryd takes: the characters A-Z a-z "
				 "0-9 . _ + : @ -, no part beginning with a dot; give another with "
				 "--as",
				 name);
	snprintf(ret_w->name, sizeof ret_w->name, "%s", name);
	if (j->store)
		snprintf(ret_w->store, sizeof ret_w->store, "%s", j->store);
	return 0;
}

/* Transfer one file with FN, show its progress, and add it to the totals. */
static int one(struct job *j, const char *name,
	       int (*fn)(struct job *j, void *arg, struct xfer_progress *p,
			 struct ferry_error *err),
	       void *arg, struct ferry_error *err)
{
	struct xfer_progress p = { .size = 0 };
	struct show show;
	bool shown = j->progress && show_begin(&show, name, &p);
	int r = fn(j, arg, &p, err);

	if (shown)
		show_end(&show);
	j->tries += p.tries;
	if (r < 0)
		return r;
	j->files++;
	j->bytes += p.size;
	j->kept += p.kept;
	return 0;
}

/* ---- sending ---- */

struct sending {
	struct source source;
	struct frame_request want;
};

static int put(struct job *j, void *arg, struct xfer_progress *p, struct ferry_error *err)
{
	struct sending *s = arg;

	return xfer_put(j->x, &s->source, &s->want, p, err);
}

static int send_file(struct job *j, const char *path, const char *name, bool follow,
		     struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct ringbuf *recent = NULL;
	struct sending s;
	pthread_t thread;
	int r = want(j, name, &s.want, err);

	if (r == 0)
		r = source_open(path, follow, &s.source, err);
	if (r < 0)
		return r;
	s.source.expected = j->room;
	if (follow && j->recent && ringbuf_open(j->recent, &recent, &why) < 0)
		log_info("%s; it is read from the disk", why.text);
	if (recent)
		source_use_ringbuf(&s.source, recent);
	if (follow)
		r = follow_begin(&s.source, &thread, err);
	if (r == 0) {
		r = one(j, name, put, &s, err);
		if (follow)
			follow_end(thread);
	}
	source_close(&s.source);
	ringbuf_close(recent);
	return r;
}

static int send_directory(struct job *j, const char *path, const char *name,
			  struct ferry_error *err)
{
	ferry_autoclosedir DIR *d = opendir(path);
	struct dirent *entry;
	int r = 0;

	if (!d)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be listed: %s", path,
				 strerror(errno));
	while (r == 0 && (entry = readdir(d))) {
		char below[PATH_MAX], as[FRAME_NAME_SIZE];
		struct stat st;

		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		if ((size_t)snprintf(below, sizeof below, "%s/%s", path, entry->d_name) >=
			    sizeof below ||
		    (size_t)snprintf(as, sizeof as, "%s/%s", name, entry->d_name) >= sizeof as)
			return error_set(err, OCF_ERR_GENERIC, ENAMETOOLONG,
					 "%s/%s has too long a name", path, entry->d_name);
		if (lstat(below, &st) < 0)
			return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be looked at: %s",
					 below, strerror(errno));
		if (S_ISDIR(st.st_mode))
			r = send_directory(j, below, as, err);
		else if (S_ISREG(st.st_mode))
			r = send_file(j, below, as, false, err);
		else
			log_warning("%s is no regular file: it is left out", below);
	}
	return r;
}

/* PATH without .ram or .json. */
static int checkpoint_stem(const char *path, char stem[PATH_MAX], struct ferry_error *err)
{
	size_t len = strlen(path);

	if (len > 4 && strcmp(path + len - 4, ".ram") == 0)
		len -= 4;
	else if (len > 5 && strcmp(path + len - 5, ".json") == 0)
		len -= 5;
	if (len >= PATH_MAX - 5)
		return error_set(err, OCF_ERR_ARGS, ENAMETOOLONG,
				 "the name of the checkpoint is too long");
	memcpy(stem, path, len);
	stem[len] = '\0';
	return 0;
}

/* The data first, because a checkpoint is complete once it has its manifest. */
static int send_checkpoint(struct job *j, const char *path, struct ferry_error *err)
{
	static const char *const kinds[] = { "ram", "json" };
	char stem[PATH_MAX], full[PATH_MAX + 8];
	int r = checkpoint_stem(path, stem, err);

	for (int i = 0; r == 0 && i < 2; i++) {
		snprintf(full, sizeof full, "%s.%s", stem, kinds[i]);
		r = send_file(j, full, last_part(full), i == 0 && j->follow, err);
	}
	return r;
}

int job_send(struct job *j, const char *path, const char *as, struct ferry_error *err)
{
	struct stat st;

	if (j->area == AREA_CHECKPOINT)
		return send_checkpoint(j, path, err);
	if (stat(path, &st) < 0)
		return error_set(err, OCF_ERR_ARGS, errno, "%s: %s", path, strerror(errno));
	if (!S_ISDIR(st.st_mode))
		return send_file(j, path, as ? as : last_part(path), j->follow, err);
	if (j->follow)
		return error_set(err, OCF_ERR_ARGS, EISDIR,
				 "%s is a directory: only a file can be followed", path);
	return send_directory(j, path, as ? as : last_part(path), err);
}

/* ---- fetching ---- */

struct fetching {
	struct frame_request want;
	struct destination to;
};

static int get(struct job *j, void *arg, struct xfer_progress *p, struct ferry_error *err)
{
	struct fetching *f = arg;

	return xfer_get(j->x, &f->want, &f->to, p, err);
}

static int fetch_file(struct job *j, const char *name, const char *path, struct ferry_error *err)
{
	struct fetching f = { .to = { .dir = -1 } };
	int r = want(j, name, &f.want, err);

	if (r == 0)
		r = destination_local(path, &f.to, err);
	if (r == 0)
		r = one(j, name, get, &f, err);
	destination_close(&f.to);
	return r;
}

static int fetch_checkpoint(struct job *j, const char *name, const char *store,
			    struct ferry_error *err)
{
	static const char *const kinds[] = { "ram", "json" };
	const char *const stores[] = { store, NULL };
	const struct destination_roots here = { stores, NULL };
	char stem[PATH_MAX], full[PATH_MAX + 8];
	ferry_autoclose int held = -1;
	int r = checkpoint_stem(name, stem, err);

	for (int i = 0; r == 0 && i < 2; i++) {
		struct fetching f = { .to = { .dir = -1 } };
		struct frame_request local;

		snprintf(full, sizeof full, "%s.%s", stem, kinds[i]);
		r = want(j, full, &f.want, err);
		local = f.want;
		local.store[0] = '\0';
		if (r == 0)
			r = destination_find(&here, &local, true, &f.to, err);
		if (r == 0)
			r = one(j, full, get, &f, err);
		/* Keep the data locked until its manifest is here: else this node's ferryd may
		 * prune it as a leftover. */
		if (r == 0 && f.to.kind == DESTINATION_RAM)
			r = destination_join(&f.to, &held, err);
		destination_close(&f.to);
	}
	return r;
}

/* The peer's directory is listed before anything is fetched, because a connection does one thing at
 * a time. */
struct names {
	char **names;
	size_t n;
};

static int note(void *arg, const char *name, uint64_t size, struct ferry_error *err)
{
	struct names *l = arg;
	char **more = l->n % 64 == 0 ? realloc(l->names, (l->n + 64) * sizeof *more) : l->names;

	(void)size;
	if (more)
		l->names = more;
	if (!more || !(l->names[l->n] = strdup(name)))
		return error_set(err, OCF_ERR_GENERIC, ENOMEM,
				 "no memory for the names of %zu files", l->n);
	l->n++;
	return 0;
}

int job_fetch(struct job *j, const char *name, const char *as, struct ferry_error *err)
{
	struct names l = { NULL, 0 };
	struct frame_request w;
	int r;

	if (j->area == AREA_CHECKPOINT)
		return fetch_checkpoint(j, name, as ? as : ".", err);
	if (!as)
		as = last_part(name);
	r = want(j, name, &w, err);
	if (r == 0)
		r = xfer_list(j->x, &w, note, &l, err);
	for (size_t i = 0; r == 0 && i < l.n; i++) {
		char path[PATH_MAX];
		const char *rest =
			l.names[i] + strlen(name); /* "" for the file itself, else "/..." */

		if (strncmp(l.names[i], name, strlen(name)) != 0 || (*rest && *rest != '/') ||
		    (size_t)snprintf(path, sizeof path, "%s%s", as, rest) >= sizeof path) {
			r = error_set(err, OCF_ERR_GENERIC, EBADMSG,
				      "%.200s is not what was asked for", l.names[i]);
			break;
		}
		if (*rest) {
			char *slash = strrchr(path, '/');

			*slash = '\0';
			r = io_make_dirs(path, 0700);
			*slash = '/';
		}
		r = r < 0 ? error_set(err, OCF_ERR_GENERIC, -r,
				      "the directory of %s cannot be made: %s", path, strerror(-r))
			  : fetch_file(j, l.names[i], path, err);
	}
	for (size_t i = 0; i < l.n; i++)
		free(l.names[i]);
	free(l.names);
	return r;
}
