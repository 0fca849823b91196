/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry migrate --to-cluster, and its recovery: the output of lib/admin/cross/cross.h. */

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/util/units.h"

#define REPORT_MAX 65536

/*
 * Memory that is shared with the worker process. The migration runs in a worker so that it can
 * still be cancelled cleanly if the command is killed.
 */
static struct shared {
	volatile sig_atomic_t interrupted;
	char report[REPORT_MAX];
} *shared;

struct command {
	const struct cli *cli;
	const struct params *options;
	struct cross_request request;
	struct detached *worker;

	GPtrArray *meters; /* of the disks, and of the memory */
	int64_t shown_ms;
};

struct meter {
	char name[32];
	uint64_t done, total, start_bytes;
	int64_t start_ms;
};

static int configure(const void *cli, const struct conversion *conv, bool check,
		     struct ferry_error *err)
{
	return configure_converted(cli, conv, check, err);
}

struct cross_opts cross_opts_for(const struct cli *cli)
{
	return (struct cross_opts){ .deadline = cli_deadline(cli),
				    .configure = configure,
				    .arg = cli };
}

static void show_plan(void *arg, struct json_object *report)
{
	const struct command *cmd = arg;
	struct json_object *disks = json_object_object_get(report, "disks");
	const char *params = json_get_string(report, "parameters");
	const bool cluster = json_get_bool(report, "cluster");

	say_line(cmd->cli, "%s %s %s to %s %s, onto %s:", json_get_string(report, "guest"),
		 cmd->options->dry_run ? "would" : "will",
		 json_get_bool(report, "stopped") ? "be copied" : "migrate live",
		 cluster ? "the cluster of" : "the host", json_get_string(report, "host"),
		 json_get_string(report, "storage"));
	json_for_each (disk, disks) {
		const char *target = json_get_string(disk, "target");
		const char *source = json_get_string(disk, "source");

		if (json_get_string(disk, "destination")[0])
			say_line(cmd->cli, "  %s: %s -> %s, %.0f MiB", target, source,
				 json_get_string(disk, "destination"),
				 (double)json_get_number(disk, "bytes") / MIB);
		else
			say_line(cmd->cli, "  %s: %s is shared", target, source);
	}
	if (params[0])
		say_line(cmd->cli, "  %s: %s",
			 cluster ? "parameters" : "a single host has no use for the parameters",
			 params);
}

static struct meter *get_meter(struct command *cmd, const char *name, uint64_t done)
{
	struct meter *meter;

	for (unsigned int i = 0; i < cmd->meters->len; i++)
		if (strcmp(((struct meter *)cmd->meters->pdata[i])->name, name) == 0)
			return cmd->meters->pdata[i];
	meter = g_new0(struct meter, 1);
	*meter = (struct meter){ .start_bytes = done, .start_ms = now_ms() };
	g_strlcpy(meter->name, name, sizeof meter->name);
	g_ptr_array_add(cmd->meters, meter);
	return meter;
}

/* Format all meters as one line, with the sum of their rates and the longest time left. */
static char *format_meters(const struct command *cmd)
{
	GString *text = g_string_new(NULL);
	double rates = 0, seconds = 0;

	for (unsigned int i = 0; i < cmd->meters->len; i++) {
		const struct meter *meter = cmd->meters->pdata[i];
		const double rate = ((double)meter->done - (double)meter->start_bytes) * 1000 /
				    (double)(now_ms() - meter->start_ms + 1);

		g_string_append_printf(text, "%s%s %d%%", i > 0 ? ", " : "", meter->name,
				       (int)(100.0 * (double)meter->done / (double)meter->total));
		if (rate > 0 && meter->done < meter->total) {
			rates += rate;
			seconds = MAX(seconds, (double)(meter->total - meter->done) / rate);
		}
	}
	if (rates > 0)
		progress_append_rate(text, rates, seconds);
	return g_string_free(text, FALSE);
}

/* Update the meter of DISK, or that of the memory if DISK is NULL. */
static void show_progress(void *arg, const char *disk, uint64_t done, uint64_t total)
{
	struct command *cmd = arg;
	g_autofree char *text = NULL;
	struct meter *meter;

	if (total == 0)
		return;
	meter = get_meter(cmd, disk ? disk : "memory", done);
	if (!disk && meter->total == 0) /* libvirt sends the memory once all disks are copied. */
		for (unsigned int i = 0; i < cmd->meters->len; i++)
			((struct meter *)cmd->meters->pdata[i])->done =
				((struct meter *)cmd->meters->pdata[i])->total;
	meter->done = done;
	meter->total = total;
	if (!isatty(STDERR_FILENO) && now_ms() - cmd->shown_ms < PROGRESS_LOG_INTERVAL_MS)
		return;
	cmd->shown_ms = now_ms();
	text = format_meters(cmd);
	progress_show(cmd->options->guest, text);
}

static bool is_cancelled(void *arg)
{
	const struct command *cmd = arg;

	return shared->interrupted || detach_is_orphaned(cmd->worker);
}

static int work(void *arg, struct detached *self, struct ferry_error *err)
{
	struct command *cmd = arg;
	const struct cross_opts opts = cross_opts_for(cmd->cli);
	struct json_object *report = json_object_new_object();
	g_autofree char *text = NULL;
	int r;

	cmd->worker = self;
	r = cross_send(&cmd->request, &opts, report, err);
	text = json_write_line(report);
	g_strlcpy(shared->report, text, sizeof shared->report);
	return r;
}

static void show_result(const struct cli *cli, struct json_object *report)
{
	struct json_object *outdated = json_object_object_get(report, "outdated");
	struct json_object *others = json_object_object_get(report, "not_copied");
	struct json_object *remainders = json_object_object_get(report, "remainders");
	struct json_object *volumes = json_object_object_get(report, "outdated_drbd_volumes");
	g_autoptr(GString) words = g_string_new(NULL);
	g_autofree char *downtime = format_duration(json_get_number(report, "downtime_ms"));
	const bool measured = json_object_object_get(report, "downtime_ms");
	const bool running = json_get_bool(report, "running");

	say_line(cli, "%s %s %s%s%s%s.", json_get_string(report, "guest"),
		 running ? "is running on" : "belongs to", json_get_string(report, "host"),
		 json_get_bool(report, "cluster") ? ", managed by Pacemaker" : "",
		 measured ? "; downtime " : "", measured ? downtime : "");
	if (json_get_bool(report, "stopped"))
		say_line(cli, "It is stopped, as it was here.");
	else if (json_get_bool(report, "paused"))
		say_line(cli,
			 "It is paused, as it was here; to resume it, run there: virsh resume '%s'",
			 json_get_string(report, "guest"));
	else if (!running)
		say_line(cli, "It was not seen running; run there: virsh list --all");
	for (size_t i = 0; i < json_array_length(volumes); i++)
		g_string_append_printf(words, " %s", json_string_at(volumes, i));
	if (words->len > 0)
		say_line(cli,
			 "The copied DRBD volumes are outdated now. When you wish, delete their "
			 "backing devices on each node, which \"drbdadm sh-ll-dev%s\" lists "
			 "there. Keep the resource's file in /etc/drbd.d only if it has other "
			 "volumes. The devices on this node are:",
			 words->str);
	else if (json_array_length(outdated) > 0)
		say_line(cli, "These are outdated now. Delete them when you wish:");
	for (size_t i = 0; i < json_array_length(outdated); i++)
		say_line(cli, "  %s", json_string_at(outdated, i));
	for (size_t i = 0; i < json_array_length(remainders); i++)
		say_line(cli, "%s", json_string_at(remainders, i));
	for (size_t i = 0; i < json_array_length(others); i++)
		say_line(cli, "%s was not copied, because it is no writable disk of the guest.",
			 json_string_at(others, i));
}

static int run_worker(struct command *cmd, struct ferry_error *err)
{
	json_auto struct json_object *report = NULL;
	int r;

	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		      0);
	if (shared == MAP_FAILED)
		return error_fail(err, ENOMEM, "out of memory");
	progress_catch_signals(&shared->interrupted);
	r = detach_run(work, cmd, err);
	progress_end();
	if (r == -ECHILD)
		log_warning("run: ferry recover %s", cmd->options->guest);
	report = json_read_object(shared->report, strlen(shared->report), NULL);
	if (!report)
		return r;
	if (r == 0 && !cmd->options->dry_run)
		show_result(cmd->cli, report);
	json_add_all(cli_answer(cmd->cli), report);
	return r;
}

int migrate_to_cluster(const struct cli *cli, const struct params *options, struct ferry_error *err)
{
	g_autoptr(GPtrArray) meters = g_ptr_array_new_with_free_func(g_free);
	struct command cmd = { .cli = cli, .options = options, .meters = meters };
	g_auto(GStrv) params = NULL;

	if (options->target)
		return cli_refuse(cli, "target", err,
				  "not with --to-cluster, which names the node");
	if (options->vg && options->pool)
		return cli_refuse(cli, "pool", err, "use either --vg or --pool");
	if (parse_vm_params(cli, options->params, &params, err) < 0)
		return -EINVAL;
	cmd.request = (struct cross_request){ .guest = options->guest,
					      .host = options->to_cluster,
					      .vg = options->vg,
					      .pool = options->pool,
					      .peer = options->peer,
					      .network = options->network,
					      .networks = options->map_network,
					      .assume_shared = options->assume_shared,
					      .params = params,
					      .bandwidth_mib = options->bandwidth_mib,
					      .force = options->force,
					      .dry_run = options->dry_run,
					      .planned = show_plan,
					      .progress = show_progress,
					      .cancelled = is_cancelled,
					      .arg = &cmd };
	return run_worker(&cmd, err);
}

int cmd_incoming(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	const struct cross_opts opts = cross_opts_for(cli);

	signal(SIGPIPE, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	return cross_receive(&opts, err);
}

char *find_cross_migration(const char *guest)
{
	g_auto(GStrv) domains = cross_list(guest);
	struct cross_outcome outcome;

	if (!domains[0] || (cross_inspect(domains[0], &outcome, NULL) == 0 && outcome.is_back))
		return NULL;
	return g_strdup(domains[0]);
}

static char *describe(const char *domain, const struct cross_outcome *outcome)
{
	return g_strdup_printf("The migration of %s %s %s is %s, in state '%s'.", domain,
			       outcome->is_source ? "to" : "from", outcome->host,
			       outcome->at_work ? "in progress" : "unfinished",
			       cross_state_name(outcome->state));
}

unsigned int show_cross_migrations(const char *guest)
{
	g_auto(GStrv) domains = cross_list(guest);

	for (char **domain = domains; *domain; domain++) {
		struct cross_outcome outcome;
		g_autofree char *text = NULL;

		if (cross_inspect(*domain, &outcome, NULL) < 0)
			continue;
		text = describe(*domain, &outcome);
		if (outcome.at_work)
			log_warning("%s See, at the source: virsh domjobinfo '%s'", text, *domain);
		else
			log_warning("%s See: ferry recover", text);
	}
	return g_strv_length(domains);
}

static void show_outcome(const struct cli *cli, const char *domain,
			 const struct cross_outcome *outcome)
{
	const bool moved = outcome->state == CROSS_COMMITTED;
	const char *here = cross_is_cluster_node() ? "this cluster" : "this host";

	json_add_string(cli_answer(cli), "state", cross_state_name(outcome->state));
	if (outcome->state == CROSS_NONE)
		say_line(cli, "The migration of %s has ended meanwhile; see virsh list.", domain);
	else if (outcome->overridden && moved == outcome->is_source)
		say_line(cli,
			 "This host has given up %s. %s has not confirmed that it has it; run "
			 "there: ferry recover %s",
			 domain, outcome->host, domain);
	else
		say_line(cli, "The migration of %s is %s: it belongs to %s.", domain,
			 moved ? "complete" : "undone",
			 moved == outcome->is_source ? outcome->host : here);
}

int recover_cross_cluster(const struct cli *cli, const struct params *options, const char *domain,
			  struct ferry_error *err)
{
	struct cross_opts opts = cross_opts_for(cli);
	enum cross_override override = OVERRIDE_NONE;
	g_autofree char *text = NULL;
	struct cross_outcome outcome;
	int r = cross_inspect(domain, &outcome, err);

	if (r < 0)
		return r;
	if (options->discard && options->force)
		return cli_refuse(cli, "force", err, "use either --force or --discard");
	text = describe(domain, &outcome);
	say_line(cli, "%s%s", text,
		 outcome.at_work && !options->dry_run ? " Waiting a minute for its end." : "");
	if (options->dry_run)
		return 0;
	opts.recreate = options->recreate;
	if (options->discard)
		override = OVERRIDE_DISCARD;
	else if (options->force)
		override = OVERRIDE_RESUME;
	r = cross_recover(domain, override, &opts, &outcome, err);
	if (r == 0)
		show_outcome(cli, domain, &outcome);
	return r;
}
