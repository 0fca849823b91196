/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry restore. */
#include "lib/admin/backup/restore.h"

#include <errno.h>
#include <inttypes.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"

static int configure(void *arg, const struct conversion *conv, struct ferry_error *err)
{
	return configure_converted(arg, conv, false, err);
}

/* Returns 1 if an earlier run has begun to create the guest, else 0 or -errno. */
static int read_journal(const struct restore *restore, struct conversion *conv,
			struct ferry_error *err)
{
	const int r = journal_read(restore->def->name, conv, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (!conv->blank || !strstr(conv->xml, restore->def->uuid))
		return error_fail(err, EBUSY,
				  "another %s is being converted or restored; first finish that, "
				  "or choose a new name with --as",
				  conv->domain);
	return 1;
}

static int plan_new(const struct cli *cli, const struct params *options,
		    const struct restore *restore, struct conversion *conv, struct ferry_error *err)
{
	int r;

	conv->params =
		g_strdup(options->params ? options->params : restore->backup->manifest.params);
	r = restore_plan_new(restore, conv, err);
	if (r < 0)
		return r;
	return configure_converted(cli, conv, true, err);
}

static int plan(const struct cli *cli, const struct params *options, struct restore *restore,
		struct conversion *conv, struct ferry_error *err)
{
	const int r = restore_plan(restore, err);

	if (r < 0)
		return r;
	if (r == 0)
		return plan_new(cli, options, restore, conv, err);
	if (g_strcmp0(options->as, restore->backup->manifest.domain) == 0 &&
	    !restore_is_unfinished(restore))
		return cli_refuse(cli, "as", err,
				  "that is the original; to overwrite it, leave this out");
	if (options->params || options->peer || options->tiebreaker || options->network ||
	    options->vg || options->thin_pool)
		log_warning("%s exists, and keeps its parameters, nodes and volumes",
			    restore->guest.id);
	return 0;
}

static void show_plan(const struct cli *cli, const struct restore *restore,
		      const struct conversion *conv)
{
	g_autofree char *peers = conversion_join_peers(conv, " and ");

	say_line(cli, "Restore %s %s:", conv->blank ? "as the new guest" : "over",
		 restore->def->name);
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		g_autofree char *lv = replica_lv(&conv->replica, i);

		g_ptr_array_add(restore->plan,
				g_strdup_printf("create %s, with %" PRIu64
						" MiB, as %s on %s and %s",
						conv->disks[i].target, conv->replica.bytes[i] / MIB,
						lv, conv->node, peers));
	}
	if (conv->blank && conv->params[0])
		g_ptr_array_add(restore->plan,
				g_strconcat("give its resource ", conv->params, NULL));
	add_strings(cli_answer(cli), "changes", restore->plan);
	ptr_array_for_each (const char, line, restore->plan)
		say_line(cli, "  %s", line);
}

static int create_guest(struct restore *restore, struct conversion *conv, struct job_lock *lock,
			struct ferry_error *err)
{
	int r = job_lock_cluster(lock, JOB_RESTORE_NEW, false, restore->opts->deadline, err);

	if (r == 0)
		r = convert_run(conv, restore->opts, err);
	if (r == 0)
		r = job_lock_cluster(lock, JOB_RESTORE, false, restore->opts->deadline, err);
	if (r < 0)
		return r;
	r = restore_plan(restore, err);
	if (r == 0)
		return error_fail(err, ENOENT, "%s has been removed meanwhile", conv->domain);
	return MIN(r, 0);
}

static int run(const struct cli *cli, struct restore *restore, struct conversion *conv,
	       struct job_lock *lock, struct ferry_error *err)
{
	const struct admin_guest *guest = &restore->guest;
	int r = conv->blank ? create_guest(restore, conv, lock, err) : 0;

	if (r == 0)
		r = restore_run(restore, err);
	progress_end();
	if (r < 0) {
		log_warning("%s may stay stopped until this command succeeds; run it again",
			    restore->def->name);
		return r;
	}
	if (guest->state.node[0])
		say(cli, "%s is restored, and runs on %s.\n", guest->id, guest->state.node);
	else if (guest->state.disabled)
		say(cli, for_shell("%s is restored. To start it: crm resource start %s\n"),
		    guest->id, guest->id);
	else
		return error_fail(err, EIO, "%s is restored, but has not started; see ferry status",
				  guest->id);
	return 0;
}

static int abort_restore(const struct cli *cli, struct restore *restore, struct conversion *conv,
			 struct ferry_error *err)
{
	const char *name = restore->def->name;
	const int r =
		conv->blank ? convert_abort(conv, restore->opts, err) : restore_abort(restore, err);

	if (r == 0)
		say_line(cli, "The restore of %s is undone.", name);
	if (r != -EALREADY && r != -EUCLEAN)
		return r;
	error_clear(err);
	return error_fail(err, -r,
			  "%s has no complete data to return to; restore any backup of it, or run: "
			  "ferry remove '%s' --purge",
			  name, name);
}

static int verify(const struct cli *cli, const struct restore *restore, struct ferry_error *err)
{
	const struct backup *backup = restore->backup;
	const int r = backup_verify_chain(restore->chain, progress_show_bytes, err);

	progress_end();
	if (r == 0)
		say_line(cli, "%s, the backup of %s from %s, is intact.", backup->path,
			 backup->manifest.domain, backup->manifest.time);
	return r;
}

int cmd_restore(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	const struct convert_opts opts = { .peer = options->peer,
					   .tiebreaker = options->tiebreaker,
					   .vg = options->vg,
					   .thin_pool = options->thin_pool,
					   .network = options->network,
					   .deadline = cli_deadline(cli),
					   .announce = announce_step,
					   .progress = progress_show_bytes,
					   .configure = configure,
					   .arg = (void *)cli };
	ferry_cleanup(restore_clear) struct restore restore = { .opts = &opts };
	ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int r;

	if (options->abort && (options->dry_run || options->verify))
		return cli_refuse(cli, "abort", err, "not with --dry-run or --verify");
	node_keep_connections();
	r = restore_load(&restore, options->path, options->config, options->as, err);
	if (r == 0 && !options->abort)
		r = verify(cli, &restore, err);
	if (r < 0 || options->verify)
		return r;
	r = job_lock_node(&lock, restore.def->name, deadline_in(0), err);
	if (r == 0)
		r = read_journal(&restore, &conv, err);
	if (r >= 0)
		r = job_lock_cluster(&lock, conv.blank ? JOB_RESTORE_NEW : JOB_RESTORE,
				     options->dry_run, opts.deadline, err);
	if (r < 0)
		return r;
	if (options->abort)
		return abort_restore(cli, &restore, &conv, err);
	if (!conv.blank)
		r = plan(cli, options, &restore, &conv, err);
	if (r < 0)
		return r;
	show_plan(cli, &restore, &conv);
	if (options->dry_run) {
		say(cli, "Nothing was changed, as this is a dry run.\n");
		return 0;
	}
	r = conv.blank ? 0 : require_consent(options, err);
	if (r < 0)
		return r;
	return run(cli, &restore, &conv, &lock, err);
}
