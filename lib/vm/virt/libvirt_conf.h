/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reading libvirt's configuration files, and keeping settings in them: it has no drop-in files.
 * Sources: libvirt's src/util/virconf.c and src/rpc/virnettlscontext.c.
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
 * TEXT with the setting NAME = VALUE, or without it if VALUE is NULL. VALUE is one line, with its
 * quotes. This replaces a setting that it has written before and that nobody has edited; all other
 * text is kept. The caller frees the result.
 */
char *libvirt_conf_set(const char *text, const char *name, const char *value);

/* Likewise for the list of DNS, which may be NULL, and must satisfy libvirt_conf_can_list(). */
char *libvirt_conf_set_dn_list(const char *text, char *const *dns);
