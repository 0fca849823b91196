/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record of a move: what is accepted is in range, and is the same after another round. */
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/vm/migration_record.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *json = NULL;
	struct migration_record m, again;
	struct ferry_error e = FERRY_ERROR_INIT;
	int r = migration_from_json((const char *)data, size, &m, &e);

	must(r == 0 || (r < 0 && e.code != 0));
	if (r < 0)
		return 0;
	must(m.phase < MIGRATION_STATES && nonce_valid(m.id) && domain_name_valid(m.domain) &&
	     name_valid(m.target));
	for (int ev = 0; ev < MIGRATION_EVENTS; ev++)
		must(migration_next(m.phase, (enum migration_event)ev) <= MIGRATION_STATES);
	json = migration_to_json(&m);
	must(json && migration_from_json(json, strlen(json), &again, &e) == 0);
	must(again.phase == m.phase && again.epoch == m.epoch && strcmp(again.id, m.id) == 0 &&
	     again.qemu_pid == m.qemu_pid && again.qemu_start == m.qemu_start &&
	     again.log.size == m.log.size && again.log.sum == m.log.sum);
	return 0;
}
