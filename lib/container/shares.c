/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of a container's volumes are on shared file systems. */
#include "lib/container/shares.h"

#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/container/driver.h"
#include "lib/owner/by_disk.h"
#include "lib/owner/by_mount.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/mountinfo.h"
#include "lib/util/xml.h"

/*
 * The shares are listed in a resource template, for the reasons in lib/owner/cib.h. These formats
 * take the container's name.
 */
#define TEMPLATE_ID "ferry-shares-%s"
#define TEMPLATE_XPATH "//template[@id='" TEMPLATE_ID "']"

#define REMEMBER_TIMEOUT_MS 10000
#define FIND_DRBD_TIMEOUT_MS 10000

#define FSTAB "/etc/fstab"
#define NODE_MOUNTS "/proc/self/mounts"

/* The types of shares. In fstab, fuse.glusterfs is called glusterfs. */
#define SHARE_PATTERN "^(" IO_SHARED_TYPES "|glusterfs)$"

struct mount {
	char *dir;
	bool shared, writable;
	bool optional; /* the node may be up without it */
};

static void mount_free(void *arg)
{
	struct mount *mount = arg;

	g_free(mount->dir);
	g_free(mount);
}

/*
 * Read FILE, in the format of fstab(5). The caller frees *RET_MOUNTS, even after an error. Any
 * failure gives -EIO, so that -ENOENT cannot be taken for a missing checkpoint.
 */
static int read_mounts(const char *file, GPtrArray **ret_mounts, struct ferry_error *err)
{
	FILE *stream = setmntent(file, "re");
	const struct mntent *entry;
	bool failed;

	*ret_mounts = g_ptr_array_new_with_free_func(mount_free);
	if (!stream)
		return error_fail(err, EIO, "%s: %s", file, strerror(errno));
	while ((entry = getmntent(stream))) {
		struct mount *mount = g_new(struct mount, 1);

		mount->dir = g_canonicalize_filename(entry->mnt_dir, "/");
		mount->shared =
			g_regex_match_simple(SHARE_PATTERN, entry->mnt_type, G_REGEX_RAW, 0);
		mount->writable = !hasmntopt(entry, "ro");
		mount->optional = hasmntopt(entry, "noauto") || hasmntopt(entry, "nofail");
		g_ptr_array_add(*ret_mounts, mount);
	}
	failed = ferror(stream);
	endmntent(stream);
	if (failed)
		return error_fail(err, EIO, "%s: cannot read it", file);
	return 0;
}

/* The last mount on DIR, which hides the others, or NULL. */
static const struct mount *find_mount(const GPtrArray *mounts, const char *dir)
{
	for (unsigned int i = mounts->len; i-- > 0;) {
		const struct mount *mount = mounts->pdata[i];

		if (strcmp(mount->dir, dir) == 0)
			return mount;
	}
	return NULL;
}

/* The rest of PATH if that is strictly below DIR, else NULL. Both are canonical. */
static const char *path_below(const char *path, const char *dir)
{
	const size_t len = strcmp(dir, "/") == 0 ? 0 : strlen(dir);

	return strncmp(path, dir, len) == 0 && path[len] == '/' && path[len + 1] ? path + len
										 : NULL;
}

/* Returns PATH in canonical form, and without symbolic links if it exists. The caller frees it. */
static char *resolve(const char *path)
{
	char real[PATH_MAX];

	return g_canonicalize_filename(realpath(path, real) ? real : path, "/");
}

static bool overlap(const char *a, const char *b)
{
	g_autofree char *real_a = resolve(a), *real_b = resolve(b);

	return strcmp(real_a, real_b) == 0 || path_below(real_a, real_b) ||
	       path_below(real_b, real_a);
}

static bool is_on_share(const char *path)
{
	g_autofree char *inside = g_strconcat(path, "/.", NULL); /* triggers an automount */

	return io_is_on_file_system(access(inside, F_OK) == 0 ? inside : path, IO_SHARED_TYPES);
}

/*
 * Whether PATH is a directory on no share. If it is missing, its parent decides, because
 * mount_points may create it later.
 */
static bool is_local_directory(const char *path)
{
	g_autofree char *parent = g_path_get_dirname(path);

	if (access(path, F_OK) < 0 && errno == ENOENT)
		return is_local_directory(parent);
	return g_file_test(path, G_FILE_TEST_IS_DIR) && !is_on_share(path);
}

char *shares_find_local_volume(const char *run_opts, const char *moved)
{
	g_auto(GStrv) volumes = command_option_values(run_opts, "--volume", "-v");

	for (char **volume = volumes; *volume; volume++) {
		g_auto(GStrv) parts = g_strsplit(*volume, ":", 3);

		if (**volume != '/' || !parts[1])
			continue;
		if (parts[2] && g_regex_match_simple("(^|,)ro(,|$)", parts[2], G_REGEX_RAW, 0))
			continue;
		if (!(moved && overlap(parts[0], moved)) && is_local_directory(parts[0]))
			return g_strdup(parts[0]);
	}
	return NULL;
}

static int require_all_volumes(const struct container_info *info, struct ferry_error *err)
{
	if (!info->has_unlisted_volumes)
		return 0;
	return error_fail(err, E2BIG,
			  "cannot list its writable volumes; their paths must total less than %d "
			  "bytes and have no newline, and a bundle needs its config.json",
			  PATH_MAX);
}

/*
 * Classify the volume SOURCE, which the container has mounted on TARGET. Shares at or below it go
 * to SHARES, and the volume goes to LOCAL_PATHS if it provably is on none. The container's own
 * MOUNTS decide, because the node may have mounted or unmounted a share since the start.
 */
static void note_volume(const GPtrArray *mounts, const char *source, const char *target,
			const char *const targets[], GPtrArray *shares, char local_paths[PATH_MAX])
{
	g_autofree char *dir = g_canonicalize_filename(target, "/");
	const struct mount *top = find_mount(mounts, dir); /* NULL behind a symbolic link */
	/* After a chroot(), MOUNTS lacks "/" and all that is outside, so it proves nothing. */
	bool local = top ? !top->shared : find_mount(mounts, "/") != NULL;

	ptr_array_for_each (const struct mount, mount, mounts) {
		const char *rest = top ? path_below(mount->dir, dir) : "";
		g_autofree char *path = NULL;

		if (!mount->shared || !mount->writable || !rest)
			continue;
		path = g_build_filename(source, rest, NULL);
		if (local && is_on_share(path) && !is_on_share(source)) {
			g_ptr_array_add(shares, g_strdup(path));
			continue;
		}
		if (!g_strv_contains(targets, mount->dir))
			local = false;
	}
	if (local)
		path_list_add(local_paths, source); /* it has fitted into writable_paths */
	else if (top ? top->shared : is_on_share(source))
		g_ptr_array_add(shares, g_strdup(source));
}

static int note_volumes(const struct container *ct, GPtrArray *shares, char local_paths[PATH_MAX],
			struct ferry_error *err)
{
	g_autofree char *file = g_strdup_printf("/proc/%d/mounts", (int)ct->info.pid);
	g_auto(GStrv) sources = g_strsplit(ct->info.writable_paths, "\n", 0);
	g_auto(GStrv) targets = g_strsplit(ct->info.writable_targets, "\n", 0);
	g_autoptr(GPtrArray) mounts = NULL;
	int r = 0;

	if (sources[0])
		r = read_mounts(file, &mounts, err);
	local_paths[0] = '\0';
	for (size_t i = 0; r == 0 && sources[i] && targets[i]; i++)
		note_volume(mounts, sources[i], targets[i], (const char *const *)targets, shares,
			    local_paths);
	return r;
}

int shares_note(const struct container *ct, struct dump_format *format, struct ferry_error *err)
{
	g_autoptr(GPtrArray) shares = g_ptr_array_new_with_free_func(g_free);
	const int r = note_volumes(ct, shares, format->local_paths, err);

	if (r < 0)
		return r;
	format->shared_paths[0] = '\0';
	for (unsigned int i = 0; i < shares->len; i++) {
		if (!path_list_fits(format->shared_paths, shares->pdata[i]))
			return error_fail(err, E2BIG,
					  "cannot list the shares in its volumes; their paths must "
					  "total less than %d bytes and have no newline",
					  PATH_MAX);
		path_list_add(format->shared_paths, shares->pdata[i]);
	}
	return require_all_volumes(&ct->info, err);
}

/* Read from the CIB which paths have been on a share, on any node. The caller frees *RET_PATHS. */
static int read_remembered(const struct container *ct, char ***ret_paths, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(TEMPLATE_XPATH, ct->opts->name), *list = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, ct->deadline, &doc, err);

	if (r < 0)
		return r;
	if (doc)
		list = g_uri_unescape_string(cib_nvpair(xmlDocGetRootElement(doc),
							"meta_attributes", "paths"),
					     NULL);
	*ret_paths = g_strsplit(list ? list : "", "\n", 0);
	return 0;
}

static int write_remembered(const struct container *ct, const char *list, struct ferry_error *err)
{
	g_autofree char *id = g_strdup_printf(TEMPLATE_ID, ct->opts->name);
	g_autofree char *value = g_uri_escape_string(list, "/", FALSE);
	g_autofree char *xml = g_strdup_printf("<resources><template id='%s' class='ocf' "
					       "provider='ferry' type='vm'>"
					       "<meta_attributes id='%s-meta'><nvpair "
					       "id='%s-meta-paths' name='paths' value='%s'/>"
					       "</meta_attributes></template></resources>",
					       id, id, id, value);

	return pacemaker_merge("resources", xml, ct->deadline, err);
}

static int remember(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	g_autoptr(GString) list = g_string_new(NULL);
	g_autoptr(GPtrArray) shares = g_ptr_array_new_with_free_func(g_free);
	g_auto(GStrv) known = NULL;
	char local_paths[PATH_MAX];
	int r = note_volumes(ct, shares, local_paths, err);

	if (!container_store_is_local(ct->opts) && is_on_share(ct->opts->store))
		g_ptr_array_add(shares, g_strdup(ct->opts->store));
	if (r < 0 || shares->len == 0)
		return r;
	r = read_remembered(ct, &known, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < shares->len; i++)
		if (!g_strv_contains((const char *const *)known, shares->pdata[i]))
			g_string_append_printf(list, "\n%s", (const char *)shares->pdata[i]);
	if (list->len == 0)
		return 0;
	for (char **path = known; *path; path++)
		g_string_append_printf(list, "\n%s", *path);
	return write_remembered(ct, list->str + 1, err);
}

void shares_remember(struct container *ct)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (bounded("looking for its shares", remember, ct, NULL, 0,
		    deadline_min(deadline_half(ct->deadline), REMEMBER_TIMEOUT_MS), &err) < 0)
		log_warning("%s: cannot record its shares: %s", ct->opts->name, err.text);
}

static int require_share(const struct container *ct, const char *path, struct ferry_error *err)
{
	if (is_on_share(path))
		return 0;
	return error_fail(err, ENOMEDIUM,
			  "%s was on a shared file system; mount that, or if it is gone for good, "
			  "run: cibadmin --delete --xpath \"" TEMPLATE_XPATH "\"",
			  path, ct->opts->name);
}

int shares_check_store(const struct container *ct, struct ferry_error *err)
{
	g_auto(GStrv) known = NULL;
	int r = read_remembered(ct, &known, err);

	if (r < 0 || !g_strv_contains((const char *const *)known, ct->opts->store))
		return r;
	return require_share(ct, ct->opts->store, err);
}

static int check_remembered(const struct container *ct, char *const volumes[],
			    struct ferry_error *err)
{
	g_auto(GStrv) known = NULL;
	int r = read_remembered(ct, &known, err);

	if (r < 0)
		return r;
	for (char **path = known; *path; path++)
		for (char *const *volume = volumes; r == 0 && *volume; volume++)
			if (overlap(*path, *volume))
				r = require_share(ct, *path, err);
	return r;
}

/* Returns -ENOMEDIUM if one of VOLUMES needs SHARE, which should be mounted on DIR and is not. */
static int check_unused(char *const volumes[], const struct mount *share, const char *dir,
			struct ferry_error *err)
{
	for (char *const *path = volumes; *path; path++) {
		g_autofree char *real = resolve(*path);

		if (strcmp(real, dir) == 0 || path_below(real, dir) ||
		    (path_below(dir, real) && share->writable && !share->optional))
			return error_fail(err, ENOMEDIUM,
					  "%s is not mounted, so the volume %s lacks its data; "
					  "mount it, or remove it from " FSTAB,
					  share->dir, *path);
	}
	return 0;
}

static int check_fstab(char *const volumes[], struct ferry_error *err)
{
	g_autoptr(GPtrArray) wanted = NULL, mounts = NULL;
	int r;

	if (access(FSTAB, F_OK) < 0 && errno == ENOENT)
		return 0;
	r = read_mounts(FSTAB, &wanted, err);
	if (r == 0)
		r = read_mounts(NODE_MOUNTS, &mounts, err);
	for (unsigned int i = 0; r == 0 && i < wanted->len; i++) {
		const struct mount *share = wanted->pdata[i];
		g_autofree char *dir = NULL;

		/* Compare the name before resolving it, which could hang on an unrelated share. */
		if (!share->shared || find_mount(mounts, share->dir))
			continue;
		dir = resolve(share->dir);
		if (!find_mount(mounts, dir))
			r = check_unused(volumes, share, dir, err);
	}
	return r;
}

int shares_check_mounted(const struct container *ct, struct ferry_error *err)
{
	g_auto(GStrv) volumes = NULL;
	struct container_info info;
	int r = ct->driver->query(ct, &info, err);

	if (r < 0)
		return r;
	r = require_all_volumes(&info, err);
	if (r < 0)
		return r;
	volumes = g_strsplit(info.writable_paths, "\n", 0);
	r = check_fstab(volumes, err);
	if (r < 0)
		return r;
	return check_remembered(ct, volumes, err);
}

/* The ID of the mount that PATH is on, or would be created on; 0 if that is unknown. */
static uint64_t get_mount_id(const char *path)
{
	g_autofree char *parent = g_path_get_dirname(path);
	struct statx st;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) == 0)
		return st.stx_mask & STATX_MNT_ID ? st.stx_mnt_id : 0;
	if ((errno == ENOENT || errno == EACCES) && strcmp(parent, path) != 0)
		return get_mount_id(parent);
	return 0;
}

/* Whether one of the resolved PATHS, which are on the mounts IDS, may have files on MOUNT. */
static bool has_files_on(char *const paths[], const uint64_t ids[], const struct mount_info *mount)
{
	const char *dir = mount->dir;

	for (size_t i = 0; paths[i]; i++) {
		if (ids[i] == mount->id || path_below(dir, paths[i]))
			return true;
		if (ids[i] == 0 && (strcmp(paths[i], dir) == 0 || path_below(paths[i], dir)))
			return true;
	}
	return false;
}

/*
 * Whether the only copy of a checkpoint is on MOUNT's file system. An older replica of that lacks
 * the checkpoint too, so the owner record need not name its disks.
 */
static bool has_only_store(const struct container *ct, const struct mount_info *mount)
{
	const char *peers = ct->opts->checkpoint_peers;
	const char *dir = mount->dir;
	struct stat mounted, store;

	/* A FUSE file system may spread its files over several others. */
	if ((peers && peers[0]) || g_str_has_prefix(mount->type, "fuse"))
		return false;
	if (get_mount_id(ct->opts->store) == mount->id)
		return true;
	/* MOUNT may be a bind mount of the same file system. */
	return get_mount_id(dir) == mount->id && stat(dir, &mounted) == 0 &&
	       stat(ct->opts->store, &store) == 0 && store.st_dev == mounted.st_dev;
}

/* Add the DRBD devices below VOLUMES, one path per line. This hangs if one is on a dead share. */
static int add_volumes(const struct container *ct, const char *volumes, GString *disks,
		       struct ferry_error *err)
{
	g_auto(GStrv) paths = g_strsplit(volumes, "\n", 0);
	g_autofree uint64_t *ids = g_new(uint64_t, g_strv_length(paths));
	g_autoptr(GPtrArray) mounts = NULL;

	for (size_t i = 0; paths[i]; i++) {
		g_autofree char *given = paths[i];

		paths[i] = resolve(given);
		ids[i] = get_mount_id(paths[i]);
	}
	mounts = mountinfo_read(MOUNTINFO_SELF, err);
	if (!mounts)
		return -EIO;
	ptr_array_for_each (const struct mount_info, mount, mounts)
		if (has_files_on(paths, ids, mount) && !has_only_store(ct, mount))
			owner_add_mount(disks, mount, ct->deadline);
	return 0;
}

static int find_drbd(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	struct container_info info = ct->info;
	g_autoptr(GString) disks = g_string_new(NULL);
	int r = 0;

	/* Unless the container runs, CT->info is from before its creation. */
	if (!container_is_active(ct))
		r = ct->driver->query(ct, &info, err);
	if (r < 0)
		return r;
	r = require_all_volumes(&info, err);
	if (r < 0)
		return r;
	r = add_volumes(ct, info.writable_paths, disks, err);
	if (r < 0)
		return r;
	owner_fit_disks(disks->str, reply);
	return 0;
}

void shares_note_drbd(struct container *ct)
{
	const struct ferry_deadline deadline =
		deadline_min(deadline_half(ct->deadline), FIND_DRBD_TIMEOUT_MS);
	struct ferry_error err = FERRY_ERROR_INIT;
	g_autoptr(GString) unknown = g_string_new(NULL);

	if (ct->state.dumped || ct->state.dumping) {
		memcpy(ct->shared.disks, ct->state.format.disks, sizeof ct->shared.disks);
		return;
	}
	if (bounded("looking for its disks", find_drbd, ct, ct->shared.disks,
		    sizeof ct->shared.disks, deadline, &err) == 0)
		return;
	log_warning("%s: its volumes count as being on any DRBD resource: %s", ct->opts->name,
		    err.text);
	owner_add_disk(unknown, "", "", OWNER_UNKNOWN_DISK);
	owner_fit_disks(unknown->str, ct->shared.disks);
}

int shares_check_kept(const struct dump_format *format, struct ferry_error *err)
{
	g_auto(GStrv) paths = g_strsplit(format->shared_paths, "\n", 0);

	for (char **path = paths; *path; path++)
		if (!is_on_share(*path))
			return error_fail(err, ENOMEDIUM,
					  "%s was on a shared file system when the container was "
					  "saved; mount that on this node",
					  *path);
	return 0;
}

/* A share that is at or below VOLUME, and not among KNOWN; or NULL. The caller frees it. */
static char *find_added(const GPtrArray *mounts, const char *volume, const char *const known[])
{
	g_autofree char *real = resolve(volume);

	if (is_on_share(volume))
		return g_strdup(volume);
	ptr_array_for_each (const struct mount, mount, mounts) {
		const char *rest = path_below(mount->dir, real);
		g_autofree char *path = rest ? g_build_filename(volume, rest, NULL) : NULL;

		if (path && mount->shared && mount->writable && !g_strv_contains(known, path))
			return take_ptr(path);
	}
	return NULL;
}

int shares_check_added(const struct dump_format *format, struct ferry_error *err)
{
	g_auto(GStrv) shared = g_strsplit(format->shared_paths, "\n", 0);
	g_auto(GStrv) local = g_strsplit(format->local_paths, "\n", 0);
	g_autoptr(GPtrArray) mounts = NULL;
	int r = 0;

	if (local[0])
		r = read_mounts(NODE_MOUNTS, &mounts, err);
	for (char **volume = local; r == 0 && *volume; volume++) {
		g_autofree char *path = find_added(mounts, *volume, (const char *const *)shared);

		if (path)
			r = error_fail(err, ESTALE,
				       "%s is on a shared file system, which the container did not "
				       "have",
				       path);
	}
	return r;
}
