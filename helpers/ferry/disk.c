/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry disk list, add, grow and remove. */
#include "lib/admin/disk/disk.h"

#include <errno.h>
#include <inttypes.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/util/log.h"
#include "lib/util/units.h"

static void list_volume(const struct cli *cli, const struct disk_job *job,
			const struct domxml_disk *disk, unsigned int number,
			struct json_object *item)
{
	struct json_object *replicas = json_add_object(item, "replicas");
	const uint64_t bytes = disk_get_bytes(job, number);
	g_autofree char *size =
		bytes ? g_strdup_printf("%" PRIu64 "M", bytes / MIB) : g_strdup("?");
	g_autoptr(GString) storage = g_string_new(NULL);

	json_add_u64(item, "volume", number);
	json_add_u64(item, "bytes", bytes);
	g_string_printf(storage, "DRBD %s/%u", job->guest->resource, number);
	array_for_each (node, job->nodes, job->nnodes) {
		struct json_object *volume = disk_get_volume(node, number);

		if (json_add(replicas, node->name, json_object_get(volume)))
			g_string_append_printf(storage, ", %s:%s%s", node->name,
					       json_get_string(volume, "path"),
					       json_get_optional(volume, "pool") ? " (thin)" : "");
	}
	say_line(cli, "%-6s %-7s %9s  %s", disk->target, disk->bus, size, storage->str);
}

int cmd_disk_list(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	struct json_object *items = json_add_array(cli_answer(cli), "disks");
	admin_guest_auto struct admin_guest guest = { 0 };
	disk_job_auto struct disk_job job = { .guest = &guest };
	int r = admin_guest_load(&guest, options->guest, cli_deadline(cli), err);

	if (r == 0 && guest.resource[0])
		r = disk_survey(&job, err);
	if (r < 0)
		return r;
	array_for_each (node, job.nodes, job.nnodes)
		if (!node->facts)
			log_warning("%s", node->error.text);
	say(cli, "%-6s %-7s %9s  %s\n", "DISK", "BUS", "SIZE", "STORAGE");
	domxml_for_each_disk (disk, guest.def) {
		const int volume =
			guest.resource[0] ? domxml_gate_volume(disk, guest.resource) : -1;
		struct json_object *item =
			JSON_STRINGS({ "target", disk->target }, { "bus", disk->bus },
				     { "source", disk->source });

		json_append(items, item);
		if (volume >= 0)
			list_volume(cli, &job, disk, (unsigned int)volume, item);
		else
			say_line(cli, "%-6s %-7s %9s  %s", disk->target, disk->bus, "-",
				 disk->source);
	}
	return 0;
}

static int read_size(const struct cli *cli, const char *size, struct disk_request *request,
		     struct ferry_error *err)
{
	request->is_increase = request->action == DISK_GROW && size[0] == '+';
	request->bytes = disk_parse_size(size + request->is_increase);
	if (request->bytes == 0)
		return cli_refuse(cli, "size", err,
				  "expected a whole number with the unit M, G or T, as in 20G");
	return 0;
}

static void show_plan(const struct cli *cli, const struct disk_job *job)
{
	static const char *const verbs[] = { "Add", "Grow", "Remove" };
	const struct disk_change *change = &job->change;

	say(cli, "%s %s of %s, %s %" PRIu64 " MiB%s:\n", verbs[change->action], change->target,
	    change->domain, change->action == DISK_GROW ? "to" : "with", change->bytes / MIB,
	    job->is_resumed ? " (continued)" : "");
	array_for_each (place, change->places, change->nplaces) {
		g_autofree char *lv = disk_change_lv(change, place);

		if (place->vg[0])
			say_line(cli, "  %s: create /dev/%s%s%s", place->host, lv,
				 place->pool[0] ? " in the thin pool " : "", place->pool);
	}
	array_for_each (node, job->nodes, job->nnodes) {
		struct json_object *volume = disk_get_volume(node, change->volume);
		const char *path = json_get_string(volume, "path");

		if (!volume || change->action == DISK_ADD)
			continue;
		if (change->action == DISK_GROW)
			say_line(cli, "  %s: extend %s", node->name, path);
		else if (json_get_bool(volume, "is_ours"))
			say_line(cli, "  %s: DELETE %s and its data", node->name, path);
		else
			say_line(cli, "  %s: keep %s, which Ferry has not made", node->name, path);
	}
}

static int run(const struct cli *cli, const struct params *options, struct disk_job *job,
	       struct ferry_error *err)
{
	const struct disk_change *change = &job->change;
	int r = 0;

	show_plan(cli, job);
	json_add_u64(cli_answer(cli), "volume", change->volume);
	json_add_u64(cli_answer(cli), "bytes", change->bytes);
	if (change->action == DISK_REMOVE && !options->dry_run)
		r = require_consent(options, err);
	if (r < 0)
		return r;
	r = disk_run(job, options->dry_run, err);
	if (r < 0)
		log_warning("%s: not finished; run this command again, on any node%s",
			    change->domain, change->committed ? "" : ", or undo it with --abort");
	else if (options->dry_run)
		say(cli, "Nothing was changed, as this is a dry run.\n");
	else if (change->action == DISK_REMOVE)
		say(cli, "%s no longer has %s.\n", change->domain, change->target);
	else
		say(cli, "%s of %s has %" PRIu64 " MiB.\n", change->target, change->domain,
		    change->bytes / MIB);
	return r;
}

static int change_disk(const struct cli *cli, const struct params *options, enum disk_action action,
		       struct ferry_error *err)
{
	struct disk_request request = { action, options->disk, .vg = options->vg,
					.thin_pool = options->thin_pool };
	admin_guest_auto struct admin_guest guest = { 0 };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	disk_job_auto struct disk_job job = { &guest, announce_step, progress_show_bytes,
					      .arg = (void *)cli };
	int r = options->size ? read_size(cli, options->size, &request, err) : 0;

	if (options->abort && options->dry_run)
		return cli_refuse(cli, "dry_run", err, "not with --abort");
	node_keep_connections();
	if (r == 0)
		r = admin_guest_load(&guest, options->guest, cli_deadline(cli), err);
	if (r == 0)
		r = admin_guest_lock(&guest, &lock, JOB_DISK, options->dry_run, err);
	if (r == 0)
		r = options->abort ? disk_abort(&job, &request, err)
				   : disk_plan(&job, &request, err);
	if (r < 0)
		return r;
	if (options->abort)
		say(cli, "The change of %s is undone.\n", options->disk);
	else
		r = run(cli, options, &job, err);
	json_add_string(cli_answer(cli), "pending", job.pending);
	if (r == 0 && job.pending)
		log_warning("the guest does not see this change of %s yet (%s); run: ferry restart "
			    "%s",
			    options->disk, job.pending, guest.id);
	return r;
}

int cmd_disk_add(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	return change_disk(cli, options, DISK_ADD, err);
}

int cmd_disk_grow(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	return change_disk(cli, options, DISK_GROW, err);
}

int cmd_disk_remove(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	return change_disk(cli, options, DISK_REMOVE, err);
}
