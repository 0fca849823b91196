/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locating a guest on the DRBD peers before it is started. */
#include "lib/vm/resource/locate.h"

#include <errno.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/resource/peer.h"

#define RETRY_MS 500

/* For an answer over the migration network, before the node name is tried. */
#define MIGRATION_NETWORK_TIMEOUT_MS 20000

int vm_migrate_held(struct virt_dom *dom, const struct endpoint *endpoint,
		    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct virt_migration params = { .endpoint = endpoint, .paused = true };
	int r = virt_activate_blocks(dom, err);

	if (r < 0)
		return r;
	trace_event("relay-begin", "to %s", endpoint->node);
	r = virt_migrate(dom, &params, deadline, NULL, err);
	if (r == 0)
		trace_event("relay-done", "to %s", endpoint->node);
	return r;
}

/*
 * Refuse to fetch a guest with a writable disk outside its DRBD resource. On this node, the path of
 * such a hot-plugged disk may name other data.
 */
static int check_replicated(const struct vm_ctx *vm, struct virt_dom *dom, const char *node,
			    struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	int r = virt_get_live_def(dom, &def, err);

	if (r < 0)
		return r;
	domxml_for_each_disk (disk, def)
		if (disk->source[0] && !disk->readonly &&
		    vm_disk_is_on(vm, disk->source, vm->opts->gate, NULL) <= 0)
			return error_fail(err, EXDEV,
					  "%s: held on %s, with disk %s outside its DRBD resource; "
					  "start it there",
					  vm->domain, node, disk->target);
	return 0;
}

/* Migrate the held guest from NODE to this node. PEER_OPTS selects NODE's address. */
static int fetch_held(const struct vm_ctx *vm, const struct vm_opts *peer_opts, const char *node,
		      struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer peer = { 0 };
	struct endpoint local;
	int r = peer_open(peer_opts, node, vm->domain, &peer, err);

	if (r < 0)
		return r;
	if (peer.info.state != VIRT_PAUSED_USER || peer.info.meta.state != RUN_META_HELD)
		return error_fail(err, EAGAIN, "%s: now %s on %s", vm->domain,
				  virt_state_name(peer.info.state), node);
	r = check_replicated(vm, peer.dom, node, err);
	if (r < 0)
		return r;
	r = vm_endpoint(vm->opts, vm->opts->node, &local, err);
	if (r < 0)
		return r;

	log_info("%s: held on %s; migrating it to this node", vm->domain, node);
	r = vm_migrate_held(peer.dom, &local, vm->opts->deadline, err);
	return error_wrap(err, r, "%s: cannot migrate the held guest from %s", vm->domain, node);
}

/* Returns 1 if the guest was fetched, 0 if NODE does not have it, -EAGAIN to retry, or -errno. */
static int locate_once(const struct vm_ctx *vm, const struct vm_opts *peer_opts, const char *node,
		       struct remote_checkpoint *remote, struct ferry_error *err)
{
	struct ferry_deadline deadline = peer_opts->deadline;
	struct virt_info info;
	int r;

	if (peer_opts->address_attribute || peer_opts->network_suffix)
		deadline = deadline_min(deadline, MIGRATION_NETWORK_TIMEOUT_MS);
	/* No error of the query may pass for an answer, so each becomes -EAGAIN. */
	if (peer_query(peer_opts, node, vm->domain, deadline, &info, remote, err) < 0)
		return -EAGAIN;

	switch (info.state) {
	case VIRT_OFF:
		return 0;
	case VIRT_PAUSED_USER:
		/* Do not fetch a domain with another name: it may be another guest. */
		if (info.meta.state == RUN_META_HELD && strcmp(info.name, vm->domain) == 0) {
			r = fetch_held(vm, peer_opts, node, err);
			return r < 0 ? r : 1;
		}
		if (info.meta.state == RUN_META_RESERVED)
			return 0; /* never ran: no memory worth keeping */
		break;
	case VIRT_PAUSED_MIGRATING:
		return error_fail(err, EAGAIN, "%s: migrating to or from %s", vm->domain, node);
	case VIRT_PAUSED_JOB:
		if (info.meta.state == RUN_META_HELD)
			return error_fail(err, EAGAIN, "%s: being saved on %s", vm->domain, node);
		break;
	default:
		break;
	}
	return error_fail(err, EBUSY, "%s: already %s on %s; stop it there first", info.name,
			  virt_state_name(info.state), node);
}

/*
 * A failed migration network must not prevent a start, so fall back to querying the peer by its
 * node name. Guest memory still travels only over the migration network.
 */
static int locate_with_fallback(struct vm_ctx *vm, const char *node,
				struct remote_checkpoint *remote, struct ferry_error *err)
{
	struct vm_opts by_name = *vm->opts;
	int r = locate_once(vm, vm->opts, node, remote, err);

	if (r == -EAGAIN && (vm->opts->address_attribute || vm->opts->network_suffix)) {
		log_info("%s: %s; querying %s by its node name", vm->domain, err->text, node);
		error_clear(err);
		by_name.address_attribute = by_name.network_suffix = NULL;
		r = locate_once(vm, &by_name, node, remote, err);
	}
	return r;
}

/* Like locate_once(), but retries until the deadline. */
static int locate_on_node(struct vm_ctx *vm, const char *node, struct remote_checkpoint *remote,
			  struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	trace_event("locate", "%s on %s", vm->domain, node);
	r = locate_with_fallback(vm, node, remote, &cause);
	if (r == -EAGAIN)
		log_info("%s: waiting for an answer from %s: %s", vm->domain, node, cause.text);
	while (r == -EAGAIN && deadline_retry(vm->opts->deadline, RETRY_MS)) {
		error_clear(&cause);
		r = locate_with_fallback(vm, node, remote, &cause);
	}
	if (r < 0)
		error_fail(err, -r, "%s", cause.text);
	if (r == -EAGAIN)
		error_context(err,
			      "%s: not started, its state on online node %s is unknown; repair "
			      "libvirtd there, or fence the node",
			      vm->domain, node);
	return r;
}

int vm_locate(struct vm_ctx *vm, bool *ret_fetched, struct remote_checkpoint *remote,
	      struct ferry_error *err)
{
	struct cluster_membership members;
	int r = cluster_get_membership(vm->opts->deadline, &members, err);

	*ret_fetched = false;
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < vm->conf.nhosts; i++) {
		char buf[NAME_SIZE];
		const char *node =
			cluster_node_of_host(&members, vm->conf.hosts[i], vm->opts->deadline, buf);

		if (strcmp(node, vm->opts->node) == 0 || !cluster_has_node(&members, node))
			continue;
		r = locate_on_node(vm, node, remote, err);
		if (r < 0)
			return r;
		if (r > 0) {
			*ret_fetched = true;
			break;
		}
	}
	return 0;
}
