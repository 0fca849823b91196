/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/domain/domlog.h"

#include <ctype.h>
#include <string.h>

#include "lib/util/xxh3.h"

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

/* Where WHAT occurs in the text, if it does exactly once; else NULL. */
static const char *once(const char *text, size_t len, const char *what)
{
	const size_t n = strlen(what);
	const char *at = memmem(text, len, what, n);

	return at && !memmem(at + n, len - (size_t)(at + n - text), what, n) ? at : NULL;
}

/* Whether AT is on a line of libvirt's own, right behind the time: "2026-12-17 10:15:00.123+0000:
 * ". */
static bool is_libvirts(const char *text, const char *at)
{
	static const char form[] = "\n0000-00-00 00:00:00.000+0000: ";
	const size_t n = sizeof form - 1;

	if ((size_t)(at - text) < n)
		return false;
	at -= n;
	for (size_t i = 0; i < n; i++)
		if (form[i] == '0' ? !isdigit((unsigned char)at[i]) : at[i] != form[i])
			return false;
	return true;
}

bool domlog_migrated(const struct domlog_position *since, const char *text, size_t len)
{
	static const char gone[] = "shutting down, reason=migrated\n";
	const size_t before = (size_t)(since->size - domlog_tail_offset(since->size));
	const char *begun, *ended;

	if (since->size == 0 || len < before ||
	    domlog_position(text, since->size).sum != since->sum)
		return false;
	text += before;
	len -= before;
	/* The line about the end is the proof, so it must be libvirt's own; evidence against a
	 * migration counts anywhere. */
	begun = once(text, len, "initiating migration");
	ended = once(text, len, "shutting down");
	return begun && ended && begun < ended && is_libvirts(text, ended) &&
	       !memmem(text, len, "starting up", 11) &&
	       len - (size_t)(ended - text) >= sizeof gone - 1 &&
	       memcmp(ended, gone, sizeof gone - 1) == 0;
}
