/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Owner records in the CIB, by their guests' disks. */
#include "lib/owner/by_disk.h"

#include <string.h>

#include "lib/cluster/pacemaker.h"
#include "lib/owner/cib.h"
#include "lib/owner/shared.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"

#define HASH_DIGITS 16

void owner_add_disk(GString *disks, const char *pool, const char *server, const char *source)
{
	g_autofree char *name = g_strjoin("\n", pool, server, source, NULL);
	g_autofree char *hash = g_compute_checksum_for_string(G_CHECKSUM_SHA256, name, -1);

	hash[HASH_DIGITS] = '\0';
	if (!strstr(disks->str, hash))
		g_string_append_printf(disks, "%s ", hash);
}

void owner_fit_disks(const char *disks, char ret_disks[OWNER_DISKS_SIZE])
{
	const size_t entry = HASH_DIGITS + 1, room = (OWNER_DISKS_SIZE - 1) / entry * entry;
	g_autoptr(GString) kept = g_string_new(disks);

	if (kept->len > room) {
		g_string_truncate(kept, room - entry);
		owner_add_disk(kept, "", "", OWNER_UNKNOWN_DISK);
	}
	g_strlcpy(ret_disks, kept->str, OWNER_DISKS_SIZE);
}

/*
 * Whether one of the resource's hosts has written OWNER. On other nodes, the same minor number may
 * belong to another resource.
 */
static bool is_from_host_of(const struct owner_record *owner, const struct drbd_conf *conf,
			    struct ferry_deadline deadline)
{
	for (unsigned int i = 0; i < conf->nhosts; i++)
		if (cluster_host_is(conf->hosts[i], owner->node, deadline))
			return true;
	return false;
}

/*
 * Find the RECORDS that have the Nth volume of CONF, under any of its names. The caller releases
 * the array of struct owner_record.
 */
static GArray *find_on_volume(const xmlNode *records, const struct drbd_conf *conf, unsigned int n)
{
	g_autofree char *by_minor = g_strdup_printf("/dev/drbd%d", conf->minors[n]);
	g_autofree char *by_res = g_strconcat(OWNER_DRBD_BY_RES, conf->resource, NULL);
	g_autofree char *by_volume = g_strdup_printf("%s/%d", by_res, conf->volumes[n]);
	g_autoptr(GString) disks = g_string_new(NULL);

	owner_add_disk(disks, "", "", by_minor);
	owner_add_disk(disks, "", "", by_res);
	owner_add_disk(disks, "", "", by_volume);
	owner_add_disk(disks, "", "", OWNER_UNKNOWN_DISK);
	return owner_cib_find_by_disks(records, disks->str);
}

static int revoke_on_volume(const struct drbd_conf *conf, unsigned int n,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *records = NULL;
	g_autoptr(GArray) found = NULL;
	char self[NAME_SIZE];
	int r = owner_cib_read_all(deadline, &records, err);

	if (r < 0 || !records)
		return r;
	found = find_on_volume(xmlDocGetRootElement(records), conf, n);
	for (unsigned int i = 0; i < found->len; i++) {
		const struct owner_record *owner = &g_array_index(found, struct owner_record, i);

		if (!is_from_host_of(owner, conf, deadline))
			continue;
		r = pacemaker_local_node(deadline, self, err);
		if (r < 0)
			return r;
		r = owner_shared_revoke(owner, self, deadline, err);
		if (r < 0)
			return error_wrap(err, r, "cannot mark the checkpoints of %s as stale",
					  owner->domain);
		if (owner->saved)
			log_warning("%s: its saved memory may be newer than this replica, and is "
				    "now stale",
				    owner->domain);
	}
	return 0;
}

int owner_revoke_by_drbd(const struct drbd_conf *conf, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	int r = 0;

	/* A revoked record has no disks, so the next volume does not find it again. */
	for (unsigned int n = 0; r == 0 && n < conf->nvolumes; n++)
		r = revoke_on_volume(conf, n, deadline, err);
	return r;
}
