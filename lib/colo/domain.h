/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The domain XML of a COLO guest. Its devices stay libvirt's; the replication is inserted under
 * them later, by QMP (replication.h). Functions return 0 or -errno. Source: libvirt's formatdomain.
 */
#pragma once

#include "lib/vm/domain/domxml.h"

#define COLO_MAX_DISKS 16
#define COLO_MAX_INTERFACES 8
#define COLO_XML_MAX (128 * 1024) /* bytes, with the NUL; it is sent through corosync */
#define COLO_ID_SIZE 64

/* The writable disks and the interfaces, in the order of the XML. IDs are name_valid(). */
struct colo_devices {
	unsigned int ndisks, ninterfaces;
	struct colo_device_disk {
		char alias[COLO_ID_SIZE];
		/* The rest is from QEMU. */
		bool is_virtio; /* the drive property is in a child object */
		char node[COLO_ID_SIZE]; /* libvirt's top block node */
		uint64_t size; /* bytes */
	} disks[COLO_MAX_DISKS];
	char interfaces[COLO_MAX_INTERFACES][COLO_ID_SIZE];
};

/* Whether the guest can write to DISK, which must then be replicated. */
bool colo_disk_is_replicated(const struct domxml_disk *disk);

/* Add what COLO cannot replicate to FINDINGS, as OCF_ERR_INSTALLED. DEF is parsed from XML. */
void colo_domain_check(const struct domxml *def, const char *xml, struct findings *findings);

enum colo_xml { COLO_XML_BOOT, COLO_XML_OFFER, COLO_XML_SECONDARY };

/*
 * Derive the XML for a USE; the caller frees it. XML may be a result of this function.
 *
 * - Interfaces are served by QEMU, with one queue and no transmit offloads: its filters need that.
 * - I/O errors pause the guest, so that it never sees a failure of the replica.
 * - The TPM's state outlasts the transient domain.
 * - The other node finds out its own backing chains, and a secondary waits for a migration.
 */
int colo_domain_derive(const char *xml, enum colo_xml use, char **ret_xml, struct ferry_error *err);

/* Copy XML, which has no UUID, and give it one. The caller frees *RET_XML. */
int colo_domain_with_uuid(const char *xml, const char *uuid, char **ret_xml,
			  struct ferry_error *err);

/* Copy XML without the <backingStore> of the disk TARGET. The caller frees *RET_XML. */
int colo_domain_without_backing(const char *xml, const char *target, char **ret_xml,
				struct ferry_error *err);

/* Get the aliases from the XML of an active domain. */
int colo_domain_devices(const char *xml, struct colo_devices *ret_devices, struct ferry_error *err);
