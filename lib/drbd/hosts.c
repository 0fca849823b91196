/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Edits of a DRBD resource's hosts and volumes. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/hosts.h"

#include <stdlib.h>
#include <string.h>

#include "lib/drbd/sections.h"
#include "lib/util/for_each.h"

/* An edit moves the text, so every span is looked up anew after one. */
static struct drbd_span get_resource(const GString *text, const char *resource)
{
	struct drbd_section section;

	if (!drbd_section_find(text->str, resource, &section))
		return (struct drbd_span){ text->str, text->str };
	return (struct drbd_span){ section.body, section.text.end };
}

/* Find the subsection KEY in BODY. Unless NAME is NULL, it must have that name. */
static bool find_block(struct drbd_span body, const char *key, const char *name,
		       struct drbd_statement *ret)
{
	while (drbd_statement_next(&body, ret))
		if (ret->body.begin && drbd_span_is(ret->key, key) &&
		    (!name || drbd_span_is(ret->value, name)))
			return true;
	return false;
}

static bool find_option(struct drbd_span body, const char *key, struct drbd_statement *ret)
{
	while (drbd_statement_next(&body, ret))
		if (!ret->body.begin && drbd_span_is(ret->key, key))
			return true;
	return false;
}

static void splice_text(GString *text, const char *begin, const char *end, const char *with)
{
	const gssize offset = begin - text->str;

	g_string_erase(text, offset, end - begin);
	g_string_insert(text, offset, with);
}

/* Set an option in BODY, a part of TEXT. */
static void set_option(GString *text, struct drbd_span body, const char *key, const char *value)
{
	g_autofree char *option = g_strdup_printf(" %s %s;", key, value);
	struct drbd_statement old;

	if (find_option(body, key, &old))
		splice_text(text, old.text.begin, old.text.end, option + 1);
	else
		splice_text(text, body.begin, body.begin, option);
}

static bool set_volume_option(GString *text, const char *resource, const char *host, int volume,
			      const char *key, const char *value)
{
	g_autofree char *number = g_strdup_printf("%d", volume);
	g_autofree char *block = g_strdup_printf("\n\t\tvolume %d { %s %s; }", volume, key, value);
	struct drbd_statement on, found;

	if (!find_block(get_resource(text, resource), "on", host, &on))
		return false;
	if (find_block(on.body, "volume", number, &found))
		set_option(text, found.body, key, value);
	else if (find_block(get_resource(text, resource), "volume", number, &found))
		splice_text(text, on.body.begin, on.body.begin, block);
	else /* A single volume need not have a section. */
		set_option(text, on.body, key, value);
	return true;
}

bool drbd_hosts_set_disk(GString *text, const char *resource, const char *host, int volume,
			 const char *disk)
{
	if (g_str_equal(disk, "none"))
		return set_volume_option(text, resource, host, volume, "disk", disk);
	return set_volume_option(text, resource, host, volume, "meta-disk", "internal") &&
	       set_volume_option(text, resource, host, volume, "disk", disk);
}

/* Returns a copy of the section ON for another host, or NULL. The caller frees it. */
static GString *copy_host(const struct drbd_statement *on, const char *host, const char *address)
{
	g_autofree char *endpoint = NULL;
	struct drbd_statement old;
	const char *colon;
	GString *copy;

	if (!find_option(on->body, "address", &old))
		return NULL;
	colon = g_strrstr_len(old.text.begin, old.text.end - old.text.begin, ":");
	if (!colon)
		return NULL;
	endpoint = g_strdup_printf(strchr(address, ':') ? "ipv6 [%s]" : "%s", address);
	copy = g_string_new(NULL);
	g_string_printf(copy, "on %s {%.*saddress %s%.*s", host,
			(int)(old.text.begin - on->body.begin), on->body.begin, endpoint,
			(int)(on->text.end - colon), colon);
	return copy;
}

/* List all hosts in the resource's connection-mesh. Two hosts need none. */
static void update_mesh(GString *text, const char *resource)
{
	g_autoptr(GString) hosts = g_string_new(NULL);
	struct drbd_span rest = get_resource(text, resource);
	struct drbd_statement found;
	unsigned int count = 0;

	for (; find_block(rest, "on", NULL, &found); rest.begin = found.text.end)
		g_string_append_printf(hosts, "%s%.*s", count++ ? " " : "",
				       (int)(found.value.end - found.value.begin),
				       found.value.begin);
	if (find_block(get_resource(text, resource), "connection-mesh", NULL, &found)) {
		set_option(text, found.body, "hosts", hosts->str);
	} else if (count > 2) {
		g_autofree char *mesh =
			g_strdup_printf("\n\tconnection-mesh {\n\t\thosts %s;\n\t}", hosts->str);

		splice_text(text, rest.begin, rest.begin, mesh);
	}
}

/* Explicit connections may have addresses and paths that only the administrator can choose. */
static bool find_meshed_host(const GString *text, const char *resource, const char *host,
			     struct drbd_statement *ret_on)
{
	const struct drbd_span body = get_resource(text, resource);

	return !find_block(body, "connection", NULL, ret_on) &&
	       find_block(body, "on", host, ret_on);
}

bool drbd_hosts_replace(GString *text, const char *resource, const char *old, const char *host,
			const char *address)
{
	g_autoptr(GString) copy = NULL;
	struct drbd_statement on;

	if (find_meshed_host(text, resource, old, &on))
		copy = copy_host(&on, host, address);
	if (!copy)
		return false;
	splice_text(text, on.text.begin, on.text.end, copy->str);
	update_mesh(text, resource);
	return true;
}

bool drbd_hosts_add(GString *text, const char *resource, const char *model, const char *host,
		    const char *address)
{
	struct drbd_span rest = get_resource(text, resource);
	g_autoptr(GString) copy = NULL;
	struct drbd_statement on, id;
	unsigned long highest = 0;
	char number[24];

	if (find_meshed_host(text, resource, model, &on))
		copy = copy_host(&on, host, address);
	if (!copy)
		return false;
	for (; find_block(rest, "on", NULL, &on); rest.begin = on.text.end) {
		if (!find_option(on.body, "node-id", &id))
			return false;
		highest = MAX(highest, strtoul(id.value.begin, NULL, 10));
	}
	g_snprintf(number, sizeof number, "%lu", highest + 1);
	set_option(copy, (struct drbd_span){ strchr(copy->str, '{') + 1, copy->str + copy->len },
		   "node-id", number);
	g_string_prepend(copy, "\n\t");
	splice_text(text, rest.begin, rest.begin, copy->str);
	update_mesh(text, resource);
	return true;
}

bool drbd_hosts_has_id(const GString *text, const char *resource, const char *host)
{
	struct drbd_statement on, id;

	return find_block(get_resource(text, resource), "on", host, &on) &&
	       find_option(on.body, "node-id", &id);
}

/* Volumes */

/* A volume can be described in scope 0, the resource, and in each further one, which is a host. */
static bool get_scope(const GString *text, const char *resource, unsigned int index,
		      struct drbd_span *ret_body)
{
	struct drbd_span rest = *ret_body = get_resource(text, resource);
	struct drbd_statement found;

	while (index > 0 && drbd_statement_next(&rest, &found))
		if (found.body.begin &&
		    (drbd_span_is(found.key, "on") || drbd_span_is(found.key, "floating"))) {
			*ret_body = found.body;
			index--;
		}
	return index == 0;
}

static void delete_statement(GString *text, struct drbd_span span)
{
	while (span.begin[-1] == ' ' || span.begin[-1] == '\t')
		span.begin--;
	if (span.begin[-1] == '\n' && *span.end == '\n')
		span.end++;
	splice_text(text, span.begin, span.end, "");
}

static void make_volume_explicit(GString *text, const char *resource)
{
	static const char *const keys[] = { "device", "disk", "meta-disk", "flexible-meta-disk" };
	struct drbd_statement found;
	struct drbd_span body;

	for (unsigned int i = 0; get_scope(text, resource, i, &body); i++) {
		g_autoptr(GString) block = g_string_new(NULL);

		array_for_each (key, keys, G_N_ELEMENTS(keys)) {
			if (!find_option(body, *key, &found))
				continue;
			g_string_append_printf(block, " %.*s",
					       (int)(found.text.end - found.text.begin),
					       found.text.begin);
			delete_statement(text, found.text);
			get_scope(text, resource, i, &body);
		}
		if (block->len == 0)
			continue;
		g_string_prepend(block, i ? "\n\t\tvolume 0 {" : "\n\tvolume 0 {");
		g_string_append(block, " }");
		splice_text(text, body.begin, body.begin, block->str);
	}
}

void drbd_volumes_add(GString *text, const char *resource, int volume, unsigned int minor,
		      const char *disk)
{
	g_autofree char *block =
		g_strdup_printf("\n\tvolume %d {\n\t\tdevice /dev/drbd%u;\n\t\tdisk "
				"%s;\n\t\tmeta-disk internal;\n\t\tdisk { }\n\t}",
				volume, minor, disk);
	struct drbd_statement last;
	struct drbd_span rest;

	make_volume_explicit(text, resource);
	rest = get_resource(text, resource);
	while (find_block(rest, "volume", NULL, &last))
		rest.begin = last.text.end;
	splice_text(text, rest.begin, rest.begin, block);
}

void drbd_volumes_set_option(GString *text, const char *resource, int volume, const char *key,
			     const char *value)
{
	g_autofree char *number = g_strdup_printf("%d", volume);
	g_autofree char *block = g_strdup_printf(" disk { %s %s; }", key, value);
	struct drbd_statement found, disk;
	struct drbd_span body;

	make_volume_explicit(text, resource);
	for (unsigned int i = 0; get_scope(text, resource, i, &body); i++) {
		if (!find_block(body, "volume", number, &found) ||
		    (find_option(found.body, "disk", &disk) && drbd_span_is(disk.value, "none")))
			continue;
		if (find_block(found.body, "disk", NULL, &disk))
			set_option(text, disk.body, key, value);
		else
			splice_text(text, found.body.begin, found.body.begin, block);
	}
}

void drbd_volumes_set_size(GString *text, const char *resource, int volume, uint64_t bytes)
{
	g_autofree char *size = g_strdup_printf("%" G_GUINT64_FORMAT "s", bytes / 512);

	drbd_volumes_set_option(text, resource, volume, "size", size);
}

void drbd_volumes_remove(GString *text, const char *resource, int volume)
{
	g_autofree char *number = g_strdup_printf("%d", volume);
	struct drbd_statement found;
	struct drbd_span body;

	for (unsigned int i = 0; get_scope(text, resource, i, &body); i++)
		if (find_block(body, "volume", number, &found))
			delete_statement(text, found.text);
}
