/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A start that goes on from saved memory (declared in vm_checkpoint.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/checkpoint.h"
#include "lib/guest/guest_priv.h"
#include "lib/vm/checkpoint.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

struct found {
	struct manifest m;
	struct store store;
	char path[STORE_NAME_SIZE];
	char name[STORE_NAME_SIZE]; /* the store, as the parameter names it */
	bool there;
};

/* Look for a checkpoint in the directory NAME, and put it into *F if it suits the guest UUID better
 * than the one there. */
static int look_in(const struct vm_ctx *v, const struct store_name *name, const char *uuid,
		   struct found *f, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char path[STORE_NAME_SIZE];
	struct manifest m = { .chunks = NULL };
	const struct store_filter authentic = { keyring_accepts, &v->o->deadline };
	struct store s;
	int r = checkpoint_store(name, v->o->deadline, path, &s, e);

	if (r == 0)
		r = store_find_for(&s, v->domain, uuid, &authentic, &m, &why);
	if (r == -ENOENT)
		return 0;
	if (checkpoint_refused(r) && !v->o->stale_fails) { /* what is there is no checkpoint */
		log_warning("%s: %s", v->domain, why.text);
		return 0;
	}
	if (r < 0)
		return error_set(e, why.code, why.err, "%s", why.text);
	if (f->there && !manifest_rather(&m, &f->m, uuid)) {
		manifest_clear(&m);
		return 0;
	}
	manifest_clear(&f->m);
	f->m = m;
	memcpy(f->path, path, sizeof f->path);
	f->store = (struct store){ s.kind, f->path };
	snprintf(f->name, sizeof f->name, "%s", name->dir);
	f->there = true;
	return 0;
}

static int look_in_directories(const struct vm_ctx *v, const char *uuid, struct found *f,
			       struct ferry_error *e)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(v->o, dirs, e), r = n < 0 ? n : 0;

	for (int i = 0; r == 0 && i < n; i++)
		r = look_in(v, &dirs[i], uuid, f, e);
	return r;
}

bool vm_checkpoint_waits(const struct vm_ctx *v)
{
	struct found f = { .there = false };
	int r = look_in_directories(v, NULL, &f, NULL);

	manifest_clear(&f.m);
	return r < 0 || f.there;
}

/*
 * On shared storage the stamp can be read before anything is restored: -ESTALE if the disk no
 * longer belongs to this memory. That only one node claims the memory is ensured when the guest is
 * resumed.
 */
static int judge(const struct vm_ctx *v, const struct manifest *m, const char *uuid, bool told,
		 struct ferry_error *e)
{
	const struct mark run = vm_checkpoint_mark(m);
	enum verdict judged = VERDICT_STALE;
	bool there = false;
	struct stamp s;
	char why[160];
	int r;

	r = shared_stamp_quorum(e);
	if (r == 0)
		r = shared_stamp_read(v->where.shared, &run, v->o->deadline, &there, &s, why,
				      sizeof why, e);
	if (r == 0 && told && !(there && s.epoch > m->epoch)) /* the ferryds tell only its epoch */
		return 0;
	if (r == 0 && there)
		judged = verdict_of(&run, uuid, &s);
	if (r < 0 || judged == VERDICT_RUN_ORIGINAL || judged == VERDICT_RUN_CLAIMED)
		return r;
	if (why[0])
		return error_set(e, OCF_ERR_GENERIC, ESTALE, "%s", why);
	return error_set(e, OCF_ERR_GENERIC, ESTALE,
			 "it is older than the disk: it is of run %llu, and run %llu was begun on "
			 "%s",
			 (unsigned long long)m->epoch, (unsigned long long)s.epoch, s.node);
}

/* Fetch a peer's saved memory if it is newer than *F and not known to be stale. */
static int bring_newer(struct vm_ctx *v, const struct saved *s, struct found *f,
		       struct start_plan *plan, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	bool here = false;
	int r;

	if (!s->there || (f->there && !manifest_rather(&s->m, &f->m, s->uuid)))
		return 0;
	r = v->where.shared ? judge(v, &s->m, s->uuid, s->told, &why) : saved_judge(v, s, &why);
	if (r == -ESTALE) {
		log_info("%s: memory that was saved on %s is left there: %s", v->domain, s->node,
			 why.text);
		return 0;
	}
	if (r < 0 && v->where.shared)
		return error_set(e, why.code, why.err, "%s", why.text);
	error_clear(&why);
	r = saved_fetch(v, s, &here, plan, &why);
	if (r == 0)
		return here ? look_in_directories(v, s->uuid, f, e) : 0;
	if (!saved_refused(r) || v->o->stale_fails)
		return error_set(e, why.code, why.err,
				 "the memory of '%s' was saved on %s in %s and cannot be brought "
				 "here: %s; start it there",
				 v->domain, s->node, s->dir, why.text);
	log_warning("%s: its memory was saved on %s in %s and cannot be used here: %s", v->domain,
		    s->node, s->dir, why.text);
	return 0;
}

/* Restore F unless the stamp proves it stale: it would bring back the domain XML of its time. */
static int restore_current(struct vm_ctx *v, const struct found *f, const char *uuid,
			   struct ferry_error *e)
{
	int r = v->where.shared ? judge(v, &f->m, uuid, false, e) : saved_outdated(v, &f->m, e);

	if (r == -ESTALE)
		step("checkpoint-refused", "%s %s", v->domain, f->m.id);
	if (r < 0)
		return r;
	return checkpoint_restore(v->conn, &f->store, &f->m, v->domain, uuid, v->o->deadline, e);
}

/* The checkpoint here is damaged, so try its copies on other nodes. They are not newer, so nobody
 * has looked for them yet. */
static int restore_copy(struct vm_ctx *v, struct found *f, const char *uuid, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT, none = FERRY_ERROR_INIT;
	char id[NONCE_SIZE];
	int r;

	memcpy(id, f->m.id, sizeof id);
	log_warning("%s: %s; a copy is looked for", v->domain, e->text);
	r = saved_by_ferryd(v, id, &none);
	if (r < 0) {
		log_info("%s: %s", v->domain, none.text);
		return -EBADMSG; /* E says why */
	}
	f->there = false;
	r = look_in_directories(v, uuid, f, &why);
	if (r == 0 && !f->there)
		return -EBADMSG;
	if (r == 0)
		r = restore_current(v, f, uuid, &why);
	error_clear(e);
	return r < 0 ? error_set(e, why.code, -r, "%s", why.text) : 0;
}

int vm_checkpoint_start(struct vm_ctx *v, const struct saved *saved, bool *ret_there,
			struct start_plan *plan, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct found f = { .there = false };
	struct store_name own;
	const char *uuid = saved->uuid;
	int r = vm_checkpoint_name(v->o, &own, e);

	memset(plan, 0, sizeof *plan);
	plan->stale_fails = v->o->stale_fails;
	*ret_there = false;
	if (r == 0 && own.is_volume)
		snprintf(plan->store, sizeof plan->store, "%s", v->o->store);
	if (r == 0)
		r = look_in_directories(v, uuid, &f, e);
	if (r == 0)
		r = bring_newer(v, saved, &f, plan, e);
	if (r < 0 || !f.there) {
		manifest_clear(&f.m);
		return r;
	}
	r = restore_current(v, &f, uuid, &why);
	if (r == -EBADMSG && v->o->copies)
		r = restore_copy(v, &f, uuid, &why);
	*ret_there = r == 0;
	if (r < 0)
		plan->from[0] = '\0';
	if (r == 0 || r == -ESTALE) { /* of no more use, once the guest runs */
		snprintf(plan->store, sizeof plan->store, "%s", f.name);
		memcpy(plan->id, f.m.id, sizeof plan->id);
	}
	/* Beside a stale checkpoint in a directory, the volume may have the current one. */
	if ((checkpoint_refused(r) && !v->o->stale_fails) || (r == -ESTALE && own.is_volume)) {
		log_warning("%s: its memory in %s (checkpoint %s) cannot be used: %s", v->domain,
			    f.name, f.m.id, why.text);
		r = 0;
	} else if (r < 0) {
		error_set(e, why.code, why.err,
			  "the memory of '%s' in %s (checkpoint %s) cannot be used: %s", v->domain,
			  f.name, f.m.id, why.text);
	}
	manifest_clear(&f.m);
	return r;
}
