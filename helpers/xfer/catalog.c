/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/xfer/catalog.h"

#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <stdio.h>
#include <time.h>

#include "helpers/xfer/params.h"
#include "lib/catalog/ipc.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

#define MIB (1024.0 * 1024.0)

/* A member of an answer, as text; "" if an older ferryd does not give it. */
static const char *word(struct json_object *o, const char *key)
{
	struct json_object *v;

	return json_object_object_get_ex(o, key, &v) ? json_object_get_string(v) : "";
}

static uint64_t number(struct json_object *o, const char *key)
{
	struct json_object *v;

	return json_object_object_get_ex(o, key, &v) ? json_object_get_uint64(v) : 0;
}

static bool yes(struct json_object *o, const char *key)
{
	struct json_object *v;

	return json_object_object_get_ex(o, key, &v) && json_object_get_boolean(v);
}

static size_t length(struct json_object *o, const char *key, struct json_object **ret_list)
{
	return json_object_object_get_ex(o, key, ret_list) &&
			       json_object_is_type(*ret_list, json_type_array)
		       ? json_object_array_length(*ret_list)
		       : 0;
}

static void print_time(int64_t ms)
{
	time_t t = (time_t)(ms / 1000);
	char text[32] = "";
	struct tm tm;

	if (localtime_r(&t, &tm))
		strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &tm);
	printf("%s", text);
}

static struct json_object *holder_json(const struct catalog_location *h)
{
	struct json_object *o = json_object_new_object();

	json_object_object_add(o, "node", json_object_new_string(h->node));
	json_object_object_add(o, "address", json_object_new_string(h->address));
	json_object_object_add(o, "port", json_object_new_int(h->port));
	json_object_object_add(o, "domain", json_object_new_string(h->entry.domain));
	if (h->entry.uuid[0])
		json_object_object_add(o, "uuid", json_object_new_string(h->entry.uuid));
	json_object_object_add(o, "id", json_object_new_string(h->entry.id));
	json_object_object_add(o, "epoch", json_object_new_uint64(h->entry.epoch));
	json_object_object_add(o, "made_ms", json_object_new_int64(h->entry.made_ms));
	json_object_object_add(o, "bytes", json_object_new_uint64(h->entry.bytes));
	json_object_object_add(o, "store", json_object_new_string(h->entry.store));
	return o;
}

int xfer_who(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	static struct catalog_location found[128];
	struct json_object *list;
	struct xfer_params params = { 0 };
	size_t n = 0;
	int r = cli_read_params(c, &params, err);

	(void)ret_code;
	if (r == 0)
		r = ferryd_locate(params.domain, cli_deadline(c), found,
				  sizeof found / sizeof *found, &n, err);
	if (r < 0)
		return r;
	list = json_object_new_array();
	for (size_t i = 0; i < n; i++)
		json_object_array_add(list, holder_json(&found[i]));
	cli_answer(c, "held", list);
	if (cli_json(c))
		return 0;
	if (n == 0)
		printf("no node has memory of %s\n", params.domain);
	for (size_t i = 0; i < n; i++) {
		const struct catalog_entry *h = &found[i].entry;

		printf("%s  epoch %" PRIu64 "  ", found[i].node, h->epoch);
		print_time(h->made_ms);
		printf("  %.0f MiB  %s  %s\n", (double)h->bytes / MIB, h->store, h->id);
	}
	return 0;
}

int xfer_forget(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct xfer_params params = { 0 };
	uint64_t told = 0;
	int r = cli_read_params(c, &params, err);

	(void)ret_code;
	if (r == 0)
		r = ferryd_expire(params.domain, params.epoch, cli_deadline(c), &told, err);
	if (r < 0)
		return r;
	cli_answer(c, "members", json_object_new_uint64(told));
	if (!cli_json(c))
		printf("%" PRIu64 " node%s told to forget the memory of %s up to epoch %" PRIu64
		       "\n",
		       told, told == 1 ? " is" : "s are", params.domain, params.epoch);
	return 0;
}

int xfer_cancel(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct json_object *question = json_object_new_object();
	json_auto struct json_object *o = NULL;
	const char *name = cli_get(c, "name");
	int r;

	(void)ret_code;
	json_object_object_add(question, "ask", json_object_new_string("cancel"));
	json_object_object_add(question, "name", json_object_new_string(name));
	r = ferryd_request(question, cli_deadline(c), &o, err);
	if (r < 0)
		return r;
	if (number(o, "sessions") == 0)
		return error_set(err, OCF_ERR_GENERIC, ENOENT,
				 "nothing called \"%.200s\" is under way between this node's "
				 "ferryd and another node",
				 name);
	cli_answer(c, "sessions", json_object_new_uint64(number(o, "sessions")));
	if (!cli_json(c))
		printf("%s is cancelled\n", name);
	return 0;
}

static void print_session(struct json_object *s)
{
	double size = (double)number(s, "size"), done = (double)number(s, "done");
	uint64_t seconds = number(s, "seconds");

	printf("  %s  %s", word(s, "node"), word(s, "way"));
	if (*word(s, "name"))
		printf("  %s  %.0f", word(s, "name"), done / MIB);
	if (*word(s, "name") && size > 0)
		printf(" of %.0f MiB  %.0f %%", size / MIB, 100 * done / size);
	else if (*word(s, "name"))
		printf(" MiB");
	if (*word(s, "name") && seconds > 0)
		printf("  %.0f MiB/s", done / MIB / (double)seconds);
	putchar('\n');
}

int xfer_status(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	json_auto struct json_object *o = NULL;
	struct json_object *list = NULL;
	size_t n, strangers = 0;
	struct json_object *question = json_object_new_object();
	int r;

	(void)ret_code;
	json_object_object_add(question, "ask", json_object_new_string("status"));
	r = ferryd_request(question, cli_deadline(c), &o, err);
	if (r < 0)
		return r;
	if (cli_json(c)) {
		json_object_object_foreach(o, key, value)
			cli_answer(c, key, json_object_get(value));
		return 0;
	}
	printf("ferryd %s on %s, process %s, for %s s\n", word(o, "version"), word(o, "node"),
	       word(o, "pid"), word(o, "seconds"));
	printf("listens on port %s of %s%s\n", word(o, "port"),
	       *word(o, "address") ? word(o, "address") : "every address",
	       yes(o, "plain") ? ", neither encrypted nor authenticated" : "");
	printf("sandbox: seccomp%s\n", yes(o, "landlock") ? " and Landlock"
							  : " only; without Landlock, sessions are "
							    "not confined to their directories");
	printf("group: %s\n", yes(o, "group") ? "joined" : "alone, for corosync does not answer");
	n = length(o, "members", &list);
	for (size_t i = 0; i < n; i++) {
		struct json_object *m = json_object_array_get_idx(list, i);

		printf("  %s  %s port %s  %s checkpoint%s\n", word(m, "node"), word(m, "address"),
		       word(m, "port"), word(m, "checkpoints"),
		       number(m, "checkpoints") == 1 ? "" : "s");
	}
	n = length(o, "stores", &list);
	printf("stores:\n");
	for (size_t i = 0; i < n; i++) {
		struct json_object *s = json_object_array_get_idx(list, i);

		printf("  %s  %s checkpoint%s, %.0f MiB\n", word(s, "store"),
		       word(s, "checkpoints"), number(s, "checkpoints") == 1 ? "" : "s",
		       (double)number(s, "bytes") / MIB);
	}
	n = length(o, "sessions", &list);
	printf("sessions: %zu of at most %s; %s served, %s turned away\n", n,
	       word(o, "max_sessions"), word(o, "served"), word(o, "refused"));
	for (size_t i = 0; i < n; i++) {
		struct json_object *s = json_object_array_get_idx(list, i);

		if (yes(s, "proved"))
			print_session(s);
		else
			strangers++;
	}
	if (strangers > 0)
		printf("  %zu with who has not proved yet that he has the key\n", strangers);
	return 0;
}
