/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parser for the checkpoint_store parameter. */
/* Pure: no I/O, no clock. */
#include "lib/util/store_name.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"

#define VOLUME_PREFIX "volume:"
#define VOLUME_MAX 65534 /* DRBD's limit */
#define HINT "use the absolute path of a directory, or volume:RESOURCE/NUMBER for a raw DRBD volume"

static bool parse_directory(const char *path, struct store_name *name)
{
	if (path[0] != '/' || path[1] == '\0')
		return false;
	if (strstr(path, "/../") || g_str_has_suffix(path, "/.."))
		return false;
	for (const char *p = path; *p; p++)
		if (g_ascii_iscntrl(*p))
			return false;
	g_strlcpy(name->dir, path, sizeof name->dir);
	return true;
}

static bool parse_volume(const char *text, struct store_name *name)
{
	g_auto(GStrv) parts = g_strsplit(text, "/", 0);
	guint64 volume;

	if (g_strv_length(parts) != 2 || !name_valid(parts[0]))
		return false;
	if (parts[1][0] == '0' && parts[1][1] != '\0')
		return false;
	if (!g_ascii_isdigit(parts[1][0]) ||
	    !g_ascii_string_to_unsigned(parts[1], 10, 0, VOLUME_MAX, &volume, NULL))
		return false;
	g_strlcpy(name->resource, parts[0], sizeof name->resource);
	name->volume = (int)volume;
	return true;
}

int store_name_parse(const char *text, struct store_name *ret_name, struct ferry_error *err)
{
	struct store_name name = { .volume = -1 };
	bool valid;

	if (strlen(text) >= sizeof name.dir)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "longer than %zu characters; " HINT, sizeof name.dir - 1);
	name.is_volume = g_str_has_prefix(text, VOLUME_PREFIX);
	if (name.is_volume)
		valid = parse_volume(text + strlen(VOLUME_PREFIX), &name);
	else
		valid = parse_directory(text, &name);
	if (!valid)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, HINT);
	*ret_name = name;
	return 0;
}

bool store_name_valid(const char *text)
{
	struct store_name name;

	return store_name_parse(text, &name, NULL) == 0;
}
