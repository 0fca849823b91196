/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ownership protocol applied to libvirt domains. */
#include "lib/vm/guest/guest.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/checkpoint/store.h"
#include "lib/owner/claim.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/resume_policy_file.h"

#define SHUTDOWN_REPEAT_MS 3000 /* a booting guest misses shutdown requests */
#define SEARCH_RETRY_MS 200
#define SEARCH_RETRIES 300 /* for callers without a deadline */
#define SEAL_TIMEOUT_MS 10000

/* The context of domain_ops. */
struct instance {
	struct owner_guest guest;
	struct virt_dom *dom;
	struct virt_info info;
	int64_t arrival_ms; /* see get_arrival_ms() */

	/* Only for replacing a stale domain */
	struct virt_conn *conn;
	const struct guest_ctx *ctx;
	char *xml;
	struct virt_dom *replacement;
};

static int instance_load(struct instance *inst, struct virt_dom *dom, struct ferry_error *err);

/* Like virt_find_instance(), and also get the instance's start value. */
static pid_t find_instance(const struct virt_info *info, uint64_t *ret_start)
{
	const pid_t pid = virt_find_instance(info->name, info->uuid);
	int r;

	if (pid <= 0)
		return pid;
	r = virt_instance_start(pid, ret_start);
	if (r == -ESRCH)
		return 0;
	return r < 0 ? r : pid;
}

int guest_shut_down(struct virt_dom *dom, const struct virt_info *info,
		    enum virt_shutdown_mode mode, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	uint64_t start_time = 0;
	pid_t pid = find_instance(info, &start_time);

	/* Callers destroy the guest after a failure, so ask it to shut down and search again. */
	for (int i = 0; pid < 0 && i < SEARCH_RETRIES && !deadline_passed(deadline); i++) {
		virt_shutdown(dom, mode, &cause);
		deadline_sleep(deadline, SHUTDOWN_REPEAT_MS);
		pid = find_instance(info, &start_time);
	}
	if (pid < 0)
		return virt_find_error(pid, err);
	if (pid == 0)
		return 0;
	trace_event("shutdown-requested", "%s", info->name);
	do {
		virt_shutdown(dom, mode, &cause);
		if (virt_instance_wait_gone(pid, start_time,
					    deadline_min(deadline, SHUTDOWN_REPEAT_MS), NULL) == 0)
			return 0;
	} while (!deadline_passed(deadline));
	return error_fail(err, ETIMEDOUT, "%s",
			  cause.code ? cause.text : "the guest has not powered off");
}

int guest_destroy(struct virt_dom *dom, const struct virt_info *info,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	uint64_t start_time = 0;
	pid_t pid = find_instance(info, &start_time);
	int r = virt_destroy(dom, err);

	if (r < 0)
		return r;
	/* A failed search does not prove that the instance is gone. */
	while (pid < 0 && deadline_retry(deadline, SEARCH_RETRY_MS))
		pid = find_instance(info, &start_time);
	if (pid < 0)
		return virt_find_error(pid, err);
	if (pid > 0) {
		r = virt_instance_wait_gone(pid, start_time, deadline, err);
		if (r < 0)
			return r;
	}
	trace_event("destroyed", "%s", info->name);
	return 0;
}

int guest_recreate_paused(struct virt_conn *conn, const struct virt_info *info, const char *xml,
			  struct virt_dom **ret_dom, struct ferry_error *err)
{
	static const struct run_meta reserved = { .state = RUN_META_RESERVED };
	ferry_autofree struct domxml *def = NULL;
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0)
		return r;
	/*
	 * Prefer XML to libvirt's definition if the guest has a config file. The definition is then
	 * a leftover, which may name the guest's former disks.
	 */
	if (!info->persistent || def->origin.path[0] || info->meta.state == RUN_META_RESERVED) {
		ferry_autofree char *reserved_xml = NULL;

		r = domxml_with_run_meta(xml, strlen(xml), &reserved, &reserved_xml, err);
		if (r < 0)
			return r;
		return virt_create_paused(conn, reserved_xml, ret_dom, err);
	}

	r = virt_lookup(conn, info->name, ret_dom, err);
	if (r < 0)
		return r;
	if (!*ret_dom)
		return error_fail(err, ENOENT, "%s: domain is no longer defined", info->name);
	r = virt_start_defined_paused(*ret_dom, err);
	if (r < 0)
		return r;
	return virt_set_run_meta(*ret_dom, &reserved, err);
}

static int domain_set_meta(const struct owner_guest *guest, const struct run_meta *meta,
			   struct ferry_error *err)
{
	const struct instance *inst = guest->opaque;

	return virt_set_run_meta(inst->dom, meta, err);
}

static int domain_resume(const struct owner_guest *guest, struct ferry_error *err)
{
	const struct instance *inst = guest->opaque;
	int r = virt_resume(inst->dom, err);

	if (r == 0 && inst->arrival_ms && !inst->replacement)
		trace_event("handoff-downtime", "%s: %lld ms", guest->name,
			    (long long)MAX(wall_ms() - inst->arrival_ms, 0));
	return r;
}

static int domain_suspend(const struct owner_guest *guest, struct ferry_error *err)
{
	const struct instance *inst = guest->opaque;

	return virt_suspend(inst->dom, err);
}

/* The caller frees *RET_DEF, which stays NULL unless the domain is behind the gate of CTX. */
static int get_gated_def(const struct instance *inst, struct domxml **ret_def,
			 struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	char resource[NAME_SIZE];
	int r;

	r = virt_get_live_def(inst->dom, &def, err);
	if (r < 0)
		return r;
	if (domxml_find_gate(def, resource) && g_strcmp0(resource, inst->ctx->resource) == 0)
		*ret_def = take_ptr(def);
	return 0;
}

/* Destroy the domain, and install the replicated firmware state for the boot that follows. */
static int domain_destroy(const struct owner_guest *guest, struct ferry_error *err)
{
	struct instance *inst = guest->opaque;
	ferry_autofree struct domxml *def = NULL;
	int r;

	/* The XML of a transient domain disappears with it. */
	r = virt_get_xml(inst->dom, &inst->xml, err);
	if (r < 0)
		return r;
	r = get_gated_def(inst, &def, err);
	if (r < 0)
		return r;
	r = guest_destroy(inst->dom, &inst->info, inst->ctx->deadline, err);
	if (r < 0 || !def)
		return r;
	return firmware_install(inst->ctx->resource, def->uuid, &def->firmware, err);
}

static int domain_recreate(struct owner_guest *guest, struct ferry_error *err)
{
	struct instance *inst = guest->opaque;
	int r;

	r = guest_recreate_paused(inst->conn, &inst->info, inst->xml, &inst->replacement, err);
	if (r < 0)
		return r;
	return instance_load(inst, inst->replacement, err);
}

static const struct owner_guest_ops domain_ops = {
	.set_meta = domain_set_meta,
	.resume = domain_resume,
	.suspend = domain_suspend,
	.destroy = domain_destroy,
	.recreate = domain_recreate,
	.discard_command = "ferry-vm discard --local --domain",
};

static int instance_load(struct instance *inst, struct virt_dom *dom, struct ferry_error *err)
{
	int r = virt_get_info(dom, &inst->info, err);

	if (r < 0)
		return r;
	inst->dom = dom;
	inst->guest = (struct owner_guest){
		.ops = &domain_ops,
		.opaque = inst,
		.name = inst->info.name,
		.uuid = inst->info.uuid,
		.state_name = virt_state_name(inst->info.state),
		.meta = inst->info.meta,
		.running = inst->info.state == VIRT_RUNNING,
		.user_paused = virt_paused_by_user(&inst->info),
	};
	return 0;
}

static void instance_clear(struct instance *inst)
{
	virt_dom_free(inst->replacement);
	free(inst->xml);
}

static int volume_read(const struct owner_store *store, const struct run_meta *meta,
		       bool *ret_found, struct owner_record *ret_owner, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int tracked =
		store_track_owner(store->minor, store->resource, store->deadline, &cause);
	int r = owner_backend_drbd.read(store, meta, ret_found, ret_owner, err);

	if (r == 0 && !*ret_found && tracked < 0)
		return error_copy_as(err, -tracked, &cause);
	return r;
}

static int volume_write(const struct owner_store *store, struct owner_record *owner,
			struct ferry_error *err)
{
	int r = owner_backend_drbd.write(store, owner, err);

	if (r == 0)
		call_or_warn(store_track_owner, store->minor, store->resource, store->deadline);
	return r;
}

/*
 * The backend for an owner record on a checkpoint volume. No gate notices when that volume grows,
 * so each access calls store_track_owner().
 */
static const struct owner_backend volume_backend = {
	.read = volume_read,
	.write = volume_write,
	/* With two Primaries, a live migration moves the guest within the same epoch. */
	.binds_node = false,
};

static const struct owner_backend *get_backend(const struct guest_ctx *ctx)
{
	if (ctx->shared)
		return &owner_backend_shared;
	return ctx->owner_in_store ? &volume_backend : &owner_backend_drbd;
}

static struct owner_store get_store(const struct guest_ctx *ctx)
{
	return (struct owner_store){
		.backend = get_backend(ctx),
		.resource = ctx->resource,
		.node = ctx->node,
		.deadline = ctx->deadline,
		/* Checkpoints of an earlier record of this guest must rank below the new ones. */
		.epoch_base = (uint64_t)wall_ms() / 1000,
		.minor = ctx->owner_minor,
		.prefetched = ctx->owner,
		.shared = ctx->shared,
	};
}

int guest_read_owner(const struct guest_ctx *ctx, const struct run_meta *meta, bool *ret_found,
		     struct owner_record *ret_owner, struct ferry_error *err)
{
	static const struct run_meta none = { .state = RUN_META_NONE };
	const struct owner_store store = get_store(ctx);

	return store.backend->read(&store, meta ? meta : &none, ret_found, ret_owner, err);
}

int guest_add_checkpoint(const struct guest_ctx *ctx, const struct run_meta *meta, const char *id,
			 const char *store_name, struct ferry_error *err)
{
	const struct owner_store store = get_store(ctx);

	return owner_add_checkpoint(&store, meta, id, store_name, err);
}

/*
 * If DRBD has a replica of the firmware state, recreate the reserved domain with it. QEMU and swtpm
 * read their files before the gate opened, perhaps on another node, so what they have loaded may be
 * outdated even if the local files are current.
 */
static int reload_firmware(struct instance *inst, struct ferry_error *err)
{
	ferry_autoclose int lock = -1;
	ferry_autofree struct domxml *def = NULL;
	int r = get_gated_def(inst, &def, err);

	if (r < 0 || !def)
		return r;
	r = firmware_has_replica(inst->ctx->resource, def->uuid, &def->firmware, err);
	if (r <= 0)
		return r;
	/* Keeps the monitor from reporting the domain as gone in the meantime. */
	lock = restore_lock(def->name);
	r = domain_destroy(&inst->guest, err);
	if (r < 0)
		return r;
	return domain_recreate(&inst->guest, err);
}

/*
 * Whether the domain is reserved and has never used its disk. That includes a domain that was
 * resumed by hand behind its closed gate, and has stopped at its first I/O.
 */
static bool has_never_run(const struct virt_info *info)
{
	return (info->state == VIRT_PAUSED_USER || info->state == VIRT_PAUSED_IOERROR) &&
	       info->meta.state == RUN_META_RESERVED && !info->meta.claim[0];
}

/*
 * The wall-clock time at which a live migration left the domain paused on this node, or 0. This is
 * libvirt's last update of the status file, where its own measure of downtime ends.
 */
static int64_t get_arrival_ms(const struct virt_info *info)
{
	g_autofree char *path = virt_status_path(info->name);
	struct stat st;

	if (info->meta.state != RUN_META_HELD || !info->meta.migration[0] ||
	    info->meta.user_paused || stat(path, &st) < 0)
		return 0;
	return st.st_mtim.tv_sec * INT64_C(1000) + st.st_mtim.tv_nsec / 1000000;
}

int guest_resume(struct virt_conn *conn, struct virt_dom *dom, const struct guest_ctx *ctx,
		 enum verdict *ret_verdict, struct ferry_error *err)
{
	ferry_cleanup(instance_clear) struct instance inst = {
		.conn = conn,
		.ctx = ctx,
	};
	const struct owner_policy policy = {
		.stale_fails = ctx->policy.stale_fails,
		.restored_from = ctx->policy.id[0] ? ctx->policy.store : NULL,
	};
	const struct owner_store store = get_store(ctx);
	const struct virt_info *info = &inst.info;
	int r;

	r = instance_load(&inst, dom, err);
	if (r < 0)
		return r;
	inst.arrival_ms = get_arrival_ms(info);

	if (domstate_leave_alone(info->state) &&
	    (info->meta.state == RUN_META_RUNNING ||
	     (info->meta.state == RUN_META_NONE && !ctx->resource))) {
		log_info("%s is %s; not resuming it", info->name, virt_state_name(info->state));
		return 0;
	}
	if (info->state != VIRT_RUNNING && info->state != VIRT_PAUSED_IOERROR &&
	    info->state != VIRT_PAUSED_USER)
		return error_fail(err, EAGAIN, "%s: cannot resume a domain that is %s", info->name,
				  virt_state_name(info->state));

	if (!ctx->resource)
		return owner_resume_untracked(&inst.guest, err);
	if (has_never_run(info)) {
		r = reload_firmware(&inst, err);
		if (r < 0)
			return r;
	}
	r = owner_resume(&store, &inst.guest, &policy, ret_verdict, err);
	if (r < 0)
		return r;
	/* The guest is running, so only warn. The gate's monitor tries again. */
	call_or_warn(firmware_start_replicator, ctx->resource, info->name, ctx->deadline);
	return 0;
}

int guest_reclaim(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	const struct owner_store store = get_store(ctx);
	struct instance inst = { 0 };
	int r;

	r = instance_load(&inst, dom, err);
	if (r < 0)
		return r;
	return owner_reclaim(&store, &inst.guest, err);
}

int guest_register(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	const struct owner_store store = get_store(ctx);
	struct instance inst = { 0 };
	int r;

	r = instance_load(&inst, dom, err);
	if (r < 0)
		return r;
	inst.guest.user_paused |=
		virt_paused_without_meta(&inst.info) || inst.info.state == VIRT_PAUSED_IOERROR;
	/* A stop registers a paused domain only if an action has seen it as the guest. */
	inst.guest.rebooted = ctx->stopping && !hypervisor_has(HYPERVISOR_RESET) &&
			      inst.info.meta.state == RUN_META_NONE;
	return owner_register(&store, &inst.guest, err);
}

int guest_invalidate(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	const struct owner_store store = get_store(ctx);
	struct instance inst = { 0 };
	int r;

	r = instance_load(&inst, dom, err);
	if (r < 0)
		return r;
	return owner_invalidate(&store, &inst.guest, err);
}

void guest_seal(struct virt_dom *dom, const struct guest_ctx *ctx)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct owner_store store = get_store(ctx);
	struct instance inst = { 0 };

	if (!ctx->resource || ctx->shared || ctx->owner_minor < 0)
		return;
	store.deadline = deadline_min(store.deadline, SEAL_TIMEOUT_MS);
	if (instance_load(&inst, dom, &cause) < 0 || owner_seal(&store, &inst.guest, &cause) < 0)
		log_warning("%s: cannot record the guest's pause on its disk: %s", ctx->resource,
			    cause.text);
}

int guest_revoke(const struct guest_ctx *ctx, const char *name, const char *uuid, bool booted,
		 struct ferry_error *err)
{
	const struct owner_store store = get_store(ctx);
	const struct owner_guest guest = { .name = name, .uuid = uuid };

	if (booted)
		return owner_invalidate(&store, &guest, err);
	return owner_revoke_saved(&store, &guest, err);
}

int guest_hold(struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	const struct owner_store store = get_store(ctx);
	struct instance inst = { 0 };
	int r;

	r = instance_load(&inst, dom, err);
	if (r < 0)
		return r;
	if (inst.info.meta.state == RUN_META_NONE)
		return 0;
	if (inst.info.state != VIRT_RUNNING && inst.info.state != VIRT_PAUSED_IOERROR)
		return 0;
	/* Without HYPERVISOR_HOLD only a running domain can be saved, so do not pause it here. */
	inst.guest.running &= hypervisor_has(HYPERVISOR_HOLD);
	r = owner_hold(ctx->shared || ctx->owner_minor >= 0 ? &store : NULL, &inst.guest, err);
	if (r < 0)
		return r;
	/*
	 * Do not seal a domain that was held and paused already: it may have a checkpoint, which
	 * must stay valid.
	 */
	if (inst.info.state == VIRT_RUNNING || inst.info.meta.state != RUN_META_HELD)
		guest_seal(dom, ctx);
	return 0;
}
