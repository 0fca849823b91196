/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/remote_checkpoint.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/vm/checkpoint.h"
#include "lib/util/log.h"
#include "lib/drbd/drbd.h"
#include "lib/catalog/command.h"
#include "lib/checkpoint/keyring.h"
#include "lib/owner/disk.h"
#include "lib/virt/store.h"
#include "lib/util/ocf.h"

static int look_in(struct virt_conn *c, const char *dir, const char *domain, const char *uuid,
		   struct ferry_deadline d, struct manifest *ret_m, struct ferry_error *e)
{
	const struct store_filter authentic = { keyring_accepts, &d };
	struct virt_store *s;
	int r = virt_store_open(c, dir, &s, e);

	if (r < 0)
		return r;
	r = virt_store_find_for(s, domain, uuid, &authentic, ret_m, e);
	virt_store_close(s);
	return r;
}

void saved_look(struct virt_conn *c, const struct vm_opts *o, const char *node, const char *domain,
		struct saved *s)
{
	struct store_name dirs[CHECKPOINT_DIRS];
	int n = vm_checkpoint_dirs(o, dirs, NULL);

	for (int i = 0; i < n; i++) {
		struct ferry_error why = FERRY_ERROR_INIT;
		struct manifest m = { .chunks = NULL };
		int r = look_in(c, dirs[i].dir, domain, s->uuid, o->deadline, &m, &why);

		if (r < 0 && r != -ENOENT)
			log_warning("whether memory of %s was saved on %s is not known: %s", domain,
				    node, why.text);
		if (r == 0 && (!s->there || manifest_rather(&m, &s->m, s->uuid))) {
			s->there = true;
			s->m = m;
			s->m.chunks = NULL;
			snprintf(s->node, sizeof s->node, "%s", node);
			snprintf(s->dir, sizeof s->dir, "%s", dirs[i].dir);
		}
		manifest_clear(&m);
	}
}

void saved_ask(const struct vm_ctx *v, struct saved *s)
{
	struct ferryd_holder *all = calloc(SAVED_HOLDERS_MAX, sizeof *all);
	struct ferry_error why = FERRY_ERROR_INIT;
	size_t n = 0;

	if (!all || ferryd_run_who(v->domain, deadline_min(v->o->deadline, SAVED_ASK_MS), all,
				   SAVED_HOLDERS_MAX, &n, &why) < 0)
		log_info("%s: which nodes have copies of its memory is not known: %s", v->domain,
			 all ? why.text : "out of memory");
	for (size_t i = 0; i < n; i++) {
		const struct held *h = &all[i].held;
		struct manifest m = { .epoch = h->epoch, .made_ms = h->made_ms };

		if (strcmp(all[i].node, v->o->node) == 0)
			continue;
		if (h->uuid[0] && strcmp(h->uuid, s->uuid) != 0) /* another guest of this name */
			continue;
		memcpy(m.uuid, s->uuid, sizeof m.uuid);
		if (s->there && strcmp(s->node, all[i].node) == 0 && strcmp(s->m.id, h->id) == 0)
			s->by_ferryd = true;
		/* Prefer what libvirt has found on that node: its signature was checked, which a
		 * ferryd cannot do. */
		if (s->there && ((!s->told && strcmp(s->node, all[i].node) == 0) ||
				 !manifest_rather(&m, &s->m, s->uuid)))
			continue;
		s->there = s->told = s->by_ferryd = true;
		s->m = m;
		snprintf(s->node, sizeof s->node, "%s", all[i].node);
		snprintf(s->dir, sizeof s->dir, "%s", h->store);
		memcpy(s->m.domain, h->domain, sizeof s->m.domain);
		memcpy(s->m.id, h->id, sizeof s->m.id);
	}
	free(all);
}

/* ---- is it worth fetching? ---- */

static int peek(const struct vm_ctx *v, enum stamp_state *ret_state, struct stamp *ret_stamp,
		struct ferry_error *e)
{
	char disk[STORE_NAME_SIZE];
	unsigned int block;
	uint64_t bytes;
	int volume = 0, r = drbd_device_limits(v->where.stamp_minor, &bytes, &block, e);

	for (unsigned int i = 0; i < v->conf.nvolumes; i++)
		if (v->conf.minors[i] == v->where.stamp_minor)
			volume = v->conf.volumes[i];
	if (r == 0)
		r = drbd_disk_below(v->conf.resource, volume, v->o->deadline, disk, sizeof disk, e);
	return r < 0 ? r : stamp_peek(disk, bytes, v->o->deadline, ret_state, ret_stamp, e);
}

/* The mark that the guest would have once restored. If it had arrived by a move before it was
 * saved, the manifest does not name that move: assume the certified one. */
static struct mark mark_in(const struct manifest *m, const struct stamp *s)
{
	struct mark k = vm_checkpoint_mark(m);

	if (!m->nonce[0]) {
		memcpy(k.move, s->certified ? s->cert.move : m->id, sizeof k.move);
		memcpy(k.source, m->node, sizeof k.source);
	}
	return k;
}

int saved_outdated(const struct vm_ctx *v, const struct manifest *m, struct ferry_error *e)
{
	enum stamp_state state;
	struct stamp stamp;
	struct mark k;

	if (peek(v, &state, &stamp, NULL) < 0 || state != STAMP_VALID)
		return 0;
	k = mark_in(m, &stamp);
	if (verdict_of(&k, m->uuid, &stamp) != VERDICT_STALE)
		return 0;
	return error_set(e, OCF_ERR_GENERIC, ESTALE,
			 "it is older than its disk (epoch %llu, not %llu); see ferry-vm discard",
			 (unsigned long long)m->epoch, (unsigned long long)stamp.epoch);
}

int saved_judge(const struct vm_ctx *v, const struct saved *s, struct ferry_error *e)
{
	enum stamp_state state;
	struct stamp stamp;
	struct mark k;
	int r = peek(v, &state, &stamp, e);

	if (r < 0 || state != STAMP_VALID)
		return r;
	k = mark_in(&s->m, &stamp);
	/* If only the ferryds know of it, judge by the epoch alone; the rest is checked once it is
	 * here. */
	switch (!s->told		   ? verdict_of(&k, s->uuid, &stamp)
		: stamp.epoch > s->m.epoch ? VERDICT_STALE
					   : VERDICT_RUN_ORIGINAL) {
	case VERDICT_STALE:
		return error_set(e, OCF_ERR_GENERIC, ESTALE,
				 "it is of run %llu, and the disk of run %llu",
				 (unsigned long long)s->m.epoch, (unsigned long long)stamp.epoch);
	case VERDICT_UNDECIDED:
		return error_set(e, OCF_ERR_GENERIC, ESTALE,
				 "it arrived there in a move without a hand-over certificate, so "
				 "it may be older than the disk");
	default:
		return 0;
	}
}
