/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reading libvirtd.conf and qemu.conf, and keeping a tls_allowed_dn_list in the former; libvirt has
 * no drop-in files. Sources: libvirt's src/util/virconf.c and src/rpc/virnettlscontext.c.
 */
#pragma once

#include <stdbool.h>

#define LIBVIRT_CONF_DN_LIST "tls_allowed_dn_list"

/*
 * The elements of the list NAME, or its single value, without quotes; NULL if it is not set. As in
 * libvirt, the first assignment counts. The caller frees the result with g_strfreev().
 */
char **libvirt_conf_get(const char *text, const char *name);

/* Whether DN can be an element of the list, and then matches no other DN. */
bool libvirt_conf_can_list(const char *dn);

/*
 * TEXT with a list of DNS, which must satisfy libvirt_conf_can_list(), or without one if DNS is
 * NULL. This replaces a list that it has written before and that nobody has edited; all other text
 * is kept. The caller frees the result.
 */
char *libvirt_conf_set_dn_list(const char *text, char *const *dns);
