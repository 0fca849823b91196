/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/peer.h"

#include <string.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/endpoint.h"

#define SAVED_S \
	5 /* for the search for saved memory: its directory may be on a file server that hangs */

struct question {
	const struct vm_opts *opts;
	const char *node, *domain;
	bool saved;
};

struct answer {
	struct virt_info info;
	struct remote_checkpoint saved;
	bool looked;
};

void peer_close(struct peer *p)
{
	virt_dom_free(p->dom);
	virt_close(p->conn);
	memset(p, 0, sizeof *p);
}

int peer_open(const struct vm_opts *opts, const char *node, const char *domain,
	      struct peer *ret_peer, struct ferry_error *err)
{
	struct peer p = { .info.run = VIRT_OFF };
	struct endpoint endpoint;
	int r = vm_endpoint(opts, node, &endpoint, err);

	if (r == 0)
		r = vm_endpoint_open(&endpoint, &p.conn, err);
	if (r == 0)
		r = virt_lookup(p.conn, domain, &p.dom, err);
	if (r == 0 && p.dom)
		r = virt_get_info(p.dom, &p.info, err);
	if (r == 0 && p.info.run == VIRT_OFF && opts->uuid) {
		virt_dom_free(p.dom);
		r = virt_lookup_active(p.conn, opts->uuid, opts->config, &p.dom, err);
		if (r == 0 && p.dom)
			r = virt_get_info(p.dom, &p.info, err);
	}
	*ret_peer = p;
	return r;
}

static int ask(void *arg, void *reply, struct ferry_error *err)
{
	const struct question *q = arg;
	struct answer *a = reply;
	struct remote_checkpoint remote = a->saved;
	ferry_cleanup(peer_close) struct peer p;
	int r = peer_open(q->opts, q->node, q->domain, &p, err);

	a->info = p.info;
	if (r < 0 || !q->saved || p.info.run != VIRT_OFF)
		return r;
	bounded_exit_after(SAVED_S);
	remote_checkpoint_scan(p.conn, q->opts, q->node, q->domain, &remote);
	bounded_exit_after(0);
	a->saved = remote;
	a->looked = true;
	return 0;
}

int peer_query(const struct vm_opts *opts, const char *node, const char *domain,
	       struct ferry_deadline deadline, struct virt_info *ret_info,
	       struct remote_checkpoint *saved, struct ferry_error *err)
{
	struct question q = { opts, node, domain, saved };
	struct answer a = { .info.run = VIRT_OFF };
	char what[NAME_SIZE + 24];
	int r;

	if (saved)
		a.saved = *saved;
	snprintf(what, sizeof what, "libvirt on %s", node);
	r = bounded(what, ask, &q, &a, sizeof a, deadline, err);
	if (r < 0)
		return r;
	*ret_info = a.info;
	if (saved && a.looked)
		*saved = a.saved;
	else if (saved && a.info.run == VIRT_OFF)
		log_warning("whether memory of %s was saved on %s is not known: its directory "
			    "there does not answer",
			    domain, node);
	return 0;
}
