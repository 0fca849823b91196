/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The domain XML file (the config parameter).
 *
 * A running guest must be monitored and stopped even if the file is missing or damaged, so Ferry
 * caches it at each use. If a guest arrives on a node that never had the file, the file is
 * recreated from the guest.
 */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * Load the file, or else the cached copy, into VM->xml and VM->def.
 * VM->config_error gets the reason why the file itself was not used.
 */
int vm_config_load(struct vm_ctx *vm, struct ferry_error *err);

/* The path of the cached copy of the file CONFIG, or NULL. The caller frees it. */
char *vm_config_cache_path(const char *config);

/* Delete the cached copy of the file CONFIG. Returns 0 or -errno. */
int vm_config_delete_cache(const char *config, struct ferry_error *err);

/* Whether reading the file blocks, as on a dead file server. Forks, and takes up to 5 s. */
bool vm_config_hangs(const struct vm_opts *opts);

/*
 * -EXDEV if the active domain DOM writes to a hot-plugged disk whose path may be another disk on
 * another node. TARGET is that node, or NULL if DOM has come from there. A disk passes if it is in
 * the config file or, without one, in the definition on the node to which DOM moves.
 */
int vm_config_check_hot_plugged(const struct vm_ctx *vm, struct virt_dom *dom, const char *target,
				struct ferry_error *err);

/* VM->xml with origin metadata added, for creating the domain. The caller frees it. */
int vm_config_with_origin(const struct vm_ctx *vm, char **ret_xml, struct ferry_error *err);

/*
 * Recreate a missing or empty file, or a missing libvirt definition, from the active guest. Any
 * other file is left alone, with a warning if the guest was not started from it. Failures are
 * logged.
 */
void vm_config_recreate(struct vm_ctx *vm);

/*
 * Define the guest with XML or, if XML is NULL, undefine DOM. The resource's config file is
 * preserved, because it may be the very file that libvirt replaces or deletes.
 */
int vm_config_set_definition(const struct vm_ctx *vm, struct virt_dom *dom, const char *xml,
			     struct ferry_error *err);
