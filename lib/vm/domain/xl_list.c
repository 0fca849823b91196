/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parser of Xen's list of domains. */
/* Pure: no I/O, no clock. */
#include "lib/vm/domain/xl_list.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

/* A name may contain blanks. The state's fifth letter is the reason of a shutdown. */
#define LINE_PATTERN \
	"^(.*?) +([0-9]{1,5}) +([0-9]{1,12}) +[0-9]+ +([-r][-b][-p][-s].[-d]) +[0-9.]+ " \
	"([-0-9a-f]{36})( |$)"

enum { FIELD_NAME = 1, FIELD_ID, FIELD_MEMORY, FIELD_STATE, FIELD_UUID };

static enum xl_state parse_state(const char *letters)
{
	if (letters[5] == 'd')
		return XL_SHUT_DOWN;
	if (letters[3] == 's')
		return letters[4] == 's' ? XL_SUSPENDED : XL_SHUT_DOWN;
	return letters[2] == 'p' ? XL_PAUSED : XL_RUNNING;
}

static bool matches(char **fields, const struct xl_query *query)
{
	/* A dying domain without a name is a zombie. */
	if (strcmp(fields[FIELD_NAME], "(null)") == 0 && fields[FIELD_STATE][5] == 'd')
		return false;
	return atoi(fields[FIELD_ID]) == query->id ||
	       g_strcmp0(fields[FIELD_NAME], query->name) == 0 ||
	       (query->uuid && g_ascii_strcasecmp(fields[FIELD_UUID], query->uuid) == 0);
}

int xl_list_find(const char *text, const struct xl_query *query, struct xl_domain *ret_domain)
{
	g_autoptr(GRegex) regex = g_regex_new(LINE_PATTERN, G_REGEX_RAW, 0, NULL);
	g_auto(GStrv) lines = g_strsplit(text, "\n", 0);
	bool has_dom0 = false;

	if (!g_str_has_prefix(text, "Name ") || !g_str_has_suffix(text, "\n"))
		return -EPROTO;
	for (char **line = lines + 1; line[1]; line++) {
		g_autoptr(GMatchInfo) match = NULL;
		g_auto(GStrv) fields = NULL;

		if (!g_regex_match(regex, *line, 0, &match))
			return -EPROTO;
		fields = g_match_info_fetch_all(match);
		if (atoi(fields[FIELD_ID]) == 0) {
			has_dom0 = true;
		} else if (matches(fields, query)) {
			ret_domain->id = atoi(fields[FIELD_ID]);
			ret_domain->state = parse_state(fields[FIELD_STATE]);
			ret_domain->memory_mib = strtoull(fields[FIELD_MEMORY], NULL, 10);
			g_strlcpy(ret_domain->uuid, fields[FIELD_UUID], sizeof ret_domain->uuid);
			return 1;
		}
	}
	/* A list without dom0 is incomplete, so it cannot prove that the domain is absent. */
	return has_dom0 ? 0 : -EPROTO;
}
