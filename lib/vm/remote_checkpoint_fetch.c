/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fetches saved memory from another node. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/cluster/cluster.h"
#include "lib/guest/checkpoint.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/virt/host_info.h"
#include "lib/virt/store.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/endpoint.h"
#include "lib/vm/remote_checkpoint.h"

#define RETRY_MS 1000
#define SOLE_MS \
	60000 /* for the only copy: a transfer whose connection was cut may block its file here \
		 for so long */
#define FETCH_SHARE \
	3 /* a third of the start's time is reserved for what follows a failed fetch, ... */
#define FETCH_MAX_MS 60000 /* ... at most this */

struct task {
	const struct remote_checkpoint *s;
	const struct endpoint *endpoint;
	const char *id; /* the copy's id on this node */
	struct ferry_deadline deadline;
};

static int copy(void *arg, void *reply, struct ferry_error *err)
{
	const struct task *t = arg;
	const struct store here = { STORE_DIRECTORY, t->s->dir };
	struct manifest manifest = { .chunks = NULL };
	struct virt_store *there = NULL;
	struct virt_conn *conn = NULL;
	struct signing_key key;
	int r = vm_endpoint_open(t->endpoint, &conn, err);

	(void)reply;
	if (r == 0)
		r = virt_store_open(conn, t->s->dir, &there, err);
	if (r == 0)
		r = virt_store_find(there, t->s->m.domain, t->s->m.id, &manifest, err);
	if (r == -ENOENT)
		r = error_set(err, OCF_ERR_GENERIC, EBADMSG, "it has gone from %s", t->s->dir);
	if (r == 0)
		r = keyring_verify(&manifest, t->deadline, &key, err);
	if (r == 0)
		r = virt_store_fetch(there, &manifest, &key.chunks, t->id, &here, err);
	manifest_clear(&manifest);
	virt_store_close(there);
	virt_close(conn);
	return r;
}

static bool has_left(const struct remote_checkpoint *remote, struct ferry_deadline deadline)
{
	struct cluster_membership view;

	return cluster_get_membership(deadline, &view, NULL) == 0 &&
	       !cluster_has_node(&view, remote->node);
}

static int copy_bounded(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			const struct endpoint *endpoint, struct ferry_error *err)
{
	const struct store here = { STORE_DIRECTORY, remote->dir };
	struct ferry_error why = FERRY_ERROR_INIT;
	char id[NONCE_SIZE] = "";
	const struct task t = { remote, endpoint, id, vm->opts->deadline };
	int r = nonce_generate(id, err);

	if (r == 0)
		r = bounded("bringing saved memory", copy, (void *)&t, NULL, 0, vm->opts->deadline,
			    err);
	/* A child that was killed could not clean up after itself. */
	if (r < 0 && id[0] && store_remove(&here, remote->m.domain, id, &why) < 0)
		log_warning("%s: half a checkpoint is left: %s", vm->domain, why.text);
	return r;
}

bool remote_checkpoint_is_unusable(int r)
{
	return checkpoint_is_unusable(r) || r == -ENOSPC || r == -EPERM || r == -EACCES ||
	       r == -EROFS;
}

/* Fetch a checkpoint from H, one of the nodes that have it, into DIR. */
static int fetch_from(const struct vm_ctx *vm, const struct catalog_location *h, const char *dir,
		      struct ferry_error *err)
{
	struct ferry_deadline deadline =
		deadline_reserve(vm->opts->deadline, FETCH_SHARE, FETCH_MAX_MS);
	char name[NAME_SIZE + NONCE_SIZE], timeout[24];
	const char *const argv[] = {
		"ferry-xfer", "fetch",	   "--peer",	     h->node,	"--name",
		name,	      "--area",	   "checkpoint",     "--store", h->entry.store,
		"--as",	      dir,	   "--idle-timeout", "5",	"--stall-timeout",
		"10",	      "--timeout", timeout,	     NULL
	};
	struct run_result res = { .out = NULL };
	int r;

	snprintf(name, sizeof name, "%s.%s", h->entry.domain, h->entry.id);
	snprintf(timeout, sizeof timeout, "%d", deadline_poll_ms(deadline));
	r = run(argv, NULL, deadline, &res, err);
	if (r == 0 && res.status != 0)
		r = error_set(err, OCF_ERR_GENERIC, EREMOTEIO, "%s", res.err);
	run_result_clear(&res);
	return r;
}

int remote_checkpoint_fetch_id(const struct vm_ctx *vm, const char *id, struct ferry_error *err)
{
	struct catalog_location *all = calloc(LOCATIONS_MAX, sizeof *all);
	struct ferry_error why = FERRY_ERROR_INIT;
	struct manifest had = { .chunks = NULL };
	struct store_name dirs[CHECKPOINT_DIRS];
	size_t n = 0;
	int r = all ? vm_checkpoint_dirs(vm->opts, dirs, err)
		    : error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");

	if (r > 0)
		r = ferryd_run_locate(vm->domain,
				      deadline_min(vm->opts->deadline, LOCATE_TIMEOUT_MS), all,
				      LOCATIONS_MAX, &n, err);
	if (r == 0)
		r = -ENOENT;
	for (size_t i = 0; r < 0 && i < n; i++) {
		const struct store here = { STORE_DIRECTORY, dirs[0].dir };

		if (strcmp(all[i].node, vm->opts->node) == 0 || strcmp(all[i].entry.id, id) != 0)
			continue;
		/* A complete checkpoint with that id here is damaged, or nobody would look for a
		 * copy: remove it. A partial one is continued. One that is only unreadable or of a
		 * newer format stays. */
		error_clear(&why);
		r = store_find(&here, vm->domain, id, &had, &why);
		manifest_clear(&had);
		if (r < 0 && r != -ENOENT && r != -EINVAL && r != -EBADMSG)
			break;
		error_clear(&why);
		r = r == -ENOENT ? 0 : store_remove(&here, vm->domain, id, &why);
		if (r == 0)
			r = fetch_from(vm, &all[i], here.path, &why);
		if (r == 0)
			trace_event("fetched", "%s %s by ferryd from %s", vm->domain, id,
				    all[i].node);
		else
			log_warning("%s: its memory cannot be fetched from %s: %s", vm->domain,
				    all[i].node, why.text);
	}
	free(all);
	if (r == -ENOENT)
		return error_set(err, OCF_ERR_GENERIC, ENOENT, "no other node has it");
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "%s", why.text) : 0;
}

/* Fetch memory that only the ferryds know of. Retry, because a restart of ferryd or a broken
 * connection must not cost the guest its memory. */
static int fetch_sole(struct vm_ctx *vm, const struct remote_checkpoint *remote,
		      struct ferry_error *err)
{
	struct ferry_deadline deadline =
		deadline_min(deadline_reserve(vm->opts->deadline, FETCH_SHARE, FETCH_MAX_MS),
			     SOLE_MS);
	int r;

	while ((r = remote_checkpoint_fetch_id(vm, remote->m.id, err)) < 0 &&
	       !deadline_passed(deadline) && !has_left(remote, deadline)) {
		trace_event("fetch-retry", "%s from %s", vm->domain, remote->node);
		error_clear(err);
		deadline_sleep(deadline, RETRY_MS);
	}
	return r < 0 ? -EBADMSG : 0; /* ERR says why */
}

int remote_checkpoint_fetch(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    bool *ret_here, struct resume_policy *plan, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct manifest_host host;
	struct endpoint endpoint;
	bool told = false;
	int r = virt_get_host_info(vm->conn, &host, err);

	*ret_here = false;
	if (r == 0 && !remote->told)
		r = manifest_check_compatible(&remote->m, vm->domain, remote->uuid, &host, err);
	if (r < 0)
		return r;
	log_info("%s: its memory was saved on %s in %s, and is brought here", vm->domain,
		 remote->node, remote->dir);
	trace_event("fetch-begin", "%s %s from %s", vm->domain, remote->m.id, remote->node);
	if (remote->by_ferryd) {
		r = remote->told ? fetch_sole(vm, remote, err)
				 : remote_checkpoint_fetch_id(vm, remote->m.id, &why);
		*ret_here = r == 0;
		if (r == 0 || remote->told)
			return r;
		error_clear(&why);
	}
	r = vm_endpoint(vm->opts, remote->node, &endpoint, err);
	if (r < 0)
		return r;
	while ((r = copy_bounded(vm, remote, &endpoint, &why)) < 0) {
		if (has_left(remote, vm->opts->deadline)) {
			log_warning("%s: its memory was saved on %s, which has left the cluster "
				    "before it could be brought here",
				    vm->domain, remote->node);
			return 0;
		}
		if (r != -EIO ||
		    deadline_passed(vm->opts->deadline)) /* -EIO: any error of libvirt's,
							such as a broken connection */
			return error_set(err, why.code, -r, "%s", why.text);
		if (!told) {
			log_info("%s: %s; trying again", vm->domain, why.text);
			trace_event("fetch-retry", "%s from %s", vm->domain, remote->node);
		}
		told = true;
		error_clear(&why);
		deadline_sleep(vm->opts->deadline, RETRY_MS);
	}
	trace_event("fetched", "%s %s", vm->domain, remote->m.id);
	*ret_here = true;
	snprintf(plan->from, sizeof plan->from, "%s", endpoint.libvirt_uri);
	memcpy(plan->from_id, remote->m.id, sizeof plan->from_id);
	return 0;
}
