/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/util/findings.h"

#include "lib/util/log.h"

#include <string.h>

static void add(struct findings *f, const struct ferry_error *e)
{
	if (e->code > f->worst.code)
		f->worst = *e;
	for (size_t i = 0; i < f->count && i < FINDINGS_MAX; i++)
		if (!strcmp(f->list[i].text, e->text))
			return;
	if (f->count < FINDINGS_MAX)
		f->list[f->count] = *e;
	f->count++;
}

struct ferry_error *findings_next(struct findings *f)
{
	if (f->context)
		error_context(&f->next, "%s", f->context);
	if (f->next.code)
		add(f, &f->next);
	error_clear(&f->next);
	return &f->next;
}

size_t findings_count(struct findings *f)
{
	findings_next(f);
	return f->count;
}

void findings_context(struct findings *f, const char *context)
{
	findings_next(f);
	f->context = context;
}

int findings_report(struct findings *f, struct ferry_error *e)
{
	size_t count = findings_count(f);

	if (count == 0)
		return 0;
	if (count == 1)
		return error_set(e, f->worst.code, f->worst.err, "%s", f->worst.text);
	for (size_t i = 0; i < count && i < FINDINGS_MAX; i++)
		log_error("%s", f->list[i].text);
	if (count > FINDINGS_MAX)
		log_error("and %zu more problems", count - FINDINGS_MAX);
	return error_set(e, f->worst.code, f->worst.err, "1 of %zu problems: %s", count,
			 f->worst.text);
}
