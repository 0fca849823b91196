/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Xen's list of domains. A match is never dom0, and is found by its ID too. */
#include "lib/util/cleanup.h"
#include "lib/vm/domain/xl_list.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *text = fuzz_text(data, size);
	struct xl_domain domain = { 0 };

	if (!text || xl_list_find(text, &(struct xl_query){ .name = "vm1" }, &domain) <= 0)
		return 0;
	must(domain.id > 0);
	must(xl_list_find(text, &(struct xl_query){ .id = domain.id }, &domain) == 1);
	return 0;
}
