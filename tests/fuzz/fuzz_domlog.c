/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's log of a guest: the first two bytes say where it ended when the move began. Only a log
 * that has both lines after that speaks for a move, and none does whose beginning has changed. */
#include "lib/domain/domlog.h"
#include "lib/util/cleanup.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	ferry_autofree char *log = size > 2 ? fuzz_text(data + 2, size - 2) : NULL;
	struct domlog_position since;
	size_t at, from;

	if (!log)
		return 0;
	size -= 2;
	at = (size_t)(data[0] << 8 | data[1]) % (size + 1);
	from = (size_t)domlog_tail_offset(at);
	since = domlog_position(log + from, at);
	must(since.size == at && since.sum <= INT64_MAX);
	if (!domlog_migrated(&since, log + from, size - from))
		return 0;
	must(at > 0 && memmem(log + at, size - at, "initiating migration", 20) &&
	     memmem(log + at, size - at, "reason=migrated\n", 16));
	log[at - 1]++;
	must(!domlog_migrated(&since, log + from, size - from));
	return 0;
}
