/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What ties a guest to its host: devices of the host, and files on it that the guest writes to.
 * Such a guest cannot follow its disk to another node. Also the files that the guest only reads,
 * which every node must have. Source: libvirt's formatdomain. Disks are checked by domxml_check.c.
 */
#pragma once

#include "lib/util/xml.h"

#define DOMXML_MAX_IMAGES 16
#define DOMXML_MAX_BLOCKERS 16 /* further ones are dropped */

struct domxml_image {
	char element[24]; /* "kernel" */
	char path[512];
};

struct domxml_host {
	unsigned int nblockers;
	char blockers[DOMXML_MAX_BLOCKERS][400]; /* element, why, and after "; " the cure */
	unsigned int nimages;
	struct domxml_image images[DOMXML_MAX_IMAGES];
};

/* Fill *H (zeroed by the caller) from a <domain>, read from a file or from libvirt. */
int domxml_read_host(const xmlNode *domain, struct domxml_host *h, struct ferry_error *err);
