/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Domain XML: what Ferry reads from it, and the only changes that Ferry makes to it: its elements
 * in the metadata. Parsed with libxml2 without network, entities or DTD. Source: libvirt's
 * formatdomain.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/domain/domxml_host.h"
#include "lib/domain/origin.h"
#include "lib/owner/run_metadata.h"
#include "lib/util/error.h"
#include "lib/util/findings.h"

#define DOMXML_MAX (1024 * 1024)
#define DOMXML_MAX_DISKS 256

struct domxml_disk {
	char device[16]; /* disk, cdrom, floppy, lun */
	char type[16]; /* file, block, network, ... */
	char bus[16]; /* virtio, ide, ...; if not given, libvirt's default for the target */
	char source[512]; /* dev=, file=, name=, ..., as the type says; "" for an empty drive */
	char target[32]; /* vda */
	char format[16]; /* driver type=; raw if not given: libvirt does not probe */
	char cache[24], error_policy[16], rerror_policy[16];
	unsigned int logical_block_size; /* <blockio>; 0 if not given */
	bool readonly, shareable, backing; /* backing: a <backingStore> with content */
	bool transient, mirror; /* mirror: a block job is under way */
	bool encrypted;
	bool geometry; /* cyls, heads and secs are given */
	bool optional; /* libvirt may start the guest without its image (startupPolicy) */
};

struct domxml {
	char name[NAME_SIZE];
	char uuid[UUID_SIZE]; /* "" if the XML has none: libvirt would make one up */
	char domain_type[16]; /* qemu, kvm, lxc, ... */
	char on_crash[24]; /* "" if not given (libvirt: destroy) */
	char machine[64]; /* QEMU's, "" if not given */
	char cpu_mode[32]; /* host-passthrough, host-model, custom, maximum; "" if not given */
	struct domxml_host host;
	unsigned int ndisks;
	struct domxml_disk disks[DOMXML_MAX_DISKS];
	struct run_meta meta; /* RUN_META_NONE if it has none */
	struct origin origin; /* path "" if it has none */
};

int domxml_parse(const char *xml, size_t len, struct domxml *ret_dom, struct ferry_error *err);
/* The same into allocated memory, because the struct is large for a stack; the caller frees it.
 * NULL on an error. */
int domxml_new(const char *xml, size_t len, struct domxml **ret_dom, struct ferry_error *err);

/* The <domain> element of the same document with the mark put into <metadata>, replacing an older
 * one (RUN_META_NONE: only removes it); caller frees. */
int domxml_with_run_meta(const char *xml, size_t len, const struct run_meta *meta, char **ret_xml,
			 struct ferry_error *err);
/* The same with the origin (path "": only removes an older one). */
int domxml_with_origin(const char *xml, size_t len, const struct origin *o, char **ret_xml,
		       struct ferry_error *err);
/* The same without anything that Ferry has added. */
int domxml_plain(const char *xml, size_t len, char **ret_xml, struct ferry_error *err);

/* The document of a <domain>; the caller frees. */
int domxml_read_doc(const char *xml, size_t len, xmlDoc **ret_doc, struct ferry_error *err);

/*
 * What a gated guest must look like (doc/architecture.md): every writable disk raw on
 * /dev/mapper/ferry-RESOURCE-VOLUME, no encryption, no backing chain, cache none or directsync,
 * error_policy stop (for reads too), logical blocks of 512 bytes (or not given: the device decides,
 * and its size is compared when the gate is created), the geometry of an IDE or SATA disk pinned
 * (QEMU guesses it from the first sector, which a closed gate does not show), no on_crash=restart,
 * a uuid, nothing that ties it to this host (domxml_host.h). Read-only image files are allowed.
 * Adds each fault to FINDINGS (OCF_ERR_INSTALLED): the element, its value and the cure. Never looks
 * at the host.
 */
void domxml_check_gated(const struct domxml *d, const char *resource, struct findings *findings);
/* The volume of RESOURCE (may be NULL) whose gate is the disk's source; -1 if there is none. */
int domxml_gate_volume(const struct domxml_disk *k, const char *resource);
