/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collecting the errors of independent checks. */
#include "lib/util/findings.h"

#include <string.h>

#include "lib/util/log.h"

static void findings_add(struct findings *findings, const struct ferry_error *err)
{
	if (err->code > findings->worst.code)
		findings->worst = *err;
	for (size_t i = 0; i < findings->count && i < FINDINGS_MAX; i++)
		if (!strcmp(findings->list[i].text, err->text))
			return;
	if (findings->count < FINDINGS_MAX)
		findings->list[findings->count] = *err;
	findings->count++;
}

struct ferry_error *findings_next(struct findings *findings)
{
	if (findings->context)
		error_context(&findings->next, "%s", findings->context);
	if (findings->next.code)
		findings_add(findings, &findings->next);
	error_clear(&findings->next);
	return &findings->next;
}

size_t findings_count(struct findings *findings)
{
	findings_next(findings);
	return findings->count;
}

void findings_context(struct findings *findings, const char *context)
{
	findings_next(findings);
	findings->context = context;
}

int findings_report(struct findings *findings, struct ferry_error *err)
{
	size_t count = findings_count(findings);

	if (count == 0)
		return 0;
	if (count == 1)
		return error_set(err, findings->worst.code, findings->worst.err, "%s",
				 findings->worst.text);
	for (size_t i = 0; i < count && i < FINDINGS_MAX; i++)
		log_error("%s", findings->list[i].text);
	if (count > FINDINGS_MAX)
		log_error("and %zu more problems", count - FINDINGS_MAX);
	return error_set(err, findings->worst.code, findings->worst.err, "1 of %zu problems: %s",
			 count, findings->worst.text);
}

const struct ferry_error *findings_get(struct findings *findings, size_t index)
{
	return index < findings_count(findings) && index < FINDINGS_MAX ? &findings->list[index]
									: NULL;
}
