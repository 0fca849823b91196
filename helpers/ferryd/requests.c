/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd's answers to requests from this node. */
#include <string.h>
#include <unistd.h>

#include "helpers/ferryd/daemon_priv.h"
#include "helpers/ferryd/sandbox.h"
#include "lib/transfer/frame.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/json.h"

#define TOLD_MAX 128 /* checkpoints of one guest */

static struct json_object *refusal(const struct ferry_error *err)
{
	struct json_object *o = json_object_new_object();

	json_object_object_add(o, "error", json_object_new_string(err->text));
	return o;
}

static void add_where(struct json_object *o, const struct catalog_member *m)
{
	json_object_object_add(o, "node", json_object_new_string(m->node));
	json_object_object_add(o, "address",
			       json_object_new_string(m->address[0] ? m->address : m->node));
	json_object_object_add(o, "port", json_object_new_int(m->port));
}

static struct json_object *who(struct daemon *d, struct json_object *question)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct catalog_found found[TOLD_MAX];
	struct json_object *o, *list;
	char domain[NAME_SIZE];
	size_t n;

	if (json_read_string(question, "domain", domain_name_valid, domain, sizeof domain, &err) <
	    0)
		return refusal(&err);
	n = catalog_locate(&d->table, domain, found, TOLD_MAX);
	list = json_object_new_array();
	for (size_t i = 0; i < n; i++) {
		const struct catalog_entry *h = found[i].held;
		struct json_object *one = json_object_new_object();

		add_where(one, found[i].member);
		json_object_object_add(one, "domain", json_object_new_string(h->domain));
		if (h->uuid[0])
			json_object_object_add(one, "uuid", json_object_new_string(h->uuid));
		json_object_object_add(one, "id", json_object_new_string(h->id));
		json_object_object_add(one, "epoch", json_object_new_uint64(h->epoch));
		json_object_object_add(one, "made_ms", json_object_new_int64(h->made_ms));
		json_object_object_add(one, "bytes", json_object_new_uint64(h->bytes));
		json_object_object_add(one, "store", json_object_new_string(h->store));
		json_object_array_add(list, one);
	}
	o = json_object_new_object();
	json_object_object_add(o, "held", list);
	return o;
}

/* A message to the group comes back to this process, too. Without a group it is handled directly.
 */
static struct json_object *forget(struct daemon *d, struct json_object *question)
{
	struct catalog_message m = { .kind = CATALOG_EXPIRE };
	struct ferry_error err = FERRY_ERROR_INIT;
	ferry_autofree char *text = NULL;
	struct json_object *o;

	if (json_read_string(question, "domain", domain_name_valid, m.domain, sizeof m.domain,
			     &err) < 0 ||
	    json_read_u64(question, "epoch", UINT64_MAX, &m.epoch, &err) < 0)
		return refusal(&err);
	if (!group_joined(d->group))
		daemon_heard(d, 0, 0, &m);
	else if (catalog_to_json(&m, &text, &err) < 0 ||
		 group_send(d->group, text, strlen(text), &err) < 0)
		return refusal(&err);
	o = json_object_new_object();
	json_object_object_add(o, "members", json_object_new_int64((int64_t)d->table.n));
	return o;
}

static struct json_object *cancel(struct daemon *d, struct json_object *question)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	char name[FRAME_NAME_SIZE];
	struct json_object *o;

	if (json_read_string(question, "name", frame_path_valid, name, sizeof name, &err) < 0)
		return refusal(&err);
	o = json_object_new_object();
	json_object_object_add(o, "sessions",
			       json_object_new_uint64(sessions_cancel(&d->sessions, name)));
	return o;
}

static struct json_object *members(const struct daemon *d)
{
	struct json_object *list = json_object_new_array();

	for (size_t i = 0; i < d->table.n; i++) {
		const struct catalog_member *m = &d->table.members[i];
		struct json_object *o = json_object_new_object();

		add_where(o, m);
		json_object_object_add(o, "checkpoints", json_object_new_int64((int64_t)m->n));
		json_object_array_add(list, o);
	}
	return list;
}

static struct json_object *stores(const struct daemon *d)
{
	const struct catalog_member *own = &d->table.members[0];
	struct json_object *list = json_object_new_array();

	for (const char *const *dir = d->opts->stores; *dir; dir++) {
		struct json_object *o = json_object_new_object();
		uint64_t n = 0, bytes = 0;

		for (size_t i = 0; i < own->n; i++) {
			bool here = strcmp(own->held[i].store, *dir) == 0;

			n += here;
			bytes += here ? own->held[i].bytes : 0;
		}
		json_object_object_add(o, "store", json_object_new_string(*dir));
		json_object_object_add(o, "checkpoints", json_object_new_uint64(n));
		json_object_object_add(o, "bytes", json_object_new_uint64(bytes));
		json_object_array_add(list, o);
	}
	return list;
}

static struct json_object *status(struct daemon *d)
{
	struct json_object *o = json_object_new_object();

	json_object_object_add(o, "version", json_object_new_string(PACKAGE_VERSION));
	json_object_object_add(o, "pid", json_object_new_int(getpid()));
	json_object_object_add(o, "node", json_object_new_string(d->self.node));
	json_object_object_add(o, "address", json_object_new_string(d->self.address));
	json_object_object_add(o, "port", json_object_new_int(d->self.port));
	json_object_object_add(o, "key", json_object_new_string(d->opts->key));
	json_object_object_add(o, "plain", json_object_new_boolean(d->serve.plain));
	json_object_object_add(o, "landlock", json_object_new_boolean(sandbox_landlock_abi() > 0));
	json_object_object_add(o, "seconds",
			       json_object_new_int64((now_ms() - d->begun_ms) / 1000));
	json_object_object_add(o, "group", json_object_new_boolean(group_joined(d->group)));
	json_object_object_add(o, "members", members(d));
	json_object_object_add(o, "max_sessions", json_object_new_int64((int64_t)d->sessions.max));
	json_object_object_add(o, "served", json_object_new_uint64(d->sessions.served));
	json_object_object_add(o, "refused", json_object_new_uint64(d->sessions.refused));
	json_object_object_add(o, "sessions", sessions_json(&d->sessions));
	json_object_object_add(o, "stores", stores(d));
	return o;
}

struct json_object *daemon_answer(void *arg, const char *ask, struct json_object *question)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct daemon *d = arg;

	if (strcmp(ask, "ping") == 0)
		return json_object_new_object();
	if (strcmp(ask, "who") == 0)
		return who(d, question);
	if (strcmp(ask, "forget") == 0)
		return forget(d, question);
	if (strcmp(ask, "cancel") == 0)
		return cancel(d, question);
	if (strcmp(ask, "status") == 0)
		return status(d);
	error_set(&err, 1, 0,
		  "\"%s\" is not what this ferryd can be asked: it is older than who asks", ask);
	return refusal(&err);
}
