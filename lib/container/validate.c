/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The validate-all action of ocf:ferry:container. */
#include <errno.h>
#include <string.h>
#include <sys/utsname.h>

#include "lib/checkpoint/keyring.h"
#include "lib/container/actions.h"
#include "lib/container/driver.h"
#include "lib/container/fingerprint.h"
#include "lib/container/guest.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"

#define TRIAL_NAME "_ferry-trial" /* no resource can have it: see CONTAINER_NAME_RULE */
#define TRIAL_BUNDLE STATEFILE_RUN "/trial"
#define TRIAL_PROGRAM FERRY_PKGLIBEXECDIR "/ferry-trial"
#define TRIAL_LAST_FD 5 /* see helpers/container/trial.c */
#define TRIAL_POLL_MS 20

/* Reserved for destroying the trial container */
#define CLEANUP_SHARE 4
#define CLEANUP_MAX_MS 10000

static const struct statefile trial_lock = { STATEFILE_LOCK, ".trial", NULL };

/* ---- parameters ---- */

static void refuse_unless(bool applies, const char *name, const char *value, const char *hint,
			  struct findings *findings)
{
	if (value && !applies)
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL, "%s='%s': %s", name,
			  value, hint);
}

static bool has_option(const struct container_opts *opts, const char *name)
{
	g_auto(GStrv) values = command_option_values(opts->run_opts, name, NULL);

	return values[0];
}

static bool is_inside(const char *path, const char *dir)
{
	g_autofree char *inner = g_canonicalize_filename(path, "/");
	g_autofree char *outer = g_canonicalize_filename(dir, "/");

	return g_str_has_prefix(inner, outer) && strchr("/", inner[strlen(outer)]);
}

void container_check_saveable(const struct container_opts *opts, struct findings *findings)
{
	g_auto(GStrv) volumes = command_option_values(opts->run_opts, "--volume", "-v");

	for (char **volume = volumes; *volume && opts->stop_mode == CONTAINER_CHECKPOINT;
	     volume++) {
		g_autofree char *source = g_strndup(*volume, strcspn(*volume, ":"));

		if (!strchr(*volume, ':'))
			continue;
		refuse_unless(!g_ascii_isalnum(source[0]), "run_opts", *volume,
			      "a named volume stays on its node; mount a replicated or shared "
			      "directory",
			      findings);
		refuse_unless(source[0] != '/' || !is_inside(opts->store, source), "run_opts",
			      *volume,
			      "the container would see checkpoint_store; mount a subdirectory",
			      findings);
	}
}

void container_check_params(const struct container_opts *opts, struct findings *findings)
{
	static const char for_podman[] = "applies to image only; a bundle has it in config.json";

	refuse_unless(!opts->image, "bundle", opts->bundle, "image is set too; unset one of them",
		      findings);
	refuse_unless(!opts->bundle, "run_opts", opts->run_opts, for_podman, findings);
	refuse_unless(!opts->bundle, "run_cmd", opts->run_cmd, for_podman, findings);
	refuse_unless(!has_option(opts, "--name"), "run_opts", opts->run_opts,
		      "use the parameter name instead of --name", findings);
	refuse_unless(!has_option(opts, "--pod"), "run_opts", opts->run_opts,
		      "a pod would not move with the container; remove --pod", findings);
	refuse_unless(!opts->image, "ip", opts->ip,
		      "applies to bundle only; give podman --network and --ip in run_opts",
		      findings);
	refuse_unless(opts->nic || opts->image, "ip", opts->ip,
		      "needs nic, the node's interface or bridge on that network", findings);
	refuse_unless(opts->ip, "nic", opts->nic, "needs ip", findings);
	refuse_unless(opts->ip, "gateway", opts->gateway, "needs ip", findings);
	refuse_unless(!opts->ip || !opts->gateway ||
			      !strchr(opts->ip, ':') == !strchr(opts->gateway, ':'),
		      "gateway", opts->gateway, "must be of the same address family as ip",
		      findings);
}

/* ---- the trial ---- */

static void add_bind_mount(struct json_object *mounts, const char *source, const char *destination)
{
	struct json_object *mount = json_tokener_parse("{\"type\":\"bind\",\"options\":[\"bind\","
						       "\"ro\"]}");

	json_add_string(mount, "source", source);
	json_add_string(mount, "destination", destination);
	json_append(mounts, mount);
}

/* The root file system is empty, but for the trial program and this node's libraries. */
static int write_trial_bundle(void)
{
	static const char *const library_dirs[] = { "/usr", "/lib", "/lib64" };
	json_auto struct json_object *config =
		json_tokener_parse("{\"ociVersion\":\"1.0.2\",\"root\":{\"path\":\"rootfs\"},"
				   "\"process\":{\"args\":[\"/trial\"],\"cwd\":\"/"
				   "\",\"noNewPrivileges\":true,\"user\":{\"uid\":65534,\"gid\":"
				   "65534}},\"mounts\":[{\"destination\":\"/"
				   "proc\",\"type\":\"proc\",\"source\":\"proc\"},{\"destination\":"
				   "\"/"
				   "dev\",\"type\":\"tmpfs\",\"source\":\"tmpfs\"}],\"linux\":{"
				   "\"namespaces\":[{\"type\":\"pid\"},{\"type\":\"mount\"},{"
				   "\"type\":\"network\"},{\"type\":\"ipc\"},{\"type\":\"uts\"}]}"
				   "}");
	struct json_object *mounts = json_object_object_get(config, "mounts");
	const char *text;
	int r = io_make_dirs(TRIAL_BUNDLE "/rootfs", 0755);

	if (r < 0)
		return r;
	add_bind_mount(mounts, TRIAL_PROGRAM, "/trial");
	for (size_t i = 0; i < G_N_ELEMENTS(library_dirs); i++)
		if (access(library_dirs[i], F_OK) == 0)
			add_bind_mount(mounts, library_dirs[i], library_dirs[i]);
	text = json_object_to_json_string(config);
	return io_replace_file(TRIAL_BUNDLE "/config.json", text, strlen(text), 0600);
}

/* Wait until the trial program has its TCP connection. */
static int wait_connected(struct container *ct, struct ferry_error *err)
{
	g_autofree char *fd = NULL;
	int r = container_refresh(ct, err);

	if (r < 0)
		return r;
	fd = g_strdup_printf("/proc/%d/fd/%d", (int)ct->info.pid, TRIAL_LAST_FD);
	while (access(fd, F_OK) < 0) {
		if (!container_is_active(ct) || !deadline_retry(ct->deadline, TRIAL_POLL_MS))
			return error_fail(err, ESRCH, TRIAL_PROGRAM " is not running");
	}
	return 0;
}

static int dump_and_restore(struct container *ct, bool pre_dump, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	ct->state.format.tcp_established = true;
	ct->state.format.incremental = pre_dump && container_pre_dump(ct, &cause) == 0;
	if (cause.code)
		log_warning("no pre-dump on this node, so downtime will be longer: %s", cause.text);
	r = container_dump(ct, err);
	if (r < 0)
		return r;
	r = container_restore(ct, err);
	if (r < 0)
		return r;
	return wait_connected(ct, err);
}

static void blame_criu(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *out = NULL;
	char version[32] = "";
	struct utsname host;

	uname(&host);
	if (RUN(ct->deadline, &out, NULL, "criu", "--version") == 0)
		sscanf(out, "Version: %31s", version);
	error_context(err, "CRIU %s cannot checkpoint under %s on Linux %s", version,
		      ct->state.runtime, host.release);
}

static void remove_trial(struct container *ct)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (container_refresh(ct, &err) < 0 || container_destroy(ct, &err) < 0) {
		log_warning(TRIAL_NAME ": %s", err.text);
		return;
	}
	container_forget(ct);
	io_remove_tree(TRIAL_BUNDLE);
}

static int run_trial(struct container *ct, bool pre_dump, struct ferry_error *err)
{
	int r = write_trial_bundle();

	if (r < 0)
		return file_error(TRIAL_BUNDLE, r, err);
	r = ct->driver->create(ct, err);
	if (r == 0)
		r = ct->driver->start(ct, err);
	if (r == 0)
		r = wait_connected(ct, err);
	if (r < 0)
		return error_wrap(err, r, "cannot run a trial container");
	r = dump_and_restore(ct, pre_dump, err);
	if (r < 0)
		blame_criu(ct, err);
	return r;
}

/*
 * Dump and restore a trial container. CRIU may pass its own checks and still fail on this kernel,
 * for example with TCP sockets.
 */
static int try_criu(const struct container_opts *user, const char *runtime, struct ferry_error *err)
{
	const struct container_opts opts = { .name = TRIAL_NAME,
					     .bundle = TRIAL_BUNDLE,
					     .runtime = runtime,
					     .store = STORE_DEFAULT,
					     .deadline = user->deadline };
	ferry_autoclose int lock = statefile_lock(&trial_lock, "criu", LOCK_EX, opts.deadline, err);
	struct container ct;
	int r;

	if (lock < 0)
		return error_fail(err, -lock, "another trial is still running");
	r = container_init(&ct, &opts, err);
	if (r < 0)
		return r;
	remove_trial(&ct); /* a validation that was killed may have left one */

	ct.deadline = deadline_reserve(opts.deadline, CLEANUP_SHARE, CLEANUP_MAX_MS);
	r = run_trial(&ct, user->pre_dump, err);
	ct.deadline = opts.deadline;
	remove_trial(&ct);
	if (r < 0 && r != -ETIMEDOUT)
		err->code = OCF_ERR_INSTALLED;
	return r;
}

/* ---- the host ---- */

static int check_criu(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *runtime = NULL;
	int r = 0;

	if (ct->opts->image)
		r = podman_get_runtime(ct, &runtime, err);
	if (r < 0)
		return r;
	if (!runtime)
		runtime = g_strdup(ct->state.runtime);
	if (strcmp(runtime, "runc") != 0 && strcmp(runtime, "crun") != 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
				 "podman uses the runtime '%s'; set runtime to runc or crun",
				 runtime);
	return try_criu(ct->opts, runtime, err);
}

static bool check_installed(const char *program, const char *package, struct findings *findings)
{
	if (run_is_installed(program))
		return true;
	error_set(findings_next(findings), OCF_ERR_INSTALLED, ENOENT,
		  "%s is not installed; install the package %s", program, package);
	return false;
}

void container_check_host(const struct container_opts *opts, bool with_trial,
			  struct findings *findings)
{
	struct container ct;
	char fingerprint[FINGERPRINT_SIZE];
	bool complete;
	int r;

	if (container_init(&ct, opts, findings_next(findings)) < 0)
		return;
	complete = check_installed(ct.state.runtime, ct.state.runtime, findings);
	if (container_refresh(&ct, findings_next(findings)) == 0)
		container_check_name(&ct, findings_next(findings));
	if (opts->bundle && access(opts->bundle, F_OK) < 0)
		log_info("bundle='%s' is not checked: it is not mounted on this node",
			 opts->bundle);
	else if (complete && !opts->allow_pull)
		container_prepare(&ct, fingerprint, findings_next(findings));

	if (complete && opts->image)
		podman_check_options(&ct, findings_next(findings));

	r = io_can_make_dirs(opts->store);
	if (r < 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, -r,
			  "checkpoint_store='%s': %s; use a writable directory", opts->store,
			  strerror(-r));
	keyring_check(findings_next(findings));

	complete &= check_installed("criu", "criu", findings);
	complete &= check_installed("nft", "nftables", findings);
	complete &= check_installed("ip", "iproute2", findings);
	if (complete && with_trial)
		check_criu(&ct, findings_next(findings));
}
