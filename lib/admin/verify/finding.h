/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The findings of ferry verify: a problem (status/problem.h) with its severity and its fix. */
#pragma once

#include <stdbool.h>

#include "lib/admin/status/problem.h"
#include "lib/util/error.h"

/* Severities in ascending order, named as in the Monitoring Plugins Development Guidelines. */
enum health { HEALTH_OK, HEALTH_WARNING, HEALTH_UNKNOWN, HEALTH_CRITICAL, HEALTH_LEVELS };

/* The finding owns its strings. They may have control characters from another node. */
struct verify_finding {
	enum problem_code code;
	enum health severity;
	char *guest, *node; /* "" if it is not about one guest, or one node */
	char *message, *fix;
	bool ignored;
};

/* Returns an empty array of struct verify_finding, which the caller frees. */
GPtrArray *verify_findings_new(void);

/* Append a finding with the default fix of CODE, which must not be PROBLEM_ADVICE. */
void verify_add(GPtrArray *findings, enum problem_code code, const char *guest, const char *node,
		const char *fmt, ...) G_GNUC_PRINTF(5, 6);

/* Replace the fix of the last of FINDINGS, unless the new one is empty. */
void verify_advise(GPtrArray *findings, const char *fmt, ...) G_GNUC_PRINTF(2, 3);

/* Append a finding for ERROR, the text of a struct ferry_error. Its hint is the fix. */
void verify_add_error(GPtrArray *findings, enum problem_code code, const char *guest,
		      const char *node, const char *error);

/*
 * Mark the findings that LIST selects as ignored. It has CODE, CODE:GUEST and CODE:NODE, separated
 * by commas. Returns 0, or -EINVAL with a hint.
 */
int verify_ignore(GPtrArray *findings, const char *list, struct ferry_error *err);

/* Whether GUEST has a finding with CODE. */
bool verify_has(const GPtrArray *findings, enum problem_code code, const char *guest);

/* The highest severity that is not ignored, among all findings or, unless NULL, those of GUEST. */
enum health verify_health(const GPtrArray *findings, const char *guest);

/* Returns the static name of CODE. Scripts depend on these names, so none may change. */
const char *verify_code_name(enum problem_code code);

/* Returns the enum problem_code of NAME, or -ENOENT. */
int verify_find_code(const char *name);
