/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Splits a send or fetch command into transfers of single files. */
#include "helpers/xfer/job.h"

#include <errno.h>
#include <glib.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "helpers/xfer/follow.h"
#include "helpers/xfer/progress.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static int make_request(const struct job *job, const char *name, struct frame_request *ret_request,
			struct ferry_error *err)
{
	*ret_request = (struct frame_request){ .area = job->area, .stripes = 1 };
	if (!frame_path_valid(name))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "invalid name \"%.200s\"; use --as with A-Z a-z 0-9 . _ + : @ - "
				 "and no leading dots",
				 name);
	snprintf(ret_request->name, sizeof ret_request->name, "%s", name);
	if (job->store)
		snprintf(ret_request->store, sizeof ret_request->store, "%s", job->store);
	return 0;
}

/* Send SOURCE or, if that is NULL, fetch to DEST. Shows progress and updates the totals. */
static int transfer_file(struct job *job, const struct frame_request *request,
			 struct source *source, const struct destination *dest,
			 struct ferry_error *err)
{
	struct xfer_progress progress = { .size = 0 };
	struct progress_meter meter;
	bool has_meter = job->progress && progress_begin(&meter, request->name, &progress);
	int r;

	if (source)
		r = xfer_put(job->xfer, source, request, &progress, err);
	else
		r = xfer_get(job->xfer, request, dest, &progress, err);
	if (has_meter)
		progress_end(&meter);
	job->retries += progress.retries;
	if (r < 0)
		return r;

	job->files++;
	job->bytes += progress.size;
	job->kept += progress.kept;
	return 0;
}

static int send_growing(struct job *job, const struct frame_request *request, struct source *source,
			struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct ringbuf *ringbuf = NULL;
	pthread_t thread;
	int r;

	source->max_size = job->max_size;
	if (job->ringbuf_path && ringbuf_open(job->ringbuf_path, &ringbuf, &cause) < 0)
		log_info("%s; reading from disk instead", cause.text);
	if (ringbuf)
		source_use_ringbuf(source, ringbuf);

	r = follow_begin(source, &thread, err);
	if (r == 0) {
		r = transfer_file(job, request, source, NULL, err);
		follow_end(thread);
	}
	ringbuf_close(ringbuf);
	return r;
}

static int send_file(struct job *job, const char *path, const char *name, bool follow,
		     struct ferry_error *err)
{
	struct frame_request request;
	struct source source;
	int r = make_request(job, name, &request, err);

	if (r < 0)
		return r;
	r = source_open(path, follow, &source, err);
	if (r < 0)
		return r;
	if (follow)
		r = send_growing(job, &request, &source, err);
	else
		r = transfer_file(job, &request, &source, NULL, err);
	source_close(&source);
	return r;
}

/* Derive the names of a checkpoint's two files from PATH, whose suffix is optional. */
static int checkpoint_paths(const char *path, char **ret_data, char **ret_manifest,
			    struct ferry_error *err)
{
	size_t len = strlen(path);

	if (len > 4 && g_str_has_suffix(path, ".ram"))
		len -= 4;
	else if (len > 5 && g_str_has_suffix(path, ".json"))
		len -= 5;
	if (len >= PATH_MAX - 5) {
		error_set(err, OCF_ERR_ARGS, ENAMETOOLONG, "checkpoint name too long");
		return -ENAMETOOLONG;
	}
	*ret_data = g_strdup_printf("%.*s.ram", (int)len, path);
	*ret_manifest = g_strdup_printf("%.*s.json", (int)len, path);
	return 0;
}

/* The manifest goes last, because it marks the checkpoint as complete. */
static int send_checkpoint(struct job *job, const char *path, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_autofree char *data = NULL, *manifest = NULL;
	int r = checkpoint_paths(path, &data, &manifest, err);

	if (r < 0)
		return r;
	r = send_file(job, data, basename(data), job->follow, &cause);
	if (r == -EEXIST)
		log_warning("%s; it was neither compared nor replaced; if it is damaged, delete "
			    "it there and send it again",
			    cause.text);
	if (r == 0)
		r = send_file(job, manifest, basename(manifest), false, &cause);
	/* The manifest gives -EEXIST too if it is sent again after a lost acknowledgement. */
	if (r == 0 || r == -EEXIST)
		return 0;
	return error_copy_as(err, -r, &cause);
}

int job_send(struct job *job, const char *path, const char *target, struct ferry_error *err)
{
	struct stat st;

	if (job->area == AREA_CHECKPOINT)
		return send_checkpoint(job, path, err);
	if (stat(path, &st) < 0)
		return error_set(err, OCF_ERR_ARGS, errno, "%s: %s", path, strerror(errno));
	return send_file(job, path, target ? target : basename(path), job->follow, err);
}

static int fetch_file(struct job *job, const char *name, const char *path, struct ferry_error *err)
{
	ferry_cleanup(destination_close) struct destination dest = { .dir = -1 };
	struct frame_request request;
	int r = make_request(job, name, &request, err);

	if (r < 0)
		return r;
	r = destination_local(path, &dest, err);
	if (r < 0)
		return r;
	return transfer_file(job, &request, NULL, &dest, err);
}

/* Fetch one file of a checkpoint. Unless RET_LOCK_FD is NULL, keep it locked. */
static int fetch_to_store(struct job *job, const char *name, const char *store, int *ret_lock_fd,
			  struct ferry_error *err)
{
	ferry_cleanup(destination_close) struct destination dest = { .dir = -1 };
	const char *const stores[] = { store, NULL };
	const struct destination_roots roots = { .stores = stores };
	struct frame_request remote, local;
	int r = make_request(job, name, &remote, err);

	if (r < 0)
		return r;
	local = remote;
	local.store[0] = '\0';
	r = destination_find(&roots, &local, true, &dest, err);
	if (r < 0)
		return r;
	r = transfer_file(job, &remote, NULL, &dest, err);
	if (r < 0 || !ret_lock_fd)
		return r;
	return destination_join(&dest, ret_lock_fd, err);
}

static int fetch_checkpoint(struct job *job, const char *name, const char *store,
			    struct ferry_error *err)
{
	ferry_autofree char *data = NULL, *manifest = NULL;
	ferry_autoclose int lock_fd = -1;
	int r = checkpoint_paths(name, &data, &manifest, err);

	if (r < 0)
		return r;
	/* Lock the data until its manifest has arrived, or the local ferryd may prune it. */
	r = fetch_to_store(job, data, store, &lock_fd, err);
	if (r < 0)
		return r;
	return fetch_to_store(job, manifest, store, NULL, err);
}

int job_fetch(struct job *job, const char *name, const char *target, struct ferry_error *err)
{
	if (job->area == AREA_CHECKPOINT)
		return fetch_checkpoint(job, name, target ? target : ".", err);
	return fetch_file(job, name, target ? target : basename(name), err);
}
