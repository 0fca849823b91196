/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a container to a checkpoint store, and loading it from there. */
#include "lib/container/checkpoint.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/catalog/command.h"
#include "lib/catalog/replicate.h"
#include "lib/checkpoint/archive.h"
#include "lib/checkpoint/image.h"
#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store_dir.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/fingerprint.h"
#include "lib/container/guest.h"
#include "lib/container/shares.h"
#include "lib/container/volumes.h"
#include "lib/owner/cib.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/mountinfo.h"
#include "lib/util/ocf.h"

/* A file in the dump, with its struct dump_format and the signature of its pre-dump */
#define FORMAT_FILE "ferry.json"

/* A file in the staging directory, with the container's mountinfo from before its dump */
#define MOUNTS_FILE "mountinfo"

#define CATALOG_TIMEOUT_MS 10000
#define LOCATIONS_MAX 16

/* A third of the start's time, up to a limit, is reserved for what follows a fetch. */
#define FETCH_SHARE 3
#define FETCH_RESERVE_MAX_MS 60000

/* A quarter of a save's time, up to a limit, is reserved for what follows the replication. */
#define FINISH_SHARE 4
#define FINISH_MAX_MS 10000
#define EXPIRE_TIMEOUT_MS 30000

/* When times are compared, allow for clock skew and for the delay between dump and manifest. */
#define AGE_MARGIN_MS (24 * 3600 * 1000)

static const char *part_dir(const struct container *ct, enum part part)
{
	return part == PART_DUMP ? ct->dump_dir : ct->pre_dump_dir;
}

/*
 * Filter the result R of reading the CIB or the owner record. A start takes some codes to mean that
 * the checkpoint is missing or unusable, and would then give up memory that may be valid.
 */
static int record_result(int r)
{
	return r == -ENOENT || checkpoint_is_unusable(r) ? -EREMOTEIO : r;
}

struct dump_search {
	const char *nonce;
	struct ferry_deadline deadline;
};

static int accept_current(const void *arg, const struct manifest *manifest, struct ferry_error *err)
{
	const struct dump_search *search = arg;

	if (strcmp(manifest->nonce, search->nonce) != 0)
		return error_fail(err, ESTALE, "checkpoint %s is stale", manifest->id);
	return keyring_accepts(&search->deadline, manifest, err);
}

/*
 * Find the dump that the owner record names, or else the latest. The two can differ after a
 * rollback of the CIB. The caller clears *RET_MANIFEST, even after an error.
 */
static int find_dump(struct container *ct, struct manifest *ret_manifest, struct ferry_error *err)
{
	const struct run_meta reserved = { .state = RUN_META_RESERVED };
	struct owner_record owner = { 0 };
	const struct dump_search search = { owner.nonce, ct->deadline };
	const struct store_filter authentic = { keyring_accepts, &ct->deadline };
	const struct store_filter current = { accept_current, &search };
	const char *domain = ct->domains[PART_DUMP];
	char conflict[OWNER_REASON_SIZE];
	struct manifest named;
	bool found;
	int r = store_find_for(&ct->store, domain, ct->uuid, &authentic, ret_manifest, err);

	if (r < 0)
		return r;
	r = owner_shared_read(&ct->shared, &reserved, ct->deadline, &found, &owner, conflict,
			      sizeof conflict, err);
	if (r < 0)
		return record_result(r);
	if (ret_manifest->epoch < owner.epoch || strcmp(ret_manifest->nonce, owner.nonce) == 0)
		return 0;
	if (store_find_for(&ct->store, domain, ct->uuid, &current, &named, NULL) == 0) {
		manifest_clear(ret_manifest);
		*ret_manifest = named;
	}
	return 0;
}

static int expire_local(const struct container *ct, uint64_t epoch, struct ferry_error *err)
{
	int r = store_expire(&ct->store, ct->domains[PART_DUMP], ct->uuid, epoch, NULL, err);

	if (r < 0)
		return r;
	return store_expire(&ct->store, ct->domains[PART_PRE_DUMP], ct->uuid, epoch, NULL, err);
}

static int expire_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;

	return expire_local(ct, ct->state.meta.epoch, err);
}

/*
 * Ask all nodes to delete the checkpoints up to and including EPOCH. ferryd may do so at any later
 * time, so EPOCH must have ended.
 */
static void expire_replicas(const struct container *ct, uint64_t epoch)
{
	/* A failure is harmless: a node then keeps a checkpoint that the owner record refuses. */
	for (enum part part = 0; part < PART_COUNT && container_store_is_local(ct->opts); part++)
		if (ferryd_run_expire(ct->domains[part], ct->uuid, epoch,
				      deadline_min(ct->deadline, CATALOG_TIMEOUT_MS), NULL) < 0)
			break;
}

int container_expire(struct container *ct, struct ferry_error *err)
{
	int r = container_flush_volumes(ct, err);

	if (r < 0)
		return r;
	r = bounded("deleting checkpoints", expire_in_child, ct, NULL, 0,
		    deadline_min(ct->deadline, EXPIRE_TIMEOUT_MS), err);
	expire_replicas(ct, MAX(ct->state.meta.epoch, 1) - 1);
	return r;
}

/* Returns the newest dump in ferryd's catalog, or zeros if there is none or no answer. */
static struct catalog_entry newest_replica(const struct container *ct)
{
	struct catalog_location newest = { 0 };
	struct cluster_membership silent;
	size_t n;

	if (container_store_is_local(ct->opts))
		ferryd_run_locate(ct->domains[PART_DUMP],
				  deadline_min(ct->deadline, CATALOG_TIMEOUT_MS), &newest, 1, &n,
				  &silent, NULL);
	return newest.entry;
}

int container_delete_checkpoints(const struct container *ct, struct ferry_error *err)
{
	struct store_discard guest = { .epoch = newest_replica(ct).epoch };
	int r;

	memcpy(guest.uuid, ct->uuid, sizeof guest.uuid);
	r = store_discard(&ct->store, 1, ct->domains[PART_DUMP], &guest, err);
	if (r < 0)
		return r;
	expire_replicas(ct, guest.epoch); /* a dump ends its epoch, but a pre-dump does not */
	return store_discard(&ct->store, 1, ct->domains[PART_PRE_DUMP], &guest, err);
}

static int read_dump_time(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	const int r = find_dump(arg, &manifest, err);
	const int64_t replica_ms = newest_replica(arg).made_ms;

	*(int64_t *)reply = MAX(manifest.made_ms, replica_ms);
	return replica_ms || manifest.made_ms ? 0 : r;
}

bool container_predates_checkpoint(struct container *ct, int64_t finished_ms)
{
	int64_t made_ms = 0;

	return finished_ms &&
	       bounded("reading the checkpoint", read_dump_time, ct, &made_ms, sizeof made_ms,
		       deadline_half(ct->deadline), NULL) == 0 &&
	       finished_ms + AGE_MARGIN_MS < made_ms;
}

/* Returns 0 if this node or the catalog has a dump of the owner record's epoch. */
static int find_current(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	struct container *ct = arg;
	struct owner_record owner;
	bool found = false;
	int r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);

	if (r < 0)
		return r;
	if (!found)
		return -ENOENT;
	if (find_dump(ct, &manifest, NULL) == 0 && strcmp(manifest.nonce, owner.nonce) == 0)
		return 0;
	return newest_replica(ct).epoch == owner.epoch ? 0 : -ENOENT;
}

bool container_has_checkpoint(struct container *ct)
{
	return bounded("reading the checkpoint", find_current, ct, NULL, 0,
		       deadline_half(ct->deadline), NULL) == 0;
}

/* ---- saving ---- */

struct save {
	struct container *ct;
	const char *target;
	uint64_t size; /* estimate for the whole memory, in bytes */
	struct cluster_membership members;
	char **replica_nodes; /* NULL: no replication */
	char pre_dump[MANIFEST_SIGNATURE_LEN + 1]; /* its signature once it is stored, else "" */
};

struct part_writer {
	enum part part;
	struct manifest manifest;
	struct signing_key key;
	struct store_writer *data;
	struct replication *replication;
};

static void save_clear(struct save *save)
{
	g_strfreev(save->replica_nodes);
}

static void part_writer_clear(struct part_writer *writer)
{
	replicate_end(writer->replication, false, deadline_in(0));
	store_abort(writer->data);
	manifest_clear(&writer->manifest);
}

static int choose_replica_nodes(struct save *save, struct ferry_error *err)
{
	const struct container_opts *opts = save->ct->opts;
	const char *peers = save->target ? save->target : opts->checkpoint_peers;
	int r;

	if (!peers || !container_store_is_local(opts))
		return 0;
	r = cluster_get_membership(save->ct->deadline, &save->members, err);
	if (r < 0)
		return r;
	if (save->target || strcmp(peers, REPLICATE_ALL) != 0) {
		save->replica_nodes = g_strsplit(peers, " ", 0);
		return 0;
	}
	save->replica_nodes = g_new0(char *, save->members.nnodes + 1);
	for (unsigned int i = 0; i < save->members.nnodes; i++)
		save->replica_nodes[i] = g_strdup(save->members.nodes[i]);
	return 0;
}

/*
 * Choose the key, reserve space and start the senders. None of this needs the dump, so it can be
 * done before the downtime.
 */
static int part_begin(const struct save *save, struct part_writer *writer, struct ferry_error *err)
{
	const struct container *ct = save->ct;
	struct manifest *manifest = &writer->manifest;
	int r = nonce_generate(manifest->id, err);

	if (r < 0)
		return r;
	g_strlcpy(manifest->domain, ct->domains[writer->part], sizeof manifest->domain);
	r = keyring_choose(manifest, ct->deadline, &writer->key, err);
	if (r < 0)
		return r;
	r = store_begin(&ct->store, manifest->domain, manifest->id, save->size, &writer->data, err);
	if (r < 0 || !save->replica_nodes)
		return r;

	writer->replication = replicate_begin(&(struct replicate_opts){
		.dir = ct->store.path,
		.domain = manifest->domain,
		.id = manifest->id,
		.max_size = save->size,
		.local_node = ct->opts->node,
		.nodes = save->replica_nodes,
		.members = &save->members,
		.deadline = ct->deadline,
	});
	store_watch(writer->data, replicate_append, writer->replication);
	return 0;
}

/*
 * Fill in MANIFEST. An interrupted claim is left out, because its nonce may reach the owner record
 * later, for an instance that has run.
 */
static void describe(const struct save *save, struct manifest *manifest)
{
	const struct container *ct = save->ct;

	manifest->epoch = ct->state.meta.epoch;
	manifest->made_ms = wall_ms();
	manifest->ram_kib = MAX(manifest->image_bytes / 1024, 1);
	g_strlcpy(manifest->nonce, ct->state.meta.nonce, sizeof manifest->nonce);
	g_strlcpy(manifest->resource, ct->opts->name, sizeof manifest->resource);
	g_strlcpy(manifest->uuid, ct->uuid, sizeof manifest->uuid);
	g_strlcpy(manifest->node, ct->opts->node, sizeof manifest->node);
	g_strlcpy(manifest->how, save->target ? "migration" : "stop", sizeof manifest->how);
	g_strlcpy(manifest->machine, ct->state.fingerprint, sizeof manifest->machine);
}

/* Limit the wait for the replicas of PART, so that a slow peer leaves time for the later steps. */
static struct ferry_deadline replication_deadline(const struct save *save, enum part part)
{
	if (part == PART_PRE_DUMP)
		return deadline_half(save->ct->deadline);
	return deadline_reserve(save->ct->deadline, FINISH_SHARE, FINISH_MAX_MS);
}

/*
 * Write, sign and commit a part, and wait for its replicas. Returns -EREMOTEIO if it has not
 * reached the target of a migration.
 */
static int part_commit(const struct save *save, struct part_writer *writer, struct ferry_error *err)
{
	const struct container *ct = save->ct;
	const struct image_opts image_opts = { .compress = ct->opts->compress,
					       .bandwidth_mib = ct->opts->bandwidth_mib,
					       .mac = &writer->key.chunks };
	ferry_cleanup(archive_close) struct archive archive = ARCHIVE_INIT;
	struct manifest *manifest = &writer->manifest;
	unsigned int replicas;
	int r = archive_open(&archive, part_dir(ct, writer->part), err);

	if (r < 0)
		return r;
	r = image_pack(&(struct image_source){ archive_read, &archive }, &image_opts, writer->data,
		       manifest, err);
	if (r < 0)
		return r;
	describe(save, manifest);
	r = signature_sign(&writer->key, manifest, err);
	if (r < 0)
		return r;
	r = store_commit(take_ptr(writer->data), manifest, err);
	if (r < 0)
		return r;
	trace_event(writer->part == PART_DUMP ? "checkpoint-written" : "pre-dump-written",
		    "%s %s: %" PRIu64 " bytes in %" PRIu64, ct->opts->name, manifest->id,
		    manifest->image_bytes, manifest->stored_bytes);

	replicate_complete(writer->replication, manifest->stored_bytes);
	replicas = replicate_end(take_ptr(writer->replication), true,
				 replication_deadline(save, writer->part));
	if (save->target && save->replica_nodes && replicas == 0)
		return error_fail(err, EREMOTEIO,
				  "cannot send the dump to %s; both nodes need an "
				  "ocf:ferry:receiver with %s in its stores",
				  save->target, ct->opts->store);
	return 0;
}

static int store_pre_dump(struct save *save, struct ferry_error *err)
{
	ferry_cleanup(part_writer_clear) struct part_writer writer = { .part = PART_PRE_DUMP };
	int r = part_begin(save, &writer, err);

	if (r < 0)
		return r;
	r = part_commit(save, &writer, err);
	if (r == 0)
		memcpy(save->pre_dump, writer.manifest.signature, sizeof save->pre_dump);
	return r;
}

static bool on_one_file_system(const char *a, const char *b)
{
	struct stat st_a, st_b;

	return stat(a, &st_a) == 0 && stat(b, &st_b) == 0 && st_a.st_dev == st_b.st_dev;
}

/*
 * Whether there is space for both a pre-dump and a dump, which may be just as large. The dump must
 * not fail because the pre-dump has taken its space.
 */
static bool pre_dump_fits(const struct save *save)
{
	const struct container *ct = save->ct;
	const uint64_t both = 2 * save->size;
	const unsigned int copies =
		ct->driver->dump_copies + on_one_file_system(ct->staging, ct->opts->store);

	return store_dir_free_space(ct->opts->store) >= both &&
	       io_free_space(ct->staging) >= copies * both;
}

/*
 * Make and store a pre-dump. It only shortens the downtime, so a failure is ignored unless the dump
 * would fail likewise: after a timeout, or if the target cannot be reached.
 */
static int try_pre_dump(struct save *save, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct container *ct = save->ct;
	int r;

	if (!pre_dump_fits(save)) {
		log_info("%s: no pre-dump: not enough free space for two dumps", ct->opts->name);
		return 0;
	}
	r = container_pre_dump(ct, &cause);
	if (r == 0)
		r = store_pre_dump(save, &cause);
	if (r == -ETIMEDOUT || r == -EREMOTEIO)
		return error_copy_as(err, -r, &cause);
	if (r < 0)
		log_info("%s: no pre-dump: %s", ct->opts->name, cause.text);
	return 0;
}

/* Prepare the dump of a running container: delete its old checkpoints, and make a pre-dump. */
static int prepare_running(struct save *save, struct ferry_error *err)
{
	struct container *ct = save->ct;
	int r = 0;

	if (ct->info.named_volume[0])
		return error_fail(err, EINVAL,
				  "the podman volume %s is local to this node; mount a directory "
				  "on replicated or shared storage instead",
				  ct->info.named_volume);
	if (ct->info.status == CONTAINER_PAUSED)
		r = ct->driver->unpause(ct, err);
	if (r < 0)
		return r;
	r = container_adopt(ct, err);
	if (r < 0)
		return r;
	r = container_flush_volumes(ct, err);
	if (r < 0)
		return r;
	r = expire_local(ct, ct->state.meta.epoch, err);
	if (r < 0)
		return r;

	io_remove_tree(ct->staging);
	r = io_make_dirs(ct->staging, 0700);
	if (r < 0)
		return file_error(ct->staging, r, err);
	save->size = criu_estimate_size(ct->info.pid);
	if (!ct->opts->pre_dump)
		return 0;
	return try_pre_dump(save, err);
}

/*
 * Prepare to store the dump of a held container. Returns 1 if the store has it already, 0 if not,
 * or -errno. The nonce identifies the dump, because an epoch ends with only one.
 */
static int prepare_held(struct save *save, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest stored = { 0 };
	struct container *ct = save->ct;
	const struct owner_store store = container_owner_store(ct);
	int r;

	do
		r = owner_settle_claim(&store, &ct->state.meta, err);
	while (r < 0 && r != -ENOLINK && container_should_retry(ct, -EIO, ct->deadline, err));
	if (r == 0)
		r = container_write_state(ct, err);
	if (r < 0)
		return r;
	if (find_dump(ct, &stored, NULL) == 0 && strcmp(stored.nonce, ct->state.meta.nonce) == 0)
		return 1;
	if (!ct->state.format.incremental)
		return 0;
	return store_pre_dump(save, err);
}

/* Copy the container's mount table, which flush_mounts() needs after its processes have ended. */
static int note_mounts(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *from = g_strdup_printf("/proc/%d/mountinfo", (int)ct->info.pid);
	g_autofree char *to = g_build_filename(ct->staging, MOUNTS_FILE, NULL), *text = NULL;
	g_autoptr(GError) error = NULL;

	if (!g_file_get_contents(from, &text, NULL, &error) ||
	    !g_file_set_contents_full(to, text, -1, G_FILE_SET_CONTENTS_NONE, 0600, &error))
		return error_fail(err, EIO, "%s", error->message);
	return 0;
}

static bool is_mounted_writable(const GPtrArray *mounts, dev_t dev)
{
	ptr_array_for_each (const struct mount_info, mount, mounts)
		if (mount->dev == dev && mount->writable)
			return true;
	return false;
}

/* Flush each of the node's file systems that the container could write to. */
static int flush_mounts(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *path = g_build_filename(ct->staging, MOUNTS_FILE, NULL);
	g_autoptr(GPtrArray) inside = NULL, outside = NULL;

	if (access(path, F_OK) < 0 && errno == ENOENT) /* the dump is from a checkpoint */
		return 0;
	inside = mountinfo_read(path, err);
	outside = mountinfo_read(MOUNTINFO_SELF, err);
	if (!inside || !outside)
		return -EIO;
	ptr_array_for_each (const struct mount_info, mount, outside) {
		int r;

		if (!is_mounted_writable(inside, mount->dev))
			continue;
		r = container_sync(ct, mount->dir);
		/* NFS may deny root access, but it flushes each file when the file is closed. */
		if (r < 0 && r != -ENOTDIR && r != -ENOENT && r != -EACCES)
			return error_errno(err, -r, "cannot flush %s", mount->dir);
	}
	return 0;
}

static int dump_running(const struct save *save, struct ferry_error *err)
{
	struct container *ct = save->ct;
	const uint64_t needed = ct->driver->dump_copies * save->size;
	const uint64_t available = io_free_space(ct->staging);
	int r;

	if (available < needed)
		return error_fail(err, ENOSPC,
				  "%s: not enough space for the dump: need %llu bytes, have %llu",
				  CONTAINER_STAGING, (unsigned long long)needed,
				  (unsigned long long)available);
	container_digest_parameters(ct, ct->state.format.parameters);
	memcpy(ct->state.format.writable_paths, ct->info.writable_paths, PATH_MAX);
	memcpy(ct->state.format.disks, ct->shared.disks, sizeof ct->state.format.disks);
	ct->state.format.written_ms = 0;
	r = shares_note(ct, &ct->state.format, err);
	if (r < 0)
		return r;
	r = podman_check_volumes(ct, err);
	if (r < 0)
		return r;
	r = note_mounts(ct, err);
	if (r < 0)
		return r;
	/* Flush while the container runs, so that little is left to flush during the downtime. */
	r = flush_mounts(ct, err);
	if (r < 0)
		return r;
	return container_hold(ct, save->pre_dump[0], err);
}

static int write_format(const struct save *save, struct ferry_error *err)
{
	const struct container *ct = save->ct;
	g_autofree char *path = g_build_filename(ct->dump_dir, FORMAT_FILE, NULL);
	json_auto struct json_object *obj = JSON_STRINGS({ "pre_dump", save->pre_dump });
	g_autoptr(GError) error = NULL;

	json_add_fields(obj, dump_format_fields, &ct->state.format);
	/* Do not sync the file, because that could write the whole dump to the local disk. */
	if (!g_file_set_contents_full(path, json_object_to_json_string(obj), -1,
				      G_FILE_SET_CONTENTS_NONE, 0600, &error))
		return error_fail(err, EIO, "%s", error->message);
	return 0;
}

static void add_to_record(struct container *ct, const char *id)
{
	const struct owner_store store = container_owner_store(ct);
	struct ferry_error err = FERRY_ERROR_INIT;

	if (owner_add_checkpoint(&store, &ct->state.meta, id, ct->opts->store, &err) < 0)
		log_warning("%s: cannot add checkpoint %s to the owner record: %s", ct->opts->name,
			    id, err.text);
}

static int write_checkpoint(struct container *ct, const char *target, struct ferry_error *err)
{
	ferry_cleanup(save_clear) struct save save = { .ct = ct, .target = target };
	ferry_cleanup(part_writer_clear) struct part_writer writer = { .part = PART_DUMP };
	const bool running = container_is_active(ct);
	ferry_autoclose int dir = -1;
	int r = store_dir_open(ct->opts->store, true, &dir, err);

	if (r < 0)
		return r;
	r = choose_replica_nodes(&save, err);
	if (r < 0)
		return r;
	if (running)
		r = prepare_running(&save, err);
	else
		r = prepare_held(&save, err);
	if (r != 0)
		return MIN(r, 0);
	r = part_begin(&save, &writer, err);
	if (r < 0)
		return r;
	if (running)
		r = dump_running(&save, err);
	if (r < 0)
		return r;
	r = flush_mounts(ct, err);
	if (r < 0)
		return r;
	if (!ct->state.format.written_ms)
		volumes_note_time(&ct->state.format);
	r = write_format(&save, err);
	if (r < 0)
		return r;
	r = part_commit(&save, &writer, err);
	if (r == 0 && !running)
		expire_local(ct, ct->state.meta.epoch - 1, NULL);
	/* A change of the CIB would interrupt the transition of a migration. */
	if (r == 0 && !target)
		add_to_record(ct, writer.manifest.id);
	return r;
}

/*
 * Returns -ESTALE if a shared file system has been mounted over a volume since the start. The
 * running container still sees the hidden directory, but a restored one would not.
 */
static int check_hidden_volumes(const struct container *ct, struct ferry_error *err)
{
	struct dump_format format;
	const int r = shares_note(ct, &format, err);

	if (r < 0)
		return r;
	return shares_check_added(&format, err);
}

/*
 * Check that the store has the sidecar file that the owner record expects. A migration does not
 * record its checkpoint, so only the right store can show that there is none. Returns -ESTALE if
 * the file is missing, or -ENOMEDIUM if a recorded checkpoint is on a share that is not mounted.
 */
static int check_store(struct container *ct, struct ferry_error *err)
{
	struct owner_record owner;
	bool found = false;
	int r;

	if (access(ct->shared.file, F_OK) == 0)
		return 0;
	/* With root squashing there is no sidecar file, and the record says so. */
	if (errno != ENOENT && errno != EACCES)
		return error_fail(err, EIO, "%s: %s", ct->shared.file, strerror(errno));
	r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);
	if (r < 0 || !found || !owner.has_sidecar)
		return record_result(r);
	if (owner.saved)
		r = shares_check_store(ct, err);
	if (r < 0)
		return record_result(r);
	return error_fail(err, ESTALE, "%s is missing, so the store is new or not mounted",
			  ct->shared.file);
}

/*
 * Returns -ENOMEDIUM if the store has been unmounted since the start, which the container's own
 * mounts do not prevent. A dump that was written now would be hidden by the next mount.
 */
static int check_store_kept(struct container *ct, struct ferry_error *err)
{
	int r;

	if (!ct->shared.file[0] || strcmp(ct->state.store, ct->opts->store) != 0)
		return 0;
	r = check_store(ct, err);
	return r == -ESTALE ? -ENOMEDIUM : r;
}

int container_save(struct container *ct, const char *target, struct ferry_error *err)
{
	const bool running = container_is_active(ct);
	int r = 0;

	if (running)
		r = container_check_current(ct, err);
	if (r == 0 && running)
		r = check_hidden_volumes(ct, err);
	if (r == 0 && running)
		r = check_store_kept(ct, err);
	if (r == 0)
		r = container_check_writes(ct, err);
	if (r < 0)
		return r;
	r = write_checkpoint(ct, target, err);
	/* If the store is full, delete stale checkpoints to make room for the only valid dump. */
	if (r == -ENOSPC && !running && expire_local(ct, ct->state.meta.epoch - 1, NULL) == 0) {
		error_clear(err);
		r = write_checkpoint(ct, target, err);
	}
	/*
	 * Here -ESTALE can come from NFS, but to the caller it would mean that the memory is
	 * useless.
	 */
	return r == -ESTALE ? -EIO : r;
}

/* ---- loading ---- */

/* Read the owner record, which needs quorum. *RET_OWNER is zeroed if there is no record. */
static int read_owner(struct container *ct, const struct run_meta *meta,
		      struct owner_record *ret_owner, char conflict[OWNER_REASON_SIZE],
		      struct ferry_error *err)
{
	bool found;
	int r = owner_shared_check_quorum(err);

	if (r < 0)
		return r;
	return owner_shared_read(&ct->shared, meta, ct->deadline, &found, ret_owner, conflict,
				 OWNER_REASON_SIZE, err);
}

static int record_in_child(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	char conflict[OWNER_REASON_SIZE];
	struct container *ct = arg;
	struct owner_record owner;
	int r = find_dump(ct, &manifest, err);

	if (r < 0)
		return r;
	ct->state.meta = manifest_run_meta(&manifest);
	owner_shared_set_caching(&ct->shared, false);
	r = read_owner(ct, &ct->state.meta, &owner, conflict, err);
	if (r == 0 && !owner.saved)
		add_to_record(ct, manifest.id);
	return r;
}

void container_record_checkpoint(struct container *ct)
{
	bounded("recording the checkpoint", record_in_child, ct, NULL, 0,
		deadline_min(deadline_half(ct->deadline), EXPIRE_TIMEOUT_MS), NULL);
}

/*
 * Returns -ESTALE if the owner record refuses MANIFEST. This only avoids a useless extraction: the
 * claim checks the record again.
 */
static int check_epoch(struct container *ct, const struct manifest *manifest,
		       struct ferry_error *err)
{
	const struct run_meta meta = manifest_run_meta(manifest);
	char conflict[OWNER_REASON_SIZE];
	struct owner_record owner;
	int r = read_owner(ct, &meta, &owner, conflict, err);

	if (r < 0 || verdict_of(&meta, ct->uuid, &owner) == VERDICT_RUN_ORIGINAL)
		return record_result(r);
	trace_event("checkpoint-refused", "%s %s", ct->opts->name, manifest->id);
	if (conflict[0])
		return error_fail(err, ESTALE, "checkpoint may be stale: %s", conflict);
	return error_fail(err, ESTALE,
			  "checkpoint is stale: it has epoch %llu, and epoch %llu began on %s",
			  (unsigned long long)manifest->epoch, (unsigned long long)owner.epoch,
			  owner.node);
}

static int extract(const struct container *ct, enum part part, const struct manifest *manifest,
		   struct ferry_error *err)
{
	ferry_cleanup(archive_close) struct archive archive = ARCHIVE_INIT;
	const char *dir = part_dir(ct, part);
	struct signing_key key;
	int r = keyring_verify(manifest, ct->deadline, &key, err);

	if (r < 0)
		return r;
	r = io_make_dirs(dir, 0700);
	if (r < 0)
		return file_error(dir, r, err);
	r = archive_open(&archive, dir, err);
	if (r < 0)
		return r;
	r = store_read(&ct->store, manifest, &key.chunks, archive_extract, &archive, err);
	if (r == -ENOSPC)
		error_context(err, "%s", dir);
	if (r < 0)
		return r;
	if (!archive_is_complete(&archive))
		return error_fail(err, EBADMSG, "checkpoint %s is incomplete", manifest->id);
	return 0;
}

struct pre_dump_search {
	const char *signature;
	char id[NONCE_SIZE];
	struct ferry_error fault; /* the first error that does not prove a manifest to be damaged */
};

static int match_pre_dump(void *arg, const char *id, const struct manifest *manifest,
			  const struct ferry_error *cause)
{
	struct pre_dump_search *search = arg;

	if (!manifest && !search->fault.code &&
	    (cause->err == ESTALE || !checkpoint_is_unusable(-cause->err)))
		search->fault = *cause;
	if (!manifest || strcmp(manifest->signature, search->signature) != 0)
		return 0;
	g_strlcpy(search->id, id, sizeof search->id);
	return 1;
}

static int extract_pre_dump(const struct container *ct, const char *signature,
			    struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	struct pre_dump_search search = { .signature = signature };
	int r = store_each(&ct->store, ct->domains[PART_PRE_DUMP], match_pre_dump, &search, err);

	if (r == 0 && !search.id[0] && search.fault.code)
		r = error_copy(err, &search.fault);
	if (r < 0)
		return r == -ESTALE ? -EIO : r; /* NFS's -ESTALE is no stale checkpoint */
	if (!search.id[0])
		return error_fail(err, EBADMSG,
				  "the checkpoint's pre-dump is missing from %s, or damaged",
				  ct->store.path);
	r = store_find(&ct->store, ct->domains[PART_PRE_DUMP], search.id, &manifest, err);
	if (r < 0)
		return r;
	return extract(ct, PART_PRE_DUMP, &manifest, err);
}

/*
 * Whether the container was saved by another node that may still be in the cluster. If so, a
 * difference between the two counts as this node's fault, and is no reason to give up the memory.
 */
static bool can_return(const struct container *ct, const struct manifest *manifest)
{
	struct cluster_membership members;

	return strcmp(manifest->node, ct->opts->node) != 0 &&
	       (cluster_get_membership(ct->deadline, &members, NULL) < 0 ||
		cluster_has_node(&members, manifest->node));
}

/* Check that the volumes are on the same shared file systems as at the time of the dump. */
static int check_shares(const struct container *ct, const struct manifest *manifest,
			struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = shares_check_kept(&ct->state.format, err);

	if (r < 0)
		return r;
	r = shares_check_added(&ct->state.format, &cause);
	if (r == -ESTALE && can_return(ct, manifest))
		return error_fail(err, ENOMEDIUM,
				  "%s on %s; start it there, or discard its checkpoint", cause.text,
				  manifest->node);
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	return 0;
}

static int made_otherwise(const struct manifest *manifest, struct ferry_error *err)
{
	return error_fail(err, EINVAL,
			  "checkpoint was made on %s from another image, config.json or parameters",
			  manifest->node);
}

/*
 * Report why the extracted dump has another fingerprint. Returns -EINVAL if the parameters have
 * changed, so that no node can restore it, or else -ENOPKG, which blames this node.
 */
static int explain_difference(const struct container *ct, const struct manifest *manifest,
			      struct ferry_error *err)
{
	const char *saved = ct->state.format.parameters;
	char parameters[FINGERPRINT_SIZE];

	container_digest_parameters(ct, parameters);
	if (saved[0] && strcmp(saved, parameters) != 0)
		return made_otherwise(manifest, err);
	return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
			 "checkpoint was made on %s from another %s than this node has; start it "
			 "there, or discard the checkpoint",
			 manifest->node, ct->opts->bundle ? "config.json" : "image");
}

/* Extract the dump and its pre-dump. If the fingerprint DIFFERS, only find out why, and fail. */
static int extract_all(struct container *ct, const struct manifest *manifest, bool differs,
		       enum part *ret_damaged, struct ferry_error *err)
{
	g_autofree char *path = g_build_filename(ct->dump_dir, FORMAT_FILE, NULL);
	json_auto struct json_object *format = NULL;
	int r = extract(ct, PART_DUMP, manifest, err);

	if (r < 0)
		return r;
	format = json_object_from_file(path);
	if (!format)
		return error_fail(err, EBADMSG, "checkpoint %s has no valid " FORMAT_FILE,
				  manifest->id);
	json_read_fields(format, dump_format_fields, &ct->state.format, NULL);
	if (differs)
		return explain_difference(ct, manifest, err);
	r = check_shares(ct, manifest, err);
	if (r < 0)
		return r;
	r = volumes_check_unchanged(ct, manifest->made_ms, err);
	if (r < 0)
		return r;
	if (ct->state.format.incremental) {
		*ret_damaged = PART_PRE_DUMP;
		r = extract_pre_dump(ct, json_get_string(format, "pre_dump"), err);
		if (r < 0)
			return r;
	}
	if (!ct->driver->prepare_restore)
		return 0;
	return ct->driver->prepare_restore(ct, err);
}

/*
 * Like container_load(), but without asking other nodes. After -EBADMSG or -EIO, *RET_DAMAGED is
 * the part that could not be read.
 */
static int load_local(struct container *ct, const char *fingerprint, enum part *ret_damaged,
		      struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	bool differs;
	int r = find_dump(ct, &manifest, err);

	*ret_damaged = PART_DUMP;
	if (r < 0)
		return r;
	if (strcmp(manifest.uuid, ct->uuid) != 0)
		return error_fail(err, EINVAL, "checkpoint %s is another guest's", manifest.id);
	r = check_epoch(ct, &manifest, err);
	if (r < 0)
		return r;
	differs = strcmp(manifest.machine, fingerprint) != 0;
	if (differs && !can_return(ct, &manifest))
		return made_otherwise(&manifest, err);
	if (!run_is_installed("criu"))
		return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
				 "cannot restore the checkpoint: criu is not installed");

	trace_event("verify-begin", "%s %s", ct->opts->name, manifest.id);
	r = extract_all(ct, &manifest, differs, ret_damaged, err);
	if (r < 0) {
		io_remove_tree(ct->staging);
		return r == -ENOENT ? -EIO : r; /* -ENOENT would mean that there is no checkpoint */
	}
	ct->state.meta = manifest_run_meta(&manifest);
	ct->state.dumped = true;
	trace_event("verified", "%s %s", ct->opts->name, manifest.id);
	return 0;
}

/* Replace the local copy of a checkpoint by the one at LOCATION, once all of that has arrived. */
static int fetch_over(const struct container *ct, const struct catalog_location *location,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	static const char *const suffixes[] = { STORE_SUFFIX_DATA, STORE_SUFFIX_MANIFEST };
	g_autofree char *tmp =
		g_strdup_printf("%s/.%s.ferry-fetch", ct->opts->store, ct->opts->name);
	ferry_autoclose int from = -1, to = -1;
	int r = store_dir_open(ct->opts->store, true, &to, err);

	if (r < 0)
		return r;
	io_remove_tree(tmp);
	r = store_dir_open(tmp, true, &from, err);
	if (r == 0)
		r = ferryd_run_fetch(location, tmp, deadline, err);
	for (size_t i = 0; r == 0 && i < G_N_ELEMENTS(suffixes); i++) {
		char name[STORE_FILENAME_SIZE];

		store_dir_name(name, location->entry.domain, location->entry.id, suffixes[i]);
		if (renameat(from, name, to, name) < 0)
			r = error_errno(err, errno, "%s/%s", tmp, name);
	}
	io_remove_tree(tmp);
	return r;
}

/*
 * Whether another node has saved the container, and ferryd should know of that. Without
 * checkpoint_peers, the cluster may have no ferryd at all.
 */
static bool expects_replica(const struct container *ct, const struct owner_record *owner)
{
	return ct->opts->checkpoint_peers && owner->saved &&
	       strcmp(owner->node, ct->opts->node) != 0;
}

/* Sets FAILURE if one of the SILENT nodes has saved the container, or gets its replicas. */
static void check_silent(const struct container *ct, const struct owner_record *owner,
			 const struct cluster_membership *silent, struct ferry_error *failure)
{
	const char *peers = ct->opts->checkpoint_peers;
	g_auto(GStrv) named = g_strsplit(peers, " ", 0);

	for (unsigned int i = 0; i < silent->nnodes; i++) {
		const char *node = silent->nodes[i];

		if (strcmp(node, ct->opts->node) != 0 &&
		    (strcmp(node, owner->node) == 0 || strcmp(peers, REPLICATE_ALL) == 0 ||
		     g_strv_contains((const char *const *)named, node)))
			error_fail(failure, EAGAIN, "no answer from ferryd on %s; " REPLICA_HINT,
				   node);
	}
}

/*
 * Set FAILURE if NODE, which ran the container last, is a member whose ferryd has not answered.
 * NODE may have saved the container without quorum, which the owner record does not show. SILENT is
 * NULL if no node has answered.
 */
static void check_last_node(const struct container *ct, const char *node,
			    const struct cluster_membership *silent, struct ferry_error *failure)
{
	struct cluster_membership members;

	if (strcmp(node, ct->opts->node) == 0)
		return;
	if (!silent && cluster_get_membership(ct->deadline, &members, failure) < 0)
		return;
	if (cluster_has_node(silent ? silent : &members, node))
		error_fail(failure, EAGAIN,
			   "no answer from ferryd on %s; start that, or set on_stale=boot", node);
}

/*
 * Fetch the copies of PART from OWNER's epoch that this node lacks. With REPLACE, the local copy is
 * damaged, and is fetched again. Returns whether anything was fetched. Sets FAILURE if another node
 * may have a copy that has not arrived.
 */
static bool fetch_part(const struct container *ct, enum part part, const struct owner_record *owner,
		       bool replace, struct ferry_error *failure)
{
	g_autofree struct catalog_location *locations =
		g_new0(struct catalog_location, LOCATIONS_MAX);
	struct ferry_error cause = FERRY_ERROR_INIT;
	const char *domain = ct->domains[part];
	struct cluster_membership silent = { .nnodes = 0 };
	bool fetched = false;
	size_t n = 0;
	int r = ferryd_run_locate(domain, deadline_min(ct->deadline, CATALOG_TIMEOUT_MS), locations,
				  LOCATIONS_MAX, &n, &silent, &cause);

	if ((r == -ETIMEDOUT && owner->saved) || (r < 0 && expects_replica(ct, owner)))
		*failure = cause;
	if (ct->opts->checkpoint_peers && owner->saved)
		check_silent(ct, owner, &silent, failure);
	else if (ct->opts->checkpoint_peers && ct->opts->stale_fails &&
		 ct->opts->stop_mode == CONTAINER_CHECKPOINT)
		check_last_node(ct, owner->node, r < 0 ? NULL : &silent, failure);
	for (size_t i = 0; i < n; i++) {
		ferry_cleanup(manifest_clear) struct manifest local = { 0 };
		const struct catalog_entry *entry = &locations[i].entry;
		const struct ferry_deadline deadline =
			deadline_reserve(ct->deadline, FETCH_SHARE, FETCH_RESERVE_MAX_MS);
		struct ferry_error err = FERRY_ERROR_INIT;

		if (entry->epoch != owner->epoch || strcmp(locations[i].node, ct->opts->node) == 0)
			continue;
		if (replace && !fetched)
			r = fetch_over(ct, &locations[i], deadline, &err);
		else if (store_find(&ct->store, domain, entry->id, &local, NULL) < 0)
			r = ferryd_run_fetch(&locations[i], ct->store.path, deadline, &err);
		else
			continue;
		if (r < 0) {
			log_warning("%s: cannot fetch from %s: %s", domain, locations[i].node,
				    err.text);
			*failure = err;
			continue;
		}
		trace_event("fetched", "%s %s by ferryd from %s", domain, entry->id,
			    locations[i].node);
		fetched = true;
	}
	return fetched;
}

/* Call fetch_part() for both parts. DAMAGED is the one to replace, or PART_COUNT for none. */
static bool fetch(struct container *ct, enum part damaged, struct ferry_error *failure)
{
	const struct run_meta reserved = { .state = RUN_META_RESERVED };
	char conflict[OWNER_REASON_SIZE];
	struct owner_record owner;
	bool fetched = false;

	if (read_owner(ct, &reserved, &owner, conflict, failure) < 0 || owner.epoch == 0)
		return false;
	for (enum part part = 0; part < PART_COUNT; part++)
		fetched |= fetch_part(ct, part, &owner, part == damaged, failure);
	return fetched;
}

static bool is_unreadable(int r)
{
	return r == -EBADMSG || r == -EIO;
}

static bool needs_other_copy(int r)
{
	return r == -ENOENT || r == -ESTALE || is_unreadable(r);
}

int container_load(struct container *ct, const char *fingerprint, struct ferry_error *err)
{
	struct ferry_error failure = FERRY_ERROR_INIT;
	enum part damaged = PART_DUMP;
	int r = 0;

	if (!container_store_is_local(ct->opts))
		r = check_store(ct, err);
	if (r < 0)
		return r;
	r = load_local(ct, fingerprint, &damaged, err);
	if (!needs_other_copy(r) || !container_store_is_local(ct->opts))
		return r;
	if (fetch(ct, is_unreadable(r) ? damaged : PART_COUNT, &failure)) {
		error_clear(err);
		r = load_local(ct, fingerprint, &damaged, err);
	}
	if (!needs_other_copy(r) || !failure.code)
		return r;
	/* Another node may have a valid copy, so the caller must not start the container afresh. */
	error_clear(err);
	return error_fail(err, EREMOTEIO, "cannot fetch its checkpoint: %s", failure.text);
}
