/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Validation of the domain XML against the parameters and this node.
 * All errors are OCF_ERR_INSTALLED: each node has its own XML, so the guest may run elsewhere.
 */
#pragma once

#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/vm.h"

/*
 * Parse XML and validate it against the parameters, without inspecting the host. The caller frees
 * the result, which is NULL if XML cannot be parsed.
 */
struct domxml *vm_xml_parse(const struct vm_opts *opts, const char *xml, size_t len,
			    struct findings *findings);

/* Report each read-only image that is missing on this node; with WRITABLE, each disk too. */
void vm_xml_validate_files(const struct vm_opts *opts, const struct domxml *def, bool writable,
			   struct findings *findings);

/* Run both checks for a start. Returns 0 or -errno. */
int vm_xml_validate(const struct vm_opts *opts, const char *xml, size_t len,
		    struct ferry_error *err);

/* A guest that may come to this node. All members are borrowed. */
struct vm_xml_guest {
	const struct domxml *def;
	const char *xml; /* from which DEF is parsed */
	const char *live_xml; /* of its QEMU, which has the actual CPU model; may be the same */
	bool has_disks; /* its writable disks must be here already */
};

/*
 * Report all that keeps this node from running GUEST, or from receiving it by a migration. Every
 * command that asks this question uses this function, and shows the WARNINGS.
 */
void vm_xml_preflight(const struct vm_opts *opts, struct virt_conn *conn,
		      const struct vm_xml_guest *guest, struct findings *findings,
		      struct findings *warnings);

/*
 * Read the file CONFIG or, if that is NULL, DOMAIN's definition; without libvirtd, which may hang.
 * The caller frees the result, which is NULL after an error.
 */
char *vm_xml_read(const char *config, const char *domain);

/* The XML from which this node would boot the guest, or NULL. The caller frees it. */
char *vm_xml_for_boot(const struct vm_ctx *vm);
