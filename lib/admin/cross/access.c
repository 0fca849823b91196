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

struct shared_image {
	char *path; /* only for messages: it may name another file later */
	int fd;
	struct stat st;
};

static void clear_image(void *data)
{
	struct shared_image *image = data;

	cleanup_close(&image->fd);
	g_free(image->path);
}

GArray *cross_note_owners(const struct domxml *def, const char *const *copied)
{
	GArray *images = g_array_new(FALSE, FALSE, sizeof(struct shared_image));

	g_array_set_clear_func(images, clear_image);
	domxml_for_each_disk (disk, def) {
		struct shared_image image;

		if (disk->source[0] != '/' || g_strv_contains(copied, disk->target))
			continue;
		image.path = g_strdup(disk->source);
		image.fd = open(disk->source, O_PATH | O_CLOEXEC);
		if (image.fd >= 0 && fstat(image.fd, &image.st) == 0 && S_ISREG(image.st.st_mode))
			g_array_append_val(images, image);
		else
			clear_image(&image);
	}
	return images;
}

void cross_restore_owners(const GArray *images)
{
	for (unsigned int i = 0; i < images->len; i++) {
		const struct shared_image *image = &g_array_index(images, struct shared_image, i);
		struct stat st;

		/* Any other owner is the choice of the destination's libvirt. */
		if (fstat(image->fd, &st) < 0 || st.st_uid != 0 || image->st.st_uid == 0)
			continue;
		if (fchownat(image->fd, "", image->st.st_uid, image->st.st_gid, AT_EMPTY_PATH) < 0)
			log_warning("%s: cannot give it back to QEMU: %s", image->path,
				    strerror(errno));
	}
}
