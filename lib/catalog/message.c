/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
/* The messages' text. It comes from the cluster's own nodes; it is still checked as if it came from
 * anybody. */
#include <errno.h>
#include <string.h>

#include "lib/catalog/catalog.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

static bool kind_valid(const char *s)
{
	return strlen(s) < 16;
}

static bool address_valid(const char *s)
{
	return !*s || address_kind(s) != ADDRESS_BAD;
}

static bool directory_valid(const char *s)
{
	return s[0] == '/' && store_name_valid(s);
}

/* ---- writing ---- */

static struct json_object *held_make(const struct catalog_entry *h)
{
	struct json_object *o = json_object_new_object();

	if (o && json_add(o, "domain", json_object_new_string(h->domain)) &&
	    json_add(o, "id", json_object_new_string(h->id)) &&
	    (!h->uuid[0] || json_add(o, "uuid", json_object_new_string(h->uuid))) &&
	    json_add(o, "epoch", json_object_new_uint64(h->epoch)) &&
	    json_add(o, "made_ms", json_object_new_int64(h->made_ms)) &&
	    json_add(o, "bytes", json_object_new_uint64(h->bytes)) &&
	    json_add(o, "store", json_object_new_string(h->store)))
		return o;
	json_object_put(o);
	return NULL;
}

static bool from_make(struct json_object *o, const struct catalog_from *from)
{
	struct json_object *list;

	if (from->n == 0)
		return true;
	list = json_object_new_array();
	for (size_t i = 0; list && i < from->n; i++)
		json_object_array_add(list, json_object_new_string(from->address[i]));
	return json_add(o, "from", list);
}

static bool holds_make(struct json_object *o, const struct catalog_message *m)
{
	struct json_object *list = json_object_new_array();

	if (!json_add(o, "kind", json_object_new_string("holds")) ||
	    !json_add(o, "node", json_object_new_string(m->node)) ||
	    !json_add(o, "address", json_object_new_string(m->address)) ||
	    !json_add(o, "port", json_object_new_int(m->port)) ||
	    !json_add(o, "first", json_object_new_boolean(m->first))) {
		json_object_put(list);
		return false;
	}
	if (!json_add(o, "held", list) || !from_make(o, &m->from))
		return false;
	for (size_t i = 0; i < m->n; i++) {
		struct json_object *one = held_make(&m->held[i]);

		if (!one || json_object_array_add(list, one) < 0) {
			json_object_put(one);
			return false;
		}
	}
	return true;
}

int catalog_to_json(const struct catalog_message *m, char **ret_text, struct ferry_error *err)
{
	struct json_object *o = json_object_new_object();
	struct catalog_message again;
	ferry_autofree char *text = NULL;
	bool whole =
		o && (m->kind == CATALOG_ANNOUNCE
			      ? holds_make(o, m)
			      : json_add(o, "kind", json_object_new_string("forget")) &&
					json_add(o, "domain", json_object_new_string(m->domain)) &&
					json_add(o, "epoch", json_object_new_uint64(m->epoch)));
	int r;

	if (whole)
		text = json_write_line(o);
	else
		json_object_put(o);
	if (!text)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM,
				 "no memory for a message to the group");
	r = catalog_from_json(text, strlen(text), &again, err);
	if (r == 0)
		*ret_text = take_ptr(text);
	return r;
}

/* ---- reading ---- */

static int held_read(struct json_object *o, struct catalog_entry *h, struct ferry_error *err)
{
	int r = json_object_is_type(o, json_type_object) ? 0
							 : error_set(err, OCF_ERR_GENERIC, EINVAL,
								     "\"held\" has a member that "
								     "is no object");

	if (r == 0)
		r = json_read_string(o, "domain", domain_name_valid, h->domain, sizeof h->domain,
				     err);
	if (r == 0 && json_object_object_get_ex(o, "uuid", NULL))
		r = json_read_string(o, "uuid", uuid_valid, h->uuid, sizeof h->uuid, err);
	if (r == 0)
		r = json_read_string(o, "id", nonce_valid, h->id, sizeof h->id, err);
	if (r == 0)
		r = json_read_u64(o, "epoch", UINT64_MAX, &h->epoch, err);
	if (r == 0)
		r = json_read_u64(o, "bytes", UINT64_MAX, &h->bytes, err);
	if (r == 0)
		r = json_read_i64(o, "made_ms", &h->made_ms, err);
	if (r == 0)
		r = json_read_string(o, "store", directory_valid, h->store, sizeof h->store, err);
	return r;
}

static int from_read(struct json_object *o, struct catalog_from *from, struct ferry_error *err)
{
	struct json_object *list;

	if (!json_object_object_get_ex(o, "from", &list))
		return 0;
	if (!json_object_is_type(list, json_type_array))
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "member \"from\" has a bad value");
	/* A later Ferry may list more addresses: that is no reason to ignore what the node holds.
	 */
	from->n = json_object_array_length(list);
	if (from->n > CATALOG_FROM_MAX)
		from->n = CATALOG_FROM_MAX;
	for (size_t i = 0; i < from->n; i++) {
		struct json_object *one = json_object_array_get_idx(list, i);
		const char *text = json_object_is_type(one, json_type_string)
					   ? json_object_get_string(one)
					   : "";
		enum address_kind kind = address_kind(text);

		if ((kind != ADDRESS_IPV4 && kind != ADDRESS_IPV6) ||
		    strlen(text) != (size_t)json_object_get_string_len(one) ||
		    strlen(text) >= sizeof from->address[i])
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "member \"from\" has what is no address");
		strcpy(from->address[i], text);
	}
	return 0;
}

static int holds_read(struct json_object *o, struct catalog_message *m, struct ferry_error *err)
{
	struct json_object *first, *list;
	uint64_t port = 0;
	int r = json_read_string(o, "node", name_valid, m->node, sizeof m->node, err);

	if (r == 0)
		r = json_read_string(o, "address", address_valid, m->address, sizeof m->address,
				     err);
	if (r == 0)
		r = json_read_u64(o, "port", UINT16_MAX, &port, err);
	if (r < 0)
		return r;
	m->port = (uint16_t)port;
	if (!json_object_object_get_ex(o, "first", &first) ||
	    !json_object_is_type(first, json_type_boolean))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"first\" is missing or has a bad value");
	m->first = json_object_get_boolean(first);
	r = from_read(o, &m->from, err);
	if (r < 0)
		return r;
	if (!json_object_object_get_ex(o, "held", &list) ||
	    !json_object_is_type(list, json_type_array) ||
	    json_object_array_length(list) > CATALOG_PART)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "member \"held\" is missing or has a bad value");
	m->n = json_object_array_length(list);
	for (size_t i = 0; r == 0 && i < m->n; i++)
		r = held_read(json_object_array_get_idx(list, i), &m->held[i], err);
	return r;
}

int catalog_from_json(const char *text, size_t len, struct catalog_message *ret_m,
		      struct ferry_error *err)
{
	json_auto struct json_object *o = NULL;
	struct catalog_message m;
	char kind[16] = "";
	int r;

	if (len > CATALOG_TEXT_MAX)
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "a message of more than %d bytes",
				 CATALOG_TEXT_MAX);
	o = json_read_object(text, len, err);
	if (!o)
		return -EINVAL;
	memset(&m, 0, sizeof m);
	r = json_read_string(o, "kind", kind_valid, kind, sizeof kind, err);
	if (r < 0)
		return r;
	if (strcmp(kind, "holds") == 0) {
		m.kind = CATALOG_ANNOUNCE;
		r = holds_read(o, &m, err);
	} else if (strcmp(kind, "forget") == 0) {
		m.kind = CATALOG_EXPIRE;
		r = json_read_string(o, "domain", domain_name_valid, m.domain, sizeof m.domain,
				     err);
		if (r == 0)
			r = json_read_u64(o, "epoch", UINT64_MAX, &m.epoch, err);
	} else {
		r = error_set(err, OCF_ERR_GENERIC, ENOTSUP, "a message of the unknown kind \"%s\"",
			      kind);
	}
	if (r == 0)
		*ret_m = m;
	return r;
}
