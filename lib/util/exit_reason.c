/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Long exit reasons. */
#include "lib/util/exit_reason.h"

#include <glib.h>
#include <string.h>

#include "lib/util/statefile.h"

#define MARKER "... (see ferry status)"
/*
 * The limit of exit_reason_list() in bytes. The list is only a part of a reply that must fit into
 * RUN_OUTPUT_MAX.
 */
#define LIST_MAX (64 * 1024)

static const struct statefile reason_file = { STATEFILE_RUN "/reason", "", NULL };

char *exit_reason_shorten(const char *text)
{
	const char *end;

	if (strlen(text) <= EXIT_REASON_MAX)
		return g_strdup(text);
	/*
	 * Cut at a space: half a name could be that of another guest, and half a character is
	 * invalid in XML.
	 */
	end = memrchr(text, ' ', EXIT_REASON_MAX - strlen(MARKER) + 1);
	return g_strdup_printf("%.*s" MARKER, end ? (int)(end - text) : 0, text);
}

int exit_reason_save(const char *id, const char *action, const char *text)
{
	g_autofree char *key = g_strconcat(id, "_", action, NULL);

	return statefile_write(&reason_file, key, text, NULL);
}

struct json_object *exit_reason_list(void)
{
	g_autoptr(GDir) dir = g_dir_open(reason_file.dir, 0, NULL);
	struct json_object *list = json_object_new_object();
	size_t total = 0;

	for (const char *key; dir && total < LIST_MAX && (key = g_dir_read_name(dir));) {
		g_autofree char *text = NULL;

		if (statefile_read(&reason_file, key, &text, NULL, NULL) < 0 ||
		    !g_utf8_validate(text, -1, NULL))
			continue;
		json_add_string(list, key, text);
		total += strlen(key) + strlen(text);
	}
	return list;
}

const char *exit_reason_complete(struct json_object *list, const char *op_key, const char *reason)
{
	const char *interval = strrchr(op_key, '_');
	g_autofree char *key = g_strndup(op_key, interval ? (size_t)(interval - op_key) : 0);
	const char *text = json_get_string(list, key);
	g_autofree char *shortened = exit_reason_shorten(text);

	return !reason[0] || strcmp(shortened, reason) == 0 ? text : reason;
}
