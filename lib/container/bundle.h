/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The configuration with which an OCI bundle is run. Source: OCI Runtime Specification, config.md
 * and config-linux.md.
 */
#pragma once

#include "lib/util/json.h"

#define BUNDLE_CONFIG_MAX (1024 * 1024)

/* The path of the network namespace that CONFIG joins, "" for a new one, NULL for the host's. */
const char *bundle_network(struct json_object *config);

/*
 * Change CONFIG, the config.json in the directory BUNDLE, to run it detached and from another
 * directory: no terminal, and absolute paths. It gets the cgroup CGROUP, and NETNS instead of a new
 * network namespace. -EINVAL (OCF_ERR_INSTALLED) if it lacks what a checkpoint needs.
 */
int bundle_adapt(struct json_object *config, const char *bundle, const char *cgroup,
		 const char *netns, struct ferry_error *err);

/*
 * Replace the source of each bind mount by RESOLVE's result, which is then freed, unless that is
 * NULL. CRIU cannot restore a mount whose source is a symbolic link, such as /etc/localtime.
 */
void bundle_resolve_mounts(struct json_object *config, char *(*resolve)(const char *path));

/* Whether MOUNT, an element of "mounts", is a bind mount without the option "ro". */
bool bundle_is_writable_bind(struct json_object *mount);

/* The root file system's path in CONFIG, or "". */
const char *bundle_root(struct json_object *config);
