/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's managed save images. */
#include "lib/vm/resource/managed_save.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/deadline.h"
#include "lib/util/log.h"

int vm_managed_save_rename(struct virt_dom *dom, const struct virt_info *info,
			   struct ferry_error *err)
{
	ferry_autofree char *path = NULL, *backup = NULL;
	int r;

	if (!info->managed_save)
		return 0;
	path = virt_managed_save_path(info->name);
	backup = g_strdup_printf("%s.set-aside-%lld", path, (long long)wall_ms());
	/* Make a hard link first, because libvirt unlinks the original. */
	if (link(path, backup) < 0)
		return error_fail(err, errno,
				  "%s: cannot rename possibly stale managed save %s: %s; back it "
				  "up if needed, then run: virsh managedsave-remove '%s'",
				  info->name, path, strerror(errno), info->name);
	r = virt_remove_managed_save(dom, err);
	if (r < 0)
		return r;
	trace_event("managed-save-renamed", "%s", backup);
	log_warning("%s: not restoring a possibly stale managed save; renamed it to %s", info->name,
		    backup);
	return 0;
}
