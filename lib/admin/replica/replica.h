/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A DRBD resource that ferry convert makes: its logical volumes, and its configuration file. */
#pragma once

#include <netinet/in.h>

#include "lib/drbd/events.h"
#include "lib/drbd/metadata.h"
#include "lib/util/ids.h"
#include "lib/util/json.h"

#define REPLICA_BANDWIDTH_MAX 4095 /* MiB/s; DRBD's limit for c-max-rate */

/* With this rs-discard-granularity, a resync leaves the holes of a thin volume unallocated. */
#define REPLICA_THIN_RESYNC "1048576"

struct replica_host {
	char name[NAME_SIZE]; /* uname -n */
	char address[INET6_ADDRSTRLEN];
};

struct replica {
	char id[NONCE_SIZE]; /* tags its logical volumes, so that no others are ever deleted */
	char secret[NONCE_SIZE]; /* DRBD's shared-secret; "" in the journal of an earlier version */
	char resource[NAME_SIZE];
	char vg[NAME_SIZE];
	char pool[NAME_SIZE]; /* the thin pool in VG, or "" */
	unsigned int port;
	unsigned int bandwidth_mib; /* of a resync; 0: DRBD's default */
	bool has_resync_option; /* all hosts can set DRBD_RESYNC_OPTION */
	unsigned int nhosts;
	struct replica_host hosts[DRBD_PEER_SLOTS + 1]; /* the index is the node ID */
	bool has_tiebreaker; /* the last host has no disk */
	unsigned int nvolumes;
	/* The first NKEPT volumes are the guest's own on hosts[0], and have external metadata. */
	unsigned int nkept;
	/* The volume with the owner record: 0 behind a gate, or else the checkpoint volume. */
	unsigned int owner_volume;
	unsigned int minors[DRBD_MAX_VOLUMES];
	uint64_t bytes[DRBD_MAX_VOLUMES]; /* as the guest sees them */
};

/* The caller releases the result. */
struct json_object *replica_to_json(const struct replica *replica);

/* Validates every member. Returns 0 or -EINVAL. */
int replica_from_json(struct json_object *obj, struct replica *ret_replica,
		      struct ferry_error *err);

/* The bytes to allocate for a DRBD device of DEVICE_BYTES, and for external metadata of one. */
uint64_t replica_size_with_metadata(uint64_t device_bytes);
uint64_t replica_size_of_metadata(uint64_t device_bytes);

/* The size of a volume's DRBD device, and of its logical volume before LVM rounds it up. */
uint64_t replica_device_bytes(const struct replica *replica, unsigned int volume);
uint64_t replica_backing_bytes(const struct replica *replica, unsigned int volume);

/* "VG/NAME" of a volume's logical volume. The caller frees it. */
char *replica_lv(const struct replica *replica, unsigned int volume);

/* The size and the name of the logical volume for a volume's external metadata. */
uint64_t replica_metadata_bytes(const struct replica *replica, unsigned int volume);
char *replica_metadata_lv(const struct replica *replica, unsigned int volume);

static inline bool replica_host_has_disk(const struct replica *replica, unsigned int host)
{
	return !replica->has_tiebreaker || host + 1 < replica->nhosts;
}

static inline bool replica_is_gated(const struct replica *replica)
{
	return replica->owner_volume == 0;
}

/*
 * The text of the configuration file for a DRBD module of this major version. It includes the
 * shared secret. The caller frees it.
 */
char *replica_format_config(const struct replica *replica, int drbd_major);
