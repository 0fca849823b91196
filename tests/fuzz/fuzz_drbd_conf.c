/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzz the parser for `drbdadm dump-xml`. Accepted input must be in range and safe to check. */
#include <stdlib.h>

#include "lib/drbd/conf.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct drbd_conf conf;
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = drbd_conf_parse((const char *)data, size, "r0", NULL, &conf, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	if (r < 0)
		return 0;
	must(conf.nhosts <= DRBD_MAX_HOSTS && conf.nvolumes <= DRBD_MAX_VOLUMES);
	must(conf.protocol >= 'A' && conf.protocol <= 'C');
	for (unsigned int i = 1; i < conf.nvolumes; i++)
		must(conf.volumes[i - 1] < conf.volumes[i]);
	for (int drbd9 = 0; drbd9 <= 1; drbd9++) {
		error_clear(&err);
		r = drbd_conf_check(&conf, drbd9, &err);
		must(r == 0 || (r < 0 && err.code != 0));
	}
	return 0;
}
