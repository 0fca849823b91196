/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The backends of the owner record. */
#include "lib/owner/store.h"

#include <errno.h>
#include <string.h>

#include "lib/owner/disk.h"
#include "lib/owner/shared.h"
#include "lib/util/log.h"

/*
 * A prefetched record is still current if its handoff token names this instance and the instance
 * has no claim, because a claim reaches the run metadata before the record changes.
 */
static bool is_current(const struct owner_record *prefetched, const struct run_meta *meta)
{
	return prefetched && prefetched->has_token && meta->state == RUN_META_HELD &&
	       !meta->claim[0] && meta->migration[0] &&
	       strcmp(prefetched->token.migration, meta->migration) == 0;
}

static int drbd_read(const struct owner_store *store, const struct run_meta *meta, bool *ret_found,
		     struct owner_record *ret_owner, struct ferry_error *err)
{
	struct owner_reading record;
	int r;

	if (is_current(store->prefetched, meta)) {
		*ret_owner = *store->prefetched;
		*ret_found = true;
		return 0;
	}

	r = owner_disk_read(store->minor, store->deadline, &record, err);
	if (r < 0)
		return r;
	*ret_owner = record.owner;
	if (record.state == OWNER_NEWER)
		return error_fail(err, EBADMSG,
				  "/dev/drbd%d: the owner record is of a newer release (%s); "
				  "upgrade Ferry on this node",
				  store->minor, record.reason);
	if (record.state == OWNER_FOREIGN)
		return error_fail(err, EBADMSG,
				  "/dev/drbd%d: no valid owner record in the last MiB (%s); to "
				  "erase unused data, see owner-init in ferry-drbd(8)",
				  store->minor, record.reason);
	*ret_found = record.state == OWNER_VALID;
	return 0;
}

static int drbd_write(const struct owner_store *store, struct owner_record *owner,
		      struct ferry_error *err)
{
	return owner_disk_write(store->minor, owner, store->deadline, err);
}

const struct owner_backend owner_backend_drbd = {
	.read = drbd_read,
	.write = drbd_write,
	.binds_node = true,
};

static int shared_read(const struct owner_store *store, const struct run_meta *meta,
		       bool *ret_found, struct owner_record *ret_owner, struct ferry_error *err)
{
	char conflict[OWNER_REASON_SIZE];
	int r;

	r = owner_shared_read(store->shared, meta, store->deadline, ret_found, ret_owner, conflict,
			      sizeof conflict, err);
	if (r < 0)
		return r;
	if (conflict[0])
		log_warning("%s: treating all checkpoints as stale: %s", store->resource, conflict);
	return 0;
}

static int shared_write(const struct owner_store *store, struct owner_record *owner,
			struct ferry_error *err)
{
	return owner_shared_write(store->shared, owner, store->deadline, err);
}

static int shared_complete_write(const struct owner_store *store, const struct owner_record *owner,
				 struct ferry_error *err)
{
	return owner_shared_sync_file(store->shared, owner, store->deadline, err);
}

const struct owner_backend owner_backend_shared = {
	.read = shared_read,
	.write = shared_write,
	.complete_write = shared_complete_write,
	/* A live migration resumes the guest on the target within the same epoch. */
	.binds_node = false,
};
