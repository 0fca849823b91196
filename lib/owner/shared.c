/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/owner/shared.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/bounded.h"
#include "lib/owner/cib.h"
#include "lib/cluster/quorum.h"
#include "lib/util/ocf.h"
#include "lib/owner/reconcile.h"

#define KNOWN_MS \
	20000 /* until every node has the stamp; one that is about to leave the cluster does not \
		 answer */
#define ANSWER_MS 5000 /* for one node's answer: it may have left meanwhile */
#define RETRY_MS 200

struct file_reply {
	bool there, writable;
	struct stamp stamp;
};

/* NFS reports ESTALE for a file that was replaced. Callers would take that for another node's
 * claim. */
static int not_stale(int r)
{
	return r == -ESTALE ? -EIO : r;
}

/* These two functions run in a child, because a file server's directory may hang. */
static int file_read(void *arg, void *reply, struct ferry_error *e)
{
	const struct shared_place *p = arg;
	struct file_reply *rep = reply;
	ferry_autofree char *text = NULL;
	char dir[sizeof p->file];
	size_t len;
	int r = not_stale(io_read_file(p->file, STAMP_SLOT, &text, &len));

	snprintf(dir, sizeof dir, "%.*s/", (int)(strrchr(p->file, '/') - p->file), p->file);
	rep->writable = access(dir, W_OK | X_OK) == 0;
	if (r == -ENOENT || (r == -EACCES && !rep->writable)) /* root may not even look there */
		return 0;
	if (r == 0)
		r = stamp_from_json(text, len, &rep->stamp, e);
	else
		error_set(e, OCF_ERR_GENERIC, -r, "%s", strerror(-r));
	rep->there = r == 0;
	if (r < 0)
		error_context(e,
			      "%s is no stamp that can be read; if no memory of this guest is "
			      "saved, or it may be lost, remove it",
			      p->file);
	return r;
}

struct file_job {
	const char *path;
	const struct stamp *s;
};

static int file_write(void *arg, void *reply, struct ferry_error *e)
{
	const struct file_job *j = arg;
	ferry_autofree char *text = stamp_to_json(j->s);
	int r = text ? not_stale(io_replace_file(j->path, text, strlen(text), 0600)) : -ENOMEM;

	(void)reply;
	return r < 0 ? error_set(e, OCF_ERR_GENERIC, -r, "%s: %s", j->path, strerror(-r)) : 0;
}

static int look_beside(const struct shared_place *p, struct ferry_deadline d,
		       struct file_reply *ret, struct ferry_error *e)
{
	struct shared_place copy = *p;

	memset(ret, 0, sizeof *ret);
	return p->file[0] ? bounded("reading the stamp beside the disk", file_read, &copy, ret,
				    sizeof *ret, d, e)
			  : 0;
}

void shared_stamp_keep(struct shared_place *p, bool keep)
{
	p->keep = keep;
	p->kept = false;
}

/* Read both places into P->seen, unless they are kept there. */
static int look(struct shared_place *p, struct ferry_deadline d, struct ferry_error *e)
{
	struct shared_seen *s = &p->seen;
	struct file_reply file;
	int r = 0;

	if (p->kept)
		return 0;
	r = cib_stamp_read(p->uuid, d, &s->in_cib, &s->cib, e);
	if (r == 0)
		r = look_beside(p, d, &file, e);
	if (r < 0)
		return r;
	s->in_file = file.there;
	s->writable = file.writable;
	s->file = file.stamp;
	p->kept = p->keep;
	return 0;
}

int shared_stamp_read(struct shared_place *p, const struct mark *m, struct ferry_deadline d,
		      bool *ret_there, struct stamp *ret_stamp, char *why, size_t why_size,
		      struct ferry_error *e)
{
	const struct shared_seen *s = &p->seen;
	int r = look(p, d, e);

	if (r < 0)
		return r;
	*ret_there = twin_stamp_join(s->in_cib ? &s->cib : NULL, s->in_file ? &s->file : NULL, m,
				     p->uuid, ret_stamp, why, why_size);
	return 0;
}

int shared_stamp_known(const struct shared_place *p, struct ferry_deadline d, bool *ret_known,
		       struct ferry_error *e)
{
	struct file_reply file = { .there = false };
	struct stamp cib;
	bool there = false;
	int r = cib_stamp_read(p->uuid, d, &there, &cib, e);

	if (r == 0 && !there)
		r = look_beside(p, d, &file, e);
	if (r == 0)
		*ret_known = there || file.there;
	return r;
}

/* The file lags behind if a claim was cut short. */
int shared_stamp_catch_up(const struct shared_place *p, const struct stamp *s,
			  struct ferry_deadline d, struct ferry_error *e)
{
	struct file_job job = { p->file, s };

	return s->beside ? bounded("writing the stamp beside the disk", file_write, &job, NULL, 0,
				   d, e)
			 : 0;
}

static int need_quorum(bool quorate, struct ferry_error *e)
{
	return quorate ? 0
		       : error_set(e, OCF_ERR_GENERIC, ENOLINK,
				   "this partition of the cluster has no quorum, and may not know "
				   "the guest's last run");
}

int shared_stamp_quorum(struct ferry_error *e)
{
	bool quorate = false;
	int r = quorum_ask(&quorate, e);

	return r < 0 ? r : need_quorum(quorate, e);
}

static bool none_new(const struct cluster_view *now, const struct cluster_view *asked)
{
	unsigned int i = 0;

	while (i < now->nnodes && cluster_has(asked, now->nodes[i]))
		i++;
	return i == now->nnodes;
}

struct question {
	const char *node;
	const struct stamp *s;
	struct ferry_deadline d;
};

/* A node where Pacemaker is down has no CIB to ask, and cannot start a guest either. */
static int ask_node(void *arg, void *reply, struct ferry_error *e)
{
	const struct question *q = arg;

	(void)reply;
	(void)e;
	return !cluster_controls(q->node, q->d) ||
			       cib_stamp_is_on(q->node, q->s, deadline_min(q->d, ANSWER_MS))
		       ? 0
		       : -EAGAIN;
}

/* Ask all nodes at once. Returns a node of V that does not confirm S; NULL if all have it. */
static const char *who_lacks(const struct stamp *s, const struct cluster_view *v,
			     struct ferry_deadline d)
{
	struct bounded *asked[CLUSTER_MAX_NODES] = { NULL };
	const char *lacks = NULL;

	for (unsigned int i = 0; i < v->nnodes; i++) {
		struct question q = { v->nodes[i], s, d };

		if (strcmp(q.node, s->node) != 0 &&
		    bounded_begin(q.node, ask_node, &q, NULL, 0, &asked[i], NULL) < 0)
			lacks = q.node;
	}
	/* Pacemaker runs here, because it has just accepted S. */
	if (cluster_has(v, s->node) && !cib_stamp_is_on(s->node, s, deadline_min(d, ANSWER_MS)))
		lacks = s->node;
	for (unsigned int i = 0; i < v->nnodes; i++)
		if (asked[i] && bounded_end(asked[i], NULL, d, NULL) < 0)
			lacks = v->nodes[i];
	return lacks;
}

/* Wait until all nodes have S. This node may have been cut off a moment ago without knowing it yet:
 * then nobody else has S. V: the partition as it was before; on return, as it is. */
static int known_to_all(const struct stamp *s, struct cluster_view *v, struct ferry_deadline d,
			struct ferry_error *e)
{
	struct ferry_deadline until = deadline_min(d, KNOWN_MS);

	for (;;) {
		const char *lacks = who_lacks(s, v, until);
		struct cluster_view now;
		bool all;
		int r = cluster_look(d, &now, e);

		if (r == 0)
			r = need_quorum(now.quorate, e);
		if (r < 0)
			return r;
		if (lacks && deadline_passed(until))
			return error_set(e, OCF_ERR_GENERIC, ETIMEDOUT,
					 "node %s does not confirm the guest's new run", lacks);
		all = !lacks && none_new(&now, v);
		*v = now;
		if (all)
			return 0;
		if (lacks)
			deadline_sleep(until, RETRY_MS);
	}
}

/* Report whose claim was found in place of S. */
static int slower(const struct stamp *have, const struct stamp *s, struct ferry_error *e)
{
	error_clear(e);
	if (strcmp(have->node, s->node) ==
	    0) /* perhaps the same guest, which a caller that gets -ESTALE would end */
		return error_set(e, OCF_ERR_GENERIC, EBUSY,
				 "run %llu of the guest was claimed on this node by another start "
				 "of it",
				 (unsigned long long)have->epoch);
	return error_set(e, OCF_ERR_GENERIC, ESTALE,
			 "node %s was faster: it has claimed run %llu of the guest", have->node,
			 (unsigned long long)have->epoch);
}

int shared_stamp_write(struct shared_place *p, struct stamp *s, struct ferry_deadline d,
		       struct ferry_error *e)
{
	struct shared_seen *was = &p->seen;
	struct stamp have;
	bool there = false;
	int r = shared_stamp_quorum(e);

	if (r == 0 && p->view.nnodes == 0)
		r = cluster_look(d, &p->view, e);
	if (r == 0)
		r = look(p, d, e);
	p->kept = false;
	if (r < 0)
		return r;
	if (!twin_stamp_follows(was->in_cib ? &was->cib : NULL, s))
		return slower(&was->cib, s, e);
	s->seq = was->in_cib ? was->cib.seq + 1 : 1;
	/* If root may not write beside the disk (a file server that squashes it), the stamp in the
	 * CIB says so and stands alone. */
	s->beside = was->writable;
	r = cib_stamp_replace(was->in_cib ? &was->cib : NULL, s, d, e);
	if (r == -ESTALE && cib_stamp_read(p->uuid, d, &there, &have, NULL) == 0 && there)
		r = slower(&have, s, e);
	if (r == 0)
		r = known_to_all(s, &p->view, d, e);
	if (r == 0)
		r = shared_stamp_catch_up(p, s, d, e);
	if (r < 0)
		return r;
	was->in_cib = true;
	was->in_file = s->beside;
	was->cib = was->file = *s;
	p->kept = p->keep;
	return 0;
}
