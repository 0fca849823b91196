/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Editing LVM's global_filter. */
/* Pure: no I/O, no clock. */
#include "lib/vm/storage/lvm_filter.h"

#include <glib.h>
#include <string.h>

#define REJECT_GATES "\"r|^/dev/mapper/ferry-|\""
#define REJECT_DRBD "\"r|^/dev/drbd|\""
#define PATTERNS REJECT_GATES ", " REJECT_DRBD
#define SPACE " \t\n\v\f\r"
#define PUNCTUATION "{}[]=,"

struct token {
	const char *begin, *end; /* equal at the end of the text */
};

static bool is_quote(char c)
{
	return c == '"' || c == '\'';
}

static struct token next_token(const char *p)
{
	const char *end;

	for (p += strspn(p, SPACE); *p == '#'; p += strspn(p, SPACE))
		p += strcspn(p, "\n");
	if (!is_quote(*p)) {
		size_t len = strcspn(p, SPACE PUNCTUATION "#\"'");

		return (struct token){ p, p + (len || !*p ? len : 1) };
	}
	for (end = p + 1; *end && *end != *p; end++)
		if (*p == '"' && *end == '\\' && end[1])
			end++;
	return (struct token){ p, *end ? end + 1 : end };
}

static bool token_is(struct token token, const char *word)
{
	return (size_t)(token.end - token.begin) == strlen(word) &&
	       g_str_has_prefix(token.begin, word);
}

/* The first token of the setting's value; empty if there is none. */
static struct token find_filter(const char *text)
{
	struct token last = { text, text }, token;
	bool in_devices = false;
	long depth = 0;

	for (token = next_token(text); *token.begin; last = token, token = next_token(token.end)) {
		const char *name = depth == 0 ? "devices/global_filter" : "global_filter";

		if (token_is(token, "{") && depth++ == 0)
			in_devices = token_is(last, "devices");
		else if (token_is(token, "}"))
			depth--;
		else if (token_is(token, "=") && token_is(last, name) &&
			 (depth == 0 || (depth == 1 && in_devices)))
			return next_token(token.end);
	}
	return token;
}

bool lvm_filter_is_complete(const char *filter)
{
	return strstr(filter, REJECT_GATES) && strstr(filter, REJECT_DRBD);
}

char *lvm_filter_prepend(const char *text)
{
	struct token value = find_filter(text);
	GString *edited;

	if (!token_is(value, "[") && !is_quote(*value.begin))
		return NULL;
	edited = g_string_new(text);
	if (is_quote(*value.begin)) {
		g_string_insert(edited, value.end - text, " ]");
		g_string_insert(edited, value.begin - text, "[ " PATTERNS ", ");
	} else {
		bool empty = token_is(next_token(value.end), "]");

		g_string_insert(edited, value.end - text, empty ? " " PATTERNS : " " PATTERNS ",");
	}
	return g_string_free(edited, false);
}

char *lvm_filter_append(const char *text)
{
	static const char section[] = "\n# Keeps LVM away from guests' disks: see ferry-host(7).\n"
				      "devices {\n"
				      "\tglobal_filter = [ " PATTERNS " ]\n"
				      "}\n";

	return g_strconcat(text, section, NULL);
}
