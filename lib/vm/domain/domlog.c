/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parser of libvirt's domain log. No I/O. */
#include "lib/vm/domain/domlog.h"

#include <ctype.h>
#include <string.h>

#include "lib/util/xxh3.h"

static const char start[] = "starting up", stop[] = "shutting down";

uint64_t domlog_tail_offset(uint64_t size)
{
	return size > DOMLOG_TAIL ? size - DOMLOG_TAIL : 0;
}

struct domlog_position domlog_position(const char *text, uint64_t size)
{
	if (size == 0)
		return (struct domlog_position){ 0 };
	return (struct domlog_position){
		size, XXH3_64bits(text, (size_t)(size - domlog_tail_offset(size))) >> 1
	};
}

/* Returns NULL unless NEEDLE occurs exactly once. */
static const char *find_unique(const char *text, size_t len, const char *needle)
{
	const size_t n = strlen(needle);
	const char *match = memmem(text, len, needle, n);

	if (!match || memmem(match + n, len - (size_t)(match + n - text), needle, n))
		return NULL;
	return match;
}

/* libvirt's own lines start with "2026-12-17 10:15:00.123+0000: "; QEMU's do not. */
static bool follows_timestamp(const char *text, const char *match)
{
	static const char pattern[] = "\n0000-00-00 00:00:00.000+0000: ";
	const size_t n = sizeof pattern - 1;

	if ((size_t)(match - text) < n)
		return false;
	match -= n;
	for (size_t i = 0; i < n; i++)
		if (pattern[i] == '0' ? !isdigit((unsigned char)match[i]) : match[i] != pattern[i])
			return false;
	return true;
}

bool domlog_migrated(const struct domlog_position *since, const char *text, size_t len)
{
	static const char success[] = "shutting down, reason=migrated\n";
	const size_t tail_len = (size_t)(since->size - domlog_tail_offset(since->size));
	const char *migration, *shutdown;

	if (since->size == 0 || len < tail_len ||
	    domlog_position(text, since->size).sum != since->sum)
		return false;
	text += tail_len;
	len -= tail_len;
	/*
	 * The shutdown line is the proof, so it must come from libvirt itself. Evidence against a
	 * migration counts wherever it appears.
	 */
	migration = find_unique(text, len, "initiating migration");
	shutdown = find_unique(text, len, stop);
	return migration && shutdown && migration < shutdown && follows_timestamp(text, shutdown) &&
	       !memmem(text, len, start, strlen(start)) &&
	       len - (size_t)(shutdown - text) >= sizeof success - 1 &&
	       memcmp(shutdown, success, sizeof success - 1) == 0;
}

bool domlog_started(const struct domlog_position *since, const char *text, size_t len)
{
	static const char failure[] = "shutting down, reason=failed\n";
	const size_t tail_len = (size_t)(since->size - domlog_tail_offset(since->size));
	const char *end = text + len;

	if (len < tail_len || domlog_position(text, since->size).sum != since->sum)
		return true;
	/* A start counts unless the first shutdown that follows it has the reason "failed". */
	text = memmem(text + tail_len, len - tail_len, start, strlen(start));
	while (text) {
		const char *next = memmem(text + 1, (size_t)(end - text - 1), start, strlen(start));
		const char *limit = next ? next : end;
		const char *ended = memmem(text, (size_t)(limit - text), stop, strlen(stop));

		if (!ended || (size_t)(limit - ended) < strlen(failure) ||
		    memcmp(ended, failure, strlen(failure)) != 0)
			return true;
		text = next;
	}
	return false;
}

bool domlog_may_have_left(const struct domlog_position *since, const char *text, size_t len)
{
	static const char left[] = "shutting down, reason=migrated";
	const size_t tail_len = (size_t)(since->size - domlog_tail_offset(since->size));
	const char *end = text + len, *last = NULL;

	if (len < tail_len || domlog_position(text, since->size).sum != since->sum)
		return true;
	/* Find the last migration. A start after it means that the domain has come back. */
	for (text += tail_len; (text = memmem(text, (size_t)(end - text), left, strlen(left)));
	     text++)
		last = text;
	return last && !domlog_started(&(struct domlog_position){ 0 }, last, (size_t)(end - last));
}
