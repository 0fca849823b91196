/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of catalog messages. They come from cluster nodes, but are not trusted. */
/* Pure: no I/O, no clock. */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/catalog/catalog.h"
#include "lib/util/cleanup.h"
#include "lib/util/json_fields.h"

static bool address_valid(const char *text)
{
	return !*text || address_kind(text) != ADDRESS_BAD;
}

static bool directory_valid(const char *text)
{
	return text[0] == '/' && store_name_valid(text);
}

static const struct json_field entry_fields[] = {
	{ "domain", JSON_MEMBER(catalog_entry, domain), .valid = domain_name_valid },
	{ "id", JSON_MEMBER(catalog_entry, id), .valid = nonce_valid },
	{ "uuid", JSON_MEMBER(catalog_entry, uuid), .valid = uuid_valid, .sparse = true },
	{ "epoch", JSON_MEMBER(catalog_entry, epoch) },
	{ "made_ms", JSON_MEMBER(catalog_entry, made_ms) },
	{ "bytes", JSON_MEMBER(catalog_entry, bytes) },
	{ "store", JSON_MEMBER(catalog_entry, store), .valid = directory_valid },
	{ 0 },
};

static const struct json_field announce_fields[] = {
	{ "node", JSON_MEMBER(catalog_message, node), .valid = name_valid },
	{ "address", JSON_MEMBER(catalog_message, address), .valid = address_valid },
	{ "port", JSON_MEMBER(catalog_message, port), .max = UINT16_MAX },
	{ "partial", JSON_MEMBER(catalog_message, partial), .sparse = true, .lenient = true },
	{ "first", JSON_MEMBER(catalog_message, first) },
	{ 0 },
};

static const struct json_field expire_fields[] = {
	{ "domain", JSON_MEMBER(catalog_message, domain), .valid = domain_name_valid },
	{ "uuid", JSON_MEMBER(catalog_message, uuid), .valid = uuid_valid, .sparse = true },
	{ "epoch", JSON_MEMBER(catalog_message, epoch) },
	{ 0 },
};

void catalog_entry_to_json(const struct catalog_entry *entry, struct json_object *obj)
{
	json_add_fields(obj, entry_fields, entry);
}

static void add_announce(struct json_object *obj, const struct catalog_message *msg)
{
	struct json_object *list;

	json_add_string(obj, "kind", "holds");
	json_add_fields(obj, announce_fields, msg);
	list = json_add_array(obj, "held");
	for (size_t i = 0; i < msg->n; i++)
		catalog_entry_to_json(&msg->entries[i], json_append_object(list));
	if (msg->sources.n == 0)
		return;
	list = json_add_array(obj, "from");
	for (size_t i = 0; i < msg->sources.n; i++)
		json_append(list, json_object_new_string(msg->sources.address[i]));
}

int catalog_to_json(const struct catalog_message *msg, char **ret_text, struct ferry_error *err)
{
	struct json_object *obj = json_object_new_object();
	ferry_autofree char *text = NULL;
	struct catalog_message parsed;
	int r;

	if (msg->kind == CATALOG_ANNOUNCE) {
		add_announce(obj, msg);
	} else {
		json_add_string(obj, "kind", "forget");
		json_add_fields(obj, expire_fields, msg);
	}
	text = json_write_line(obj);

	/* Never send a message that the other members would reject. */
	r = catalog_from_json(text, strlen(text), &parsed, err);
	if (r < 0)
		return r;
	*ret_text = take_ptr(text);
	return 0;
}

int catalog_entry_from_json(struct json_object *obj, struct catalog_entry *entry,
			    struct ferry_error *err)
{
	if (!json_object_is_type(obj, json_type_object))
		return error_fail(err, EINVAL, "element of \"held\" is not an object");
	return json_read_fields(obj, entry_fields, entry, err);
}

static int parse_sources(struct json_object *obj, struct catalog_sources *sources,
			 struct ferry_error *err)
{
	struct json_object *list;

	if (!json_object_object_get_ex(obj, "from", &list))
		return 0;
	if (!json_object_is_type(list, json_type_array))
		return error_fail(err, EINVAL, "member \"from\" is not an array");
	/* A newer version may list more addresses. The rest of its message is still useful. */
	sources->n = MIN(json_object_array_length(list), CATALOG_SOURCES_MAX);
	for (size_t i = 0; i < sources->n; i++) {
		struct json_object *item = json_object_array_get_idx(list, i);
		const char *text = json_object_is_type(item, json_type_string)
					   ? json_object_get_string(item)
					   : "";
		enum address_kind kind = address_kind(text);

		if ((kind != ADDRESS_IPV4 && kind != ADDRESS_IPV6) ||
		    strlen(text) != (size_t)json_object_get_string_len(item) ||
		    strlen(text) >= sizeof sources->address[i])
			return error_fail(err, EINVAL, "invalid address in member \"from\"");
		strcpy(sources->address[i], text);
	}
	return 0;
}

static int parse_announce(struct json_object *obj, struct catalog_message *msg,
			  struct ferry_error *err)
{
	struct json_object *list = json_object_object_get(obj, "held");
	int r = json_read_fields(obj, announce_fields, msg, err);

	if (r < 0)
		return r;
	r = parse_sources(obj, &msg->sources, err);
	if (r < 0)
		return r;
	if (!json_object_is_type(list, json_type_array) ||
	    json_object_array_length(list) > CATALOG_MESSAGE_ENTRIES)
		return error_fail(err, EINVAL, "member \"held\" is missing or invalid");
	msg->n = json_object_array_length(list);
	for (size_t i = 0; i < msg->n; i++) {
		r = catalog_entry_from_json(json_object_array_get_idx(list, i), &msg->entries[i],
					    err);
		if (r < 0)
			return r;
	}
	return 0;
}

int catalog_expiry_from_json(struct json_object *obj, struct catalog_message *msg,
			     struct ferry_error *err)
{
	msg->kind = CATALOG_EXPIRE;
	return json_read_fields(obj, expire_fields, msg, err);
}

int catalog_from_json(const char *text, size_t len, struct catalog_message *ret_msg,
		      struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	struct catalog_message msg;
	char kind[16] = "";
	int r;

	if (len > CATALOG_TEXT_MAX)
		return error_fail(err, EINVAL, "message exceeds %d bytes", CATALOG_TEXT_MAX);
	obj = json_read_object(text, len, err);
	if (!obj)
		return -EINVAL;
	memset(&msg, 0, sizeof msg);
	r = json_read_string(obj, "kind", NULL, kind, sizeof kind, err);
	if (r < 0)
		return r;
	if (strcmp(kind, "holds") == 0) {
		msg.kind = CATALOG_ANNOUNCE;
		r = parse_announce(obj, &msg, err);
	} else if (strcmp(kind, "forget") == 0) {
		r = catalog_expiry_from_json(obj, &msg, err);
	} else {
		r = error_fail(err, ENOTSUP, "unknown message kind \"%s\"", kind);
	}
	if (r < 0)
		return r;
	*ret_msg = msg;
	return 0;
}
