/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a domain to a checkpoint store, and restoring it. */
#include "lib/vm/guest/checkpoint.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/checkpoint/image.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/guest/compat.h"
#include "lib/vm/virt/host_info.h"
#include "lib/vm/virt/save.h"

int checkpoint_store(const struct store_name *name, struct ferry_deadline deadline, char *path,
		     struct store *ret_store, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r;

	ret_store->path = path;
	if (!name->is_volume) {
		ret_store->kind = STORE_DIRECTORY;
		snprintf(path, STORE_NAME_SIZE, "%s", name->dir);
		return 0;
	}

	ret_store->kind = STORE_VOLUME;
	r = drbd_conf_load(name->resource, deadline, &conf, err);
	if (r < 0) /* DRBD's state or configuration says nothing about the checkpoint */
		return checkpoint_is_unusable(r) ? -EIO : r;
	for (unsigned int i = 0; i < conf.nvolumes; i++) {
		if (conf.volumes[i] == name->volume) {
			snprintf(path, STORE_NAME_SIZE, "/dev/drbd%d", conf.minors[i]);
			return 0;
		}
	}
	return error_set(err, OCF_ERR_INSTALLED, ENOENT,
			 "DRBD resource '%s' has no volume %d for checkpoints", name->resource,
			 name->volume);
}

struct selection {
	const struct checkpoint_filter *filter;
	GPtrArray *ids;
};

static int select_checkpoint(void *arg, const char *id, const struct manifest *manifest,
			     const struct ferry_error *cause)
{
	const struct selection *selection = arg;
	const struct checkpoint_filter *filter = selection->filter;

	if (manifest && g_str_equal(manifest->resource, filter->resource) &&
	    (!filter->uuid || g_str_equal(manifest->uuid, filter->uuid)) &&
	    (!filter->saved_by || g_str_equal(manifest->node, filter->saved_by)))
		g_ptr_array_add(selection->ids, g_strdup(id));
	return 0;
}

int checkpoint_delete_matching(const char *store_name, const struct checkpoint_filter *filter,
			       bool dry_run, struct ferry_deadline deadline,
			       struct ferry_error *err)
{
	g_autoptr(GPtrArray) ids = g_ptr_array_new_with_free_func(g_free);
	struct selection selection = { filter, ids };
	char path[STORE_NAME_SIZE];
	struct drbd_state state;
	struct store_name name;
	struct store store;
	int r = store_name_parse(store_name, &name, err);

	if (r == 0 && name.is_volume)
		r = drbd_get_state(name.resource, deadline, &state, err);
	if (r < 0 || (name.is_volume && state.role != DRBD_PRIMARY))
		return r;
	r = checkpoint_store(&name, deadline, path, &store, err);
	if (r == 0)
		r = store_each(&store, filter->domain, select_checkpoint, &selection, err);
	ptr_array_for_each (const char, id, ids)
		if (r == 0 && !dry_run)
			r = store_remove(&store, filter->domain, id, err);
	return r < 0 ? r : (int)ids->len;
}

/* Record what a restore needs to know about the domain and the host. */
static int init_manifest(struct virt_conn *conn, struct virt_dom *dom, const char *node,
			 struct manifest *manifest, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	struct virt_host_info host;
	struct virt_info info;
	int r;

	r = virt_get_info(dom, &info, err);
	if (r < 0)
		return r;
	r = virt_get_host_info(conn, &host, err);
	if (r < 0)
		return r;
	r = virt_ram_kib(dom, &manifest->ram_kib, err);
	if (r < 0)
		return r;
	r = virt_get_live_def(dom, &def, err);
	if (r < 0)
		return r;
	r = nonce_generate(manifest->id, err);
	if (r < 0)
		return r;

	manifest->qemu = host.qemu;
	manifest->libvirt = host.libvirt;
	g_strlcpy(manifest->host_cpu, host.host_cpu, sizeof manifest->host_cpu);
	g_strlcpy(manifest->domain, info.name, sizeof manifest->domain);
	g_strlcpy(manifest->uuid, info.uuid, sizeof manifest->uuid);
	g_strlcpy(manifest->node, node, sizeof manifest->node);
	g_strlcpy(manifest->machine, def->machine, sizeof manifest->machine);
	g_strlcpy(manifest->cpu, def->cpu_mode, sizeof manifest->cpu);
	return checkpoint_check_versions(manifest, err);
}

int checkpoint_begin(struct virt_conn *conn, struct virt_dom *dom, const struct store *store,
		     const char *node, bool reserve, struct ferry_deadline deadline,
		     struct checkpoint_writer *writer, struct ferry_error *err)
{
	struct manifest *manifest = &writer->manifest;
	int r;

	memset(writer, 0, sizeof *writer);
	writer->store = *store;

	r = init_manifest(conn, dom, node, manifest, err);
	if (r < 0)
		goto error;
	r = keyring_choose(manifest, deadline, &writer->key, err);
	if (r < 0)
		goto error;
	r = store_begin(store, manifest->domain, manifest->id,
			reserve ? manifest->ram_kib * 1024 + CHECKPOINT_OVERHEAD : 0, &writer->data,
			err);
	if (r < 0)
		goto error;
	return 0;

error:
	checkpoint_abort(writer);
	return r;
}

void checkpoint_abort(struct checkpoint_writer *writer)
{
	store_abort(take_ptr(writer->data));
	manifest_clear(&writer->manifest);
}

/* Bind the checkpoint to the epoch in the domain's run metadata. */
static int bind_to_epoch(const struct virt_info *info, const char *resource, const char *reason,
			 struct manifest *manifest, struct ferry_error *err)
{
	if (info->meta.state != RUN_META_HELD)
		return error_fail(err, EINVAL, "%s: domain is not held, so its epoch is unknown",
				  info->name);
	if (!resource)
		return error_fail(err, EINVAL,
				  "%s: no DRBD resource or owner record to bind a checkpoint to",
				  info->name);

	manifest->epoch = info->meta.epoch;
	manifest->made_ms = wall_ms();
	g_strlcpy(manifest->resource, resource, sizeof manifest->resource);
	g_strlcpy(manifest->nonce, info->meta.nonce, sizeof manifest->nonce);
	g_strlcpy(manifest->claim, info->meta.claim, sizeof manifest->claim);
	g_strlcpy(manifest->how, reason, sizeof manifest->how);
	return 0;
}

static bool is_committed(void *arg)
{
	const struct checkpoint_writer *writer = arg;
	ferry_cleanup(manifest_clear) struct manifest found = { 0 };

	return store_find(&writer->store, writer->manifest.domain, writer->manifest.id, &found,
			  NULL) == 0;
}

static int write_image(struct virt_save *save, const struct checkpoint_opts *opts,
		       struct checkpoint_writer *writer, struct ferry_error *err)
{
	const struct image_opts image_opts = {
		.compress = opts->compress,
		.bandwidth_mib = opts->bandwidth_mib,
		.mac = &writer->key.chunks,
	};
	struct image_source source = { .read = virt_save_read, .arg = save };
	struct manifest *manifest = &writer->manifest;
	int r;

	r = image_pack(&source, &image_opts, writer->data, manifest, err);
	if (r < 0)
		return r;
	if (opts->written) {
		r = opts->written(opts->arg, err);
		if (r < 0)
			return r;
	}
	r = signature_sign(&writer->key, manifest, err);
	if (r < 0)
		return r;
	r = store_prepare(writer->data, manifest, err);
	if (r < 0)
		return r;
	r = virt_save_guard(save, is_committed, writer, err);
	if (r < 0)
		return r;
	trace_event("checkpoint-stored", "%s", manifest->id);

	/*
	 * Commit before libvirt may destroy the domain, so that a kill always leaves a domain or a
	 * checkpoint. The guard keeps it from leaving both: "virsh resume" would change the disk
	 * without a new epoch.
	 */
	return store_commit(take_ptr(writer->data), manifest, err);
}

/* Let libvirt destroy the domain, whose process is PID, now that the checkpoint is committed. */
static int finish_save(struct virt_save *save, struct virt_dom *dom,
		       const struct checkpoint_writer *writer, pid_t pid, uint64_t start_time,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct manifest *manifest = &writer->manifest;
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct virt_info info;
	int r;

	r = virt_save_end(save, true, err);
	/* libvirt has given up the domain, so an instance that is slow to exit cannot run again. */
	if (r == 0 && pid > 0 && virt_instance_wait_gone(pid, start_time, deadline, &cause) < 0)
		log_warning("%s: saved, but: %s", manifest->domain, cause.text);

	/* If the domain is gone despite an error, the checkpoint is all that is left: keep it. */
	if (r == 0 || pid == 0 || !virt_instance_alive(pid, start_time))
		return 0;
	/*
	 * Keep it too if libvirtd is late or unreachable. The domain then stays paused until the
	 * stop action kills it.
	 */
	if (hypervisor_has(HYPERVISOR_HOLD) &&
	    (r == -ETIMEDOUT || virt_get_info(dom, &info, NULL) < 0))
		return 0;

	/* libvirt reports that the save has failed, so the domain may run again. */
	if (store_remove(&writer->store, manifest->domain, manifest->id, &cause) < 0)
		log_warning("cannot delete checkpoint %s, whose domain is still active: %s",
			    manifest->id, cause.text);
	return r;
}

static int save_domain(struct virt_dom *dom, const struct guest_ctx *ctx,
		       const struct checkpoint_opts *opts, struct checkpoint_writer *writer,
		       struct ferry_error *err)
{
	struct manifest *manifest = &writer->manifest;
	struct virt_save *save = NULL;
	struct virt_info info;
	uint64_t start_time = 0;
	pid_t pid;
	int r;

	r = virt_get_info(dom, &info, err);
	if (r < 0)
		return r;
	r = bind_to_epoch(&info, ctx->resource, opts->reason, manifest, err);
	if (r < 0)
		return r;

	pid = virt_find_instance(info.name, info.uuid);
	if (pid > 0 && virt_instance_start(pid, &start_time) < 0)
		pid = 0;

	trace_event("checkpoint-begin", "%s %s", info.name, manifest->id);
	r = virt_save_begin(dom, ctx->deadline, &save, err);
	if (r < 0)
		return r;
	r = write_image(save, opts, writer, err);
	if (r < 0) {
		if (virt_save_end(save, false, err) == -ENODATA)
			error_context(err, "%s: guest memory was lost", info.name);
		return r;
	}
	trace_event("checkpoint-written", "%s %s: %llu bytes of RAM in %llu", info.name,
		    manifest->id, (unsigned long long)manifest->image_bytes,
		    (unsigned long long)manifest->stored_bytes);

	if (opts->committed) {
		r = virt_save_release(save, NULL);
		if (r == 0 || r == -ETIMEDOUT)
			opts->committed(opts->arg, manifest);
	}
	return finish_save(save, dom, writer, pid, start_time, ctx->deadline, err);
}

int checkpoint_save(struct virt_dom *dom, const struct guest_ctx *ctx,
		    const struct checkpoint_opts *opts, struct checkpoint_writer *writer,
		    struct ferry_error *err)
{
	int r = save_domain(dom, ctx, opts, writer, err);

	if (r < 0)
		checkpoint_abort(writer);
	return r;
}

/* For store_read(): keep the first chunk, and stop. */
static int keep_head(void *arg, const void *buf, size_t len)
{
	g_string_append_len(arg, buf, (gssize)len);
	return -ECANCELED;
}

int checkpoint_read_domain(const struct store *store, const struct manifest *manifest,
			   struct ferry_deadline deadline, struct domxml **ret_def,
			   struct ferry_error *err)
{
	g_autoptr(GString) head = g_string_new(NULL);
	struct signing_key key;
	const char *xml;
	int r = keyring_verify(manifest, deadline, &key, err);

	if (r < 0)
		return r;
	r = store_read(store, manifest, &key.chunks, keep_head, head, err);
	if (r < 0 && head->len == 0)
		return r == -EIO ? -EBADMSG : r;
	error_clear(err);
	/* With QEMU and Xen alike, the XML follows a short header, and ends with a NUL. */
	xml = memmem(head->str, head->len, "<domain ", strlen("<domain "));
	if (!xml || domxml_new(xml, strlen(xml), ret_def, NULL) < 0)
		return error_fail(err, EPROTO, "its image does not begin with a domain's XML");
	return 0;
}

int checkpoint_restore(struct virt_conn *conn, const struct store *store,
		       const struct manifest *manifest, const char *domain, const char *uuid,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autoclose int lock = virt_lock_start_by_name(domain);
	struct ferry_error read_err = FERRY_ERROR_INIT;
	struct virt_restore *restore = NULL;
	struct virt_host_info host;
	struct signing_key key;
	int r, read_result;

	r = keyring_verify(manifest, deadline, &key, err);
	if (r < 0)
		return r;
	r = virt_get_host_info(conn, &host, err);
	if (r < 0)
		return r;
	r = checkpoint_check_compatible(manifest, domain, uuid, &host, err);
	if (r < 0)
		return r;

	trace_event("restore-begin", "%s %s", domain, manifest->id);
	r = virt_restore_begin(conn, deadline, &restore, err);
	if (r < 0)
		return r;
	read_result =
		store_read(store, manifest, &key.chunks, virt_restore_write, restore, &read_err);
	r = virt_restore_end(restore, read_result == 0, err);

	/* -ECANCELED means that libvirt stopped reading, so its error is the cause. */
	if (r < 0 && (read_result == 0 || read_result == -ECANCELED))
		return r;
	if (read_result < 0) {
		/* libvirt would only report a truncated image. */
		if (err)
			*err = read_err;
		/* A chunk that stays unreadable counts as damaged. */
		return read_result == -EIO ? -EBADMSG : read_result;
	}
	trace_event("restored", "%s %s", domain, manifest->id);
	return 0;
}
