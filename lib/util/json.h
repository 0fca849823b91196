/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Type-checked access to json-c objects. Reading a member that is missing, has the wrong type or
 * is out of range gives -EINVAL and a message that names it. Like GLib, the functions that write
 * abort if memory runs out, so a record never silently lacks a member.
 */
#pragma once

#include <glib.h>
#include <json-c/json.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/for_each.h"

/*
 * Copy the JSON TEXT with its UTF-8 replaced by escapes (RFC 8259, section 7). Bytes that are not
 * valid UTF-8 are kept. The caller frees the result.
 */
GString *json_escape_utf8(const char *text, size_t len);

/* Parse LEN bytes as exactly one JSON object, which the caller releases. Returns NULL on error. */
struct json_object *json_read_object(const char *text, size_t len, struct ferry_error *err);

/* Copy a string that satisfies VALID, if given, and fits into SIZE bytes, including the NUL. */
int json_read_string(struct json_object *obj, const char *key, bool (*valid)(const char *),
		     char *buf, size_t size, struct ferry_error *err);

/* Read an integer from 0 to MAX. UINT64_MAX is always rejected. */
int json_read_u64(struct json_object *obj, const char *key, uint64_t max, uint64_t *ret,
		  struct ferry_error *err);

int json_read_uint(struct json_object *obj, const char *key, uint64_t max, unsigned int *ret,
		   struct ferry_error *err);

int json_read_i64(struct json_object *obj, const char *key, int64_t *ret, struct ferry_error *err);

/* Format OBJ on one line, and release it. The caller frees the text. */
char *json_write_line(struct json_object *obj);

/* Add a member, taking ownership of VALUE. Returns false, and adds nothing, if VALUE is NULL. */
bool json_add(struct json_object *obj, const char *key, struct json_object *value);

/* A NULL VALUE is added as "", which is also what json_get_string() gives for no value. */
void json_add_string(struct json_object *obj, const char *key, const char *value);
void json_add_bool(struct json_object *obj, const char *key, bool value);
void json_add_int(struct json_object *obj, const char *key, int64_t value);
void json_add_u64(struct json_object *obj, const char *key, uint64_t value);

struct json_pair {
	const char *key, *value;
};

/* A new object of strings, as by json_add_string(): JSON_STRINGS({ "id", id }, { "xml", xml }). */
#define JSON_STRINGS(...) json_new_strings((const struct json_pair[]){ __VA_ARGS__, { 0 } })
struct json_object *json_new_strings(const struct json_pair *pairs);

/* Add an empty object or array, and return it. Its parent owns it. */
struct json_object *json_add_object(struct json_object *obj, const char *key);
struct json_object *json_add_array(struct json_object *obj, const char *key);
struct json_object *json_append_object(struct json_object *array);

/* Append VALUE to ARRAY, which takes ownership. */
void json_append(struct json_object *array, struct json_object *value);

/* Add the members of the object FROM to OBJ, except nulls. The two share the values. */
void json_add_all(struct json_object *obj, struct json_object *from);

/* The string KEY, owned by OBJ, and not validated; "" if there is none. */
const char *json_get_string(struct json_object *obj, const char *key);

/* Likewise, but NULL if there is none or it is empty. */
const char *json_get_optional(struct json_object *obj, const char *key);

/* False if there is no member KEY. */
bool json_get_bool(struct json_object *obj, const char *key);

/* The integer KEY; 0 if there is none, or if it is negative. */
int64_t json_get_number(struct json_object *obj, const char *key);

/* Element INDEX of ARRAY as text, owned by ARRAY; "" if it is null or missing. */
const char *json_string_at(struct json_object *array, size_t index);

/* 0 unless OBJ is an array. */
size_t json_array_length(struct json_object *obj);

/* ITEM is each element of ARRAY, which keeps owning it. Any other value counts as empty. */
#define json_for_each(item, array) \
	indexed_for_each(struct json_object, item, json_array_length(array), \
			 json_object_array_get_idx(array, item##_index))

static inline void json_cleanup(struct json_object **obj)
{
	json_object_put(*obj);
}
#define json_auto __attribute__((cleanup(json_cleanup)))
