/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The mark on the certificate files that ferry setup writes. */
#include "lib/vm/virt/tls_file.h"

#include <glib.h>
#include <string.h>

#include "lib/util/io.h"

/* PEM parsers skip the first line. Its checksum reveals an edit, such as an appended CA. */
char *tls_file_with_header(const char *pem)
{
	g_autofree char *sum = g_compute_checksum_for_string(G_CHECKSUM_SHA256, pem, -1);

	return g_strdup_printf("# Written by ferry setup: %s\n%s", sum, pem);
}

bool tls_file_is_foreign(const char *path)
{
	g_autofree char *text = NULL, *ours = NULL;
	const char *newline;

	if (g_file_test(path, G_FILE_TEST_IS_SYMLINK))
		return true;
	if (!g_file_test(path, G_FILE_TEST_EXISTS))
		return false;
	if (io_read_file(path, TLS_FILE_MAX, &text, NULL) < 0)
		return true;
	newline = strchr(text, '\n');
	ours = tls_file_with_header(newline ? newline + 1 : "");
	return strcmp(text, ours) != 0;
}
