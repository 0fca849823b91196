/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading and editing libvirt's configuration files. */
/* Pure: no I/O, no clock. */
#include "lib/vm/virt/libvirt_conf.h"

#include <glib.h>
#include <string.h>

#include "lib/util/ids.h"

#define SPACE " \t\r\n"
#define PUNCTUATION "[]=,;"
#define TRIPLE_QUOTE "\"\"\""
#define HEADER "# Kept by ferry setup, unless it is edited: "

struct token {
	const char *begin, *end; /* equal at the end of the text */
	size_t quote; /* the length of the quotes at each end */
};

/* Read the string at P. libvirt's strings have no escapes. An unterminated one ends the text. */
static struct token string_token(const char *p, const char *quote)
{
	const char *close = strstr(p + strlen(quote), quote);

	if (!close)
		return (struct token){ "", "", 0 };
	return (struct token){ p, close + strlen(quote), strlen(quote) };
}

static struct token next_token(const char *p)
{
	for (p += strspn(p, SPACE); *p == '#'; p += strspn(p, SPACE))
		p += strcspn(p, "\r\n");
	if (g_str_has_prefix(p, TRIPLE_QUOTE))
		return string_token(p, TRIPLE_QUOTE);
	if (*p == '"')
		return string_token(p, "\"");
	if (*p == '\'')
		return string_token(p, "'");
	if (*p && strchr(PUNCTUATION, *p))
		return (struct token){ p, p + 1, 0 };
	return (struct token){ p, p + strcspn(p, SPACE PUNCTUATION "#\"'"), 0 };
}

static bool token_is(struct token token, const char *word)
{
	return (size_t)(token.end - token.begin) == strlen(word) &&
	       g_str_has_prefix(token.begin, word);
}

static char *token_value(struct token token)
{
	return g_strndup(token.begin + token.quote,
			 (size_t)(token.end - token.begin) - 2 * token.quote);
}

static char **read_value(struct token token)
{
	GPtrArray *values = g_ptr_array_new();

	if (token_is(token, "[")) {
		for (token = next_token(token.end); *token.begin && !token_is(token, "]");
		     token = next_token(token.end))
			if (!token_is(token, ","))
				g_ptr_array_add(values, token_value(token));
	} else {
		g_ptr_array_add(values, token_value(token));
	}
	g_ptr_array_add(values, NULL);
	return (char **)g_ptr_array_free(values, false);
}

char **libvirt_conf_get(const char *text, const char *name)
{
	struct token last = { text, text, 0 };

	for (struct token token = next_token(text); *token.begin; token = next_token(token.end)) {
		if (token_is(token, "=") && token_is(last, name))
			return read_value(next_token(token.end));
		last = token;
	}
	return NULL;
}

bool libvirt_conf_can_list(const char *dn)
{
	/* libvirt uses g_pattern_match_simple(), whose wildcards cannot be escaped. */
	return dn[0] && line_valid(dn) && !strpbrk(dn, "*?\"") && g_utf8_validate(dn, -1, NULL);
}

/* Put our comment before LINE. The comment has a checksum, which reveals a later edit. */
static char *with_header(const char *line)
{
	g_autofree char *sum = g_compute_checksum_for_string(G_CHECKSUM_SHA256, line, -1);

	return g_strdup_printf(HEADER "%s\n%s\n", sum, line);
}

/* Where our header and setting NAME begin, or the end of TEXT. *RET_LEN is their length. */
static const char *find_ours(const char *text, const char *name, size_t *ret_len)
{
	for (const char *p = strstr(text, HEADER); p; p = strstr(p + 1, HEADER)) {
		const char *newline = strchr(p, '\n');
		g_autofree char *line = NULL, *ours = NULL;

		if (!newline || (p > text && p[-1] != '\n'))
			continue;
		line = g_strndup(newline + 1, strcspn(newline + 1, "\n"));
		ours = with_header(line);
		if (g_str_has_prefix(p, ours) && token_is(next_token(line), name)) {
			*ret_len = strlen(ours);
			return p;
		}
	}
	*ret_len = 0;
	return text + strlen(text);
}

char *libvirt_conf_set(const char *text, const char *name, const char *value)
{
	size_t len;
	const char *old = find_ours(text, name, &len);
	GString *edited = g_string_new_len(text, old - text);

	if (value) {
		g_autofree char *line = g_strdup_printf("%s = %s", name, value);
		g_autofree char *ours = with_header(line);

		if (old > text && old[-1] != '\n')
			g_string_append_c(edited, '\n');
		g_string_append(edited, ours);
	}
	g_string_append(edited, old + len);
	return g_string_free(edited, false);
}

char *libvirt_conf_set_dn_list(const char *text, char *const *dns)
{
	g_autoptr(GString) list = g_string_new("[");

	for (size_t i = 0; dns && dns[i]; i++)
		g_string_append_printf(list, "%s \"%s\"", i > 0 ? "," : "", dns[i]);
	g_string_append(list, " ]");
	return libvirt_conf_set(text, LIBVIRT_CONF_DN_LIST, dns ? list->str : NULL);
}
