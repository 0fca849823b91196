/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A migration endpoint: the URIs of another node's libvirtd and of the migration stream.
 *
 *   tls  Both are encrypted; the stream by QEMU, with its own certificates (VIR_MIGRATE_TLS).
 *        A hypervisor that cannot do that has its stream tunnelled.
 *   ssh  The stream is tunnelled through libvirt's connection (VIR_MIGRATE_TUNNELLED).
 *   tcp  Neither is encrypted.
 *   unix Both go to local sockets, which the caller forwards. It also fills in the endpoint.
 *
 * There is no fallback between transports. Source: libvirt's uri, remote and migration pages.
 */
#pragma once

#include "lib/util/address.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define ENDPOINT_DEFAULT_TRANSPORT "tls"

enum endpoint_transport { ENDPOINT_TLS, ENDPOINT_SSH, ENDPOINT_TCP, ENDPOINT_UNIX };

struct endpoint {
	enum endpoint_transport transport;
	char node[NAME_SIZE];
	char address[ADDRESS_SIZE]; /* the node's name, or its address on the migration network */
	char user[NAME_SIZE]; /* "" for root */
	char libvirt_uri[3 * NAME_SIZE];
	char migrate_uri[3 * NAME_SIZE]; /* "" if tunnelled */
	unsigned int port; /* in MIGRATE_URI, or 0 */
	char listen[ADDRESS_SIZE]; /* where the target's QEMU listens; "": on all addresses */
};

/*
 * TRANSPORT is "tls", "ssh" or "tcp". HYPERVISOR is the local URI, whose driver and path also apply
 * to NODE. ADDRESS_SOURCE names the origin of ADDRESS in error messages. Returns 0 or -EINVAL, with
 * OCF_ERR_GENERIC for a bad address and OCF_ERR_CONFIGURED otherwise.
 */
int endpoint_init(const char *hypervisor, const char *transport, const char *node,
		  const char *address, const char *address_source, struct endpoint *ret_endpoint,
		  struct ferry_error *err);

/*
 * Set the login USER, which must be name_valid(), and the PORT of the migration stream. NULL and 0
 * keep the defaults.
 */
void endpoint_customize(struct endpoint *endpoint, const char *user, unsigned int port);

/* Format a hint for a failed connection to the remote libvirtd. */
void endpoint_hint(const struct endpoint *endpoint, char *ret_text, size_t size);

/* Format a hint for a migration that failed before sending any memory; may be "". */
void endpoint_migration_hint(const struct endpoint *endpoint, char *ret_text, size_t size);
