/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lookups in the output of drbdsetup and in the kernel log. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/find.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ids.h"

/* The value of the first field that starts with KEY, or NULL. */
static const char *field_value(char **fields, const char *key)
{
	for (; *fields; fields++)
		if (g_str_has_prefix(*fields, key))
			return *fields + strlen(key);
	return NULL;
}

int drbd_find_minor(const char *events, int minor, char *ret_resource, size_t size)
{
	g_auto(GStrv) lines = g_strsplit(events, "\n", -1);
	char number[16];

	snprintf(number, sizeof number, "%d", minor);
	for (char **line = lines; *line; line++) {
		g_auto(GStrv) fields = g_strsplit(*line, " ", -1);
		const char *name = field_value(fields, "name:");

		if (!g_str_has_prefix(*line, "exists device ") || !name ||
		    g_strcmp0(field_value(fields, "minor:"), number) != 0)
			continue;
		if (strlen(name) >= size)
			return -ENAMETOOLONG;
		strcpy(ret_resource, name);
		return 0;
	}
	return -ENOENT;
}

enum drbd_attempt drbd_find_attempt(const char *log, const char *resource)
{
	static const char connect[] = "conn( StandAlone -> ";
	enum drbd_attempt last = DRBD_ATTEMPT_UNKNOWN;
	char prefix[NAME_SIZE + 8], line[64];
	int err;

	snprintf(prefix, sizeof prefix, "drbd %s: ", resource);
	while ((log = strstr(log, prefix))) {
		log += strlen(prefix);
		snprintf(line, sizeof line, "%.*s", (int)strcspn(log, "\n"), log);
		if (strncmp(line, connect, sizeof connect - 1) == 0)
			last = DRBD_ATTEMPT_OTHER;
		else if (sscanf(line, "bind before %*s failed, err = %5d", &err) == 1)
			last = err == -EADDRNOTAVAIL ? DRBD_ATTEMPT_NO_ADDRESS : DRBD_ATTEMPT_OTHER;
	}
	return last;
}
