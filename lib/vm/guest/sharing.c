/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Proofs of shared storage. Source: the kernel's ABI documents sysfs-block and sysfs-block-dm. */
#include "lib/vm/guest/sharing.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/domain/domstatus.h"
#include "lib/vm/virt/block.h"
#include "lib/vm/virt/hypervisor.h"

#define ATTRIBUTE_MAX 4096

/* Block devices */

static char *read_attribute(const char *dir, const char *name)
{
	char *text = io_try_read(ATTRIBUTE_MAX, "%s/%s", dir, name);

	return text ? g_strstrip(text) : NULL;
}

/*
 * Whether WWID is of a globally unique kind. Other kinds, such as t10, may consist of a model name
 * and a serial number like "QM00001".
 */
static bool is_unique(const char *wwid)
{
	return wwid && (g_str_has_prefix(wwid, "naa.") || g_str_has_prefix(wwid, "eui.") ||
			g_str_has_prefix(wwid, "uuid."));
}

/*
 * Add the IDs of the block device at the sysfs directory DIR, and of the devices below it, to IDS.
 * Returns false if any of them has no ID.
 */
static bool collect(const char *dir, GTree *ids)
{
	g_autofree char *partition = read_attribute(dir, "partition");
	g_autofree char *uuid = read_attribute(dir, "dm/uuid");
	g_autofree char *scsi = read_attribute(dir, "device/wwid");
	g_autofree char *nvme = read_attribute(dir, "wwid");
	g_autofree char *below = g_build_filename(dir, partition ? ".." : "slaves", NULL);
	g_autoptr(GDir) slaves = uuid && uuid[0] ? g_dir_open(below, 0, NULL) : NULL;
	bool known = false;
	const char *name;

	if (partition) {
		g_tree_insert(ids, g_strconcat("part", partition, NULL), NULL);
		return collect(below, ids);
	}
	if (is_unique(scsi) || is_unique(nvme)) {
		g_tree_insert(ids, g_strdup(is_unique(scsi) ? scsi : nvme), NULL);
		return true;
	}
	while (slaves && (name = g_dir_read_name(slaves))) {
		g_autofree char *slave = g_build_filename(below, name, NULL);

		known = collect(slave, ids);
		if (!known)
			return false;
	}
	if (known)
		g_tree_insert(ids, g_strdup(uuid), NULL);
	return known;
}

static int compare(const void *a, const void *b, void *arg)
{
	return strcmp(a, b);
}

static gboolean append_id(void *key, void *value, void *text)
{
	g_string_append_printf(text, "%s;", (const char *)key);
	return FALSE;
}

char *sharing_identify_device(const char *dir)
{
	g_autoptr(GTree) ids = g_tree_new_full(compare, NULL, g_free, NULL);
	GString *text = g_string_new(NULL);

	if (collect(dir, ids))
		g_tree_foreach(ids, append_id, text);
	return g_string_free(text, FALSE);
}

/*
 * Whether A and B are different WWIDs of the same kind. One disk can have a WWID of each kind, as
 * when it is exported by both iSCSI and NVMe.
 */
static bool wwids_differ(const char *a, const char *b)
{
	return strncmp(a, b, strcspn(a, ".")) == 0 && strcmp(a, b) != 0;
}

enum sharing sharing_compare_devices(const char *ours, const char *theirs)
{
	g_auto(GStrv) our_ids = g_strsplit(ours, ";", 0), their_ids = g_strsplit(theirs, ";", 0);
	enum sharing found = SHARING_UNKNOWN;

	if (ours[0] && strcmp(ours, theirs) == 0)
		return SHARING_PROVED;
	/* Only WWIDs tell disks apart: one host may reach the same blocks through multipath. */
	for (char **a = our_ids; *a; a++) {
		for (char **b = their_ids; *b; b++) {
			if (!is_unique(*a) || !is_unique(*b))
				continue;
			if (!wwids_differ(*a, *b))
				return SHARING_UNKNOWN;
			found = SHARING_DISPROVED;
		}
	}
	return found;
}

/* NULL unless PATH is a block device. */
static char *identify_path(const char *path)
{
	g_autofree char *dir = NULL;
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
		return NULL;
	dir = g_strdup_printf("/sys/dev/block/%u:%u", major(st.st_rdev), minor(st.st_rdev));
	return sharing_identify_device(dir);
}

/* Files */

static char *marker_path(const char *path, const char *id)
{
	ferry_autofree char *real = realpath(path, NULL);

	return g_strconcat(real ? real : path, ".ferry-", id, NULL);
}

static int create_marker(const char *marker)
{
	int fd = open(marker, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	return fd < 0 ? -1 : close(fd);
}

/*
 * Create or delete the marker file beside PATH by calling CHANGE; true on success. If root is
 * denied, as on NFS with root_squash, retry as the image's owner.
 */
static bool change_marker(int (*change)(const char *marker), const char *path, const char *id)
{
	g_autofree char *marker = marker_path(path, id);
	struct stat st;
	int user, group, r;

	if (change(marker) == 0)
		return true;
	if (errno != EACCES || stat(path, &st) < 0)
		return false;
	group = setfsgid(st.st_gid);
	user = setfsuid(st.st_uid);
	r = change(marker);
	setfsuid((uid_t)user);
	setfsgid((gid_t)group);
	return r == 0;
}

/* The disk's path on this host, or NULL if it has none. The caller frees it. */
static char *find_path(struct json_object *offer)
{
	const char *name = json_get_string(offer, "pool");
	const char *source = json_get_string(offer, "source");
	virt_autoconn struct virt_conn *conn = NULL;
	struct virt_pool pool;

	if (!name[0])
		return source[0] == '/' ? g_strdup(source) : NULL;
	if (virt_open(hypervisor_get()->system_uri, &conn, NULL) < 0 ||
	    virt_get_pool(conn, name, &pool, NULL) < 0)
		return NULL;
	return g_build_filename(pool.is_vg ? "/dev" : "/", pool.location, source, NULL);
}

static bool is_absent(const char *path)
{
	return access(path, F_OK) < 0 && errno == ENOENT;
}

static void offer_path(struct json_object *offer, const char *id)
{
	g_autofree char *path = find_path(offer);
	g_autofree char *device = path ? identify_path(path) : NULL;

	if (!path)
		return;
	json_add_string(offer, "path", path);
	json_add_bool(offer, "is_absent", is_absent(path));
	if (device)
		json_add_string(offer, "device", device);
	else if (change_marker(create_marker, path, id))
		json_add_string(offer, "marker", id);
}

static enum sharing check_path(struct json_object *offer)
{
	const char *id = json_get_string(offer, "marker");
	const char *offered = json_get_string(offer, "device");
	g_autofree char *path = find_path(offer), *device = NULL, *marker = NULL;

	if (!path)
		return SHARING_UNKNOWN;
	device = identify_path(path);
	if (!device && nonce_valid(id))
		marker = marker_path(path, id);
	if (marker && access(marker, F_OK) == 0)
		return SHARING_PROVED;
	if (json_get_bool(offer, "is_absent") || is_absent(path))
		return SHARING_ABSENT;
	if (device)
		return sharing_compare_devices(device, offered);
	return marker && is_absent(marker) ? SHARING_DISPROVED : SHARING_UNKNOWN;
}

/* Network disks */

/* NULL unless it is an IP address. The caller frees the result. */
static char *format_address(const struct sockaddr *address)
{
	char text[NI_MAXHOST];
	socklen_t len = sizeof(struct sockaddr_in);

	if (address && address->sa_family == AF_INET6)
		len = sizeof(struct sockaddr_in6);
	if (!address || getnameinfo(address, len, text, sizeof text, NULL, 0, NI_NUMERICHOST) != 0)
		return NULL;
	return g_strdup(text);
}

static bool is_own_address(const char *address)
{
	static const char *const loopback[] = { "0.0.0.0", "::", "::1", NULL };
	bool found = g_str_has_prefix(address, "127.") || g_strv_contains(loopback, address);
	struct ifaddrs *list;

	if (found || getifaddrs(&list) < 0)
		return found;
	for (const struct ifaddrs *entry = list; entry && !found; entry = entry->ifa_next) {
		g_autofree char *own = format_address(entry->ifa_addr);

		found = g_strcmp0(own, address) == 0;
	}
	freeifaddrs(list);
	return found;
}

/*
 * Return SERVER's sorted addresses as one string, or "" if it has none. The caller frees it.
 * *RET_IS_OWN tells whether the server is this host.
 */
static char *resolve_server(const char *server, bool *ret_is_own)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	g_autoptr(GTree) addresses = g_tree_new_full(compare, NULL, g_free, NULL);
	GString *text = g_string_new(NULL);
	struct addrinfo *list;

	*ret_is_own = server[0] == '/';
	if (*ret_is_own || !server[0] || getaddrinfo(server, NULL, &hints, &list) != 0)
		return g_string_free(text, FALSE);
	for (const struct addrinfo *entry = list; entry; entry = entry->ai_next) {
		char *address = format_address(entry->ai_addr);

		if (!address)
			continue;
		*ret_is_own |= is_own_address(address);
		g_tree_insert(addresses, address, NULL);
	}
	freeaddrinfo(list);
	g_tree_foreach(addresses, append_id, text);
	return g_string_free(text, FALSE);
}

static void offer_server(struct json_object *offer, const struct domxml_disk *disk)
{
	g_autofree char *path =
		g_strdup_printf("%s://%s/%s", disk->protocol, disk->server, disk->source);
	bool is_own;
	g_autofree char *addresses = resolve_server(disk->server, &is_own);

	json_add_string(offer, "path", path);
	json_add_string(offer, "protocol", disk->protocol);
	json_add_string(offer, "server", disk->server);
	json_add_string(offer, "addresses", addresses);
	json_add_bool(offer, "is_own", is_own);
}

static enum sharing check_server(struct json_object *offer)
{
	/* Gluster's server only says where the volume is, and is often localhost. */
	const bool has_data = strcmp(json_get_string(offer, "protocol"), "gluster") != 0;
	bool is_own;
	g_autofree char *addresses = resolve_server(json_get_string(offer, "server"), &is_own);

	if (is_own && json_get_bool(offer, "is_own"))
		return has_data ? SHARING_DISPROVED : SHARING_UNKNOWN;
	if (addresses[0] && strcmp(addresses, json_get_string(offer, "addresses")) == 0)
		return SHARING_SAME_ADDRESS;
	return SHARING_UNKNOWN;
}

/* Any disk */

bool sharing_is_needed(const struct domxml_disk *disk)
{
	/* For these types, no source means an empty drive. A network disk needs no source name. */
	const bool has_path = strcmp(disk->type, "file") == 0 || strcmp(disk->type, "block") == 0;

	return !disk->readonly && (disk->source[0] || !has_path);
}

struct json_object *sharing_begin(const struct domxml_disk *disk, const char *id,
				  const char *assumed)
{
	const bool is_network = strcmp(disk->type, "network") == 0;
	g_auto(GStrv) targets = g_strsplit(assumed ? assumed : "", ",", 0);
	struct json_object *offer = json_object_new_object();

	json_add_string(offer, "target", disk->target);
	json_add_string(offer, "source", disk->source);
	json_add_string(offer, "pool", disk->pool);
	json_add_string(offer, "path", disk->source[0] ? disk->source : disk->type);
	json_add_bool(offer, "is_network", is_network);
	json_add_bool(offer, "is_assumed",
		      g_strv_contains((const char *const *)targets, disk->target));
	if (is_network)
		offer_server(offer, disk);
	else
		offer_path(offer, id);
	return offer;
}

/*
 * Add the evidence for the backing file PATH to LAYERS; there is none unless PATH is absolute.
 * Several disks may have the same backing file, so each marker gets its own ID.
 */
static void offer_layer(struct json_object *layers, const char *path)
{
	struct json_object *layer = json_append_object(layers);
	char id[NONCE_SIZE];

	json_add_string(layer, "source", path);
	if (nonce_generate(id, NULL) == 0)
		offer_path(layer, id);
}

/* Add the backing chain that the header of the image PATH names to LAYERS. */
static void probe_layers(struct json_object *layers, const char *path, const char *format,
			 struct ferry_deadline deadline)
{
	json_auto struct json_object *chain = NULL;
	g_autofree char *out = NULL;

	if (strcmp(format, "raw") == 0 || path[0] != '/')
		return;
	if (RUN(deadline, &out, NULL, "qemu-img", "info", "-U", "--backing-chain", "--output=json",
		"-f", format, path) == 0)
		chain = json_tokener_parse(out);
	/* If the chain is unknown, add a layer that can never be proved to be shared. */
	if (!chain)
		offer_layer(layers, "");
	for (size_t i = 1; i < json_array_length(chain); i++)
		offer_layer(layers,
			    json_get_string(json_object_array_get_idx(chain, i), "filename"));
}

void sharing_add_backing(struct json_object *offer, const struct domxml_disk *disk, const char *xml,
			 struct ferry_deadline deadline)
{
	g_autofree char *xpath =
		g_strdup_printf("devices/disk[target/@dev='%s']//backingStore[source]",
				disk->target);
	struct json_object *layers = json_add_array(offer, "backing");
	g_autofree xmlNode **nodes = NULL;
	xml_autodoc xmlDoc *doc = NULL;

	/* The XML's <backingStore> overrides the image headers, which apply where it ends. */
	if (name_valid(disk->target) && domxml_read_doc(xml, strlen(xml), &doc, NULL) == 0)
		nodes = xml_xpath_nodes(xmlDocGetRootElement(doc), xpath);
	if (!nodes || !nodes[0]) {
		probe_layers(layers, json_get_string(offer, "path"), disk->format, deadline);
		return;
	}
	for (xmlNode **node = nodes; *node; node++) {
		g_autofree char *path = xml_xpath_string(*node, "source/@file | source/@dev");
		g_autofree char *format = xml_xpath_string(*node, "format/@type");

		offer_layer(layers, path ? path : "");
		if (path && format && !xml_child(*node, "backingStore"))
			probe_layers(layers, path, format, deadline);
	}
}

static bool shares_backing(struct json_object *offer)
{
	struct json_object *layers = json_object_object_get(offer, "backing");

	json_for_each (layer, layers)
		if (check_path(layer) != SHARING_PROVED)
			return false;
	return true;
}

enum sharing sharing_check(struct json_object *offer)
{
	enum sharing found =
		json_get_bool(offer, "is_network") ? check_server(offer) : check_path(offer);

	if ((found == SHARING_PROVED || found == SHARING_SAME_ADDRESS) && !shares_backing(offer))
		found = SHARING_UNKNOWN;
	if (json_get_bool(offer, "is_assumed") &&
	    (found == SHARING_UNKNOWN || found == SHARING_SAME_ADDRESS))
		return SHARING_PROVED;
	return found;
}

void sharing_end(struct json_object *offer)
{
	const char *id = json_get_string(offer, "marker");
	struct json_object *layers = json_object_object_get(offer, "backing");

	json_for_each (layer, layers)
		sharing_end(layer);
	if (nonce_valid(id))
		change_marker(unlink, json_get_string(offer, "path"), id);
}

/* All disks of a domain */

/* A transient disk forgets its writes, so each node may have a copy. */
static bool must_be_shared(const struct domxml_disk *disk)
{
	char resource[NAME_SIZE];

	return sharing_is_needed(disk) && !disk->transient && !domstatus_is_drbd(disk->source) &&
	       !domxml_gate_resource(disk->source, resource);
}

int sharing_check_assumed(const struct domxml *def, const char *assumed, struct ferry_error *err)
{
	g_auto(GStrv) targets = g_strsplit(assumed ? assumed : "", ",", 0);

	for (char **target = targets; *target; target++)
		if (!g_str_equal(*target, "tpm") && !domxml_find_disk(def, *target))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "--assume-shared \"%s\": the guest has no such disk; see "
					 "virsh domblklist",
					 *target);
	return 0;
}

int sharing_begin_all(const char *xml, const char *assumed, struct json_object *offers,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	struct json_object *disks;
	char id[NONCE_SIZE];
	int r = domxml_new(xml, strlen(xml), &def, err);

	if (r < 0)
		return r;
	r = sharing_check_assumed(def, assumed, err);
	if (r < 0)
		return r;
	r = nonce_generate(id, err);
	if (r < 0)
		return r;
	disks = json_add_array(offers, "disks");
	domxml_for_each_disk (disk, def) {
		struct json_object *offer;

		if (!must_be_shared(disk))
			continue;
		offer = sharing_begin(disk, id, assumed);
		sharing_add_backing(offer, disk, xml, deadline);
		json_append(disks, offer);
	}
	return 0;
}

void sharing_end_all(struct json_object *offers)
{
	struct json_object *disks = json_object_object_get(offers, "disks");

	json_for_each (disk, disks)
		sharing_end(disk);
}
