/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner record on shared storage: the CIB and a sidecar file. */
#include "lib/owner/shared.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/cluster/quorum.h"
#include "lib/owner/cib.h"
#include "lib/owner/disk.h"
#include "lib/owner/lineage.h"
#include "lib/owner/reconcile.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"

/*
 * How long all nodes may take to confirm a write, and one node to reply. A node that is leaving
 * never replies.
 */
#define CONFIRM_TIMEOUT_MS 20000
#define REPLY_TIMEOUT_MS 5000
#define RETRY_INTERVAL_MS 200

struct sidecar {
	bool found, writable;
	struct owner_record owner;
};

/* File I/O runs in a child process, because the file server may hang. */
struct sidecar_request {
	const char *path;
	const struct owner_record *owner; /* to be written */
};

struct node_query {
	const char *node;
	const struct owner_record *owner;
	struct ferry_deadline deadline;
};

/* NFS returns ESTALE for a replaced file, which callers would mistake for another node's claim. */
static int mask_estale(int r)
{
	return r == -ESTALE ? -EIO : r;
}

static int sidecar_read_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct sidecar_request *req = arg;
	struct sidecar *sidecar = reply;
	ferry_autofree char *dir = g_path_get_dirname(req->path);
	ferry_autofree char *text = NULL;
	size_t len;
	int r;

	r = mask_estale(io_read_file(req->path, OWNER_SLOT, &text, &len));
	sidecar->writable = access(dir, W_OK | X_OK) == 0;
	/* With root squashing, the directory may not even be searchable. */
	if (r == -ENOENT || (r == -EACCES && !sidecar->writable))
		return 0;

	if (r < 0)
		error_fail(err, -r, "%s", strerror(-r));
	else
		r = owner_from_json(text, len, &sidecar->owner, err);
	if (r < 0)
		return error_wrap(err, r,
				  "%s: unreadable owner record; remove it if the guest has no "
				  "checkpoint worth keeping",
				  req->path);
	sidecar->found = true;
	return 0;
}

/* Replace the content of PATH in place, which is not atomic. Returns whether that has succeeded. */
static bool overwrite_file(const char *path, const char *text)
{
	ferry_autoclose int fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	const size_t len = strlen(text);

	return fd >= 0 && io_pwrite_all(fd, text, len, 0) == 0 && ftruncate(fd, (off_t)len) == 0 &&
	       fsync(fd) == 0;
}

static int sidecar_write_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct sidecar_request *req = arg;
	ferry_autofree char *text = owner_to_json(req->owner);
	int r;

	r = mask_estale(io_replace_file(req->path, text, strlen(text), 0600));
	/* A full disk must not prevent a start. The record fits into the old file's block. */
	if ((r == -ENOSPC || r == -EDQUOT) && overwrite_file(req->path, text))
		return 0;
	return file_error(req->path, r, err);
}

static int sidecar_read(const char *path, struct ferry_deadline deadline,
			struct sidecar *ret_sidecar, struct ferry_error *err)
{
	struct sidecar_request req = { .path = path };

	memset(ret_sidecar, 0, sizeof *ret_sidecar);
	if (!path[0])
		return 0;
	return bounded("reading the owner record's sidecar file", sidecar_read_child, &req,
		       ret_sidecar, sizeof *ret_sidecar, deadline, err);
}

static int sidecar_write(const struct owner_shared *shared, const struct owner_record *owner,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct sidecar_request req = { .path = shared->file, .owner = owner };

	if (!owner->has_sidecar)
		return 0;
	return bounded("writing the owner record's sidecar file", sidecar_write_child, &req, NULL,
		       0, deadline, err);
}

int owner_shared_sync_file(struct owner_shared *shared, const struct owner_record *owner,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	int r;

	if (owner->has_sidecar && strcmp(shared->cache.file.nonce, owner->nonce) == 0)
		return 0;
	shared->cache_valid = false;
	/*
	 * Without quorum, the other partition may lack this claim. A newer sidecar file would then
	 * make the checkpoint that it has look stale.
	 */
	r = owner_shared_check_quorum(err);
	if (r < 0)
		return r;
	return sidecar_write(shared, owner, deadline, err);
}

bool owner_shared_advance_file(const struct owner_shared *shared, struct ferry_deadline deadline)
{
	struct sidecar sidecar;

	if (sidecar_read(shared->file, deadline, &sidecar, NULL) < 0 || !sidecar.found ||
	    nonce_generate(sidecar.owner.nonce, NULL) < 0)
		return false;
	sidecar.owner.epoch++;
	sidecar.owner.saved = false;
	sidecar.owner.has_sidecar = true;
	return sidecar_write(shared, &sidecar.owner, deadline, NULL) == 0;
}

void owner_shared_set_caching(struct owner_shared *shared, bool enable)
{
	shared->caching = enable;
	shared->cache_valid = false;
}

static int fill_cache(struct owner_shared *shared, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	struct owner_shared_records *cache = &shared->cache;
	struct sidecar sidecar;
	int r;

	if (shared->cache_valid)
		return 0;

	r = owner_cib_read(shared->uuid, deadline, &cache->in_cib, &cache->cib, err);
	if (r < 0)
		return r;
	r = sidecar_read(shared->file, deadline, &sidecar, err);
	if (r < 0)
		return r;

	cache->in_file = sidecar.found;
	cache->writable = sidecar.writable;
	cache->file = sidecar.owner;
	shared->cache_valid = shared->caching;
	return 0;
}

int owner_shared_read(struct owner_shared *shared, const struct run_meta *meta,
		      struct ferry_deadline deadline, bool *ret_found,
		      struct owner_record *ret_owner, char *conflict, size_t conflict_size,
		      struct ferry_error *err)
{
	const struct owner_shared_records *cache = &shared->cache;
	int r;

	r = fill_cache(shared, deadline, err);
	if (r < 0)
		return r;
	*ret_found = owner_reconcile(cache->in_cib ? &cache->cib : NULL,
				     cache->in_file ? &cache->file : NULL, meta, shared->uuid,
				     ret_owner, conflict, conflict_size);
	return 0;
}

int owner_shared_exists(const struct owner_shared *shared, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct sidecar sidecar = { .found = false };
	struct owner_record owner;
	bool in_cib = false;
	int r;

	r = owner_cib_read(shared->uuid, deadline, &in_cib, &owner, err);
	if (r < 0)
		return r;
	if (in_cib)
		return 1;
	r = sidecar_read(shared->file, deadline, &sidecar, err);
	return r < 0 ? r : sidecar.found;
}

static int no_quorum_error(struct ferry_error *err)
{
	return error_fail(err, ENOLINK,
			  "this partition has no quorum, so its owner record may be out of date");
}

int owner_shared_check_quorum(struct ferry_error *err)
{
	int r = quorum_query(err);

	if (r < 0)
		return r;
	return r > 0 ? 0 : no_quorum_error(err);
}

static bool has_new_member(const struct cluster_membership *current,
			   const struct cluster_membership *previous)
{
	for (unsigned int i = 0; i < current->nnodes; i++)
		if (!cluster_has_node(previous, current->nodes[i]))
			return true;
	return false;
}

static bool node_confirms(const char *node, const struct owner_record *owner,
			  struct ferry_deadline deadline)
{
	return owner_cib_node_has(node, owner, deadline_min(deadline, REPLY_TIMEOUT_MS));
}

static int query_node_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct node_query *query = arg;

	/* A node without Pacemaker has no CIB to query, but cannot start a guest either. */
	if (!cluster_controller_online(query->node, query->deadline))
		return 0;
	return node_confirms(query->node, query->owner, query->deadline) ? 0 : -EAGAIN;
}

/* Query MEMBERS in parallel. Returns one that does not confirm OWNER, or NULL if all do. */
static const char *find_unconfirmed(const struct owner_record *owner,
				    const struct cluster_membership *members,
				    struct ferry_deadline deadline)
{
	struct bounded *children[CLUSTER_MAX_NODES] = { NULL };
	const char *unconfirmed = NULL;

	for (unsigned int i = 0; i < members->nnodes; i++) {
		struct node_query query = { members->nodes[i], owner, deadline };

		if (strcmp(query.node, owner->node) == 0)
			continue;
		if (bounded_begin(query.node, query_node_child, &query, NULL, 0, &children[i],
				  NULL) < 0)
			unconfirmed = query.node;
	}

	/* The local Pacemaker is up: it has just accepted OWNER. */
	if (cluster_has_node(members, owner->node) && !node_confirms(owner->node, owner, deadline))
		unconfirmed = owner->node;

	for (unsigned int i = 0; i < members->nnodes; i++)
		if (children[i] && bounded_end(children[i], NULL, deadline, NULL) < 0)
			unconfirmed = members->nodes[i];
	return unconfirmed;
}

/*
 * Wait until every node has OWNER, updating MEMBERS on the way. The local node may have been
 * partitioned off without knowing it yet, in which case the write has reached nobody else.
 */
static int wait_confirmed(const struct owner_record *owner, struct cluster_membership *members,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct ferry_deadline confirm_by = deadline_min(deadline, CONFIRM_TIMEOUT_MS);

	for (;;) {
		const char *unconfirmed = find_unconfirmed(owner, members, confirm_by);
		struct cluster_membership current;
		bool done;
		int r;

		r = cluster_get_membership(deadline, &current, err);
		if (r < 0)
			return r;
		if (!current.quorate)
			return no_quorum_error(err);
		if (unconfirmed && deadline_passed(confirm_by))
			return error_fail(err, ETIMEDOUT,
					  "node %s does not confirm the new owner record",
					  unconfirmed);

		done = !unconfirmed && !has_new_member(&current, members);
		*members = current;
		if (done)
			return 0;
		if (unconfirmed)
			deadline_sleep(confirm_by, RETRY_INTERVAL_MS);
	}
}

/* Replace ERR after WINNER has claimed the epoch first. Returns -ESTALE or -EBUSY. */
static int lost_race_error(const struct owner_record *winner, const char *local_node,
			   struct ferry_error *err)
{
	error_clear(err);
	/* The winner may be this very instance, which the caller would destroy on -ESTALE. */
	if (strcmp(winner->node, local_node) == 0)
		return error_fail(err, EBUSY,
				  "epoch %llu was claimed by a concurrent start on this node",
				  (unsigned long long)winner->epoch);
	return error_fail(err, ESTALE, "node %s has already claimed epoch %llu", winner->node,
			  (unsigned long long)winner->epoch);
}

static int prepare_write(struct owner_shared *shared, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	int r;

	r = owner_shared_check_quorum(err);
	if (r < 0)
		return r;
	if (shared->members.nnodes == 0) {
		r = cluster_get_membership(deadline, &shared->members, err);
		if (r < 0)
			return r;
	}
	return fill_cache(shared, deadline, err);
}

/* Whether the present record or the next one has no sidecar file. */
static bool relies_on_cib(const struct owner_shared_records *records)
{
	return !records->writable || (records->in_cib && !records->cib.has_sidecar);
}

int owner_shared_check_current(struct owner_shared *shared, struct ferry_deadline deadline,
			       struct ferry_error *err)
{
	int r = owner_shared_check_quorum(err);

	if (r < 0)
		return r;
	r = fill_cache(shared, deadline, err);
	if (r < 0 || !relies_on_cib(&shared->cache))
		return r;
	return lineage_check_current(deadline, err);
}

int owner_shared_write(struct owner_shared *shared, struct owner_record *owner,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_shared_records *cache = &shared->cache;
	const struct owner_record *old;
	struct owner_record winner;
	const char *new_uuid;
	bool found = false, claims_in_cib;
	int r;

	if (owner->saved) /* another node may have claimed an epoch during the save */
		shared->cache_valid = false;
	r = prepare_write(shared, deadline, err);
	shared->cache_valid = false;
	if (r < 0)
		return r;

	new_uuid = cache->in_cib ? NULL : shared->uuid;
	claims_in_cib = !owner->saved && relies_on_cib(cache);
	if (claims_in_cib) {
		r = lineage_prepare_claim(new_uuid, deadline, err);
		if (r < 0)
			return r;
	}

	old = cache->in_cib ? &cache->cib : NULL;
	if (!owner_may_replace(old, owner))
		return lost_race_error(&cache->cib, owner->node, err);
	owner->seq = old ? old->seq + 1 : 1;
	/* If root is squashed there can be no sidecar file, and the CIB's record says so. */
	owner->has_sidecar = cache->writable;
	/* If the caller does not know the disks, keep those that the epoch's claim has listed. */
	if (!shared->disks[0] && old && old->epoch == owner->epoch)
		memcpy(owner->disks, old->disks, sizeof owner->disks);
	else
		memcpy(owner->disks, shared->disks, sizeof owner->disks);
	memcpy(owner->store, shared->store, sizeof owner->store);

	/*
	 * Record a checkpoint in the sidecar file first. Then a file without the CIB's checkpoint
	 * can only mean that the disk was rolled back.
	 */
	if (owner->saved) {
		r = sidecar_write(shared, owner, deadline, err);
		if (r < 0)
			return r;
	}
	r = owner_cib_replace(old, owner, deadline, err);
	if (r == -ESTALE && owner_cib_read(shared->uuid, deadline, &found, &winner, NULL) == 0 &&
	    found)
		return lost_race_error(&winner, owner->node, err);
	if (r < 0)
		return r;
	r = wait_confirmed(owner, &shared->members, deadline, err);
	if (r < 0)
		return r;
	if (claims_in_cib) {
		r = lineage_finish_claim(new_uuid, &shared->members, deadline, err);
		if (r < 0)
			return r;
	}
	if (!owner->saved) {
		r = sidecar_write(shared, owner, deadline, err);
		if (r < 0)
			return r;
	}

	cache->in_cib = true;
	cache->in_file = owner->has_sidecar;
	cache->cib = cache->file = *owner;
	shared->cache_valid = shared->caching;
	return 0;
}

int owner_shared_revoke(const struct owner_record *owner, const char *node,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_shared shared = { .caching = false };
	struct owner_record next = *owner;
	int r = nonce_generate(next.nonce, err);

	if (r < 0)
		return r;
	memcpy(shared.uuid, owner->uuid, sizeof shared.uuid);
	g_strlcpy(next.node, node, sizeof next.node);
	next.epoch++;
	next.held = next.saved = false;
	return owner_shared_write(&shared, &next, deadline, err);
}
