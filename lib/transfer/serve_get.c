/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A session that sends: GET, and LIST for the names of files. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/transfer/send.h"
#include "lib/transfer/serve_priv.h"
#include "lib/transfer/state.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

static int give(struct session *s, const struct frame_request *w, struct source *source,
		const struct table *table, struct ferry_error *err)
{
	struct ratelimit pace = { .rate = w->amount / w->shares };
	_Atomic uint64_t kept = 0;
	struct work work = { .source = source,
			     .table = table,
			     .next = (uint64_t)w->share * TABLE_RUN,
			     .shares = w->shares,
			     .ask = w->resume,
			     .squeeze = COMPRESS_AUTO,
			     .pace = &pace,
			     .done = &s->note->done,
			     .kept = &kept };
	uint64_t size = source_size(source), digest;
	unsigned char body[8];
	int state = SENDER_IDLE, r;

	frame_put_u64(body, source_identity(source));
	r = send_step(s->c, &state, FRAME_FILE, size, body, sizeof body, err);
	if (r == 0)
		r = send_part(s->c, &state, &work, &s->room, err);
	if (r == 0)
		r = source_unchanged(source, err);
	if (r == 0 && table_digest(table, size, w->share, w->shares, &digest) < 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO, "a part of %s was forgotten", w->name);
	if (r == 0)
		r = send_finish(s->c, &state, size, digest, err);
	return r;
}

int session_get(struct session *s, const struct frame_head *h, struct ferry_error *err)
{
	struct destination place = { .dir = -1 };
	struct table table = { .head = NULL };
	struct source source;
	struct frame_request w;
	bool open = false;
	int fd = -1;
	int r = session_want(s, h, &w, err);

	if (r == 0)
		r = destination_find(&s->places, &w, false, &place, err);
	if (r == 0)
		r = destination_read(&place, &fd, err);
	if (r == 0) {
		r = source_take(fd, w.name, false, &source, err);
		open = r == 0;
	}
	if (r == 0)
		r = table_create(NULL, &w, source_size(&source), &table, NULL, err);
	if (r == 0) {
		session_note(s, w.name, source_size(&source), true);
		r = give(s, &w, &source, &table, err);
	}
	if (r == 0)
		s->state = receiver_next(s->state, FRAME_DONE);
	table_close(&table, false);
	if (open)
		source_close(&source);
	destination_close(&place);
	return r;
}

/* ---- what there is ---- */

static int tell(struct session *s, const char *name, uint64_t size, struct ferry_error *err)
{
	return channel_send(s->c, FRAME_ENTRY, size, name, strlen(name), err);
}

/* List every file below DIR, which is called NAME; takes ownership of DIR. Files whose name no peer
 * could ask for are skipped. */
static int list_below(struct session *s, int dir, const char *name, int depth, uint64_t *count,
		      struct ferry_error *err)
{
	ferry_autoclosedir DIR *d = fdopendir(dir);
	struct dirent *entry;
	int r = 0;

	if (!d) {
		close(dir);
		return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be listed: %s", name,
				 strerror(errno));
	}
	while (r == 0 && (entry = readdir(d))) {
		char full[FRAME_NAME_SIZE];
		struct stat st;

		if ((size_t)snprintf(full, sizeof full, "%s%s%s", name, *name ? "/" : "",
				     entry->d_name) >= sizeof full ||
		    !frame_path_valid(full) ||
		    fstatat(dirfd(d), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		if (S_ISREG(st.st_mode)) {
			r = tell(s, full, (uint64_t)st.st_size, err);
			++*count;
		} else if (S_ISDIR(st.st_mode) && depth < FRAME_DEPTH_MAX) {
			int below = openat(dirfd(d), entry->d_name,
					   O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

			if (below >= 0)
				r = list_below(s, below, full, depth + 1, count, err);
		}
	}
	return r;
}

int session_list(struct session *s, const struct frame_head *h, struct ferry_error *err)
{
	struct destination place = { .dir = -1 };
	struct frame_request w;
	uint64_t count = 1;
	struct stat st;
	int below = -1;
	int r = session_want(s, h, &w, err);

	if (r == 0)
		r = destination_find(&s->places, &w, false, &place, err);
	if (r == 0 && fstatat(place.dir, place.name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		r = error_set(err, OCF_ERR_GENERIC, errno, "%s/%s: %s", place.shown, place.name,
			      strerror(errno));
	if (r == 0 && S_ISDIR(st.st_mode) && w.area == AREA_FILES) {
		below = openat(place.dir, place.name,
			       O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		count = 0;
		r = below < 0 ? error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be opened: %s",
					  w.name, strerror(errno))
			      : list_below(s, below, w.name, 1, &count, err);
	} else if (r == 0) {
		r = S_ISREG(st.st_mode) ? tell(s, w.name, (uint64_t)st.st_size, err)
					: error_set(err, OCF_ERR_GENERIC, EINVAL,
						    "%s is no regular file", w.name);
	}
	destination_close(&place);
	return r < 0 ? r : channel_send(s->c, FRAME_DONE, count, NULL, 0, err);
}
