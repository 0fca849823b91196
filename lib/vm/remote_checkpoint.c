/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/remote_checkpoint.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/catalog/command.h"
#include "lib/checkpoint/keyring.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/virt/store.h"
#include "lib/vm/checkpoint.h"

static int look_in(struct virt_conn *conn, const char *dir, const char *domain, const char *uuid,
		   struct ferry_deadline deadline, struct manifest *ret_m, struct ferry_error *err)
{
	const struct store_filter authentic = { keyring_accepts, &deadline };
	struct virt_store *s;
	int r = virt_store_open(conn, dir, &s, err);

	if (r < 0)
		return r;
	r = virt_store_find_for(s, domain, uuid, &authentic, ret_m, err);
	virt_store_close(s);
	return r;
}

void remote_checkpoint_scan(struct virt_conn *conn, const struct vm_opts *opts, const char *node,
			    const char *domain, struct remote_checkpoint *remote)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(opts, dirs, NULL);

	for (int i = 0; i < n; i++) {
		struct ferry_error why = FERRY_ERROR_INIT;
		struct manifest manifest = { .chunks = NULL };
		int r = look_in(conn, dirs[i].dir, domain, remote->uuid, opts->deadline, &manifest,
				&why);

		if (r < 0 && r != -ENOENT)
			log_warning("whether memory of %s was saved on %s is not known: %s", domain,
				    node, why.text);
		if (r == 0 &&
		    (!remote->there || manifest_preferred(&manifest, &remote->m, remote->uuid))) {
			remote->there = true;
			remote->m = manifest;
			remote->m.chunks = NULL;
			snprintf(remote->node, sizeof remote->node, "%s", node);
			snprintf(remote->dir, sizeof remote->dir, "%s", dirs[i].dir);
		}
		manifest_clear(&manifest);
	}
}

void remote_checkpoint_locate(const struct vm_ctx *vm, struct remote_checkpoint *remote)
{
	struct catalog_location *all = calloc(LOCATIONS_MAX, sizeof *all);
	struct ferry_error why = FERRY_ERROR_INIT;
	size_t n = 0;

	if (!all ||
	    ferryd_run_locate(vm->domain, deadline_min(vm->opts->deadline, LOCATE_TIMEOUT_MS), all,
			      LOCATIONS_MAX, &n, &why) < 0)
		log_info("%s: which nodes have copies of its memory is not known: %s", vm->domain,
			 all ? why.text : "out of memory");
	for (size_t i = 0; i < n; i++) {
		const struct catalog_entry *h = &all[i].entry;
		struct manifest manifest = { .epoch = h->epoch, .made_ms = h->made_ms };

		if (strcmp(all[i].node, vm->opts->node) == 0)
			continue;
		if (h->uuid[0] &&
		    strcmp(h->uuid, remote->uuid) != 0) /* another guest of this name */
			continue;
		memcpy(manifest.uuid, remote->uuid, sizeof manifest.uuid);
		if (remote->there && strcmp(remote->node, all[i].node) == 0 &&
		    strcmp(remote->m.id, h->id) == 0)
			remote->by_ferryd = true;
		/* Prefer what libvirt has found on that node: its signature was checked, which a
		 * ferryd cannot do. */
		if (remote->there && ((!remote->told && strcmp(remote->node, all[i].node) == 0) ||
				      !manifest_preferred(&manifest, &remote->m, remote->uuid)))
			continue;
		remote->there = remote->told = remote->by_ferryd = true;
		remote->m = manifest;
		snprintf(remote->node, sizeof remote->node, "%s", all[i].node);
		snprintf(remote->dir, sizeof remote->dir, "%s", h->store);
		memcpy(remote->m.domain, h->domain, sizeof remote->m.domain);
		memcpy(remote->m.id, h->id, sizeof remote->m.id);
	}
	free(all);
}

/* ---- is it worth fetching? ---- */

static int peek(const struct vm_ctx *vm, enum owner_state *ret_state,
		struct owner_record *ret_owner, struct ferry_error *err)
{
	char disk[STORE_NAME_SIZE];
	unsigned int block;
	uint64_t bytes;
	int volume = 0, r = drbd_device_limits(vm->guest.owner_minor, &bytes, &block, err);

	for (unsigned int i = 0; i < vm->conf.nvolumes; i++)
		if (vm->conf.minors[i] == vm->guest.owner_minor)
			volume = vm->conf.volumes[i];
	if (r == 0)
		r = drbd_backing_disk(vm->conf.resource, volume, vm->opts->deadline, disk,
				      sizeof disk, err);
	return r < 0 ? r
		     : owner_disk_peek(disk, bytes, vm->opts->deadline, ret_state, ret_owner, err);
}

/* The mark that the guest would have once restored. If it had arrived by a move before it was
 * saved, the manifest does not name that move: assume the certified one. */
static struct run_meta mark_in(const struct manifest *manifest, const struct owner_record *owner)
{
	struct run_meta k = vm_checkpoint_run_meta(manifest);

	if (!manifest->nonce[0]) {
		memcpy(k.migration, owner->has_token ? owner->token.migration : manifest->id,
		       sizeof k.migration);
		memcpy(k.source, manifest->node, sizeof k.source);
	}
	return k;
}

int vm_checkpoint_check_epoch(const struct vm_ctx *vm, const struct manifest *manifest,
			      struct ferry_error *err)
{
	enum owner_state state;
	struct owner_record owner;
	struct run_meta k;

	if (peek(vm, &state, &owner, NULL) < 0 || state != OWNER_VALID)
		return 0;
	k = mark_in(manifest, &owner);
	if (verdict_of(&k, manifest->uuid, &owner) != VERDICT_STALE)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "it is older than its disk (epoch %llu, not %llu); see ferry-vm discard",
			 (unsigned long long)manifest->epoch, (unsigned long long)owner.epoch);
}

int remote_checkpoint_check(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    struct ferry_error *err)
{
	enum owner_state state;
	struct owner_record owner;
	struct run_meta k;
	int r = peek(vm, &state, &owner, err);

	if (r < 0 || state != OWNER_VALID)
		return r;
	k = mark_in(&remote->m, &owner);
	/* If only the ferryds know of it, judge by the epoch alone; the rest is checked once it is
	 * here. */
	switch (!remote->told			? verdict_of(&k, remote->uuid, &owner)
		: owner.epoch > remote->m.epoch ? VERDICT_STALE
						: VERDICT_RUN_ORIGINAL) {
	case VERDICT_STALE:
		return error_set(err, OCF_ERR_GENERIC, ESTALE,
				 "it is of run %llu, and the disk of run %llu",
				 (unsigned long long)remote->m.epoch,
				 (unsigned long long)owner.epoch);
	case VERDICT_UNDECIDED:
		return error_set(err, OCF_ERR_GENERIC, ESTALE,
				 "it arrived there in a move without a hand-over certificate, so "
				 "it may be older than the disk");
	default:
		return 0;
	}
}
