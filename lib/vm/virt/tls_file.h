/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which certificate files ferry setup has written. Unlike tls.h, this does not link GnuTLS. */
#pragma once

#include <stdbool.h>

#define TLS_FILE_MAX (1024 * 1024) /* bytes */

/* Prefix PEM with a line that marks it as written by Ferry. The caller frees the result. */
char *tls_file_with_header(const char *pem);

/* Whether PATH exists, and is not as Ferry has written it. */
bool tls_file_is_foreign(const char *path);
