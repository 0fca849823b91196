/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's checkpoint stores, and validation of the checkpoint parameters. */
#include <errno.h>
#include <string.h>

#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/resource/checkpoint.h"

int vm_checkpoint_name(const struct vm_opts *opts, struct store_name *ret_name,
		       struct ferry_error *err)
{
	int r = store_name_parse(opts->store ? opts->store : STORE_DEFAULT, ret_name, err);

	return error_wrap(err, r, "checkpoint_store='%s'", opts->store);
}

int vm_checkpoint_dirs(const struct vm_opts *opts, struct store_name ret_names[CHECKPOINT_DIRS],
		       struct ferry_error *err)
{
	static const char *const builtin[CHECKPOINT_DIRS - 1] = { STORE_DEFAULT, STORE_FALLBACK };
	int n = 0, r = vm_checkpoint_name(opts, &ret_names[0], err);

	if (r < 0)
		return r;
	if (!ret_names[0].is_volume)
		n++;
	for (int i = 0; i < CHECKPOINT_DIRS - 1; i++)
		if (strcmp(ret_names[0].dir, builtin[i]) != 0)
			store_name_parse(builtin[i], &ret_names[n++], NULL);
	return n;
}

void vm_checkpoint_check(const struct vm_opts *opts, struct findings *findings)
{
	struct store_name name;

	if (vm_checkpoint_name(opts, &name, findings_next(findings)) < 0 || !name.is_volume)
		return;
	if (opts->checkpoint_peers)
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "checkpoint_peers='%s': DRBD already replicates checkpoint_store='%s'; "
			  "unset it, or use a directory as the store",
			  opts->checkpoint_peers, opts->store);
}

int vm_checkpoint_check_domain(const struct vm_opts *opts, const struct domxml *def,
			       struct ferry_error *err)
{
	struct store_name name;
	int r = vm_checkpoint_name(opts, &name, err);

	if (r < 0)
		return r;
	if (!name.is_volume)
		return 0;
	domxml_for_each_disk (disk, def)
		if (domxml_gate_volume(disk, name.resource) == name.volume)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "checkpoint_store='%s': that volume is the guest's disk "
					 "%s; use a separate volume",
					 opts->store, disk->target);
	return 0;
}

int vm_checkpoint_check_exclusive(const struct domxml *def, struct ferry_error *err)
{
	domxml_for_each_disk (disk, def)
		if (disk->shareable && !disk->readonly)
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "%s: disk %s is <shareable/>, and could change under a "
					 "checkpoint; use stop_mode=shutdown",
					 def->name, disk->target);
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
	if (name.is_volume) {
		r = checkpoint_store(&name, opts->deadline, path, &store, err);
		return error_wrap(err, r, "checkpoint_store='%s'", opts->store);
	}
	r = io_can_make_dirs(name.dir);
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r,
				 "checkpoint_store='%s': %s; use a writable directory", name.dir,
				 strerror(-r));
	return 0;
}
