/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a guest to a checkpoint when it is stopped. */
#include "lib/vm/agent/vm_checkpoint.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/lineage.h"
#include "lib/util/bounded.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/guest/qemu_ga.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/replicate.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/host_info.h"

/*
 * A quarter of the action's time, up to a limit, is reserved in case the save fails: to resume and
 * shut down the guest, or just to destroy it if it was held.
 */
#define FALLBACK_SHARE 4
#define SHUTDOWN_MAX_MS 60000
#define DESTROY_MAX_MS 10000

/* Replication may use the remaining time, except this reserve for finishing the action. */
#define FINISH_SHARE 10
#define FINISH_MAX_MS 10000

#define RECORD_TIMEOUT_MS 5000

/* Bytes to leave free in STORE_FALLBACK, whose file system libvirt and Pacemaker use too. */
#define FALLBACK_MIN_FREE (128 * 1024 * 1024)

/*
 * Select the directory for memory that a failed migration would otherwise lose. This happens in
 * advance, because QEMU cannot save a guest twice. If none has space for all of the RAM, the first
 * is tried anyway: zero pages take none.
 */
static void select_rescue_store(const struct vm_ctx *vm, struct store_name *ret_name)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(vm->opts, dirs, NULL);
	uint64_t ram_kib;

	store_name_parse(n > 0 ? dirs[0].dir : STORE_DEFAULT, ret_name, NULL);
	if (virt_ram_kib(vm->dom, &ram_kib, NULL) < 0)
		return;
	for (int i = 0; i < n; i++) {
		uint64_t min_free =
			strcmp(dirs[i].dir, STORE_FALLBACK) == 0 ? FALLBACK_MIN_FREE : 0;

		if (store_dir_free_space(dirs[i].dir) <
		    ram_kib * 1024 + CHECKPOINT_OVERHEAD + min_free)
			continue;
		if (i > 0)
			log_warning("%s: not enough free space in %s; saving to %s instead",
				    vm->domain, dirs[0].dir, dirs[i].dir);
		*ret_name = dirs[i];
		return;
	}
}

/*
 * Pause the guest and mark it as held, before it is saved. If the user had paused it, the run
 * metadata says so, and the guest is restored paused. A pause after an I/O error is treated alike,
 * or the guest might be restored into the same error for ever.
 */
static int hold_guest(struct vm_ctx *vm, struct ferry_error *err)
{
	struct run_meta meta = vm->info.meta;
	int r;

	if (vm->info.state == VIRT_PAUSED_IOERROR && meta.state == RUN_META_RUNNING &&
	    storage_get_access(vm->opts) != STORAGE_CLOSED)
		log_warning("%s: paused by an I/O error, and will be restored paused; repair its "
			    "storage, then run: virsh resume '%s'",
			    vm->domain, vm->domain);
	else if (!virt_paused_by_user(&vm->info))
		return guest_hold(vm->dom, &vm->guest, err);
	meta.state = RUN_META_HELD;
	meta.user_paused = true;
	r = virt_set_run_meta(vm->dom, &meta, err);
	if (r < 0)
		return r;
	guest_seal(vm->dom, &vm->guest);
	if (hypervisor_has(HYPERVISOR_HOLD))
		return 0;
	return virt_resume(vm->dom, err); /* a Xen guest's kernel takes part in the save */
}

/* Flush the guest's disks: with cache='unsafe', a paused QEMU leaves writes in the page cache. */
static int flush_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct domstatus *status = arg;

	domstatus_for_each_disk (disk, status) {
		const char *path = disk->source;

		/* A network disk has no path. Only -EIO counts, since NFS may deny root access. */
		if (path[0] == '/' && io_sync(path) == -EIO)
			return error_fail(err, EIO, "cannot flush %s", path);
	}
	return 0;
}

struct save_job {
	const struct vm_ctx *vm;
	const char *store_name; /* as in checkpoint_store */
	struct replication *replication;
	bool held; /* since before this stop */
	struct domstatus status; /* from before the save, if the disks need a flush; else zeroed */
};

/*
 * Whether shutdown_if_disabled has come to apply during the save, which can take minutes. The image
 * has the guest's unwritten data, so it is given up only if the guest can still claim an epoch, and
 * has the time to shut down. Otherwise ferry status warns of the checkpoint.
 */
static bool should_shut_down(const struct vm_ctx *vm)
{
	const struct vm_opts *opts = vm->opts;
	const struct ferry_deadline deadline = deadline_min(opts->deadline, RECORD_TIMEOUT_MS);

	if (!opts->shutdown_if_disabled || !opts->instance || opts->full_fails ||
	    vm->shutdown_deadline.at < deadline_in(SHUTDOWN_MAX_MS).at)
		return false;
	if (vm->info.state != VIRT_RUNNING || storage_get_access(opts) == STORAGE_CLOSED)
		return false;
	if (cluster_resource_wanted(opts->instance, deadline, NULL) != 0)
		return false;
	return !vm->guest.shared ||
	       owner_shared_check_current(vm->guest.shared, deadline, NULL) == 0;
}

/*
 * This is the last moment at which a held guest can be resumed instead of saved. One that could not
 * be held has written until the save suspended it, so flush its disks again.
 */
static int on_written(void *arg, struct ferry_error *err)
{
	struct save_job *job = arg;

	if (hypervisor_has(HYPERVISOR_HOLD) && !job->held && should_shut_down(job->vm))
		return error_fail(err, ECANCELED, "its resource was disabled during the save");
	if (hypervisor_has(HYPERVISOR_HOLD) || job->status.ndisks == 0)
		return 0;
	return bounded("flushing the disks", flush_in_child, &job->status, NULL, 0,
		       job->vm->opts->deadline, err);
}

/*
 * Finish the replicas, and name the checkpoint in the owner record, so that the next start from
 * this disk looks for it.
 */
static void on_committed(void *arg, const struct manifest *manifest)
{
	const struct save_job *job = arg;
	const struct guest_ctx *guest = &job->vm->guest;
	const struct run_meta meta = manifest_run_meta(manifest);
	struct ferry_error err = FERRY_ERROR_INIT;

	replicate_complete(job->replication, manifest->stored_bytes);
	if (!guest->shared && guest->owner_minor < 0)
		return;
	/* Failure is normal for a held guest: the node is often no longer Primary. */
	if (guest_add_checkpoint(guest, &meta, manifest->id, job->store_name, &err) < 0)
		log_msg(strcmp(manifest->how, "held") == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
			"%s: cannot add checkpoint %s to the owner record: %s", job->vm->domain,
			manifest->id, err.text);
}

/* Delete the checkpoints that are older than SAVED, which can never be restored. */
static void expire_older(const struct vm_ctx *vm, const struct store *store,
			 const struct manifest *saved)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct resume_policy policy;

	resume_policy_read(vm->domain, &policy);
	if (store_supersede(store, saved, policy.id, &err) < 0)
		log_warning("%s: cannot delete older checkpoints: %s", vm->domain, err.text);
}

/*
 * Save the guest to the store NAME, and replicate the checkpoint while it is written. HELD says
 * that the guest was held before this stop. After an error, the guest may be left held.
 */
static int save_guest(struct vm_ctx *vm, const struct store_name *name, bool held,
		      struct ferry_error *err)
{
	const struct vm_opts *opts = vm->opts;
	struct save_job job = {
		.vm = vm,
		.store_name = name->is_volume ? opts->store : name->dir,
		.held = held,
	};
	const struct checkpoint_opts save_opts = { opts->compress,
						   opts->checkpoint_bandwidth_mib,
						   held ? "held" : "stop",
						   on_committed,
						   on_written,
						   &job };
	/* A held guest cannot be shut down instead, so try even if it may not fit. */
	const bool must_fit = !held && !opts->rescue;
	char path[STORE_NAME_SIZE], id[NONCE_SIZE];
	struct guest_ctx ctx = vm->guest;
	struct checkpoint_writer writer;
	struct store store;
	int r = checkpoint_store(name, opts->deadline, path, &store, err);

	if (r < 0)
		return r;
	/* QEMU cannot save a guest whose block nodes are still inactive after a migration. */
	if (vm->info.state == VIRT_PAUSED_USER) {
		r = virt_activate_blocks(vm->dom, err);
		if (r < 0)
			return r;
	}
	r = checkpoint_begin(vm->conn, vm->dom, &store, opts->node, must_fit, opts->deadline,
			     &writer, err);
	if (r < 0)
		return r;
	g_strlcpy(id, writer.manifest.id, sizeof id);

	/* This queries the cluster, so do it before the guest is paused. */
	job.replication = vm_replicate_begin(vm, &store, id, writer.manifest.ram_kib * 1024);
	if (job.replication)
		store_watch(writer.data, replicate_append, job.replication);
	if (opts->freeze && vm->info.state == VIRT_RUNNING)
		qemu_ga_freeze(vm->dom, vm->domain, opts->deadline);
	r = hold_guest(vm, err);
	if (r == 0 && !held && vm->info.state != VIRT_PAUSED_IOERROR &&
	    storage_get_access(opts) != STORAGE_CLOSED &&
	    virt_status_active(vm->domain, &job.status))
		r = bounded("flushing the disks", flush_in_child, &job.status, NULL, 0,
			    vm_reserve_time(opts, FALLBACK_SHARE, SHUTDOWN_MAX_MS), err);
	if (r < 0) {
		replicate_end(job.replication, false, deadline_in(0));
		checkpoint_abort(&writer);
		return r;
	}

	if (opts->deadline.at != INT64_MAX)
		ctx.deadline = vm_reserve_time(opts, FALLBACK_SHARE,
					       held ? DESTROY_MAX_MS : SHUTDOWN_MAX_MS);
	r = checkpoint_save(vm->dom, &ctx, &save_opts, &writer, err);
	replicate_end(job.replication, r == 0, vm_reserve_time(opts, FINISH_SHARE, FINISH_MAX_MS));
	if (r < 0)
		return r;
	expire_older(vm, &store, &writer.manifest);
	manifest_clear(&writer.manifest);
	return 0;
}

/* Fail if the next start would refuse the checkpoint, as after a change of checkpoint_store. */
static int check_restorable(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct guest_ctx ctx = vm->guest;
	struct owner_record owner;
	bool found = false;

	ctx.deadline = deadline_min(ctx.deadline, RECORD_TIMEOUT_MS);
	/* Only a definite refusal counts. A failed query is no reason to give up the memory. */
	if (ctx.shared && vm->def && storage_check_disks(vm, vm->def, &cause) == -EINVAL)
		return error_fail(err, EINVAL, "%s", cause.text);
	if (!ctx.owner_in_store || guest_read_owner(&ctx, &vm->info.meta, &found, &owner, NULL) < 0)
		return 0;
	if (verdict_is_owner(verdict_of(&vm->info.meta, vm->info.uuid, found ? &owner : NULL)))
		return 0;
	return error_fail(err, ESTALE,
			  "%s: the owner record on checkpoint_store='%s' does not name it; set the "
			  "store with which it was started",
			  vm->domain, vm->opts->store);
}

/*
 * Check the disks of the live domain before a save. Since the start, a shareable disk may have been
 * hot-plugged, or checkpoint_store (NAME) may have been changed to one of the guest's disks.
 */
static int check_live_disks(const struct vm_ctx *vm, const struct store_name *name,
			    struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	int r = virt_get_live_def(vm->dom, &def, err);

	if (r < 0)
		return r;
	r = vm_checkpoint_check_exclusive(def, err);
	if (r < 0 || !name->is_volume)
		return r;
	for (unsigned int n = 0; n < vm->conf.nvolumes; n++)
		domxml_for_each_disk (disk, def)
			if (vm->conf.volumes[n] == name->volume &&
			    vm_disk_is_volume(disk->source, &vm->conf, n))
				return error_fail(err, EINVAL,
						  "checkpoint_store='%s': that volume is the "
						  "guest's disk %s; use a separate volume",
						  vm->opts->store, disk->target);
	return vm_checkpoint_check_domain(vm->opts, def, err);
}

static int save_running(struct vm_ctx *vm, struct ferry_error *err)
{
	struct store_name name;
	int r = vm_checkpoint_name(vm->opts, &name, err);

	if (r < 0)
		return r;
	r = storage_load(vm, err);
	if (r < 0)
		return r;
	r = vm_ctx_load_shared_owner(vm, err);
	if (r < 0)
		return r;
	if (vm->guest.shared && !vm->info.meta.nonce[0])
		return error_fail(err, EINVAL,
				  "%s: epoch is unknown: it was started without an owner record",
				  vm->domain);
	r = check_live_disks(vm, &name, err);
	if (r < 0)
		return r;
	if (vm->guest.shared) {
		r = lineage_check_seen(vm->guest.shared->uuid,
				       deadline_min(vm->opts->deadline, RECORD_TIMEOUT_MS), err);
		if (r < 0)
			return r;
	}
	r = check_restorable(vm, err);
	if (r < 0)
		return r;
	if (vm->opts->rescue && !name.is_volume)
		select_rescue_store(vm, &name);
	return save_guest(vm, &name, false, err);
}

/* If libvirtd has died in a save, a guest that suspended itself for that is still suspended. */
static int end_suspension(struct vm_ctx *vm, struct ferry_error *err)
{
	if (vm->info.state != VIRT_PMSUSPENDED && vm->info.state != VIRT_STRANDED)
		return 0;
	return vm_await_idle(vm, true, deadline_half(vm->opts->deadline), err);
}

/* Resume a guest that a failed save has left held, and refresh VM->info. Failures are logged. */
static void resume_after_failure(struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	bool held = false;

	/* The save may have taken long: read the owner record again. */
	if (vm->guest.shared)
		owner_shared_set_caching(vm->guest.shared, false);
	if (vm_ctx_connect(vm, &err) == 0 && end_suspension(vm, &err) == 0)
		held = vm->info.meta.state == RUN_META_HELD &&
		       (vm->info.state == VIRT_PAUSED_USER || vm->info.state == VIRT_RUNNING);
	if (held && vm->info.state == VIRT_RUNNING && vm->info.meta.user_paused)
		virt_suspend(vm->dom, &err); /* it was resumed only to be saved */
	if (err.code || (held && storage_resume_guest(vm, &err) < 0))
		log_error("%s: %s", vm->domain, err.text);
	else
		vm_ctx_connect(vm, NULL);

	/*
	 * Thaw the guest and set its clock only if it is to keep running. A shutdown needs the
	 * time, and thaws the file systems itself.
	 */
	if (vm->dom && vm->opts->full_fails && !vm->opts->rescue)
		qemu_ga_post_resume(vm->dom, held && !vm->guest.policy.keep_clock,
				    vm->opts->deadline);
}

int vm_checkpoint_stop(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = save_running(vm, err);

	if (r < 0)
		resume_after_failure(vm);
	return r;
}

int vm_checkpoint_held(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct store_name name;
	int r;

	select_rescue_store(vm, &name);
	if (storage_load(vm, &cause) < 0 || vm_ctx_load_shared_owner(vm, &cause) < 0)
		log_warning("%s: %s", vm->domain, cause.text);
	r = check_live_disks(vm, &name, err);
	if (r < 0)
		return r;
	r = save_guest(vm, &name, true, err);
	if (r < 0)
		return r;
	log_warning("%s: saved the held guest in %s", vm->domain, name.dir);
	return 0;
}
