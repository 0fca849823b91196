/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Domain XML: what Ferry reads from it, and what it adds: its elements in the metadata, and the
 * settings that a gate needs. Parsed with libxml2 without network, entities or DTD.
 * Source: libvirt's formatdomain.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/owner/run_metadata.h"
#include "lib/util/error.h"
#include "lib/util/findings.h"
#include "lib/util/for_each.h"
#include "lib/vm/domain/domxml_host.h"
#include "lib/vm/domain/metadata.h"

#define CONFIG_DIR "/etc/ferry" /* has DOMAIN.xml, by default */

#define DOMXML_MAX (1024 * 1024)
#define DOMXML_MAX_DISKS 256

/* The XPath of a TPM whose state libvirt deletes when a guest without a definition ends. */
#define DOMXML_TRANSIENT_TPM "devices/tpm/backend[@type='emulator'][not(@persistent_state='yes')]"

struct domxml_disk {
	char device[16]; /* disk, cdrom, floppy, lun */
	char type[16]; /* file, block, network, ... */
	char bus[16]; /* virtio, ide, ...; if not given, libvirt's default for the target */
	char source[512]; /* dev=, file=, name=, ..., as the type says; "" for an empty drive */
	char pool[NAME_SIZE]; /* of type volume, else "" */
	char protocol[16]; /* of type network, else "" */
	char server[256]; /* a network disk's first host: name, address or socket path; or "" */
	char target[32]; /* vda */
	char format[16]; /* driver type=; raw if not given: libvirt does not probe */
	bool readonly, shareable, backing; /* backing: a <backingStore> with content */
	bool transient, mirror; /* mirror: a block job is active */
	bool mirror_ready; /* the block job is ready for a pivot */
	char mirror_dest[512];
	bool encrypted;
	bool verbatim; /* the guest sees the bytes of SOURCE as they are, and all of them */
	bool blkback; /* with Xen, its I/O passes through no cache in dom0 */
	bool geometry; /* cyls, heads and secs are given */
	bool optional; /* libvirt may start the guest without its image (startupPolicy) */
	bool droppable; /* a file-backed CD drive whose image is left out if it is missing */
};

struct domxml {
	char name[NAME_SIZE];
	/* If the XML has no UUID: derived from the name if a disk is a gate, else "". */
	char uuid[UUID_SIZE];
	char domain_type[16]; /* qemu, kvm, lxc, ... */
	char on_crash[24]; /* "" if not given (libvirt: destroy) */
	char machine[64]; /* QEMU's, "" if not given */
	char cpu_mode[32]; /* host-passthrough, host-model, custom, maximum; "" if not given */
	uint64_t memory_mib; /* rounded up; 0 if not given or invalid */
	uint64_t current_mib; /* <currentMemory>, likewise; by default MEMORY_MIB */
	uint64_t cell_mib; /* of the largest NUMA cell, likewise; without cells MEMORY_MIB */
	struct domxml_host host;
	struct domxml_firmware firmware;
	unsigned int ndisks;
	struct domxml_disk disks[DOMXML_MAX_DISKS];
	struct run_meta meta; /* RUN_META_NONE if it has none */
	struct origin origin; /* path "" if it has none */
	struct takeover_request takeover; /* gate "" if it has none */
	bool incoming; /* it has the incoming flag */
};

#define domxml_for_each_disk(disk, def) array_for_each (disk, (def)->disks, (def)->ndisks)

/* Returns 0, -EINVAL, -EFBIG above DOMXML_MAX, or -ENOMEM. *RET_DEF is unchanged on error. */
int domxml_parse(const char *xml, size_t len, struct domxml *ret_def, struct ferry_error *err);

/* Like domxml_parse(), but allocates the (large) result. The caller frees it; NULL on error. */
int domxml_new(const char *xml, size_t len, struct domxml **ret_def, struct ferry_error *err);

/* Copy XML, replacing its run metadata; RUN_META_NONE removes it. The caller frees *RET_XML. */
int domxml_with_run_meta(const char *xml, size_t len, const struct run_meta *meta, char **ret_xml,
			 struct ferry_error *err);

/* Likewise for the origin; an empty path removes it. */
int domxml_with_origin(const char *xml, size_t len, const struct origin *origin, char **ret_xml,
		       struct ferry_error *err);

/* Likewise for the takeover request; an empty gate removes it. */
int domxml_with_takeover(const char *xml, size_t len, const struct takeover_request *request,
			 char **ret_xml, struct ferry_error *err);

/* Likewise, adding the incoming flag. */
int domxml_with_incoming(const char *xml, size_t len, bool resume, char **ret_xml,
			 struct ferry_error *err);

/* Likewise, removing all of Ferry's metadata. */
int domxml_plain(const char *xml, size_t len, char **ret_xml, struct ferry_error *err);

/* Parse XML into a tree with root <domain>. The caller frees *RET_DOC, also on error. */
int domxml_read_doc(const char *xml, size_t len, xmlDoc **ret_doc, struct ferry_error *err);

/*
 * Check the requirements for a domain behind a gate:
 *
 * - Writable disks are raw, on /dev/mapper/ferry-RESOURCE-VOLUME, without encryption or backing
 *   chain.
 * - There is no migration blocker (domxml_host.h).
 *
 * Read-only images are allowed. Adds each violation to FINDINGS as OCF_ERR_INSTALLED, with element,
 * value and hint. Does not access the host.
 */
void domxml_check_gated(const struct domxml *def, const char *resource, struct findings *findings);

/*
 * Make the images in CD drives optional (startupPolicy), so that a missing one is left out, and the
 * TPM state of a domain with run metadata or a gate persistent. Also fill in what a domain behind a
 * gate needs:
 *
 * - cache none, unless it is directsync: the host's page cache is not migrated;
 * - error policy stop, so that the guest never sees a closed gate;
 * - the geometry of IDE and SATA disks, from GET_SECTORS (of 512 bytes; 0 if unknown);
 * - the UUID, and on_crash destroy instead of restart.
 *
 * libvirt allows all of these to change in a migration or a save. The caller frees *RET_XML, which
 * is NULL if nothing is missing.
 */
int domxml_complete(const char *xml, uint64_t (*get_sectors)(const char *path), char **ret_xml,
		    struct ferry_error *err);

/*
 * Copy XML without each droppable CD image for which IS_MISSING is true, for a hypervisor that
 * lacks startupPolicy. The caller frees *RET_XML, which is NULL if no image is missing. Returns 0
 * or -errno.
 */
int domxml_drop_cds(const char *xml, bool (*is_missing)(const char *path), char **ret_xml,
		    struct ferry_error *err);

/* The disk of DEF with this target, or NULL. DEF may be NULL. */
const struct domxml_disk *domxml_find_disk(const struct domxml *def, const char *target);

/* Whether a disk of DEF is a gate. RET_RESOURCE gets the DRBD resource of the first. */
bool domxml_find_gate(const struct domxml *def, char ret_resource[NAME_SIZE]);

/* Whether PATH is a gate, /dev/mapper/ferry-RESOURCE-VOLUME. If not, RET_RESOURCE is unchanged. */
bool domxml_gate_resource(const char *path, char ret_resource[NAME_SIZE]);

/* If DISK is a gate of RESOURCE (may be NULL), return its DRBD volume number; else -1. */
int domxml_gate_volume(const struct domxml_disk *disk, const char *resource);

/* Find a disk whose writes Xen's dom0 caches, which rules out a live migration; or NULL. */
const struct domxml_disk *domxml_find_cached_disk(const struct domxml *def);
