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

#define FINDINGS_MAX 32 /* further ones are only counted */

struct findings { /* private: use the functions */
	size_t count;
	const char *context;
	struct ferry_error next, worst, list[FINDINGS_MAX];
};

#define FINDINGS_INIT { 0 }

/*
 * Returns an empty error for the next check, valid until the next call on FINDINGS. Duplicate
 * messages are dropped.
 */
struct ferry_error *findings_next(struct findings *findings);

/* The number of findings so far. */
size_t findings_count(struct findings *findings);

/* Finding number INDEX, from 0; NULL after the last one that is kept. */
const struct ferry_error *findings_get(struct findings *findings, size_t index);

/* Prefix subsequent findings with "CONTEXT: ", or with nothing if NULL. CONTEXT is not copied. */
void findings_context(struct findings *findings, const char *context);

/*
 * Returns 0 without findings. Otherwise fills ERR (may be NULL) from the first finding with the
 * highest code and returns its -errno. That is the order of OCF's errors, too: fatal (6) before
 * hard (5 to 2) before soft (1); see Pacemaker Administration, "OCF Return Codes".
 *
 * With several findings each is logged on a line of its own, and ERR's text begins with their
 * number, because Pacemaker keeps only the first 128 characters of an exit reason.
 */
int findings_report(struct findings *findings, struct ferry_error *err);
