/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The configuration with which an OCI bundle is run. */
/* Pure: no I/O, no clock. */
#include "lib/container/bundle.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"

static struct json_object *find_namespace(struct json_object *config, const char *type)
{
	struct json_object *list =
		json_object_object_get(json_object_object_get(config, "linux"), "namespaces");

	json_for_each (entry, list)
		if (strcmp(json_get_string(entry, "type"), type) == 0)
			return entry;
	return NULL;
}

const char *bundle_network(struct json_object *config)
{
	struct json_object *entry = find_namespace(config, "network");

	return entry ? json_get_string(entry, "path") : NULL;
}

const char *bundle_root(struct json_object *config)
{
	return json_get_string(json_object_object_get(config, "root"), "path");
}

static void make_absolute(struct json_object *obj, const char *key, const char *bundle)
{
	const char *path = json_get_string(obj, key);
	g_autofree char *absolute = g_build_filename(bundle, path, NULL);

	if (path[0] && path[0] != '/')
		json_add_string(obj, key, absolute);
}

static bool has_option(struct json_object *mount, const char *name)
{
	struct json_object *options = json_object_object_get(mount, "options");

	for (size_t i = 0; i < json_array_length(options); i++)
		if (strcmp(json_string_at(options, i), name) == 0)
			return true;
	return false;
}

static bool is_bind_mount(struct json_object *mount)
{
	return has_option(mount, "bind") || has_option(mount, "rbind") ||
	       strcmp(json_get_string(mount, "type"), "bind") == 0;
}

bool bundle_is_writable_bind(struct json_object *mount)
{
	return is_bind_mount(mount) && !has_option(mount, "ro");
}

int bundle_adapt(struct json_object *config, const char *bundle, const char *cgroup,
		 const char *netns, struct ferry_error *err)
{
	struct json_object *process = json_object_object_get(config, "process");
	struct json_object *mounts = json_object_object_get(config, "mounts");

	if (!json_object_is_type(process, json_type_object) || !bundle_root(config)[0])
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "process or root.path is missing; see runc-spec(8)");
	if (!find_namespace(config, "pid") || !find_namespace(config, "mount"))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "linux.namespaces lacks pid or mount; a restore needs both");

	json_add_bool(process, "terminal", false);
	json_add_string(json_object_object_get(config, "linux"), "cgroupsPath", cgroup);
	if (g_strcmp0(bundle_network(config), "") == 0)
		json_add_string(find_namespace(config, "network"), "path", netns);
	make_absolute(json_object_object_get(config, "root"), "path", bundle);
	json_for_each (mount, mounts)
		if (is_bind_mount(mount))
			make_absolute(mount, "source", bundle);
	return 0;
}

void bundle_resolve_mounts(struct json_object *config, char *(*resolve)(const char *path))
{
	struct json_object *mounts = json_object_object_get(config, "mounts");

	json_for_each (mount, mounts) {
		g_autofree char *source = NULL;

		if (is_bind_mount(mount))
			source = resolve(json_get_string(mount, "source"));
		if (source)
			json_add_string(mount, "source", source);
	}
}
