/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selecting and restoring a checkpoint when a guest is started. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/catalog/command.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/virt/hypervisor.h"

/*
 * By how much an image may seem newer than the sidecar file. Another file system may have another
 * clock, and the device model of a guest that cannot be held writes until it exits.
 */
#define NARROW_SLACK_S 1
#define WIDE_SLACK_S 300

/* The best local checkpoint so far. */
struct candidate {
	bool found;
	struct manifest manifest;
	char dir[STORE_NAME_SIZE];
};

static void candidate_clear(struct candidate *candidate)
{
	manifest_clear(&candidate->manifest);
}

/*
 * Update BEST from the directory NAME. Unless on_stale=fail, this skips an unusable checkpoint, and
 * a dead directory in which the owner record expects none.
 */
static int scan_directory(const struct vm_ctx *vm, const struct store_name *name, const char *uuid,
			  struct candidate *best, struct ferry_error *err)
{
	const struct store_filter authentic = { keyring_accepts, &vm->opts->deadline };
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct manifest manifest = { 0 };
	const struct store store = { STORE_DIRECTORY, name->dir };
	int r;

	if (!vm->opts->stale_fails && store_is_dead(&store, vm->domain, vm->opts->deadline)) {
		/* vm_checkpoint_exists() asks before the guest has a record. */
		if (!vm->guest.resource)
			return -EIO;
		if (!vm_checkpoint_is_expected(vm, name->dir))
			return 0;
	}
	r = store_find_for(&store, vm->domain, uuid, &authentic, &manifest, &cause);
	if (r == -ENOENT)
		return 0;
	if (checkpoint_is_unusable(r) && !vm->opts->stale_fails) {
		log_warning("%s: %s", vm->domain, cause.text);
		return 0;
	}
	if (r < 0)
		return error_copy(err, &cause);
	if (best->found && !manifest_preferred(&manifest, &best->manifest, uuid)) {
		manifest_clear(&manifest);
		return 0;
	}

	candidate_clear(best);
	best->found = true;
	best->manifest = manifest;
	g_strlcpy(best->dir, name->dir, sizeof best->dir);
	return 0;
}

/* Update BEST from the local checkpoint directories. */
static int scan_directories(const struct vm_ctx *vm, const char *uuid, struct candidate *best,
			    struct ferry_error *err)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(vm->opts, dirs, err);

	if (n < 0)
		return n;
	for (int i = 0; i < n; i++) {
		int r = scan_directory(vm, &dirs[i], uuid, best, err);

		if (r < 0)
			return r;
	}
	return 0;
}

bool vm_checkpoint_exists(const struct vm_ctx *vm)
{
	ferry_cleanup(candidate_clear) struct candidate best = { 0 };

	return scan_directories(vm, NULL, &best, NULL) < 0 || best.found;
}

bool vm_checkpoint_may_be_current(const struct manifest *manifest, const struct owner_record *owner)
{
	/* After an interrupted start, the record's nonce is the claim in the manifest. */
	return strcmp(manifest->uuid, owner->uuid) == 0 &&
	       (manifest->epoch >= owner->epoch || strcmp(manifest->claim, owner->nonce) == 0);
}

int vm_checkpoint_find_current(const struct vm_ctx *vm, const struct owner_record *owner)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	const int n = vm_checkpoint_dirs(vm->opts, dirs, NULL);
	bool unknown = n < 0;

	for (int i = 0; i < n; i++) {
		ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
		const struct store store = { STORE_DIRECTORY, dirs[i].dir };
		int r = -EIO;

		if (!store_is_dead(&store, vm->domain, vm->opts->deadline))
			r = store_find_for(&store, vm->domain, owner->uuid, NULL, &manifest, NULL);
		if (r == 0 && vm_checkpoint_may_be_current(&manifest, owner))
			return 1;
		unknown |= r < 0 && r != -ENOENT;
	}
	return unknown ? -EIO : 0;
}

/* Filter the error R of reading the owner record, so that it is not blamed on the checkpoint. */
static int record_error(int r)
{
	return checkpoint_is_unusable(r) ? -EIO : r;
}

struct image_check {
	const struct domxml *def;
	const char *sidecar;
};

/* stat() alone could answer from NFS's attribute cache, but open() can be denied to root. */
static bool stat_afresh(const char *path, struct stat *ret)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	return (fd >= 0 ? fstat(fd, ret) : stat(path, ret)) == 0;
}

static int check_images_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct image_check *check = arg;
	struct stat sidecar, image;

	if (!stat_afresh(check->sidecar, &sidecar))
		return error_fail(err, EIO, "%s: %s", check->sidecar, strerror(errno));
	domxml_for_each_disk (disk, check->def) {
		bool exact;

		if (strcmp(disk->type, "file") != 0 || disk->readonly ||
		    !stat_afresh(disk->source, &image))
			continue;
		exact = image.st_dev == sidecar.st_dev && hypervisor_has(HYPERVISOR_HOLD);
		if (image.st_mtime > sidecar.st_mtime + (exact ? NARROW_SLACK_S : WIDE_SLACK_S))
			return error_fail(err, EKEYREJECTED,
					  "%s has been modified since the save; see \"A modified "
					  "image\" in doc/howto/checkpoints.md",
					  disk->source);
	}
	return 0;
}

/*
 * Returns -EKEYREJECTED if an image file is newer than the sidecar file in which OWNER has recorded
 * a checkpoint. A time is no proof of a change, so that does not make the checkpoint stale.
 */
static int check_images(const struct vm_ctx *vm, const struct store *store,
			const struct manifest *manifest, const struct owner_record *owner,
			struct ferry_error *err)
{
	struct image_check check = { .sidecar = vm->shared.file };
	ferry_autofree struct domxml *saved = NULL;
	int r;

	if (!owner->saved || !owner->has_sidecar || !check.sidecar[0])
		return 0;
	r = checkpoint_read_domain(store, manifest, vm->opts->deadline, &saved, err);
	if (r < 0)
		return r;
	check.def = saved;
	r = bounded("examining the images", check_images_in_child, &check, NULL, 0,
		    vm->opts->deadline, err);
	if (r == 0 && vm->on_images_checked)
		vm->on_images_checked(vm->on_images_checked_arg);
	return record_error(r);
}

/*
 * On shared storage: -ESTALE if the owner record rules the checkpoint out. This is only an early
 * check; the claim, when the guest is resumed, ensures that a single node uses it. STORE is NULL
 * for a checkpoint that has not been fetched yet.
 */
static int check_shared_owner(const struct vm_ctx *vm, const struct store *store,
			      const struct manifest *manifest, const char *uuid, bool epoch_only,
			      struct ferry_error *err)
{
	const struct run_meta meta = manifest_run_meta(manifest);
	struct owner_record owner;
	bool found = false;
	char reason[160];
	int r = owner_shared_check_current(vm->guest.shared, vm->opts->deadline, err);

	if (r < 0)
		return record_error(r);
	r = owner_shared_read(vm->guest.shared, &meta, vm->opts->deadline, &found, &owner, reason,
			      sizeof reason, err);
	if (r < 0)
		return record_error(r);
	if (epoch_only && (!found || owner.epoch <= manifest->epoch))
		return 0;

	if (found && verdict_is_owner(verdict_of(&meta, uuid, &owner)))
		return store ? check_images(vm, store, manifest, &owner, err) : 0;
	if (reason[0])
		return error_fail(err, ESTALE, "%s", reason);
	return error_fail(err, ESTALE,
			  "older than the disk: it has epoch %llu, and epoch %llu began on %s",
			  (unsigned long long)manifest->epoch, (unsigned long long)owner.epoch,
			  owner.node);
}

/*
 * Check MANIFEST against the owner record on the checkpoint volume; -ESTALE if it is stale. Without
 * a gate the node is Primary already, so this can precede the restore. It must, because a restore
 * overwrites the TPM state, of which there is no replica.
 */
static int check_volume_owner(const struct vm_ctx *vm, const struct manifest *manifest,
			      struct ferry_error *err)
{
	const struct run_meta meta = manifest_run_meta(manifest);
	struct owner_record owner;
	enum verdict verdict;
	bool found = false;
	int r = guest_read_owner(&vm->guest, &meta, &found, &owner, err);

	if (r < 0)
		return record_error(r);
	if (!found || owner.epoch == 0)
		return error_fail(err, ESTALE,
				  "checkpoint_store='%s' has no owner record that vouches for it",
				  vm->opts->store);
	verdict = verdict_of(&meta, manifest->uuid, &owner);
	if (verdict_is_owner(verdict))
		return 0;
	if (verdict == VERDICT_FOREIGN && strcmp(owner.uuid, manifest->uuid) != 0)
		return error_fail(err, EKEYREJECTED,
				  "checkpoint_store='%s' belongs to guest '%s', with UUID %s",
				  vm->opts->store, owner.domain, owner.uuid);
	if (verdict == VERDICT_OLD_DISK)
		return error_fail(err, EKEYREJECTED,
				  "the disk (epoch %llu) is older, or has diverged; connect the "
				  "newer replica, or run: ferry-vm discard --domain '%s' --yes",
				  (unsigned long long)owner.epoch, vm->domain);
	return error_fail(err, ESTALE, "it is older than its disk (epoch %llu, not %llu)",
			  (unsigned long long)manifest->epoch, (unsigned long long)owner.epoch);
}

/* Fetch REMOTE if it is newer than BEST and not known to be stale, and update BEST. */
static int fetch_if_newer(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			  struct candidate *best, struct resume_policy *policy,
			  struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	bool fetched = false;
	int r;

	if (!remote->found)
		return 0;
	if (best->found && !manifest_preferred(&remote->manifest, &best->manifest, remote->uuid))
		return 0;

	if (vm->guest.shared)
		r = check_shared_owner(vm, NULL, &remote->manifest, remote->uuid,
				       remote->catalog_only, &cause);
	else
		r = remote_checkpoint_check(vm, remote, &cause);
	if (r == -ESTALE) {
		log_info("%s: not fetching the checkpoint on %s: %s", vm->domain, remote->node,
			 cause.text);
		return 0;
	}
	if (r < 0 && vm->guest.shared)
		return error_copy(err, &cause);

	error_clear(&cause);
	r = remote_checkpoint_fetch(vm, remote, &fetched, policy, &cause);
	if (r == 0 && !fetched)
		return 0;
	if (r == 0)
		return scan_directories(vm, remote->uuid, best, err);
	if (!remote_checkpoint_is_unusable(r) || vm->opts->stale_fails)
		return error_set(err, cause.code, cause.err,
				 "%s: cannot fetch checkpoint from %s:%s: %s; %s", vm->domain,
				 remote->node, remote->dir, cause.text,
				 remote->catalog_only ? REPLICA_HINT : "start the guest there");
	log_warning("%s: checkpoint in %s:%s cannot be used on this node: %s", vm->domain,
		    remote->node, remote->dir, cause.text);
	return 0;
}

/*
 * Restore BEST, paused, or return -ESTALE if the owner record rules it out. A stale checkpoint must
 * not even be restored paused, because it would bring back an old domain XML.
 */
static int restore_unless_stale(struct vm_ctx *vm, const struct candidate *best, const char *uuid,
				struct ferry_error *err)
{
	const struct store store = { STORE_DIRECTORY, best->dir };
	int r;

	/* Another guest's checkpoint must not be reported as stale, or it would be deleted. */
	if (uuid[0] && strcmp(best->manifest.uuid, uuid) != 0)
		return error_fail(err, EINVAL,
				  "it belongs to another guest of that name, with UUID %s",
				  best->manifest.uuid);
	if (vm->guest.shared)
		r = check_shared_owner(vm, &store, &best->manifest, uuid, false, err);
	else if (vm->guest.owner_in_store)
		r = check_volume_owner(vm, &best->manifest, err);
	else
		r = vm_checkpoint_check_epoch(vm, &best->manifest, err);
	if (r == -ESTALE)
		trace_event("checkpoint-refused", "%s %s", vm->domain, best->manifest.id);
	if (r < 0)
		return r;
	return checkpoint_restore(vm->conn, &store, &best->manifest, vm->domain, uuid,
				  vm->opts->deadline, err);
}

/*
 * BEST is damaged, as ERR says: try a replica, which fetch_if_newer() had no reason to fetch.
 * If there is none, returns -EBADMSG and leaves ERR unchanged.
 */
static int restore_replica(struct vm_ctx *vm, struct candidate *best, const char *uuid,
			   struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT, fetch_err = FERRY_ERROR_INIT;
	int r;

	log_warning("%s: %s; trying a replica", vm->domain, err->text);
	r = remote_checkpoint_fetch_id(vm, best->manifest.id, &fetch_err);
	if (r == -ENOENT)
		return -EBADMSG;
	if (r < 0) {
		error_clear(err);
		return error_fail(err, EAGAIN,
				  "it is damaged, and no replica was fetched: %s; " REPLICA_HINT,
				  fetch_err.text);
	}
	best->found = false;
	r = scan_directories(vm, uuid, best, &cause);
	if (r == 0 && !best->found)
		return -EBADMSG;
	if (r == 0)
		r = restore_unless_stale(vm, best, uuid, &cause);
	error_clear(err);
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	return 0;
}

/*
 * Check the hot-plugged disks of a guest that another node has saved. It is not too late for that:
 * the restored domain is paused, and has not written to them.
 */
static int check_saved_elsewhere(const struct vm_ctx *vm, const struct manifest *manifest,
				 struct ferry_error *err)
{
	virt_autodom struct virt_dom *dom = NULL;
	int r;

	if (!vm->guest.shared || strcmp(manifest->node, vm->opts->node) == 0)
		return 0;
	r = virt_lookup(vm->conn, vm->domain, &dom, err);
	if (r < 0 || !dom)
		return r;
	return vm_config_check_hot_plugged(vm, dom, NULL, err);
}

static int restore_best(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			bool *ret_restored, struct resume_policy *policy, struct ferry_error *err)
{
	ferry_cleanup(candidate_clear) struct candidate best = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct store_name configured;
	int r;

	*ret_restored = false;
	*policy = (struct resume_policy){ .stale_fails = vm->opts->stale_fails };
	r = vm_checkpoint_name(vm->opts, &configured, err);
	if (r < 0)
		return r;
	if (configured.is_volume)
		g_strlcpy(policy->store, vm->opts->store, sizeof policy->store);

	r = scan_directories(vm, remote->uuid, &best, err);
	if (r < 0)
		return r;
	r = fetch_if_newer(vm, remote, &best, policy, err);
	if (r < 0 || !best.found)
		return r;

	r = restore_unless_stale(vm, &best, remote->uuid, &cause);
	if (r == -EBADMSG && vm->opts->checkpoint_peers)
		r = restore_replica(vm, &best, remote->uuid, &cause);
	if (r == 0 || (r == -ESTALE && !configured.is_volume)) {
		/* Name the checkpoint in POLICY, so that it is deleted once the guest runs. */
		g_strlcpy(policy->store, best.dir, sizeof policy->store);
		memcpy(policy->id, best.manifest.id, sizeof policy->id);
	}
	if (r == 0) {
		*ret_restored = true;
		return check_saved_elsewhere(vm, &best.manifest, err);
	}

	policy->from[0] = '\0';
	/* If a directory has a stale checkpoint, the volume may still have the current one. */
	if ((checkpoint_is_unusable(r) && !vm->opts->stale_fails) ||
	    (r == -ESTALE && configured.is_volume)) {
		log_warning("%s: checkpoint %s in %s cannot be used: %s", vm->domain,
			    best.manifest.id, best.dir, cause.text);
		return 0;
	}
	error_set(err, cause.code, cause.err, "%s: checkpoint %s in %s cannot be used: %s",
		  vm->domain, best.manifest.id, best.dir, cause.text);
	return r;
}

/*
 * Return -EAGAIN if the owner record expects a checkpoint, and a peer could not be searched. A boot
 * would make that checkpoint stale.
 */
static int check_peers_searched(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
				struct ferry_error *err)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	const int n = vm_checkpoint_dirs(vm->opts, dirs, NULL);

	for (int i = 0; i < n; i++) {
		if (remote->silent_node[0] && vm_checkpoint_is_expected(vm, dirs[i].dir))
			return error_fail(err, EAGAIN,
					  "%s: cannot locate its checkpoint: no answer from "
					  "ferryd on %s; " REPLICA_HINT,
					  vm->domain, remote->silent_node);
		if ((remote->unsearched & 1U << i) && vm_checkpoint_is_expected(vm, dirs[i].dir))
			return error_fail(err, EAGAIN,
					  "%s: cannot search %s:%s for its checkpoint; start it "
					  "there, repair the directory, or stop the cluster on "
					  "that node",
					  vm->domain, remote->unsearched_node, dirs[i].dir);
	}
	return 0;
}

int vm_checkpoint_start(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			bool *ret_restored, struct resume_policy *policy, struct ferry_error *err)
{
	int r = restore_best(vm, remote, ret_restored, policy, err);

	if (r < 0 || *ret_restored)
		return r;
	return check_peers_searched(vm, remote, err);
}
