/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration record parser: accepted input is in range and survives a round trip. */
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/vm/resource/migration_record.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *json = NULL;
	struct migration_record record, reparsed;
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = migration_from_json((const char *)data, size, &record, &err);

	must(r == 0 || (r < 0 && err.code != 0));
	if (r < 0)
		return 0;
	must(record.phase < MIGRATION_STATES && nonce_valid(record.id) &&
	     domain_name_valid(record.domain) && name_valid(record.target));
	for (int event = 0; event < MIGRATION_EVENTS; event++)
		must(migration_next(record.phase, (enum migration_event)event) <= MIGRATION_STATES);
	json = migration_to_json(&record);
	must(json && migration_from_json(json, strlen(json), &reparsed, &err) == 0);
	must(reparsed.phase == record.phase && reparsed.epoch == record.epoch &&
	     strcmp(reparsed.id, record.id) == 0 && reparsed.source_pid == record.source_pid &&
	     reparsed.source_start_time == record.source_start_time &&
	     reparsed.log.size == record.log.size && reparsed.log.sum == record.log.sum);
	must(reparsed.early == record.early);
	return 0;
}
