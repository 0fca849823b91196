/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/managed_save.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/deadline.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

int vm_managed_save_rename(struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree char *path = NULL, *aside = NULL;
	int r;

	if (!vm->info.managed_save)
		return 0;
	path = virt_managed_save_path(vm->domain);
	aside = g_strdup_printf("%s.set-aside-%lld", path, (long long)wall_ms());
	/* Link it to a second name first, because libvirt deletes the one that it knows. */
	if (link(path, aside) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "'%s' has a managed save, which may be older than its disk, and "
				 "%s cannot be set aside (%s): keep a copy of it if you need it, "
				 "then: virsh managedsave-remove '%s'",
				 vm->domain, path, strerror(errno), vm->domain);
	r = virt_remove_managed_save(vm->dom, err);
	if (r < 0)
		return r;
	trace_event("managed-save-renamed", "%s", aside);
	log_warning("%s had a managed save, which may be older than its disk: it is not restored, "
		    "and is kept as %s",
		    vm->domain, aside);
	return 0;
}
