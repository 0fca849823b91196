/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Splits a DRBD configuration file into its top-level statements, so that one resource can be read
 * without the others. It validates nothing: that is left to drbdadm. Source: drbd.conf(5).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* A part of the caller's text, not NUL-terminated. */
struct drbd_span {
	const char *begin, *end;
};

enum drbd_section_kind {
	DRBD_SECTION_UNKNOWN, /* what precedes a file's first statement */
	DRBD_SECTION_SKIP,
	DRBD_SECTION_INCLUDE,
	DRBD_SECTION_GLOBAL,
	DRBD_SECTION_COMMON,
	DRBD_SECTION_RESOURCE,
};

struct drbd_section {
	enum drbd_section_kind kind;
	struct drbd_span text;
	struct drbd_span name; /* of a resource, or an include's pattern; without quotes */
	struct drbd_span template; /* the value of template-file, without quotes; or NULLs */
	struct drbd_span template_text; /* that whole statement */
	const char *body; /* after the opening brace; NULL if there is none */
	bool is_stacked; /* it has a stacked-on-top-of section */
};

/*
 * Consume the next statement of REST; false at the end. Its text includes any stray words up to the
 * next statement, so a misplaced brace stays a syntax error. A missing brace does not hide the
 * resources that follow.
 */
bool drbd_section_next(struct drbd_span *rest, struct drbd_section *ret_section);

/* Find RESOURCE in TEXT, or the common section if that is NULL. */
bool drbd_section_find(const char *text, const char *resource, struct drbd_section *ret_section);

/* Returns the text of that section, which the caller frees; "" if there is none. */
char *drbd_section_get(const char *text, const char *resource);

/* A statement within a section: "KEY VALUE ...;" or "KEY VALUE ... { BODY }". */
struct drbd_statement {
	struct drbd_span text, key;
	struct drbd_span value; /* the token after KEY, without quotes */
	struct drbd_span body; /* NULLs if it has none */
};

/* Consume the next statement of REST, the body of a section. False at its end or closing brace. */
bool drbd_statement_next(struct drbd_span *rest, struct drbd_statement *ret_statement);

/*
 * Returns a copy of TEXT in which the option KEY of RESOURCE is deleted wherever it is set, and
 * then, unless VALUE is NULL, set in SUBSECTION. A NULL RESOURCE selects the common section. The
 * caller frees the result, which is NULL if TEXT has no such section.
 */
char *drbd_section_set_option(const char *text, const char *resource, const char *subsection,
			      const char *key, const char *value);

/*
 * Returns a copy of TEXT in which RESOURCE and the common section, if present, are rewritten for
 * DRBD 9. If the resource has two hosts without node IDs, the first gets FIRST_ID (0 or 1), and the
 * second the other ID; -1 adds none. The caller frees the result.
 */
char *drbd_section_upgrade(const char *text, const char *resource, int first_id);

bool drbd_span_is(struct drbd_span span, const char *word);

/*
 * Returns the words of SPAN without comments and quotes, each after a space. The caller frees it.
 */
char *drbd_span_normalize(struct drbd_span span);
