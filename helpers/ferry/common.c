/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the subcommands of ferry share. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/admin/job/lock.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

int parse_vm_params(const struct cli *cli, const char *text, char ***ret_params,
		    struct ferry_error *err)
{
	g_autoptr(GError) error = NULL;

	if (!text || !text[0]) {
		*ret_params = g_new0(char *, 1);
		return 0;
	}
	if (!g_shell_parse_argv(text, NULL, ret_params, &error))
		return cli_refuse(cli, "params", err, "%s", error->message);
	for (char **word = *ret_params; *word; word++) {
		g_autofree char *name = g_strndup(*word, strcspn(*word, "="));
		const char *value = strchr(*word, '=');

		if (!value || !value[1])
			return cli_refuse(cli, "params", err,
					  "expected NAME=VALUE, not '%s'; quote a value that has "
					  "spaces",
					  *word);
		if (layout_param(word + 1, name) || g_str_equal(name, "gate") ||
		    g_str_equal(name, "domain"))
			return cli_refuse(cli, "params", err,
					  "%s is given twice, or follows from the domain XML",
					  name);
	}
	return 0;
}

void add_strings(struct json_object *obj, const char *key, const GPtrArray *strings)
{
	struct json_object *array = json_add_array(obj, key);

	for (unsigned int i = 0; i < strings->len; i++)
		json_append(array, json_object_new_string(strings->pdata[i]));
}

void report_ids(const struct cli *cli, const char *label, const char *member, const GPtrArray *ids)
{
	add_strings(cli_answer(cli), member, ids);
	if (cli_json(cli) || ids->len == 0)
		return;
	printf("%s:", label);
	for (unsigned int i = 0; i < ids->len; i++)
		printf(" %s", (const char *)ids->pdata[i]);
	putchar('\n');
}

struct domxml *read_guest_definition(const xmlNode *primitive)
{
	const char *config = cib_param(primitive, "config");
	g_autofree char *xml = NULL;
	struct domxml *def = NULL;
	size_t len;

	if (g_file_test(config, G_FILE_TEST_IS_REGULAR) &&
	    io_read_file(config, DOMXML_MAX, &xml, &len) == 0 &&
	    domxml_new(xml, len, &def, NULL) == 0)
		return def;
	def = g_new0(struct domxml, 1);
	g_strlcpy(def->name, cib_param(primitive, "domain"), sizeof def->name);
	return def;
}

const char *find_guest_by_name(xmlDoc *cib, const char *domain)
{
	xml_for_each_match (guest, xmlDocGetRootElement(cib), DOMAINS_XPATH) {
		g_autofree struct domxml *def = read_guest_definition(guest);

		if (g_str_equal(def->name, domain))
			return cib_id(guest);
	}
	return NULL;
}

void say_line(const struct cli *cli, const char *fmt, ...)
{
	g_autofree char *line = NULL, *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	line = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	text = printable(line);
	say(cli, "%s\n", text);
}

char *printable(const char *text)
{
	char *copy = g_strdup(text);

	for (char *p = copy; *p; p++)
		if (g_ascii_iscntrl(*p))
			*p = ' ';
	return copy;
}

char *format_duration(int64_t ms)
{
	const int64_t minutes = ms / 60000;

	if (ms < 2000)
		return g_strdup_printf("%d ms", (int)ms);
	if (minutes < 3)
		return g_strdup_printf("%.1f s", (double)ms / 1000);
	if (minutes < 3 * 60)
		return g_strdup_printf("%d min", (int)minutes);
	if (minutes < 48 * 60)
		return g_strdup_printf("%d h", (int)(minutes / 60));
	return g_strdup_printf("%" G_GINT64_FORMAT " days", minutes / (24 * 60));
}

void warn_about_view(const struct view *view)
{
	for (unsigned int i = 0; i < view->problems->len; i++) {
		g_autofree char *text = printable(problems_text(view->problems, i));

		log_warning("%s", text);
	}
}

void warn_about_job(const struct cli *cli, const xmlNode *configuration, const char *domain)
{
	call_or_warn(job_check_unlocked, configuration, domain, cli_deadline(cli));
}

int load_guest(const struct cli *cli, struct view *view, const char *guest, unsigned int flags,
	       struct ferry_error *err)
{
	const int r = view_load(view, guest, flags, cli_deadline(cli), err);

	if (r == -ENOENT)
		warn_about_job(cli, view->configuration, guest);
	return r;
}

void show_pin(const struct cli *cli, const char *guest, const struct move_result *result)
{
	if (result->pinned)
		say(cli,
		    "A constraint keeps %s on %s, which it would leave otherwise; ferry status "
		    "names it.\n",
		    guest, result->node);
}

int ask_to_continue(struct ferry_error *err)
{
	char answer[16];

	fputs("Make these changes? [y/N] ", stderr);
	if (fgets(answer, sizeof answer, stdin)) {
		g_strstrip(answer);
		if (g_ascii_strcasecmp(answer, "y") == 0 || g_ascii_strcasecmp(answer, "yes") == 0)
			return 0;
	}
	return error_fail(err, ECANCELED, "cancelled; nothing was changed");
}

int require_consent(const struct params *options, struct ferry_error *err)
{
	if (options->yes)
		return 0;
	if (!isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY,
				 "nothing was changed; add --yes to do this");
	return ask_to_continue(err);
}

void announce_step(void *arg, const struct job_step *step)
{
	progress_end();
	say(arg, "Step: %s\n", step->description);
	fflush(stdout);
}
