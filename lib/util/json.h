/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Typed reads of json-c objects for this room's parsers: a member that is missing, of another type
 * or out of range is -EINVAL with its name in the text. Unknown members are ignored.
 */
#pragma once

#include <json-c/json.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

/* One JSON object of exactly LEN bytes (white space may surround it); the caller releases it with
 * json_object_put(). NULL with ERR filled for anything else, such as trailing bytes or another
 * type.
 */
struct json_object *json_read_object(const char *text, size_t len, struct ferry_error *err);

/* A string that satisfies VALID and fits into SIZE bytes with its NUL. */
int json_read_string(struct json_object *o, const char *key, bool (*valid)(const char *), char *buf,
		     size_t size, struct ferry_error *err);
/* An integer of 0..MAX, and one of INT64_MIN..INT64_MAX. */
int json_read_u64(struct json_object *o, const char *key, uint64_t max, uint64_t *ret,
		  struct ferry_error *err);
int json_read_i64(struct json_object *o, const char *key, int64_t *ret, struct ferry_error *err);

/* The text of O as one line; caller frees; NULL on no memory. Releases O. */
char *json_write_line(struct json_object *o);
/* Add a member; false on no memory, also if V is NULL because there was none for it. */
bool json_add(struct json_object *o, const char *key, struct json_object *v);

static inline void json_cleanup(struct json_object **o)
{
	json_object_put(*o);
}
#define json_auto __attribute__((cleanup(json_cleanup)))
