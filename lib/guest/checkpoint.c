/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/guest/checkpoint.h"

#include <errno.h>
#include <string.h>

#include "lib/checkpoint/image.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/host_info.h"
#include "lib/virt/save.h"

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
	for (unsigned int i = 0; r == 0 && i < conf.nvolumes; i++)
		if (conf.volumes[i] == name->volume) {
			snprintf(path, STORE_NAME_SIZE, "/dev/drbd%d", conf.minors[i]);
			return 0;
		}
	return r < 0 ? r
		     : error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "DRBD resource '%s' has no volume %d to keep checkpoints on",
				 name->resource, name->volume);
}

/* What a restore needs to know of guest and node. */
static int describe(struct virt_conn *conn, struct virt_dom *dom, const char *node,
		    struct manifest *manifest, struct ferry_error *err)
{
	struct manifest_host host;
	struct virt_info info;
	ferry_autofree struct domxml *d = NULL;
	ferry_autofree char *xml = NULL;
	int r = virt_get_info(dom, &info, err);

	if (r == 0)
		r = virt_get_host_info(conn, &host, err);
	if (r == 0)
		r = virt_ram_kib(dom, &manifest->ram_kib, err);
	if (r == 0)
		r = virt_get_live_xml(dom, &xml, err);
	if (r == 0)
		r = domxml_new(xml, strlen(xml), &d, err);
	if (r == 0)
		r = nonce_generate(manifest->id, err);
	if (r < 0)
		return r;
	manifest->qemu = host.qemu;
	manifest->libvirt = host.libvirt;
	snprintf(manifest->host_cpu, sizeof manifest->host_cpu, "%s", host.host_cpu);
	snprintf(manifest->domain, sizeof manifest->domain, "%s", info.name);
	snprintf(manifest->uuid, sizeof manifest->uuid, "%s", info.uuid);
	snprintf(manifest->node, sizeof manifest->node, "%s", node);
	snprintf(manifest->machine, sizeof manifest->machine, "%s", d->machine);
	snprintf(manifest->cpu, sizeof manifest->cpu, "%s", d->cpu_mode);
	return 0;
}

int checkpoint_begin(struct virt_conn *conn, struct virt_dom *dom, const struct store *store,
		     const char *node, bool reserve, struct ferry_deadline deadline,
		     struct checkpoint_writer *ret_new, struct ferry_error *err)
{
	int r;

	memset(ret_new, 0, sizeof *ret_new);
	ret_new->s = *store;
	r = describe(conn, dom, node, &ret_new->m, err);
	if (r == 0)
		r = keyring_choose(&ret_new->m, deadline, &ret_new->key, err);
	if (r == 0)
		r = store_begin(store, ret_new->m.domain, ret_new->m.id,
				reserve ? ret_new->m.ram_kib * 1024 + CHECKPOINT_OVERHEAD : 0,
				&ret_new->n, err);
	if (r < 0)
		checkpoint_abort(ret_new);
	return r;
}

void checkpoint_abort(struct checkpoint_writer *k)
{
	store_abort(take_ptr(k->n));
	manifest_clear(&k->m);
}

/* Record in the manifest to which run this memory belongs, as the guest's mark tells. */
static int bind(struct virt_dom *dom, const struct guest_ctx *ctx,
		const struct checkpoint_opts *how, struct manifest *manifest,
		struct virt_info *ret_info, struct ferry_error *err)
{
	int r = virt_get_info(dom, ret_info, err);

	if (r < 0)
		return r;
	if (ret_info->meta.state != RUN_META_HELD)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%s' is not held, so nothing says which run its memory is of",
				 ret_info->name);
	if (!ctx->resource)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%s' has no DRBD resource whose stamp its memory could be bound "
				 "to",
				 ret_info->name);
	manifest->epoch = ret_info->meta.epoch;
	manifest->made_ms = wall_ms();
	snprintf(manifest->resource, sizeof manifest->resource, "%s", ctx->resource);
	snprintf(manifest->nonce, sizeof manifest->nonce, "%s", ret_info->meta.nonce);
	snprintf(manifest->claim, sizeof manifest->claim, "%s", ret_info->meta.claim);
	snprintf(manifest->how, sizeof manifest->how, "%s", how->why);
	return 0;
}

/* The save's last step may have failed. If the guest is still there, remove the checkpoint; else it
 * is all that is left of the guest. */
static int judge_end(const struct checkpoint_writer *k, pid_t pid, uint64_t start, int r,
		     struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (r == 0 || pid == 0 || !proc_alive(pid, start))
		return 0;
	if (store_remove(&k->s, k->m.domain, k->m.id, &why) < 0)
		log_warning("the checkpoint %s is still there, though its guest is too: %s",
			    k->m.id, why.text);
	return r < 0 ? r
		     : error_set(err, OCF_ERR_GENERIC, EIO,
				 "the save ended, but the guest is still there");
}

int checkpoint_save(struct virt_dom *dom, const struct guest_ctx *ctx,
		    const struct checkpoint_opts *how, struct checkpoint_writer *k,
		    struct ferry_error *err)
{
	const struct image_opts pack = { .compress = how->compress,
					 .bandwidth_mib = how->bandwidth_mib,
					 .mac = &k->key.chunks };
	struct image_source src = { .read = virt_save_read };
	struct virt_save *s = NULL;
	struct virt_info info;
	uint64_t start = 0;
	pid_t pid = 0;
	bool exists = false;
	int end, r = bind(dom, ctx, how, &k->m, &info, err);

	if (r == 0) {
		pid = virt_find_process(info.name, info.uuid);
		if (pid > 0 && proc_start_time(pid, &start, NULL) < 0)
			pid = 0;
		trace_event("checkpoint-begin", "%s %s", info.name, k->m.id);
		r = virt_save_begin(dom, ctx->deadline, &s, err);
	}
	src.arg = s;
	if (r == 0)
		r = image_pack(&src, &pack, k->n, &k->m, err);
	if (r == 0)
		r = signature_sign(&k->key, &k->m, err);
	if (r == 0)
		r = store_prepare(k->n, &k->m, err);
	if (r == 0) {
		trace_event("checkpoint-stored", "%s", k->m.id);
		/* Commit before libvirt may end the guest: if this process is killed from here on,
		 * there is always a guest or a checkpoint, and the stamp decides which one counts.
		 * A guest that is resumed advances the stamp first. */
		r = store_commit(take_ptr(k->n), &k->m, err);
		exists = r == 0;
	}
	if (exists)
		trace_event("checkpoint-written", "%s %s: %llu bytes of RAM in %llu", info.name,
			    k->m.id, (unsigned long long)k->m.image_bytes,
			    (unsigned long long)k->m.stored_bytes);
	if (exists && how->exists && virt_save_release(s, NULL) == 0)
		how->exists(how->arg, &k->m);
	end = virt_save_end(s, exists, err);
	if (exists && end == 0 && pid > 0)
		end = proc_wait_gone(pid, start, ctx->deadline, err);
	if (exists)
		r = judge_end(k, pid, start, end, err);
	else if (end == -ENODATA && err)
		error_context(err, "'%s' has lost its memory", info.name);
	if (r < 0)
		checkpoint_abort(k);
	return r;
}

int checkpoint_restore(struct virt_conn *conn, const struct store *store,
		       const struct manifest *manifest, const char *domain, const char *uuid,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct virt_restore *v = NULL;
	struct manifest_host host;
	struct signing_key key;
	int end, r = keyring_verify(manifest, deadline, &key, err);

	if (r == 0)
		r = virt_get_host_info(conn, &host, err);
	if (r == 0)
		r = manifest_check_compatible(manifest, domain, uuid, &host, err);
	if (r == 0) {
		trace_event("restore-begin", "%s %s", domain, manifest->id);
		r = virt_restore_begin(conn, deadline, &v, err);
	}
	if (r < 0)
		return r;
	r = store_read(store, manifest, &key.chunks, virt_restore_write, v, &why);
	if (r == -EIO) /* a chunk cannot be read: treat it as damaged */
		r = -EBADMSG;
	end = virt_restore_end(v, r == 0, err);
	if (r == -ECANCELED && end < 0) /* libvirt stopped reading, and ERR has its reason */
		r = end;
	else if (r < 0 && err)
		*err = why; /* libvirt's own error would only be about an image that ended early */
	else if (r == 0)
		r = end;
	if (r == 0)
		trace_event("restored", "%s %s", domain, manifest->id);
	return r;
}

bool checkpoint_is_unusable(int r)
{
	return r == -EINVAL || r == -EBADMSG || r == -ESTALE || r == -EPROTONOSUPPORT;
}
