/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that the checkpoint parameters, the guest's disks and this node fit together. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/guest/checkpoint.h"
#include "lib/util/io.h"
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
