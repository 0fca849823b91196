/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding and deleting a container's checkpoints. */
#include "lib/container/checkpoint.h"

#include <errno.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/checkpoint/keyring.h"
#include "lib/container/checkpoint_priv.h"
#include "lib/container/guest.h"
#include "lib/container/shares.h"
#include "lib/owner/cib.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"

/* When times are compared, allow for clock skew and for the delay between dump and manifest. */
#define AGE_MARGIN_MS (24 * 3600 * 1000)

const char *container_part_dir(const struct container *ct, enum part part)
{
	return part == PART_DUMP ? ct->dump_dir : ct->pre_dump_dir;
}

int container_record_result(int r)
{
	return r == -ENOENT || checkpoint_is_unusable(r) ? -EREMOTEIO : r;
}

struct dump_search {
	const char *nonce;
	struct ferry_deadline deadline;
};

static int accept_current(const void *arg, const struct manifest *manifest, struct ferry_error *err)
{
	const struct dump_search *search = arg;

	if (strcmp(manifest->nonce, search->nonce) != 0)
		return error_fail(err, ESTALE, "checkpoint %s is stale", manifest->id);
	return keyring_accepts(&search->deadline, manifest, err);
}

int container_find_dump(struct container *ct, struct manifest *ret_manifest,
			struct ferry_error *err)
{
	const struct run_meta reserved = { .state = RUN_META_RESERVED };
	struct owner_record owner = { 0 };
	const struct dump_search search = { owner.nonce, ct->deadline };
	const struct store_filter authentic = { keyring_accepts, &ct->deadline };
	const struct store_filter current = { accept_current, &search };
	const char *domain = ct->domains[PART_DUMP];
	char conflict[OWNER_REASON_SIZE];
	struct manifest named;
	bool found;
	int r = store_find_for(&ct->store, domain, ct->uuid, &authentic, ret_manifest, err);

	if (r < 0)
		return r;
	r = owner_shared_read(&ct->shared, &reserved, ct->deadline, &found, &owner, conflict,
			      sizeof conflict, err);
	if (r < 0)
		return container_record_result(r);
	if (ret_manifest->epoch < owner.epoch || strcmp(ret_manifest->nonce, owner.nonce) == 0)
		return 0;
	if (store_find_for(&ct->store, domain, ct->uuid, &current, &named, NULL) == 0) {
		manifest_clear(ret_manifest);
		*ret_manifest = named;
	}
	return 0;
}

int container_expire_local(const struct container *ct, uint64_t epoch, struct ferry_error *err)
{
	int r = store_expire(&ct->store, ct->domains[PART_DUMP], ct->uuid, epoch, NULL, err);

	if (r < 0)
		return r;
	return store_expire(&ct->store, ct->domains[PART_PRE_DUMP], ct->uuid, epoch, NULL, err);
}

static int expire_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct container *ct = arg;

	return container_expire_local(ct, ct->state.meta.epoch, err);
}

/*
 * Ask all nodes to delete the checkpoints up to and including EPOCH. ferryd may do so at any later
 * time, so EPOCH must have ended.
 */
static void expire_replicas(const struct container *ct, uint64_t epoch)
{
	/* A failure is harmless: a node then keeps a checkpoint that the owner record refuses. */
	for (enum part part = 0; part < PART_COUNT && container_store_is_local(ct->opts); part++)
		if (ferryd_run_expire(ct->domains[part], ct->uuid, epoch,
				      deadline_min(ct->deadline, CATALOG_TIMEOUT_MS), NULL) < 0)
			break;
}

int container_expire(struct container *ct, struct ferry_error *err)
{
	int r = container_flush_volumes(ct, err);

	if (r < 0)
		return r;
	r = bounded("deleting checkpoints", expire_in_child, ct, NULL, 0,
		    deadline_min(ct->deadline, EXPIRE_TIMEOUT_MS), err);
	expire_replicas(ct, MAX(ct->state.meta.epoch, 1) - 1);
	return r;
}

/* Returns the newest dump in ferryd's catalog, or zeros if there is none or no answer. */
static struct catalog_entry newest_replica(const struct container *ct)
{
	struct catalog_location newest = { 0 };
	struct cluster_membership silent;
	size_t n;

	if (container_store_is_local(ct->opts))
		ferryd_run_locate(ct->domains[PART_DUMP],
				  deadline_min(ct->deadline, CATALOG_TIMEOUT_MS), &newest, 1, &n,
				  &silent, NULL);
	return newest.entry;
}

int container_delete_checkpoints(const struct container *ct, struct ferry_error *err)
{
	struct store_discard guest = { .epoch = newest_replica(ct).epoch };
	int r;

	memcpy(guest.uuid, ct->uuid, sizeof guest.uuid);
	r = store_discard(&ct->store, 1, ct->domains[PART_DUMP], &guest, err);
	if (r < 0)
		return r;
	expire_replicas(ct, guest.epoch); /* a dump ends its epoch, but a pre-dump does not */
	return store_discard(&ct->store, 1, ct->domains[PART_PRE_DUMP], &guest, err);
}

static int read_dump_time(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	const int r = container_find_dump(arg, &manifest, err);
	const int64_t replica_ms = newest_replica(arg).made_ms;

	*(int64_t *)reply = MAX(manifest.made_ms, replica_ms);
	return replica_ms || manifest.made_ms ? 0 : r;
}

bool container_predates_checkpoint(struct container *ct, int64_t finished_ms)
{
	int64_t made_ms = 0;

	return finished_ms &&
	       bounded("reading the checkpoint", read_dump_time, ct, &made_ms, sizeof made_ms,
		       deadline_half(ct->deadline), NULL) == 0 &&
	       finished_ms + AGE_MARGIN_MS < made_ms;
}

/* Returns 0 if this node or the catalog has a dump of the owner record's epoch. */
static int find_current(void *arg, void *reply, struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	struct container *ct = arg;
	struct owner_record owner;
	bool found = false;
	int r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);

	if (r < 0)
		return r;
	if (!found)
		return -ENOENT;
	if (container_find_dump(ct, &manifest, NULL) == 0 &&
	    strcmp(manifest.nonce, owner.nonce) == 0)
		return 0;
	return newest_replica(ct).epoch == owner.epoch ? 0 : -ENOENT;
}

bool container_has_checkpoint(struct container *ct)
{
	return bounded("reading the checkpoint", find_current, ct, NULL, 0,
		       deadline_half(ct->deadline), NULL) == 0;
}

void container_add_to_record(struct container *ct, const char *id)
{
	const struct owner_store store = container_owner_store(ct);
	struct ferry_error err = FERRY_ERROR_INIT;

	if (owner_add_checkpoint(&store, &ct->state.meta, id, ct->opts->store, &err) < 0)
		log_warning("%s: cannot add checkpoint %s to the owner record: %s", ct->opts->name,
			    id, err.text);
}

int container_check_store(struct container *ct, struct ferry_error *err)
{
	struct owner_record owner;
	bool found = false;
	int r;

	if (access(ct->shared.file, F_OK) == 0)
		return 0;
	/* With root squashing there is no sidecar file, and the record says so. */
	if (errno != ENOENT && errno != EACCES)
		return error_fail(err, EIO, "%s: %s", ct->shared.file, strerror(errno));
	r = owner_cib_read(ct->uuid, ct->deadline, &found, &owner, err);
	if (r < 0 || !found || !owner.has_sidecar)
		return container_record_result(r);
	if (owner.saved)
		r = shares_check_store(ct, err);
	if (r < 0)
		return container_record_result(r);
	return error_fail(err, ESTALE, "%s is missing, so the store is new or not mounted",
			  ct->shared.file);
}

bool container_has_any_dump(struct container *ct)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };

	return container_find_dump(ct, &manifest, NULL) != -ENOENT || newest_replica(ct).epoch > 0;
}
