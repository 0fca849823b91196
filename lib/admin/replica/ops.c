/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Inspects a node's storage, and creates or removes a DRBD resource and its volumes there. */
#include "lib/admin/replica/ops.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <ifaddrs.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/metadata.h"
#include "lib/drbd/sections.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/gate.h"
#include "lib/util/address.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

#define DRBD_DIR "/etc/drbd.d"
#define DOWN_TIMEOUT_MS 60000

static const struct statefile lock_file = { STATEFILE_LOCK, ".convert-node", name_valid };

static char *drbd_file(const char *resource)
{
	return g_strdup_printf(DRBD_DIR "/%s.res", resource);
}

/* This file exists while the volumes are being created, and so proves that they have no data. */
static const struct statefile creating = { STATEFILE_LIB "/creating", "", nonce_valid };

/* Inspection */

static void mark_used(struct json_object *used, const char *kind, const char *value)
{
	g_autofree char *key = g_strconcat(kind, ":", value, NULL);

	json_add_bool(used, key, true);
}

static void mark_matches(struct json_object *used, const char *kind, const char *pattern,
			 const char *text)
{
	g_autoptr(GRegex) regex = g_regex_new(pattern, 0, 0, NULL);
	g_autoptr(GMatchInfo) match = NULL;

	for (g_regex_match(regex, text, 0, &match); g_match_info_matches(match);
	     g_match_info_next(match, NULL)) {
		g_autofree char *value = g_match_info_fetch(match, 1);

		mark_used(used, kind, value);
	}
}

static void mark_directory(struct json_object *used, const char *kind, const char *pattern,
			   const char *path)
{
	g_autoptr(GDir) dir = g_dir_open(path, 0, NULL);
	const char *name;

	while (dir && (name = g_dir_read_name(dir)))
		mark_matches(used, kind, pattern, name);
}

/*
 * Add DRBD's resources, minors and ports to USED, including those of other hosts: drbdadm refuses
 * all work if two resources share a minor or a port.
 */
static int list_drbd(struct json_object *used, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = RUN(deadline, &xml, err, "drbdadm", "dump-xml");

	if (r < 0)
		return r;
	mark_matches(used, "resource", "<resource name=\"([^\"]+)\"", xml);
	mark_matches(used, "minor", " minor=\"([0-9]+)\"", xml);
	mark_matches(used, "port", " port=\"([0-9]+)\"", xml);
	mark_directory(used, "resource", "^(.+)\\.res$", DRBD_DIR);
	mark_directory(used, "minor", "^drbd([0-9]+)$", "/sys/block");
	return 0;
}

static void list_busy_ports(struct json_object *used)
{
	for (uint16_t port = REPLICA_PORT_FIRST; port <= REPLICA_PORT_LAST; port++) {
		const struct sockaddr_in any = { .sin_family = AF_INET, .sin_port = htons(port) };
		ferry_autoclose int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		g_autofree char *text = g_strdup_printf("%u", port);

		if (bind(fd, (const struct sockaddr *)&any, sizeof any) < 0)
			mark_used(used, "port", text);
	}
}

/* Returns the largest logical sector size of VG's physical volumes in bytes, or -errno. */
static int get_block_size(const char *vg, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *selection = g_strdup_printf("vg_name=\"%s\"", vg);
	g_auto(GStrv) devices = NULL;
	int largest = 512, r = lvm_report("pvs", "pv_name", selection, deadline, &devices, err);

	for (size_t i = 0; r == 0 && devices[i]; i++) {
		ferry_autoclose int fd = open(devices[i], O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		int size;

		if (fd >= 0 && ioctl(fd, BLKSSZGET, &size) == 0)
			largest = MAX(largest, size);
	}
	return r < 0 ? r : largest;
}

static int inspect_vg(const char *wanted, const char *pool, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GString) names = g_string_new(NULL);
	struct json_object *used = json_object_object_get(reply, "used");
	g_autofree char *links = NULL;
	g_auto(GStrv) lvs = NULL;
	struct lvm_group group;
	int r = lvm_find_group(wanted, deadline, &group, names, err);

	if (r < 0)
		return r;
	if (r == 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "--vg \"%s\": name a volume group that both nodes have; this one "
				 "has:%s",
				 wanted, names->len ? names->str : " none (see vgcreate)");
	if (name_valid(pool))
		r = lvm_check_pool(group.name, pool, deadline, &group.free_bytes, err);
	if (r >= 0)
		r = get_block_size(group.name, deadline, err);
	if (r < 0)
		return r;
	json_add_int(reply, "block_size", r);
	json_add_string(reply, "vg", group.name);
	json_add_u64(reply, "free", group.free_bytes);
	json_add_u64(reply, "extent", group.extent_bytes);

	links = g_strconcat("/dev/", group.name, NULL);
	mark_directory(used, "link", "^(.+)$", links);
	r = lvm_report("lvs", "lv_full_name", "lv_name!=\"\"", deadline, &lvs, err);
	for (size_t i = 0; r == 0 && lvs[i]; i++)
		mark_used(used, "lv", lvs[i]);
	return r;
}

static int find_address(const char *network, struct json_object *reply, struct ferry_error *err)
{
	const int family = strchr(network, ':') ? AF_INET6 : AF_INET;
	unsigned char binary[sizeof(struct in6_addr)];
	struct ifaddrs *all = NULL, *entry;
	char text[INET6_ADDRSTRLEN];
	unsigned int prefix;
	int end = 0;

	if (sscanf(network, "%45[^/]/%3u%n", text, &prefix, &end) != 2 || network[end] ||
	    prefix > (family == AF_INET ? 32 : 128) || inet_pton(family, text, binary) != 1)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "--network \"%s\": expected ADDRESS/PREFIX, as in 192.0.2.0/24",
				 network);
	getifaddrs(&all);
	entry = all;
	while (entry && !address_in_network(entry->ifa_addr, family, binary, prefix))
		entry = entry->ifa_next;
	if (entry && inet_ntop(family, address_bytes(entry->ifa_addr), text, sizeof text))
		json_add_string(reply, "address", text);
	else
		error_set(err, OCF_ERR_INSTALLED, EADDRNOTAVAIL,
			  "--network \"%s\": this node has no address in it", network);
	freeifaddrs(all);
	return json_get_string(reply, "address")[0] ? 0 : -EADDRNOTAVAIL;
}

static int inspect(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	g_auto(GStrv) ends = g_strsplit(json_get_string(args, "ssh_connection"), " ", 0);
	const char *network = json_get_string(args, "network");
	struct json_object *used = json_object_new_object();
	int r;

	json_add_string(reply, "host", g_get_host_name());
	json_add(reply, "used", used);
	r = drbd_load_module(deadline, err);
	if (r < 0)
		return r;
	r = list_drbd(used, deadline, err);
	if (r < 0)
		return r;
	if (!json_get_bool(args, "diskless")) {
		r = inspect_vg(json_get_string(args, "vg"), json_get_string(args, "pool"), reply,
			       deadline, err);
		if (r < 0)
			return r;
	}
	r = drbd_get_resync_support(deadline, err);
	if (r < 0)
		return r;
	json_add_bool(reply, "has_resync_option", r == DRBD_IN_BOTH);
	json_add_int(reply, "drbd_major", drbd_module_major());
	list_busy_ports(used);

	if (network[0])
		return find_address(network, reply, err);
	/* Use the addresses of ssh, because the node's name may resolve to a loopback address. */
	if (g_strv_length(ends) == 4) {
		json_add_string(reply, "caller", ends[0]);
		json_add_string(reply, "address", ends[2]);
	}
	return 0;
}

const struct node_op replica_op_inspect = { "convert-inspect", inspect };

/* Creation */

/* Returns -EEXIST if the name, the port or a minor has been taken since they were allocated. */
static int check_still_free(const struct replica *replica, const char *path,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *used = json_object_new_object();
	int r = list_drbd(used, deadline, err);
	bool taken = access(path, F_OK) == 0 || replica_number_is_used(used, "port", replica->port);

	for (unsigned int i = 0; i < replica->nvolumes; i++)
		taken |= replica_number_is_used(used, "minor", replica->minors[i]);
	if (r < 0 || !taken)
		return r;
	return error_fail(err, EEXIST,
			  "the name, port or a minor of DRBD resource %s has been taken meanwhile; "
			  "abort, and convert again",
			  replica->resource);
}

int replica_check_minor_free(unsigned int minor, struct ferry_deadline deadline,
			     struct ferry_error *err)
{
	json_auto struct json_object *used = json_object_new_object();
	const int r = list_drbd(used, deadline, err);

	if (r < 0 || !replica_number_is_used(used, "minor", minor))
		return r;
	return error_fail(err, EEXIST,
			  "/dev/drbd%u has been taken meanwhile; use --abort, and begin again",
			  minor);
}

/* Create LV, or only activate it if an earlier attempt has created it. */
static int provide_lv(const char *lv, uint64_t bytes, const struct replica *replica,
		      char **existing, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = g_strv_contains((const char *const *)existing, lv)
			? RUN(deadline, NULL, err, "lvchange", "--activate=y", lv)
			: lvm_create(lv, replica->pool, bytes, replica->id, deadline, err);

	if (r == 0)
		trace_event("volume-created", "%s", lv);
	return r;
}

static int create_volume(const struct replica *replica, unsigned int volume, char **existing,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	const bool kept = volume < replica->nkept;
	g_autofree char *lv = replica_lv(replica, volume);
	g_autofree char *meta_lv = replica_metadata_lv(replica, volume);
	g_autofree char *device = g_strconcat("/dev/", kept ? meta_lv : lv, NULL);
	int r = 0;

	/* On the first host, a kept volume is the guest's own, and exists already. */
	if (!kept || strcmp(g_get_host_name(), replica->hosts[0].name) != 0)
		r = provide_lv(lv, replica_backing_bytes(replica, volume), replica, existing,
			       deadline, err);
	if (r == 0 && kept)
		r = provide_lv(meta_lv, replica_metadata_bytes(replica, volume), replica, existing,
			       deadline, err);
	if (r < 0)
		return r;
	return replica_create_metadata(device, kept, (int)replica->minors[volume], DRBD_PEER_SLOTS,
				       deadline, err);
}

/*
 * Fail if LV, which has this conversion's tag, was created by another node. Both nodes then see the
 * same storage, and would not have a replica each.
 */
static int check_not_shared(const char *lv, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *selection = g_strdup_printf("lv_full_name=\"%s\"", lv);
	g_auto(GStrv) creator = NULL;
	int r = lvm_report("lvs", "lv_host", selection, deadline, &creator, err);

	if (r < 0)
		return r;
	if (!creator[0] || strcmp(creator[0], g_get_host_name()) == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "the volume group of %s is shared with %s; abort, and convert with a --vg "
			 "on each node's own disks",
			 lv, creator[0]);
}

/* With IN_USE, the guest has written to DRBD, so volumes that exist may have the newest data. */
static int create_volumes(const struct replica *replica, bool in_use,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	g_auto(GStrv) existing = NULL;
	int r;

	if (replica->has_tiebreaker &&
	    strcmp(g_get_host_name(), replica->hosts[replica->nhosts - 1].name) == 0)
		return 0;
	r = lvm_list_tagged(replica->id, deadline, &existing, err);
	if (r == 0 && existing[0])
		r = check_not_shared(existing[0], deadline, err);
	if (r < 0)
		return r;
	if (in_use && existing[0] && !statefile_exists(&creating, replica->id))
		return error_fail(err, ENOENT,
				  DRBD_DIR "/%s.res is missing; copy it from the guest's node",
				  replica->resource);
	r = statefile_write(&creating, replica->id, replica->resource, err);
	for (unsigned int i = 0; r == 0 && i < replica->nvolumes; i++)
		r = create_volume(replica, i, existing, deadline, err);
	if (r < 0)
		return r;
	return statefile_remove(&creating, replica->id, err);
}

/*
 * Create the volumes, and then DRBD's file at PATH. Once that file exists the volumes may have
 * data, so a repeated call must not format them again.
 */
static int create_replica(const struct replica *replica, const char *path, bool in_use,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *text = replica_format_config(replica, drbd_module_major());
	ferry_autoclose int lock = statefile_lock(&lock_file, "all", LOCK_EX, deadline, err);
	int r;

	if (lock < 0)
		return lock;
	if (io_file_contains(path, RUN_OUTPUT_MAX, replica->id))
		return 0;
	r = check_still_free(replica, path, deadline, err);
	if (r < 0)
		return r;
	r = create_volumes(replica, in_use, deadline, err);
	if (r < 0)
		return r;
	r = gate_forget_sizes(replica->resource, err);
	if (r < 0)
		return r;
	return file_error(path, io_replace_file(path, text, strlen(text), 0600), err);
}

static int create(struct json_object *args, struct json_object *reply,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct replica replica;
	const struct drbd_agent_opts disk = { .resource = replica.resource,
					      .no_peer_wait = true,
					      .deadline = deadline };
	g_autofree char *path = NULL;
	int r;

	r = replica_from_json(args, &replica, err);
	if (r < 0)
		return r;
	r = drbd_load_module(deadline, err);
	if (r < 0)
		return r;
	path = drbd_file(replica.resource);
	if (!json_get_bool(args, "existing"))
		r = create_replica(&replica, path, json_get_bool(args, "in_use"), deadline, err);
	else if (!io_file_contains(path, RUN_OUTPUT_MAX, replica.id))
		r = error_fail(err, ENOENT,
			       "%s is missing or has been replaced; copy it from the guest's node",
			       path);
	if (r < 0)
		return r;
	return drbd_agent_start(&disk, err);
}

const struct node_op replica_op_create = { "convert-create", create };

/* Removal */

/*
 * Whether PATH defines RESOURCE and nothing else. A file that the administrator has written may
 * define other resources, whatever its name.
 */
static bool defines_only(const char *path, const char *resource)
{
	struct drbd_section section;
	struct drbd_span rest;
	bool found = false;
	g_autofree char *text = NULL;

	if (io_read_file(path, RUN_OUTPUT_MAX, &text, NULL) < 0)
		return false;
	rest = (struct drbd_span){ text, text + strlen(text) };
	while (drbd_section_next(&rest, &section)) {
		if (section.kind == DRBD_SECTION_UNKNOWN || section.kind == DRBD_SECTION_SKIP)
			continue;
		if (section.kind != DRBD_SECTION_RESOURCE || !drbd_span_is(section.name, resource))
			return false;
		found = true;
	}
	return found;
}

bool replica_owns_file(const char *path, const char *resource)
{
	return io_file_contains(path, RUN_OUTPUT_MAX, "# Made by ferry convert (") &&
	       defines_only(path, resource);
}

static int take_down(const struct drbd_agent_opts *disk, struct ferry_error *err)
{
	int r = drbd_agent_stop(disk, err);

	if (r < 0)
		return r;
	return gate_forget_sizes(disk->resource, err);
}

static int remove_replica(struct json_object *args, struct json_object *reply,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *id = json_get_string(args, "id");
	char resource[NAME_SIZE];
	const struct drbd_agent_opts disk = { .resource = resource,
					      .deadline = deadline_min(deadline, DOWN_TIMEOUT_MS) };
	g_autofree char *path = NULL;
	int r = json_read_string(args, "resource", name_valid, resource, sizeof resource, err);

	if (r < 0)
		return r;
	path = drbd_file(resource);
	if (!nonce_valid(id)) {
		r = take_down(&disk, err);
		if (r < 0)
			return r;
		if (defines_only(path, resource))
			return io_set_aside_if_present(path, err);
		log_warning("delete resource %s from DRBD's files, if it is still there", resource);
		return 0;
	}
	if (io_file_contains(path, RUN_OUTPUT_MAX, id)) {
		r = take_down(&disk, err);
		if (r < 0)
			return r;
		r = file_error(path, io_remove_file(path), err);
		if (r < 0)
			return r;
	}
	call_or_warn(statefile_remove, &creating, id);
	/* A tiebreaker need not have LVM. */
	if (!run_is_installed("lvs") || json_get_bool(args, "keep_volumes"))
		return 0;
	return lvm_delete_tagged(id, deadline, err);
}

const struct node_op replica_op_remove = { "convert-remove", remove_replica };
