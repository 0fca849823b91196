/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A container's state, and its part in the ownership protocol. */
#include "lib/container/container.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/network.h"
#include "lib/container/shares.h"
#include "lib/owner/cib.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/store_name.h"
#include "lib/util/xml.h"

#define CIB_SECRET "lrm://" /* stands for the value: see cibsecret(8) */
/* The resource with the given ID, if all its parameters are plain values of its own */
#define PLAIN_RESOURCE_XPATH \
	"/cib/configuration/resources//primitive[@id='%s'][not(@template)]" \
	"[not(../instance_attributes)][count(instance_attributes)=1][not(.//rule|.//@id-ref)]"

#define IS_CONTAINER "@provider='ferry' and @type='container'"
#define NAME_VALUE "instance_attributes/nvpair[@name='name']/@value"
/* The container resources with a given name, which may come from a template or from the ID */
#define SAME_NAME_XPATH \
	"/cib/configuration/resources//primitive[@id%s'%s']" \
	"[(" IS_CONTAINER ") or @template=//template[" IS_CONTAINER "]/@id]" \
	"[" NAME_VALUE "='%s' or (not(" NAME_VALUE ") and " \
	"(@id='%s' or @template=//template[" NAME_VALUE "='%s']/@id))]"

/* A third of the time, up to a limit, is reserved for what follows a restore that hangs. */
#define RESTORE_SHARE 3
#define RESTORE_RESERVE_MAX_MS 120000

#define RETRY_MS 1000
#define SIDECAR_TIMEOUT_MS 3000

static const struct statefile state_file = { STATEFILE_RUN "/container", ".json", name_valid };
static const struct statefile failed_file = { STATEFILE_RUN "/container", ".failed", name_valid };
static const struct statefile lost_file = { STATEFILE_RUN "/container", ".lost", name_valid };
/* The last run of another container of this name that has been dealt with */
static const struct statefile namesake_file = { STATEFILE_LIB "/namesake", ".run", name_valid };
/* The start time of the last run that Ferry has started or adopted */
static const struct statefile own_run_file = { STATEFILE_LIB "/namesake", ".own", name_valid };
/*
 * Exists while a revocation is pending. It has the nonce of the epoch that must end, or is empty if
 * that is unknown.
 */
static const struct statefile revoke_file = { STATEFILE_LIB "/namesake", ".due", name_valid };

bool container_name_valid(const char *name)
{
	return name_valid(name) && g_ascii_isalnum(name[0]) && !strchr(name, '+') &&
	       strlen(name) <= CONTAINER_NAME_MAX;
}

void dump_format_to_json(const struct dump_format *format, struct json_object *obj)
{
	json_add(obj, "incremental", json_object_new_boolean(format->incremental));
	json_add(obj, "tcp_established", json_object_new_boolean(format->tcp_established));
	json_add_string(obj, "parameters", format->parameters);
	json_add(obj, "written", json_object_new_int64(format->written_ms));
	json_add_string(obj, "writable_paths", format->writable_paths);
	json_add_string(obj, "shared_paths", format->shared_paths);
	json_add_string(obj, "local_paths", format->local_paths);
	json_add_string(obj, "disks", format->disks);
	json_add_string(obj, "apparmor_profile", format->apparmor_profile);
}

struct dump_format dump_format_from_json(struct json_object *obj)
{
	struct dump_format format = { .incremental = json_get_bool(obj, "incremental"),
				      .tcp_established = json_get_bool(obj, "tcp_established") };

	g_strlcpy(format.apparmor_profile, json_get_string(obj, "apparmor_profile"),
		  sizeof format.apparmor_profile);
	g_strlcpy(format.parameters, json_get_string(obj, "parameters"), sizeof format.parameters);
	format.written_ms = json_object_get_int64(json_object_object_get(obj, "written"));
	g_strlcpy(format.writable_paths, json_get_string(obj, "writable_paths"),
		  sizeof format.writable_paths);
	g_strlcpy(format.shared_paths, json_get_string(obj, "shared_paths"),
		  sizeof format.shared_paths);
	g_strlcpy(format.disks, json_get_string(obj, "disks"), sizeof format.disks);
	g_strlcpy(format.local_paths, json_get_string(obj, "local_paths"),
		  sizeof format.local_paths);
	return format;
}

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
	g_strlcpy(state->fingerprint, json_get_string(obj, "fingerprint"),
		  sizeof state->fingerprint);
	g_strlcpy(state->instance, json_get_string(obj, "instance"), sizeof state->instance);
	g_strlcpy(state->store, json_get_string(obj, "store"), sizeof state->store);
	g_strlcpy(state->id, json_get_string(obj, "id"), sizeof state->id);
	state->dumped = json_get_bool(obj, "dumped");
	state->dumping = json_get_bool(obj, "dumping");
	state->restore_failed = json_get_bool(obj, "restore_failed");
	state->restored = json_get_bool(obj, "restored");
	state->format = dump_format_from_json(obj);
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
	if (r < 0)
		statefile_error_context(&state_file, ct->opts->name, err);
	ct->driver = strcmp(ct->state.runtime, "podman") == 0 ? &podman_driver : &oci_driver;
	return r;
}

int container_write_state(const struct container *ct, struct ferry_error *err)
{
	const struct container_state *state = &ct->state;
	json_auto struct json_object *obj = json_object_new_object();
	ferry_autofree char *meta = run_meta_to_xml(&state->meta);

	json_add_string(obj, "runtime", state->runtime);
	json_add_string(obj, "instance", ct->opts->instance ? ct->opts->instance : state->instance);
	json_add_string(obj, "meta", meta ? meta : "");
	json_add_string(obj, "store", state->store);
	json_add_string(obj, "fingerprint", state->fingerprint);
	json_add(obj, "dumped", json_object_new_boolean(state->dumped));
	json_add(obj, "dumping", json_object_new_boolean(state->dumping));
	json_add(obj, "restore_failed", json_object_new_boolean(state->restore_failed));
	json_add(obj, "restored", json_object_new_boolean(state->restored));
	dump_format_to_json(&state->format, obj);
	json_add_string(obj, "id", state->id);
	json_add(obj, "pid", json_object_new_int(state->pid));
	json_add(obj, "start_time", json_object_new_uint64(state->start_time));
	json_add(obj, "healthcheck", json_object_new_boolean(state->has_healthcheck));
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
	ct->staging = g_build_filename(CONTAINER_STAGING, opts->name, NULL);
	ct->pre_dump_dir = g_build_filename(ct->staging, "pre-dump", NULL);
	ct->dump_dir = g_build_filename(ct->staging, "dump", NULL);

	derive_uuid(opts->name, ct->uuid);
	memcpy(ct->shared.uuid, ct->uuid, sizeof ct->shared.uuid);
	if (!container_store_is_local(opts))
		snprintf(ct->shared.file, sizeof ct->shared.file, "%s/%s" OWNER_FILE_SUFFIX,
			 opts->store, opts->name);
	return container_read_state(ct, err);
}

void container_clear(struct container *ct)
{
	g_free(ct->staging);
	g_free(ct->pre_dump_dir);
	g_free(ct->dump_dir);
}

void container_set_failed(const struct container *ct, bool failed)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	if (failed == container_has_failed(ct))
		return;
	if (failed)
		r = statefile_write(&failed_file, ct->opts->name, "", &err);
	else
		r = statefile_remove(&failed_file, ct->opts->name, &err);
	if (r < 0)
		log_warning("%s", err.text);
}

bool container_has_failed(const struct container *ct)
{
	return statefile_exists(&failed_file, ct->opts->name);
}

static void finish_digest(const struct container *ct, GChecksum *sum,
			  char ret_digest[FINGERPRINT_SIZE])
{
	const struct container_opts *opts = ct->opts;
	const char *const values[] = { ct->state.runtime, opts->run_opts, opts->run_cmd, opts->ip,
				       opts->gateway };

	for (size_t i = 0; i < G_N_ELEMENTS(values); i++) {
		const char *value = values[i] ? values[i] : "";

		g_checksum_update(sum, (const guchar *)value, (gssize)strlen(value) + 1);
	}
	g_strlcpy(ret_digest, g_checksum_get_string(sum), FINGERPRINT_SIZE);
}

int container_prepare(const struct container *ct, char ret_fingerprint[FINGERPRINT_SIZE],
		      struct ferry_error *err)
{
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
	const int r = ct->driver->prepare(ct, sum, err);

	if (r < 0)
		return r;
	finish_digest(ct, sum, ret_fingerprint);
	return 0;
}

void container_digest_parameters(const struct container *ct, char ret_digest[FINGERPRINT_SIZE])
{
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
	const char *source = ct->opts->bundle ? ct->opts->bundle : ct->opts->image;

	g_checksum_update(sum, (const guchar *)(source ? source : ""), -1);
	finish_digest(ct, sum, ret_digest);
}

/*
 * Returns the name of a parameter that has another value in the CIB, or NULL if none is known to.
 * Pacemaker gives a stop the parameters of the start, so only the CIB shows a change. Rules and
 * templates are not evaluated.
 */
static const char *find_changed_parameter(const struct container *ct)
{
	const struct container_opts *opts = ct->opts;
	const char *const params[][2] = {
		{ "image", opts->image },     { "run_opts", opts->run_opts },
		{ "run_cmd", opts->run_cmd }, { "bundle", opts->bundle },
		{ "runtime", opts->runtime }, { "ip", opts->ip },
		{ "gateway", opts->gateway },
	};
	g_autofree char *xpath = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	const char *name;

	if (!opts->instance)
		return NULL;
	xpath = g_strdup_printf(PLAIN_RESOURCE_XPATH, opts->instance);
	if (pacemaker_query(NULL, xpath, ct->deadline, &doc, NULL) < 0 || !doc)
		return NULL;
	name = cib_nvpair(xmlDocGetRootElement(doc), "instance_attributes", "name");
	if (strcmp(name[0] ? name : opts->instance, opts->name) != 0 &&
	    strcmp(name, CIB_SECRET) != 0)
		return "name";
	for (size_t i = 0; i < G_N_ELEMENTS(params); i++) {
		const char *value =
			cib_nvpair(xmlDocGetRootElement(doc), "instance_attributes", params[i][0]);

		if (strcmp(value, params[i][1] ? params[i][1] : "") != 0 &&
		    strcmp(value, CIB_SECRET) != 0)
			return params[i][0];
	}
	return NULL;
}

int container_check_current(struct container *ct, struct ferry_error *err)
{
	const char *changed = find_changed_parameter(ct);
	char fingerprint[FINGERPRINT_SIZE];
	int r;

	if (changed)
		return error_set(err, OCF_ERR_GENERIC, ESTALE, "the parameter %s has changed",
				 changed);
	/*
	 * A dump would carry podman's restart policy to the next node. Any failure gives -EIO,
	 * after which a stop tries again.
	 */
	if (podman_disable_restart(ct, err) < 0)
		return -EIO;
	r = container_prepare(ct, fingerprint, err);
	if (r < 0)
		return r;
	if (ct->state.fingerprint[0] && strcmp(ct->state.fingerprint, fingerprint) != 0)
		return error_set(err, OCF_ERR_GENERIC, ESTALE,
				 "its config.json or parameters have changed");
	memcpy(ct->state.fingerprint, fingerprint, sizeof fingerprint);
	return 0;
}

bool container_should_retry(const struct container *ct, int r, struct ferry_deadline deadline,
			    struct ferry_error *cause)
{
	/* An attempt without any time would replace the real cause by a timeout. */
	if (r != -EIO || !ct->retries || deadline_poll_ms(deadline) < 2 * RETRY_MS)
		return false;
	log_warning("%s: %s; trying again", ct->opts->name, cause->text);
	error_clear(cause);
	deadline_sleep(deadline, RETRY_MS);
	return true;
}

/* Whether the container's FILE has other content than TEXT. False if it is missing or empty. */
static bool file_differs(const struct statefile *file, const struct container *ct, const char *text)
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
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct container_info info;
	char start[NAME_SIZE];
	int r;

	do
		r = ct->driver->query(ct, &info, &cause);
	while (container_should_retry(ct, r, ct->deadline, &cause));
	if (r < 0)
		return error_set(err, cause.code, -r, "%s", cause.text);
	ct->info = info;
	/* A container with another start time than the recorded one was started by hand. */
	if (info.status == CONTAINER_STOPPED && info.started_ms &&
	    ct->state.meta.state == RUN_META_NONE)
		ct->info.ran_outside |= file_differs(&own_run_file, ct, format_start(ct, start));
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
	return ct->state.dumping && ct->info.status == CONTAINER_STOPPED &&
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
		return error_set(err, cause.code, -r, "%s", cause.text);
	ct->info.status = CONTAINER_ABSENT;
	ct->info.pid = 0;
	return 0;
}

void container_forget(struct container *ct)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	/* Remove the state first, so that it never describes a dump that is partly deleted. */
	if (statefile_remove(&state_file, ct->opts->name, &err) < 0)
		log_warning("%s", err.text);
	container_set_failed(ct, false);
	statefile_remove(&lost_file, ct->opts->name, NULL);
	statefile_remove(&own_run_file, ct->opts->name, NULL);
	reset_state(ct);
	r = io_remove_tree(ct->staging);
	if (r < 0)
		log_warning("cannot remove %s: %s", ct->staging, strerror(-r));
}

struct owner_store container_owner_store(struct container *ct)
{
	return (struct owner_store){
		.backend = &owner_backend_shared,
		.resource = ct->opts->instance ? ct->opts->instance : ct->opts->name,
		.node = ct->opts->node,
		.deadline = ct->deadline,
		.shared = &ct->shared,
		.epoch_base = (uint64_t)wall_ms() / 1000,
	};
}

/* Returns a digest that identifies this cluster even without its CIB. The caller frees it. */
static char *get_cluster_digest(void)
{
	static const char *const files[] = { "/etc/corosync/authkey",
					     "/etc/corosync/corosync.conf" };
	g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);

	for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
		g_autofree char *data = NULL;
		gsize len;

		if (g_file_get_contents(files[i], &data, &len, NULL))
			g_checksum_update(sum, (const guchar *)data, (gssize)len);
	}
	return g_strdup(g_checksum_get_string(sum));
}

static int claim_store(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	g_autofree char *path =
		g_strdup_printf("%s/.%s.ferry-cluster", ct->opts->store, ct->opts->name);
	g_autofree char *digest = get_cluster_digest(), *last = NULL;
	const bool is_free = access(ct->shared.file, F_OK) < 0 && errno == ENOENT;
	bool found = false;
	struct owner_record owner;
	int r = 0;

	(void)reply;
	if (io_read_file(path, strlen(digest) + 1, &last, NULL) == 0 && strcmp(last, digest) == 0)
		return 0;
	if (!is_free)
		r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);
	if (r < 0)
		return r;
	if (!is_free && !(found && owner.has_sidecar))
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "checkpoint_store has a container of this name that is not known "
				 "to be this cluster's; set another name or store, or if it is the "
				 "same container, delete %s",
				 ct->shared.file);
	/*
	 * Ignore a failure: a full disk must not prevent a start, and the file is needed only if
	 * the CIB loses the owner record.
	 */
	io_replace_file(path, digest, strlen(digest), 0600);
	return 0;
}

int container_claim_store(struct container *ct, struct ferry_error *err)
{
	if (container_store_is_local(ct->opts))
		return 0;
	return bounded("checking checkpoint_store", claim_store, ct, NULL, 0, ct->deadline, err);
}

/*
 * Returns -EEXIST if a resource in the CIB has the container's name. RELATION is "=" to consider
 * only the resource ID, or "!=" to consider all others.
 */
static int check_unique(const struct container *ct, const char *relation, const char *id,
			struct ferry_error *err)
{
	const char *name = ct->opts->name;
	g_autofree char *xpath = g_strdup_printf(SAME_NAME_XPATH, relation, id, name, name, name);
	ferry_autofree char *other = NULL;
	xml_autodoc xmlDoc *doc = NULL;
	int r = pacemaker_query(NULL, xpath, ct->deadline, &doc, err);

	if (r < 0 || !doc)
		return r;
	other = xml_xpath_string(xmlDocGetRootElement(doc), "//primitive/@id");
	return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
			 "the resource %s has the same name; give one of them another", other);
}

/*
 * Returns -EEXIST if the resource that the state file names still has the container. Otherwise that
 * resource has been renamed. This retries until the CIB answers, because after an error Pacemaker
 * would restart the container (in a monitor) or fence the node (in a stop).
 */
static int check_holder(const struct container *ct, struct ferry_error *err)
{
	for (;;) {
		const int r = check_unique(ct, "=", ct->state.instance, err);

		if (r == 0 || r == -EEXIST || deadline_poll_ms(ct->deadline) < 2 * RETRY_MS)
			return r;
		error_clear(err);
		deadline_sleep(ct->deadline, RETRY_MS);
	}
}

int container_check_resource(const struct container *ct, bool starting, struct ferry_error *err)
{
	const char *self = ct->opts->instance, *holder = ct->state.instance;
	struct owner_record owner;
	bool found = false;
	int r;

	if (!self || strcmp(self, holder) == 0)
		return 0;
	if (holder[0])
		return check_holder(ct, err);
	if (!starting)
		return 0;
	r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, NULL);
	if (r == 0 && found && strcmp(owner.resource, self) == 0)
		return 0;
	return check_unique(ct, "!=", self, err);
}

/* ---- struct owner_guest_ops ---- */

static int make_empty_dir(const char *dir, struct ferry_error *err)
{
	int r = io_remove_tree(dir);

	if (r == 0)
		r = io_make_dirs(dir, 0700);
	return file_error(dir, r, err);
}

/* Delete CRIU's LOG, so that it cannot be taken for that of the next dump or restore. */
static void remove_log(const struct container *ct, const char *log)
{
	g_autofree char *path = g_build_filename(ct->info.criu_dir, log, NULL);

	if (ct->info.criu_dir[0])
		unlink(path);
}

static int set_meta(const struct owner_guest *guest, const struct run_meta *meta,
		    struct ferry_error *err)
{
	struct container *ct = guest->opaque;

	ct->state.meta = *meta;
	if (meta->state == RUN_META_RUNNING)
		g_strlcpy(ct->state.store, ct->shared.file[0] ? ct->opts->store : "",
			  sizeof ct->state.store);
	return container_write_state(ct, err);
}

int container_pre_dump(struct container *ct, struct ferry_error *err)
{
	int r = make_empty_dir(ct->pre_dump_dir, err);

	if (r < 0)
		return r;
	remove_log(ct, CRIU_DUMP_LOG);
	r = ct->driver->pre_dump(ct, err);
	if (r < 0) {
		criu_explain(ct->info.criu_dir, CRIU_DUMP_LOG, err);
		io_remove_tree(ct->pre_dump_dir);
		return r;
	}
	trace_event("pre-dumped", "%s", ct->opts->name);
	return 0;
}

int container_dump(struct container *ct, struct ferry_error *err)
{
	int r = make_empty_dir(ct->dump_dir, err);

	if (r < 0)
		return r;
	remove_log(ct, CRIU_DUMP_LOG);
	ct->state.dumping = true;
	r = container_write_state(ct, err);
	if (r < 0)
		return r;
	trace_event("dump-begin", "%s", ct->opts->name);
	r = ct->driver->dump(ct, err);
	/*
	 * A CRIU that has timed out may have left the network locked, so the container counts as
	 * failed. With on_full=fail, its health check decides that.
	 */
	if (r == -ETIMEDOUT && !ct->opts->full_fails)
		container_set_failed(ct, true);
	if (r < 0) {
		criu_explain(ct->info.criu_dir, CRIU_DUMP_LOG, err);
		return r;
	}
	ct->state.dumped = true;
	ct->state.dumping = false;
	ct->state.pid = 0;
	r = container_write_state(ct, err);
	if (r < 0)
		return r;
	trace_event("dumped", "%s", ct->opts->name);
	return container_destroy(ct, err);
}

static int dump(const struct owner_guest *guest, struct ferry_error *err)
{
	return container_dump(guest->opaque, err);
}

static void note_process(struct container *ct)
{
	struct container_state *state = &ct->state;
	struct ferry_error err = FERRY_ERROR_INIT;
	char start[NAME_SIZE];

	if (podman_disable_restart(ct, &err) < 0)
		log_warning("%s: %s; podman may start it after a crash, so restart the "
			    "resource with stop_mode=shutdown",
			    ct->opts->name, err.text);
	/*
	 * After a reboot, only the start time tells this run from a later one that was started by
	 * hand.
	 */
	if (ct->info.started_ms &&
	    statefile_write(&own_run_file, ct->opts->name, format_start(ct, start), NULL) < 0)
		statefile_remove(&own_run_file, ct->opts->name, NULL);
	state->has_healthcheck = ct->info.has_healthcheck;
	state->pid = ct->info.pid;
	memcpy(state->id, ct->info.id, sizeof state->id);
	if (proc_start_time(state->pid, &state->start_time, NULL) < 0)
		state->pid = 0;
}

int container_settle_restore(struct container *ct, struct ferry_error *err)
{
	int r = container_refresh(ct, err), written;

	if (r == 0)
		r = criu_terminate(ct->info.criu_dir, deadline_in(0), ct->deadline, err);
	if (r == 0 && container_is_active(ct))
		r = container_refresh(ct, err);
	ct->state.restore_failed = r < 0;
	ct->state.dumped =
		r == 0 && criu_restore_progress(ct->info.criu_dir) != CRIU_MAY_HAVE_RESUMED;
	written = container_write_state(ct, err);
	return written < 0 ? written : r;
}

/*
 * Clean up after the runtime has reported a failed restore. Returns 0 if the container runs
 * nevertheless, and -ENOEXEC if CRIU has tried and failed. Any other failure gives -EIO, because
 * -ENOEXEC allows the caller to discard the dump.
 */
static int restore_failed(struct container *ct, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	enum criu_progress progress;

	if (container_settle_restore(ct, &cause) < 0) {
		log_warning("%s: %s", ct->opts->name, cause.text);
		return -EIO;
	}
	if (container_is_active(ct) && criu_has_restored(ct->info.criu_dir)) {
		log_warning("%s: %s; it runs nevertheless", ct->opts->name, err->text);
		error_clear(err);
		return 0;
	}
	criu_explain(ct->info.criu_dir, CRIU_RESTORE_LOG, err);
	progress = criu_restore_progress(ct->info.criu_dir);
	if (container_destroy(ct, &cause) < 0) {
		log_warning("%s: %s", ct->opts->name, cause.text);
		return -EIO;
	}
	return progress == CRIU_NOT_STARTED ? -EIO : -ENOEXEC;
}

int container_restore(struct container *ct, struct ferry_error *err)
{
	const struct ferry_deadline deadline = ct->deadline;
	int r;

	remove_log(ct, CRIU_RESTORE_LOG);
	/* Mark the dump as used before CRIU runs, so that it is never restored twice. */
	ct->state.dumped = false;
	ct->state.restored = true;
	ct->state.format.written_ms = 0; /* CRIU creates files, even if it fails */
	r = container_write_state(ct, err);
	if (r < 0)
		return r;

	trace_event("restore-begin", "%s", ct->opts->name);
	ct->deadline = deadline_reserve(deadline, RESTORE_SHARE, RESTORE_RESERVE_MAX_MS);
	r = ct->driver->restore(ct, err);
	ct->deadline = deadline;
	if (r < 0)
		r = restore_failed(ct, err);
	if (r < 0) {
		error_context(err, "cannot restore");
		return r;
	}
	log_info("%s: restored", ct->opts->name);
	trace_event("restored", "%s", ct->opts->name);
	return 0;
}

/*
 * Restore the container from the runtime's own images, after their export has failed. Like any
 * dump, they count as used unless CRIU's log proves that nothing has run from them.
 */
static int undo_dump(struct container *ct, struct ferry_error *err)
{
	const struct ferry_deadline deadline = ct->deadline;
	int r;

	remove_log(ct, CRIU_RESTORE_LOG);
	ct->state.dumping = false;
	ct->state.restored = false; /* its volumes are in no dump */
	r = container_write_state(ct, err);
	ct->deadline = deadline_reserve(deadline, RESTORE_SHARE, RESTORE_RESERVE_MAX_MS);
	if (r == 0)
		r = ct->driver->undo_dump(ct, err);
	ct->deadline = deadline;
	if (r == 0) {
		container_set_failed(ct, false); /* the export has failed, not CRIU */
		return 0;
	}
	if (criu_terminate(ct->info.criu_dir, deadline_in(0), deadline, NULL) == 0 &&
	    criu_restore_progress(ct->info.criu_dir) != CRIU_MAY_HAVE_RESUMED) {
		ct->state.dumping = true;
		container_write_state(ct, NULL);
	}
	criu_explain(ct->info.criu_dir, CRIU_RESTORE_LOG, err);
	error_context(err, "cannot restore it after the failed export");
	return r;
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
	return error_set(err, OCF_ERR_GENERIC, EUCLEAN,
			 "a flush has failed, so its files may not match its memory; only a stop "
			 "with on_full=shutdown ends that");
}

static int flush_volumes(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;
	const char *dir = ct->info.volume_dir;
	const int r = container_sync(ct, dir);

	(void)reply;
	if (r < 0)
		return file_error(dir, r, err);
	return container_check_writes(ct, err);
}

int container_flush_volumes(struct container *ct, struct ferry_error *err)
{
	if (!ct->info.volume_dir[0] || !ct->state.restored)
		return 0;
	return bounded("flushing its volumes", flush_volumes, ct, NULL, 0,
		       deadline_reserve(ct->deadline, 2, INT32_MAX), err);
}

static int restore_or_start(const struct owner_guest *guest, struct ferry_error *err)
{
	struct container *ct = guest->opaque;
	const bool from_dump = ct->state.dumped;
	int r;

	if (from_dump)
		r = container_restore(ct, err);
	else if (ct->state.dumping)
		r = undo_dump(ct, err);
	else
		r = ct->driver->start(ct, err);
	if (r < 0)
		return r;
	r = container_refresh(ct, err);
	if (r < 0)
		return r;
	network_finish_restore(ct);
	note_process(ct);
	if (ct->driver->remove_images)
		ct->driver->remove_images(ct);
	if (from_dump && ct->driver->release_volumes && container_flush_volumes(ct, NULL) == 0)
		ct->driver->release_volumes(ct);
	return 0;
}

int container_discard_dump(struct container *ct, struct ferry_error *err)
{
	int r;

	ct->state.dumped = false;
	ct->state.meta = (struct run_meta){ .state = RUN_META_RESERVED };
	r = container_write_state(ct, err);
	if (r == 0)
		io_remove_tree(ct->staging);
	return r;
}

static int discard(const struct owner_guest *guest, struct ferry_error *err)
{
	return container_discard_dump(guest->opaque, err);
}

static int create(const struct container *ct, struct ferry_error *err)
{
	const int r = ct->driver->create(ct, err);

	if (r < 0)
		return r;
	return shares_check_mounted(ct, err);
}

static int reserve(struct owner_guest *guest, struct ferry_error *err)
{
	const struct container *ct = guest->opaque;

	guest->meta = ct->state.meta;
	return create(ct, err);
}

static struct owner_guest get_guest(struct container *ct)
{
	static const struct owner_guest_ops ops = {
		.set_meta = set_meta,
		.resume = restore_or_start,
		.suspend = dump,
		.destroy = discard,
		.recreate = reserve,
		.discard_command = DISCARD_COMMAND,
	};

	return (struct owner_guest){
		.ops = &ops,
		.opaque = ct,
		.name = ct->opts->name,
		.uuid = ct->uuid,
		.state_name = container_is_active(ct) ? "running" : "dumped",
		.meta = ct->state.meta,
		.running = container_is_active(ct),
	};
}

int container_adopt(struct container *ct, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	struct owner_guest guest;
	int r;

	/*
	 * The container was started by hand, or an action was interrupted, perhaps during a
	 * restore.
	 */
	if (ct->state.meta.state != RUN_META_RUNNING) {
		ct->state.meta = (struct run_meta){ .state = RUN_META_NONE };
		network_finish_restore(ct);
	}
	if (ct->state.pid && !container_has_process(ct, ct->info.pid))
		ct->state.restored = false;
	ct->state.dumped = false;
	ct->state.dumping = false;
	note_process(ct);
	r = container_write_state(ct, err);
	if (r == 0)
		r = container_claim_store(ct, err);
	if (r < 0)
		return r;
	shares_note_drbd(ct);
	guest = get_guest(ct);
	r = owner_register(&store, &guest, err);
	if (r == 0)
		statefile_remove(&revoke_file, ct->opts->name, NULL);
	return r;
}

int container_revoke_saved(struct container *ct, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const struct owner_guest guest = get_guest(ct);

	return owner_revoke_saved(&store, &guest, err);
}

int64_t container_revocation_due(const struct container *ct)
{
	g_autofree char *path = statefile_path(&revoke_file, ct->opts->name, NULL);
	struct stat st;

	return path && stat(path, &st) == 0 ? st.st_mtime * INT64_C(1000) : 0;
}

/* Whether NODE is another member of the cluster, and Pacemaker runs the resource there. */
static bool runs_elsewhere(const struct container *ct, const char *node)
{
	const char *const argv[] = { "crm_resource", "--locate",	 "--quiet",
				     "--resource",   ct->opts->instance, NULL };
	struct cluster_membership members;
	g_autofree char *out = NULL;

	return ct->opts->instance && strcmp(node, ct->opts->node) != 0 &&
	       cluster_get_membership(ct->deadline, &members, NULL) == 0 &&
	       cluster_has_node(&members, node) &&
	       run_checked(argv, ct->deadline, &out, NULL) == 0 &&
	       strcmp(g_strchomp(out), node) == 0;
}

int container_note_namesake(struct container *ct, bool stopped, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const struct owner_guest guest = get_guest(ct);
	bool found = false, is_new = guest.running || ct->info.name_taken || ct->info.ran_outside;
	g_autofree char *noted = NULL;
	struct owner_record owner;
	int r;

	/* A run that has ended counts only once. */
	if (statefile_read(&namesake_file, ct->opts->name, &noted, NULL, NULL) == 0 && noted[0] &&
	    strcmp(noted, ct->info.last_run) == 0)
		is_new = false;
	if (!is_new && !container_revocation_due(ct))
		return 0;
	r = container_claim_store(ct, err);
	/* Note the revocation as pending first, unless the store is another cluster's (-EEXIST). */
	if (r != -EEXIST && is_new)
		statefile_write(&revoke_file, ct->opts->name, "", NULL);
	if (r < 0)
		return r;
	r = store.backend->read(&store, &guest.meta, &found, &owner, err);
	/* If the epoch that had to end is over, nothing is left to revoke. */
	if (r == 0 && found && !is_new && owner.nonce[0] &&
	    file_differs(&revoke_file, ct, owner.nonce))
		return statefile_remove(&revoke_file, ct->opts->name, err);
	if (r == 0 && stopped)
		r = owner_invalidate(&store, &guest, err);
	else if (r == 0)
		r = owner_revoke_saved(&store, &guest, err);
	if (r < 0) {
		/* The CIB cannot be changed, so only the sidecar file can tell the other nodes. */
		owner_shared_advance_file(&ct->shared, deadline_in(SIDECAR_TIMEOUT_MS));
		owner_shared_set_caching(&ct->shared, false);
		return r;
	}
	/*
	 * The revocation stays pending if the epoch may have ended with a checkpoint that could not
	 * be added to the owner record.
	 */
	if (!found || stopped || owner.saved || runs_elsewhere(ct, owner.node))
		statefile_remove(&revoke_file, ct->opts->name, NULL);
	else if (is_new)
		statefile_write(&revoke_file, ct->opts->name, owner.nonce, NULL);
	if (ct->info.last_run[0])
		statefile_write(&namesake_file, ct->opts->name, ct->info.last_run, NULL);
	return 0;
}

int container_hold(struct container *ct, bool incremental, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const struct owner_guest guest = get_guest(ct);
	struct dump_format *format = &ct->state.format;

	if (guest.running) {
		format->incremental = incremental;
		format->tcp_established = ct->info.address_moves;
		memcpy(format->apparmor_profile, ct->info.apparmor_profile, NAME_SIZE);
	}
	return owner_hold(&store, &guest, err);
}

int container_resume(struct container *ct, bool no_boot, struct ferry_error *err)
{
	const struct owner_store store = container_owner_store(ct);
	const bool held = ct->state.dumped || ct->state.dumping;
	const struct owner_policy policy = {
		.stale_fails = no_boot,
		.restored_from = held ? ct->opts->store : NULL,
	};
	struct owner_guest guest;
	int r = container_check_name(ct, err);

	if (r == 0 && held)
		r = container_check_writes(ct, err);
	if (r < 0)
		return r;
	/*
	 * Create the container before the claim, so that the checkpoint stays valid if this node
	 * cannot run it.
	 */
	if (!held && !container_is_active(ct)) {
		ct->state.meta = (struct run_meta){ .state = RUN_META_RESERVED };
		r = container_write_state(ct, err);
		if (r == 0)
			r = create(ct, err);
		if (r < 0)
			return r;
	}
	shares_note_drbd(ct);
	guest = get_guest(ct);
	r = owner_resume(&store, &guest, &policy, NULL, err);
	if (r == 0)
		io_remove_tree(ct->staging);
	return r;
}
