/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's status file: any accepted input yields valid fields. */
#include <stdlib.h>

#include "lib/vm/domain/domstatus.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct domstatus status;
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = domstatus_parse((const char *)data, size, &status, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	if (r == 0)
		must(status.pid >= 0 && status.id >= 0 && status.name[0] &&
		     uuid_valid(status.uuid) && run_meta_valid(&status.meta) &&
		     (status.meta.migration[0] || !status.meta.confirmed));
	return 0;
}
