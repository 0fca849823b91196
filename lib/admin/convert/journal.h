/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The journal of a conversion, in /var/lib/ferry/convert/DOMAIN.json on the guest's node. It is
 * written before anything changes, and deleted at the end. See doc/design/conversion.md.
 */
#pragma once

#include <string.h>

#include "lib/admin/job/job.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/replica.h"
#include "lib/util/for_each.h"

/* Where the guest's data is. Unlike the steps of the job, this can go back. */
enum convert_step {
	CONVERT_PREPARE, /* the destinations have no data that the sources lack */
	CONVERT_COPY,
	CONVERT_SWITCH, /* the guest is paused, and libvirt knows better which disks are switched */
	CONVERT_FINISH, /* all disks are switched */
};

struct convert_disk {
	char target[32]; /* vda */
	char source[512], dest[512];
	char lv[NAME_SIZE]; /* in place: the name of SOURCE in its volume group; else "" */
	char lv_uuid[LVM_UUID_SIZE]; /* of that volume; "" in the journal of an earlier version */
	uint64_t bytes; /* as the guest sees it; 0 on the way to plain images */
	bool sliced; /* DEST is larger than that */
	bool no_direct_io; /* DEST is on a file system without O_DIRECT */
	bool switched; /* DEST has the guest's data, and SOURCE is outdated */
};

/* Whether UUID is that of DISK's logical volume, whose name is free during a conversion. */
static inline bool convert_disk_has_uuid(const struct convert_disk *disk, const char *uuid)
{
	return !disk->lv_uuid[0] || strcmp(disk->lv_uuid, uuid) == 0;
}

struct conversion {
	bool to_plain; /* from DRBD to qcow2 files, not from anything to DRBD */
	bool blank; /* for ferry restore: there is no source, and the disks stay unbootable */
	enum convert_step step;
	char reached[JOB_STEP_SIZE]; /* as in struct job */
	char domain[NAME_SIZE];
	/* DRBD's hosts by their names in the cluster; with a replica, in the order of its hosts */
	char node[NAME_SIZE], peers[DRBD_MAX_PEERS][NAME_SIZE];
	unsigned int npeers;
	unsigned int ntiebreakers; /* without a replica: how many of the last PEERS have no disk */
	char resource[NAME_SIZE]; /* of DRBD */
	char instance[NAME_SIZE]; /* the guest's resource, once it has one; else "" */
	char config[512]; /* the path of that resource's domain XML */
	char *xml; /* the definition, with the source of each disk */
	char *params; /* of ocf:ferry:vm, as given; may be "" */
	bool was_running, was_persistent, autostart;
	bool stays_paused; /* it migrates between clusters, and its user has paused it */
	bool created_paused; /* it was stopped, and has been created only to copy its disks */
	bool tracked; /* libvirt has a definition, in which it records any pivot, also by hand */
	bool undefined; /* in place: if libvirt lacks the guest, that is this conversion's doing */
	bool configured; /* its resources have been added, so it may have run on any node */
	bool bootable; /* to plain: the cluster can still boot DRBD, whose owner record had EPOCH */
	uint64_t epoch;
	char image_id[NONCE_SIZE]; /* marks the plain images as its own (image.h); may be "" */
	bool has_replica; /* REPLICA is this conversion's work, so an abort deletes it */
	struct replica replica;
	unsigned int ndisks;
	struct convert_disk disks[DRBD_MAX_VOLUMES]; /* to DRBD, the index is the volume */
};

#define conversion_for_each_disk(disk, conv) array_for_each (disk, (conv)->disks, (conv)->ndisks)

/* Whether DRBD goes under the guest's logical volumes. With to_plain, that is being undone. */
static inline bool conversion_in_place(const struct conversion *conv)
{
	return conv->has_replica && conv->replica.nkept > 0;
}

/* Whether an abort has turned a conversion to DRBD into the opposite job. */
static inline bool conversion_is_reversed(const struct conversion *conv)
{
	return conv->to_plain && conv->has_replica;
}

static inline bool conversion_peer_has_disk(const struct conversion *conv, unsigned int peer)
{
	if (conv->ntiebreakers > 0)
		return peer + conv->ntiebreakers < conv->npeers;
	return replica_host_has_disk(&conv->replica, peer + 1);
}

/* The names of the peers, with SEPARATOR between them. The caller frees the result. */
char *conversion_join_peers(const struct conversion *conv, const char *separator);

void conversion_clear(struct conversion *conv);

/* The caller releases the result. */
struct json_object *conversion_to_json(const struct conversion *conv);

/* Validates all but the paths and the XML. Returns 0 or -EINVAL. The caller clears CONV. */
int conversion_from_json(struct json_object *obj, struct conversion *conv, struct ferry_error *err);

/* The number of disks that are switched. */
unsigned int conversion_switched(const struct conversion *conv);

/* -ENOENT, with ERR untouched, if there is none. The caller clears CONV in any case. */
int journal_read(const char *domain, struct conversion *conv, struct ferry_error *err);

/* These are durable, and return 0 or -errno. */
int journal_write(const struct conversion *conv, struct ferry_error *err);
int journal_delete(const struct conversion *conv, struct ferry_error *err);
