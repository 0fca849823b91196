/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/checkpoint.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/checkpoint.h"
#include "lib/vm/replicate.h"
#include "lib/guest/agent.h"
#include "lib/guest/guest_priv.h"
#include "lib/util/log.h"
#include "lib/owner/disk.h"
#include "lib/virt/host_info.h"
#include "lib/util/ocf.h"

#define RESUME_SHARE 4 /* a quarter of the action's time, at most ... */
#define RESUME_MAX_MS \
	60000 /* ... this, is reserved for resuming and then shutting down a guest that could not \
		 be saved */
#define HELD_MAX_MS 10000 /* a held guest that cannot be saved is only ended */
#define COPIES_SHARE 10
#define COPIES_MAX_MS 10000
#define SPARE_LEFT \
	(128 * 1024 * 1024) /* bytes that must stay free beside STORE_SPARE, where libvirt and \
			       Pacemaker write too */

/*
 * The directory for memory that a failed move would otherwise lose. It is chosen beforehand,
 * because QEMU cannot save a guest a second time. If none has room for all of the RAM, the first is
 * tried anyway: pages of zeros take none.
 */
static void rescue_name(const struct vm_ctx *v, struct store_name *ret_name)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(v->o, dirs, NULL);
	uint64_t kib;

	store_name_parse(n > 0 ? dirs[0].dir : STORE_DEFAULT, ret_name, NULL);
	if (virt_ram_kib(v->dom, &kib, NULL) < 0)
		return;
	for (int i = 0; i < n; i++) {
		uint64_t left = strcmp(dirs[i].dir, STORE_SPARE) == 0 ? SPARE_LEFT : 0;

		if (store_dir_room(dirs[i].dir) < kib * 1024 + CHECKPOINT_BEYOND_RAM + left)
			continue;
		if (i > 0)
			log_warning("%s: %s has no room for its memory, which goes to %s instead",
				    v->domain, dirs[0].dir, dirs[i].dir);
		*ret_name = dirs[i];
		return;
	}
}

/* A pause by the user is noted in the mark, so that it is restored with the guest. */
static int hold(struct vm_ctx *v, struct ferry_error *e)
{
	struct mark m = v->info.mark;

	if (!virt_paused_by_user(&v->info))
		return guest_hold(v->dom, &v->where, e);
	m.state = MARK_HELD;
	m.user_paused = true;
	return virt_set_mark(v->dom, &m, e);
}

struct mark vm_checkpoint_mark(const struct manifest *m)
{
	struct mark run = mark_held_run(m->epoch, m->nonce);

	memcpy(run.claim, m->claim, sizeof run.claim);
	return run;
}

struct told {
	const struct vm_ctx *v;
	const char *store; /* as the parameter names it */
	struct copies *copies;
};

/* Note in the stamp that the run ended with its memory saved, for whoever boots from this disk. */
static void tell_stamp(const struct told *t, const struct manifest *m)
{
	const struct vm_ctx *v = t->v;
	const struct mark run = vm_checkpoint_mark(m);
	struct ferry_error why = FERRY_ERROR_INIT;
	bool there = false;
	struct stamp s;
	int r;

	if ((!v->where.shared && v->where.stamp_minor < 0) || !m->nonce[0])
		return;
	r = guest_read_stamp(&v->where, &run, &there, &s, &why);
	if (r == 0 && there && !s.certified && s.epoch == m->epoch &&
	    strcmp(s.nonce, m->nonce) == 0) {
		s.saved = true;
		snprintf(s.checkpoint.id, sizeof s.checkpoint.id, "%s", m->id);
		snprintf(s.checkpoint.store, sizeof s.checkpoint.store, "%s", t->store);
		snprintf(s.node, sizeof s.node, "%s", v->o->node);
		r = guest_write_stamp(&v->where, &s, &why);
		if (r == 0)
			step("stamp-saved", "%s", m->id);
	}
	/* Held memory is often saved on a node that is no longer Primary, where this is normal. */
	if (r < 0)
		log_msg(strcmp(m->how, "held") == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
			"%s: the disk's stamp does not tell of the checkpoint %s: %s", v->domain,
			m->id, why.text);
}

static void on_exists(void *arg, const struct manifest *m)
{
	const struct told *t = arg;

	copies_whole(t->copies, m->stored_bytes);
	tell_stamp(t, m);
}

/* Remove older checkpoints, which can never be restored; one that cannot be removed only takes up
 * space. A newer one, which another node has copied here, stays. */
static void prune(const struct vm_ctx *v, const struct store *s, const char *keep, uint64_t epoch)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (store_forget(s, v->domain, epoch, keep, NULL, &why) < 0)
		log_warning("%s: older checkpoints are still there: %s", v->domain, why.text);
}

static int save(struct vm_ctx *v, const struct store_name *name, const char *text, const char *why,
		struct ferry_error *e)
{
	struct told told = { v, text, NULL };
	const struct checkpoint_how how = { v->o->compress, v->o->checkpoint_bandwidth_mib, why,
					    on_exists, &told };
	char path[STORE_NAME_SIZE], id[NONCE_SIZE];
	/* A held guest cannot be shut down instead, so try even if it may not fit. */
	const bool held = strcmp(why, "held") == 0, must_fit = !held && !v->o->rescue;
	struct guest_where w = v->where;
	struct checkpoint_new k;
	struct store s;
	uint64_t epoch;
	int r = checkpoint_store(name, v->o->deadline, path, &s, e);

	/* QEMU cannot yet save the block nodes of a guest that has arrived and never ran. */
	if (r == 0 && v->info.run == VIRT_PAUSED_USER)
		r = virt_activate_blocks(v->dom, e);
	if (r == 0)
		r = checkpoint_begin(v->conn, v->dom, &s, v->o->node, must_fit, v->o->deadline, &k,
				     e);
	if (r < 0)
		return r;
	snprintf(id, sizeof id, "%s", k.m.id);
	/* Before the guest is paused, because this asks the cluster. */
	told.copies = copies_begin(v, &s, id, k.m.ram_kib * 1024);
	if (told.copies)
		store_watch(k.n, copies_grown, told.copies);
	if (v->o->freeze && v->info.run == VIRT_RUNNING)
		guest_agent_freeze(v->dom, v->domain, v->o->deadline);
	r = hold(v, e);
	if (r < 0) {
		copies_end(told.copies, false, deadline_in(0));
		checkpoint_abort(&k);
		return r;
	}
	if (v->o->deadline.at != INT64_MAX)
		w.deadline = deadline_keep(v->o->deadline, RESUME_SHARE,
					   held ? HELD_MAX_MS : RESUME_MAX_MS);
	r = checkpoint_save(v->dom, &w, &how, &k, e);
	/* Once the guest is saved, the copies may use the remaining time, except what the end of
	 * the action needs. */
	copies_end(told.copies, r == 0,
		   v->o->deadline.at == INT64_MAX
			   ? v->o->deadline
			   : deadline_keep(v->o->deadline, COPIES_SHARE, COPIES_MAX_MS));
	if (r < 0)
		return r;
	epoch = k.m.epoch;
	manifest_clear(&k.m);
	prune(v, &s, id, epoch);
	return 0;
}

int vm_checkpoint_stop(struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct store_name name;
	bool held = false;
	int r = vm_checkpoint_name(v->o, &name, e);

	if (r == 0)
		r = vm_ctx_disk(v, e);
	if (r == 0)
		r = vm_ctx_shared(v, e);
	if (r == 0 && v->where.shared && !v->info.mark.nonce[0])
		r = error_set(e, OCF_ERR_GENERIC, EINVAL,
			      "'%s' was let run without a stamp, so nothing says which run its "
			      "memory is of",
			      v->domain);
	if (r == 0 && v->o->rescue && !name.is_volume)
		rescue_name(v, &name);
	if (r == 0)
		r = save(v, &name, name.is_volume ? v->o->store : name.dir, "stop", e);
	if (r == 0)
		return 0;
	if (v->where.shared) /* the save may have taken long: read the stamp again */
		shared_stamp_keep(v->where.shared, false);
	/* The guest may still be paused for the save: resume it. */
	if (vm_ctx_connect(v, &why) == 0)
		held = v->dom && v->info.run == VIRT_PAUSED_USER && v->info.mark.state == MARK_HELD;
	if (why.code || (held && vm_run_if_open(v, &why) < 0))
		log_error("%s: %s", v->domain, why.text);
	else
		vm_ctx_connect(v, NULL);
	/* Otherwise the guest is shut down next, which needs the time, and thaws it as well. */
	if (v->dom && v->o->full_fails && !v->o->rescue)
		guest_agent_awake(v->dom, held && !v->where.plan.keep_clock, v->o->deadline);
	return r;
}

int vm_checkpoint_held(struct vm_ctx *v, struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct store_name name;
	int r;

	rescue_name(v, &name);
	if (vm_ctx_disk(v, &why) < 0 || vm_ctx_shared(v, &why) < 0)
		log_warning("%s: %s", v->domain, why.text);
	r = save(v, &name, name.dir, "held", e);
	if (r == 0)
		log_warning("%s: its memory was held, and is saved in %s", v->domain, name.dir);
	return r;
}
