/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
/* The table of which node holds which checkpoint. */
#include "lib/catalog/catalog.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ocf.h"

static struct catalog_member *member_of(struct catalog *t, uint32_t nodeid, uint32_t pid)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->members[i].nodeid == nodeid && t->members[i].pid == pid)
			return &t->members[i];
	return NULL;
}

static int joined(struct catalog *t, const struct catalog_event *ev, struct ferry_error *err)
{
	if (member_of(t, ev->nodeid, ev->pid))
		return 0;
	if (t->n == CATALOG_MEMBERS_MAX)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "more than %d members: what the others hold is not seen",
				 CATALOG_MEMBERS_MAX);
	t->members[t->n++] = (struct catalog_member){ .nodeid = ev->nodeid, .pid = ev->pid };
	return 0;
}

static void left(struct catalog *t, const struct catalog_event *ev)
{
	struct catalog_member *m = member_of(t, ev->nodeid, ev->pid);

	if (!m)
		return;
	free(m->held);
	*m = t->members[--t->n];
	t->members[t->n] = (struct catalog_member){ .held = NULL };
}

static int holds(struct catalog_member *m, const struct catalog_message *msg,
		 struct ferry_error *err)
{
	size_t n = msg->first ? 0 : m->n;
	size_t room = CATALOG_EACH_MAX - n, more = msg->n < room ? msg->n : room;
	struct catalog_entry *held = m->held;

	if (n + more > 0) {
		held = realloc(held, (n + more) * sizeof *held);
		if (!held)
			return error_set(err, OCF_ERR_GENERIC, ENOMEM,
					 "no memory for what %s holds", msg->node);
		memcpy(held + n, msg->held, more * sizeof *held);
	}
	m->held = held;
	m->n = n + more;
	memcpy(m->node, msg->node, sizeof m->node);
	memcpy(m->address, msg->address, sizeof m->address);
	m->port = msg->port;
	if (msg->first)
		m->from = msg->from;
	if (more < msg->n)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "%s holds more than %d checkpoints: the others are not seen",
				 msg->node, CATALOG_EACH_MAX);
	return 0;
}

/* Every member deletes these checkpoints; one that could not do so announces them again. */
static void forget(struct catalog *t, const struct catalog_message *msg)
{
	for (size_t i = 0; i < t->n; i++) {
		struct catalog_member *m = &t->members[i];
		size_t kept = 0;

		for (size_t k = 0; k < m->n; k++)
			if (strcmp(m->held[k].domain, msg->domain) != 0 ||
			    m->held[k].epoch > msg->epoch)
				m->held[kept++] = m->held[k];
		m->n = kept;
	}
}

int catalog_apply(struct catalog *t, const struct catalog_event *ev, struct ferry_error *err)
{
	struct catalog_member *m;

	if (ev->what == CATALOG_JOIN)
		return joined(t, ev, err);
	if (ev->what == CATALOG_LEAVE) {
		left(t, ev);
		return 0;
	}
	m = member_of(t, ev->nodeid, ev->pid);
	if (!m)
		return error_set(err, OCF_ERR_GENERIC, ENOENT,
				 "a message of process %u on node %u, which is no member", ev->pid,
				 ev->nodeid);
	if (ev->message->kind == CATALOG_ANNOUNCE)
		return holds(m, ev->message, err);
	forget(t, ev->message);
	return 0;
}

void catalog_clear(struct catalog *t)
{
	for (size_t i = 0; i < t->n; i++)
		free(t->members[i].held);
	memset(t, 0, sizeof *t);
}

bool catalog_has_address(const struct catalog *t, const char *address)
{
	for (size_t i = 0; i < t->n; i++) {
		const struct catalog_member *m = &t->members[i];

		/* A node also connects from the address that it listens on, which may be missing
		 * from the list if it has very many. */
		if (address[0] && strcmp(m->address, address) == 0)
			return true;
		for (size_t k = 0; k < m->from.n; k++)
			if (strcmp(m->from.address[k], address) == 0)
				return true;
	}
	return false;
}

static bool better(const struct catalog_entry *a, const struct catalog_entry *b)
{
	return a->epoch != b->epoch ? a->epoch > b->epoch : a->made_ms > b->made_ms;
}

size_t catalog_locate(const struct catalog *t, const char *domain, struct catalog_found *ret,
		      size_t max)
{
	size_t n = 0;

	for (size_t i = 0; i < t->n; i++) {
		for (size_t k = 0; k < t->members[i].n; k++) {
			const struct catalog_entry *h = &t->members[i].held[k];
			size_t at = n;

			if (strcmp(h->domain, domain) != 0)
				continue;
			while (at > 0 && better(h, ret[at - 1].held))
				at--;
			if (at == max)
				continue;
			if (n < max)
				n++;
			memmove(ret + at + 1, ret + at, (n - 1 - at) * sizeof *ret);
			ret[at] = (struct catalog_found){ &t->members[i], h };
		}
	}
	return n;
}
