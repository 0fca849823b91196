/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A domain as libvirt 9.0 has printed it, and the same with something else in it. After cmocka.h.
 */
#pragma once

#include <string.h>

#include "lib/domain/domxml.h"
#include "tests/unit/fixture.h"

static char *recorded;
static struct domxml dom; /* large */

static int setup(void **state)
{
	(void)state;
	recorded = fixture_read("libvirt/domain-9.0.xml", NULL);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	free(recorded);
	return 0;
}

/* The recorded domain with FROM replaced by TO. */
static void with(const char *from, const char *to)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	const char *at = strstr(recorded, from);
	char text[8192];

	assert_non_null(at);
	assert_true(snprintf(text, sizeof text, "%.*s%s%s", (int)(at - recorded), recorded, to,
			     at + strlen(from)) < (int)sizeof text);
	if (domxml_parse(text, strlen(text), &dom, &e) < 0)
		fail_msg("%s: %s", to, e.text);
}

static inline int check_gated(struct ferry_error *e)
{
	struct findings f = FINDINGS_INIT;

	domxml_check_gated(&dom, "r0", &f);
	return findings_report(&f, e);
}
