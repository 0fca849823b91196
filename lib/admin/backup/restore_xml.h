/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The domain XML of a restored guest. Functions return 0 or -errno. The caller frees *RET_XML. */
#pragma once

#include "lib/admin/backup/manifest.h"

/*
 * Make the XML of the backup with MANIFEST that of the guest NAME. A copy under another name gets a
 * UUID, MAC addresses and files of its own, which are the same each time.
 */
int restore_xml_rename(const char *xml, const struct backup_manifest *manifest, const char *name,
		       char **ret_xml, struct ferry_error *err);

/*
 * Give the disks in XML the gates of RESOURCE that their targets have in CURRENT, and add those
 * that only CURRENT has. A disk of the backup that CURRENT lacks is left out. If the result means
 * the same as CURRENT, it is that text.
 */
int restore_xml_merge(const char *xml, const struct backup_manifest *manifest, const char *current,
		      const char *resource, char **ret_xml, struct ferry_error *err);
