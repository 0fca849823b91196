/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/agent/vm_checkpoint.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/agent.h"
#include "lib/guest/checkpoint.h"
#include "lib/guest/guest.h"
#include "lib/owner/disk.h"
#include "lib/storage/storage.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/virt/host_info.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/replicate.h"

#define RESUME_SHARE 4 /* a quarter of the action's time, at most ... */
#define RESUME_MAX_MS \
	60000 /* ... this, is reserved for resuming and then shutting down a guest that could not \
		 be saved */
#define HELD_MAX_MS 10000 /* a held guest that cannot be saved is only ended */
#define COPIES_SHARE 10
#define COPIES_MAX_MS 10000
#define SPARE_LEFT \
	(128 * 1024 * 1024) /* bytes that must stay free beside STORE_FALLBACK, where libvirt and \
			       Pacemaker write too */

/*
 * The directory for memory that a failed move would otherwise lose. It is chosen beforehand,
 * because QEMU cannot save a guest a second time. If none has room for all of the RAM, the first is
 * tried anyway: pages of zeros take none.
 */
static void rescue_name(const struct vm_ctx *vm, struct store_name *ret_name)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(vm->opts, dirs, NULL);
	uint64_t kib;

	store_name_parse(n > 0 ? dirs[0].dir : STORE_DEFAULT, ret_name, NULL);
	if (virt_ram_kib(vm->dom, &kib, NULL) < 0)
		return;
	for (int i = 0; i < n; i++) {
		uint64_t left = strcmp(dirs[i].dir, STORE_FALLBACK) == 0 ? SPARE_LEFT : 0;

		if (store_dir_free_space(dirs[i].dir) < kib * 1024 + CHECKPOINT_OVERHEAD + left)
			continue;
		if (i > 0)
			log_warning("%s: %s has no room for its memory, which goes to %s instead",
				    vm->domain, dirs[0].dir, dirs[i].dir);
		*ret_name = dirs[i];
		return;
	}
}

/* A pause by the user is noted in the mark, so that it is restored with the guest. */
static int hold(struct vm_ctx *vm, struct ferry_error *err)
{
	struct run_meta meta = vm->info.meta;

	if (!virt_paused_by_user(&vm->info))
		return guest_hold(vm->dom, &vm->guest, err);
	meta.state = RUN_META_HELD;
	meta.user_paused = true;
	return virt_set_run_meta(vm->dom, &meta, err);
}

struct told {
	const struct vm_ctx *v;
	const char *store; /* as the parameter names it */
	struct replication *copies;
};

/* Note in the stamp that the run ended with its memory saved, for whoever boots from this disk. */
static void tell_stamp(const struct told *t, const struct manifest *manifest)
{
	const struct vm_ctx *vm = t->v;
	const struct run_meta run = vm_checkpoint_run_meta(manifest);
	struct ferry_error why = FERRY_ERROR_INIT;
	bool there = false;
	struct owner_record owner;
	int r;

	if ((!vm->guest.shared && vm->guest.owner_minor < 0) || !manifest->nonce[0])
		return;
	r = guest_read_owner(&vm->guest, &run, &there, &owner, &why);
	if (r == 0 && there && !owner.has_token && owner.epoch == manifest->epoch &&
	    strcmp(owner.nonce, manifest->nonce) == 0) {
		owner.saved = true;
		snprintf(owner.checkpoint.id, sizeof owner.checkpoint.id, "%s", manifest->id);
		snprintf(owner.checkpoint.store, sizeof owner.checkpoint.store, "%s", t->store);
		snprintf(owner.node, sizeof owner.node, "%s", vm->opts->node);
		r = guest_write_owner(&vm->guest, &owner, &why);
		if (r == 0)
			trace_event("checkpoint-recorded", "%s", manifest->id);
	}
	/* Held memory is often saved on a node that is no longer Primary, where this is normal. */
	if (r < 0)
		log_msg(strcmp(manifest->how, "held") == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
			"%s: the disk's stamp does not tell of the checkpoint %s: %s", vm->domain,
			manifest->id, why.text);
}

static void on_exists(void *arg, const struct manifest *manifest)
{
	const struct told *t = arg;

	replicate_complete(t->copies, manifest->stored_bytes);
	tell_stamp(t, manifest);
}

/* Remove older checkpoints, which can never be restored; one that cannot be removed only takes up
 * space. A newer one, which another node has copied here, stays. */
static void prune(const struct vm_ctx *vm, const struct store *store, const char *keep,
		  uint64_t epoch)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (store_expire(store, vm->domain, epoch, keep, NULL, &why) < 0)
		log_warning("%s: older checkpoints are still there: %s", vm->domain, why.text);
}

static int save(struct vm_ctx *vm, const struct store_name *name, const char *text, const char *why,
		struct ferry_error *err)
{
	struct told told = { vm, text, NULL };
	const struct checkpoint_opts how = { vm->opts->compress, vm->opts->checkpoint_bandwidth_mib,
					     why, on_exists, &told };
	char path[STORE_NAME_SIZE], id[NONCE_SIZE];
	/* A held guest cannot be shut down instead, so try even if it may not fit. */
	const bool held = strcmp(why, "held") == 0, must_fit = !held && !vm->opts->rescue;
	struct guest_ctx ctx = vm->guest;
	struct checkpoint_writer k;
	struct store store;
	uint64_t epoch;
	int r = checkpoint_store(name, vm->opts->deadline, path, &store, err);

	/* QEMU cannot yet save the block nodes of a guest that has arrived and never ran. */
	if (r == 0 && vm->info.run == VIRT_PAUSED_USER)
		r = virt_activate_blocks(vm->dom, err);
	if (r == 0)
		r = checkpoint_begin(vm->conn, vm->dom, &store, vm->opts->node, must_fit,
				     vm->opts->deadline, &k, err);
	if (r < 0)
		return r;
	snprintf(id, sizeof id, "%s", k.manifest.id);
	/* Before the guest is paused, because this asks the cluster. */
	told.copies = replicate_begin(vm, &store, id, k.manifest.ram_kib * 1024);
	if (told.copies)
		store_watch(k.data, replicate_append, told.copies);
	if (vm->opts->freeze && vm->info.run == VIRT_RUNNING)
		guest_agent_freeze(vm->dom, vm->domain, vm->opts->deadline);
	r = hold(vm, err);
	if (r < 0) {
		replicate_end(told.copies, false, deadline_in(0));
		checkpoint_abort(&k);
		return r;
	}
	if (vm->opts->deadline.at != INT64_MAX)
		ctx.deadline = deadline_reserve(vm->opts->deadline, RESUME_SHARE,
						held ? HELD_MAX_MS : RESUME_MAX_MS);
	r = checkpoint_save(vm->dom, &ctx, &how, &k, err);
	/* Once the guest is saved, the copies may use the remaining time, except what the end of
	 * the action needs. */
	replicate_end(told.copies, r == 0,
		      vm->opts->deadline.at == INT64_MAX
			      ? vm->opts->deadline
			      : deadline_reserve(vm->opts->deadline, COPIES_SHARE, COPIES_MAX_MS));
	if (r < 0)
		return r;
	epoch = k.manifest.epoch;
	manifest_clear(&k.manifest);
	prune(vm, &store, id, epoch);
	return 0;
}

int vm_checkpoint_stop(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct store_name name;
	bool held = false;
	int r = vm_checkpoint_name(vm->opts, &name, err);

	if (r == 0)
		r = storage_load(vm, err);
	if (r == 0)
		r = vm_ctx_load_shared_owner(vm, err);
	if (r == 0 && vm->guest.shared && !vm->info.meta.nonce[0])
		r = error_set(err, OCF_ERR_GENERIC, EINVAL,
			      "'%s' was let run without a stamp, so nothing says which run its "
			      "memory is of",
			      vm->domain);
	if (r == 0 && vm->opts->rescue && !name.is_volume)
		rescue_name(vm, &name);
	if (r == 0)
		r = save(vm, &name, name.is_volume ? vm->opts->store : name.dir, "stop", err);
	if (r == 0)
		return 0;
	if (vm->guest.shared) /* the save may have taken long: read the stamp again */
		owner_shared_set_caching(vm->guest.shared, false);
	/* The guest may still be paused for the save: resume it. */
	if (vm_ctx_connect(vm, &why) == 0)
		held = vm->dom && vm->info.run == VIRT_PAUSED_USER &&
		       vm->info.meta.state == RUN_META_HELD;
	if (why.code || (held && storage_resume_guest(vm, &why) < 0))
		log_error("%s: %s", vm->domain, why.text);
	else
		vm_ctx_connect(vm, NULL);
	/* Otherwise the guest is shut down next, which needs the time, and thaws it as well. */
	if (vm->dom && vm->opts->full_fails && !vm->opts->rescue)
		guest_agent_post_resume(vm->dom, held && !vm->guest.policy.keep_clock,
					vm->opts->deadline);
	return r;
}

int vm_checkpoint_held(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct store_name name;
	int r;

	rescue_name(vm, &name);
	if (storage_load(vm, &why) < 0 || vm_ctx_load_shared_owner(vm, &why) < 0)
		log_warning("%s: %s", vm->domain, why.text);
	r = save(vm, &name, name.dir, "held", err);
	if (r == 0)
		log_warning("%s: its memory was held, and is saved in %s", vm->domain, name.dir);
	return r;
}
