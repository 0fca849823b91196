/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a guest on shared storage has an owner record, and where. */
#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/drbd/drbd.h"
#include "lib/owner/by_disk.h"
#include "lib/owner/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/vm.h"

static void add_disk(GString *disks, const struct domxml_disk *disk)
{
	g_autofree char *drbd = NULL;
	struct stat st;

	if (strcmp(disk->type, "block") == 0 &&
	    !g_str_has_prefix(disk->source, OWNER_DRBD_BY_RES) && stat(disk->source, &st) == 0 &&
	    major(st.st_rdev) == DRBD_BLOCK_MAJOR)
		drbd = g_strdup_printf("/dev/drbd%u", minor(st.st_rdev));
	owner_add_disk(disks, disk->pool, disk->server, drbd ? drbd : disk->source);
}

char *vm_hash_disks(const struct domxml *def)
{
	GString *disks = g_string_new(NULL);

	domxml_for_each_disk (disk, def)
		if (disk->source[0] && !disk->readonly && !disk->shareable && !disk->transient)
			add_disk(disks, disk);
	return g_string_free(disks, FALSE);
}

/*
 * Fill in SHARED's disks, and its file, which is beside the first writable disk if that is a file
 * too.
 */
static void set_disks(const struct domxml *def, struct owner_shared *shared)
{
	g_autofree char *disks = vm_hash_disks(def);
	unsigned int i = 0;

	owner_fit_disks(disks, shared->disks);
	shared->file[0] = '\0';
	while (i < def->ndisks && (def->disks[i].readonly || def->disks[i].source[0] == '\0'))
		i++;
	if (i < def->ndisks && strcmp(def->disks[i].type, "file") == 0 &&
	    def->disks[i].source[0] == '/')
		snprintf(shared->file, sizeof shared->file, "%s" OWNER_FILE_SUFFIX,
			 def->disks[i].source);
}

/*
 * Fill RET_SHARED with the UUID and disks by which the owner record is found. The UUID comes from
 * the config file, because libvirt generates one if the file has none. But a guest that has claimed
 * an epoch did so with its live UUID. The disks come from the live domain, if any.
 */
static int locate_record(const struct vm_ctx *vm, struct owner_shared *ret_shared,
			 struct ferry_error *err)
{
	const bool use_live_uuid = !vm->def || vm->info.meta.nonce[0] != '\0';
	ferry_autofree struct domxml *live = NULL;
	int r;

	memset(ret_shared, 0, sizeof *ret_shared);
	if (!use_live_uuid) {
		memcpy(ret_shared->uuid, vm->def->uuid, sizeof ret_shared->uuid);
		set_disks(vm->def, ret_shared);
		if (vm->info.state == VIRT_OFF)
			return 0;
	}

	r = virt_get_live_def(vm->dom, &live, err);
	if (r < 0)
		return r;
	if (use_live_uuid)
		memcpy(ret_shared->uuid, live->uuid, sizeof ret_shared->uuid);
	set_disks(live, ret_shared);
	return 0;
}

int vm_read_shared_owner(const struct vm_ctx *vm, bool *ret_found, struct owner_record *ret_owner,
			 struct ferry_error *err)
{
	struct owner_shared shared;
	int r;

	*ret_found = false;
	if (!vm->dom && !vm->def)
		return 0;
	r = locate_record(vm, &shared, err);
	if (r < 0 || !shared.uuid[0])
		return r;
	return owner_cib_read(shared.uuid, vm->opts->deadline, ret_found, ret_owner, err);
}

void vm_delete_shared_owner(const struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct owner_record owner;
	bool found = false;
	int r = vm_read_shared_owner(vm, &found, &owner, &err);

	if (r == 0 && found) {
		r = owner_cib_remove(&owner, vm->opts->deadline, &err);
		if (r == 0)
			trace_event("shared-owner-removed", "%s", vm->domain);
	}
	if (r < 0)
		log_warning("%s: an obsolete owner record may remain in the CIB: %s", vm->domain,
			    err.text);
}

void vm_ctx_set_shared_owner(struct vm_ctx *vm, const struct domxml *def)
{
	memset(&vm->shared, 0, sizeof vm->shared);
	memcpy(vm->shared.uuid, vm->uuid, sizeof vm->shared.uuid);
	if (def)
		set_disks(def, &vm->shared);
	vm->guest.resource = vm->domain; /* for messages */
	vm->guest.shared = &vm->shared;
}

int vm_ctx_load_shared_owner(struct vm_ctx *vm, struct ferry_error *err)
{
	const bool checkpointing = vm->opts->stop_mode == VM_STOP_CHECKPOINT;
	const char *store = vm->opts->store;
	/* A guest that has claimed an epoch has a record, whatever the CIB says. */
	bool exists = vm->info.meta.nonce[0] != '\0';
	int r;

	if (vm->guest.resource)
		return 0;
	if (!vm->dom && !vm->def)
		return 0; /* a start reports this */
	r = locate_record(vm, &vm->shared, err);
	if (r < 0)
		return r;

	if (store && store_name_valid(store) && strcmp(store, STORE_DEFAULT) != 0)
		g_strlcpy(vm->shared.store, store, sizeof vm->shared.store);

	/* Without a fixed UUID each start creates a new guest, which cannot have a record. */
	if (!vm->shared.uuid[0] && checkpointing)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s: stop_mode='checkpoint' needs a fixed <uuid> to identify "
				 "checkpoints; add one to the domain XML",
				 vm->domain);
	if (!vm->shared.uuid[0])
		return 0;

	/* An existing record must track every epoch, or it would validate a stale checkpoint. */
	if (!checkpointing && !vm_checkpoint_exists(vm) && !exists) {
		r = owner_shared_exists(&vm->shared, vm->guest.deadline, err);
		if (r <= 0)
			return r;
	}
	vm->guest.resource = vm->domain; /* for messages */
	vm->guest.shared = &vm->shared;
	return 0;
}
