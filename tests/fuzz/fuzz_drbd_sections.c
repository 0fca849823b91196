/* SPDX-License-Identifier: GPL-2.0-or-later */
/* DRBD's configuration files: sections follow one another, and their parts lie within them. */
#include "lib/drbd/sections.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *last = (const char *)data;
	struct drbd_span rest = { last, last + size };
	struct drbd_section s;

	while (drbd_section_next(&rest, &s)) {
		must(last <= s.text.begin && s.text.begin < s.text.end && s.text.end <= rest.end);
		must(s.name.begin <= s.name.end && s.name.end <= rest.end);
		must(!s.body || (s.text.begin < s.body && s.body <= s.text.end));
		must(!s.template.begin || s.template.end <= s.text.end);
		last = s.text.end;
	}
	return 0;
}
