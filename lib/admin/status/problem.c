/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists of problems. */
/* Pure: no I/O, no clock. */
#include "lib/admin/status/problem.h"

#include <string.h>

#include "lib/util/for_each.h"

static void free_problem(void *data)
{
	struct problem *problem = data;

	g_free(problem->node);
	g_free(problem->message);
	g_free(problem->hint);
	g_free(problem->text);
	g_free(problem);
}

GPtrArray *problems_new(void)
{
	return g_ptr_array_new_with_free_func(free_problem);
}

void problems_add(GPtrArray *problems, enum problem_code code, const char *node, const char *fmt,
		  ...)
{
	g_autofree char *text = NULL;
	struct problem *problem;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	/* A probe and a recurring monitor often report the same. */
	ptr_array_for_each (const struct problem, other, problems)
		if (g_str_equal(other->text, text))
			return;
	problem = g_new(struct problem, 1);
	*problem = (struct problem){ code, g_strdup(node), g_strdup(text), g_strdup(""),
				     g_strdup(text) };
	g_ptr_array_add(problems, problem);
}

void problems_advise(GPtrArray *problems, const char *fmt, ...)
{
	struct problem *problem = problems->pdata[problems->len - 1];
	va_list ap;

	g_free(problem->hint);
	g_free(problem->text);
	va_start(ap, fmt);
	problem->hint = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	problem->text =
		g_strconcat(problem->message, problem->hint[0] ? "; " : "", problem->hint, NULL);
}

const char *problem_split_error(const char *text, char **ret_message)
{
	const char *end = strstr(text, "; ");

	*ret_message = g_strndup(text, end ? (size_t)(end - text) : strlen(text));
	return end ? end + strlen("; ") : "";
}

const char *problems_text(const GPtrArray *problems, unsigned int index)
{
	return ((const struct problem *)problems->pdata[index])->text;
}

struct json_object *problems_to_json(const GPtrArray *problems)
{
	struct json_object *array = json_object_new_array();

	ptr_array_for_each (const struct problem, problem, problems) {
		struct json_object *obj = json_append_object(array);

		json_add_int(obj, "code", problem->code);
		json_add_string(obj, "message", problem->message);
		json_add_string(obj, "hint", problem->hint);
	}
	return array;
}

enum problem_code problem_read_code(struct json_object *problem)
{
	const int64_t code = json_get_number(problem, "code");

	if (code <= PROBLEM_ADVICE || code >= PROBLEM_CODES)
		return PROBLEM_NO_ANSWER;
	return (enum problem_code)code;
}
