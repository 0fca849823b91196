/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Protects a resource's domain XML file from libvirt. */
#include "lib/vm/resource/config_file.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/virt.h"

#define KEPT_SUFFIX ".ferry-kept"

/*
 * Return the path in libvirt's configuration directory that CONFIG is or links to, even if that
 * file is gone. Returns NULL if there is none. The caller frees the result.
 */
static char *find_libvirt_name(const char *config)
{
	ferry_autofree char *libvirt_dir = realpath(hypervisor_get()->config_dir, NULL);
	g_autofree char *path = g_strdup(config);

	for (int i = 0; path[0] && i < MAXSYMLINKS; i++) {
		g_autofree char *parent = g_path_get_dirname(path);
		g_autofree char *target = g_file_read_link(path, NULL);
		ferry_autofree char *dir = realpath(parent, NULL);

		if (dir && g_strcmp0(dir, libvirt_dir) == 0)
			return take_ptr(path);
		if (!dir || !target)
			break;
		g_free(path);
		path = g_canonicalize_filename(target, dir);
	}
	return NULL;
}

static char *get_second_name(const char *path)
{
	return path ? g_strconcat(path, KEPT_SUFFIX, NULL) : NULL;
}

int config_file_keep(const char *config, struct ferry_error *err)
{
	g_autofree char *path = find_libvirt_name(config), *kept = get_second_name(path);

	if (!path)
		return 0;
	if (link(path, kept) < 0 && errno != EEXIST && errno != ENOENT)
		return file_error(kept, -errno, err);
	return virt_sync_definitions(err);
}

static int move_back(const char *kept, const char *path)
{
	g_autofree char *ours = NULL, *found = NULL;
	int r = io_read_file(kept, DOMXML_MAX, &ours, NULL);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (io_read_file(path, DOMXML_MAX, &found, NULL) < 0 || strcmp(found, ours) != 0)
		r = io_set_aside(path);
	if (r < 0 && r != -ENOENT)
		return r;
	/* rename(2) does nothing if both are names of one file. */
	return rename(kept, path) < 0 ? -errno : io_remove_file(kept);
}

int config_file_put_back(const char *config, struct ferry_error *err)
{
	g_autofree char *path = find_libvirt_name(config), *kept = get_second_name(path);
	int r;

	if (!path)
		return 0;
	r = move_back(kept, path);
	if (r < 0)
		return error_errno(err, -r, "cannot rename %s to %s", kept, path);
	return virt_sync_definitions(err);
}

int config_file_read(const char *config, char **ret_xml, struct ferry_error *err)
{
	g_autofree char *path = find_libvirt_name(config), *kept = get_second_name(path);
	int r = kept ? io_read_file(kept, DOMXML_MAX, ret_xml, NULL) : -ENOENT;

	if (r == -ENOENT)
		r = io_read_file(config, DOMXML_MAX, ret_xml, NULL);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r,
				 "config='%s': %s; put the domain's XML there", config,
				 strerror(-r));
	return 0;
}
