/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/peer.h"

#include <string.h>

#include "lib/vm/endpoint.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/bounded.h"

#define SAVED_S \
	5 /* for the search for saved memory: its directory may be on a file server that hangs */

struct question {
	const struct vm_opts *o;
	const char *node, *domain;
	bool saved;
};

struct answer {
	struct virt_info info;
	struct saved saved;
	bool looked;
};

void peer_close(struct peer *p)
{
	virt_dom_free(p->dom);
	virt_close(p->conn);
	memset(p, 0, sizeof *p);
}

int peer_open(const struct vm_opts *o, const char *node, const char *domain, struct peer *ret_peer,
	      struct ferry_error *e)
{
	struct peer p = { .info.run = VIRT_OFF };
	struct way way;
	int r = vm_way(o, node, &way, e);

	if (r == 0)
		r = vm_way_open(&way, &p.conn, e);
	if (r == 0)
		r = virt_lookup(p.conn, domain, &p.dom, e);
	if (r == 0 && p.dom)
		r = virt_look(p.dom, &p.info, e);
	if (r == 0 && p.info.run == VIRT_OFF && o->uuid) {
		virt_dom_free(p.dom);
		r = virt_lookup_active(p.conn, o->uuid, o->config, &p.dom, e);
		if (r == 0 && p.dom)
			r = virt_look(p.dom, &p.info, e);
	}
	*ret_peer = p;
	return r;
}

static int ask(void *arg, void *reply, struct ferry_error *e)
{
	const struct question *q = arg;
	struct answer *a = reply;
	struct saved s = a->saved;
	ferry_cleanup(peer_close) struct peer p;
	int r = peer_open(q->o, q->node, q->domain, &p, e);

	a->info = p.info;
	if (r < 0 || !q->saved || p.info.run != VIRT_OFF)
		return r;
	bounded_leave_in(SAVED_S);
	saved_look(p.conn, q->o, q->node, q->domain, &s);
	bounded_leave_in(0);
	a->saved = s;
	a->looked = true;
	return 0;
}

int peer_ask(const struct vm_opts *o, const char *node, const char *domain, struct ferry_deadline d,
	     struct virt_info *ret_info, struct saved *saved, struct ferry_error *e)
{
	struct question q = { o, node, domain, saved };
	struct answer a = { .info.run = VIRT_OFF };
	char what[NAME_SIZE + 24];
	int r;

	if (saved)
		a.saved = *saved;
	snprintf(what, sizeof what, "libvirt on %s", node);
	r = bounded(what, ask, &q, &a, sizeof a, d, e);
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
