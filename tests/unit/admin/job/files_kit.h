/* SPDX-License-Identifier: GPL-2.0-or-later */
/* State files in memory. List the functions that are wrapped here in local.mk. */
#pragma once

#include "lib/util/json.h"
#include "lib/util/statefile.h"
#include "tests/unit/wrap.h"

static GHashTable *files; /* texts by path */

/* Defined by the test, and called before and after each change. Returns 0 or -errno. */
static int fault(void);

static void files_reset(void)
{
	g_clear_pointer(&files, g_hash_table_unref);
	files = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
}

static const char *file_text(const struct statefile *file, const char *key)
{
	g_autofree char *path = statefile_path(file, key, NULL);

	return g_hash_table_lookup(files, path);
}

WRAP(int, statefile_write, const struct statefile *file, const char *key, const char *text,
     struct ferry_error *err)
{
	int r = fault();

	if (r < 0)
		return r;
	g_hash_table_insert(files, statefile_path(file, key, NULL), g_strdup(text));
	return fault();
}

WRAP(int, statefile_write_json, const struct statefile *file, const char *key,
     struct json_object *obj, struct ferry_error *err)
{
	return __wrap_statefile_write(file, key, json_object_to_json_string(obj), err);
}

WRAP(int, statefile_remove, const struct statefile *file, const char *key, struct ferry_error *err)
{
	return __wrap_statefile_write(file, key, NULL, err);
}

WRAP(bool, statefile_exists, const struct statefile *file, const char *key)
{
	return file_text(file, key);
}

WRAP(int, statefile_read, const struct statefile *file, const char *key, char **ret_text,
     size_t *ret_len, struct ferry_error *err)
{
	*ret_text = g_strdup(file_text(file, key));
	return *ret_text ? 0 : -ENOENT;
}

WRAP(int, statefile_read_json, const struct statefile *file, const char *key,
     struct json_object **ret_obj, struct ferry_error *err)
{
	if (!file_text(file, key))
		return -ENOENT;
	*ret_obj = json_tokener_parse(file_text(file, key));
	return 0;
}
