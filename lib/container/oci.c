/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * OCI bundles, under runc or crun. The runtime is given a directory in /run with an adapted copy of
 * the bundle's config.json (bundle.h). CRIU works in the staging directory.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "lib/container/bundle.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/network.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"

#define RUN_BUNDLES STATEFILE_RUN "/bundle"
#define CGROUP_MOUNT "/sys/fs/cgroup"
#define CGROUP_POLL_MS 20
#define LOG_MAX (1024 * 1024)

static char *run_path(const struct container *ct, const char *file)
{
	return g_build_filename(RUN_BUNDLES, ct->opts->name, file, NULL);
}

/*
 * Returns PREFIX and the container's cgroup. That is not below Pacemaker's own cgroup, whose name
 * differs between nodes and which systemd empties.
 */
static char *cgroup_path(const struct container *ct, const char *prefix)
{
	return g_strconcat(prefix, "/ferry-", ct->opts->name, NULL);
}

static int read_config(const char *dir, struct json_object **ret_config, struct ferry_error *err)
{
	g_autofree char *path = g_build_filename(dir, "config.json", NULL);
	g_autofree char *text = NULL;
	size_t len;
	int r = io_read_file(path, BUNDLE_CONFIG_MAX, &text, &len);

	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "config.json: %s", strerror(-r));
	*ret_config = json_read_object(text, len, err);
	if (*ret_config)
		return 0;
	if (err)
		err->code = OCF_ERR_INSTALLED;
	return error_wrap(err, -EINVAL, "config.json");
}

static bool has_own_network(const struct container *ct, struct json_object *config)
{
	g_autofree char *netns = network_path(ct->opts->name);

	return g_strcmp0(bundle_network(config), netns) == 0;
}

/* Read and adapt the bundle's config.json. The caller releases *RET_CONFIG, even after an error. */
static int load_bundle(const struct container *ct, struct json_object **ret_config,
		       struct ferry_error *err)
{
	g_autofree char *netns = network_path(ct->opts->name), *cgroup = cgroup_path(ct, "");
	const char *bundle = ct->opts->bundle;
	int r;

	if (!bundle)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "bundle is not set");
	r = read_config(bundle, ret_config, err);
	if (r == 0)
		r = bundle_adapt(*ret_config, bundle, cgroup, netns, err);
	if (r == 0 && !g_file_test(bundle_root(*ret_config), G_FILE_TEST_IS_DIR))
		r = error_set(err, OCF_ERR_INSTALLED, ENOENT, "root.path %s is not a directory",
			      bundle_root(*ret_config));
	if (r == 0 && ct->opts->ip && !has_own_network(ct, *ret_config))
		r = error_set(err, OCF_ERR_INSTALLED, EINVAL,
			      "ip needs a network entry without a path in linux.namespaces");
	return error_wrap(err, r, "bundle='%s'", bundle);
}

static int oci_prepare(const struct container *ct, GChecksum *fingerprint, struct ferry_error *err)
{
	json_auto struct json_object *config = NULL;
	g_autofree char *nic = g_strconcat("/sys/class/net/", ct->opts->nic, NULL);
	int r;

	if (!run_is_installed(ct->state.runtime))
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "runtime='%s': not installed; install it, or name the other one",
				 ct->state.runtime);
	if (ct->opts->nic && access(nic, F_OK) < 0)
		return error_set(err, OCF_ERR_INSTALLED, ENODEV,
				 "nic='%s': this node has no such interface; see ip link",
				 ct->opts->nic);
	r = load_bundle(ct, &config, err);
	if (r < 0)
		return r;
	g_checksum_update(fingerprint, (const guchar *)json_object_to_json_string(config), -1);
	return 0;
}

static bool is_same_directory(const char *path, const char *other)
{
	g_autofree char *real_path = realpath(path, NULL), *real_other = realpath(other, NULL);

	return strcmp(path, other) == 0 || (real_path && g_strcmp0(real_path, real_other) == 0);
}

/*
 * Whether BUNDLE is Ferry's copy of the resource's bundle, or the original. A container that runs
 * the original was not started by Ferry, and is adopted.
 */
static bool is_own_bundle(const struct container *ct, const char *bundle)
{
	g_autofree char *copy = run_path(ct, NULL);

	return is_same_directory(bundle, copy) ||
	       (ct->opts->bundle && is_same_directory(bundle, ct->opts->bundle));
}

/* Add a writable mount to INFO. In an adopted container, SOURCE may be relative to BUNDLE. */
static void add_writable(struct container_info *info, const char *bundle, const char *source,
			 const char *target)
{
	g_autofree char *inside = g_build_filename(bundle, source, NULL);

	info_add_writable(info, source[0] == '/' ? source : inside, target);
}

static void read_writable_paths(struct json_object *config, const char *bundle,
				struct container_info *info)
{
	struct json_object *mounts = json_object_object_get(config, "mounts");

	if (!json_get_bool(json_object_object_get(config, "root"), "readonly"))
		add_writable(info, bundle, bundle_root(config), "/");
	json_for_each (mount, mounts)
		if (bundle_is_writable_bind(mount))
			add_writable(info, bundle, json_get_string(mount, "source"),
				     json_get_string(mount, "destination"));
}

/* Ask the kernel, because a runtime may ignore config.json's profile, or pass on its own. */
static void read_profile(struct container_info *info)
{
	g_autofree char *label = io_try_read(PATH_MAX, "/proc/%d/attr/apparmor/current", info->pid);
	const char *end = label ? g_strrstr(label, " (") : NULL;

	if (end && end - label < NAME_SIZE)
		g_strlcpy(info->apparmor_profile, label, (size_t)(end - label) + 1);
}

static int parse_state(const struct container *ct, const struct run_result *result,
		       struct container_info *info, struct ferry_error *err)
{
	json_auto struct json_object *state = json_read_object(result->out, result->out_len, err);
	json_auto struct json_object *config = NULL;
	g_autofree char *copy = run_path(ct, NULL);
	const char *status = json_get_string(state, "status");
	const char *bundle = json_get_string(state, "bundle");
	const pid_t pid = json_object_get_int(json_object_object_get(state, "pid"));

	if (!state)
		return -EINVAL;
	info->name_taken = !is_own_bundle(ct, bundle) && !container_has_process(ct, pid);
	info->may_have_written = strcmp(status, "created") != 0;
	if (strcmp(status, "stopped") == 0)
		g_strlcpy(info->last_run, json_get_string(state, "created"), sizeof info->last_run);
	if (info->name_taken)
		return 0;
	if (strcmp(status, "running") == 0)
		info->status = CONTAINER_RUNNING;
	else if (strcmp(status, "paused") == 0)
		info->status = CONTAINER_PAUSED;
	else
		info->status = CONTAINER_STOPPED;
	if (info->status != CONTAINER_STOPPED)
		info->pid = pid;
	else
		info->ran_outside = !is_same_directory(bundle, copy);
	read_profile(info);
	if (read_config(bundle, &config, NULL) == 0) {
		info->address_moves = has_own_network(ct, config);
		read_writable_paths(config, bundle, info);
	} else {
		info->has_unlisted_volumes = true;
	}
	return 0;
}

/* Both runtimes keep a container's state in /run/RUNTIME/ID. */
static bool runtime_knows(const char *runtime, const char *id)
{
	const char *file = strcmp(runtime, "runc") == 0 ? "state.json" : "status";
	g_autofree char *path = g_build_filename("/run", runtime, id, file, NULL);

	return access(path, F_OK) == 0;
}

static int oci_query(const struct container *ct, struct container_info *ret_info,
		     struct ferry_error *err)
{
	const char *const argv[] = { ct->state.runtime, "state", ct->opts->name, NULL };
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r;

	*ret_info = (struct container_info){ .status = CONTAINER_ABSENT };
	g_strlcpy(ret_info->id, ct->opts->name, sizeof ret_info->id);
	g_strlcpy(ret_info->criu_dir, ct->staging, sizeof ret_info->criu_dir);
	if (!runtime_knows(ct->state.runtime, ct->opts->name))
		return 0;
	r = run(argv, NULL, ct->deadline, &result, err);
	if (r < 0)
		return r;
	if (result.status != 0)
		return error_fail(err, EIO, "%s state: %s", argv[0], result.err);
	return parse_state(ct, &result, ret_info, err);
}

/* Returns the write end of a pipe to a logger(1), which exits with the container. */
static int open_syslog(const struct container *ct, struct ferry_error *err)
{
	const char *const argv[] = { "setsid", "--fork",       "logger", "--socket-errors=off",
				     "--tag",  ct->opts->name, NULL };
	ferry_autoclose int read_end = -1, write_end = -1;
	int fds[2], r;

	if (pipe2(fds, O_CLOEXEC) < 0)
		return error_errno(err, errno, "pipe");
	read_end = fds[0];
	write_end = fds[1];
	r = run_with_stdio(argv, NULL, (const int[]){ read_end, -1, -1 }, ct->deadline, err);
	if (r < 0)
		return r;
	return take_fd(&write_end);
}

static int install_bundle(const struct container *ct, bool restoring, struct ferry_error *err)
{
	g_autofree char *dir = run_path(ct, NULL), *path = run_path(ct, "config.json");
	json_auto struct json_object *config = NULL;
	const char *text;
	int r = load_bundle(ct, &config, err);

	if (r < 0)
		return r;
	bundle_resolve_mounts(config, canonicalize_file_name);
	text = json_object_to_json_string_ext(config, JSON_C_TO_STRING_NOSLASHESCAPE);
	r = io_make_dirs(dir, 0700);
	if (r == 0)
		r = io_replace_file(path, text, strlen(text), 0600);
	if (r < 0)
		return file_error(path, r, err);
	if (!has_own_network(ct, config))
		return 0;
	return network_create(ct, restoring, err);
}

/* Fail with the last entry of the runtime's LOG, which has one JSON object per line. */
static int launch_error(const struct container *ct, const char *log, int status,
			struct ferry_error *err)
{
	json_auto struct json_object *entry = NULL;
	g_autofree char *text = NULL;

	if (io_read_file(log, LOG_MAX, &text, NULL) == 0) {
		const char *newline = strrchr(g_strchomp(text), '\n');
		const char *line = newline ? newline + 1 : text;

		entry = json_read_object(line, strlen(line), NULL);
	}
	return error_fail(err, EIO, "%s exited with %d: %s", ct->state.runtime, status,
			  entry ? json_get_string(entry, "msg") : "see the system log");
}

static void add_criu_options(const struct container *ct, GPtrArray *command, const char *images)
{
	command_add(command, "--image-path", images, "--work-path", ct->staging, "--file-locks",
		    ct->state.format.tcp_established ? "--tcp-established" : NULL, NULL);
}

/*
 * Create or restore the container. It inherits the runtime's standard streams, so those go to the
 * system log, and the runtime's errors to a file.
 */
static int launch(const struct container *ct, bool restoring, struct ferry_error *err)
{
	g_autofree char *dir = run_path(ct, NULL), *log = run_path(ct, "runtime.log");
	g_autoptr(GPtrArray) command = command_new(ct->state.runtime);
	const char *const env[] = { criu_path_variable(ct->state.format.tcp_established), NULL };
	ferry_autoclose int output = -1;
	int r = install_bundle(ct, restoring, err);

	if (r < 0)
		return r;
	output = open_syslog(ct, err);
	if (output < 0)
		return output;

	command_add(command, "--log", log, "--log-format", "json", restoring ? "restore" : "create",
		    "--bundle", dir, restoring ? "--detach" : NULL, NULL);
	if (restoring)
		add_criu_options(ct, command, ct->dump_dir);
	command_add(command, ct->opts->name, NULL);
	r = run_with_stdio(command_argv(command), env, (const int[]){ -1, output, output },
			   ct->deadline, err);
	if (r > 0)
		return launch_error(ct, log, r, err);
	return r;
}

static int oci_create(const struct container *ct, struct ferry_error *err)
{
	return launch(ct, false, err);
}

static int oci_prepare_restore(const struct container *ct, struct ferry_error *err)
{
	return criu_check_profile(ct->state.format.apparmor_profile, err);
}

static int oci_restore(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *link = g_build_filename(ct->dump_dir, "parent", NULL);

	/* CRIU finds the pre-dump by this link, and a checkpoint's archive has no links. */
	if (ct->state.format.incremental && symlink("../" PRE_DUMP_SUBDIR, link) < 0 &&
	    errno != EEXIST)
		return file_error(link, -errno, err);
	return launch(ct, true, err);
}

static int oci_pre_dump(const struct container *ct, struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = command_new(ct->state.runtime);

	command_add(command, "checkpoint", "--pre-dump", "--image-path", ct->pre_dump_dir,
		    "--work-path", ct->staging, ct->info.id, NULL);
	return command_run(command, NULL, ct->deadline, err);
}

static int oci_dump(const struct container *ct, struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = command_new(ct->state.runtime);
	const char *const env[] = { criu_path_variable(ct->state.format.tcp_established), NULL };

	command_add(command, "checkpoint", NULL);
	add_criu_options(ct, command, ct->dump_dir);
	if (ct->state.format.incremental)
		command_add(command, "--parent-path", ("../" PRE_DUMP_SUBDIR), NULL);
	command_add(command, ct->info.id, NULL);
	return command_run(command, env, ct->deadline, err);
}

/* Run "RUNTIME VERB NAME ARGS...". ARGS may be NULL. */
static int run_verb(const struct container *ct, const char *verb, const char *const args[],
		    struct ferry_error *err)
{
	g_autoptr(GPtrArray) command = command_new(ct->state.runtime);

	command_add(command, verb, ct->opts->name, NULL);
	if (args)
		command_add_all(command, args);
	return command_run(command, NULL, ct->deadline, err);
}

static int oci_start(const struct container *ct, struct ferry_error *err)
{
	return run_verb(ct, "start", NULL, err);
}

static int oci_shutdown(const struct container *ct, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	uint64_t start_time;
	int r;

	if (proc_start_time(ct->info.pid, &start_time, NULL) < 0)
		return 0;
	r = run_verb(ct, "kill", ARGV("TERM"), err);
	if (r < 0)
		return r;
	return proc_wait_gone(ct->info.pid, start_time, deadline, err);
}

/*
 * Kill all processes in the container's cgroup, and remove it; this needs cgroup v2. A runtime that
 * was killed during a restore has no record of those processes.
 */
static int remove_cgroup(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *dir = cgroup_path(ct, CGROUP_MOUNT);
	g_autofree char *path = g_build_filename(dir, "cgroup.kill", NULL);
	ferry_autoclose int fd = open(path, O_WRONLY | O_CLOEXEC);
	g_autofree char *events = g_build_filename(dir, "cgroup.events", NULL);

	if (fd < 0)
		return 0;
	io_write_all(fd, "1", 1);
	for (;;) {
		g_autofree char *text = NULL;

		if (io_read_file(events, LOG_MAX, &text, NULL) < 0 || strstr(text, "populated 0"))
			break;
		if (!deadline_retry(ct->deadline, CGROUP_POLL_MS))
			return error_fail(err, EBUSY, "%s still has processes", dir);
	}
	rmdir(dir);
	return 0;
}

/*
 * Delete DIR, unless the container's root file system is still mounted in it (-EBUSY). For a
 * restore, runc mounts that in its state directory, and crun in the bundle.
 */
static int remove_directory(const char *dir, struct ferry_error *err)
{
	g_autofree char *root = g_build_filename(dir, "criu-root", NULL);
	int r = -EBUSY;

	criu_unmount(dir);
	if (access(root, F_OK) < 0)
		r = io_remove_tree(dir);
	if (r < 0)
		return error_errno(err, -r, "cannot remove %s", dir);
	return 0;
}

int oci_delete(const char *runtime, const char *id, struct ferry_deadline deadline,
	       struct ferry_error *err)
{
	g_autofree char *state = g_build_filename("/run", runtime, id, NULL);
	int r = 0;

	if (runtime_knows(runtime, id))
		r = RUN(deadline, NULL, err, runtime, "delete", "--force", id);
	if (r < 0)
		return r;
	return remove_directory(state, err);
}

static int oci_destroy(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *bundle = run_path(ct, NULL);
	int r = 0;

	if (!ct->info.name_taken)
		r = oci_delete(ct->state.runtime, ct->opts->name, ct->deadline, err);
	if (r < 0)
		return r;
	r = remove_cgroup(ct, err);
	if (r < 0)
		return r;
	r = remove_directory(bundle, err);
	if (r < 0)
		return r;
	return network_delete(ct, err);
}

static int oci_unpause(const struct container *ct, struct ferry_error *err)
{
	return run_verb(ct, "resume", NULL, err);
}

static int oci_exec(const struct container *ct, const char *const argv[], struct ferry_error *err)
{
	return run_verb(ct, "exec", argv, err);
}

const struct container_driver oci_driver = {
	.dump_copies = 1,
	.query = oci_query,
	.prepare = oci_prepare,
	.create = oci_create,
	.start = oci_start,
	.prepare_restore = oci_prepare_restore,
	.restore = oci_restore,
	.pre_dump = oci_pre_dump,
	.dump = oci_dump,
	.shutdown = oci_shutdown,
	.destroy = oci_destroy,
	.unpause = oci_unpause,
	.exec = oci_exec,
};
