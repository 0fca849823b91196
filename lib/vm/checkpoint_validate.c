/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that the checkpoint parameters, the guest's disks and this node fit together. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/domain/domxml.h"
#include "lib/drbd/drbd.h"
#include "lib/guest/checkpoint.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/checkpoint.h"

int vm_checkpoint_name(const struct vm_opts *opts, struct store_name *ret_name,
		       struct ferry_error *err)
{
	int r = store_name_parse(opts->store ? opts->store : STORE_DEFAULT, ret_name, err);

	if (r < 0)
		error_context(err, "checkpoint_store='%s'", opts->store);
	return r;
}

int vm_checkpoint_dirs(const struct vm_opts *opts, struct store_name ret_names[CHECKPOINT_DIRS],
		       struct ferry_error *err)
{
	static const char *const always[CHECKPOINT_DIRS - 1] = { STORE_DEFAULT, STORE_FALLBACK };
	int n = 0, r = vm_checkpoint_name(opts, &ret_names[0], err);

	if (r < 0)
		return r;
	if (!ret_names[0].is_volume)
		n++;
	for (int i = 0; i < CHECKPOINT_DIRS - 1; i++)
		if (strcmp(ret_names[0].dir, always[i]) != 0)
			store_name_parse(always[i], &ret_names[n++], NULL);
	return n;
}

/* Whether PATH is the device of CONF's volume at index N. While the resource is down, as it may be
 * for a validation, only the names that DRBD's udev rules give can tell. */
static bool is_volume(const char *path, const struct drbd_conf *conf, unsigned int n)
{
	char by_minor[32], by_res[NAME_SIZE + 32];
	struct stat st;

	if (stat(path, &st) == 0)
		return S_ISBLK(st.st_mode) && major(st.st_rdev) == DRBD_BLOCK_MAJOR &&
		       (int)minor(st.st_rdev) == conf->minors[n];
	snprintf(by_minor, sizeof by_minor, "/dev/drbd%d", conf->minors[n]);
	snprintf(by_res, sizeof by_res, "/dev/drbd/by-res/%s/%d", conf->resource, conf->volumes[n]);
	return strcmp(path, by_minor) == 0 || strcmp(path, by_res) == 0;
}

/* Memory and all of the disk must be promoted together. */
static int check_disks(const struct vm_ctx *vm, const struct domxml *d, struct ferry_error *err)
{
	if (d->uuid[0] == '\0')
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "domain %s: <uuid> is missing, so it would be another guest after "
				 "each start; give it a fixed one",
				 d->name);
	for (unsigned int i = 0; i < d->ndisks; i++) {
		const struct domxml_disk *k = &d->disks[i];
		bool own = false;

		if (k->readonly || (strcmp(k->device, "floppy") == 0 && !k->source[0]))
			continue;
		for (unsigned int n = 0; n < vm->conf.nvolumes; n++)
			own |= is_volume(k->source, &vm->conf, n) &&
			       vm->conf.minors[n] != vm->guest.owner_minor;
		if (!own)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "domain %s, disk %s (%s): checkpoint_store='%s' wants "
					 "each disk that the guest writes to on another volume of "
					 "the same DRBD resource",
					 d->name, k->target, k->source, vm->opts->store);
	}
	return 0;
}

/* Fail if another volume of the disk's resource has the guest's stamp, which this start would not
 * advance. */
static int check_left(const struct vm_ctx *vm, const struct domxml *d, const struct drbd_conf *conf,
		      struct ferry_error *err)
{
	for (unsigned int n = 0; n < conf->nvolumes; n++) {
		enum owner_state state;
		struct owner_record owner;

		if (owner_disk_read(conf->minors[n], vm->opts->deadline, &state, &owner, NULL, 0,
				    NULL) == 0 &&
		    state == OWNER_VALID && strcmp(owner.uuid, d->uuid) == 0)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "'%s' has its stamp on volume %d of DRBD resource '%s', "
					 "and would run without advancing it: set "
					 "checkpoint_store=volume:%s/%d again, or wipe that "
					 "volume's last MiB",
					 vm->domain, conf->volumes[n], conf->resource,
					 conf->resource, conf->volumes[n]);
	}
	return 0;
}

/* A guest without a stamp on DRBD must not have left one on another volume of its disks' resources.
 */
static int check_none_left(const struct vm_ctx *vm, const struct domxml *d, struct ferry_error *err)
{
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < d->ndisks; i++) {
		struct ferry_error why = FERRY_ERROR_INIT;
		char name[NAME_SIZE];
		struct drbd_conf conf;
		struct stat st;

		if (d->disks[i].readonly || stat(d->disks[i].source, &st) < 0 ||
		    !S_ISBLK(st.st_mode) || major(st.st_rdev) != DRBD_BLOCK_MAJOR)
			continue;
		if (drbd_resource_of((int)minor(st.st_rdev), vm->opts->deadline, name, sizeof name,
				     &why) < 0 ||
		    drbd_conf_load(name, vm->opts->deadline, &conf, &why) < 0)
			log_warning("disk %s of '%s': %s", d->disks[i].source, vm->domain,
				    why.text);
		else if (conf.nvolumes > 1)
			r = check_left(vm, d, &conf, err);
	}
	return r;
}

int vm_checkpoint_check_disks(const struct vm_ctx *vm, const char *xml, size_t len,
			      struct ferry_error *err)
{
	ferry_autofree struct domxml *d = NULL;
	int r;

	if (vm->opts->gate)
		return 0;
	r = domxml_new(xml, len, &d, err);
	if (r == 0)
		r = vm->guest.resource && !vm->guest.shared ? check_disks(vm, d, err)
							    : check_none_left(vm, d, err);
	return r;
}

void vm_checkpoint_check(const struct vm_opts *opts, struct findings *findings)
{
	struct store_name name;

	if (vm_checkpoint_name(opts, &name, findings_next(findings)) < 0 || !name.is_volume)
		return;
	if (opts->copies)
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "checkpoint_peers='%s': leave it away, because DRBD carries "
			  "checkpoint_store='%s' to the nodes of '%s'; or give checkpoint_store a "
			  "directory",
			  opts->copies, opts->store, name.resource);
	if (opts->gate && strcmp(name.resource, opts->gate) != 0)
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "checkpoint_store='%s': memory and disk must be promoted together: name "
			  "a volume of '%s', the resource of the gate",
			  opts->store, opts->gate);
}

int vm_checkpoint_check_domain(const struct vm_opts *opts, const struct domxml *d,
			       struct ferry_error *err)
{
	struct store_name name;
	int r = vm_checkpoint_name(opts, &name, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; name.is_volume && i < d->ndisks; i++)
		if (domxml_gate_volume(&d->disks[i], name.resource) == name.volume)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "checkpoint_store='%s': that volume is the guest's disk "
					 "%s; give checkpoints one of their own",
					 opts->store, d->disks[i].target);
	if (!opts->gate && !name.is_volume && opts->stop_mode == VM_STOP_CHECKPOINT && !d->uuid[0])
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "stop_mode='checkpoint' wants a fixed <uuid> in the XML of domain "
				 "%s, else it is another guest after each start",
				 d->name);
	return 0;
}

int vm_checkpoint_check_host(const struct vm_opts *opts, struct ferry_error *err)
{
	char path[STORE_NAME_SIZE];
	struct store_name name;
	struct store store;
	int r = vm_checkpoint_name(opts, &name, err);

	if (r < 0)
		return r;
	if (!name.is_volume) {
		r = io_can_make_dirs(name.dir);
		return r == 0 ? 0
			      : error_set(err, OCF_ERR_INSTALLED, -r,
					  "checkpoint_store='%s': %s; give a writable directory",
					  name.dir, strerror(-r));
	}
	r = checkpoint_store(&name, opts->deadline, path, &store, err);
	if (r < 0)
		error_context(err, "checkpoint_store='%s'", opts->store);
	return r;
}
