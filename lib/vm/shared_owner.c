/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the stamp of a guest on shared storage is, and whether it has one. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/owner/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/checkpoint.h"
#include "lib/vm/vm.h"

/* The stamp's file is beside the first disk that the guest writes to. */
static void find_file(const struct domxml *d, struct owner_shared *p)
{
	unsigned int i = 0;

	p->file[0] = '\0';
	while (i < d->ndisks && (d->disks[i].readonly || d->disks[i].source[0] == '\0'))
		i++;
	if (i < d->ndisks && strcmp(d->disks[i].type, "file") == 0 && d->disks[i].source[0] == '/')
		snprintf(p->file, sizeof p->file, "%s" OWNER_FILE_SUFFIX, d->disks[i].source);
}

/* Take the uuid from the configuration, because libvirt invents one if that has none; take the disk
 * from the running guest. A guest whose mark names a run had a uuid when that run was claimed, so
 * its live one is right. */
static int find_place(const struct vm_ctx *vm, struct owner_shared *ret_place,
		      struct ferry_error *err)
{
	ferry_autofree struct domxml *file = NULL, *live = NULL;
	ferry_autofree char *text = NULL;
	bool own = !vm->xml || vm->info.meta.nonce[0] != '\0';
	int r = own ? 0 : domxml_new(vm->xml, vm->xml_len, &file, err);

	memset(ret_place, 0, sizeof *ret_place);
	if (r == 0 && !own) {
		memcpy(ret_place->uuid, file->uuid, sizeof ret_place->uuid);
		find_file(file, ret_place);
	}
	if (r < 0 || (!own && vm->info.run == VIRT_OFF))
		return r;
	r = virt_get_live_xml(vm->dom, &text, err);
	if (r == 0)
		r = domxml_new(text, strlen(text), &live, err);
	if (r < 0)
		return r;
	if (own)
		memcpy(ret_place->uuid, live->uuid, sizeof ret_place->uuid);
	find_file(live, ret_place);
	return 0;
}

void vm_delete_shared_owner(const struct vm_ctx *vm)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct owner_shared p;
	bool there = false;
	struct owner_record owner;
	int r;

	if (!vm->dom && !vm->xml)
		return;
	r = find_place(vm, &p, &why);
	if (r == 0 && p.uuid[0])
		r = owner_cib_read(p.uuid, vm->opts->deadline, &there, &owner, &why);
	if (r == 0 && there)
		r = owner_cib_remove(&owner, vm->opts->deadline, &why);
	if (r < 0)
		log_warning("%s: whether it has a stamp from shared storage, which must go, cannot "
			    "be seen to: %s",
			    vm->domain, why.text);
	else if (there)
		trace_event("shared-owner-removed", "%s", vm->domain);
}

int vm_ctx_load_shared_owner(struct vm_ctx *vm, struct ferry_error *err)
{
	/* A guest whose mark names a run has a stamp, even if the cluster does not know of it or
	 * cannot say. */
	bool known = vm->info.meta.nonce[0] != '\0',
	     wanted = vm->opts->stop_mode == VM_STOP_CHECKPOINT;
	int r;

	if (vm->guest.resource || (!vm->dom && !vm->xml)) /* the last: a start reports that */
		return 0;
	r = find_place(vm, &vm->shared, err);
	if (r < 0)
		return r;
	if (!vm->shared.uuid[0]) /* it is another guest after each start, and cannot have a stamp */
		return !wanted ? 0
			       : error_set(err, OCF_ERR_INSTALLED, EINVAL,
					   "domain %s: stop_mode='checkpoint' wants a fixed "
					   "<uuid>, so that saved memory can be told to be its own",
					   vm->domain);
	wanted = wanted || vm_checkpoint_exists(vm);
	if (!wanted && !known) /* it may have had a stamp: then each run must be recorded, or older
				  saved memory would pass for its latest */
		r = owner_shared_exists(&vm->shared, vm->guest.deadline, &known, err);
	if (r == 0 && (wanted || known)) {
		vm->guest.resource = vm->domain; /* what messages call it */
		vm->guest.shared = &vm->shared;
	}
	return r;
}
