/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ownership protocol. The order of writes in this file is what makes it safe. */
#include "lib/owner/claim.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"

static uint64_t next_epoch(const struct owner_store *store, uint64_t last)
{
	return (last ? last : store->epoch_base) + 1;
}

/* Step 1 of a claim: add a new nonce to META as its claim, and store META in the guest. */
static int record_claim(const struct owner_guest *guest, struct run_meta *meta,
			struct ferry_error *err)
{
	int r = nonce_generate(meta->claim, err);

	if (r < 0)
		return r;
	return guest->ops->set_meta(guest, meta, err);
}

/* Step 2 of a claim: write a new owner record with EPOCH and NONCE. */
static int advance_epoch(const struct owner_store *store, const struct owner_guest *guest,
			 uint64_t epoch, const char *nonce, struct ferry_error *err)
{
	struct owner_record owner = { .epoch = epoch };
	int r;

	g_strlcpy(owner.resource, store->resource, sizeof owner.resource);
	g_strlcpy(owner.domain, guest->name, sizeof owner.domain);
	g_strlcpy(owner.uuid, guest->uuid, sizeof owner.uuid);
	g_strlcpy(owner.nonce, nonce, sizeof owner.nonce);
	g_strlcpy(owner.node, store->node, sizeof owner.node);
	r = store->backend->write(store, &owner, err);
	if (r < 0)
		return r;
	trace_event("epoch-advanced", "epoch %" PRIu64, epoch);
	return 0;
}

/* Steps 3 and 4 of a claim: resume the guest, and mark it as running in EPOCH. */
static int finish_claim(const struct owner_guest *guest, uint64_t epoch, const char *nonce,
			struct ferry_error *err)
{
	struct run_meta meta = { .state = RUN_META_RUNNING, .epoch = epoch };
	int r;

	/* A pause by the user survives a migration or a checkpoint. */
	meta.user_paused =
		guest->meta.state == RUN_META_HELD ? guest->meta.user_paused : guest->user_paused;
	if (meta.user_paused) {
		trace_event("left-paused", "%s", guest->name);
	} else if (!guest->running) {
		r = guest->ops->resume(guest, err);
		if (r < 0)
			return r;
		trace_event("resumed", "%s", guest->name);
	}

	g_strlcpy(meta.nonce, nonce, sizeof meta.nonce);
	return guest->ops->set_meta(guest, &meta, err);
}

/* Take all four steps of a claim (claim.h). DISK_EPOCH is the record's, or 0 if there is none. */
static int claim(const struct owner_store *store, const struct owner_guest *guest,
		 uint64_t disk_epoch, struct ferry_error *err)
{
	struct run_meta meta = guest->meta;
	const uint64_t epoch = next_epoch(store, MAX(disk_epoch, meta.epoch));
	int r;

	r = record_claim(guest, &meta, err);
	if (r < 0)
		return r;
	trace_event("claim-recorded", "%s", guest->name);

	r = advance_epoch(store, guest, epoch, meta.claim, err);
	if (r < 0)
		return r;

	return finish_claim(guest, epoch, meta.claim, err);
}

/*
 * Claim another epoch for an instance whose interrupted claim has reached the record OWNER.
 * Completing the old claim is not enough, because a migration whose reply was lost may have
 * duplicated the instance together with that claim.
 */
static int claim_again(const struct owner_store *store, const struct owner_guest *guest,
		       const struct owner_record *owner, struct ferry_error *err)
{
	struct owner_guest original = *guest;
	int r;

	/* Do this first: a sidecar file that is two epochs behind makes the instance stale. */
	if (store->backend->complete_write) {
		r = store->backend->complete_write(store, owner, err);
		if (r < 0)
			return r;
	}

	/* The old claim is the instance's only proof of ownership, so keep it as the nonce. */
	original.meta = run_meta_held(owner->epoch, guest->meta.claim);
	if (guest->meta.state != RUN_META_RESERVED) {
		original.meta.state = guest->meta.state;
		original.meta.user_paused = guest->meta.user_paused;
	}
	return claim(store, &original, owner->epoch, err);
}

/*
 * Refuse an instance that is marked as running, if another node has written the record. A plain
 * "virsh migrate" copies the nonce, and if its last reply is lost, both instances have it. The
 * refused instance is suspended and loses its nonce, so that no later hold or restore can make it
 * the owner.
 */
static int check_node(const struct owner_store *store, const struct owner_guest *guest,
		      const struct owner_record *owner, struct ferry_error *err)
{
	struct run_meta meta = guest->meta;

	if (!store->backend->binds_node || meta.state != RUN_META_RUNNING ||
	    strcmp(owner->node, store->node) == 0)
		return 0;

	if (guest->running)
		guest->ops->suspend(guest, NULL);
	meta.claim[0] = '\0';
	if (nonce_generate(meta.nonce, NULL) == 0 && guest->ops->set_meta(guest, &meta, NULL) == 0)
		trace_event("nonce-revoked", "%s", guest->name);
	return error_fail(err, EKEYREJECTED,
			  "%s (%s): migrated outside Ferry from %s, where it may have run "
			  "since; " OWNER_REFUSED_HINT,
			  guest->name, guest->state_name, owner->node);
}

static int discard_and_boot(const struct owner_store *store, struct owner_guest *guest,
			    uint64_t disk_epoch, struct ferry_error *err)
{
	int r;

	r = guest->ops->destroy(guest, err);
	if (r < 0)
		return r;
	trace_event("stale-discarded", "%s epoch %" PRIu64 ", disk epoch %" PRIu64, guest->name,
		    guest->meta.epoch, disk_epoch);

	r = guest->ops->recreate(guest, err);
	if (r < 0)
		return r;
	return claim(store, guest, disk_epoch, err);
}

/*
 * Apply on_stale before a boot, which would make any held or saved memory of the last epoch stale.
 * Returns -EKEYREJECTED if the guest must not boot.
 */
static int check_boot_allowed(const struct owner_guest *guest, const struct owner_policy *policy,
			      const struct owner_record *owner, struct ferry_error *err)
{
	/*
	 * A held guest may have a checkpoint all the same: it is often saved on a Secondary, which
	 * cannot write the record.
	 */
	if (!owner->saved && owner->held && policy->stale_fails)
		return error_fail(err, EKEYREJECTED,
				  "on_stale='fail': %s was held on %s, and its memory was not "
				  "found; start it on that node, or set on_stale=boot",
				  guest->name, owner->node);
	if (!owner->saved)
		return 0;
	if (policy->stale_fails)
		return error_fail(err, EKEYREJECTED,
				  "on_stale='fail': %s was saved on %s in %s (checkpoint %s) and "
				  "was not restored; start it on that node, or set on_stale=boot",
				  guest->name, owner->node, owner->checkpoint.store,
				  owner->checkpoint.id);
	log_warning("%s was saved on %s in %s (checkpoint %s) and was not restored; booting from "
		    "the disk",
		    guest->name, owner->node, owner->checkpoint.store, owner->checkpoint.id);
	return 0;
}

/* Replace a stale instance and boot, unless there is a successor or on_stale forbids it. */
static int handle_stale(const struct owner_store *store, struct owner_guest *guest,
			const struct owner_policy *policy, const struct owner_record *owner,
			struct ferry_error *err)
{
	int r;

	if (owner->has_token)
		return error_fail(err, EKEYREJECTED,
				  "%s: instance from migration %.8s is not the successor, the "
				  "handoff token names %.8s to %s; to discard this instance, run: "
				  "%s '%s' --yes",
				  guest->name, guest->meta.migration, owner->token.migration,
				  owner->token.to, guest->ops->discard_command, guest->name);
	if (policy->restored_from && policy->stale_fails)
		return error_fail(err, EKEYREJECTED,
				  "on_stale='fail': %s, restored from %s (epoch %" PRIu64 "), "
				  "is older than its disk (epoch %" PRIu64 ") and stays paused; "
				  "set on_stale=boot, or run: %s '%s' --checkpoint-store %s --yes",
				  guest->name, policy->restored_from, guest->meta.epoch,
				  owner->epoch, guest->ops->discard_command, guest->name,
				  policy->restored_from);

	r = check_boot_allowed(guest, policy, owner, err);
	if (r < 0)
		return r;
	return discard_and_boot(store, guest, owner->epoch, err);
}

/*
 * Handle an instance that has migrated in the record's epoch, but has no handoff token. Only the
 * source could have written one, so this instance can never run. Boot from the disk instead, unless
 * the original may still be on the source.
 *
 * The original is known to be gone if the source has left the cluster. A fenced source may have
 * rejoined, however. So it also counts as gone if this instance was restored, because the start has
 * then searched all nodes, and the record says that the original was neither held nor saved.
 */
static int handle_undecided(const struct owner_store *store, struct owner_guest *guest,
			    const struct owner_policy *policy, const struct owner_record *owner,
			    struct ferry_error *err)
{
	const char *source = guest->meta.source;
	bool original_gone =
		policy->restored_from && !policy->stale_fails && !owner->saved && !owner->held;
	int r;

	if (!original_gone) {
		struct cluster_membership members;

		r = cluster_get_membership(store->deadline, &members, err);
		if (r < 0)
			return r;
		original_gone = source[0] && !cluster_has_node(&members, source);
	}
	if (!original_gone)
		return error_fail(err, EKEYREJECTED,
				  "instance may be stale; to discard it: %s '%s' --yes; check for "
				  "the guest on %s first. It stays paused: migration %.8s has no "
				  "handoff token on this disk",
				  guest->ops->discard_command, guest->name, source,
				  guest->meta.migration);

	r = check_boot_allowed(guest, policy, owner, err);
	if (r < 0)
		return r;
	log_warning("%s: source %s lost the guest without writing a handoff token; booting from "
		    "the disk",
		    guest->name, source);
	return discard_and_boot(store, guest, owner->epoch, err);
}

static int apply_verdict(const struct owner_store *store, struct owner_guest *guest,
			 const struct owner_policy *policy, enum verdict verdict,
			 const struct owner_record *owner, struct ferry_error *err)
{
	int r;

	switch (verdict) {
	case VERDICT_RUN_CLAIMED:
		if (guest->running)
			return finish_claim(guest, owner->epoch, guest->meta.claim, err);
		return claim_again(store, guest, owner, err);
	case VERDICT_RUN_ORIGINAL:
	case VERDICT_RUN_SUCCESSOR:
		return claim(store, guest, owner->epoch, err);
	case VERDICT_BOOT:
		r = check_boot_allowed(guest, policy, owner, err);
		if (r < 0)
			return r;
		return claim(store, guest, owner->epoch, err);
	case VERDICT_BOOT_UNCLAIMED:
		/* The successor may be in a checkpoint, which a Secondary cannot record. */
		if (policy->stale_fails)
			return error_fail(err, EKEYREJECTED,
					  "on_stale='fail': %s was migrated to %s, and its memory "
					  "was not found; start it on that node, or set "
					  "on_stale=boot",
					  guest->name, owner->token.to);
		log_warning("%s: the handoff token (migration %.8s to %s) was never claimed, and "
			    "no node has the successor; booting from the disk",
			    guest->name, owner->token.migration, owner->token.to);
		return claim(store, guest, owner->epoch, err);
	case VERDICT_STALE:
		return handle_stale(store, guest, policy, owner, err);
	case VERDICT_UNDECIDED:
		return handle_undecided(store, guest, policy, owner, err);
	case VERDICT_OLD_DISK:
		/* No replica need be newer: check_node() also leaves an instance like this. */
		if (owner->epoch >= guest->meta.epoch)
			return error_fail(err, EKEYREJECTED,
					  "%s: its memory and its disk have diverged in epoch "
					  "%" PRIu64 ", so it stays paused; " OWNER_REFUSED_HINT,
					  guest->name, guest->meta.epoch);
		return error_fail(err, EKEYREJECTED,
				  "%s: the disk (epoch %" PRIu64 ") is older than the memory "
				  "(epoch %" PRIu64 "), so it stays paused; "
				  "connect the newer replica of '%s'",
				  guest->name, owner->epoch, guest->meta.epoch, store->resource);
	case VERDICT_FOREIGN:
		break;
	}
	return error_fail(err, EKEYREJECTED,
			  "%s: run metadata (%s) does not match the owner record of '%s' (guest "
			  "'%s', uuid %s); was it started outside Ferry, or is this another "
			  "guest's disk?",
			  guest->name, run_meta_state_name(guest->meta.state), store->resource,
			  owner->domain[0] ? owner->domain : "none",
			  owner->uuid[0] ? owner->uuid : "none");
}

/* Whether GUEST would be the successor if it had the confirmation of its migration. */
static bool lacks_confirmation(const struct owner_guest *guest, const struct owner_record *owner)
{
	return owner->has_token && owner->token.provisional && !guest->meta.confirmed &&
	       strcmp(owner->token.migration, guest->meta.migration) == 0;
}

/* Read the record, and judge GUEST by it. *RET_OWNER is zeroed if there is no record. */
static int get_verdict(const struct owner_store *store, const struct owner_guest *guest,
		       enum verdict *ret_verdict, struct owner_record *ret_owner,
		       struct ferry_error *err)
{
	struct run_meta meta = guest->meta;
	bool found = false;
	int r;

	r = store->backend->read(store, &guest->meta, &found, ret_owner, err);
	if (r < 0)
		return r;
	if (!found)
		memset(ret_owner, 0, sizeof *ret_owner);
	if (ret_owner->restoring)
		return error_fail(err, EUCLEAN, "%s " OWNER_HALF_RESTORED, guest->name);
	if (lacks_confirmation(guest, ret_owner)) {
		r = cluster_migration_is_confirmed(store->resource, meta.migration, store->deadline,
						   err);
		if (r < 0)
			return error_wrap(err, r,
					  "%s: cannot look for its migration's confirmation",
					  guest->name);
		meta.confirmed = r > 0;
	}
	*ret_verdict = verdict_of(&meta, guest->uuid, found ? ret_owner : NULL);
	return 0;
}

/* After VERDICT has been applied: tell the alert agent if GUEST has booted instead of resuming. */
static void trace_abandoned_memory(const struct owner_guest *guest,
				   const struct owner_policy *policy, enum verdict verdict,
				   const struct owner_record *owner)
{
	const char *reason = NULL;

	if (verdict == VERDICT_BOOT && (owner->saved || owner->held))
		reason = "its saved memory was not restored";
	else if (verdict == VERDICT_STALE || (verdict == VERDICT_BOOT && policy->restored_from))
		reason = "its memory was older than its disk";
	else if (verdict == VERDICT_BOOT_UNCLAIMED || verdict == VERDICT_UNDECIDED)
		reason = "its migration was not completed";
	if (reason)
		trace_event("memory-abandoned", "%s: it was booted, because %s", guest->name,
			    reason);
}

int owner_resume(const struct owner_store *store, struct owner_guest *guest,
		 const struct owner_policy *policy, enum verdict *ret_verdict,
		 struct ferry_error *err)
{
	struct owner_record owner;
	enum verdict verdict;
	int r;

	r = get_verdict(store, guest, &verdict, &owner, err);
	if (r < 0)
		return r;
	if (verdict_is_owner(verdict)) {
		r = check_node(store, guest, &owner, err);
		if (r < 0)
			return r;
	}

	if (guest->running && verdict == VERDICT_RUN_ORIGINAL) {
		if (guest->meta.state == RUN_META_RUNNING)
			return 0;
		/*
		 * The guest runs although it is marked as held. An interrupted save may have left a
		 * checkpoint of this epoch, which must become stale.
		 */
		return claim(store, guest, owner.epoch, err);
	}

	trace_event("verdict", "%s: %s", guest->name, verdict_name(verdict));
	/*
	 * This instance can write to the disk without owning it. Make the saved memory stale, or it
	 * would replace the instance as soon as that is suspended.
	 */
	if (guest->running && !owner.has_token &&
	    (verdict == VERDICT_BOOT || verdict == VERDICT_STALE)) {
		r = owner_revoke_saved(store, guest, err);
		if (r < 0)
			return r;
	}
	if (guest->running && verdict != VERDICT_RUN_CLAIMED)
		return error_fail(err, EKEYREJECTED,
				  "%s: resumed outside Ferry, and does not own its disk (%s); "
				  "suspend or destroy it",
				  guest->name, verdict_name(verdict));
	if (ret_verdict)
		*ret_verdict = verdict;
	r = apply_verdict(store, guest, policy, verdict, &owner, err);
	if (r == 0)
		trace_abandoned_memory(guest, policy, verdict, &owner);
	if (r == 0 && verdict == VERDICT_RUN_SUCCESSOR && lacks_confirmation(guest, &owner))
		call_or_warn(cluster_delete_confirmation, store->resource,
			     deadline_half(store->deadline));
	return r;
}

int owner_resume_untracked(const struct owner_guest *guest, struct ferry_error *err)
{
	if (!run_meta_is_waiting(&guest->meta))
		return 0;
	return finish_claim(guest, 0, "", err);
}

int owner_reclaim(const struct owner_store *store, const struct owner_guest *guest,
		  struct ferry_error *err)
{
	struct owner_record owner;
	enum verdict verdict;
	int r;

	r = get_verdict(store, guest, &verdict, &owner, err);
	if (r < 0)
		return r;
	if (!verdict_is_owner(verdict))
		return error_fail(err, EKEYREJECTED,
				  "%s: the owner record of '%s' does not name the local instance "
				  "(%s)",
				  guest->name, store->resource, verdict_name(verdict));

	r = check_node(store, guest, &owner, err);
	if (r < 0)
		return r;
	if (verdict == VERDICT_RUN_CLAIMED)
		return claim_again(store, guest, &owner, err);
	return claim(store, guest, owner.epoch, err);
}

int owner_register(const struct owner_store *store, const struct owner_guest *guest,
		   struct ferry_error *err)
{
	struct owner_record owner;
	enum verdict verdict;
	char nonce[NONCE_SIZE];
	uint64_t epoch;
	int r;

	if (!(guest->running || guest->user_paused) || run_meta_is_waiting(&guest->meta))
		return 0;

	r = get_verdict(store, guest, &verdict, &owner, err);
	if (r < 0)
		return r;
	if (verdict == VERDICT_RUN_ORIGINAL)
		return 0;
	/* The guest was started with one record, but is now configured with another guest's. */
	if (guest->meta.state != RUN_META_NONE && owner.uuid[0] &&
	    strcmp(owner.uuid, guest->uuid) != 0)
		return error_fail(err, EEXIST, "it belongs to guest '%s'; correct checkpoint_store",
				  owner.domain);
	/* A paused instance may be left by a failed migration, so it never replaces an owner. */
	if (!guest->running && !guest->rebooted && (owner.epoch > 0 || guest->meta.epoch > 0))
		return 0;
	if (verdict == VERDICT_RUN_CLAIMED)
		return claim_again(store, guest, &owner, err);

	r = nonce_generate(nonce, err);
	if (r < 0)
		return r;
	/*
	 * The guest's epoch may come from another record. Go beyond it, so that the checkpoints
	 * from that time count as older.
	 */
	epoch = MAX(next_epoch(store, owner.epoch), guest->meta.epoch + 1);
	r = advance_epoch(store, guest, epoch, nonce, err);
	if (r < 0)
		return r;
	return finish_claim(guest, epoch, nonce, err);
}

/* Begin the epoch after LAST with a nonce that no instance has, which makes all of them stale. */
static int begin_unowned_epoch(const struct owner_store *store, const struct owner_guest *guest,
			       uint64_t last, struct ferry_error *err)
{
	char nonce[NONCE_SIZE];
	int r = nonce_generate(nonce, err);

	if (r < 0)
		return r;
	return advance_epoch(store, guest, last + 1, nonce, err);
}

int owner_invalidate(const struct owner_store *store, const struct owner_guest *guest,
		     struct ferry_error *err)
{
	struct owner_record owner;
	bool found = false;
	int r;

	r = store->backend->read(store, &guest->meta, &found, &owner, err);
	if (r == 0 && found && owner.restoring)
		return error_fail(err, EUCLEAN, "%s " OWNER_HALF_RESTORED, guest->name);
	if (r < 0 || !found || owner.epoch == 0)
		return r;
	return begin_unowned_epoch(store, guest, owner.epoch, err);
}

int owner_revoke_saved(const struct owner_store *store, const struct owner_guest *guest,
		       struct ferry_error *err)
{
	struct owner_record owner;
	enum verdict verdict;
	int r = get_verdict(store, guest, &verdict, &owner, err);

	if (r < 0)
		return r;
	if (!owner.saved && !owner.held &&
	    !(guest->meta.state == RUN_META_HELD && verdict_is_owner(verdict)))
		return 0;
	log_warning("%s: its data may have changed, so its saved memory is stale", guest->name);
	return begin_unowned_epoch(store, guest, owner.epoch, err);
}

int owner_settle_claim(const struct owner_store *store, struct run_meta *meta,
		       struct ferry_error *err)
{
	struct owner_record owner;
	bool found = false;
	int r;

	if (!meta->claim[0])
		return 0;
	r = store->backend->read(store, meta, &found, &owner, err);
	if (r < 0 || !found || owner_has_final_token(&owner) ||
	    strcmp(owner.nonce, meta->claim) != 0)
		return r;
	/*
	 * Update the sidecar file before dropping the claim, without which an outdated file would
	 * look like a rollback of the disk.
	 */
	if (store->backend->complete_write)
		r = store->backend->complete_write(store, &owner, err);
	if (r == 0)
		*meta = run_meta_held(owner.epoch, owner.nonce);
	return r;
}

/* Returns the run metadata that GUEST is to have while it is held. */
static struct run_meta held_meta(const struct owner_store *store, const struct owner_guest *guest)
{
	struct run_meta meta = guest->meta;

	/* After an error the guest keeps its claim, and so its proof of ownership. */
	if (store)
		call_or_warn(owner_settle_claim, store, &meta);
	if (meta.state == RUN_META_RUNNING) {
		meta.state = RUN_META_HELD;
		meta.user_paused = false; /* the user has resumed it since */
	}
	return meta;
}

int owner_hold(const struct owner_store *store, const struct owner_guest *guest,
	       struct ferry_error *err)
{
	const struct run_meta meta = held_meta(store, guest);
	int r;

	if (meta.state != guest->meta.state || strcmp(meta.nonce, guest->meta.nonce) != 0) {
		r = guest->ops->set_meta(guest, &meta, err);
		if (r < 0)
			return r;
	}
	if (guest->running) {
		r = guest->ops->suspend(guest, err);
		if (r < 0)
			return r;
	}
	trace_event("held", "%s", guest->name);
	return 0;
}

int owner_seal(const struct owner_store *store, const struct owner_guest *guest,
	       struct ferry_error *err)
{
	struct run_meta meta = guest->meta;
	struct owner_record owner;
	enum verdict verdict;
	int r = get_verdict(store, guest, &verdict, &owner, err);

	if (r < 0 || verdict != VERDICT_RUN_ORIGINAL || owner_has_final_token(&owner))
		return r;
	r = record_claim(guest, &meta, err);
	if (r < 0)
		return r;

	memcpy(owner.nonce, meta.claim, sizeof owner.nonce);
	g_strlcpy(owner.node, store->node, sizeof owner.node);
	owner.held = true;
	owner.saved = owner.has_token = false;
	r = store->backend->write(store, &owner, err);
	if (r < 0)
		return r;
	trace_event("sealed", "%s", guest->name);

	memcpy(meta.nonce, meta.claim, sizeof meta.nonce);
	meta.claim[0] = '\0';
	return guest->ops->set_meta(guest, &meta, err);
}

int owner_add_checkpoint(const struct owner_store *store, const struct run_meta *meta,
			 const char *id, const char *store_name, struct ferry_error *err)
{
	struct owner_record owner;
	bool found = false;
	int r;

	if (!meta->nonce[0])
		return 0;
	r = store->backend->read(store, meta, &found, &owner, err);
	if (r < 0 || !found)
		return r;
	if (owner_has_final_token(&owner) || owner.epoch != meta->epoch ||
	    strcmp(owner.nonce, meta->nonce) != 0)
		return 0;

	owner.has_token = false; /* the original is here, so that migration has failed */
	owner.saved = true;
	g_strlcpy(owner.checkpoint.id, id, sizeof owner.checkpoint.id);
	g_strlcpy(owner.checkpoint.store, store_name, sizeof owner.checkpoint.store);
	g_strlcpy(owner.node, store->node, sizeof owner.node);
	r = store->backend->write(store, &owner, err);
	if (r < 0)
		return r;
	trace_event("checkpoint-recorded", "%s", id);
	return 0;
}
