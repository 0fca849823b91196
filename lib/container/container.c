/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A container's state on this node, and its status in the runtime. */
#include "lib/container/container.h"

#include <errno.h>
#include <string.h>

#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/owner/cib.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/store_name.h"

/* How long a stop waits for the runtime's answer before it may give up the memory instead */
#define PATIENCE_MS 15000

static const struct statefile state_file = { STATEFILE_RUN "/container", ".json", name_valid };
static const struct statefile failed_file = { STATEFILE_RUN "/container", ".failed", name_valid };
static const struct statefile lost_file = { STATEFILE_RUN "/container", ".lost", name_valid };
/* The start time of the last run that Ferry has started or adopted */
static const struct statefile own_run_file = { STATEFILE_LIB "/namesake", ".own", name_valid };

bool container_name_valid(const char *name)
{
	return name_valid(name) && g_ascii_isalnum(name[0]) && !strchr(name, '+') &&
	       strlen(name) <= CONTAINER_NAME_MAX;
}

const struct json_field dump_format_fields[] = {
	{ "incremental", JSON_MEMBER(dump_format, incremental), .lenient = true },
	{ "tcp_established", JSON_MEMBER(dump_format, tcp_established), .lenient = true },
	{ "parameters", JSON_MEMBER(dump_format, parameters), .lenient = true },
	{ "written", JSON_MEMBER(dump_format, written_ms), .lenient = true },
	{ "other_epochs", JSON_MEMBER(dump_format, other_epochs), .lenient = true },
	{ "writable_paths", JSON_MEMBER(dump_format, writable_paths), .lenient = true },
	{ "shared_paths", JSON_MEMBER(dump_format, shared_paths), .lenient = true },
	{ "local_paths", JSON_MEMBER(dump_format, local_paths), .lenient = true },
	{ "disks", JSON_MEMBER(dump_format, disks), .lenient = true },
	{ "apparmor_profile", JSON_MEMBER(dump_format, apparmor_profile), .lenient = true },
	{ 0 },
};

static const struct json_field state_fields[] = {
	{ "store", JSON_MEMBER(container_state, store), .lenient = true },
	{ "fingerprint", JSON_MEMBER(container_state, fingerprint), .lenient = true },
	{ "dumped", JSON_MEMBER(container_state, dumped), .lenient = true },
	{ "dumping", JSON_MEMBER(container_state, dumping), .lenient = true },
	{ "restore_failed", JSON_MEMBER(container_state, restore_failed), .lenient = true },
	{ "netns", JSON_MEMBER(container_state, netns), .lenient = true },
	{ "restored", JSON_MEMBER(container_state, restored), .lenient = true },
	{ 0 },
};

static bool runtime_valid(const char *name)
{
	return g_strv_contains((const char *const[]){ "podman", "runc", "crun", NULL }, name);
}

static int parse_state(struct json_object *obj, struct container_state *state,
		       struct ferry_error *err)
{
	const char *meta = json_get_string(obj, "meta");

	if (json_read_string(obj, "runtime", runtime_valid, state->runtime, sizeof state->runtime,
			     err) < 0 ||
	    (meta[0] && run_meta_from_xml(meta, &state->meta, err) < 0))
		return -EINVAL;
	g_strlcpy(state->instance, json_get_string(obj, "instance"), sizeof state->instance);
	g_strlcpy(state->id, json_get_string(obj, "id"), sizeof state->id);
	json_read_fields(obj, state_fields, state, NULL);
	json_read_fields(obj, dump_format_fields, &state->format, NULL);
	state->pid = json_object_get_int(json_object_object_get(obj, "pid"));
	state->start_time = json_object_get_uint64(json_object_object_get(obj, "start_time"));
	state->has_healthcheck = json_get_bool(obj, "healthcheck");
	return 0;
}

static void reset_state(struct container *ct)
{
	const struct container_opts *opts = ct->opts;
	const char *oci_runtime = opts->runtime ? opts->runtime : "runc";

	ct->state = (struct container_state){ 0 };
	g_strlcpy(ct->state.runtime, opts->bundle ? oci_runtime : "podman",
		  sizeof ct->state.runtime);
	ct->driver = opts->bundle ? &oci_driver : &podman_driver;
}

int container_read_state(struct container *ct, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	int r = statefile_read_json(&state_file, ct->opts->name, &obj, err);

	reset_state(ct);
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = parse_state(obj, &ct->state, err);
	ct->driver = strcmp(ct->state.runtime, "podman") == 0 ? &podman_driver : &oci_driver;
	return statefile_error(&state_file, ct->opts->name, r, err);
}

int container_write_state(const struct container *ct, struct ferry_error *err)
{
	const struct container_state *state = &ct->state;
	json_auto struct json_object *obj = json_object_new_object();
	ferry_autofree char *meta = run_meta_to_xml(&state->meta);

	json_add_string(obj, "runtime", state->runtime);
	json_add_string(obj, "instance", ct->opts->instance ? ct->opts->instance : state->instance);
	json_add_string(obj, "meta", meta);
	json_add_fields(obj, state_fields, state);
	json_add_fields(obj, dump_format_fields, &state->format);
	json_add_string(obj, "id", state->id);
	json_add_int(obj, "pid", state->pid);
	json_add_u64(obj, "start_time", state->start_time);
	json_add_bool(obj, "healthcheck", state->has_healthcheck);
	return statefile_write_json(&state_file, ct->opts->name, obj, err);
}

/* Derive a UUID of version 8 (RFC 9562) from NAME, so that all nodes get the same one. */
static void derive_uuid(const char *name, char ret_uuid[UUID_SIZE])
{
	g_autofree char *seed = g_strconcat("ocf:ferry:container ", name, NULL);
	g_autofree char *h = g_compute_checksum_for_string(G_CHECKSUM_SHA256, seed, -1);

	snprintf(ret_uuid, UUID_SIZE, "%.8s-%.4s-8%.3s-8%.3s-%.12s", h, h + 8, h + 12, h + 15,
		 h + 18);
}

int container_find_saved(const char *name, struct ferry_deadline deadline,
			 struct owner_checkpoint *ret_checkpoint, struct ferry_error *err)
{
	struct owner_record owner;
	char uuid[UUID_SIZE];
	bool found = false;
	int r;

	*ret_checkpoint = (struct owner_checkpoint){ 0 };
	derive_uuid(name, uuid);
	r = owner_cib_read(uuid, deadline, &found, &owner, err);
	if (r == 0 && found && owner.saved)
		*ret_checkpoint = owner.checkpoint;
	return r;
}

bool container_store_is_local(const struct container_opts *opts)
{
	return opts->checkpoint_peers || strcmp(opts->store, STORE_DEFAULT) == 0;
}

int container_init(struct container *ct, const struct container_opts *opts, struct ferry_error *err)
{
	*ct = (struct container){ .opts = opts, .deadline = opts->deadline };
	g_snprintf(ct->staging, PATH_MAX, CONTAINER_STAGING "/%s", opts->name);
	g_snprintf(ct->pre_dump_dir, PATH_MAX, "%s/" PRE_DUMP_SUBDIR, ct->staging);
	g_snprintf(ct->dump_dir, PATH_MAX, "%s/dump", ct->staging);
	ct->store = (struct store){ STORE_DIRECTORY, opts->store };
	g_snprintf(ct->domains[PART_PRE_DUMP], NAME_SIZE, "%s@pre-dump", opts->name);
	g_snprintf(ct->domains[PART_DUMP], NAME_SIZE, "%s" STORE_CONTAINER_SUFFIX, opts->name);

	derive_uuid(opts->name, ct->uuid);
	memcpy(ct->shared.uuid, ct->uuid, sizeof ct->shared.uuid);
	if (!container_store_is_local(opts))
		snprintf(ct->shared.file, sizeof ct->shared.file, "%s/%s" OWNER_FILE_SUFFIX,
			 opts->store, opts->name);
	return container_read_state(ct, err);
}

void container_set_failed(const struct container *ct, bool failed)
{
	if (failed == container_has_failed(ct))
		return;
	if (failed)
		call_or_warn(statefile_write, &failed_file, ct->opts->name, "");
	else
		call_or_warn(statefile_remove, &failed_file, ct->opts->name);
}

bool container_has_failed(const struct container *ct)
{
	return statefile_exists(&failed_file, ct->opts->name);
}

bool container_should_retry(const struct container *ct, int r, struct ferry_deadline deadline,
			    struct ferry_error *cause)
{
	/* An attempt without any time would replace the real cause by a timeout. */
	if (r != -EIO || !ct->is_stopping || deadline_poll_ms(deadline) < 2 * CONTAINER_RETRY_MS)
		return false;
	log_warning("%s: %s; trying again", ct->opts->name, cause->text);
	error_clear(cause);
	deadline_sleep(deadline, CONTAINER_RETRY_MS);
	return true;
}

bool container_file_differs(const struct statefile *file, const struct container *ct,
			    const char *text)
{
	g_autofree char *noted = NULL;

	return statefile_read(file, ct->opts->name, &noted, NULL, NULL) == 0 && noted[0] &&
	       strcmp(noted, text) != 0;
}

static const char *format_start(const struct container *ct, char buf[NAME_SIZE])
{
	snprintf(buf, NAME_SIZE, "%lld", (long long)ct->info.started_ms);
	return buf;
}

int container_refresh(struct container *ct, struct ferry_error *err)
{
	const struct ferry_deadline patience =
		deadline_min(deadline_half(ct->deadline), PATIENCE_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct container_info info;
	char start[NAME_SIZE];
	int r;

	while ((r = ct->driver->query(ct, &info, &cause)) < 0 &&
	       container_should_retry(ct, r, ct->deadline, &cause))
		if (!ct->opts->full_fails && deadline_passed(patience))
			ct->may_lose_dump = true;
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	ct->info = info;
	/* A container with another start time than the recorded one was started by hand. */
	if (info.status == CONTAINER_STOPPED && info.started_ms &&
	    ct->state.meta.state == RUN_META_NONE)
		ct->info.ran_outside |=
			container_file_differs(&own_run_file, ct, format_start(ct, start));
	return 0;
}

int container_check_name(const struct container *ct, struct ferry_error *err)
{
	if (!ct->info.name_taken)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "%s has a container of this name that is not this resource's; rename or "
			 "remove it, or set another name",
			 ct->state.runtime);
}

bool container_has_process(const struct container *ct, pid_t pid)
{
	return pid > 0 && pid == ct->state.pid && proc_alive(pid, ct->state.start_time);
}

bool container_is_active(const struct container *ct)
{
	return ct->info.status == CONTAINER_RUNNING || ct->info.status == CONTAINER_PAUSED;
}

bool container_is_unexported(const struct container *ct)
{
	return ct->state.dumping && ct->info.status == CONTAINER_STOPPED && !ct->info.is_partial &&
	       ct->driver->has_images && ct->driver->has_images(ct);
}

int container_destroy(struct container *ct, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = criu_terminate(ct->info.criu_dir, deadline_in(0), ct->deadline, err);

	if (r < 0)
		return r;
	do
		r = ct->driver->destroy(ct, &cause);
	while (container_should_retry(ct, r, ct->deadline, &cause));
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	ct->info.status = CONTAINER_ABSENT;
	ct->info.pid = 0;
	return 0;
}

void container_forget(struct container *ct)
{
	int r;

	/* Remove the state first, so that it never describes a dump that is partly deleted. */
	call_or_warn(statefile_remove, &state_file, ct->opts->name);
	container_set_failed(ct, false);
	statefile_remove(&lost_file, ct->opts->name, NULL);
	statefile_remove(&own_run_file, ct->opts->name, NULL);
	reset_state(ct);
	r = io_remove_tree(ct->staging);
	if (r < 0)
		log_warning("cannot remove %s: %s", ct->staging, strerror(-r));
}

void container_note_process(struct container *ct)
{
	struct container_state *state = &ct->state;
	char start[NAME_SIZE];

	/*
	 * After a reboot, only the start time tells this run from a later one that was started by
	 * hand.
	 */
	if (ct->info.started_ms &&
	    statefile_write(&own_run_file, ct->opts->name, format_start(ct, start), NULL) < 0)
		statefile_remove(&own_run_file, ct->opts->name, NULL);
	state->has_healthcheck = ct->info.has_healthcheck;
	memcpy(state->netns, ct->info.netns, sizeof state->netns);
	state->pid = ct->info.pid;
	memcpy(state->id, ct->info.id, sizeof state->id);
	if (proc_start_time(state->pid, &state->start_time, NULL) < 0)
		state->pid = 0;
}

int container_sync(const struct container *ct, const char *dir)
{
	const int r = io_sync_file_system(dir);

	if (r == -EIO || r == -ENOSPC || r == -EDQUOT)
		statefile_write(&lost_file, ct->opts->name, "", NULL);
	return r;
}

int container_check_writes(const struct container *ct, struct ferry_error *err)
{
	if (!statefile_exists(&lost_file, ct->opts->name))
		return 0;
	return error_fail(err, EUCLEAN,
			  "a flush has failed, so its files may not match its memory; only a stop "
			  "with on_full=shutdown ends that");
}

static int flush_volumes(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	const char *dir = ct->info.volume_dir;
	const int r = container_sync(ct, dir);

	if (r < 0)
		return file_error(dir, r, err);
	return container_check_writes(ct, err);
}

int container_flush_volumes(struct container *ct, struct ferry_error *err)
{
	if (!ct->info.volume_dir[0] || !ct->state.restored)
		return 0;
	return bounded("flushing its volumes", flush_volumes, ct, NULL, 0,
		       deadline_half(ct->deadline), err);
}
