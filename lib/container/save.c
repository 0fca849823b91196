/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a container to a checkpoint store, and replicating that. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/catalog/replicate.h"
#include "lib/checkpoint/archive.h"
#include "lib/checkpoint/image.h"
#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store_dir.h"
#include "lib/container/checkpoint_priv.h"
#include "lib/container/criu.h"
#include "lib/container/driver.h"
#include "lib/container/fingerprint.h"
#include "lib/container/guest.h"
#include "lib/container/shares.h"
#include "lib/container/volumes.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/mountinfo.h"
#include "lib/util/secret.h"

/* A file in the staging directory, with the container's mountinfo from before its dump */
#define MOUNTS_FILE "mountinfo"

/* A quarter of a save's time, up to a limit, is reserved for what follows the replication. */
#define FINISH_SHARE 4
#define FINISH_MAX_MS 10000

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
	int r = archive_open(&archive, container_part_dir(ct, writer->part), err);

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
	r = container_expire_local(ct, ct->state.meta.epoch, err);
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
	if (container_find_dump(ct, &stored, NULL) == 0 &&
	    strcmp(stored.nonce, ct->state.meta.nonce) == 0)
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
	volumes_note_names(ct);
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
		container_expire_local(ct, ct->state.meta.epoch - 1, NULL);
	/* A change of the CIB would interrupt the transition of a migration. */
	if (r == 0 && !target)
		container_add_to_record(ct, writer.manifest.id);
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
 * Returns -ENOMEDIUM if the store has been unmounted since the start, which the container's own
 * mounts do not prevent. A dump that was written now would be hidden by the next mount.
 */
static int check_store_kept(struct container *ct, struct ferry_error *err)
{
	int r;

	if (!ct->shared.file[0] || strcmp(ct->state.store, ct->opts->store) != 0)
		return 0;
	r = container_check_store(ct, err);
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
	if (r == -ENOSPC && !running &&
	    container_expire_local(ct, ct->state.meta.epoch - 1, NULL) == 0) {
		error_clear(err);
		r = write_checkpoint(ct, target, err);
	}
	/*
	 * Here -ESTALE can come from NFS, but to the caller it would mean that the memory is
	 * useless.
	 */
	return r == -ESTALE ? -EIO : r;
}
