/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Generates --help, OCF meta-data and manuals from a program's tables. */
#include "helpers/common/describe.h"

#include <ctype.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#define TEXT_WIDTH 79
#define HELP_WIDTH 100
#define HELP_INDENT 38
#define METADATA_TIMEOUT_S 5

enum format { FORMAT_PLAIN, FORMAT_XML, FORMAT_ROFF };

/* The options that cli.c handles itself */
static const struct param timeout_option = {
	.name = "timeout",
	.type = &param_text,
	.metavar = "MS",
	.default_value = G_STRINGIFY(CLI_TIMEOUT_MS),
	.shortdesc = "Timeout in milliseconds",
};

static const struct param common_options[] = {
	{ .name = "json", .type = &param_flag, .shortdesc = "Print the result as one JSON object" },
	{ .name = "help", .type = &param_flag, .shortdesc = "Describe the program, or the verb" },
	{ .name = "version", .type = &param_flag, .shortdesc = "Print the version" },
	{ 0 },
};

static const struct param agent_option = {
	.name = "agent",
	.type = &param_text,
	.metavar = "ACTION",
	.shortdesc = "Run an action of the resource agent",
	.longdesc = "Run an action of the resource agent, with parameters from the OCF environment "
		    "variables. Takes no verb and no other option.\n"
		    "Errors name parameters instead of options, and exit codes that would mislead "
		    "Pacemaker are replaced: monitor returns 2 instead of 6, migrate_to returns 1 "
		    "instead of 2, 3 or 5, and stop succeeds with invalid parameters if the "
		    "resource cannot be active.",
};

static void print_escaped(enum format format, const char *text, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		if (format == FORMAT_XML && strchr("<>&\"", text[i]))
			printf("&#%d;", text[i]);
		else if (format == FORMAT_ROFF && text[i] == '-')
			fputs("\\-", stdout);
		else if (format == FORMAT_ROFF && text[i] == '\\')
			fputs("\\e", stdout);
		else
			putchar(text[i]);
	}
}

static void print_between(enum format format, const char *before, const char *text,
			  const char *after)
{
	fputs(before, stdout);
	print_escaped(format, text, strlen(text));
	fputs(after, stdout);
}

/* The length of the first line of TEXT when it is wrapped at WIDTH. */
static size_t line_length(const char *text, size_t width)
{
	size_t len = strcspn(text, "\n");

	if (len <= width)
		return len;
	for (len = width; len > 0; len--)
		if (text[len] == ' ')
			return len;
	return strcspn(text, " \n");
}

/* Print TEXT wrapped, with the line SEPARATOR between paragraphs. */
static void print_paragraphs(enum format format, const char *text, const char *separator)
{
	while (*text) {
		size_t len = line_length(text, TEXT_WIDTH);

		if (format == FORMAT_ROFF && strchr(".'", *text))
			fputs("\\&", stdout);
		print_escaped(format, text, len);
		putchar('\n');
		text += len;
		if (*text && *text++ == '\n')
			puts(separator);
	}
}

static void print_description(enum format format, const char *shortdesc, const char *longdesc)
{
	if (longdesc)
		print_paragraphs(format, longdesc, format == FORMAT_ROFF ? ".IP" : "");
	else
		print_between(format, "", shortdesc, ".\n");
}

static void print_param_description(enum format format, const struct param *param)
{
	char list[256];

	print_description(format, param->shortdesc, param->longdesc);
	if (param->choices)
		print_between(format,
			      "Allowed values: ", param_list_choices(param, list, sizeof list),
			      ".\n");
	else if (param->type == &param_int && param->max < INT64_MAX)
		printf("Range: %lld to %lld.\n", (long long)param->min, (long long)param->max);
}

static void print_upper(const char *text)
{
	for (; *text; text++)
		putchar(toupper((unsigned char)*text));
}

static void print_verb_args(const struct cli_program *program, const struct cli_verb *verb)
{
	for (size_t i = 0; i < CLI_MAX_ARGS && verb->args[i]; i++) {
		g_autofree char *name = g_ascii_strup(verb->args[i], -1);

		for (const struct param *param = program->params; param->name; param++)
			if (g_str_equal(param->name, verb->args[i]))
				printf(param_is_required(program, param, verb->id) ? " %s"
										   : " [%s]",
				       name);
	}
}

/* --help */

static void usage_option(const struct param *param, bool required)
{
	const char *metavar = param_metavar(param);
	char name[PARAM_NAME_SIZE], list[256] = "", note[256] = "";
	int column = printf("  --%s %s ", param_option_name(param, name), metavar ? metavar : "");

	if (param->choices)
		param_list_choices(param, list, sizeof list);
	if (param->default_value)
		snprintf(note, sizeof note, " (default: %s)", param->default_value);
	else if (required)
		strcpy(note, " (required)");

	column += printf("%*s%s", MAX(HELP_INDENT - column, 0), "", param->shortdesc);
	if (*list)
		printf(":\n%*s%s", HELP_INDENT, "", list);
	else if (*note && column + (int)strlen(note) > HELP_WIDTH)
		printf("\n%*s", HELP_INDENT - 1, "");
	puts(note);
}

/* The option --timeout, with the default of VERB, or of the whole program if VERB is NULL. */
static struct param timeout_of(const struct cli_program *program, const struct cli_verb *verb)
{
	struct param timeout = timeout_option;

	for (const struct cli_verb *v = program->verbs; v->name; v++)
		if ((!verb || v == verb) && !(v->flags & VERB_SLOW))
			return timeout;
	timeout.default_value = G_STRINGIFY(CLI_SLOW_TIMEOUT_MS);
	if (verb && (verb->flags & VERB_DAYS))
		timeout.default_value = G_STRINGIFY(CLI_MAX_TIMEOUT_MS);
	return timeout;
}

void describe_usage(const struct cli_program *program, const struct cli_verb *verb)
{
	const struct param timeout = timeout_of(program, verb);

	if (verb) {
		printf("Usage: %s %s", program->name, verb->name);
		print_verb_args(program, verb);
		puts(" [--OPTION VALUE]...\n");
		print_description(FORMAT_PLAIN, verb->shortdesc, verb->longdesc);
	} else {
		printf("Usage: %s VERB [--OPTION VALUE]...\n\n%s.\n\nVerbs:\n", program->name,
		       program->shortdesc);
		for (const struct cli_verb *v = program->verbs; v->name; v++)
			printf("  %-18s  %s\n", v->name, v->shortdesc);
	}

	puts("\nOptions:");
	for (const struct param *param = program->params; param->name; param++)
		if (!verb || param_applies(program, param, verb->id))
			usage_option(param, verb && param_is_required(program, param, verb->id));
	usage_option(&timeout, false);
	for (const struct param *param = common_options; param->name; param++)
		usage_option(param, false);
	if (verb)
		return;
	if (program->agent)
		usage_option(&agent_option, false);
	printf("\nSee %s VERB --help for the options of a verb, and %s(8) for details.\n",
	       program->name, program->name);
}

void describe_group(const struct cli_program *program, const char *group)
{
	printf("Usage: %s %s VERB [--OPTION VALUE]...\n\nVerbs:\n", program->name, group);
	for (const struct cli_verb *v = program->verbs; (v = cli_find_in_group(v, group)); v++)
		printf("  %-8s  %s\n", v->name + strlen(group) + 1, v->shortdesc);
	printf("\nSee %s %s VERB --help for the arguments and options of a verb.\n", program->name,
	       group);
}

/* Meta-data */

static void metadata_param(const struct param *param)
{
	printf("<parameter name=\"%s\" unique=\"%d\" required=\"%d\"%s>\n", param->name,
	       !!(param->flags & PARAM_UNIQUE), !!(param->flags & PARAM_REQUIRED),
	       (param->flags & PARAM_RELOADABLE) ? " reloadable=\"1\"" : "");
	puts("<longdesc lang=\"en\">");
	print_param_description(FORMAT_XML, param);
	puts("</longdesc>");
	print_between(FORMAT_XML, "<shortdesc lang=\"en\">", param->shortdesc, "</shortdesc>\n");
	printf("<content type=\"%s\"", param->type->ocf_type);
	if (param->default_value)
		print_between(FORMAT_XML, " default=\"", param->default_value, "\"");
	puts("/>\n</parameter>");
}

static void metadata_action(const struct cli_action *action)
{
	printf("<action name=\"%s\" timeout=\"%us\"", action->name, action->timeout);
	if (action->interval)
		printf(" interval=\"%us\" depth=\"0\"", action->interval);
	if (action->role)
		printf(" role=\"%s\"", action->role);
	puts("/>");
}

static void for_each_advertised_action(const struct cli_agent *agent,
				       void (*fn)(const struct cli_action *action))
{
	const struct cli_action metadata = { .name = "meta-data", .timeout = METADATA_TIMEOUT_S };

	for (const struct cli_action *action = agent->actions; action->name; action++)
		if (action->timeout)
			fn(action);
	fn(&metadata);
}

/* The DTD of resource-agents does not know "reloadable": see agents/ra-api-1.1.dtd. */
static const char *metadata_dtd(const struct cli_program *program)
{
	for (const struct param *param = program->params; param->name; param++)
		if (param->flags & PARAM_RELOADABLE)
			return "../ferry/ra-api-1.1.dtd";
	return "ra-api-1.dtd";
}

void describe_metadata(const struct cli_program *program)
{
	const struct cli_agent *agent = program->agent;

	puts("<?xml version=\"1.0\"?>");
	printf("<!DOCTYPE resource-agent SYSTEM \"%s\">\n", metadata_dtd(program));
	printf("<resource-agent name=\"%s\" version=\"%s\">\n", agent->name, PACKAGE_VERSION);
	puts("<version>1.1</version>\n<longdesc lang=\"en\">");
	print_description(FORMAT_XML, agent->shortdesc, agent->longdesc);
	puts("</longdesc>");
	print_between(FORMAT_XML, "<shortdesc lang=\"en\">", agent->shortdesc, "</shortdesc>\n");
	puts("<parameters>");
	for (const struct param *param = program->params; param->name; param++)
		if (!(param->flags & PARAM_OPTION))
			metadata_param(param);
	puts("</parameters>\n<actions>");
	for_each_advertised_action(agent, metadata_action);
	puts("</actions>\n</resource-agent>");
}

/* Manuals */

static void roff_param_body(const struct param *param)
{
	print_param_description(FORMAT_ROFF, param);
	if (param->default_value)
		print_between(FORMAT_ROFF, "Default: \\%", param->default_value, ".\n");
}

static void roff_action(const struct cli_action *action)
{
	print_between(FORMAT_ROFF, ".TP\n\\fB", action->name, "\\fR");
	if (action->role)
		printf(" (%s)", action->role);
	printf("\ntimeout %us", action->timeout);
	if (action->interval)
		printf(", interval %us", action->interval);
	putchar('\n');
}

void describe_agent_roff(const struct cli_program *program)
{
	const struct cli_agent *agent = program->agent;

	printf(".\\\" SPDX-License-Identifier: GPL-2.0-or-later\n.TH OCF_FERRY_");
	print_upper(agent->name);
	printf(" 7 \"\" \"Ferry %s\" \"OCF resource agents\"\n", PACKAGE_VERSION);
	printf(".SH NAME\nocf_ferry_%s", agent->name);
	print_between(FORMAT_ROFF, " \\- ", agent->shortdesc, "\n");
	printf(".SH SYNOPSIS\n.B ocf:ferry:%s\n.SH DESCRIPTION\n", agent->name);
	print_paragraphs(FORMAT_ROFF, agent->longdesc, ".PP");

	puts(".SH PARAMETERS");
	for (const struct param *param = program->params; param->name; param++) {
		if (param->flags & PARAM_OPTION)
			continue;
		printf(".TP\n\\fB%s\\fR (%s%s%s%s)\n", param->name, param->type->ocf_type,
		       (param->flags & PARAM_REQUIRED) ? ", required" : "",
		       (param->flags & PARAM_UNIQUE) ? ", unique" : "",
		       (param->flags & PARAM_RELOADABLE) ? ", reloadable" : "");
		roff_param_body(param);
	}
	puts(".SH ACTIONS\nAdvised minimum timeouts and intervals:");
	for_each_advertised_action(agent, roff_action);
	print_between(FORMAT_ROFF, ".SH SEE ALSO\n.BR ", program->name, " (8)\n");
}

static void roff_option(const struct param *param)
{
	char name[PARAM_NAME_SIZE];

	print_between(FORMAT_ROFF, ".TP\n\\fB\\-\\-", param_option_name(param, name), "\\fR");
	if (param_metavar(param))
		printf(" \\fI%s\\fR", param_metavar(param));
	putchar('\n');
	roff_param_body(param);
}

void describe_program_roff(const struct cli_program *program)
{
	const struct param timeout = timeout_of(program, NULL);

	puts(".SH VERBS");
	for (const struct cli_verb *verb = program->verbs; verb->name; verb++) {
		print_between(FORMAT_ROFF, ".TP\n\\fB", verb->name, "\\fI");
		print_verb_args(program, verb);
		puts("\\fR");
		print_description(FORMAT_ROFF, verb->shortdesc, verb->longdesc);
		if (verb->flags & VERB_DAYS)
			puts("The default timeout is a week.");
		else if (verb->flags & VERB_SLOW)
			printf("The default timeout is %d minutes.\n", CLI_SLOW_TIMEOUT_MS / 60000);
	}

	print_between(FORMAT_ROFF, ".SH OPTIONS\n.B ", program->name, " VERB \\-\\-help\n");
	puts("lists the options that a verb takes or requires. An empty value means the default.");
	if (program->agent)
		puts("Each parameter of the agent is an option, with hyphens for underscores.");
	for (const struct param *param = program->params; param->name; param++)
		roff_option(param);
	roff_option(&timeout);
	for (const struct param *param = common_options; param->name; param++)
		roff_option(param);
	if (program->agent)
		roff_option(&agent_option);
}
