/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The mount table of a process. */
#include "lib/util/mountinfo.h"

#include <errno.h>
#include <stdio.h>
#include <sys/sysmacros.h>

static void free_mount(void *arg)
{
	struct mount_info *mount = arg;

	g_free(mount->dir);
	g_free(mount->type);
	g_free(mount->source);
	g_free(mount);
}

/* LINE is "ID PARENT MAJOR:MINOR ROOT DIR OPTIONS [TAG...] - TYPE SOURCE SUPERBLOCK-OPTIONS". */
static void add_mount(GPtrArray *mounts, const char *line)
{
	g_auto(GStrv) fields = g_strsplit(line, " ", 0);
	const unsigned int n = g_strv_length(fields);
	unsigned int high, low, dash = 6;
	struct mount_info *mount;

	while (dash < n && !g_str_equal(fields[dash], "-"))
		dash++;
	if (dash + 2 >= n || sscanf(fields[2], "%u:%u", &high, &low) != 2)
		return;
	mount = g_new(struct mount_info, 1);
	mount->id = g_ascii_strtoull(fields[0], NULL, 10);
	mount->dev = makedev(high, low);
	mount->dir = g_strcompress(fields[4]);
	mount->writable = g_str_has_prefix(fields[5], "rw");
	mount->type = g_strdup(fields[dash + 1]);
	mount->source = g_strcompress(fields[dash + 2]);
	g_ptr_array_add(mounts, mount);
}

GPtrArray *mountinfo_parse(const char *text)
{
	GPtrArray *mounts = g_ptr_array_new_with_free_func(free_mount);
	g_auto(GStrv) lines = g_strsplit(text, "\n", 0);

	for (char **line = lines; *line; line++)
		add_mount(mounts, *line);
	return mounts;
}

GPtrArray *mountinfo_read(const char *path, struct ferry_error *err)
{
	g_autoptr(GError) error = NULL;
	g_autofree char *text = NULL;

	if (g_file_get_contents(path, &text, NULL, &error))
		return mountinfo_parse(text);
	error_fail(err, EIO, "%s", error->message);
	return NULL;
}
