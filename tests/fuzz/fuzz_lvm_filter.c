/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzz the editor of lvm.conf. An edit only adds text, and leaves a filter that is found again. */
#include <glib.h>

#include "lib/vm/storage/lvm_filter.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	g_autofree char *text = fuzz_text(data, size);
	g_autofree char *edited = lvm_filter_prepend(text);
	g_autofree char *again = edited ? lvm_filter_prepend(edited) : NULL;
	const char *rest = text;

	if (!edited)
		return 0;
	must(again && lvm_filter_is_complete(edited));
	for (const char *p = edited; *p; p++)
		rest += *p == *rest;
	must(!*rest);
	return 0;
}
