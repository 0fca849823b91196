/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/owner/shared.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/cluster/quorum.h"
#include "lib/owner/cib.h"
#include "lib/owner/reconcile.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define KNOWN_MS \
	20000 /* until every node has the stamp; one that is about to leave the cluster does not \
		 answer */
#define ANSWER_MS 5000 /* for one node's answer: it may have left meanwhile */
#define RETRY_MS 200

struct file_reply {
	bool there, writable;
	struct owner_record owner;
};

/* NFS reports ESTALE for a file that was replaced. Callers would take that for another node's
 * claim. */
static int not_stale(int r)
{
	return r == -ESTALE ? -EIO : r;
}

/* These two functions run in a child, because a file server's directory may hang. */
static int file_read(void *arg, void *reply, struct ferry_error *err)
{
	const struct owner_shared *p = arg;
	struct file_reply *rep = reply;
	ferry_autofree char *text = NULL;
	char dir[sizeof p->file];
	size_t len;
	int r = not_stale(io_read_file(p->file, OWNER_SLOT, &text, &len));

	snprintf(dir, sizeof dir, "%.*s/", (int)(strrchr(p->file, '/') - p->file), p->file);
	rep->writable = access(dir, W_OK | X_OK) == 0;
	if (r == -ENOENT || (r == -EACCES && !rep->writable)) /* root may not even look there */
		return 0;
	if (r == 0)
		r = owner_from_json(text, len, &rep->owner, err);
	else
		error_set(err, OCF_ERR_GENERIC, -r, "%s", strerror(-r));
	rep->there = r == 0;
	if (r < 0)
		error_context(err,
			      "%s is no stamp that can be read; if no memory of this guest is "
			      "saved, or it may be lost, remove it",
			      p->file);
	return r;
}

struct file_job {
	const char *path;
	const struct owner_record *s;
};

static int file_write(void *arg, void *reply, struct ferry_error *err)
{
	const struct file_job *j = arg;
	ferry_autofree char *text = owner_to_json(j->s);
	int r = text ? not_stale(io_replace_file(j->path, text, strlen(text), 0600)) : -ENOMEM;

	(void)reply;
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "%s: %s", j->path, strerror(-r)) : 0;
}

static int look_beside(const struct owner_shared *p, struct ferry_deadline deadline,
		       struct file_reply *ret, struct ferry_error *err)
{
	struct owner_shared copy = *p;

	memset(ret, 0, sizeof *ret);
	return p->file[0] ? bounded("reading the stamp beside the disk", file_read, &copy, ret,
				    sizeof *ret, deadline, err)
			  : 0;
}

void owner_shared_set_caching(struct owner_shared *p, bool keep)
{
	p->keep = keep;
	p->kept = false;
}

/* Read both places into P->seen, unless they are kept there. */
static int look(struct owner_shared *p, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_shared_records *s = &p->seen;
	struct file_reply file;
	int r = 0;

	if (p->kept)
		return 0;
	r = owner_cib_read(p->uuid, deadline, &s->in_cib, &s->cib, err);
	if (r == 0)
		r = look_beside(p, deadline, &file, err);
	if (r < 0)
		return r;
	s->in_file = file.there;
	s->writable = file.writable;
	s->file = file.owner;
	p->kept = p->keep;
	return 0;
}

int owner_shared_read(struct owner_shared *p, const struct run_meta *meta,
		      struct ferry_deadline deadline, bool *ret_there,
		      struct owner_record *ret_owner, char *why, size_t why_size,
		      struct ferry_error *err)
{
	const struct owner_shared_records *s = &p->seen;
	int r = look(p, deadline, err);

	if (r < 0)
		return r;
	*ret_there = owner_reconcile(s->in_cib ? &s->cib : NULL, s->in_file ? &s->file : NULL, meta,
				     p->uuid, ret_owner, why, why_size);
	return 0;
}

int owner_shared_exists(const struct owner_shared *p, struct ferry_deadline deadline,
			bool *ret_known, struct ferry_error *err)
{
	struct file_reply file = { .there = false };
	struct owner_record cib;
	bool there = false;
	int r = owner_cib_read(p->uuid, deadline, &there, &cib, err);

	if (r == 0 && !there)
		r = look_beside(p, deadline, &file, err);
	if (r == 0)
		*ret_known = there || file.there;
	return r;
}

/* The file lags behind if a claim was cut short. */
int owner_shared_sync_file(const struct owner_shared *p, const struct owner_record *owner,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct file_job job = { p->file, owner };

	return owner->beside ? bounded("writing the stamp beside the disk", file_write, &job, NULL,
				       0, deadline, err)
			     : 0;
}

static int need_quorum(bool quorate, struct ferry_error *err)
{
	return quorate ? 0
		       : error_set(err, OCF_ERR_GENERIC, ENOLINK,
				   "this partition of the cluster has no quorum, and may not know "
				   "the guest's last run");
}

int owner_shared_check_quorum(struct ferry_error *err)
{
	bool quorate = false;
	int r = quorum_query(&quorate, err);

	return r < 0 ? r : need_quorum(quorate, err);
}

static bool none_new(const struct cluster_membership *now, const struct cluster_membership *asked)
{
	unsigned int i = 0;

	while (i < now->nnodes && cluster_has_node(asked, now->nodes[i]))
		i++;
	return i == now->nnodes;
}

struct question {
	const char *node;
	const struct owner_record *s;
	struct ferry_deadline d;
};

/* A node where Pacemaker is down has no CIB to ask, and cannot start a guest either. */
static int ask_node(void *arg, void *reply, struct ferry_error *err)
{
	const struct question *q = arg;

	(void)reply;
	(void)err;
	return !cluster_controller_online(q->node, q->d) ||
			       owner_cib_node_has(q->node, q->s, deadline_min(q->d, ANSWER_MS))
		       ? 0
		       : -EAGAIN;
}

/* Ask all nodes at once. Returns a node of V that does not confirm OWNER; NULL if all have it. */
static const char *who_lacks(const struct owner_record *owner, const struct cluster_membership *v,
			     struct ferry_deadline deadline)
{
	struct bounded *asked[CLUSTER_MAX_NODES] = { NULL };
	const char *lacks = NULL;

	for (unsigned int i = 0; i < v->nnodes; i++) {
		struct question q = { v->nodes[i], owner, deadline };

		if (strcmp(q.node, owner->node) != 0 &&
		    bounded_begin(q.node, ask_node, &q, NULL, 0, &asked[i], NULL) < 0)
			lacks = q.node;
	}
	/* Pacemaker runs here, because it has just accepted OWNER. */
	if (cluster_has_node(v, owner->node) &&
	    !owner_cib_node_has(owner->node, owner, deadline_min(deadline, ANSWER_MS)))
		lacks = owner->node;
	for (unsigned int i = 0; i < v->nnodes; i++)
		if (asked[i] && bounded_end(asked[i], NULL, deadline, NULL) < 0)
			lacks = v->nodes[i];
	return lacks;
}

/* Wait until all nodes have OWNER. This node may have been cut off a moment ago without knowing it
 * yet: then nobody else has OWNER. V: the partition as it was before; on return, as it is. */
static int known_to_all(const struct owner_record *owner, struct cluster_membership *v,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_deadline until = deadline_min(deadline, KNOWN_MS);

	for (;;) {
		const char *lacks = who_lacks(owner, v, until);
		struct cluster_membership now;
		bool all;
		int r = cluster_get_membership(deadline, &now, err);

		if (r == 0)
			r = need_quorum(now.quorate, err);
		if (r < 0)
			return r;
		if (lacks && deadline_passed(until))
			return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
					 "node %s does not confirm the guest's new run", lacks);
		all = !lacks && none_new(&now, v);
		*v = now;
		if (all)
			return 0;
		if (lacks)
			deadline_sleep(until, RETRY_MS);
	}
}

/* Report whose claim was found in place of OWNER. */
static int slower(const struct owner_record *have, const struct owner_record *owner,
		  struct ferry_error *err)
{
	error_clear(err);
	if (strcmp(have->node, owner->node) ==
	    0) /* perhaps the same guest, which a caller that gets -ESTALE would end */
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "run %llu of the guest was claimed on this node by another start "
				 "of it",
				 (unsigned long long)have->epoch);
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "node %s was faster: it has claimed run %llu of the guest", have->node,
			 (unsigned long long)have->epoch);
}

int owner_shared_write(struct owner_shared *p, struct owner_record *owner,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_shared_records *was = &p->seen;
	struct owner_record have;
	bool there = false;
	int r = owner_shared_check_quorum(err);

	if (r == 0 && p->view.nnodes == 0)
		r = cluster_get_membership(deadline, &p->view, err);
	if (r == 0)
		r = look(p, deadline, err);
	p->kept = false;
	if (r < 0)
		return r;
	if (!owner_may_replace(was->in_cib ? &was->cib : NULL, owner))
		return slower(&was->cib, owner, err);
	owner->seq = was->in_cib ? was->cib.seq + 1 : 1;
	/* If root may not write beside the disk (a file server that squashes it), the stamp in the
	 * CIB says so and stands alone. */
	owner->beside = was->writable;
	r = owner_cib_replace(was->in_cib ? &was->cib : NULL, owner, deadline, err);
	if (r == -ESTALE && owner_cib_read(p->uuid, deadline, &there, &have, NULL) == 0 && there)
		r = slower(&have, owner, err);
	if (r == 0)
		r = known_to_all(owner, &p->view, deadline, err);
	if (r == 0)
		r = owner_shared_sync_file(p, owner, deadline, err);
	if (r < 0)
		return r;
	was->in_cib = true;
	was->in_file = owner->beside;
	was->cib = was->file = *owner;
	p->kept = p->keep;
	return 0;
}
