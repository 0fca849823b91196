/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A domain's dependencies on its host. Host devices and writable local files are migration
 * blockers. Read-only images are allowed, but must exist on every node. Disks are checked in
 * domxml_check.c. Source: libvirt's formatdomain.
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
	char blockers[DOMXML_MAX_BLOCKERS][400]; /* "<element> problem; hint" */
	unsigned int nimages;
	struct domxml_image images[DOMXML_MAX_IMAGES];
};

/* Fill *HOST, which the caller has zeroed, from a <domain>. Returns 0 or -EINVAL. */
int domxml_read_host(const xmlNode *domain, struct domxml_host *host, struct ferry_error *err);
