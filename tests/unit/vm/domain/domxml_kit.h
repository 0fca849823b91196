/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Domain XML recorded from libvirt 9.0, and variations of it. Include after cmocka.h. */
#pragma once

#include <string.h>

#include "lib/vm/domain/domxml.h"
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

/* Parse the recorded XML into dom, with FROM replaced by TO. */
static void parse_modified(const char *from, const char *to)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const char *match = strstr(recorded, from);
	char text[8192];

	assert_non_null(match);
	assert_true(snprintf(text, sizeof text, "%.*s%s%s", (int)(match - recorded), recorded, to,
			     match + strlen(from)) < (int)sizeof text);
	if (domxml_parse(text, strlen(text), &dom, &err) < 0)
		fail_msg("%s: %s", to, err.text);
}

static inline int check_gated(struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	domxml_check_gated(&dom, "r0", &findings);
	return findings_report(&findings, err);
}
