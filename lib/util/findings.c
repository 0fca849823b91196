/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collecting the errors of independent checks. */
#include "lib/util/findings.h"

#include <glib.h>
#include <stdbool.h>
#include <string.h>

#include "lib/util/for_each.h"
#include "lib/util/log.h"

static void append(struct findings *findings, const struct finding *new)
{
	const bool is_error = new->severity == SEVERITY_ERROR;
	size_t *count = is_error ? &findings->nerrors : &findings->nothers;

	if (is_error && new->message.code > findings->worst.code)
		findings->worst = new->message;
	array_for_each (old, findings->list, findings->length)
		if (old->severity >= new->severity && g_strcmp0(old->topic, new->topic) == 0 &&
		    strcmp(old->message.text, new->message.text) == 0)
			return;
	if (*count < FINDINGS_MAX)
		findings->list[findings->length++] = *new;
	(*count)++;
}

struct ferry_error *findings_next(struct findings *findings)
{
	if (findings->context)
		error_context(&findings->next, "%s", findings->context);
	if (findings->next.code)
		append(findings, &(struct finding){ SEVERITY_ERROR, NULL, findings->next });
	error_clear(&findings->next);
	return &findings->next;
}

void findings_add(struct findings *findings, enum severity severity, const char *topic,
		  const struct ferry_error *message)
{
	findings_next(findings);
	append(findings, &(struct finding){ severity, topic, *message });
}

size_t findings_count(struct findings *findings)
{
	findings_next(findings);
	return findings->nerrors;
}

void findings_context(struct findings *findings, const char *context)
{
	findings_next(findings);
	findings->context = context;
}

int findings_report(struct findings *findings, struct ferry_error *err)
{
	size_t count = findings_count(findings);

	array_for_each (finding, findings->list, findings->length) {
		struct ferry_error line = finding->message;

		if (finding->topic)
			error_context(&line, "%s", finding->topic);
		if (finding->severity == SEVERITY_WARNING)
			log_warning("%s", line.text);
		else if (finding->severity == SEVERITY_ERROR && count > 1)
			log_error("%s", line.text);
	}
	if (count == 0)
		return 0;
	if (count == 1)
		return error_copy(err, &findings->worst);
	if (count > FINDINGS_MAX)
		log_error("and %zu more problems", count - FINDINGS_MAX);
	return error_set(err, findings->worst.code, findings->worst.err, "1 of %zu problems: %s",
			 count, findings->worst.text);
}

const struct finding *findings_entry(struct findings *findings, size_t index)
{
	findings_next(findings);
	return index < findings->length ? &findings->list[index] : NULL;
}

const struct ferry_error *findings_get(struct findings *findings, size_t index)
{
	const struct finding *finding = findings_entry(findings, index);

	return finding ? &finding->message : NULL;
}
