/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Domain log; the first two bytes give its size at the start of the migration. It proves success
 * only if both lines follow that offset and the preceding text is unchanged.
 */
#include "lib/util/cleanup.h"
#include "lib/vm/domain/domlog.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *log = size > 2 ? fuzz_text(data + 2, size - 2) : NULL;
	struct domlog_position since;
	size_t offset, tail;

	if (!log)
		return 0;
	size -= 2;
	offset = (size_t)(data[0] << 8 | data[1]) % (size + 1);
	tail = (size_t)domlog_tail_offset(offset);
	since = domlog_position(log + tail, offset);
	must(since.size == offset && since.sum <= INT64_MAX);
	if (domlog_started(&since, log + tail, size - tail))
		must(memmem(log + offset, size - offset, "starting up", 11) &&
		     !domlog_migrated(&since, log + tail, size - tail));
	if (!domlog_migrated(&since, log + tail, size - tail))
		return 0;
	must(offset > 0 && memmem(log + offset, size - offset, "initiating migration", 20) &&
	     memmem(log + offset, size - offset, "reason=migrated\n", 16));
	log[offset - 1]++;
	must(!domlog_migrated(&since, log + tail, size - tail));
	must(domlog_started(&since, log + tail, size - tail));
	return 0;
}
