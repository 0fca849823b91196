/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Migration URIs and troubleshooting hints for each transport. No I/O. */
#include "lib/vm/virt/endpoint.h"

#include <errno.h>
#include <glib.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ocf.h"

/* The defaults of migration_port_min and migration_port_max in qemu.conf */
#define LIBVIRT_PORT_MIN 49152
#define LIBVIRT_PORT_MAX 49215

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define PATH_CHARS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"

static const char *const transports[] = {
	[ENDPOINT_TLS] = "tls",
	[ENDPOINT_SSH] = "ssh",
	[ENDPOINT_TCP] = "tcp",
};

/*
 * Parse DRIVER[+TRANSPORT]:///[PATH][?...]. A URI with a host is rejected, because Ferry inspects
 * local processes.
 */
static bool parse_local_uri(const char *uri, size_t *driver_len, const char **path,
			    size_t *path_len)
{
	const char *p = uri + strspn(uri, LOWER);

	*driver_len = (size_t)(p - uri);
	if (*driver_len == 0 || *driver_len > 16)
		return false;
	if (*p == '+') {
		p++;
		p += strspn(p, LOWER);
	}
	if (strncmp(p, "://", 3) != 0)
		return false;
	*path = p + 3;
	*path_len = strspn(*path, PATH_CHARS);
	return (*path)[0] == '/' && *path_len <= 64 &&
	       ((*path)[*path_len] == '\0' || (*path)[*path_len] == '?');
}

int endpoint_init(const char *hypervisor, const char *transport, const char *node,
		  const char *address, const char *address_source, struct endpoint *ret_endpoint,
		  struct ferry_error *err)
{
	struct endpoint endpoint = { .transport = ENDPOINT_TLS };
	char host[ADDRESS_SIZE + 2];
	size_t driver_len, path_len;
	const char *path;

	while (strcmp(transports[endpoint.transport], transport) != 0)
		if (endpoint.transport++ == ENDPOINT_TCP)
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "migration_transport='%s': use tls, ssh or tcp",
					 transport);
	if (!parse_local_uri(hypervisor, &driver_len, &path, &path_len))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "hypervisor='%s' is not a local URI such as qemu:///system; "
				 "cannot derive the URI of node %s",
				 hypervisor, node);
	if (address_in_uri(address, host, sizeof host) < 0)
		return error_fail(err, EINVAL,
				  "'%.130s' (%s) is not a valid host address; use a host name, or "
				  "an IPv4 or IPv6 address without brackets, port or zone",
				  address, address_source);
	snprintf(endpoint.node, sizeof endpoint.node, "%s", node);
	snprintf(endpoint.address, sizeof endpoint.address, "%s", address);
	/* no_tty: ssh never prompts (BatchMode); it fails instead. */
	snprintf(endpoint.libvirt_uri, sizeof endpoint.libvirt_uri, "%.*s+%s://%s%.*s%s",
		 (int)driver_len, hypervisor, transport, host, (int)path_len, path,
		 endpoint.transport == ENDPOINT_SSH ? "?no_tty=1" : "");
	if (endpoint.transport != ENDPOINT_SSH)
		snprintf(endpoint.migrate_uri, sizeof endpoint.migrate_uri, "tcp://%s", host);
	/* Do not listen on a host name: the target might resolve it to a loopback address. */
	if (endpoint.transport != ENDPOINT_SSH && address_kind(address) != ADDRESS_NAME)
		snprintf(endpoint.listen, sizeof endpoint.listen, "%s", address);
	*ret_endpoint = endpoint;
	return 0;
}

void endpoint_customize(struct endpoint *endpoint, const char *user, unsigned int port)
{
	if (user) {
		char *host = strstr(endpoint->libvirt_uri, "://") + strlen("://");
		g_autofree char *rest = g_strconcat(user, "@", host, NULL);

		g_strlcpy(host, rest,
			  sizeof endpoint->libvirt_uri - (size_t)(host - endpoint->libvirt_uri));
		g_strlcpy(endpoint->user, user, sizeof endpoint->user);
	}
	if (port && endpoint->migrate_uri[0]) {
		const size_t len = strlen(endpoint->migrate_uri);

		snprintf(endpoint->migrate_uri + len, sizeof endpoint->migrate_uri - len, ":%u",
			 port);
		endpoint->port = port;
	}
}

void endpoint_hint(const struct endpoint *endpoint, char *ret_text, size_t size)
{
	switch (endpoint->transport) {
	case ENDPOINT_TLS:
		snprintf(ret_text, size,
			 "libvirtd on %s must listen for tls (port 16514), its certificate "
			 "/etc/pki/libvirt/servercert.pem must name '%s' and be valid now, and "
			 "/etc/pki/CA/cacert.pem on each node must be the issuer of the peer's "
			 "certificate (client: /etc/pki/libvirt/clientcert.pem)",
			 endpoint->node, endpoint->address);
		break;
	case ENDPOINT_SSH:
		snprintf(ret_text, size,
			 "root needs non-interactive ssh access to %s; test with: ssh -o "
			 "BatchMode=yes %s@%s true",
			 endpoint->node, endpoint->user[0] ? endpoint->user : "root",
			 endpoint->address);
		break;
	case ENDPOINT_TCP:
		snprintf(ret_text, size,
			 "libvirtd on %s must listen for tcp (libvirtd-tcp.socket: see "
			 "ferry-vm(8), TRANSPORTS) at '%s', and port 16509 must be open",
			 endpoint->node, endpoint->address);
		break;
	case ENDPOINT_UNIX:
		ret_text[0] = '\0';
		break;
	}
}

void endpoint_migration_hint(const struct endpoint *endpoint, char *ret_text, size_t size)
{
	const unsigned int first = endpoint->port ? endpoint->port : LIBVIRT_PORT_MIN;
	const unsigned int last = endpoint->port ? endpoint->port : LIBVIRT_PORT_MAX;

	switch (endpoint->transport) {
	case ENDPOINT_TLS:
		snprintf(ret_text, size,
			 "no memory was sent; run ferry setup, or check QEMU's certificates: "
			 "/etc/pki/qemu/server-cert.pem on %s must name '%s', ca-cert.pem must be "
			 "the same CA on both nodes, and the target's ports %u to %u must be "
			 "open",
			 endpoint->node, endpoint->address, first, last);
		break;
	case ENDPOINT_TCP:
		snprintf(ret_text, size,
			 "no memory was sent; are ports %u to %u of '%s' (node %s) open?", first,
			 last, endpoint->address, endpoint->node);
		break;
	case ENDPOINT_SSH:
	case ENDPOINT_UNIX:
		ret_text[0] = '\0';
		break;
	}
}
