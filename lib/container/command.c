/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Command lines for the runtimes. */
#include <errno.h>
#include <string.h>

#include "lib/container/driver.h"

GPtrArray *command_new(const char *program)
{
	GPtrArray *command = g_ptr_array_new_with_free_func(g_free);

	g_ptr_array_add(command, NULL);
	command_add(command, program, NULL);
	return command;
}

void command_add_all(GPtrArray *command, const char *const words[])
{
	for (; *words; words++)
		g_ptr_array_insert(command, (int)command->len - 1, g_strdup(*words));
}

char **command_split(const char *text)
{
	char **words = NULL;

	if (!text || !text[strspn(text, " \t\n")])
		return g_new0(char *, 1);
	return g_shell_parse_argv(text, NULL, &words, NULL) ? words : NULL;
}

char **command_option_values(const char *text, const char *name, const char *alias)
{
	g_autoptr(GStrvBuilder) values = g_strv_builder_new();
	g_auto(GStrv) words = command_split(text);

	for (char **word = words; word && *word; word++) {
		g_auto(GStrv) parts = g_strsplit(*word, "=", 2);

		if (!parts[0] || (strcmp(parts[0], name) != 0 && g_strcmp0(parts[0], alias) != 0))
			continue;
		if (parts[1] || word[1])
			g_strv_builder_add(values, parts[1] ? parts[1] : word[1]);
	}
	return g_strv_builder_end(values);
}

int command_run(const GPtrArray *command, const char *const env[], struct ferry_deadline deadline,
		struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	const char *text, *newline;
	int r = run(command_argv(command), env, deadline, &result, err);

	if (r < 0 || result.status == 0)
		return r;
	text = g_strchomp(result.err_lines)[0] ? result.err_lines : g_strchomp(result.out);
	newline = strrchr(text, '\n');
	return error_fail(err, EIO, "%s exited with %d%s%s", command_argv(command)[0],
			  result.status, text[0] ? ": " : "", newline ? newline + 1 : text);
}
