/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The driver for podman. A dump is a checkpoint that podman has exported, which also has the
 * container's configuration, the changes to its root file system and its anonymous volumes.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/network.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"

#define EXPORT_FILE "podman.tar"

/* A volume's files are set aside as VOLUME.dumped-TIME if a dump contains them too. */
#define DUMPED_INFIX ".dumped-"

/* Bytes that an import must leave free, so that CRIU's log can be trusted */
#define IMPORT_RESERVE (8 * 1024 * 1024)

/* The monitor runs the health check. From a systemd timer it could collide with a dump. */
#define ENV_NO_TIMER "DISABLE_HC_SYSTEMD=true"

/* Makes podman run the wrapper of netavark, which guards the network: see network.h. */
#define ENV_GUARD "CONTAINERS_HELPER_BINARY_DIR=" RUNTIME_WRAPPERS

#define NO_SPACE_TEXT "(database or disk is full|no space left on device)"

/* Matches podman's failure to record a container's state, but no error of a program in it. */
#define NO_SPACE_PATTERN "Error: .*container [0-9a-f]{64}.*" NO_SPACE_TEXT

static const char *const plain_env[] = { ENV_NO_TIMER, NULL };

/*
 * The ID of an adopted container, to which no label can be added. It must still be known after a
 * crash. No other container gets that ID, so the file can be left behind.
 */
static const struct statefile adopted_file = { STATEFILE_LIB "/adopted", ".id", name_valid };

/* The "id" of an exited container that a stop could not remove, and the "time" of that stop. */
static const struct statefile left_file = { STATEFILE_RUN "/container", ".left", name_valid };

static GPtrArray *podman(const struct container *ct)
{
	GPtrArray *command = command_new("podman");

	if (ct->opts->runtime)
		command_add(command, "--runtime", ct->opts->runtime, NULL);
	return command;
}

static bool is_disk_full(const struct ferry_error *err)
{
	return g_regex_match_simple(NO_SPACE_PATTERN, err->text, G_REGEX_RAW, 0);
}

/* Run podman with ARGS, which end with NULL. Returns as command_run() does, or -ENOSPC. */
static int run_podman(const struct container *ct, const char *const args[], struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = podman(ct);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	command_add_all(command, args);
	r = command_run(command, plain_env, ct->deadline, &cause);
	if (r == 0)
		return 0;
	return error_copy_as(err, is_disk_full(&cause) ? ENOSPC : -r, &cause);
}

#define PODMAN(ct, err, ...) run_podman(ct, ARGV(__VA_ARGS__), err)

/* Returns 0, or -ENOENT without filling ERR if podman's error has the text MISSING. */
static int inspect(const struct container *ct, const char *kind, const char *name,
		   const char *format, const char *missing, struct run_result *result,
		   struct ferry_error *err)
{
	int r = run(ARGV("podman", kind, "inspect", "--format", format, name), plain_env,
		    ct->deadline, result, err);

	if (r < 0 || result->status == 0)
		return r;
	if (strstr(result->err_lines, missing))
		return -ENOENT;
	return error_fail(err, EIO, "podman %s inspect exited with %d: %s", kind, result->status,
			  result->err);
}

/* Whether a container without Ferry's label is this resource's. If so, its ID is recorded. */
static bool adopt(const struct container *ct, const struct container_info *info)
{
	/* A restore begins only while the name is free, and brings back the dump's labels. */
	const bool restoring =
		ct->state.meta.state == RUN_META_HELD && !ct->state.dumped && !ct->state.dumping;
	const bool takeover = info->status != CONTAINER_STOPPED && info->same_command;
	g_autofree char *id = NULL;

	if (statefile_read(&adopted_file, ct->opts->name, &id, NULL, NULL) == 0 &&
	    strcmp(id, info->id) == 0)
		return true;
	if (!restoring && !takeover && !container_has_process(ct, info->pid))
		return false;
	call_or_warn(statefile_write, &adopted_file, ct->opts->name, info->id);
	return true;
}

/* Returns when a stop has left the container with this ID, by the wall clock; or 0. */
static int64_t get_left_ms(const struct container *ct, const char *id)
{
	json_auto struct json_object *obj = NULL;

	if (statefile_read_json(&left_file, ct->opts->name, &obj, NULL) < 0 ||
	    !g_str_equal(id, json_get_string(obj, "id")))
		return 0;
	return json_get_number(obj, "time");
}

/*
 * Whether neither the recorded process exists, nor podman's monitor of a container of this name.
 * Other users have containers of their own, and can give a process any command line.
 */
static bool has_no_process(const struct container *ct)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	g_autofree char *name = g_regex_escape_string(ct->opts->name, -1);
	g_autofree char *pattern = g_strdup_printf("^[^ ]*conmon .* -n %s ", name);

	if (container_has_process(ct, ct->state.pid) ||
	    run(ARGV("pgrep", "--uid=0", "--full", "--list-full", pattern), NULL, ct->deadline,
		&result, NULL) < 0)
		return false;
	/* The monitor of an exec session can outlive the container by minutes. */
	return result.status <= 1 &&
	       !g_regex_match_simple("^(?!.* --exec-process-spec ).", result.out,
				     G_REGEX_MULTILINE | G_REGEX_RAW, 0);
}

/*
 * podman inspect writes to record an exit, and to prepare its storage after a boot. If a full disk
 * is the CAUSE of its failure, the processes show that the container is not running. That answer
 * hides a dump that podman has not exported, so for a held container it is the last resort of a
 * stop. It never suffices for a start, which must know whether another container has the name.
 */
static int explain_failed_query(const struct container *ct, const struct ferry_error *cause,
				struct container_info *ret_info, struct ferry_error *err)
{
	const bool is_known = ct->state.id[0] && strstr(cause->text, ct->state.id);

	if (!g_regex_match_simple(NO_SPACE_TEXT, cause->text, G_REGEX_RAW, 0) ||
	    (ct->state.meta.state == RUN_META_HELD && !ct->may_lose_dump) ||
	    !(is_known || ct->is_stopping || ct->is_monitoring) || !has_no_process(ct))
		return error_copy(err, cause);
	ret_info->is_partial = true;
	if (!is_known)
		return 0;
	ret_info->status = CONTAINER_STOPPED;
	memcpy(ret_info->id, ct->state.id, sizeof ret_info->id);
	memcpy(ret_info->netns, ct->state.netns, sizeof ret_info->netns);
	return 0;
}

static int query_name(const struct container *ct, struct container_info *ret_info,
		      struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	*ret_info = (struct container_info){ .status = CONTAINER_ABSENT };
	if (!run_is_installed("podman"))
		return 0;
	r = inspect(ct, "container", ct->opts->name, "{{json .}}", "no such container", &result,
		    &cause);
	if (r < 0)
		return r == -ENOENT ? 0 : explain_failed_query(ct, &cause, ret_info, err);
	r = podman_parse_inspect(result.out, result.out_len, ct->opts, ret_info, err);
	if (r < 0)
		return r;
	if (ret_info->status != CONTAINER_ABSENT && !ret_info->labelled && !adopt(ct, ret_info)) {
		struct container_info other = {
			.status = CONTAINER_ABSENT,
			.name_taken = true,
			.may_have_written = ret_info->may_have_written,
			.finished_ms = ret_info->finished_ms,
		};

		memcpy(other.last_run, ret_info->last_run, sizeof other.last_run);
		*ret_info = other;
	}
	/* If Ferry had started the container since the node's boot, a file would say so. */
	ret_info->ran_outside = ret_info->status == CONTAINER_STOPPED &&
				ct->state.meta.state == RUN_META_NONE &&
				ret_info->started_ms > wall_ms() - g_get_monotonic_time() / 1000 &&
				ret_info->started_ms > get_left_ms(ct, ret_info->id);
	return 0;
}

/* Returns the running container's ID if it is known, because podman rename changes the name. */
static const char *id_or_name(const struct container *ct)
{
	return ct->state.id[0] && container_has_process(ct, ct->state.pid) ? ct->state.id
									   : ct->opts->name;
}

/* A renamed container gets its name back, because a dump would be restored under the new name. */
static int podman_query(const struct container *ct, struct container_info *ret_info,
			struct ferry_error *err)
{
	int r = query_name(ct, ret_info, err);

	if (r < 0 || !container_has_process(ct, ct->state.pid))
		return r;
	if (ret_info->status != CONTAINER_ABSENT &&
	    (!ct->state.id[0] || strcmp(ret_info->id, ct->state.id) == 0))
		return 0;
	if (ct->state.id[0] &&
	    RUN(ct->deadline, NULL, NULL, "podman", "rename", ct->state.id, ct->opts->name) == 0)
		return query_name(ct, ret_info, err);
	return error_fail(err, EIO,
			  "its process %d runs, but not under this name; undo any podman rename, "
			  "or end the process",
			  (int)ct->state.pid);
}

static int add_image_id(const struct container *ct, GChecksum *fingerprint, struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = inspect(ct, "image", ct->opts->image, "{{.Id}}", "image not known", &result, err);

	if (r < 0)
		return r;
	if (container_is_active(ct) && strcmp(g_strchomp(result.out), ct->info.image) != 0)
		return error_fail(err, ESTALE, "its image has changed");
	g_checksum_update(fingerprint, (const guchar *)g_strchomp(result.out), -1);
	return 0;
}

static int podman_prepare(const struct container *ct, GChecksum *fingerprint,
			  struct ferry_error *err)
{
	const char *image = ct->opts->image;
	int r;

	if (!image)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "image is not set");
	if (!run_is_installed("podman"))
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "image='%s': podman is not installed", image);
	r = add_image_id(ct, fingerprint, err);
	if (r != -ENOENT)
		return r;
	if (!ct->opts->allow_pull || container_is_active(ct))
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "image='%s': not on this node; pull or load it, or set "
				 "allow_pull=true",
				 image);
	log_info("%s: pulling %s", ct->opts->name, image);
	r = PODMAN(ct, err, "pull", "--quiet", image);
	if (r < 0)
		return r;
	return add_image_id(ct, fingerprint, err);
}

int podman_get_runtime(const struct container *ct, char **ret_name, struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = podman(ct);
	int r;

	command_add(command, "info", "--format", "{{.Host.OCIRuntime.Name}}", NULL);
	r = run_checked(command_argv(command), ct->deadline, ret_name, err);
	if (r == 0)
		g_strchomp(*ret_name);
	return r;
}

/*
 * Build "podman create RUN_OPTS", without any -d or --detach, which only podman run knows. With
 * HELP, podman only parses the options.
 */
static GPtrArray *create_command(const struct container *ct, bool help)
{
	g_auto(GStrv) options = command_split(ct->opts->run_opts);
	GPtrArray *command = podman(ct);

	command_add(command, "create", help ? "--help" : NULL, NULL);
	for (char **option = options; *option; option++) {
		char *detach = strchr(*option, 'd');

		if (g_regex_match_simple("^(-d|--detach(=true)?)$", *option, 0, 0))
			continue;
		if (g_regex_match_simple("^-[it]*d[it]*$", *option, 0, 0))
			memmove(detach, detach + 1, strlen(detach));
		command_add(command, *option, NULL);
	}
	return command;
}

static int podman_create(const struct container *ct, struct ferry_error *err)
{
	g_auto(GStrv) arguments = command_split(ct->opts->run_cmd);
	g_autoptr(GPtrArray) command = create_command(ct, false);
	g_autofree char *label = g_strconcat(PODMAN_LABEL "=", ct->opts->name, NULL);
	int r;

	/* Later options win. Restarting and removing the container are up to Pacemaker. */
	command_add(command, "--name", ct->opts->name, "--rm=false", "--restart=no",
		    "--health-on-failure=none", "--pull=never", "--label", label, ct->opts->image,
		    NULL);
	command_add_all(command, (const char *const *)arguments);
	r = command_run(command, plain_env, ct->deadline, err);
	if (r < 0)
		return r;
	return PODMAN(ct, err, "init", ct->opts->name);
}

int podman_disable_restart(struct container *ct, struct ferry_error *err)
{
	int r;

	if (!ct->info.restarts)
		return 0;
	r = RUN(ct->deadline, NULL, err, "podman", "update", "--restart=no", ct->info.id);
	if (r < 0)
		return error_wrap(err, r, "cannot remove its restart policy");
	ct->info.restarts = false;
	return 0;
}

static int podman_start(const struct container *ct, struct ferry_error *err)
{
	return PODMAN(ct, err, "start", ct->opts->name);
}

static int check_network(const struct container *ct, char *network, struct ferry_error *err)
{
	static const char *const modes[] = { "bridge",	    "container", "default", "host",
					     "none",	    "ns",	 "pasta",   "private",
					     "slirp4netns", NULL };

	network[strcspn(network, ":,")] = '\0';
	if (g_strv_contains(modes, network) ||
	    PODMAN(ct, NULL, "network", "exists", "--", network) != -EIO)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOENT,
			 "run_opts: this node has no network '%s'; see podman network create",
			 network);
}

/* This does not create the container, because its directories may not be mounted on this node. */
int podman_check_options(const struct container *ct, struct ferry_error *err)
{
	g_auto(GStrv) networks = command_option_values(ct->opts->run_opts, "--network", "--net");
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	g_autoptr(GPtrArray) command = create_command(ct, true);
	int r;

	r = run(command_argv(command), plain_env, ct->deadline, &result, err);
	if (r == 0 && result.status != 0)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL, "run_opts: %s", result.err);
	for (char **network = networks; r == 0 && *network; network++)
		r = check_network(ct, *network, err);
	return r;
}

int podman_check_volumes(const struct container *ct, struct ferry_error *err)
{
	for (size_t i = 0; i < ANONYMOUS_VOLUMES_MAX && ct->info.anonymous_volumes[i][0]; i++) {
		g_autofree char *filter =
			g_strconcat("--filter=volume=", ct->info.anonymous_volumes[i], NULL);
		g_autofree char *out = NULL;
		g_auto(GStrv) users = NULL;
		int r = RUN(ct->deadline, &out, err, "podman", "ps", "--all", "--format={{.Names}}",
			    filter);

		if (r < 0)
			return r;
		users = g_strsplit(g_strchomp(out), "\n", 0);
		for (char **user = users; *user; user++)
			if (strcmp(*user, ct->opts->name) != 0)
				return error_fail(err, EBUSY,
						  "the container %s uses one of its volumes; "
						  "remove that container",
						  *user);
	}
	return 0;
}

/*
 * podman loads its AppArmor profile only when it runs a container, not when it restores one. So if
 * that is missing, run a container that fails at once.
 */
static int load_profile(const struct container *ct, struct ferry_error *err)
{
	const char *profile = ct->state.format.apparmor_profile;

	if (criu_check_profile(profile, NULL) == 0)
		return 0;
	PODMAN(ct, NULL, "run", "--rm", "--network=none", "--pull=never", "--image-volume=ignore",
	       "--entrypoint=/dev/null", ct->opts->image);
	return criu_check_profile(profile, err);
}

static uint64_t export_size(const char *dir)
{
	g_autofree char *path = g_build_filename(dir, EXPORT_FILE, NULL);
	struct stat st;

	return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/*
 * Returns a directory in podman's storage, which the caller frees, or NULL. The image is tried
 * first, because podman info is slow and this is part of the downtime.
 */
static char *find_storage(const struct container *ct)
{
	const char *const queries[][7] = {
		{ "podman", "image", "inspect", "--format", "{{.GraphDriver.Data.UpperDir}}",
		  ct->opts->image },
		{ "podman", "info", "--format", "{{.Store.GraphRoot}}" },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(queries); i++) {
		g_autofree char *dir = NULL;

		if (run_checked(queries[i], ct->deadline, &dir, NULL) == 0 &&
		    access(g_strchomp(dir), W_OK) == 0)
			return take_ptr(dir);
	}
	return NULL;
}

static int podman_prepare_restore(const struct container *ct, struct ferry_error *err)
{
	const uint64_t needed =
		export_size(ct->dump_dir) + export_size(ct->pre_dump_dir) + IMPORT_RESERVE;
	g_autofree char *storage = find_storage(ct);

	if (storage && io_free_space(storage) < needed)
		return error_fail(err, ENOSPC,
				  "not enough space in podman's storage: need %llu bytes, have "
				  "%llu",
				  (unsigned long long)needed,
				  (unsigned long long)io_free_space(storage));
	return load_profile(ct, err);
}

static int run_criu(const struct container *ct, GPtrArray *command, struct ferry_error *err)
{
	const bool tcp = ct->state.format.tcp_established;
	const char *const env[] = { ENV_NO_TIMER, criu_path_variable(tcp), tcp ? (ENV_GUARD) : NULL,
				    NULL };

	command_add(command, "--file-locks", tcp ? "--tcp-established" : NULL, NULL);
	return command_run(command, env, ct->deadline, err);
}

static int podman_restore(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *pre_dump = g_build_filename(ct->pre_dump_dir, EXPORT_FILE, NULL);
	g_autofree char *dump = g_build_filename(ct->dump_dir, EXPORT_FILE, NULL);
	g_autoptr(GPtrArray) command = podman(ct);

	/* Without --keep, podman would delete CRIU's log, and might fail afterwards. */
	command_add(command, "container", "restore", "--keep", "--import", dump, NULL);
	if (!ct->state.format.tcp_established)
		command_add(command, "--ignore-static-ip", "--ignore-static-mac", NULL);
	if (ct->state.format.incremental)
		command_add(command, "--import-previous", pre_dump, NULL);
	return run_criu(ct, command, err);
}

static void remove_files(const struct container *ct, const char *const names[])
{
	for (; *names && ct->info.criu_dir[0]; names++) {
		g_autofree char *path = g_build_filename(ct->info.criu_dir, *names, NULL);

		io_remove_tree(path);
	}
}

#define ROOTFS_FILES "rootfs-diff.tar", "deleted.files", "volumes"

static void podman_remove_images(const struct container *ct)
{
	remove_files(ct, ARGV("checkpoint", "pre-checkpoint", ROOTFS_FILES));
}

/*
 * Build the command that exports a checkpoint to EXPORT_DIR. Also delete podman's directory of
 * images, OWN_DIR, or the files of an earlier attempt would be exported too.
 */
static GPtrArray *checkpoint_command(const struct container *ct, const char *own_dir,
				     const char *export_dir)
{
	g_autofree char *file = g_build_filename(export_dir, EXPORT_FILE, NULL);
	GPtrArray *command = podman(ct);

	remove_files(ct, ARGV(own_dir));
	command_add(command, "container", "checkpoint", ct->info.id, "--compress", "none",
		    "--export", file, NULL);
	return command;
}

static int podman_pre_dump(const struct container *ct, struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = checkpoint_command(ct, "pre-checkpoint", ct->pre_dump_dir);

	command_add(command, "--pre-checkpoint", "--ignore-rootfs", "--ignore-volumes", NULL);
	return command_run(command, plain_env, ct->deadline, err);
}

/*
 * The images are complete if they have an inventory, which CRIU writes last. They are stale if the
 * container has been started since.
 */
static bool podman_has_images(const struct container *ct)
{
	g_autofree char *path =
		g_build_filename(ct->info.criu_dir, "checkpoint", "inventory.img", NULL);
	struct stat st;

	if (stat(path, &st) < 0)
		return errno != ENOENT;
	return st.st_mtime >= ct->info.started_ms / 1000;
}

/* The export follows the dump. If only that has failed, podman can still restore its own copy. */
static int podman_undo_dump(const struct container *ct, struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = podman(ct);

	remove_files(ct, ARGV(ROOTFS_FILES)); /* they may be truncated */
	/* podman restores only after its cleanup, which may have failed on the full disk. */
	call_or_warn(run_podman, ct, ARGV("container", "cleanup", ct->info.id));
	command_add(command, "container", "restore", "--keep", ct->info.id, NULL);
	return run_criu(ct, command, err);
}

static int podman_dump(const struct container *ct, struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = checkpoint_command(ct, "checkpoint", ct->dump_dir);
	int r;

	if (ct->state.format.incremental)
		command_add(command, "--with-previous", NULL);
	r = run_criu(ct, command, err);
	/* Either may have filled the disk, on which podman has yet to record the exit. */
	if (r < 0) {
		io_remove_tree(ct->dump_dir);
		remove_files(ct, ARGV(ROOTFS_FILES));
	}
	return r;
}

/* Whether the runtime may end the active container. podman would apply a restart policy to it. */
static bool may_bypass_podman(const struct container *ct)
{
	return ct->info.runtime[0] && !ct->info.restarts;
}

static int podman_shutdown(const struct container *ct, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	g_autofree char *seconds = g_strdup_printf("%d", deadline_poll_ms(deadline) / 1000);
	const struct container_info *info = &ct->info;
	uint64_t start_time;
	int r = PODMAN(ct, err, "stop", "--time", seconds, info->id);

	if (r != -ENOSPC || !may_bypass_podman(ct))
		return r;
	error_clear(err);
	/* The runtime refuses a container that has exited meanwhile. */
	if (proc_start_time(info->pid, &start_time, NULL) == -ESRCH)
		return 0;
	r = RUN(deadline, NULL, err, info->runtime, "kill", info->id,
		info->stop_signal[0] ? info->stop_signal : "TERM");
	return r < 0 ? r : proc_signal_and_wait(info->pid, 0, deadline, err);
}

/*
 * Remove an anonymous volume, but set its files aside. podman restores a volume only if its name is
 * free, and cannot rename one. The files stay for good or, if they are IN_DUMP too, until
 * podman_release_volumes().
 */
static int remove_volume(const struct container *ct, const char *volume, bool in_dump,
			 struct ferry_error *err)
{
	const long long now = wall_ms();
	g_autofree char *files = g_strdup_printf("%s/%s/_data", ct->info.volume_dir, volume);
	g_autofree char *kept = g_strdup_printf("%s/%s%s%lld", ct->info.volume_dir, volume,
						in_dump ? DUMPED_INFIX : ".kept-", now);
	g_autoptr(GDir) listing = g_dir_open(files, 0, NULL);
	int r;

	errno = 0;
	if (listing && !g_dir_read_name(listing) && errno == 0)
		return PODMAN(ct, err, "volume", "rm", volume);
	if (rename(files, kept) < 0)
		return file_error(files, -errno, err);
	r = PODMAN(ct, err, "volume", "rm", volume);
	if (r < 0 && rename(kept, files) == 0) /* another container may use the volume */
		return r;
	log_info("%s: the files of its volume are set aside in %s", ct->opts->name, kept);
	return r;
}

/*
 * Anonymous volumes have random names, so a restored volume descends from every earlier dump that
 * had a volume of that name.
 */
static void podman_release_volumes(const struct container *ct)
{
	for (size_t i = 0; i < ANONYMOUS_VOLUMES_MAX && ct->info.anonymous_volumes[i][0]; i++) {
		g_autofree char *prefix =
			g_strconcat(ct->info.anonymous_volumes[i], DUMPED_INFIX, NULL);
		g_autoptr(GDir) listing = g_dir_open(ct->info.volume_dir, 0, NULL);
		const char *name;

		while (listing && (name = g_dir_read_name(listing))) {
			g_autofree char *kept = g_build_filename(ct->info.volume_dir, name, NULL);

			if (g_str_has_prefix(name, prefix))
				io_remove_tree(kept);
		}
	}
}

/*
 * Remove the container's anonymous volumes. podman rm --volumes would miss those of a restored
 * container, which no longer count as anonymous.
 */
static void remove_volumes(const struct container *ct)
{
	const struct container_state *state = &ct->state;
	const bool copies =
		state->restored && state->meta.state == RUN_META_HELD && !state->dumping;
	const bool ours = ct->info.labelled || copies;

	/* The volumes of an adopted container stay in place, unless they are in a dump. */
	if (!ours && !state->dumped)
		return;
	for (size_t i = 0; i < ANONYMOUS_VOLUMES_MAX && ct->info.anonymous_volumes[i][0]; i++) {
		const char *volume = ct->info.anonymous_volumes[i];
		struct ferry_error err = FERRY_ERROR_INIT;

		if (remove_volume(ct, volume, ours && state->dumped, &err) < 0)
			log_warning("%s: a volume is left, which prevents a restore on this node: "
				    "%s; copy what you need of it, and run: podman volume rm %s",
				    ct->opts->name, err.text, volume);
	}
}

/* After podman has failed with ERR, for lack of space: end the container, and free its address. */
static int destroy_without_podman(const struct container *ct, struct ferry_error *err)
{
	json_auto struct json_object *left = JSON_STRINGS({ "id", ct->info.id });
	int r = 0;

	if (!ct->is_stopping || (container_is_active(ct) && !may_bypass_podman(ct)))
		return -ENOSPC;
	log_warning("%s: podman's disk is full, so the next start removes the container",
		    ct->opts->name);
	error_clear(err);
	if (container_is_active(ct))
		r = oci_delete(ct->info.runtime, ct->info.id, ct->deadline, err);
	if (r < 0)
		return r;
	json_add_int(left, "time", wall_ms());
	call_or_warn(statefile_write_json, &left_file, ct->opts->name, left);
	return network_disconnect(ct, err);
}

static int podman_destroy(const struct container *ct, struct ferry_error *err)
{
	int r = 0;

	if (ct->info.status == CONTAINER_ABSENT)
		return 0;
	/* Its anonymous volumes are unknown, so leave its removal to the next start. */
	if (ct->info.is_partial && ct->is_stopping)
		return destroy_without_podman(ct, err);
	/* A podman that was killed during a restore does not know that the runtime has gone on. */
	if (ct->info.status == CONTAINER_STOPPED && ct->info.runtime[0])
		r = oci_delete(ct->info.runtime, ct->info.id, ct->deadline, err);
	if (r < 0)
		return r;
	r = PODMAN(ct, err, "rm", "--force", "--ignore", "--time", "0", ct->info.id);
	if (r < 0)
		return r == -ENOSPC ? destroy_without_podman(ct, err) : r;
	statefile_remove(&left_file, ct->opts->name, NULL);
	remove_volumes(ct);
	return 0;
}

static int podman_unpause(const struct container *ct, struct ferry_error *err)
{
	return PODMAN(ct, err, "unpause", ct->opts->name);
}

static int podman_exec(const struct container *ct, const char *const argv[],
		       struct ferry_error *err)
{
	g_autoptr(GPtrArray) args = command_new("exec");

	command_add(args, id_or_name(ct), NULL);
	command_add_all(args, argv);
	return run_podman(ct, command_argv(args), err);
}

static int podman_healthcheck(const struct container *ct, struct ferry_error *err)
{
	return PODMAN(ct, err, "healthcheck", "run", id_or_name(ct));
}

const struct container_driver podman_driver = {
	.dump_copies = 2,
	.query = podman_query,
	.prepare = podman_prepare,
	.prepare_restore = podman_prepare_restore,
	.create = podman_create,
	.start = podman_start,
	.restore = podman_restore,
	.pre_dump = podman_pre_dump,
	.dump = podman_dump,
	.has_images = podman_has_images,
	.undo_dump = podman_undo_dump,
	.remove_images = podman_remove_images,
	.release_volumes = podman_release_volumes,
	.shutdown = podman_shutdown,
	.destroy = podman_destroy,
	.unpause = podman_unpause,
	.exec = podman_exec,
	.healthcheck = podman_healthcheck,
};
