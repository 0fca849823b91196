/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A domain's dependencies on its host. Host devices and writable local files are migration
 * blockers, except for the firmware's. Read-only images are allowed, but must exist on every node.
 * Disks are checked in domxml_check.c. Source: libvirt's formatdomain.
 */
#pragma once

#include "lib/util/xml.h"

#define QEMU_URI "http://libvirt.org/schemas/domain/qemu/1.0"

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

/*
 * The format of libvirt's default NVRAM path. It takes the domain's name, and "fd" or "qcow2". See
 * qemuDomainNVRAMPathFormat() in libvirt.
 */
#define DOMXML_DEFAULT_NVRAM "/var/lib/libvirt/qemu/nvram/%s_VARS.%s"

/* The local files in which libvirt keeps state of the guest. "" if there is none. */
struct domxml_firmware {
	char nvram[512]; /* UEFI variables; only an active domain's XML is sure to name the file */
	char tpm[512]; /* the permanent state of an emulated TPM */
	bool has_variables; /* it boots with UEFI, even if NVRAM is "" */
};

/* Find the firmware files of a <domain> that has this UUID. Returns 0 or -EINVAL. */
int domxml_read_firmware(const xmlNode *domain, const char *uuid,
			 struct domxml_firmware *ret_firmware, struct ferry_error *err);

/* A file that two domains with different names would both use, or NULL. It points into A or B. */
const char *domxml_common_firmware(const char *name_a, const struct domxml_firmware *a,
				   const char *name_b, const struct domxml_firmware *b);
