/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The description of a new DRBD resource. Source: drbd.conf(5). */
/* Pure: no I/O, no clock. */
#include "lib/admin/replica/replica.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>

#include "lib/admin/setup/drbd_secret.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/record.h"
#include "lib/util/address.h"
#include "lib/util/json_fields.h"
#include "lib/util/units.h"

#define HANDLER FERRY_SBINDIR "/ferry-fence"
#define MINOR_MAX 1048575
#define BYTES_MAX (UINT64_C(1) << 50)

/*
 * The metadata has a bit for each peer and 4 KiB, and 36 KiB more (DRBD User's Guide). A spare
 * bitmap covers the metadata itself and LVM's rounding. DRBD 8.4 gets the same, for its upgrade.
 */
#define BYTES_PER_BITMAP_BYTE (8 * 4096 / (DRBD_PEER_SLOTS + 1))

/* The journal of an earlier version lacks the optional and lenient members. */
static const struct json_field replica_fields[] = {
	{ "id", JSON_MEMBER(replica, id), .valid = nonce_valid },
	{ "secret", JSON_MEMBER(replica, secret), .valid = nonce_valid, .or_empty = true,
	  .optional = true },
	{ "resource", JSON_MEMBER(replica, resource), .valid = name_valid },
	{ "vg", JSON_MEMBER(replica, vg), .valid = name_valid },
	{ "pool", JSON_MEMBER(replica, pool), .valid = name_valid, .sparse = true },
	{ "port", JSON_MEMBER(replica, port), .max = UINT16_MAX },
	{ "bandwidth", JSON_MEMBER(replica, bandwidth_mib), .max = REPLICA_BANDWIDTH_MAX },
	{ "kept", JSON_MEMBER(replica, nkept), .optional = true },
	{ "owner_volume", JSON_MEMBER(replica, owner_volume), .optional = true },
	{ "has_resync_option", JSON_MEMBER(replica, has_resync_option), .sparse = true },
	{ "has_tiebreaker", JSON_MEMBER(replica, has_tiebreaker), .lenient = true },
	{ 0 },
};

static const struct json_field host_fields[] = {
	{ "name", JSON_MEMBER(replica_host, name), .valid = name_valid },
	{ "address", JSON_MEMBER(replica_host, address), .valid = address_is_ip },
	{ 0 },
};

struct json_object *replica_to_json(const struct replica *replica)
{
	struct json_object *obj = json_object_new_object();
	struct json_object *hosts = json_object_new_array(), *volumes = json_object_new_array();

	json_add_fields(obj, replica_fields, replica);
	json_add(obj, "hosts", hosts);
	json_add(obj, "volumes", volumes);
	for (unsigned int i = 0; i < replica->nhosts; i++)
		json_add_fields(json_append_object(hosts), host_fields, &replica->hosts[i]);
	for (unsigned int i = 0; i < replica->nvolumes; i++) {
		struct json_object *volume = json_append_object(volumes);

		json_add_u64(volume, "minor", replica->minors[i]);
		json_add_u64(volume, "bytes", replica->bytes[i]);
	}
	return obj;
}

int replica_from_json(struct json_object *obj, struct replica *ret_replica, struct ferry_error *err)
{
	struct json_object *hosts = json_object_object_get(obj, "hosts");
	struct json_object *volumes = json_object_object_get(obj, "volumes");
	struct replica new = { .nvolumes = (unsigned int)json_array_length(volumes),
			       .nhosts = (unsigned int)json_array_length(hosts) };

	if (json_read_fields(obj, replica_fields, &new, err) < 0)
		return -EINVAL;
	if (new.nhosts < 2U + new.has_tiebreaker || new.nhosts > G_N_ELEMENTS(new.hosts) ||
	    new.nvolumes > DRBD_MAX_VOLUMES || new.nkept > new.nvolumes ||
	    new.owner_volume >= new.nvolumes)
		return error_fail(err, EINVAL, "invalid hosts or volumes");
	for (unsigned int i = 0; i < new.nhosts; i++)
		if (json_read_fields(json_object_array_get_idx(hosts, i), host_fields,
				     &new.hosts[i], err) < 0)
			return -EINVAL;
	for (unsigned int i = 0; i < new.nvolumes; i++) {
		struct json_object *volume = json_object_array_get_idx(volumes, i);

		if (json_read_uint(volume, "minor", MINOR_MAX, &new.minors[i], err) < 0 ||
		    json_read_u64(volume, "bytes", BYTES_MAX, &new.bytes[i], err) < 0)
			return -EINVAL;
	}
	*ret_replica = new;
	return 0;
}

uint64_t replica_device_bytes(const struct replica *replica, unsigned int volume)
{
	return replica->bytes[volume] + (volume == replica->owner_volume ? OWNER_AREA : 0);
}

uint64_t replica_size_with_metadata(uint64_t device_bytes)
{
	return ((device_bytes + device_bytes / BYTES_PER_BITMAP_BYTE) / MIB + 2) * MIB;
}

uint64_t replica_size_of_metadata(uint64_t device_bytes)
{
	return (device_bytes / BYTES_PER_BITMAP_BYTE / MIB + 2) * MIB;
}

uint64_t replica_backing_bytes(const struct replica *replica, unsigned int volume)
{
	return replica_size_with_metadata(replica_device_bytes(replica, volume));
}

char *replica_lv(const struct replica *replica, unsigned int volume)
{
	return g_strdup_printf("%s/%s-drbd%u", replica->vg, replica->resource, volume);
}

uint64_t replica_metadata_bytes(const struct replica *replica, unsigned int volume)
{
	return replica_size_of_metadata(replica_device_bytes(replica, volume));
}

char *replica_metadata_lv(const struct replica *replica, unsigned int volume)
{
	return g_strdup_printf("%s/%s-meta%u", replica->vg, replica->resource, volume);
}

static const char header[] =
	"# Made by ferry convert (%s).\n"
	"# Keep it the same on all nodes.\n"
	"# Use ferry disk to add, grow and remove volumes.\n"
	"resource \"%s\" {\n"
	"\thandlers {\n"
	"\t\tfence-peer \"" HANDLER " fence-peer\";\n"
	"\t\tunfence-peer \"" HANDLER " unfence-peer\";\n"
	"\t\tbefore-resync-source \"" HANDLER " before-resync-source || true\";\n"
	"\t\tafter-resync-target \"" HANDLER " after-resync-target\";\n"
	"%s\t}\n"
	"\tnet {\n"
	"\t\tprotocol C;\n"
	"\t\tallow-two-primaries no;\n"
	"\t\tafter-sb-0pri disconnect;\n"
	"\t\tafter-sb-1pri disconnect;\n"
	"\t\tafter-sb-2pri disconnect;\n"
	"\t\tverify-alg crc32c;\n";

static const char quorum_handler[] = "\t\tquorum-lost \"" HANDLER " quorum-lost\";\n";

static const char authentication[] = "\t\tcram-hmac-alg " DRBD_SECRET_ALGORITHM ";\n"
				     "\t\tshared-secret \"%s\";\n";

static const char fencing[] = "\t\tfencing resource-and-stonith;\n";

static const char drbd9_options[] = "\toptions {\n"
				    "\t\tauto-promote no;\n"
				    "\t\tquorum %s;\n"
				    "\t\ton-no-quorum suspend-io;\n"
				    "\t}\n";

static const char volume_section[] = "\tvolume %u {\n"
				     "\t\tdevice /dev/drbd%u;\n"
				     "\t\tdisk /dev/%s;\n"
				     "\t\tmeta-disk %s%s;\n"
				     "\t\tdisk { size %" PRIu64 "s;%s }\n"
				     "\t}\n";

static void format_host(GString *text, const struct replica *replica, unsigned int id, bool drbd9)
{
	const struct replica_host *host = &replica->hosts[id];
	const bool ipv6 = strchr(host->address, ':');

	g_string_append_printf(text, "\ton %s {\n", host->name);
	/* Otherwise drbdadm derives the node ID from the address, which could then never change. */
	if (drbd9)
		g_string_append_printf(text, "\t\tnode-id %u;\n", id);
	g_string_append_printf(text, "\t\taddress %s%s%s:%u;\n", ipv6 ? "ipv6 [" : "",
			       host->address, ipv6 ? "]" : "", replica->port);
	for (unsigned int i = 0; i < replica->nvolumes && !replica_host_has_disk(replica, id); i++)
		g_string_append_printf(text, "\t\tvolume %u { disk none; }\n", i);
	g_string_append(text, "\t}\n");
}

char *replica_format_config(const struct replica *replica, int drbd_major)
{
	const bool drbd9 = drbd_major >= 9;
	const bool has_third_replica = replica->nhosts > 2 && replica_host_has_disk(replica, 2);
	GString *text = g_string_new(NULL);

	g_string_printf(text, header, replica->id, replica->resource,
			has_third_replica ? quorum_handler : "");
	if (replica->secret[0])
		g_string_append_printf(text, authentication, replica->secret);
	g_string_append_printf(text, "%s\t}\n", drbd9 ? fencing : "");
	if (drbd9)
		g_string_append_printf(text, drbd9_options,
				       replica->nhosts > 2 ? "majority" : "off");
	g_string_append_printf(text, "\tdisk {\n%s", drbd9 ? "" : fencing);
	if (drbd9 && replica->has_resync_option)
		g_string_append(text, "\t\t" DRBD_RESYNC_OPTION " no;\n");
	if (replica->bandwidth_mib)
		g_string_append_printf(text, "\t\tc-max-rate %uM;\n", replica->bandwidth_mib);
	/*
	 * With DRBD's defaults, a resync or a verification has only 50 KiB in flight, and slows
	 * down to 250 KiB/s while the guest is busy. A large disk would then lack redundancy for
	 * days.
	 */
	g_string_append(text, "\t\tc-fill-target 1M;\n\t\tc-min-rate 20M;\n\t}\n");
	for (unsigned int i = 0; i < replica->nvolumes; i++) {
		g_autofree char *lv = replica_lv(replica, i);
		g_autofree char *meta = i < replica->nkept ? replica_metadata_lv(replica, i) : NULL;

		g_string_append_printf(text, volume_section, i, replica->minors[i], lv,
				       meta ? "/dev/" : "internal", meta ? meta : "",
				       replica_device_bytes(replica, i) / 512,
				       replica->pool[0]
					       ? " rs-discard-granularity " REPLICA_THIN_RESYNC ";"
					       : "");
	}
	for (unsigned int i = 0; i < replica->nhosts; i++)
		format_host(text, replica, i, drbd9);
	if (drbd9) {
		g_string_append(text, "\tconnection-mesh {\n\t\thosts");
		for (unsigned int i = 0; i < replica->nhosts; i++)
			g_string_append_printf(text, " %s", replica->hosts[i].name);
		g_string_append(text, ";\n\t}\n");
	}
	g_string_append(text, "}\n");
	return g_string_free(text, false);
}
