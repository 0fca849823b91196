/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Collects the errors of independent checks, so that a validation reports all of them at once:
 *
 *	struct findings f = FINDINGS_INIT;
 *
 *	check_name(name, findings_next(&f));
 *	if (!size)
 *		error_set(findings_next(&f), OCF_ERR_CONFIGURED, EINVAL, "size=0: ...");
 *	return findings_report(&f, err);
 *
 * Nothing is allocated. Only findings_report() logs.
 */
#pragma once

#include <stddef.h>

#include "lib/util/error.h"

/* So many errors are kept, and as many other findings. Further errors are only counted. */
#define FINDINGS_MAX 32

enum severity { SEVERITY_OK, SEVERITY_WARNING, SEVERITY_ERROR };

struct finding {
	enum severity severity;
	const char *topic; /* what was checked, or NULL */
	struct ferry_error message;
};

struct findings { /* private: use the functions */
	size_t nerrors, nothers, length;
	const char *context;
	struct ferry_error next, worst;
	struct finding list[2 * FINDINGS_MAX];
};

#define FINDINGS_INIT { 0 }

/*
 * Returns an empty error for the next check, valid until the next call on FINDINGS. Duplicate
 * messages are dropped.
 */
struct ferry_error *findings_next(struct findings *findings);

/* Add a copy of MESSAGE with any severity. TOPIC may be NULL, and is not copied. */
void findings_add(struct findings *findings, enum severity severity, const char *topic,
		  const struct ferry_error *message);

/* The number of errors so far. */
size_t findings_count(struct findings *findings);

/* Finding number INDEX, from 0; NULL after the last one that is kept. */
const struct finding *findings_entry(struct findings *findings, size_t index);

/* Only the message of that finding. */
const struct ferry_error *findings_get(struct findings *findings, size_t index);

/* Prefix later errors of findings_next() with "CONTEXT: ", unless it is NULL. It is not copied. */
void findings_context(struct findings *findings, const char *context);

/*
 * Logs the warnings, and returns 0 if there are no errors. Otherwise fills ERR (may be NULL) from
 * the first error with the highest code, and returns its -errno. That is OCF's order too: fatal (6)
 * before hard (5 to 2) before soft (1); see Pacemaker Administration, "OCF Return Codes".
 *
 * With several errors each is logged on a line of its own, and ERR's text begins with their
 * number, because Pacemaker keeps only the first 128 characters of an exit reason.
 */
int findings_report(struct findings *findings, struct ferry_error *err);
