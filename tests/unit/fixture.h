/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recorded texts from tests/fixtures. */
#pragma once

#include <stdio.h>
#include <stdlib.h>

#include "lib/util/io.h"

/* Valid until the next call. */
static inline const char *fixture_path(const char *name)
{
	const char *top = getenv("FERRY_SRCDIR");
	static char path[4096];

	snprintf(path, sizeof path, "%s/tests/fixtures/%s", top ? top : ".", name);
	return path;
}

/* The whole of tests/fixtures/NAME; caller frees. (Inlined, gcc 12 takes the text for the variable
 * that held it.) */
__attribute__((noinline, unused)) static char *fixture_read(const char *name, size_t *ret_len)
{
	const char *path = fixture_path(name);
	char *text = NULL;

	if (io_read_file(path, 1024 * 1024, &text, ret_len) < 0) {
		fprintf(stderr, "cannot read %s\n", path);
		abort();
	}
	return text;
}
