/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A start that goes on from saved memory (declared in vm_checkpoint.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/checkpoint.h"
#include "lib/guest/guest.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/checkpoint.h"

struct found {
	struct manifest m;
	struct store store;
	char path[STORE_NAME_SIZE];
	char name[STORE_NAME_SIZE]; /* the store, as the parameter names it */
	bool there;
};

/* Look for a checkpoint in the directory NAME, and put it into *F if it suits the guest UUID better
 * than the one there. */
static int look_in(const struct vm_ctx *vm, const struct store_name *name, const char *uuid,
		   struct found *f, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char path[STORE_NAME_SIZE];
	struct manifest manifest = { .chunks = NULL };
	const struct store_filter authentic = { keyring_accepts, &vm->opts->deadline };
	struct store store;
	int r = checkpoint_store(name, vm->opts->deadline, path, &store, err);

	if (r == 0)
		r = store_find_for(&store, vm->domain, uuid, &authentic, &manifest, &why);
	if (r == -ENOENT)
		return 0;
	if (checkpoint_is_unusable(r) &&
	    !vm->opts->stale_fails) { /* what is there is no checkpoint */
		log_warning("%s: %s", vm->domain, why.text);
		return 0;
	}
	if (r < 0)
		return error_set(err, why.code, why.err, "%s", why.text);
	if (f->there && !manifest_preferred(&manifest, &f->m, uuid)) {
		manifest_clear(&manifest);
		return 0;
	}
	manifest_clear(&f->m);
	f->m = manifest;
	memcpy(f->path, path, sizeof f->path);
	f->store = (struct store){ store.kind, f->path };
	snprintf(f->name, sizeof f->name, "%s", name->dir);
	f->there = true;
	return 0;
}

static int look_in_directories(const struct vm_ctx *vm, const char *uuid, struct found *f,
			       struct ferry_error *err)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(vm->opts, dirs, err), r = n < 0 ? n : 0;

	for (int i = 0; r == 0 && i < n; i++)
		r = look_in(vm, &dirs[i], uuid, f, err);
	return r;
}

struct run_meta vm_checkpoint_run_meta(const struct manifest *manifest)
{
	struct run_meta run = run_meta_held(manifest->epoch, manifest->nonce);

	memcpy(run.claim, manifest->claim, sizeof run.claim);
	return run;
}

bool vm_checkpoint_exists(const struct vm_ctx *vm)
{
	struct found f = { .there = false };
	int r = look_in_directories(vm, NULL, &f, NULL);

	manifest_clear(&f.m);
	return r < 0 || f.there;
}

/*
 * On shared storage the stamp can be read before anything is restored: -ESTALE if the disk no
 * longer belongs to this memory. That only one node claims the memory is ensured when the guest is
 * resumed.
 */
static int judge(const struct vm_ctx *vm, const struct manifest *manifest, const char *uuid,
		 bool told, struct ferry_error *err)
{
	const struct run_meta run = vm_checkpoint_run_meta(manifest);
	enum verdict judged = VERDICT_STALE;
	bool there = false;
	struct owner_record owner;
	char why[160];
	int r;

	r = owner_shared_check_quorum(err);
	if (r == 0)
		r = owner_shared_read(vm->guest.shared, &run, vm->opts->deadline, &there, &owner,
				      why, sizeof why, err);
	if (r == 0 && told &&
	    !(there && owner.epoch > manifest->epoch)) /* the ferryds tell only its epoch */
		return 0;
	if (r == 0 && there)
		judged = verdict_of(&run, uuid, &owner);
	if (r < 0 || judged == VERDICT_RUN_ORIGINAL || judged == VERDICT_RUN_CLAIMED)
		return r;
	if (why[0])
		return error_set(err, OCF_ERR_GENERIC, ESTALE, "%s", why);
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "it is older than the disk: it is of run %llu, and run %llu was begun on "
			 "%s",
			 (unsigned long long)manifest->epoch, (unsigned long long)owner.epoch,
			 owner.node);
}

/* Fetch a peer's saved memory if it is newer than *F and not known to be stale. */
static int bring_newer(struct vm_ctx *vm, const struct remote_checkpoint *remote, struct found *f,
		       struct resume_policy *plan, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	bool here = false;
	int r;

	if (!remote->there || (f->there && !manifest_preferred(&remote->m, &f->m, remote->uuid)))
		return 0;
	r = vm->guest.shared ? judge(vm, &remote->m, remote->uuid, remote->told, &why)
			     : remote_checkpoint_check(vm, remote, &why);
	if (r == -ESTALE) {
		log_info("%s: memory that was saved on %s is left there: %s", vm->domain,
			 remote->node, why.text);
		return 0;
	}
	if (r < 0 && vm->guest.shared)
		return error_set(err, why.code, why.err, "%s", why.text);
	error_clear(&why);
	r = remote_checkpoint_fetch(vm, remote, &here, plan, &why);
	if (r == 0)
		return here ? look_in_directories(vm, remote->uuid, f, err) : 0;
	if (!remote_checkpoint_is_unusable(r) || vm->opts->stale_fails)
		return error_set(err, why.code, why.err,
				 "the memory of '%s' was saved on %s in %s and cannot be brought "
				 "here: %s; start it there",
				 vm->domain, remote->node, remote->dir, why.text);
	log_warning("%s: its memory was saved on %s in %s and cannot be used here: %s", vm->domain,
		    remote->node, remote->dir, why.text);
	return 0;
}

/* Restore F unless the stamp proves it stale: it would bring back the domain XML of its time. */
static int restore_current(struct vm_ctx *vm, const struct found *f, const char *uuid,
			   struct ferry_error *err)
{
	int r = vm->guest.shared ? judge(vm, &f->m, uuid, false, err)
				 : vm_checkpoint_check_epoch(vm, &f->m, err);

	if (r == -ESTALE)
		trace_event("checkpoint-refused", "%s %s", vm->domain, f->m.id);
	if (r < 0)
		return r;
	return checkpoint_restore(vm->conn, &f->store, &f->m, vm->domain, uuid, vm->opts->deadline,
				  err);
}

/* The checkpoint here is damaged, so try its copies on other nodes. They are not newer, so nobody
 * has looked for them yet. */
static int restore_copy(struct vm_ctx *vm, struct found *f, const char *uuid,
			struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT, none = FERRY_ERROR_INIT;
	char id[NONCE_SIZE];
	int r;

	memcpy(id, f->m.id, sizeof id);
	log_warning("%s: %s; a copy is looked for", vm->domain, err->text);
	r = remote_checkpoint_fetch_id(vm, id, &none);
	if (r < 0) {
		log_info("%s: %s", vm->domain, none.text);
		return -EBADMSG; /* ERR says why */
	}
	f->there = false;
	r = look_in_directories(vm, uuid, f, &why);
	if (r == 0 && !f->there)
		return -EBADMSG;
	if (r == 0)
		r = restore_current(vm, f, uuid, &why);
	error_clear(err);
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}

int vm_checkpoint_start(struct vm_ctx *vm, const struct remote_checkpoint *saved, bool *ret_there,
			struct resume_policy *plan, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct found f = { .there = false };
	struct store_name own;
	const char *uuid = saved->uuid;
	int r = vm_checkpoint_name(vm->opts, &own, err);

	memset(plan, 0, sizeof *plan);
	plan->stale_fails = vm->opts->stale_fails;
	*ret_there = false;
	if (r == 0 && own.is_volume)
		snprintf(plan->store, sizeof plan->store, "%s", vm->opts->store);
	if (r == 0)
		r = look_in_directories(vm, uuid, &f, err);
	if (r == 0)
		r = bring_newer(vm, saved, &f, plan, err);
	if (r < 0 || !f.there) {
		manifest_clear(&f.m);
		return r;
	}
	r = restore_current(vm, &f, uuid, &why);
	if (r == -EBADMSG && vm->opts->copies)
		r = restore_copy(vm, &f, uuid, &why);
	*ret_there = r == 0;
	if (r < 0)
		plan->from[0] = '\0';
	if (r == 0 || r == -ESTALE) { /* of no more use, once the guest runs */
		snprintf(plan->store, sizeof plan->store, "%s", f.name);
		memcpy(plan->id, f.m.id, sizeof plan->id);
	}
	/* Beside a stale checkpoint in a directory, the volume may have the current one. */
	if ((checkpoint_is_unusable(r) && !vm->opts->stale_fails) ||
	    (r == -ESTALE && own.is_volume)) {
		log_warning("%s: its memory in %s (checkpoint %s) cannot be used: %s", vm->domain,
			    f.name, f.m.id, why.text);
		r = 0;
	} else if (r < 0) {
		error_set(err, why.code, why.err,
			  "the memory of '%s' in %s (checkpoint %s) cannot be used: %s", vm->domain,
			  f.name, f.m.id, why.text);
	}
	manifest_clear(&f.m);
	return r;
}
