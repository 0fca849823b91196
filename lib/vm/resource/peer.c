/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Querying libvirt on another node. */
#include "lib/vm/resource/peer.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/resource/endpoint.h"

/*
 * A scan for checkpoints gets a quarter of the remaining time, within these limits, because the
 * directory may be on a file server that hangs.
 */
#define SCAN_MIN_S 5
#define SCAN_MAX_S 20

struct query {
	const struct vm_opts *opts;
	const char *node, *domain;
	bool scan;
	unsigned int scan_s;
};

struct query_result {
	struct virt_info info;
	struct remote_checkpoint remote;
	bool scanned;
};

void peer_close(struct peer *peer)
{
	virt_dom_free(peer->dom);
	virt_close(peer->conn);
	memset(peer, 0, sizeof *peer);
}

static int get_info(struct peer *peer, struct ferry_error *err)
{
	return peer->dom ? virt_get_info(peer->dom, &peer->info, err) : 0;
}

int peer_open(const struct vm_opts *opts, const char *node, const char *domain,
	      struct peer *ret_peer, struct ferry_error *err)
{
	struct endpoint endpoint;
	int r;

	*ret_peer = (struct peer){ .info.state = VIRT_OFF };
	r = vm_endpoint(opts, node, &endpoint, err);
	if (r < 0)
		return r;
	r = vm_endpoint_open(&endpoint, &ret_peer->conn, err);
	if (r < 0)
		return r;
	r = virt_lookup(ret_peer->conn, domain, &ret_peer->dom, err);
	if (r < 0)
		return r;
	r = get_info(ret_peer, err);
	if (r < 0 || ret_peer->info.state != VIRT_OFF || !opts->uuid)
		return r;

	/* The guest may be active under another name. */
	virt_dom_free(take_ptr(ret_peer->dom));
	r = virt_lookup_active(ret_peer->conn, opts->uuid, opts->config, &ret_peer->dom, err);
	if (r < 0)
		return r;
	return get_info(ret_peer, err);
}

static bool has_no_memory(const struct virt_info *info)
{
	return info->state == VIRT_OFF || info->meta.state == RUN_META_RESERVED;
}

static int query_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct query *query = arg;
	struct query_result *result = reply;
	struct remote_checkpoint remote = result->remote;
	ferry_cleanup(peer_close) struct peer peer = { 0 };
	int r = peer_open(query->opts, query->node, query->domain, &peer, err);

	result->info = peer.info;
	if (r < 0 || !query->scan || !has_no_memory(&peer.info))
		return r;

	/* If the scan hangs, the child exits, and the parent still gets the guest's state. */
	bounded_exit_after(query->scan_s);
	remote_checkpoint_scan(peer.conn, query->opts, query->node, query->domain, &remote);
	bounded_exit_after(0);
	result->remote = remote;
	result->scanned = true;
	return 0;
}

int peer_query(const struct vm_opts *opts, const char *node, const char *domain,
	       struct ferry_deadline deadline, struct virt_info *ret_info,
	       struct remote_checkpoint *remote, struct ferry_error *err)
{
	const int64_t scan_s = CLAMP((deadline.at - now_ms()) / 4000, SCAN_MIN_S, SCAN_MAX_S);
	struct query query = { opts, node, domain, remote != NULL, (unsigned int)scan_s };
	struct query_result result = { .info.state = VIRT_OFF };
	g_autofree char *label = g_strdup_printf("libvirt on %s", node);
	int r;

	if (remote)
		result.remote = *remote;
	r = bounded(label, query_in_child, &query, &result, sizeof result, deadline, err);
	if (r < 0)
		return r;

	*ret_info = result.info;
	if (remote && result.scanned) {
		*remote = result.remote;
	} else if (remote && has_no_memory(&result.info)) {
		log_warning("%s: cannot search %s for checkpoints: directory access timed out",
			    domain, node);
		remote->unsearched = ~0U;
		snprintf(remote->unsearched_node, sizeof remote->unsearched_node, "%s", node);
	}
	return 0;
}

int peer_check_leftover(const struct vm_ctx *vm, const char *node, const struct virt_info *theirs,
			struct ferry_error *err)
{
	if (strcmp(theirs->uuid, vm->info.uuid) != 0)
		return error_fail(err, EBUSY,
				  "%s: %s has another domain of that name, with the UUID %s; stop "
				  "and rename that",
				  vm->domain, node, theirs->uuid);
	if (theirs->meta.epoch > vm->info.meta.epoch)
		return error_fail(err, EBUSY,
				  "%s: the instance on %s has a later epoch than this one; end one "
				  "of them with: virsh destroy '%s'",
				  vm->domain, node, vm->domain);
	return 0;
}
