/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of catalog messages. They come from cluster nodes, but are not trusted. */
/* Pure: no I/O, no clock. */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/catalog/catalog.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

static bool kind_valid(const char *text)
{
	return strlen(text) < 16;
}

static bool address_valid(const char *text)
{
	return !*text || address_kind(text) != ADDRESS_BAD;
}

static bool directory_valid(const char *text)
{
	return text[0] == '/' && store_name_valid(text);
}

static struct json_object *entry_to_json(const struct catalog_entry *entry)
{
	struct json_object *obj = json_object_new_object();

	if (obj && json_add_string(obj, "domain", entry->domain) &&
	    json_add_string(obj, "id", entry->id) &&
	    (!entry->uuid[0] || json_add_string(obj, "uuid", entry->uuid)) &&
	    json_add(obj, "epoch", json_object_new_uint64(entry->epoch)) &&
	    json_add(obj, "made_ms", json_object_new_int64(entry->made_ms)) &&
	    json_add(obj, "bytes", json_object_new_uint64(entry->bytes)) &&
	    json_add_string(obj, "store", entry->store))
		return obj;
	json_object_put(obj);
	return NULL;
}

static bool add_sources(struct json_object *obj, const struct catalog_sources *sources)
{
	struct json_object *list;

	if (sources->n == 0)
		return true;
	list = json_object_new_array();
	for (size_t i = 0; list && i < sources->n; i++)
		json_object_array_add(list, json_object_new_string(sources->address[i]));
	return json_add(obj, "from", list);
}

static bool add_announce(struct json_object *obj, const struct catalog_message *msg)
{
	struct json_object *list = json_object_new_array();

	if (!json_add_string(obj, "kind", "holds") || !json_add_string(obj, "node", msg->node) ||
	    !json_add_string(obj, "address", msg->address) ||
	    !json_add(obj, "port", json_object_new_int(msg->port)) ||
	    (msg->partial && !json_add(obj, "partial", json_object_new_boolean(true))) ||
	    !json_add(obj, "first", json_object_new_boolean(msg->first))) {
		json_object_put(list);
		return false;
	}
	if (!json_add(obj, "held", list) || !add_sources(obj, &msg->sources))
		return false;
	for (size_t i = 0; i < msg->n; i++) {
		struct json_object *item = entry_to_json(&msg->entries[i]);

		if (!item || json_object_array_add(list, item) < 0) {
			json_object_put(item);
			return false;
		}
	}
	return true;
}

static bool add_expire(struct json_object *obj, const struct catalog_message *msg)
{
	return json_add_string(obj, "kind", "forget") &&
	       json_add_string(obj, "domain", msg->domain) &&
	       (!msg->uuid[0] || json_add_string(obj, "uuid", msg->uuid)) &&
	       json_add(obj, "epoch", json_object_new_uint64(msg->epoch));
}

int catalog_to_json(const struct catalog_message *msg, char **ret_text, struct ferry_error *err)
{
	json_auto struct json_object *obj = json_object_new_object();
	ferry_autofree char *text = NULL;
	struct catalog_message parsed;
	bool filled = false;
	int r;

	if (obj && msg->kind == CATALOG_ANNOUNCE)
		filled = add_announce(obj, msg);
	else if (obj)
		filled = add_expire(obj, msg);
	if (filled)
		text = json_write_line(take_ptr(obj));
	if (!text)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "cannot allocate catalog message");

	/* Never send a message that the other members would reject. */
	r = catalog_from_json(text, strlen(text), &parsed, err);
	if (r < 0)
		return r;
	*ret_text = take_ptr(text);
	return 0;
}

/* Read "domain", and "uuid", which is optional. */
static int parse_guest(struct json_object *obj, char ret_domain[NAME_SIZE],
		       char ret_uuid[UUID_SIZE], struct ferry_error *err)
{
	int r = json_read_string(obj, "domain", domain_name_valid, ret_domain, NAME_SIZE, err);

	ret_uuid[0] = '\0';
	if (r < 0 || !json_object_object_get_ex(obj, "uuid", NULL))
		return r;
	return json_read_string(obj, "uuid", uuid_valid, ret_uuid, UUID_SIZE, err);
}

int catalog_entry_from_json(struct json_object *obj, struct catalog_entry *entry,
			    struct ferry_error *err)
{
	if (!json_object_is_type(obj, json_type_object))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "element of \"held\" is not an object");
	if (parse_guest(obj, entry->domain, entry->uuid, err) < 0 ||
	    json_read_string(obj, "id", nonce_valid, entry->id, sizeof entry->id, err) < 0 ||
	    json_read_u64(obj, "epoch", UINT64_MAX, &entry->epoch, err) < 0 ||
	    json_read_u64(obj, "bytes", UINT64_MAX, &entry->bytes, err) < 0 ||
	    json_read_i64(obj, "made_ms", &entry->made_ms, err) < 0)
		return -EINVAL;
	return json_read_string(obj, "store", directory_valid, entry->store, sizeof entry->store,
				err);
}

static int parse_sources(struct json_object *obj, struct catalog_sources *sources,
			 struct ferry_error *err)
{
	struct json_object *list;

	if (!json_object_object_get_ex(obj, "from", &list))
		return 0;
	if (!json_object_is_type(list, json_type_array))
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "member \"from\" is not an array");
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
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "invalid address in member \"from\"");
		strcpy(sources->address[i], text);
	}
	return 0;
}

static int parse_announce(struct json_object *obj, struct catalog_message *msg,
			  struct ferry_error *err)
{
	struct json_object *first, *list;
	uint64_t port = 0;
	int r = json_read_string(obj, "node", name_valid, msg->node, sizeof msg->node, err);

	if (r < 0)
		return r;
	r = json_read_string(obj, "address", address_valid, msg->address, sizeof msg->address, err);
	if (r < 0)
		return r;
	r = json_read_u64(obj, "port", UINT16_MAX, &port, err);
	if (r < 0)
		return r;
	msg->port = (uint16_t)port;
	if (!json_object_object_get_ex(obj, "first", &first) ||
	    !json_object_is_type(first, json_type_boolean))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"first\" is missing or invalid");
	msg->first = json_object_get_boolean(first);
	msg->partial = json_get_bool(obj, "partial");
	r = parse_sources(obj, &msg->sources, err);
	if (r < 0)
		return r;
	if (!json_object_object_get_ex(obj, "held", &list) ||
	    !json_object_is_type(list, json_type_array) ||
	    json_object_array_length(list) > CATALOG_MESSAGE_ENTRIES)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"held\" is missing or invalid");
	msg->n = json_object_array_length(list);
	for (size_t i = 0; i < msg->n; i++) {
		r = catalog_entry_from_json(json_object_array_get_idx(list, i), &msg->entries[i],
					    err);
		if (r < 0)
			return r;
	}
	return 0;
}

int catalog_from_json(const char *text, size_t len, struct catalog_message *ret_msg,
		      struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	struct catalog_message msg;
	char kind[16] = "";
	int r;

	if (len > CATALOG_TEXT_MAX)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "message exceeds %d bytes",
				 CATALOG_TEXT_MAX);
	obj = json_read_object(text, len, err);
	if (!obj)
		return -EINVAL;
	memset(&msg, 0, sizeof msg);
	r = json_read_string(obj, "kind", kind_valid, kind, sizeof kind, err);
	if (r < 0)
		return r;
	if (strcmp(kind, "holds") == 0) {
		msg.kind = CATALOG_ANNOUNCE;
		r = parse_announce(obj, &msg, err);
	} else if (strcmp(kind, "forget") == 0) {
		msg.kind = CATALOG_EXPIRE;
		r = parse_guest(obj, msg.domain, msg.uuid, err);
		if (r < 0)
			return r;
		r = json_read_u64(obj, "epoch", UINT64_MAX, &msg.epoch, err);
	} else {
		r = error_set(err, OCF_ERR_GENERIC, ENOTSUP, "unknown message kind \"%s\"", kind);
	}
	if (r < 0)
		return r;
	*ret_msg = msg;
	return 0;
}
