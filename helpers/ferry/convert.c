/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry convert: the command line and the output of a conversion (lib/admin/convert/convert.h). */
#include "lib/admin/convert/convert.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/job/lock.h"
#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"
#include "lib/util/xml.h"

#define TERMINAL_INTERVAL_MS 500

struct command {
	const struct cli *cli;
	struct params options;
	struct drbd_conf conf; /* of the resource that --to-plain leaves; may be empty */

	/* The progress meter */
	const char *phase; /* NULL between phases */
	int64_t start_ms, shown_ms;
	uint64_t start_bytes;
};

/* On a terminal, one line is updated in place. */
static void show_progress(void *arg, const char *phase, uint64_t done, uint64_t total)
{
	struct command *cmd = arg;
	const bool terminal = isatty(STDERR_FILENO), last = done == total;
	const int64_t now = now_ms();
	g_autoptr(GString) text = g_string_new(NULL);
	double rate;

	if (total == 0)
		return;
	if (phase != cmd->phase) {
		cmd->phase = phase;
		cmd->start_ms = cmd->shown_ms = now;
		cmd->start_bytes = done;
	}
	if (!last &&
	    now - cmd->shown_ms < (terminal ? TERMINAL_INTERVAL_MS : PROGRESS_LOG_INTERVAL_MS))
		return;
	cmd->shown_ms = now;
	rate = ((double)done - (double)cmd->start_bytes) * 1000 / (double)(now - cmd->start_ms + 1);
	if (!last)
		g_string_printf(text, " of %.0f MiB", (double)total / MIB);
	if (!last && rate > 0)
		progress_append_rate(text, rate, (double)(total - done) / rate);
	fprintf(stderr, "%s%s: %d%%%s%s", terminal ? "\r\033[K" : "", phase,
		(int)(100.0 * (double)done / (double)total), text->str,
		last || !terminal ? "\n" : "");
	if (last)
		cmd->phase = NULL;
}

static void show_step(void *arg, const struct job_step *step)
{
	const struct command *cmd = arg;

	say(cmd->cli, "Step: %s\n", step->description);
}

static int configure(void *arg, const struct conversion *conv, struct ferry_error *err)
{
	const struct command *cmd = arg;

	return configure_converted(cmd->cli, conv, false, err);
}

static void show_plan(const struct command *cmd, const struct conversion *conv, const char *verb)
{
	const struct replica *replica = &conv->replica;

	say(cmd->cli, "%s %s to %s:\n", verb, conv->domain,
	    conv->to_plain ? "plain images" : "DRBD");
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		const struct convert_disk *disk = &conv->disks[i];
		g_autofree char *lv = replica_lv(replica, i);

		if (conv->to_plain)
			say(cmd->cli, "  %s: %s -> %s\n", disk->target, disk->source, disk->dest);
		else
			say(cmd->cli, "  %s: %s -> /dev/drbd%u on %s, %.0f MiB\n", disk->target,
			    disk->source, replica->minors[i], lv, (double)replica->bytes[i] / MIB);
	}
	if (conv->to_plain)
		return;
	if (conversion_in_place(conv))
		say(cmd->cli, "  In place: the logical volumes are renamed%s\n",
		    conv->was_running ? ", and the guest pauses to be saved and restored" : "");
	if (conversion_in_place(conv))
		say(cmd->cli, "  DRBD's metadata is in new volumes, %s-meta0 and so on%s\n",
		    conv->resource,
		    replica_is_gated(replica) ? "; the first disk's volume grows by one extent"
					      : "");
	if (!replica_is_gated(replica))
		say(cmd->cli, "  Active-passive, with %.0f MiB for checkpoints on /dev/drbd%u\n",
		    (double)replica->bytes[replica->owner_volume] / MIB,
		    replica->minors[replica->owner_volume]);
	say(cmd->cli, "  DRBD resource %s: %s (%s)", conv->resource, conv->node,
	    replica->hosts[0].address);
	for (unsigned int i = 1; i < replica->nhosts; i++)
		say(cmd->cli, " and %s%s (%s)",
		    replica_host_has_disk(replica, i) ? "" : "the tiebreaker ", conv->peers[i - 1],
		    replica->hosts[i].address);
	say(cmd->cli, ", port %u\n", replica->port);
	say(cmd->cli, "  %s on each node replaces libvirt's definition\n", conv->config);
}

static void show_resumption(const struct command *cmd, const struct conversion *conv)
{
	static const char *const choices[] = { "peer",	  "tiebreaker", "vg",	   "thin_pool",
					       "network", "params",	"in_place" };
	bool ignored = !g_str_equal(cmd->options.directory, DEFAULT_IMAGE_DIR);

	show_plan(cmd, conv,
		  cmd->options.dry_run ? "Would continue converting" : "Still converting");
	say(cmd->cli, "  %u of %u disks are switched; each step does only what is left of it\n",
	    conversion_switched(conv), conv->ndisks);
	for (size_t i = 0; i < G_N_ELEMENTS(choices); i++)
		ignored |= cli_get(cmd->cli, choices[i]) != NULL;
	if (ignored && !conv->configured)
		log_warning("%s keeps the nodes, storage and --params that its conversion began "
			    "with; to change those, first --abort",
			    conv->domain);
}

static void show_abort(const struct command *cmd, const struct conversion *conv)
{
	g_autofree char *peers = conversion_join_peers(conv, " and ");

	say(cmd->cli, "%s the conversion of %s:\n", cmd->options.dry_run ? "Would undo" : "Undoing",
	    conv->domain);
	if (cmd->options.discard)
		say(cmd->cli,
		    "  leave the guest on DRBD, without what it has written to its images\n");
	else if (conversion_in_place(conv))
		say(cmd->cli, "  give the guest its logical volumes back, under their old names\n");
	else if (conv->step >= CONVERT_SWITCH || conversion_switched(conv) > 0)
		say(cmd->cli, "  copy the disks that are on DRBD to images in %s\n",
		    cmd->options.directory);
	else if (!conv->has_replica)
		say(cmd->cli, "  delete the new images, and leave the guest on DRBD\n");
	conversion_for_each_disk (disk, conv)
		if (disk->switched && !conv->to_plain && !conversion_in_place(conv))
			say(cmd->cli, "  keep %s, which is outdated\n", disk->source);
	if (conv->has_replica)
		say(cmd->cli, "  delete DRBD resource %s and its %svolumes in %s, on %s and %s\n",
		    conv->resource, conversion_in_place(conv) ? "other " : "", conv->replica.vg,
		    conv->node, peers);
}

static void answer(const struct cli *cli, const struct conversion *conv)
{
	g_autofree char *peers = conversion_join_peers(conv, " ");
	struct json_object *disks = json_object_new_array();

	conversion_for_each_disk (disk, conv) {
		struct json_object *item = json_append_object(disks);

		json_add_string(item, "target", disk->target);
		json_add_string(item, "source", disk->source);
		json_add_string(item, "destination", disk->dest);
	}
	json_add_string(cli_answer(cli), "drbd_resource", conv->resource);
	json_add_string(cli_answer(cli), "peer", peers);
	json_add(cli_answer(cli), "disks", disks);
}

static bool was_copied(const struct conversion *conv, int volume)
{
	g_autofree char *gate = g_strdup_printf("ferry-%s-%d", conv->resource, volume);

	conversion_for_each_disk (disk, conv)
		if (g_str_has_suffix(disk->source, gate))
			return true;
	return false;
}

static void show_plain_result(const struct command *cmd, const struct conversion *conv)
{
	say(cmd->cli, "%s is an ordinary libvirt domain on %s, with:\n", conv->domain, conv->node);
	conversion_for_each_disk (disk, conv)
		say(cmd->cli, "  %s\n", disk->dest);
	if (conv->has_replica)
		say(cmd->cli, "The images that these replace are outdated.\n");
	else
		say(cmd->cli,
		    "These are outdated now. Delete them when you wish. The other nodes' may have "
		    "other names; see the resource's .unused file in /etc/drbd.d:\n");
	for (unsigned int i = 0; i < cmd->conf.nvolumes; i++) {
		g_autofree char *vg = g_path_get_dirname(cmd->conf.disks[i]);
		g_autofree char *meta = g_strdup_printf("%s/%s-meta%u", vg, conv->resource, i);

		if (!was_copied(conv, cmd->conf.volumes[i]))
			continue;
		say(cmd->cli, "  %s\n", cmd->conf.disks[i]);
		if (access(meta, F_OK) == 0) /* of a conversion in place */
			say(cmd->cli, "  %s\n", meta);
	}
	for (unsigned int i = 0; i < cmd->conf.nvolumes; i++)
		if (!was_copied(conv, cmd->conf.volumes[i]))
			say(cmd->cli, "%s was not copied, because it is no disk of the guest.\n",
			    cmd->conf.disks[i]);
}

static void show_sources(const struct command *cmd, const struct conversion *conv)
{
	g_autoptr(GString) outdated = g_string_new(NULL);

	conversion_for_each_disk (disk, conv) {
		g_autofree char *remainder = convert_describe_remainder(conv, disk);

		if (remainder)
			say(cmd->cli, "%s\n", remainder);
		else
			g_string_append_printf(outdated, "  %s\n", disk->source);
	}
	if (outdated->len == 0)
		say(cmd->cli, "Update your backup jobs.\n");
	else
		say(cmd->cli,
		    "These are outdated now. Update your backup jobs, and delete them when you "
		    "wish, unless other images have them as backing files:\n%s",
		    outdated->str);
}

static void show_drbd_result(const struct command *cmd, const struct conversion *conv)
{
	say(cmd->cli, "%s is managed by Pacemaker as the resource %s, on the DRBD resource %s.\n",
	    conv->domain, conv->instance, conv->resource);
	if (cmd->options.no_wait)
		say(cmd->cli,
		    "It can migrate or fail over once DRBD has synchronized: drbdadm status %s\n",
		    conv->resource);
	if (!conv->was_running)
		say(cmd->cli, for_shell("To start it: crm resource start %s\n"), conv->instance);
	if (!conversion_in_place(conv)) {
		show_sources(cmd, conv);
		return;
	}
	say(cmd->cli, "Update your backup jobs, and never write to these directly:\n");
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		g_autofree char *lv = replica_lv(&conv->replica, i);

		say(cmd->cli, "  /dev/%s, which was %s\n", lv, conv->disks[i].source);
	}
}

static int plan_plain(const struct command *cmd, struct conversion *conv,
		      const struct convert_opts *opts, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	const char *id;
	int r = resources_read_configuration(opts->deadline, &cib, err);

	if (r < 0)
		return r;
	id = find_guest_by_name(cib, cmd->options.guest);
	if (!id || !name_valid(id))
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "the cluster has no guest '%s'; see crm_resource --list",
				 conv->domain);
	strcpy(conv->instance, id);
	return convert_plan_plain(conv, opts, err);
}

static int plan_drbd(const struct command *cmd, struct conversion *conv,
		     const struct convert_opts *opts, struct ferry_error *err)
{
	g_auto(GStrv) params = NULL;
	int r;

	conv->params = g_strdup(cmd->options.params ? cmd->options.params : "");
	r = parse_vm_params(cmd->cli, conv->params, &params, err);
	if (r < 0)
		return r;
	r = convert_plan_drbd(conv, opts, err);
	if (r < 0)
		return r;
	return configure_converted(cmd->cli, conv, true, err);
}

static int check_options(const struct command *cmd, struct ferry_error *err)
{
	static const char *const only_to_drbd[] = { "peer",	 "tiebreaker", "vg",
						    "thin_pool", "network",    "params",
						    "no_wait",	 "in_place",   "abort" };
	const struct params *options = &cmd->options;

	for (size_t i = 0; options->to_plain && i < G_N_ELEMENTS(only_to_drbd); i++)
		if (cli_get(cmd->cli, only_to_drbd[i]))
			return cli_refuse(cmd->cli, only_to_drbd[i], err, "not with --to-plain");
	if (options->force && !options->to_plain)
		return cli_refuse(cmd->cli, "force", err, "only with --to-plain");
	if (options->discard && !options->abort)
		return cli_refuse(cmd->cli, "discard", err, "only with --abort");
	/* This precedes the lock, which would tell everybody to finish the abort. */
	if (options->abort && !g_str_equal(options->directory, DEFAULT_IMAGE_DIR) &&
	    !g_file_test(options->directory, G_FILE_TEST_IS_DIR))
		return cli_refuse(cmd->cli, "directory", err, "no such directory");
	return 0;
}

/* The lock says how to finish the job, which a command that will be refused must not change. */
static enum job_kind get_job_kind(const struct params *options)
{
	ferry_cleanup(conversion_clear) struct conversion old = { .xml = NULL };
	bool to_plain = options->to_plain;

	if (journal_read(options->guest, &old, NULL) == 0 && !old.configured)
		to_plain = old.to_plain;
	if (options->abort || conversion_is_reversed(&old))
		return JOB_CONVERT_ABORT;
	return to_plain ? JOB_CONVERT_TO_PLAIN : JOB_CONVERT;
}

/* Returns 1 if CONV is an unfinished conversion, 0 if it is a new plan, or -errno. */
static int load_or_plan(const struct command *cmd, struct conversion *conv,
			const struct convert_opts *opts, struct ferry_error *err)
{
	const struct params *options = &cmd->options;
	int r = journal_read(options->guest, conv, err);

	/* The conversion to DRBD lacks at most its handover to Pacemaker. */
	if (r == 0 && options->to_plain && !conv->to_plain && conv->configured) {
		if (!options->dry_run)
			r = convert_run(conv, opts, err);
		if (r < 0)
			return r;
		conversion_clear(conv);
		memset(conv, 0, sizeof *conv);
		r = -ENOENT;
	}
	if (r == 0 && !options->abort && conversion_is_reversed(conv))
		return error_set(err, OCF_ERR_ARGS, EBUSY,
				 "%s has an unfinished abort; run ferry convert with --abort",
				 conv->domain);
	if (r == 0 && !options->abort && conv->to_plain != options->to_plain)
		return error_set(err, OCF_ERR_ARGS, EBUSY,
				 "%s has an unfinished conversion; run ferry convert %s, or with "
				 "--abort",
				 conv->domain,
				 conv->to_plain ? "with --to-plain" : "without --to-plain");
	if (r != -ENOENT)
		return r < 0 ? r : 1;
	if (options->abort)
		return error_set(err, OCF_ERR_ARGS, ENOENT,
				 "%s has no unfinished conversion on this node; --to-plain undoes "
				 "a finished one",
				 options->guest);
	strcpy(conv->domain, options->guest);
	if (options->to_plain)
		return plan_plain(cmd, conv, opts, err);
	return plan_drbd(cmd, conv, opts, err);
}

static void on_interrupt(int sig)
{
	static const char text[] =
		"\nwarning: interrupted, but a copy may go on in the background; "
		"run this command again, or undo it with --abort\n";

	(void)io_write_all(STDERR_FILENO, text, sizeof text - 1);
	signal(sig, SIG_DFL);
	raise(sig);
}

static int run(struct command *cmd, struct conversion *conv, const struct convert_opts *opts,
	       struct ferry_error *err)
{
	int r;

	if (conv->to_plain && !conv->has_replica)
		drbd_conf_load(conv->resource, opts->deadline, &cmd->conf, NULL);
	signal(SIGINT, on_interrupt);
	signal(SIGTERM, on_interrupt);
	if (cmd->options.abort)
		r = convert_abort(conv, opts, err);
	else
		r = convert_run(conv, opts, err);
	if (cmd->phase && isatty(STDERR_FILENO))
		fputc('\n', stderr);
	if (r == -EALREADY)
		return error_set(err, OCF_ERR_ARGS, EALREADY,
				 "%s is converted already; use --to-plain", conv->domain);
	if (r < 0) {
		log_warning("%s: not finished; run this command again%s", conv->domain,
			    cmd->options.abort ? "" : ", or undo it with --abort");
		return r;
	}
	if (conv->to_plain && conversion_in_place(conv))
		say(cmd->cli, "%s is an ordinary guest on its logical volumes again.\n",
		    conv->domain);
	else if (cmd->options.discard)
		say(cmd->cli, "%s stays in the cluster, on DRBD.\n", conv->domain);
	else if (conv->step != CONVERT_FINISH)
		say(cmd->cli, "%s is as it was before.\n", conv->domain);
	else if (conv->to_plain)
		show_plain_result(cmd, conv);
	else
		show_drbd_result(cmd, conv);
	return 0;
}

int cmd_convert(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };
	struct command cmd = { .cli = cli, .options = *options };
	const struct convert_opts opts = { .peer = options->peer,
					   .tiebreaker = options->tiebreaker,
					   .vg = options->vg,
					   .thin_pool = options->thin_pool,
					   .network = options->network,
					   .directory = options->directory,
					   .bandwidth_mib = options->bandwidth_mib,
					   .in_place = options->in_place,
					   .no_wait = options->no_wait,
					   .recreate = options->recreate,
					   .force = options->force,
					   .discard = options->discard,
					   .deadline = cli_deadline(cli),
					   .announce = show_step,
					   .progress = show_progress,
					   .configure = configure,
					   .arg = &cmd };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int r = check_options(&cmd, err);

	if (r < 0)
		return r;
	r = job_lock_take(&lock, options->guest, get_job_kind(options), options->dry_run,
			  cli_deadline(cli), err);
	if (r < 0)
		return r;
	r = convert_check_no_migration(options->guest, err);
	if (r < 0)
		return r;
	r = load_or_plan(&cmd, &conv, &opts, err);
	if (r < 0)
		return r;
	if (options->abort && !conv.configured)
		show_abort(&cmd, &conv);
	else if (r > 0)
		show_resumption(&cmd, &conv);
	else
		show_plan(&cmd, &conv, options->dry_run ? "Would convert" : "Converting");
	if (!options->dry_run)
		r = run(&cmd, &conv, &opts, err);
	else if (!options->abort)
		r = convert_dry_run(&conv, &opts, err);
	answer(cli, &conv);
	return MIN(r, 0);
}
