/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-drbd: the replicated disk, its role and its stamp. */
#include <errno.h>
#include <json-c/json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "helpers/common/cli.h"
#include "lib/disk/disk.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

static const struct cli_option options[] = {
	{ "drbd-resource", "NAME", NULL, "DRBD resource" },
	{ "instance", "NAME", NULL,
	  "the cluster's name of this resource, for its promotion score; none: no score" },
	{ "dual-primary", "WORD", "never",
	  "when two Primaries are allowed: never or during_migration" },
	{ "event", "NAME", NULL, "Pacemaker's notification, such as post-promote" },
	{ "promoting", "NODES", NULL, "with pre-promote: the nodes that are to be promoted" },
	{ "probe", NULL, NULL,
	  "the first look after the cluster's start: set the promotion score anew" },
	{ "level", "N", "0", "OCF check level: 0, or 10 for a look at the host" },
	{ "yes", NULL, NULL, "yes, write over what stands where the stamp goes" },
	{ "data-size", "BYTES", NULL, "where the disk's data ends, if its header does not tell" },
	{ NULL, NULL, NULL, NULL },
};

static int read_opts(const struct cli *c, struct disk_opts *opts, struct ferry_error *err)
{
	const char *dual;
	int r;

	memset(opts, 0, sizeof *opts);
	r = cli_get_word(c, "dual-primary", "never during_migration", &dual, err);
	if (r < 0)
		return r;
	opts->during_migration = strcmp(dual, "during_migration") == 0;
	opts->instance = cli_get(c, "instance");
	opts->probe = cli_flag(c, "probe");
	opts->deadline = cli_deadline(c);
	return cli_get_name(c, "drbd-resource", &opts->resource, err);
}

static int simple(const struct cli *c,
		  int (*act)(const struct disk_opts *opts, struct ferry_error *err),
		  struct ferry_error *err)
{
	struct disk_opts opts;
	int r = read_opts(c, &opts, err);

	return r < 0 ? r : act(&opts, err);
}

#define SIMPLE_VERB(name, act) \
	static int name(const struct cli *c, int *ret_code, struct ferry_error *err) \
	{ \
		(void)ret_code; \
		return simple(c, act, err); \
	}
SIMPLE_VERB(verb_start, disk_start)
SIMPLE_VERB(verb_stop, disk_stop)
SIMPLE_VERB(verb_promote, disk_promote)
SIMPLE_VERB(verb_demote, disk_demote)

static json_object *volumes_json(const struct drbd_state *state)
{
	json_object *list = json_object_new_array();

	for (unsigned int i = 0; i < state->nvolumes; i++) {
		json_object *v = json_object_new_object();

		json_object_object_add(v, "volume", json_object_new_int(state->volumes[i].volume));
		json_object_object_add(v, "minor", json_object_new_int(state->volumes[i].minor));
		json_object_object_add(v, "disk",
				       json_object_new_string(
					       drbd_disk_name(state->volumes[i].disk)));
		json_object_array_add(list, v);
	}
	return list;
}

static json_object *peers_json(const struct drbd_state *state)
{
	json_object *list = json_object_new_array();

	for (unsigned int i = 0; i < state->npeers; i++) {
		json_object *p = json_object_new_object();

		json_object_object_add(p, "name", json_object_new_string(state->peers[i].name));
		json_object_object_add(p, "connection",
				       json_object_new_string(state->peers[i].connection));
		json_object_object_add(p, "role",
				       json_object_new_string(
					       drbd_role_name(state->peers[i].role)));
		json_object_array_add(list, p);
	}
	return list;
}

static void print_state(const struct cli *c, const struct drbd_state *state)
{
	char text[200];

	cli_answer(c, "resource", json_object_new_string(state->resource));
	cli_answer(c, "up", json_object_new_boolean(state->exists));
	if (state->exists) {
		cli_answer(c, "role", json_object_new_string(drbd_role_name(state->role)));
		cli_answer(c, "suspended", json_object_new_boolean(state->suspended));
		cli_answer(c, "uptodate", json_object_new_boolean(drbd_all_uptodate(state)));
		cli_answer(c, "redundant", json_object_new_boolean(drbd_fully_redundant(state)));
		cli_answer(c, "score", json_object_new_int(disk_score(state)));
		cli_answer(c, "volumes", volumes_json(state));
		cli_answer(c, "peers", peers_json(state));
	}
	if (cli_json(c))
		return;
	if (!state->exists) {
		printf("%s: down\n", state->resource);
		return;
	}
	drbd_redundancy_text(state, text, sizeof text);
	printf("%s: %s, score %d, %s\n", state->resource, drbd_role_name(state->role),
	       disk_score(state), text[0] ? text : "redundant");
}

static int verb_monitor(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct drbd_state state;
	struct disk_opts opts;
	int r = read_opts(c, &opts, err);

	if (r == 0)
		r = disk_monitor(&opts, ret_code, &state, err);
	if (r == 0)
		print_state(c, &state);
	return r;
}

static int verb_notify(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct disk_opts opts;
	int r = read_opts(c, &opts, err);

	(void)ret_code;
	opts.promoting = cli_get(c, "promoting");
	return r < 0 ? r : disk_notify(&opts, cli_get(c, "event") ? cli_get(c, "event") : "", err);
}

static int verb_validate(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct disk_opts opts;
	int64_t level;
	int r = read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0)
		r = cli_get_int(c, "level", 0, 20, &level, err);
	return r < 0 ? r : disk_validate(&opts, (int)level, err);
}

static int owner_minor(const struct disk_opts *opts, int *ret_minor, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = drbd_conf_load(opts->resource, opts->deadline, &conf, err);

	if (r == 0 && (conf.nvolumes == 0 || conf.volumes[0] != 0))
		r = error_set(err, OCF_ERR_INSTALLED, EINVAL, "DRBD resource '%s' has no volume 0",
			      opts->resource);
	if (r == 0)
		*ret_minor = conf.minors[0];
	return r;
}

static int verb_stamp_show(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	ferry_autofree char *json = NULL;
	enum owner_state state;
	struct owner_record owner;
	struct disk_opts opts;
	char why[160];
	int minor, r = read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0)
		r = owner_minor(&opts, &minor, err);
	if (r == 0)
		r = owner_disk_read(minor, opts.deadline, &state, &owner, why, sizeof why, err);
	if (r < 0)
		return r;
	if (state == OWNER_FOREIGN)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the last MiB of volume 0 of '%s' holds something that is no "
				 "stamp: %s",
				 opts.resource, why);
	if (state == OWNER_ABSENT) {
		cli_answer(c, "stamp", NULL);
		if (!cli_json(c))
			puts("no stamp: the resource is fresh");
		return 0;
	}
	json = owner_to_json(&owner);
	if (!json)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to print a stamp");
	cli_answer(c, "stamp", json_tokener_parse(json));
	if (!cli_json(c))
		puts(json);
	return 0;
}

static int verb_stamp_init(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct disk_opts opts;
	int64_t data_size = 0;
	int minor, r = read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0 && cli_get(c, "data-size"))
		r = cli_get_int(c, "data-size", 1, INT64_MAX, &data_size, err);
	if (r == 0 && !cli_flag(c, "yes"))
		r = error_set(err, OCF_ERR_ARGS, EINVAL,
			      "this writes over the first 12 KiB of the last MiB of volume 0: say "
			      "--yes if the guest's data ends before it");
	if (r == 0)
		r = owner_minor(&opts, &minor, err);
	return r < 0 ? r : owner_disk_clear(minor, (uint64_t)data_size, opts.deadline, err);
}

static const struct cli_verb verbs[] = {
	{ "start", "bring the resource up and create its closed gates", "drbd-resource",
	  "instance dual-primary", false, verb_start },
	{ "stop", "remove the gates and take the resource down", "drbd-resource",
	  "instance dual-primary", false, verb_stop },
	{ "promote", "make it Primary here; never by force", "drbd-resource",
	  "instance dual-primary", false, verb_promote },
	{ "demote", "make it Secondary here", "drbd-resource", "instance dual-primary", false,
	  verb_demote },
	{ "monitor", "0 Secondary, 8 Primary, 7 down, 1 or 9 failed", "drbd-resource",
	  "instance dual-primary probe", true, verb_monitor },
	{ "notify", "what a change of a peer asks for: score, two Primaries", "drbd-resource",
	  "instance dual-primary event promoting", true, verb_notify },
	{ "validate", "check the parameters; at level 10 DRBD's configuration too", "drbd-resource",
	  "instance dual-primary level", true, verb_validate },
	{ "owner-show", "print the stamp, on a Primary", "drbd-resource", "", true,
	  verb_stamp_show },
	{ "owner-init", "make the stamp's place empty, on a Primary", "drbd-resource",
	  "yes data-size", false, verb_stamp_init },
	{ NULL, NULL, NULL, NULL, false, NULL },
};

/* No DRBD resource can have an invalid name. */
static bool nothing_here(const struct cli *c)
{
	const char *resource;

	return cli_get_name(c, "drbd-resource", &resource, NULL) < 0;
}

static const struct cli_program program = {
	.stop = "stop",
	.nothing_here = nothing_here,
	.name = "ferry-drbd",
	.forgiving = "stop demote",
	.summary = "brings a guest's DRBD resource up, switches its role, shows its stamp",
	.options = options,
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
