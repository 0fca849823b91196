/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sizes and syntax of identifiers. A name from the network, the CIB or libvirt must pass one of
 * these checks before it is used in a path or a command line. Sizes include the NUL.
 */
#pragma once

#include <stdbool.h>

#define NONCE_LEN 32 /* 128 random bits */
#define NONCE_SIZE (NONCE_LEN + 1)
#define NAME_SIZE 128 /* domain, DRBD resource or node */
#define UUID_SIZE 37

/* 32 lower-case hex digits. */
bool nonce_valid(const char *nonce);

/* 8-4-4-4-12 lower-case hex digits. */
bool uuid_valid(const char *uuid);

/* 1 to 127 of [A-Za-z0-9._+-], not beginning with '.' or '-'. Safe for device-mapper, too. */
bool name_valid(const char *name);

/* Any text without ASCII control characters. It must have its NUL. */
bool line_valid(const char *text);

/* A libvirt domain name, which may contain spaces, punctuation and UTF-8. */
bool domain_name_valid(const char *name);

/* The hint for a name that domain_name_valid() rejects. */
#define DOMAIN_NAME_RULE \
	"a name has 1 to 127 bytes, no / or control character, and does not begin with . or -"
