/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The helpers' main program: command line, OCF environment, parameter values and exit code. */
#include "helpers/common/cli.h"

#include <errno.h>
#include <getopt.h>
#include <glib.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "helpers/common/describe.h"
#include "helpers/common/watchdog.h"
#include "lib/cluster/history.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/exit_reason.h"
#include "lib/util/ids.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define MAX_PARAMS 128
/* Values are truncated in errors, so that the hint still fits. */
#define SHOWN_VALUE_MAX 64

struct cli {
	const struct cli_program *program;
	const struct cli_verb *verb;
	/* If VERB is NULL: the first word of some verbs, or NULL */
	const char *group;
	/* NULL unless called by the agent */
	const struct cli_action *action;
	/* Indexed like program->params; NULL if unset or empty */
	const char *values[MAX_PARAMS];
	/* Set while the verb runs */
	int *exit_code;
	const char *timeout;
	bool help, version, json;
	int64_t timeout_ms;
	struct ferry_deadline deadline;
	struct utsname host;
	struct json_object *answer;
	/* The first invalid value that a lenient verb has ignored */
	struct ferry_error *ignored;
};

static const struct param timeout_param = {
	.name = "timeout",
	.type = &param_int,
	.size = sizeof(int64_t),
	.min = 500,
	.max = CLI_MAX_TIMEOUT_MS,
	.env = "OCF_RESKEY_CRM_meta_timeout",
};

/* Parameter values */

static int find_param(const struct cli *cli, const char *name)
{
	for (int i = 0; cli->program->params[i].name; i++)
		if (strcmp(cli->program->params[i].name, name) == 0)
			return i;
	return -1;
}

static int param_index(const struct cli *cli, const char *name)
{
	int i = find_param(cli, name);

	if (i < 0 || i >= MAX_PARAMS)
		abort();
	return i;
}

const char *cli_get(const struct cli *cli, const char *name)
{
	int i = param_index(cli, name);

	return cli->values[i] ? cli->values[i] : cli->program->params[i].default_value;
}

static const char *get_if_declared(const struct cli *cli, const char *name)
{
	return find_param(cli, name) < 0 ? NULL : cli_get(cli, name);
}

bool cli_lacks_drbd_resource(const struct cli *cli)
{
	const char *resource = cli_get(cli, "drbd_resource");

	return !resource || !name_valid(resource);
}

void cli_set(struct cli *cli, const char *name, const char *value)
{
	cli->values[param_index(cli, name)] = value && *value ? value : NULL;
}

/* The name by which a cluster administrator knows PARAM. */
static const char *ocf_name(const struct param *param)
{
	static const char prefix[] = "OCF_RESKEY_";

	if (!param->env)
		return param->name;
	return g_str_has_prefix(param->env, prefix) ? param->env + strlen(prefix) : param->env;
}

static int refuse_value(const struct cli *cli, const struct param *param, const char *value,
			const char *hint, struct ferry_error *err)
{
	const char *ellipsis = strlen(value) > SHOWN_VALUE_MAX ? "..." : "";
	char option[PARAM_NAME_SIZE];

	if (cli->action)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "%s=\"%.*s\"%s: %s",
				 ocf_name(param), SHOWN_VALUE_MAX, value, ellipsis, hint);
	if (param->type == &param_flag)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "--%s: %s",
				 param_option_name(param, option), hint);
	return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "--%s \"%.*s\"%s: %s",
			 param_option_name(param, option), SHOWN_VALUE_MAX, value, ellipsis, hint);
}

int cli_refuse(const struct cli *cli, const char *name, struct ferry_error *err, const char *fmt,
	       ...)
{
	const struct param *param = &cli->program->params[param_index(cli, name)];
	const char *value = cli_get(cli, name);
	char hint[320];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(hint, sizeof hint, fmt, ap);
	va_end(ap);
	return refuse_value(cli, param, value ? value : "", hint, err);
}

int cli_require(const struct cli *cli, const char *name, struct ferry_error *err)
{
	const struct param *param = &cli->program->params[param_index(cli, name)];
	char option[PARAM_NAME_SIZE];

	if (cli_get(cli, name))
		return 0;
	if (cli->action)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "%s is not set: it is required",
				 ocf_name(param));
	for (size_t i = 0; i < CLI_MAX_ARGS; i++)
		if (g_strcmp0(cli->verb->args[i], name) == 0 && cli->program->interactive)
			return error_set(err, OCF_ERR_ARGS, EINVAL, "missing %s; see %s %s --help",
					 param->metavar ? param->metavar : name, cli->program->name,
					 cli->verb->name);
	return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "%s requires --%s %s; see %s %s --help",
			 cli->verb->name, param_option_name(param, option), param_metavar(param),
			 cli->program->name, cli->verb->name);
}

static int parse_value(const struct cli *cli, const struct param *param, const char *value,
		       void *dest, struct ferry_error *err)
{
	struct ferry_error hint = FERRY_ERROR_INIT;

	if (!value || !param->size)
		return 0;
	if (param->valid && !param->valid(value))
		return refuse_value(cli, param, value, param->hint, err);
	if (param->type->parse(param, value, (char *)dest + param->offset, &hint) < 0)
		return refuse_value(cli, param, value, hint.text, err);
	return 0;
}

static int read_param(const struct cli *cli, const struct param *param, void *dest,
		      struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const char *fallback = param->default_value;

	if (parse_value(cli, param, cli_get(cli, param->name), dest, &cause) == 0)
		return 0;
	if ((cli->verb->flags & VERB_LENIENT) &&
	    (param->flags & (PARAM_LENIENT | PARAM_RELOADABLE))) {
		/*
		 * A monitor does not use a reloadable parameter, so its message names no fallback.
		 * A start or migration would refuse the value.
		 */
		if (cli_verb_is(cli, "monitor") && (param->flags & PARAM_RELOADABLE))
			error_set(cli->ignored, OCF_DEGRADED, 0, "%s", cause.text);
		else if (fallback)
			error_set(cli->ignored, OCF_DEGRADED, 0, "%s; using %s", cause.text,
				  fallback);
		else
			error_set(cli->ignored, OCF_DEGRADED, 0, "%s; ignored", cause.text);
		return parse_value(cli, param, fallback, dest, err);
	}
	/* Validation continues after an error, and a choice has no value that means "unset". */
	if (param->choices)
		parse_value(cli, param, fallback, dest, NULL);
	return error_copy(err, &cause);
}

int cli_read_params(const struct cli *cli, struct params *dest, struct ferry_error *err)
{
	int r = 0;

	for (const struct param *param = cli->program->params; param->name; param++)
		if (read_param(cli, param, dest, err) < 0)
			r = -EINVAL;
	return r;
}

int cli_read_leniently(const struct cli *cli, struct params *dest, struct ferry_error *err)
{
	struct cli_verb verb = *cli->verb;
	struct cli lenient = *cli;

	verb.flags |= VERB_LENIENT;
	lenient.verb = &verb;
	return cli->program->read_params(&lenient, dest, err);
}

void cli_collect_params(const struct cli *cli, struct params *dest, struct findings *findings)
{
	for (const struct param *param = cli->program->params; param->name; param++)
		read_param(cli, param, dest, findings_next(findings));
}

int *cli_exit_code(const struct cli *cli)
{
	return cli->exit_code;
}

bool param_applies(const struct cli_program *program, const struct param *param, unsigned int verb)
{
	const unsigned int verbs = param->verbs ? param->verbs : program->default_verbs;

	return !verbs || (verbs & verb);
}

bool param_is_required(const struct cli_program *program, const struct param *param,
		       unsigned int verb)
{
	if (param->required_by)
		return param->required_by & verb;
	return (param->flags & PARAM_REQUIRED) && param_applies(program, param, verb);
}

unsigned int cli_verb_id(const struct cli *cli)
{
	return cli->verb->id;
}

bool cli_is_agent(const struct cli *cli)
{
	return cli->action != NULL;
}

bool cli_json(const struct cli *cli)
{
	return cli->json;
}

void say(const struct cli *cli, const char *fmt, ...)
{
	va_list ap;

	if (cli_json(cli))
		return;
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	fflush(stdout);
}

struct ferry_deadline cli_deadline(const struct cli *cli)
{
	return cli->deadline;
}

const char *cli_node(const struct cli *cli)
{
	const char *node = get_if_declared(cli, "node");

	return node ? node : cli->host.nodename;
}

struct json_object *cli_answer(const struct cli *cli)
{
	return cli->answer;
}

/* Running a verb */

/* The part of the timeout that is reserved for reporting a failure: 10%, within 0.2 to 5 s. */
static int64_t timeout_margin(int64_t timeout_ms)
{
	return CLAMP(timeout_ms / 10, 200, 5000);
}

static int set_deadline(struct cli *cli, struct ferry_error *err)
{
	int r;

	cli->timeout_ms = (cli->verb->flags & VERB_SLOW) ? CLI_SLOW_TIMEOUT_MS : CLI_TIMEOUT_MS;
	if (cli->verb->flags & VERB_DAYS)
		cli->timeout_ms = CLI_MAX_TIMEOUT_MS;
	r = parse_value(cli, &timeout_param, cli->timeout, &cli->timeout_ms, err);
	/* Set the deadline even after an error, because is_stopped() may need it. */
	cli->deadline = deadline_in(cli->timeout_ms - timeout_margin(cli->timeout_ms));
	return r;
}

static int check_usage(const struct cli *cli, struct ferry_error *err)
{
	const struct cli_verb *verb = cli->verb;
	char option[PARAM_NAME_SIZE];

	for (int i = 0; cli->program->params[i].name; i++) {
		const struct param *param = &cli->program->params[i];

		if (param_is_required(cli->program, param, verb->id) &&
		    cli_require(cli, param->name, err) < 0)
			return -EINVAL;
		if (cli->values[i] && !param_applies(cli->program, param, verb->id))
			return error_set(err, OCF_ERR_ARGS, EINVAL,
					 "%s takes no --%s; see %s %s --help", verb->name,
					 param_option_name(param, option), cli->program->name,
					 verb->name);
	}
	return 0;
}

bool cli_verb_is(const struct cli *cli, const char *name)
{
	return strcmp(cli->verb->name, name) == 0;
}

/*
 * Require root, except for a validation below level 10, which does not examine the host. Parts of
 * /proc and of the kernel's tables are hidden from other users, and would be mistaken for absent.
 */
static int check_root(const struct cli *cli, struct ferry_error *err)
{
	if (cli->verb->flags & VERB_ANY_USER)
		return 0;
	if (geteuid() == 0 || (cli_verb_is(cli, "validate") && atoi(cli_get(cli, "level")) < 10))
		return 0;
	return error_set(err, OCF_ERR_PERM, EPERM, "%s %s: must be run as root", cli->program->name,
			 cli->verb->name);
}

static const char *error_prefix(const struct cli *cli)
{
	return cli->program->interactive ? "error: " : "ocf-exit-reason:";
}

static void start_watchdog(const struct cli *cli)
{
	const char *resource = get_if_declared(cli, "drbd_resource");
	const struct trace trace = {
		.program = cli->program->name,
		.verb = cli->verb->name,
		.instance = get_if_declared(cli, "instance"),
		.resource = resource ? resource : get_if_declared(cli, "gate"),
		.domain = get_if_declared(cli, "domain"),
	};
	const bool is_plugin = cli->verb->flags & VERB_PLUGIN;
	const struct watchdog_exit how = {
		.code = is_plugin ? CLI_PLUGIN_UNKNOWN : OCF_ERR_GENERIC,
		.prefix = error_prefix(cli),
		.json = cli->json,
		.is_plugin = is_plugin,
	};

	watchdog_start(&trace, cli->timeout_ms - timeout_margin(cli->timeout_ms) / 2, &how);
}

static int run_traced(struct cli *cli, int *ret_code, struct ferry_error *err)
{
	g_autofree struct params *params = g_malloc0(cli->program->params_size);
	bool quiet = cli->verb->flags & VERB_QUIET;
	int64_t start_ms = now_ms();
	int r = 0;

	start_watchdog(cli);
	if (!quiet)
		trace_event("begin", "%s", "");
	cli->exit_code = ret_code;
	if (cli->program->strict_verbs & cli->verb->id)
		r = cli->program->read_params(cli, params, err);
	if (r == 0)
		r = cli->verb->run(cli, params, err);
	cli->exit_code = NULL;
	watchdog_disarm();
	if (r < 0) {
		error_errno(err, -r, "%s %s", cli->program->name, cli->verb->name);
		*ret_code = err->code;
	}
	if (!quiet || r < 0)
		trace_event("end", "code %d after %lld ms%s%s", *ret_code,
			    (long long)(now_ms() - start_ms), r < 0 ? ": " : "", err->text);
	return r;
}

/* Someone who rehearses with Pacemaker's tools does not expect the live cluster to change. */
static int check_live_cib(const struct cli *cli, struct ferry_error *err)
{
	const char *name = getenv("CIB_shadow") ? "CIB_shadow" : "CIB_file";
	const char *value = getenv(name);

	if (!value || !cli->program->interactive || (cli->verb->flags & VERB_INTERNAL))
		return 0;
	return error_set(err, OCF_ERR_ARGS, EINVAL,
			 "%s='%s': %s works only on the live cluster; unset this variable", name,
			 value, cli->program->name);
}

/* Returns the exit code. ERR is left filled only if there is an exit reason. */
static int run_verb(struct cli *cli, struct ferry_error *err)
{
	int code = OCF_SUCCESS;

	if (set_deadline(cli, err) < 0 || check_usage(cli, err) < 0 ||
	    check_live_cib(cli, err) < 0 || check_root(cli, err) < 0)
		return err->code;
	if (cli->action && cli->program->agent->prepare)
		cli->program->agent->prepare(cli, cli->program);
	if (run_traced(cli, &code, err) < 0)
		return code;

	/* A monitor reports an ignored value as degraded, so that crm_mon shows it. */
	if (cli->ignored->code && !cli_verb_is(cli, "monitor")) {
		log_warning("%s", cli->ignored->text);
	} else if (cli->ignored->code && code == OCF_SUCCESS) {
		code = OCF_DEGRADED;
		*err = *cli->ignored;
	}
	if (!ocf_is_degraded(code))
		error_clear(err);
	return code;
}

/* Invocation by the resource agent */

/* Whether this is a recurring monitor that stays pending until it has returned CODE. */
static bool is_awaited(const struct cli *cli, int code)
{
	const char *node = getenv("OCF_RESKEY_CRM_meta_on_node");
	const char *interval = getenv("OCF_RESKEY_CRM_meta_interval");
	guint64 ms;

	return cli_verb_is(cli, "monitor") && node && interval &&
	       g_ascii_string_to_unsigned(interval, 10, 1, UINT_MAX, &ms, NULL) &&
	       history_monitor_awaits(getenv("OCF_RESOURCE_INSTANCE"), node, (unsigned int)ms, code,
				      cli->deadline);
}

/* Replace exit codes from which Pacemaker would draw the wrong conclusion (see tests/sim). */
static int agent_exit_code(const struct cli *cli, int code, struct ferry_error *err)
{
	const int healthy = code == OCF_DEGRADED_PROMOTED ? OCF_RUNNING_PROMOTED : OCF_SUCCESS;

	/*
	 * After a probe, Pacemaker takes OCF_ERR_CONFIGURED for "active, so stop it". OCF_ERR_ARGS
	 * only bans the resource from the node.
	 */
	if (cli_verb_is(cli, "monitor") && code == OCF_ERR_CONFIGURED)
		return OCF_ERR_ARGS;

	/* A monitor whose first result is degraded would stay pending. The next one reports it. */
	if (ocf_is_degraded(code) && is_awaited(cli, healthy)) {
		log_warning("%s", err->text);
		error_clear(err);
		return healthy;
	}

	/*
	 * With these codes, Pacemaker would ban the source node, and promote the disk elsewhere
	 * while the guest is still running.
	 */
	if (cli_verb_is(cli, "migrate-to") &&
	    (code == OCF_ERR_ARGS || code == OCF_ERR_UNIMPLEMENTED || code == OCF_ERR_INSTALLED))
		return OCF_ERR_GENERIC;

	/*
	 * After a refused start, Pacemaker calls stop with the same parameters. If that failed too,
	 * the node would be fenced.
	 */
	if (strcmp(cli->action->name, "stop") == 0 && code == OCF_ERR_CONFIGURED &&
	    cli->program->agent->is_stopped(cli)) {
		log_warning("%s; the resource cannot be active, nothing to stop", err->text);
		error_clear(err);
		return OCF_SUCCESS;
	}
	return code;
}

/*
 * Save the exit reason for ferry status, and shorten it if it is too long for Pacemaker.
 * Other callers, which do not set OCF_EXIT_REASON_PREFIX, get the whole reason.
 */
static void fit_exit_reason(const struct cli *cli, struct ferry_error *err)
{
	const char *id = getenv("OCF_RESOURCE_INSTANCE");
	g_autofree char *shortened = NULL;

	if (!err->text[0] || !id || !getenv("OCF_EXIT_REASON_PREFIX"))
		return;
	/* ferry status shows neither a validation nor a resource that belongs to no guest. */
	if (cli_verb_is(cli, "validate") || strcmp(cli->program->agent->name, "receiver") == 0)
		return;
	if (exit_reason_save(id, cli->action->name, err->text) < 0 ||
	    strlen(err->text) <= EXIT_REASON_MAX)
		return;
	log_info("%s", err->text);
	shortened = exit_reason_shorten(err->text);
	g_strlcpy(err->text, shortened, sizeof err->text);
}

static int run_action(struct cli *cli, const char *name, struct ferry_error *err)
{
	const struct cli_program *program = cli->program;
	const struct cli_action *action = program->agent->actions;
	int code;

	if (strcmp(name, "meta-data") == 0) {
		describe_metadata(program);
		return OCF_SUCCESS;
	}
	cli->answer = json_object_new_object();
	while (action->name && strcmp(action->name, name) != 0)
		action++;
	if (!action->name) {
		error_set(err, OCF_ERR_UNIMPLEMENTED, ENOSYS, "ocf:ferry:%s has no action '%s'",
			  program->agent->name, name);
		return err->code;
	}
	cli->action = action;
	cli->verb = program->verbs;
	while (cli->verb->id != action->verb)
		cli->verb++;

	cli->timeout = param_getenv(&timeout_param);
	for (const struct param *param = program->params; param->name; param++)
		if (param_applies(program, param, action->verb))
			cli_set(cli, param->name, param_getenv(param));
	if (action->omit)
		cli_set(cli, action->omit, NULL);
	code = agent_exit_code(cli, run_verb(cli, err), err);
	fit_exit_reason(cli, err);
	return code;
}

/* Invocation from the command line */

/* OPT_PARAM + N stands for entry N of the parameter table. */
enum { OPT_POSITIONAL = 1, OPT_HELP = 1000, OPT_VERSION, OPT_JSON, OPT_TIMEOUT, OPT_PARAM };

static const struct option *long_options(const struct param *params)
{
	static const struct option common[] = {
		{ "help", no_argument, NULL, OPT_HELP },
		{ "version", no_argument, NULL, OPT_VERSION },
		{ "json", no_argument, NULL, OPT_JSON },
		{ "timeout", required_argument, NULL, OPT_TIMEOUT },
		{ 0 },
	};
	static struct option options[MAX_PARAMS + G_N_ELEMENTS(common)];
	static char names[MAX_PARAMS][PARAM_NAME_SIZE];
	int n;

	for (n = 0; params[n].name; n++) {
		if (n == MAX_PARAMS)
			abort();
		options[n] = (struct option){
			.name = param_option_name(&params[n], names[n]),
			.has_arg = param_metavar(&params[n]) ? required_argument : no_argument,
			.val = OPT_PARAM + n,
		};
	}
	memcpy(options + n, common, sizeof common);
	return options;
}

const struct cli_verb *cli_find_verb(const struct cli_program *program, const char *name)
{
	for (const struct cli_verb *verb = program->verbs; verb->name; verb++)
		if (strcmp(verb->name, name) == 0)
			return verb;
	return NULL;
}

static int unknown_verb(const struct cli_program *program, const char *name,
			struct ferry_error *err)
{
	g_autoptr(GString) list = g_string_new(NULL);

	for (const struct cli_verb *verb = program->verbs; verb->name; verb++)
		if (!(verb->flags & VERB_INTERNAL))
			g_string_append_printf(list, " %s", verb->name);
	return error_set(err, OCF_ERR_UNIMPLEMENTED, ENOSYS,
			 "%s: unknown verb \"%s\"; expected one of:%s", program->name, name,
			 list->str);
}

const struct cli_verb *cli_find_in_group(const struct cli_verb *verb, const char *group)
{
	for (; verb->name; verb++)
		if (g_str_has_prefix(verb->name, group) && verb->name[strlen(group)] == '-')
			return verb;
	return NULL;
}

static int invalid_option(int opt, const char *arg, struct ferry_error *err)
{
	if (opt == ':')
		return error_set(err, OCF_ERR_ARGS, EINVAL, "%s requires a value", arg);
	if (optopt >= OPT_HELP)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "%s takes no value", arg);
	return error_set(err, OCF_ERR_ARGS, EINVAL, "unknown or ambiguous option %s; see --help",
			 arg);
}

/* WORD is NULL if nothing follows FIRST. */
static int unknown_second_word(const struct cli_program *program, const char *first,
			       const char *word, struct ferry_error *err)
{
	g_autoptr(GString) list = g_string_new(NULL);

	for (const struct cli_verb *v = program->verbs; (v = cli_find_in_group(v, first)); v++)
		g_string_append_printf(list, " %s", v->name + strlen(first) + 1);
	if (!word)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "missing word after the verb %s; expected one of:%s", first,
				 list->str);
	return error_set(err, OCF_ERR_ARGS, EINVAL,
			 "unexpected \"%s\" after the verb %s; expected one of:%s", word, first,
			 list->str);
}

struct positionals {
	const char *first;
	size_t nargs; /* after the verb */
};

/* WORD is the verb, the second word of the verb, or one of the verb's arguments. */
static int parse_positional(struct cli *cli, struct positionals *seen, const char *word,
			    struct ferry_error *err)
{
	char joined[64];

	if (!seen->first) {
		seen->first = word;
		cli->verb = cli_find_verb(cli->program, word);
		return 0;
	}
	if (!cli->verb) {
		if (snprintf(joined, sizeof joined, "%s-%s", seen->first, word) <
		    (int)sizeof joined)
			cli->verb = cli_find_verb(cli->program, joined);
		if (cli->verb)
			return 0;
		if (cli_find_in_group(cli->program->verbs, seen->first))
			return unknown_second_word(cli->program, seen->first, word, err);
		return unknown_verb(cli->program, seen->first, err);
	}
	if (seen->nargs < CLI_MAX_ARGS && cli->verb->args[seen->nargs]) {
		cli_set(cli, cli->verb->args[seen->nargs++], word);
		return 0;
	}
	return error_set(err, OCF_ERR_ARGS, EINVAL, "unexpected \"%s\" after the verb %s", word,
			 cli->verb->name);
}

static int parse_command_line(struct cli *cli, int argc, char **argv, struct ferry_error *err)
{
	const struct param *params = cli->program->params;
	const struct option *options = long_options(params);
	struct positionals seen = { 0 };
	int opt;

	opterr = 0;
	while ((opt = getopt_long(argc, argv, "-:", options, NULL)) != -1) {
		switch (opt) {
		case OPT_HELP:
			cli->help = true;
			break;
		case OPT_VERSION:
			cli->version = true;
			break;
		case OPT_JSON:
			cli->json = true;
			break;
		case OPT_TIMEOUT:
			cli->timeout = *optarg ? optarg : NULL;
			break;
		case OPT_POSITIONAL:
			if (parse_positional(cli, &seen, optarg, err) < 0)
				return -EINVAL;
			break;
		case '?':
		case ':':
			return invalid_option(opt, argv[optind - 1], err);
		default:
			opt -= OPT_PARAM;
			if ((params[opt].flags & PARAM_NOT_EMPTY) && !*optarg)
				return error_set(err, OCF_ERR_ARGS, EINVAL, "--%s requires a value",
						 options[opt].name);
			if (cli->values[opt] && params[opt].type == &param_name_list &&
			    cli->program->interactive) {
				g_autofree char *both =
					g_strjoin(" ", cli->values[opt], optarg, NULL);

				cli->values[opt] = g_intern_string(both);
				break;
			}
			if (cli->values[opt] && cli->program->interactive)
				return error_set(err, OCF_ERR_ARGS, EINVAL, "--%s is given twice",
						 options[opt].name);
			cli_set(cli, params[opt].name, options[opt].has_arg ? optarg : "true");
		}
	}
	if (optind < argc)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "unexpected \"%s\"", argv[optind]);
	if (seen.first && !cli->verb) {
		if (!cli_find_in_group(cli->program->verbs, seen.first))
			return unknown_verb(cli->program, seen.first, err);
		if (!cli->help)
			return unknown_second_word(cli->program, seen.first, NULL, err);
		cli->group = seen.first;
	}
	if (!cli->verb && !cli->help && !cli->version)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "missing verb; see %s --help",
				 cli->program->name);
	return 0;
}

static int run_command(struct cli *cli, int argc, char **argv, struct ferry_error *err)
{
	int r = parse_command_line(cli, argc, argv, err);

	if (r == 0 && cli->version) {
		printf("%s (Ferry) %s\n", cli->program->name, PACKAGE_VERSION);
		return OCF_SUCCESS;
	}
	if (r == 0 && cli->help) {
		if (cli->group)
			describe_group(cli->program, cli->group);
		else
			describe_usage(cli->program, cli->verb);
		return OCF_SUCCESS;
	}
	cli->answer = json_object_new_object();
	if (r < 0)
		return err->code;
	return run_verb(cli, err);
}

static int print_result(const struct cli *cli, int code, const struct ferry_error *err)
{
	/* A monitoring system reads only stdout. */
	if (err->code && cli->verb && (cli->verb->flags & VERB_PLUGIN)) {
		code = CLI_PLUGIN_UNKNOWN;
		json_add_string(cli_answer(cli), "status", "unknown");
		if (!isatty(STDOUT_FILENO))
			say(cli, "UNKNOWN: %s\n", err->text);
	}
	if (cli->answer && cli->json) {
		json_add_int(cli_answer(cli), "code", code);
		if (err->code)
			json_add_string(cli_answer(cli), "reason", err->text);
		puts(json_object_to_json_string_ext(cli->answer, JSON_C_TO_STRING_NOSLASHESCAPE));
	}
	json_object_put(cli->answer);
	if ((fflush(stdout) != 0 || ferror(stdout)) && code == OCF_SUCCESS) {
		fprintf(stderr, "%scannot write to standard output\n", error_prefix(cli));
		return OCF_ERR_GENERIC;
	}
	if (err->code)
		fprintf(stderr, "%s%s\n", error_prefix(cli), err->text);
	return code;
}

static void log_to_stderr(void *arg, enum log_level level, const char *line)
{
	static const char *const names[] = { "error", "warning", "info", "debug" };

	if (level != LOG_LEVEL_DEBUG)
		fprintf(stderr, "%s: %s\n", names[level], line);
}

int cli_main(const struct cli_program *program, int argc, char **argv)
{
	struct ferry_error err = FERRY_ERROR_INIT, ignored = FERRY_ERROR_INIT;
	struct cli cli = { .program = program, .ignored = &ignored };
	int code = OCF_SUCCESS;

	/* A closed pipe must not abort an action halfway. */
	signal(SIGPIPE, SIG_IGN);
	log_set_sink(log_to_stderr, NULL);
	uname(&cli.host);
	cluster_shell_use_pcs(!run_is_installed("crm") && run_is_installed("pcs"));

	/* The --roff options are for the build (doc/local.mk). */
	if (argc == 3 && program->agent && strcmp(argv[1], "--agent") == 0)
		code = run_action(&cli, argv[2], &err);
	else if (argc == 2 && program->agent && strcmp(argv[1], "--roff-agent") == 0)
		describe_agent_roff(program);
	else if (argc == 2 && strcmp(argv[1], "--roff") == 0)
		describe_program_roff(program);
	else
		code = run_command(&cli, argc, argv, &err);
	return print_result(&cli, code, &err);
}
