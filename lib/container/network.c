/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A container's network namespace. */
#include "lib/container/network.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/container/driver.h"
#include "lib/util/log.h"

#define INTERFACE "eth0"
#define GUARD_RULES FERRY_PKGDATADIR "/host/restore-guard.nft"
/* The table is added first, so that deleting it succeeds even if there was no guard. */
#define UNGUARD_COMMANDS "add table inet ferry-restore; delete table inet ferry-restore"

#define IP(ct, err, ...) RUN((ct)->deadline, NULL, err, "ip", __VA_ARGS__)

char *network_path(const char *name)
{
	return g_strconcat(NETNS_DIR "ferry-", name, NULL);
}

static const char *netns_name(const char *path)
{
	return path + strlen(NETNS_DIR);
}

/*
 * Create the container's interface: a veth pair on a bridge, or else a macvlan. Its MAC address is
 * derived from the name, so other hosts need not learn a new one after a move.
 */
static int add_interface(const struct container *ct, const char *netns, struct ferry_error *err)
{
	const char *u = ct->uuid, *nic = ct->opts->nic;
	g_autofree char *mac =
		g_strdup_printf("02:%.2s:%.2s:%.2s:%.2s:%.2s", u, u + 2, u + 4, u + 6, u + 9);
	g_autofree char *bridge = g_strdup_printf("/sys/class/net/%s/bridge", nic);
	g_autofree char *port = g_strdup_printf("ferry%.8s", u);

	if (access(bridge, F_OK) == 0)
		return IP(ct, err, "link", "add", "name", port, "master", nic, "up", "type", "veth",
			  "peer", "name", INTERFACE, "address", mac, "netns", netns);
	return IP(ct, err, "link", "add", "link", nic, "name", INTERFACE, "address", mac, "netns",
		  netns, "type", "macvlan", "mode", "bridge");
}

static int configure(const struct container *ct, const char *netns, struct ferry_error *err)
{
	const char *const argv[] = { "ip", "-netns", netns, "-batch", "-", NULL };
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	g_autoptr(GString) batch = g_string_new("link set lo up\n");
	const struct container_opts *opts = ct->opts;
	int r;

	/* Both values are validated addresses. A restore cannot wait for duplicate detection. */
	if (opts->ip)
		g_string_append_printf(batch,
				       "address add %s dev " INTERFACE "%s\n"
				       "link set " INTERFACE " up\n",
				       opts->ip, strchr(opts->ip, ':') ? " nodad" : "");
	if (opts->ip && opts->gateway)
		g_string_append_printf(batch, "route add default via %s dev " INTERFACE "\n",
				       opts->gateway);
	r = run_with_input(argv, batch->str, ct->deadline, &result, err);
	if (r == 0 && result.status != 0)
		return error_fail(err, EIO, "cannot configure the network: %s", result.err);
	return r;
}

int network_create(const struct container *ct, bool guarded, struct ferry_error *err)
{
	g_autofree char *path = network_path(ct->opts->name);
	g_autofree char *enter = g_strconcat("--net=", path, NULL);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = IP(ct, err, "netns", "add", netns_name(path));

	if (r < 0)
		return r;
	if (guarded &&
	    RUN(ct->deadline, NULL, &cause, "nsenter", enter, "nft", "--file", (GUARD_RULES)) < 0)
		log_warning("%s: connections may be reset: %s", ct->opts->name, cause.text);
	if (ct->opts->ip) {
		r = add_interface(ct, netns_name(path), err);
		if (r < 0)
			return r;
	}
	return configure(ct, netns_name(path), err);
}

int network_delete(const struct container *ct, struct ferry_error *err)
{
	g_autofree char *path = network_path(ct->opts->name);

	if (access(path, F_OK) < 0)
		return 0;
	/* The kernel would delete the interface only later, and until then its address answers. */
	IP(ct, NULL, "-netns", netns_name(path), "link", "delete", INTERFACE);
	return IP(ct, err, "netns", "delete", netns_name(path));
}

int network_disconnect(const struct container *ct, struct ferry_error *err)
{
	const char *netns = ct->info.netns;
	g_autofree char *path = g_strconcat(NETNS_DIR, netns, NULL);

	if (!name_valid(netns) || access(path, F_OK) < 0)
		return 0;
	return IP(ct, err, "-netns", netns, "link", "set", "group", "default", "down");
}

static int call_in_namespace(const char *netns, int (*fn)(void))
{
	ferry_autoclose int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	ferry_autoclose int other = open(netns, O_RDONLY | O_CLOEXEC);
	int r;

	if (own < 0 || other < 0 || setns(other, CLONE_NEWNET) < 0)
		return -errno;
	r = fn();
	if (setns(own, CLONE_NEWNET) < 0)
		abort();
	return r;
}

/* Send a gratuitous ARP request, as in RFC 5227, section 2.3. */
static int send_arp_announcement(int fd, const struct ifaddrs *address)
{
	const struct in_addr *ip =
		&((const struct sockaddr_in *)(void *)address->ifa_addr)->sin_addr;
	struct sockaddr_ll to = { .sll_family = AF_PACKET,
				  .sll_protocol = htons(ETH_P_ARP),
				  .sll_ifindex = (int)if_nametoindex(address->ifa_name),
				  .sll_halen = ETH_ALEN };
	struct ether_arp arp = { .ea_hdr = { htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
					     sizeof *ip, htons(ARPOP_REQUEST) } };
	struct ifreq request = { 0 };

	g_strlcpy(request.ifr_name, address->ifa_name, sizeof request.ifr_name);
	if (ioctl(fd, SIOCGIFHWADDR, &request) < 0)
		return -errno;
	memcpy(arp.arp_sha, request.ifr_hwaddr.sa_data, ETH_ALEN);
	memcpy(arp.arp_spa, ip, sizeof *ip);
	memcpy(arp.arp_tpa, ip, sizeof *ip);
	memset(to.sll_addr, 0xff, ETH_ALEN);
	return sendto(fd, &arp, sizeof arp, 0, (struct sockaddr *)&to, sizeof to) < 0 ? -errno : 0;
}

/* Announce each IPv4 address. For IPv6, a new interface sends multicast listener reports. */
static int announce_addresses(void)
{
	ferry_autoclose int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifaddrs *addresses;
	int r = 0;

	if (fd < 0 || getifaddrs(&addresses) < 0)
		return -errno;
	for (const struct ifaddrs *a = addresses; a && r == 0; a = a->ifa_next)
		if (a->ifa_addr && a->ifa_addr->sa_family == AF_INET &&
		    (a->ifa_flags & (IFF_UP | IFF_BROADCAST | IFF_NOARP)) ==
			    (IFF_UP | IFF_BROADCAST))
			r = send_arp_announcement(fd, a);
	freeifaddrs(addresses);
	return r;
}

void network_finish_restore(const struct container *ct)
{
	g_autofree char *netns = g_strdup_printf("/proc/%d/ns/net", (int)ct->info.pid);
	g_autofree char *enter = g_strconcat("--net=", netns, NULL);
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	if (!ct->info.address_moves || ct->info.pid <= 0)
		return;
	r = call_in_namespace(netns, announce_addresses);
	if (r < 0)
		log_warning("%s: cannot announce its address: %s", ct->opts->name, strerror(-r));
	if (run_is_installed("nft") &&
	    RUN(ct->deadline, NULL, &err, "nsenter", enter, "nft", (UNGUARD_COMMANDS)) < 0)
		log_warning("%s: %s", ct->opts->name, err.text);
}
