/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Type-checked access to json-c objects. */
/* Pure: no I/O, no clock. */
#include "lib/util/json.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#define DEPTH_MAX 8

static void require_memory(bool allocated)
{
	if (!allocated)
		g_error("out of memory for JSON");
}

GString *json_escape_utf8(const char *text, size_t len)
{
	GString *ascii = g_string_sized_new(len);
	bool escaped = false;

	for (const char *p = text, *end = text + len; p < end;) {
		const gunichar c = *p & 0x80 ? g_utf8_get_char_validated(p, end - p) : 0;

		if (escaped || c == 0 || !g_unichar_validate(c)) {
			escaped = !escaped && *p == '\\';
			g_string_append_c(ascii, *p++);
			continue;
		}
		if (c > 0xffff)
			g_string_append_printf(ascii, "\\u%04x\\u%04x", 0xd7c0 + (c >> 10),
					       0xdc00 + (c & 0x3ff));
		else
			g_string_append_printf(ascii, "\\u%04x", c);
		p = g_utf8_next_char(p);
	}
	return ascii;
}

struct json_object *json_read_object(const char *text, size_t len, struct ferry_error *err)
{
	/* In strict mode, json-c 0.18 takes the bytes of UTF-8 for control characters. */
	g_autoptr(GString) ascii = json_escape_utf8(text, len);
	struct json_tokener *tokener;
	struct json_object *obj;
	enum json_tokener_error parse_error;
	size_t used;

	if (ascii->len > INT_MAX) {
		error_fail(err, EINVAL, "not JSON: too long");
		return NULL;
	}
	tokener = json_tokener_new_ex(DEPTH_MAX);
	require_memory(tokener);
	json_tokener_set_flags(tokener, JSON_TOKENER_STRICT);
	obj = json_tokener_parse_ex(tokener, ascii->str, (int)ascii->len);
	parse_error = json_tokener_get_error(tokener);
	used = json_tokener_get_parse_end(tokener);
	json_tokener_free(tokener);
	while (used < ascii->len && memchr(" \t\r\n", ascii->str[used], 4))
		used++;
	if (obj && used == ascii->len && json_object_is_type(obj, json_type_object))
		return obj;
	json_object_put(obj);
	error_fail(err, EINVAL, "not one JSON object: %s",
		   parse_error == json_tokener_success ? "wrong type or trailing bytes"
						       : json_tokener_error_desc(parse_error));
	return NULL;
}

static int bad_member(struct ferry_error *err, const char *key)
{
	return error_fail(err, EINVAL, "member \"%s\" is missing or has a bad value", key);
}

int json_read_string(struct json_object *obj, const char *key, bool (*valid)(const char *),
		     char *buf, size_t size, struct ferry_error *err)
{
	struct json_object *value = json_object_object_get(obj, key);
	const char *text;
	size_t len;

	if (!json_object_is_type(value, json_type_string))
		return bad_member(err, key);
	text = json_object_get_string(value);
	len = (size_t)json_object_get_string_len(value);
	/* An embedded NUL would hide the rest of the string from VALID. */
	if (len >= size || strlen(text) != len || (valid && !valid(text)))
		return bad_member(err, key);
	memcpy(buf, text, len + 1);
	return 0;
}

int json_read_u64(struct json_object *obj, const char *key, uint64_t max, uint64_t *ret,
		  struct ferry_error *err)
{
	struct json_object *value = json_object_object_get(obj, key);
	uint64_t number;

	if (!json_object_is_type(value, json_type_int))
		return bad_member(err, key);
	/* json-c clamps on overflow, so reject the extreme values, which we never write. */
	if (json_object_get_int64(value) < 0)
		return bad_member(err, key);
	number = json_object_get_uint64(value);
	if (number > max || number == UINT64_MAX)
		return bad_member(err, key);
	*ret = number;
	return 0;
}

int json_read_uint(struct json_object *obj, const char *key, uint64_t max, unsigned int *ret,
		   struct ferry_error *err)
{
	uint64_t value = 0;
	int r = json_read_u64(obj, key, MIN(max, UINT_MAX), &value, err);

	*ret = (unsigned int)value;
	return r;
}

int json_read_i64(struct json_object *obj, const char *key, int64_t *ret, struct ferry_error *err)
{
	struct json_object *value = json_object_object_get(obj, key);

	if (!json_object_is_type(value, json_type_int))
		return bad_member(err, key);
	if (json_object_get_uint64(value) > INT64_MAX) /* json-c would clamp it */
		return bad_member(err, key);
	*ret = json_object_get_int64(value);
	return 0;
}

char *json_write_line(struct json_object *obj)
{
	const char *text =
		json_object_to_json_string_ext(obj, JSON_C_TO_STRING_PLAIN |
							    JSON_C_TO_STRING_NOSLASHESCAPE);
	char *copy = g_strdup(text);

	require_memory(text);
	json_object_put(obj);
	return copy;
}

bool json_add(struct json_object *obj, const char *key, struct json_object *value)
{
	if (value)
		require_memory(json_object_object_add(obj, key, value) == 0);
	return value;
}

void json_add_string(struct json_object *obj, const char *key, const char *value)
{
	require_memory(json_add(obj, key, json_object_new_string(value ? value : "")));
}

struct json_object *json_new_strings(const struct json_pair *pairs)
{
	struct json_object *obj = json_object_new_object();

	require_memory(obj);
	for (; pairs->key; pairs++)
		json_add_string(obj, pairs->key, pairs->value);
	return obj;
}

void json_add_bool(struct json_object *obj, const char *key, bool value)
{
	require_memory(json_add(obj, key, json_object_new_boolean(value)));
}

void json_add_int(struct json_object *obj, const char *key, int64_t value)
{
	require_memory(json_add(obj, key, json_object_new_int64(value)));
}

void json_add_u64(struct json_object *obj, const char *key, uint64_t value)
{
	require_memory(json_add(obj, key, json_object_new_uint64(value)));
}

struct json_object *json_add_object(struct json_object *obj, const char *key)
{
	struct json_object *member = json_object_new_object();

	require_memory(json_add(obj, key, member));
	return member;
}

struct json_object *json_add_array(struct json_object *obj, const char *key)
{
	struct json_object *member = json_object_new_array();

	require_memory(json_add(obj, key, member));
	return member;
}

void json_append(struct json_object *array, struct json_object *value)
{
	require_memory(value && json_object_array_add(array, value) == 0);
}

struct json_object *json_append_object(struct json_object *array)
{
	struct json_object *element = json_object_new_object();

	json_append(array, element);
	return element;
}

void json_add_all(struct json_object *obj, struct json_object *from)
{
	json_object_object_foreach(from, key, value) json_add(obj, key, json_object_get(value));
}

const char *json_get_string(struct json_object *obj, const char *key)
{
	struct json_object *value = json_object_object_get(obj, key);

	return json_object_is_type(value, json_type_string) ? json_object_get_string(value) : "";
}

const char *json_string_at(struct json_object *array, size_t index)
{
	struct json_object *element = json_object_array_get_idx(array, index);

	return element ? json_object_get_string(element) : "";
}

const char *json_get_optional(struct json_object *obj, const char *key)
{
	const char *value = json_get_string(obj, key);

	return value[0] ? value : NULL;
}

bool json_get_bool(struct json_object *obj, const char *key)
{
	return json_object_get_boolean(json_object_object_get(obj, key));
}

size_t json_array_length(struct json_object *obj)
{
	return json_object_is_type(obj, json_type_array) ? json_object_array_length(obj) : 0;
}

int64_t json_get_number(struct json_object *obj, const char *key)
{
	struct json_object *member = json_object_object_get(obj, key);
	const int64_t value =
		json_object_is_type(member, json_type_int) ? json_object_get_int64(member) : 0;

	return value < 0 ? 0 : value;
}
