/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-xfer locate, expire, cancel and status. */
#include "helpers/xfer/catalog.h"

#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <stdio.h>
#include <time.h>

#include "helpers/xfer/params.h"
#include "lib/catalog/ipc.h"
#include "lib/util/json.h"
#include "lib/util/units.h"

/* A string or a number as text; "" if it is missing, because an older ferryd may omit it. */
static const char *get_string(struct json_object *obj, const char *key)
{
	struct json_object *value;

	return json_object_object_get_ex(obj, key, &value) ? json_object_get_string(value) : "";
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

int verb_locate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	static struct catalog_location found[128];
	json_auto struct json_object *reply = NULL;
	size_t n = 0;
	struct json_object *request = JSON_STRINGS({ "op", "who" }, { "domain", params->domain });
	int r = ferryd_request(request, cli_deadline(cli), &reply, err);

	if (r < 0)
		return r;
	r = catalog_locations_read(reply, found, sizeof found / sizeof *found, &n, err);
	if (r < 0)
		return r;
	json_add_all(cli_answer(cli), reply);
	if (cli_json(cli))
		return 0;
	if (n == 0)
		printf("no node has a checkpoint of %s\n", params->domain);
	for (size_t i = 0; i < n; i++) {
		const struct catalog_entry *entry = &found[i].entry;

		printf("%s  epoch %" PRIu64 "  ", found[i].node, entry->epoch);
		print_time(entry->made_ms);
		printf("  %.0f MiB  %s  %s\n", (double)entry->bytes / MIB, entry->store, entry->id);
	}
	return 0;
}

int verb_expire(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct json_object *request = JSON_STRINGS({ "op", "expire" });
	json_auto struct json_object *reply = NULL;
	uint64_t members = 0;
	int r;

	json_add_string(request, "domain", params->domain);
	json_add_u64(request, "epoch", params->epoch);
	if (params->uuid)
		json_add_string(request, "uuid", params->uuid);
	r = ferryd_request(request, cli_deadline(cli), &reply, err);
	if (r < 0)
		return r;
	r = json_read_u64(reply, "members", UINT32_MAX, &members, err);
	if (r < 0)
		return r;
	json_add_u64(cli_answer(cli), "members", members);
	say(cli,
	    "%" PRIu64 " node%s notified to delete checkpoints of %s up to epoch "
	    "%" PRIu64 "\n",
	    members, members == 1 ? "" : "s", params->domain, params->epoch);
	return 0;
}

int verb_cancel(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	json_auto struct json_object *obj = NULL;
	struct json_object *request = JSON_STRINGS({ "op", "cancel" }, { "name", params->name });
	int r = ferryd_request(request, cli_deadline(cli), &obj, err);

	if (r < 0)
		return r;
	if (json_get_number(obj, "sessions") == 0)
		return error_fail(err, ENOENT,
				  "no transfer of \"%.200s\" in progress on the local ferryd",
				  params->name);
	json_add_int(cli_answer(cli), "sessions", json_get_number(obj, "sessions"));
	say(cli, "cancelled %s\n", params->name);
	return 0;
}

static void print_session(struct json_object *session)
{
	const char *name = get_string(session, "name");
	double size = (double)json_get_number(session, "size"),
	       done = (double)json_get_number(session, "done");
	uint64_t seconds = (uint64_t)json_get_number(session, "seconds");

	printf("  %s  %s", get_string(session, "node"), get_string(session, "direction"));
	if (*name) {
		printf("  %s  %.0f", name, done / MIB);
		if (size > 0)
			printf(" of %.0f MiB  %.0f%%", size / MIB, 100 * done / size);
		else
			printf(" MiB");
		if (seconds > 0)
			printf("  %.0f MiB/s", done / MIB / (double)seconds);
	}
	putchar('\n');
}

static void print_sessions(struct json_object *status)
{
	struct json_object *list = json_object_object_get(status, "sessions");
	size_t n = json_array_length(list), unauthenticated = 0;

	printf("sessions: %zu of %s; %s served, %s refused\n", n,
	       get_string(status, "max_sessions"), get_string(status, "served"),
	       get_string(status, "refused"));
	for (size_t i = 0; i < n; i++) {
		struct json_object *session = json_object_array_get_idx(list, i);

		if (json_get_bool(session, "proved"))
			print_session(session);
		else
			unauthenticated++;
	}
	if (unauthenticated > 0)
		printf("  %zu unauthenticated\n", unauthenticated);
}

static void print_daemon(struct json_object *status)
{
	const char *address = get_string(status, "address");

	printf("ferryd %s on %s, pid %s, up %s s\n", get_string(status, "version"),
	       get_string(status, "node"), get_string(status, "pid"),
	       get_string(status, "seconds"));
	printf("listening on port %s of %s%s\n", get_string(status, "port"),
	       *address ? address : "all addresses",
	       json_get_bool(status, "plain") ? ", without encryption or authentication" : "");
	if (json_get_bool(status, "landlock"))
		puts("sandbox: seccomp and Landlock");
	else
		puts("sandbox: seccomp only; without Landlock, sessions are not confined to their "
		     "directories");
}

static void print_members(struct json_object *status)
{
	struct json_object *list = json_object_object_get(status, "members");

	printf("group: %s\n",
	       json_get_bool(status, "group") ? "joined" : "not joined (corosync unavailable)");
	json_for_each (member, list)
		printf("  %s  %s port %s  %s checkpoint%s\n", get_string(member, "node"),
		       get_string(member, "address"), get_string(member, "port"),
		       get_string(member, "checkpoints"),
		       json_get_number(member, "checkpoints") == 1 ? "" : "s");
}

static void print_stores(struct json_object *status)
{
	struct json_object *list = json_object_object_get(status, "stores");

	puts("stores:");
	json_for_each (store, list)
		printf("  %s  %s checkpoint%s, %.0f MiB\n", get_string(store, "store"),
		       get_string(store, "checkpoints"),
		       json_get_number(store, "checkpoints") == 1 ? "" : "s",
		       (double)json_get_number(store, "bytes") / MIB);
}

int verb_status(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	json_auto struct json_object *status = NULL;
	int r = ferryd_request(JSON_STRINGS({ "op", "status" }), cli_deadline(cli), &status, err);

	if (r < 0)
		return r;
	if (cli_json(cli)) {
		json_add_all(cli_answer(cli), status);
		return 0;
	}
	print_daemon(status);
	print_members(status);
	print_stores(status);
	print_sessions(status);
	return 0;
}
