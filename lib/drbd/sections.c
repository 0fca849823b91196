/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Splitting of DRBD configuration files into top-level statements. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/sections.h"

#include <glib.h>
#include <string.h>

bool drbd_span_is(struct drbd_span span, const char *word)
{
	size_t len = strlen(word);

	return (size_t)(span.end - span.begin) == len && memcmp(span.begin, word, len) == 0;
}

/* Consume a word, quoted string or punctuation mark. Returns an empty span at the end. */
static struct drbd_span next_token(struct drbd_span *rest)
{
	const char *p = rest->begin, *end = rest->end, *begin;
	bool in_comment = false;

	for (; p < end && (in_comment || strchr(" \t\r\n#", *p)); p++)
		in_comment = *p == '#' || (in_comment && *p != '\n');
	begin = p;
	if (p < end && *p == '"') {
		for (p++; p < end && *p != '"' && *p != '\n'; p++)
			if (*p == '\\' && p + 1 < end)
				p++;
		p += p < end;
	} else if (p < end && strchr("{};", *p)) {
		p++;
	} else {
		while (p < end && !strchr(" \t\r\n#{};\"", *p))
			p++;
	}
	rest->begin = p;
	return (struct drbd_span){ begin, p };
}

/* The next token of REST, without its quotes. */
static struct drbd_span peek_value(struct drbd_span rest)
{
	struct drbd_span token = next_token(&rest);

	if (token.end - token.begin < 2 || *token.begin != '"')
		return token;
	return (struct drbd_span){ token.begin + 1, token.end - 1 };
}

char *drbd_span_normalize(struct drbd_span span)
{
	GString *text = g_string_new(NULL);

	for (;;) {
		const struct drbd_span value = peek_value(span), token = next_token(&span);

		if (token.begin == token.end)
			return g_string_free(text, FALSE);
		g_string_append_printf(text, " %.*s", (int)(value.end - value.begin), value.begin);
	}
}

/* The statement that WORD would begin, if REST follows it. */
static enum drbd_section_kind statement_kind(struct drbd_span word, struct drbd_span rest)
{
	if (drbd_span_is(word, "skip"))
		return DRBD_SECTION_SKIP;
	if (drbd_span_is(word, "include"))
		return DRBD_SECTION_INCLUDE;
	if (drbd_span_is(word, "global"))
		return DRBD_SECTION_GLOBAL;
	if (drbd_span_is(word, "common"))
		return DRBD_SECTION_COMMON;
	if (!drbd_span_is(word, "resource"))
		return DRBD_SECTION_UNKNOWN;
	next_token(&rest);
	return drbd_span_is(next_token(&rest), "{") ? DRBD_SECTION_RESOURCE : DRBD_SECTION_UNKNOWN;
}

/*
 * Whether WORD, after a section's last brace, begins a mistyped resource. Other text stays in the
 * section, so that a misplaced brace is an error there and does not silently drop options.
 */
static bool is_mistyped_resource(struct drbd_span word, struct drbd_span rest)
{
	static const char *const subsections[] = {
		"on", "floating", "stacked-on-top-of", "volume", "connection", "}",
	};

	for (size_t i = 0; i < G_N_ELEMENTS(subsections); i++)
		if (drbd_span_is(word, subsections[i]))
			return false;
	next_token(&rest);
	return drbd_span_is(word, "resource") || drbd_span_is(next_token(&rest), "{");
}

static bool ends_section(const struct drbd_section *section, int depth, enum drbd_section_kind next)
{
	if (section->kind == DRBD_SECTION_SKIP && (!section->body || depth > 0))
		return false;
	return next == DRBD_SECTION_RESOURCE || (next != DRBD_SECTION_UNKNOWN && depth <= 0);
}

bool drbd_section_next(struct drbd_span *rest, struct drbd_section *ret_section)
{
	struct drbd_span token = next_token(rest), key = token, value = token;
	struct drbd_section section = { .text = token };
	int depth = 0;

	if (token.begin == token.end)
		return false;
	section.kind = statement_kind(token, *rest);
	section.name = peek_value(*rest);
	for (;;) {
		token = next_token(rest);
		if (token.begin == token.end ||
		    ends_section(&section, depth, statement_kind(token, *rest)))
			break;
		if (depth == 0 && section.text.end[-1] == '}' && is_mistyped_resource(token, *rest))
			break;
		section.text.end = token.end;
		depth += drbd_span_is(token, "{") - drbd_span_is(token, "}");
		if (depth == 1 && !section.body)
			section.body = token.end;
		if (depth == 1 && drbd_span_is(key, "template-file") && drbd_span_is(token, ";")) {
			section.template = peek_value(value);
			section.template_text = (struct drbd_span){ key.begin, token.end };
		}
		section.is_stacked |= depth == 1 && drbd_span_is(token, "stacked-on-top-of");
		key = value;
		value = token;
	}
	rest->begin = token.begin;
	*ret_section = section;
	return true;
}

bool drbd_section_find(const char *text, const char *resource, struct drbd_section *ret_section)
{
	struct drbd_span rest = { text, text + strlen(text) };

	while (drbd_section_next(&rest, ret_section))
		if (ret_section->kind == (resource ? DRBD_SECTION_RESOURCE : DRBD_SECTION_COMMON) &&
		    ret_section->body && (!resource || drbd_span_is(ret_section->name, resource)))
			return true;
	return false;
}

char *drbd_section_get(const char *text, const char *resource)
{
	struct drbd_section section;

	if (!drbd_section_find(text, resource, &section))
		return g_strdup("");
	return g_strndup(section.text.begin, (size_t)(section.text.end - section.text.begin));
}

bool drbd_statement_next(struct drbd_span *rest, struct drbd_statement *ret_statement)
{
	struct drbd_span token = next_token(rest);
	struct drbd_statement statement = { .key = token, .value = peek_value(*rest) };

	for (int depth = 0; token.begin != token.end && depth >= 0; token = next_token(rest)) {
		if (drbd_span_is(token, "{") && depth++ == 0)
			statement.body.begin = token.end;
		if (drbd_span_is(token, "}") && --depth == 0)
			statement.body.end = token.begin;
		if (depth == 0 && (statement.body.end || drbd_span_is(token, ";"))) {
			statement.text = (struct drbd_span){ statement.key.begin, token.end };
			*ret_statement = statement;
			return true;
		}
	}
	return false;
}

/* Find the text after the opening brace of RESOURCE, or of the common section if that is NULL. */
static bool find_body(const char *text, const char *resource, struct drbd_span *ret_body)
{
	struct drbd_section section;

	if (!drbd_section_find(text, resource, &section))
		return false;
	*ret_body = (struct drbd_span){ section.body, section.text.end };
	return true;
}

/* Consume the rest of a statement. */
static void skip_statement(struct drbd_span *rest)
{
	struct drbd_span token;

	do
		token = next_token(rest);
	while (token.begin != token.end && !drbd_span_is(token, ";"));
}

char *drbd_section_set_option(const char *text, const char *resource, const char *subsection,
			      const char *key, const char *value)
{
	struct drbd_span rest, token, previous = { text, text };
	g_autofree char *option = g_strdup_printf("\n\t\t%s %s;", key, value ? value : "");
	const char *copied = text;
	bool missing = value != NULL;
	GString *out;
	int depth = 1;

	if (!find_body(text, resource, &rest))
		return NULL;
	out = g_string_new(NULL);
	for (; token = next_token(&rest), token.begin != token.end; previous = token) {
		depth += drbd_span_is(token, "{") - drbd_span_is(token, "}");
		if (depth > 1 && drbd_span_is(token, key)) {
			const char *end = token.begin;

			/* Delete its line too, unless what follows could then join a comment. */
			while (end > copied && strchr(" \t", end[-1]))
				end--;
			skip_statement(&rest);
			end -= end > copied && end[-1] == '\n' && *rest.begin == '\n';
			g_string_append_len(out, copied, end - copied);
			copied = rest.begin;
		} else if (missing && depth == 2 && drbd_span_is(token, "{") &&
			   drbd_span_is(previous, subsection)) {
			g_string_append_len(out, copied, token.end - copied);
			g_string_append(out, option);
			copied = token.end;
			missing = false;
		} else if (missing && depth == 0) {
			g_string_append_len(out, copied, token.begin - copied);
			g_string_append_printf(out, "\t%s {%s\n\t}\n", subsection, option);
			copied = token.begin;
			missing = false;
		}
	}
	g_string_append(out, copied);
	return g_string_free(out, FALSE);
}

/* The value of KEY in a SUBSECTION (NULL: anywhere) of RESOURCE, or NULL. The caller frees it. */
static char *get_option(const char *text, const char *resource, const char *subsection,
			const char *key)
{
	struct drbd_span rest, token, previous = { text, text }, parent = previous;

	if (!find_body(text, resource, &rest))
		return NULL;
	for (; token = next_token(&rest), token.begin != token.end; previous = token) {
		if (drbd_span_is(token, "{"))
			parent = previous;
		if (!drbd_span_is(token, key) || (subsection && !drbd_span_is(parent, subsection)))
			continue;
		token = peek_value(rest);
		return g_strndup(token.begin, (size_t)(token.end - token.begin));
	}
	return NULL;
}

static void edit_option(GString *text, const char *resource, const char *subsection,
			const char *key, const char *value)
{
	g_autofree char *edited =
		drbd_section_set_option(text->str, resource, subsection, key, value);

	if (edited)
		g_string_assign(text, edited);
}

static void move_fencing(GString *text, const char *resource)
{
	g_autofree char *policy = get_option(text->str, resource, "disk", "fencing");

	if (policy)
		edit_option(text, resource, "net", "fencing", policy);
}

static void add_node_ids(GString *text, const char *resource, int first_id)
{
	static const char *const lines[] = { "\n\t\tnode-id 0;", "\n\t\tnode-id 1;" };
	struct drbd_span rest, token;
	unsigned int count = 0;
	gssize bodies[2] = { 0 };
	bool is_host = false;

	if (!find_body(text->str, resource, &rest))
		return;
	for (int depth = 1; token = next_token(&rest), token.begin != token.end;) {
		is_host |= depth == 1 &&
			   (drbd_span_is(token, "on") || drbd_span_is(token, "floating"));
		depth += drbd_span_is(token, "{") - drbd_span_is(token, "}");
		if (is_host && depth == 2)
			bodies[count++ % 2] = token.end - text->str;
		is_host &= depth == 1 && !drbd_span_is(token, ";");
	}
	if (count != 2)
		return;
	g_string_insert(text, bodies[1], lines[!first_id]);
	g_string_insert(text, bodies[0], lines[first_id]);
}

char *drbd_section_upgrade(const char *text, const char *resource, int first_id)
{
	g_autofree char *node_id = get_option(text, resource, NULL, "node-id");
	g_autofree char *auto_promote = get_option(text, resource, NULL, "auto-promote");
	GString *edited = g_string_new(text);

	move_fencing(edited, NULL);
	move_fencing(edited, resource);
	/* DRBD 8.4 has no auto-promote. A resource with node IDs was written for DRBD 9 already. */
	if (!auto_promote && !node_id)
		edit_option(edited, resource, "options", "auto-promote", "no");
	if (!node_id && first_id >= 0)
		add_node_ids(edited, resource, first_id);
	return g_string_free(edited, false);
}
