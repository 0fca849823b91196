/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps shared images accessible to the destination's QEMU, which opens them for writing only when
 * it resumes. By then the source's libvirt may have given them to root, unless it knows their file
 * system to be shared. Source: libvirt's src/security/security_dac.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/cross/cross_priv.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/vm/guest/sharing.h"

/* An image that a group may write to can be the administrator's arrangement, and is left alone. */
static bool is_closed_to(const struct stat *image, uid_t user)
{
	const mode_t shared = image->st_gid == 0 ? S_IWOTH : S_IWGRP | S_IWOTH;

	return S_ISREG(image->st_mode) && user != 0 && image->st_uid != user &&
	       !(image->st_mode & shared);
}

static bool grant(const char *path, pid_t pid, const struct stat *qemu)
{
	ferry_autoclose int fd = open(path, O_PATH | O_CLOEXEC);
	struct stat image;

	if (fd < 0 || fstat(fd, &image) < 0 || !is_closed_to(&image, qemu->st_uid))
		return false;
	/* Whoever may write to the shared directory can make PATH lead anywhere. */
	if (!proc_has_open(pid, &image)) {
		log_warning("%s is no longer the file that QEMU has opened", path);
		return false;
	}
	if (fchownat(fd, "", qemu->st_uid, qemu->st_gid, AT_EMPTY_PATH) == 0)
		return true;
	log_warning("%s: cannot give it back to QEMU: %s", path, strerror(errno));
	return false;
}

bool cross_regain_images(const struct domxml *def)
{
	const pid_t pid = virt_find_instance(def->name, def->uuid);
	g_autofree char *process = g_strdup_printf("/proc/%d", (int)pid);
	bool changed = false;
	struct stat qemu;

	if (pid <= 0 || stat(process, &qemu) < 0)
		return false;
	domxml_for_each_disk (disk, def)
		if (sharing_is_needed(disk) && g_str_equal(disk->type, "file"))
			changed |= grant(disk->source, pid, &qemu);
	return changed;
}
