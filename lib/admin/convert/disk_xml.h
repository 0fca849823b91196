/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disks of a conversion in domain XML. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/convert/journal.h"
#include "lib/vm/domain/domxml.h"

/* Whether a conversion copies this disk. Validation decides about the others. */
bool disk_xml_is_copied(const struct domxml_disk *disk);

/*
 * CONV->xml without Ferry's metadata, and with the destination in place of the source: for ALL
 * disks, or else for those that are switched. The caller frees *RET_XML.
 */
int disk_xml_format(const struct conversion *conv, bool all, char **ret_xml,
		    struct ferry_error *err);

/* Make the raw block device PATH the storage of the element DISK. */
void disk_xml_set_device(xmlNode *disk, const char *path);
