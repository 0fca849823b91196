/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes to the files of a container that has a checkpoint. */
#include "lib/container/volumes.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/owner/cib.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/xml.h"

/* File systems whose files are new after every boot */
#define VOLATILE_TYPES "(dev)?tmpfs|ramfs|proc|sysfs|cgroup2?|devpts|mqueue|hugetlbfs"

/* Allows for a file server that rounds time stamps, or whose clock could not be read. */
#define MARGIN_MS 1000
#define CIB_TIMEOUT_MS 10000

static const struct statefile probe_file = { STATEFILE_RUN "/probed", ".container", name_valid };
static const struct statefile override_file = { STATEFILE_RUN "/probed", ".restore", name_valid };

void volumes_note_probe(const struct container *ct)
{
	g_autofree char *text = g_strdup_printf("%lld", (long long)wall_ms());

	statefile_write(&probe_file, ct->opts->name, text, NULL);
}

/* Whether this node has probed the container since the wall clock time MS. True if unknown. */
static bool probed_since(const struct container *ct, int64_t ms)
{
	g_autofree char *text = NULL;
	const int r = statefile_read(&probe_file, ct->opts->name, &text, NULL, NULL);

	return r < 0 ? r != -ENOENT : g_ascii_strtoll(text, NULL, 10) >= ms;
}

static int64_t to_ms(struct timespec time)
{
	return time.tv_sec * INT64_C(1000) + time.tv_nsec / 1000000;
}

/*
 * Returns the sum of the epochs that the resource has under other names, or -1 if that is unknown.
 * It changes with each start under such a name.
 */
static int64_t sum_other_epochs(const struct container *ct)
{
	xml_autodoc xmlDoc *doc = NULL;
	g_autoptr(GArray) records = NULL;
	uint64_t sum = 0;

	if (owner_cib_read_all(deadline_min(ct->deadline, CIB_TIMEOUT_MS), &doc, NULL) < 0)
		return -1;
	records = owner_cib_find_by_disks(xmlDocGetRootElement(doc), NULL);
	for (unsigned int i = 0; i < records->len; i++) {
		const struct owner_record *owner = &g_array_index(records, struct owner_record, i);

		if (g_strcmp0(owner->resource, ct->opts->instance) == 0 &&
		    strcmp(owner->uuid, ct->uuid) != 0)
			sum += owner->epoch;
	}
	return (int64_t)(sum & INT64_MAX);
}

void volumes_note_names(struct container *ct)
{
	const int64_t sum = ct->state.format.writable_paths[0] ? sum_other_epochs(ct) : 0;

	ct->state.format.other_epochs = MAX(sum, 0);
}

void volumes_note_time(struct dump_format *format)
{
	static const struct timespec access_only[] = { { .tv_nsec = UTIME_NOW },
						       { .tv_nsec = UTIME_OMIT } };
	g_auto(GStrv) shares = g_strsplit(format->shared_paths, "\n", 0);
	struct stat st;

	format->written_ms = wall_ms();
	/*
	 * A file server's clock may be ahead. Read it by setting an atime, which updates the ctime.
	 */
	for (char **share = shares; *share; share++) {
		g_autofree char *dir = g_strconcat(*share, "/.", NULL);

		utimensat(AT_FDCWD, dir, access_only, 0);
		if (stat(dir, &st) == 0)
			format->written_ms = MAX(format->written_ms, to_ms(st.st_ctim));
	}
}

/* Whether ENTRY is the checkpoint store, or is on a volatile file system. */
static bool is_skipped(const FTSENT *entry, const struct stat *store)
{
	const struct stat *st = entry->fts_statp;
	const bool enters_file_system =
		entry->fts_level == FTS_ROOTLEVEL ||
		(entry->fts_info == FTS_D && st->st_dev != entry->fts_parent->fts_statp->st_dev);

	if (st->st_dev == store->st_dev && st->st_ino == store->st_ino)
		return true;
	return enters_file_system && io_is_on_file_system(entry->fts_path, VOLATILE_TYPES);
}

static bool is_created_after(const char *path, int64_t ms)
{
	struct statx st;

	return statx(AT_FDCWD, path, 0, STATX_BTIME, &st) == 0 && (st.stx_mask & STATX_BTIME) &&
	       st.stx_btime.tv_sec >= ms / 1000;
}

/*
 * Whether ENTRY has changed after LIMIT_MS. For a file the ctime counts, which no program can set.
 * A volume's own directory does not count if it is new, because mount_points may have just created
 * it.
 */
static bool has_changed(const FTSENT *entry, int64_t limit_ms)
{
	if (entry->fts_info == FTS_F)
		return to_ms(entry->fts_statp->st_ctim) > limit_ms;
	return entry->fts_info == FTS_D && to_ms(entry->fts_statp->st_mtim) > limit_ms &&
	       !(entry->fts_level == FTS_ROOTLEVEL && is_created_after(entry->fts_path, limit_ms));
}

static int search_tree(const struct container *ct, FTS *tree, struct ferry_error *err)
{
	const int64_t limit_ms = ct->state.format.written_ms + MARGIN_MS;
	struct stat store = { 0 };
	FTSENT *entry;

	stat(ct->opts->store, &store);
	while ((entry = fts_read(tree))) {
		const int info = entry->fts_info;

		if (info == FTS_DNR || info == FTS_NS || info == FTS_ERR) {
			/* NFS may never allow root to read a directory. */
			if (entry->fts_errno != ENOENT && entry->fts_errno != EACCES)
				return error_fail(err, EIO, "%s: %s", entry->fts_path,
						  strerror(entry->fts_errno));
		} else if (info != FTS_DP && is_skipped(entry, &store)) {
			fts_set(tree, entry, FTS_SKIP);
		} else if (has_changed(entry, limit_ms)) {
			return error_fail(err, ESTALE,
					  "%s has changed since the container was saved",
					  entry->fts_path);
		}
	}
	if (errno)
		return error_fail(err, EIO, "%s", strerror(errno));
	return 0;
}

static int search(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	g_auto(GStrv) paths = g_strsplit(ct->state.format.writable_paths, "\n", 0);
	FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
	int r;

	if (!tree)
		return error_fail(err, EIO, "%s", strerror(errno));
	r = search_tree(ct, tree, err);
	fts_close(tree);
	return r;
}

static bool is_touched_since(const char *path, int64_t ms)
{
	struct stat st;

	return stat(path, &st) == 0 && to_ms(st.st_mtim) >= ms;
}

int volumes_check_unchanged(struct container *ct, int64_t made_ms, struct ferry_error *err)
{
	const struct dump_format *format = &ct->state.format;
	g_autofree char *override = statefile_path(&override_file, ct->opts->name, NULL);
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (!format->writable_paths[0] || !format->written_ms)
		return 0;
	if (is_touched_since(override, made_ms))
		return 0;
	if (!probed_since(ct, made_ms) && sum_other_epochs(ct) == format->other_epochs)
		return 0;
	if (bounded("searching its volumes for changes", search, ct, NULL, 0,
		    deadline_reserve(ct->deadline, 3, INT32_MAX), &cause) == 0)
		return 0;
	/*
	 * The search's own code could make the checkpoint count as stale, and on_stale discard it.
	 */
	return error_fail(err, EAGAIN,
			  "%s; discard its checkpoint, or to restore it anyway, run on %s: touch "
			  "%s",
			  cause.text, ct->opts->node, override);
}
