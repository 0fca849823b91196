/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where the stamp of a guest on shared storage is, and whether it has one. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/vm/vm.h"
#include "lib/vm/checkpoint.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/owner/cib.h"
#include "lib/domain/domxml.h"
#include "lib/util/ocf.h"

/* The stamp's file is beside the first disk that the guest writes to. */
static void find_file(const struct domxml *d, struct shared_place *p)
{
	unsigned int i = 0;

	p->file[0] = '\0';
	while (i < d->ndisks && (d->disks[i].readonly || d->disks[i].source[0] == '\0'))
		i++;
	if (i < d->ndisks && strcmp(d->disks[i].type, "file") == 0 && d->disks[i].source[0] == '/')
		snprintf(p->file, sizeof p->file, "%s" BESIDE, d->disks[i].source);
}

/* Take the uuid from the configuration, because libvirt invents one if that has none; take the disk
 * from the running guest. A guest whose mark names a run had a uuid when that run was claimed, so
 * its live one is right. */
static int find_place(const struct vm_ctx *v, struct shared_place *ret_place, struct ferry_error *e)
{
	ferry_autofree struct domxml *file = NULL, *live = NULL;
	ferry_autofree char *text = NULL;
	bool own = !v->xml || v->info.mark.nonce[0] != '\0';
	int r = own ? 0 : domxml_new(v->xml, v->xml_len, &file, e);

	memset(ret_place, 0, sizeof *ret_place);
	if (r == 0 && !own) {
		memcpy(ret_place->uuid, file->uuid, sizeof ret_place->uuid);
		find_file(file, ret_place);
	}
	if (r < 0 || (!own && v->info.run == VIRT_OFF))
		return r;
	r = virt_get_live_xml(v->dom, &text, e);
	if (r == 0)
		r = domxml_new(text, strlen(text), &live, e);
	if (r < 0)
		return r;
	if (own)
		memcpy(ret_place->uuid, live->uuid, sizeof ret_place->uuid);
	find_file(live, ret_place);
	return 0;
}

void vm_leave_shared(const struct vm_ctx *v)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct shared_place p;
	bool there = false;
	struct stamp s;
	int r;

	if (v->o->gate || !v->where.resource || v->where.shared || (!v->dom && !v->xml))
		return;
	r = find_place(v, &p, &why);
	if (r == 0 && p.uuid[0])
		r = cib_stamp_read(p.uuid, v->o->deadline, &there, &s, &why);
	if (r == 0 && there)
		r = cib_stamp_remove(&s, v->o->deadline, &why);
	if (r < 0)
		log_warning("%s: whether it has a stamp from shared storage, which must go, cannot "
			    "be seen to: %s",
			    v->domain, why.text);
	else if (there)
		step("shared-stamp-removed", "%s", v->domain);
}

int vm_ctx_shared(struct vm_ctx *v, struct ferry_error *e)
{
	/* A guest whose mark names a run has a stamp, even if the cluster does not know of it or
	 * cannot say. */
	bool known = v->info.mark.nonce[0] != '\0', wanted = v->o->stop_mode == VM_STOP_CHECKPOINT;
	int r;

	if (v->o->gate || v->where.resource ||
	    (!v->dom && !v->xml)) /* the last: a start reports that */
		return 0;
	r = find_place(v, &v->shared, e);
	if (r < 0)
		return r;
	if (!v->shared.uuid[0]) /* it is another guest after each start, and cannot have a stamp */
		return !wanted ? 0
			       : error_set(e, OCF_ERR_INSTALLED, EINVAL,
					   "domain %s: stop_mode='checkpoint' wants a fixed "
					   "<uuid>, so that saved memory can be told to be its own",
					   v->domain);
	wanted = wanted || vm_checkpoint_waits(v);
	if (!wanted && !known) /* it may have had a stamp: then each run must be recorded, or older
				  saved memory would pass for its latest */
		r = shared_stamp_known(&v->shared, v->where.deadline, &known, e);
	if (r == 0 && (wanted || known)) {
		v->where.resource = v->domain; /* what messages call it */
		v->where.shared = &v->shared;
	}
	return r;
}
