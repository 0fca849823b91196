/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writing and reading structs as JSON, by a table of their members. */
/* Pure: no I/O, no clock. */
#include "lib/util/json_fields.h"

#include <errno.h>
#include <string.h>

#include "lib/util/bytes.h"

void json_add_fields(struct json_object *obj, const struct json_field *fields, const void *base)
{
	for (const struct json_field *field = fields; field->key; field++) {
		const void *value = (const char *)base + field->offset;

		if (field->sparse &&
		    bytes_are_zero(value, field->type == JSON_CHARS ? 1 : field->size))
			continue;
		if (field->type == JSON_CHARS)
			json_add_string(obj, field->key, value);
		else if (field->type == JSON_UINT)
			json_add_u64(obj, field->key, *(const unsigned int *)value);
		else if (field->type == JSON_U64)
			json_add_u64(obj, field->key, *(const uint64_t *)value);
		else if (field->type == JSON_I64)
			json_add_int(obj, field->key, *(const int64_t *)value);
		else if (field->as_number)
			json_add_int(obj, field->key, *(const bool *)value);
		else
			json_add_bool(obj, field->key, *(const bool *)value);
	}
}

static int read_string(struct json_object *obj, const struct json_field *field, char *value,
		       struct ferry_error *err)
{
	const char *text = json_get_string(obj, field->key);
	const bool exempt = field->or_empty && !text[0];

	if (!field->lenient)
		return json_read_string(obj, field->key, exempt ? NULL : field->valid, value,
					field->size, err);
	g_strlcpy(value, text, field->size);
	return 0;
}

static int read_bool(struct json_object *obj, const struct json_field *field, bool *value,
		     struct ferry_error *err)
{
	struct json_object *member = json_object_object_get(obj, field->key);
	uint64_t number;

	*value = json_object_get_boolean(member);
	if (field->as_number)
		return json_read_u64(obj, field->key, 1, &number, err);
	if (!field->lenient && !json_object_is_type(member, json_type_boolean))
		return error_fail(err, EINVAL, "invalid %s", field->key);
	return 0;
}

int json_read_fields(struct json_object *obj, const struct json_field *fields, void *base,
		     struct ferry_error *err)
{
	int r = 0;

	for (const struct json_field *field = fields; r == 0 && field->key; field++) {
		const uint64_t max = field->max ? field->max : UINT64_MAX;
		void *value = (char *)base + field->offset;

		if ((field->optional || field->sparse) &&
		    !json_object_object_get_ex(obj, field->key, NULL))
			memset(value, 0, field->size);
		else if (field->type == JSON_CHARS)
			r = read_string(obj, field, value, err);
		else if (field->type == JSON_BOOL)
			r = read_bool(obj, field, value, err);
		else if (field->type == JSON_UINT)
			r = json_read_uint(obj, field->key, max, value, err);
		else if (field->lenient) /* The number is not negative, so it suits both types. */
			*(int64_t *)value = json_get_number(obj, field->key);
		else if (field->type == JSON_U64)
			r = json_read_u64(obj, field->key, max, value, err);
		else
			r = json_read_i64(obj, field->key, value, err);
	}
	return r;
}
