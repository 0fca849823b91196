/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/locate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/peer.h"

#define RETRY_MS 500
#define REACH_MS \
	20000 /* for an answer over the migration network, before the node's name is tried */

int vm_migrate_held(struct virt_dom *dom, const struct endpoint *endpoint,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct virt_migration m = { .endpoint = endpoint, .paused = true };
	struct virt_migrated done;
	int r = virt_activate_blocks(dom, err);

	if (r < 0)
		return r;
	trace_event("relay-begin", "to %s", endpoint->node);
	r = virt_migrate(dom, &m, deadline, &done, err);
	if (r == 0)
		trace_event("relay-done", "to %s", endpoint->node);
	return r;
}

static int bring(struct vm_ctx *vm, const char *peer, struct virt_dom *dom, struct ferry_error *err)
{
	struct endpoint here;
	int r = vm_endpoint(vm->opts, vm->opts->node, &here, err);

	if (r < 0)
		return r;
	log_info("%s: its memory waits on %s and is brought here", vm->domain, peer);
	r = vm_migrate_held(dom, &here, vm->opts->deadline, err);
	if (r < 0)
		error_context(err,
			      "the memory of '%s' waits paused on %s and could not be brought here",
			      vm->domain, peer);
	return r;
}

/* OPTS: the options that select the peer's address. */
static int fetch(struct vm_ctx *vm, const struct vm_opts *opts, const char *node,
		 struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer p;
	int r = peer_open(opts, node, vm->domain, &p, err);

	if (r == 0 && (p.info.run != VIRT_PAUSED_USER || p.info.meta.state != RUN_META_HELD))
		r = error_set(err, OCF_ERR_GENERIC, EAGAIN, "'%s' is %s on %s now", vm->domain,
			      virt_state_name(p.info.run), node);
	return r < 0 ? r : bring(vm, node, p.dom, err);
}

/* 1: brought here, 0: nothing there, -EAGAIN: no answer, other -errno: final. OPTS: as fetch(). */
static int ask(struct vm_ctx *vm, const struct vm_opts *opts, const char *node,
	       struct remote_checkpoint *saved, struct ferry_error *err)
{
	struct virt_info info;
	int r;

	if (peer_query(opts, node, vm->domain,
		       opts->address_attribute ? deadline_min(opts->deadline, REACH_MS)
					       : opts->deadline,
		       &info, saved, err) < 0)
		return -EAGAIN;
	switch (info.run) {
	case VIRT_OFF:
		return 0;
	case VIRT_PAUSED_USER:
		/* Under another name it is resumed only where it is: it may be another guest. */
		if (info.meta.state == RUN_META_HELD && strcmp(info.name, vm->domain) == 0) {
			r = fetch(vm, opts, node, err);
			return r < 0 ? r : 1;
		}
		if (info.meta.state == RUN_META_RESERVED)
			return 0; /* never ran: no memory worth keeping */
		break;
	case VIRT_PAUSED_MIGRATING:
		return error_set(err, OCF_ERR_GENERIC, EAGAIN, "'%s' is being moved to or from %s",
				 vm->domain, node);
	case VIRT_PAUSED_JOB:
		if (info.meta.state == RUN_META_HELD)
			return error_set(err, OCF_ERR_GENERIC, EAGAIN, "'%s' is being saved on %s",
					 vm->domain, node);
		break;
	default:
		break;
	}
	return error_set(err, OCF_ERR_GENERIC, EBUSY,
			 "'%s' is %s on %s: it is not started a second time; stop it there first",
			 info.name, virt_state_name(info.run), node);
}

/* A failed migration network must not keep a guest from being started: if there is no answer, ask
 * the peer by its node name whether it has the memory. The memory itself is sent over the migration
 * network alone. */
static int ask_either_way(struct vm_ctx *vm, const char *peer, struct remote_checkpoint *saved,
			  struct ferry_error *err)
{
	struct vm_opts by_name = *vm->opts;
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = ask(vm, vm->opts, peer, saved, &why);

	if (r == -EAGAIN && vm->opts->address_attribute) {
		log_info("%s: %s; asking %s by its name", vm->domain, why.text, peer);
		error_clear(&why);
		by_name.address_attribute = NULL;
		r = ask(vm, &by_name, peer, saved, &why);
	}
	if (r < 0)
		error_set(err, why.code, -r, "%s", why.text);
	return r;
}

int vm_locate(struct vm_ctx *vm, bool *ret_brought, struct remote_checkpoint *saved,
	      struct ferry_error *err)
{
	struct cluster_membership view;
	int r = cluster_get_membership(vm->opts->deadline, &view, err);

	*ret_brought = false;
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < vm->conf.nhosts; i++) {
		char name[NAME_SIZE];
		const char *peer =
			cluster_node_of_host(&view, vm->conf.hosts[i], vm->opts->deadline, name);
		struct ferry_error why = FERRY_ERROR_INIT;

		if (strcmp(peer, vm->opts->node) == 0 || !cluster_has_node(&view, peer))
			continue;
		trace_event("locate", "%s on %s", vm->domain, peer);
		while ((r = ask_either_way(vm, peer, saved, &why)) == -EAGAIN &&
		       !deadline_passed(vm->opts->deadline)) {
			error_clear(&why);
			deadline_sleep(vm->opts->deadline, RETRY_MS);
		}
		if (r < 0) {
			error_set(err, OCF_ERR_GENERIC, -r, "%s", why.text);
			if (r == -EAGAIN)
				error_context(err,
					      "node %s is online but does not tell whether it "
					      "holds the memory of '%s', so nothing is booted; "
					      "mend libvirtd there, or fence the node",
					      peer, vm->domain);
			return r;
		}
		if (r == 1) {
			*ret_brought = true;
			return 0;
		}
	}
	return 0;
}
