/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The catalog: which node has which checkpoint. */
/* Pure: no I/O, no clock. */
#include "lib/catalog/catalog.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/for_each.h"

static struct catalog_member *find_member(struct catalog *catalog, uint32_t nodeid, uint32_t pid)
{
	for (size_t i = 0; i < catalog->n; i++)
		if (catalog->members[i].nodeid == nodeid && catalog->members[i].pid == pid)
			return &catalog->members[i];
	return NULL;
}

static int add_member(struct catalog *catalog, const struct catalog_event *event,
		      struct ferry_error *err)
{
	if (find_member(catalog, event->nodeid, event->pid))
		return 0;
	if (catalog->n == CATALOG_MEMBERS_MAX)
		return error_fail(err, ENOSPC, "catalog: more than %d members; ignoring the rest",
				  CATALOG_MEMBERS_MAX);
	catalog->members[catalog->n++] =
		(struct catalog_member){ .nodeid = event->nodeid, .pid = event->pid };
	return 0;
}

static void remove_member(struct catalog *catalog, const struct catalog_event *event)
{
	struct catalog_member *member = find_member(catalog, event->nodeid, event->pid);

	if (!member)
		return;
	free(member->entries);
	*member = catalog->members[--catalog->n];
	catalog->members[catalog->n] = (struct catalog_member){ .entries = NULL };
}

void catalog_fill_announce(struct catalog_message *msg, const struct catalog_entry *entries,
			   size_t n, size_t offset)
{
	msg->first = offset == 0;
	msg->n = MIN(n - offset, CATALOG_MESSAGE_ENTRIES);
	for (size_t i = 0; i < msg->n; i++)
		msg->entries[i] = entries[offset + i];
	msg->partial |= offset + msg->n < n;
}

static int apply_announce(struct catalog_member *member, const struct catalog_message *msg,
			  struct ferry_error *err)
{
	size_t n = msg->first ? 0 : member->n;
	size_t added = MIN(msg->n, CATALOG_MEMBER_ENTRIES - n);
	struct catalog_entry *entries = member->entries;

	if (n + added > 0) {
		entries = realloc(entries, (n + added) * sizeof *entries);
		if (!entries)
			return error_fail(err, ENOMEM, "cannot allocate catalog entries for %s",
					  msg->node);
		memcpy(entries + n, msg->entries, added * sizeof *entries);
	}
	member->entries = entries;
	member->n = n + added;
	memcpy(member->node, msg->node, sizeof member->node);
	memcpy(member->address, msg->address, sizeof member->address);
	member->port = msg->port;
	member->partial = msg->partial;
	if (msg->first)
		member->sources = msg->sources;
	if (added < msg->n)
		return error_fail(err, ENOSPC,
				  "catalog: %s has more than %d checkpoints; ignoring the rest",
				  msg->node, CATALOG_MEMBER_ENTRIES);
	return 0;
}

/* Every member deletes these checkpoints. One that fails to will announce them again. */
static void apply_expire(struct catalog *catalog, const struct catalog_message *msg)
{
	array_for_each (member, catalog->members, catalog->n) {
		size_t kept = 0;

		for (size_t k = 0; k < member->n; k++)
			if (strcmp(member->entries[k].domain, msg->domain) != 0 ||
			    (msg->uuid[0] && strcmp(member->entries[k].uuid, msg->uuid) != 0) ||
			    member->entries[k].epoch > msg->epoch)
				member->entries[kept++] = member->entries[k];
		member->n = kept;
	}
}

int catalog_apply(struct catalog *catalog, const struct catalog_event *event,
		  struct ferry_error *err)
{
	struct catalog_member *member;

	if (event->type == CATALOG_JOIN)
		return add_member(catalog, event, err);
	if (event->type == CATALOG_LEAVE) {
		remove_member(catalog, event);
		return 0;
	}
	member = find_member(catalog, event->nodeid, event->pid);
	if (!member)
		return error_fail(err, ENOENT,
				  "catalog: message from non-member (pid %u on node %u)",
				  event->pid, event->nodeid);
	if (event->message->kind == CATALOG_ANNOUNCE)
		return apply_announce(member, event->message, err);
	apply_expire(catalog, event->message);
	return 0;
}

void catalog_clear(struct catalog *catalog)
{
	for (size_t i = 0; i < catalog->n; i++)
		free(catalog->members[i].entries);
	memset(catalog, 0, sizeof *catalog);
}

bool catalog_has_address(const struct catalog *catalog, const char *address)
{
	array_for_each (member, catalog->members, catalog->n) {
		/* The listen address is a source too, and may not have fit into the list. */
		if (address[0] && strcmp(member->address, address) == 0)
			return true;
		for (size_t k = 0; k < member->sources.n; k++)
			if (strcmp(member->sources.address[k], address) == 0)
				return true;
	}
	return false;
}

static bool is_newer(const struct catalog_entry *a, const struct catalog_entry *b)
{
	return a->epoch != b->epoch ? a->epoch > b->epoch : a->made_ms > b->made_ms;
}

size_t catalog_locate(const struct catalog *catalog, const char *domain, struct catalog_match *ret,
		      size_t max)
{
	size_t n = 0;

	for (size_t i = 0; i < catalog->n; i++) {
		array_for_each (entry, catalog->members[i].entries, catalog->members[i].n) {
			size_t pos = n;

			if (strcmp(entry->domain, domain) != 0)
				continue;
			while (pos > 0 && is_newer(entry, ret[pos - 1].entry))
				pos--;
			if (pos == max)
				continue;
			if (n < max)
				n++;
			memmove(ret + pos + 1, ret + pos, (n - 1 - pos) * sizeof *ret);
			ret[pos] = (struct catalog_match){ &catalog->members[i], entry };
		}
	}
	return n;
}
