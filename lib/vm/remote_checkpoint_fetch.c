/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fetches saved memory from another node, and deletes it there once it has been used. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/guest/checkpoint.h"
#include "lib/vm/remote_checkpoint.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/endpoint.h"
#include "lib/util/log.h"
#include "lib/util/bounded.h"
#include "lib/cluster/cluster.h"
#include "lib/catalog/command.h"
#include "lib/util/run.h"
#include "lib/owner/disk.h"
#include "lib/virt/host_info.h"
#include "lib/virt/store.h"
#include "lib/util/ocf.h"

#define RETRY_MS 1000
#define SOLE_MS \
	60000 /* for the only copy: a transfer whose connection was cut may block its file here \
		 for so long */
#define FORGET_MS 5000
#define FETCH_SHARE \
	3 /* a third of the start's time is reserved for what follows a failed fetch, ... */
#define FETCH_MAX_MS 60000 /* ... at most this */

struct task {
	const struct saved *s;
	const struct way *way;
	const char *id; /* the copy's id on this node */
	struct ferry_deadline deadline;
};

static int copy(void *arg, void *reply, struct ferry_error *e)
{
	const struct task *t = arg;
	const struct store here = { STORE_DIRECTORY, t->s->dir };
	struct manifest m = { .chunks = NULL };
	struct virt_store *there = NULL;
	struct virt_conn *c = NULL;
	struct signing_key key;
	int r = vm_way_open(t->way, &c, e);

	(void)reply;
	if (r == 0)
		r = virt_store_open(c, t->s->dir, &there, e);
	if (r == 0)
		r = virt_store_find(there, t->s->m.domain, t->s->m.id, &m, e);
	if (r == -ENOENT)
		r = error_set(e, OCF_ERR_GENERIC, EBADMSG, "it has gone from %s", t->s->dir);
	if (r == 0)
		r = keyring_verify(&m, t->deadline, &key, e);
	if (r == 0)
		r = virt_store_fetch(there, &m, &key.chunks, t->id, &here, e);
	manifest_clear(&m);
	virt_store_close(there);
	virt_close(c);
	return r;
}

static bool has_left(const struct saved *s, struct ferry_deadline d)
{
	struct cluster_view view;

	return cluster_look(d, &view, NULL) == 0 && !cluster_has(&view, s->node);
}

static int copy_bounded(struct vm_ctx *v, const struct saved *s, const struct way *way,
			struct ferry_error *e)
{
	const struct store here = { STORE_DIRECTORY, s->dir };
	struct ferry_error why = FERRY_ERROR_INIT;
	char id[NONCE_SIZE] = "";
	const struct task t = { s, way, id, v->o->deadline };
	int r = nonce_make(id, e);

	if (r == 0)
		r = bounded("bringing saved memory", copy, (void *)&t, NULL, 0, v->o->deadline, e);
	/* A child that was killed could not clean up after itself. */
	if (r < 0 && id[0] && store_remove(&here, s->m.domain, id, &why) < 0)
		log_warning("%s: half a checkpoint is left: %s", v->domain, why.text);
	return r;
}

bool saved_refused(int r)
{
	return checkpoint_refused(r) || r == -ENOSPC || r == -EPERM || r == -EACCES || r == -EROFS;
}

/* Fetch a checkpoint from H, one of the nodes that have it, into DIR. */
static int fetch_from(const struct vm_ctx *v, const struct ferryd_holder *h, const char *dir,
		      struct ferry_error *e)
{
	struct ferry_deadline d = deadline_keep(v->o->deadline, FETCH_SHARE, FETCH_MAX_MS);
	char name[NAME_SIZE + NONCE_SIZE], timeout[24];
	const char *const argv[] = { "ferry-xfer", "fetch",	  "--peer",	h->node,
				     "--name",	   name,	  "--area",	"checkpoint",
				     "--store",	   h->held.store, "--as",	dir,
				     "--silence",  "5",		  "--patience", "10",
				     "--timeout",  timeout,	  NULL };
	struct run_result res = { .out = NULL };
	int r;

	snprintf(name, sizeof name, "%s.%s", h->held.domain, h->held.id);
	snprintf(timeout, sizeof timeout, "%d", deadline_poll_ms(d));
	r = run(argv, NULL, d, &res, e);
	if (r == 0 && res.status != 0)
		r = error_set(e, OCF_ERR_GENERIC, EREMOTEIO, "%s", res.err);
	run_result_clear(&res);
	return r;
}

int saved_by_ferryd(const struct vm_ctx *v, const char *id, struct ferry_error *e)
{
	struct ferryd_holder *all = calloc(SAVED_HOLDERS_MAX, sizeof *all);
	struct ferry_error why = FERRY_ERROR_INIT;
	struct manifest had = { .chunks = NULL };
	struct store_name dirs[CHECKPOINT_DIRS];
	size_t n = 0;
	int r = all ? vm_checkpoint_dirs(v->o, dirs, e)
		    : error_set(e, OCF_ERR_GENERIC, ENOMEM, "out of memory");

	if (r > 0)
		r = ferryd_run_who(v->domain, deadline_min(v->o->deadline, SAVED_ASK_MS), all,
				   SAVED_HOLDERS_MAX, &n, e);
	if (r == 0)
		r = -ENOENT;
	for (size_t i = 0; r < 0 && i < n; i++) {
		const struct store here = { STORE_DIRECTORY, dirs[0].dir };

		if (strcmp(all[i].node, v->o->node) == 0 || strcmp(all[i].held.id, id) != 0)
			continue;
		/* A complete checkpoint with that id here is damaged, or nobody would look for a
		 * copy: remove it. A partial one is continued. One that is only unreadable or of a
		 * newer format stays. */
		error_clear(&why);
		r = store_find(&here, v->domain, id, &had, &why);
		manifest_clear(&had);
		if (r < 0 && r != -ENOENT && r != -EINVAL && r != -EBADMSG)
			break;
		error_clear(&why);
		r = r == -ENOENT ? 0 : store_remove(&here, v->domain, id, &why);
		if (r == 0)
			r = fetch_from(v, &all[i], here.path, &why);
		if (r == 0)
			step("fetched", "%s %s by ferryd from %s", v->domain, id, all[i].node);
		else
			log_warning("%s: its memory cannot be fetched from %s: %s", v->domain,
				    all[i].node, why.text);
	}
	free(all);
	if (r == -ENOENT)
		return error_set(e, OCF_ERR_GENERIC, ENOENT, "no other node has it");
	return r < 0 ? error_set(e, OCF_ERR_GENERIC, -r, "%s", why.text) : 0;
}

/* Fetch memory that only the ferryds know of. Retry, because a restart of ferryd or a broken
 * connection must not cost the guest its memory. */
static int fetch_sole(struct vm_ctx *v, const struct saved *s, struct ferry_error *e)
{
	struct ferry_deadline d =
		deadline_min(deadline_keep(v->o->deadline, FETCH_SHARE, FETCH_MAX_MS), SOLE_MS);
	int r;

	while ((r = saved_by_ferryd(v, s->m.id, e)) < 0 && !deadline_passed(d) && !has_left(s, d)) {
		step("fetch-again", "%s from %s", v->domain, s->node);
		error_clear(e);
		deadline_sleep(d, RETRY_MS);
	}
	return r < 0 ? -EBADMSG : 0; /* E says why */
}

int saved_fetch(struct vm_ctx *v, const struct saved *s, bool *ret_here, struct start_plan *plan,
		struct ferry_error *e)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct manifest_host host;
	struct way way;
	bool told = false;
	int r = virt_host_facts(v->conn, &host, e);

	*ret_here = false;
	if (r == 0 && !s->told)
		r = manifest_fits(&s->m, v->domain, s->uuid, &host, e);
	if (r < 0)
		return r;
	log_info("%s: its memory was saved on %s in %s, and is brought here", v->domain, s->node,
		 s->dir);
	step("fetch-begin", "%s %s from %s", v->domain, s->m.id, s->node);
	if (s->by_ferryd) {
		r = s->told ? fetch_sole(v, s, e) : saved_by_ferryd(v, s->m.id, &why);
		*ret_here = r == 0;
		if (r == 0 || s->told)
			return r;
		error_clear(&why);
	}
	r = vm_way(v->o, s->node, &way, e);
	if (r < 0)
		return r;
	while ((r = copy_bounded(v, s, &way, &why)) < 0) {
		if (has_left(s, v->o->deadline)) {
			log_warning("%s: its memory was saved on %s, which has left the cluster "
				    "before it could be brought here",
				    v->domain, s->node);
			return 0;
		}
		if (r != -EIO || deadline_passed(v->o->deadline)) /* -EIO: any error of libvirt's,
								     such as a broken connection */
			return error_set(e, why.code, -r, "%s", why.text);
		if (!told) {
			log_info("%s: %s; trying again", v->domain, why.text);
			step("fetch-again", "%s from %s", v->domain, s->node);
		}
		told = true;
		error_clear(&why);
		deadline_sleep(v->o->deadline, RETRY_MS);
	}
	step("fetched", "%s %s", v->domain, s->m.id);
	*ret_here = true;
	snprintf(plan->from, sizeof plan->from, "%s", way.libvirt_uri);
	memcpy(plan->from_id, s->m.id, sizeof plan->from_id);
	return 0;
}

struct served {
	const char *domain;
	const struct start_plan *plan;
};

static int forget(void *arg, void *reply, struct ferry_error *e)
{
	const struct served *t = arg;
	struct virt_store *there = NULL;
	struct virt_conn *c = NULL;
	int r = virt_open(t->plan->from, &c, e);

	(void)reply;
	if (r == 0)
		r = virt_store_open(c, t->plan->store, &there, e);
	if (r == 0)
		r = virt_store_remove(there, t->domain, t->plan->from_id, e);
	virt_store_close(there);
	virt_close(c);
	return r == -ENOENT ? 0 : r;
}

void saved_forget(const char *domain, const struct start_plan *plan, struct ferry_deadline d)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct served t = { domain, plan };

	if (bounded(plan->from, forget, &t, NULL, 0, deadline_min(d, FORGET_MS), &why) < 0)
		log_info("%s: the checkpoint %s has served, but is still where it came from: %s",
			 domain, plan->from_id, why.text);
	else
		step("served-there", "%s", plan->from_id);
}
