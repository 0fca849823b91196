/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The way to another node: how its libvirtd is reached, and where QEMU sends the RAM. What is
 * encrypted: tls	both connections; the RAM by QEMU's own TLS (VIR_MIGRATE_TLS), with QEMU's
 * own certificates ssh	both: the RAM goes inside libvirt's connection (VIR_MIGRATE_TUNNELLED), the
 * only one tcp	neither None falls back to another. Sources: libvirt's URI, remote and migration
 * documents.
 */
#pragma once

#include "lib/util/address.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

enum endpoint_transport { ENDPOINT_TLS, ENDPOINT_SSH, ENDPOINT_TCP };

struct endpoint {
	enum endpoint_transport transport;
	char node[NAME_SIZE];
	char address[ADDRESS_SIZE]; /* the node's name, or its address on the migration network */
	char libvirt_uri[2 * NAME_SIZE];
	char migrate_uri[ADDRESS_SIZE + 16]; /* "": inside libvirt's connection */
	char listen[ADDRESS_SIZE]; /* where the target's QEMU listens; "": on all addresses */
};

/*
 * TRANSPORT is "tls", "ssh" or "tcp"; HYPERVISOR the local libvirt's URI, whose driver and path are
 * used for the peer as well; ADDRESS that of NODE, and WHENCE says, for the error, where it came
 * from. Errors: OCF_ERR_CONFIGURED for HYPERVISOR, OCF_ERR_GENERIC for ADDRESS.
 */
int endpoint_init(const char *hypervisor, const char *transport, const char *node,
		  const char *address, const char *whence, struct endpoint *ret_endpoint,
		  struct ferry_error *err);

/* What to check when the peer's libvirtd could not be reached, and when QEMU's own connection
 * failed before any memory was sent
 * ("" if there is nothing to say). */
void endpoint_hint(const struct endpoint *endpoint, char *ret_text, size_t size);
void endpoint_migration_hint(const struct endpoint *endpoint, char *ret_text, size_t size);
