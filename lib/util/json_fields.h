/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One table describes how the members of a struct are written to JSON, and read back:
 *
 *	static const struct json_field host_fields[] = {
 *		{ "name", JSON_MEMBER(host, name), .valid = name_valid },
 *		{ "port", JSON_MEMBER(host, port), .max = UINT16_MAX },
 *		{ 0 },
 *	};
 *
 * The order of the table is the order of the text, and so a part of any checksum.
 */
#pragma once

#include "lib/util/json.h"

enum json_field_type { JSON_CHARS, JSON_BOOL, JSON_UINT, JSON_U64, JSON_I64 };

struct json_field {
	const char *key;
	enum json_field_type type;
	size_t offset, size;
	bool (*valid)(const char *text); /* NULL accepts any string that fits */
	uint64_t max; /* of an unsigned number; 0 for the limit of its type */
	bool or_empty; /* "" is accepted without asking VALID */
	bool as_number; /* a bool that is stored as 0 or 1 */
	bool optional; /* may be missing, and is then zero or "" */
	bool sparse; /* optional, and not written if it is zero or "" */
	bool lenient; /* read unchecked, as by json_get_*(); not for an unsigned int */
};

#define JSON_TYPE_OF(value) \
	_Generic(value, \
		char *: JSON_CHARS, \
		bool: JSON_BOOL, \
		unsigned int: JSON_UINT, \
		uint64_t: JSON_U64, \
		int64_t: JSON_I64)

/* The MEMBER of struct TAG. A string must be an array, not a pointer. */
#define JSON_MEMBER(tag, member) \
	.type = JSON_TYPE_OF(((struct tag *)0)->member), .offset = offsetof(struct tag, member), \
	.size = sizeof(((struct tag *)0)->member)

/* Add the FIELDS of the struct at BASE to OBJ. */
void json_add_fields(struct json_object *obj, const struct json_field *fields, const void *base);

/* Fill the FIELDS of the struct at BASE. After -EINVAL, some of them may have changed. */
int json_read_fields(struct json_object *obj, const struct json_field *fields, void *base,
		     struct ferry_error *err);
