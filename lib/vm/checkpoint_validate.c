/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that the checkpoint parameters, the guest's disks and this node fit together. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/guest/checkpoint.h"
#include "lib/vm/checkpoint.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/domain/domxml.h"
#include "lib/util/ocf.h"

int vm_checkpoint_name(const struct vm_opts *o, struct store_name *ret_name, struct ferry_error *e)
{
	int r = store_name_parse(o->store ? o->store : STORE_DEFAULT, ret_name, e);

	if (r < 0)
		error_context(e, "checkpoint_store='%s'", o->store);
	return r;
}

int vm_checkpoint_dirs(const struct vm_opts *o, struct store_name ret_names[CHECKPOINT_DIRS],
		       struct ferry_error *e)
{
	static const char *const always[CHECKPOINT_DIRS - 1] = { STORE_DEFAULT, STORE_SPARE };
	int n = 0, r = vm_checkpoint_name(o, &ret_names[0], e);

	if (r < 0)
		return r;
	if (!ret_names[0].is_volume)
		n++;
	for (int i = 0; i < CHECKPOINT_DIRS - 1; i++)
		if (strcmp(ret_names[0].dir, always[i]) != 0)
			store_name_parse(always[i], &ret_names[n++], NULL);
	return n;
}

/* Whether PATH is the device of C's volume at index N. While the resource is down, as it may be
 * for a validation, only the names that DRBD's udev rules give can tell. */
static bool is_volume(const char *path, const struct drbd_conf *c, unsigned int n)
{
	char by_minor[32], by_res[NAME_SIZE + 32];
	struct stat st;

	if (stat(path, &st) == 0)
		return S_ISBLK(st.st_mode) && major(st.st_rdev) == DRBD_BLOCK_MAJOR &&
		       (int)minor(st.st_rdev) == c->minors[n];
	snprintf(by_minor, sizeof by_minor, "/dev/drbd%d", c->minors[n]);
	snprintf(by_res, sizeof by_res, "/dev/drbd/by-res/%s/%d", c->resource, c->volumes[n]);
	return strcmp(path, by_minor) == 0 || strcmp(path, by_res) == 0;
}

/* Memory and all of the disk must be promoted together. */
static int check_disks(const struct vm_ctx *v, const struct domxml *d, struct ferry_error *e)
{
	if (d->uuid[0] == '\0')
		return error_set(e, OCF_ERR_INSTALLED, EINVAL,
				 "domain %s: <uuid> is missing, so it would be another guest after "
				 "each start; give it a fixed one",
				 d->name);
	for (unsigned int i = 0; i < d->ndisks; i++) {
		const struct domxml_disk *k = &d->disks[i];
		bool own = false;

		if (k->readonly || (strcmp(k->device, "floppy") == 0 && !k->source[0]))
			continue;
		for (unsigned int n = 0; n < v->conf.nvolumes; n++)
			own |= is_volume(k->source, &v->conf, n) &&
			       v->conf.minors[n] != v->where.stamp_minor;
		if (!own)
			return error_set(e, OCF_ERR_INSTALLED, EINVAL,
					 "domain %s, disk %s (%s): checkpoint_store='%s' wants "
					 "each disk that the guest writes to on another volume of "
					 "the same DRBD resource",
					 d->name, k->target, k->source, v->o->store);
	}
	return 0;
}

/* Fail if another volume of the disk's resource has the guest's stamp, which this start would not
 * advance. */
static int check_left(const struct vm_ctx *v, const struct domxml *d, const struct drbd_conf *c,
		      struct ferry_error *e)
{
	for (unsigned int n = 0; n < c->nvolumes; n++) {
		enum stamp_state state;
		struct stamp s;

		if (stamp_read(c->minors[n], v->o->deadline, &state, &s, NULL, 0, NULL) == 0 &&
		    state == STAMP_VALID && strcmp(s.uuid, d->uuid) == 0)
			return error_set(e, OCF_ERR_INSTALLED, EINVAL,
					 "'%s' has its stamp on volume %d of DRBD resource '%s', "
					 "and would run without advancing it: set "
					 "checkpoint_store=volume:%s/%d again, or wipe that "
					 "volume's last MiB",
					 v->domain, c->volumes[n], c->resource, c->resource,
					 c->volumes[n]);
	}
	return 0;
}

/* A guest without a stamp on DRBD must not have left one on another volume of its disks' resources.
 */
static int check_none_left(const struct vm_ctx *v, const struct domxml *d, struct ferry_error *e)
{
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < d->ndisks; i++) {
		struct ferry_error why = FERRY_ERROR_INIT;
		char name[NAME_SIZE];
		struct drbd_conf c;
		struct stat st;

		if (d->disks[i].readonly || stat(d->disks[i].source, &st) < 0 ||
		    !S_ISBLK(st.st_mode) || major(st.st_rdev) != DRBD_BLOCK_MAJOR)
			continue;
		if (drbd_resource_of((int)minor(st.st_rdev), v->o->deadline, name, sizeof name,
				     &why) < 0 ||
		    drbd_conf_load(name, v->o->deadline, &c, &why) < 0)
			log_warning("disk %s of '%s': %s", d->disks[i].source, v->domain, why.text);
		else if (c.nvolumes > 1)
			r = check_left(v, d, &c, e);
	}
	return r;
}

int vm_checkpoint_check_disks(const struct vm_ctx *v, const char *xml, size_t len,
			      struct ferry_error *e)
{
	ferry_autofree struct domxml *d = NULL;
	int r;

	if (v->o->gate)
		return 0;
	r = domxml_new(xml, len, &d, e);
	if (r == 0)
		r = v->where.resource && !v->where.shared ? check_disks(v, d, e)
							  : check_none_left(v, d, e);
	return r;
}

void vm_checkpoint_check(const struct vm_opts *o, struct findings *f)
{
	struct store_name name;

	if (vm_checkpoint_name(o, &name, findings_next(f)) < 0 || !name.is_volume)
		return;
	if (o->copies)
		error_set(findings_next(f), OCF_ERR_CONFIGURED, EINVAL,
			  "checkpoint_peers='%s': leave it away, because DRBD carries "
			  "checkpoint_store='%s' to the nodes of '%s'; or give checkpoint_store a "
			  "directory",
			  o->copies, o->store, name.resource);
	if (o->gate && strcmp(name.resource, o->gate) != 0)
		error_set(findings_next(f), OCF_ERR_CONFIGURED, EINVAL,
			  "checkpoint_store='%s': memory and disk must be promoted together: name "
			  "a volume of '%s', the resource of the gate",
			  o->store, o->gate);
}

int vm_checkpoint_check_domain(const struct vm_opts *o, const struct domxml *d,
			       struct ferry_error *e)
{
	struct store_name name;
	int r = vm_checkpoint_name(o, &name, e);

	if (r < 0)
		return r;
	for (unsigned int i = 0; name.is_volume && i < d->ndisks; i++)
		if (domxml_gate_volume(&d->disks[i], name.resource) == name.volume)
			return error_set(e, OCF_ERR_INSTALLED, EINVAL,
					 "checkpoint_store='%s': that volume is the guest's disk "
					 "%s; give checkpoints one of their own",
					 o->store, d->disks[i].target);
	if (!o->gate && !name.is_volume && o->stop_mode == VM_STOP_CHECKPOINT && !d->uuid[0])
		return error_set(e, OCF_ERR_INSTALLED, EINVAL,
				 "stop_mode='checkpoint' wants a fixed <uuid> in the XML of domain "
				 "%s, else it is another guest after each start",
				 d->name);
	return 0;
}

int vm_checkpoint_check_host(const struct vm_opts *o, struct ferry_error *e)
{
	char path[STORE_NAME_SIZE];
	struct store_name name;
	struct store s;
	int r = vm_checkpoint_name(o, &name, e);

	if (r < 0)
		return r;
	if (!name.is_volume) {
		r = io_can_make_dirs(name.dir);
		return r == 0 ? 0
			      : error_set(e, OCF_ERR_INSTALLED, -r,
					  "checkpoint_store='%s': %s; give a writable directory",
					  name.dir, strerror(-r));
	}
	r = checkpoint_store(&name, o->deadline, path, &s, e);
	if (r < 0)
		error_context(e, "checkpoint_store='%s'", o->store);
	return r;
}
