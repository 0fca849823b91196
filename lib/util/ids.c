/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Syntax of identifiers. The checks never read beyond a full field that lacks its NUL. */
/* Pure: no I/O, no clock. */
#include "lib/util/ids.h"

#include <glib.h>
#include <string.h>

static bool is_lower_hex(char c)
{
	return g_ascii_isxdigit(c) && !g_ascii_isupper(c);
}

bool nonce_valid(const char *nonce)
{
	for (size_t i = 0; i < NONCE_LEN; i++)
		if (!is_lower_hex(nonce[i]))
			return false;
	return nonce[NONCE_LEN] == '\0';
}

bool uuid_valid(const char *uuid)
{
	for (size_t i = 0; i < UUID_SIZE - 1; i++) {
		bool dash = i == 8 || i == 13 || i == 18 || i == 23;

		if (dash ? uuid[i] != '-' : !is_lower_hex(uuid[i]))
			return false;
	}
	return uuid[UUID_SIZE - 1] == '\0';
}

bool line_valid(const char *text)
{
	while (*text && !g_ascii_iscntrl(*text))
		text++;
	return !*text;
}

bool domain_name_valid(const char *name)
{
	if (name[0] == '\0' || name[0] == '.' || name[0] == '-')
		return false;
	for (size_t i = 0; name[i] != '\0'; i++)
		if (i >= NAME_SIZE - 1 || g_ascii_iscntrl(name[i]) || name[i] == '/')
			return false;
	return true;
}

bool name_valid(const char *name)
{
	return domain_name_valid(name) &&
	       name[strspn(name, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "._+-")] == '\0';
}
