/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry repair: show the plans of all guests, ask once, and carry them out. */
#include "lib/admin/repair/repair.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/admin/setup/setup.h"
#include "lib/admin/setup/tls.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"

struct item {
	const char *id;
	char *label; /* ID, and the DRBD resource if the guest has several */
	struct repair repair;
	struct ferry_error error;
	struct json_object *answer;
	bool has_changes;
};

static struct item *item_new(const struct managed_guest *guest, unsigned int disk_index,
			     const struct repair_opts *opts, struct json_object *answers)
{
	const char *resource = guest->disk ? inventory_drbd(guest->disks->pdata[disk_index]) : "";
	struct item *item = g_new0(struct item, 1);

	item->id = guest->id;
	item->label = guest->disks->len > 1 ? g_strdup_printf("%s (%s)", guest->id, resource)
					    : g_strdup(guest->id);
	item->repair.opts = opts;
	item->repair.disk_index = disk_index;
	item->answer = JSON_STRINGS({ "guest", guest->id }, { "resource", resource });
	json_append(answers, item->answer);
	return item;
}

static void item_free(void *data)
{
	struct item *item = data;

	repair_clear(&item->repair);
	g_free(item->label);
	g_free(item);
}

static void show_progress(const struct repair_progress *progress)
{
	const double done = (double)progress->done, total = (double)MAX(progress->total, 1);
	g_autoptr(GString) text = g_string_new(NULL);

	g_string_printf(text, "%s %d%% of %.0f MiB", progress->activity, (int)(100 * done / total),
			total / MIB);
	if (progress->rate > 0)
		progress_append_rate(text, progress->rate, (total - done) / progress->rate);
	progress_show(progress->guest, text->str);
}

static int check_options(const struct cli *cli, const struct params *options,
			 struct ferry_error *err)
{
	if (options->keep && (!options->guest || options->node))
		return cli_refuse(cli, "keep", err, "name one guest, and leave out --node");
	if (options->save && !options->keep)
		return cli_refuse(cli, "save", err,
				  "it copies the replica that --keep gives up; add --keep NODE");
	if (options->overwrite && (!options->guest || !options->node))
		return cli_refuse(cli, "overwrite", err,
				  "name the guest, and the device's node with --node");
	if (options->replace && (!options->node || g_str_equal(options->node, options->replace)))
		return cli_refuse(cli, "replace", err,
				  "name the new node with --node; a node that keeps its name needs "
				  "no --replace");
	if (options->add && (!options->node || options->replace))
		return cli_refuse(cli, "add", err,
				  "name the new node with --node, and leave out --replace");
	if (options->network && !options->add && !options->replace)
		return cli_refuse(cli, "network", err, "it applies only to --add and --replace");
	return 0;
}

static int check_node(const struct view *view, const char *name, struct ferry_error *err)
{
	const struct view_node *node = name ? view_require_node(view, name, err) : NULL;

	if (name && !node)
		return -ENOENT;
	if (node && !node->online)
		return error_fail(err, EHOSTDOWN,
				  "%s is offline; start corosync and Pacemaker there", name);
	return 0;
}

/* The old node gets banned, which must not move or stop anything. */
static int check_replaced(const struct view *view, const char *name, struct ferry_error *err)
{
	const struct view_node *node = name ? view_find_node(view, name) : NULL;

	if (!node || !node->online || view_node_is(node, "standby"))
		return 0;
	return error_fail(err, EBUSY,
			  for_shell("--replace \"%s\": that node is in use; first run: crm node "
				    "standby %s"),
			  name, name);
}

/* Whether ferry setup has been run on some other node, but not on NAME. */
static bool needs_setup(const struct view *view, const char *name, struct ferry_deadline deadline)
{
	bool others_have = false, lacks = false;

	view_for_each_node (node, view) {
		json_auto struct json_object *reply = NULL;
		bool has;

		if (!node->online ||
		    view_call(view, node->name, &setup_credentials_op,
			      JSON_STRINGS({ "node", node->name }), deadline, &reply, NULL) < 0)
			continue;
		has = json_get_optional(json_object_object_get(reply, tls_name(TLS_QEMU)),
					"authority");
		if (g_str_equal(node->name, name))
			lacks = !has && json_get_bool(reply, "hypervisor");
		else
			others_have |= has;
	}
	return lacks && others_have;
}

static void plan_item(const struct cli *cli, struct item *item)
{
	const struct repair *repair = &item->repair;

	if (repair_plan(&item->repair, item->id, &item->error) < 0)
		g_ptr_array_set_size(repair->plan, 0);
	item->has_changes = repair->plan->len > 0;
	add_strings(item->answer, "notes", repair->notes);
	add_strings(item->answer, "changes", repair->plan);
	ptr_array_for_each (const char, line, repair->notes)
		say_line(cli, "%s: %s.", item->label, line);
	if (item->has_changes)
		say(cli, "The plan for %s:\n", item->label);
	ptr_array_for_each (const char, line, repair->plan)
		say_line(cli, "    %s", line);
}

static void finish_item(const struct cli *cli, const struct params *options, struct item *item)
{
	const char *outcome = "is repaired";

	if (!item->has_changes)
		outcome = "needs no repair";
	if (item->has_changes && (options->dry_run || options->no_wait)) {
		outcome = options->dry_run ? "was not changed, as this is a dry run"
					   : "is being repaired; see ferry status";
		if (item->repair.obstacle.code)
			error_copy(&item->error, &item->repair.obstacle);
	} else {
		repair_finish(&item->repair, &item->error);
	}
	progress_end();
	if (!item->error.code)
		say(cli, "%s %s.\n", item->label, outcome);
}

static void warn_of_victims(const struct item *item)
{
	const struct sides *sides = &item->repair.sides;

	if (!item->repair.victims_may_wait)
		return;
	for_each_side (side, sides) {
		/* During a resync, only the source's state is renewed. */
		const struct drbd_peer *peer = side_find_peer(sides->source, side);

		if (side->is_victim && !(peer && peer->connected))
			log_warning("%s: %s may still discard its data when it connects to %s; "
				    "to see whether you can still choose, run: ferry repair %s "
				    "--dry-run",
				    item->label, side->name, sides->source->name, item->id);
	}
}

static int report_errors(const GPtrArray *items, struct ferry_error *err)
{
	unsigned int failures = 0;

	ptr_array_for_each (struct item, item, items) {
		g_autofree char *text = printable(item->error.text);

		if (!item->error.code)
			continue;
		warn_of_victims(item);
		json_add_string(item->answer, "error", text);
		if (items->len == 1)
			return error_set(err, item->error.code, EIO, "%s: %s", item->label, text);
		log_error("%s: %s", item->label, text);
		failures++;
	}
	if (failures > 0)
		return error_fail(err, EIO, "%u of %u repairs are not complete", failures,
				  items->len);
	return 0;
}

/* A guest is stopped and started only if all of its disks get the data of the same side. */
static bool may_proceed(const GPtrArray *items, struct item *item)
{
	ptr_array_for_each (const struct item, other, items)
		if (other->id == item->id && other->error.code && repair_stops_guest(&item->repair))
			error_fail(&item->error, EBUSY, "this must wait for the repair of %s",
				   other->label);
	return !item->error.code;
}

static void begin_items(const GPtrArray *items)
{
	ptr_array_for_each (struct item, item, items)
		if (may_proceed(items, item))
			repair_begin(&item->repair, &item->error);
	ptr_array_for_each (struct item, item, items) {
		if (may_proceed(items, item))
			repair_release(&item->repair, &item->error);
		if (item->error.code && repair_stops_guest(&item->repair))
			log_warning("%s may stay stopped until this command succeeds; see \"A "
				    "split brain\" in " DRBD_REPAIR_GUIDE,
				    item->id);
	}
}

/* One guest's failure must not leave the others without redundancy. All resyncs run at once. */
static int run_items(const struct cli *cli, const struct params *options, const GPtrArray *items,
		     bool setup, struct ferry_error *err)
{
	bool has_changes = setup;
	int r = 0;

	ptr_array_for_each (struct item, item, items) {
		plan_item(cli, item);
		has_changes |= item->has_changes;
	}
	if (setup)
		say(cli, "%s has no certificates, so ferry setup is run too.\n", options->node);
	if (has_changes && !options->dry_run) {
		r = require_consent(options, err);
		if (r < 0)
			return r;
		begin_items(items);
		/* It comes after the DRBD files, in which it looks for shared secrets. */
		if (setup)
			r = cmd_setup(cli, &(struct params){ .yes = options->yes }, err);
	}
	ptr_array_for_each (struct item, item, items)
		if (r == 0 && !item->error.code)
			finish_item(cli, options, item);
	return report_errors(items, err) < 0 ? -EIO : r;
}

int cmd_repair(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	const struct repair_opts opts = {
		.node = options->node,
		.keep = options->keep,
		.files_from = options->files_from,
		.save = options->save,
		.vg = options->vg,
		.overwrite = options->overwrite,
		.replace = options->replace,
		.network = options->network,
		.add = options->add,
		.deadline = cli_deadline(cli),
		.progress = show_progress,
	};
	view_auto struct view view = { 0 };
	g_autoptr(GPtrArray) items = g_ptr_array_new_with_free_func(item_free);
	struct json_object *answers = json_add_array(cli_answer(cli), "guests");
	int r = check_options(cli, options, err);

	setlinebuf(stdout);
	node_keep_connections();
	if (r == 0)
		r = view_load(&view, options->guest, VIEW_LIVE | VIEW_NO_REPORTS, opts.deadline,
			      err);
	if (r == 0)
		r = check_node(&view, options->node ? options->node : options->keep, err);
	if (r == 0)
		r = check_replaced(&view, options->replace, err);
	if (r < 0)
		return r;
	ptr_array_for_each (const struct managed_guest, guest, view.guests)
		for (unsigned int i = 0; i < MAX(guest->disks->len, 1); i++)
			g_ptr_array_add(items, item_new(guest, i, &opts, answers));
	return run_items(cli, options, items,
			 options->node && needs_setup(&view, options->node, opts.deadline), err);
}
