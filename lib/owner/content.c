/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Probing of how far existing data extends on a disk. */
#include "lib/owner/content.h"

#include <blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/owner/content_size.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"

/* Note that data of TYPE reaches up to the offset END. */
static void extend(struct content *content, const char *type, uint64_t end)
{
	if (end <= content->end)
		return;
	content->end = end;
	snprintf(content->type, sizeof content->type, "%s", type);
}

static void add_header(struct content *content, const char *type, const unsigned char *head)
{
	uint64_t size = content_size(type, head);

	if (size == 0)
		snprintf(content->unsized, sizeof content->unsized, "%s", type);
	extend(content, type, size);
}

static int add_signatures(struct content *content, blkid_probe probe, const unsigned char *head)
{
	const char *type, *offset;
	int r;

	blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_MAGIC);
	blkid_probe_enable_partitions(probe, 1);
	while ((r = blkid_do_probe(probe)) == 0) {
		if (blkid_probe_lookup_value(probe, "TYPE", &type, NULL) == 0) {
			add_header(content, type, head);
			/* RAID metadata may be at the end of the disk. */
			if (blkid_probe_lookup_value(probe, "SBMAGIC_OFFSET", &offset, NULL) == 0)
				extend(content, type, strtoull(offset, NULL, 10) + 1);
		}
		/* A GPT has a backup header. Other tables end with their last partition. */
		if (blkid_probe_lookup_value(probe, "PTTYPE", &type, NULL) == 0 &&
		    (strcmp(type, "gpt") == 0 || strcmp(type, "PMBR") == 0))
			add_header(content, type, head);
	}
	return r < 0 ? -EIO : 0;
}

static void add_partitions(struct content *content, blkid_probe probe)
{
	blkid_partlist list = blkid_probe_get_partitions(probe);

	for (int i = 0; list && i < blkid_partlist_numof_partitions(list); i++) {
		blkid_partition part = blkid_partlist_get_partition(list, i);
		uint64_t sectors = (uint64_t)blkid_partition_get_start(part) +
				   (uint64_t)blkid_partition_get_size(part);

		extend(content, "a partition", sectors * 512);
	}
}

static int add_all(struct content *content, blkid_probe probe, const unsigned char *head)
{
	int r = add_signatures(content, probe, head);

	if (r == 0)
		add_partitions(content, probe);
	return r;
}

/*
 * An MBR does not record its sector size, and a guest sees 512 bytes unless its XML has <blockio>.
 * So assume the device's larger sectors only if the partitions then fit on it.
 */
static bool needs_small_sectors(const struct content *content, blkid_probe probe)
{
	return blkid_probe_get_sectorsize(probe) > 512 &&
	       content->end > (uint64_t)blkid_probe_get_size(probe);
}

static int probe_fd(int fd, struct content *content)
{
	unsigned char head[CONTENT_HEAD];
	blkid_probe probe;
	int r;

	/* Writes through a gate, and those of DRBD's peer, bypass this device's page cache. */
	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	r = io_pread_all(fd, head, sizeof head, 0);
	if (r < 0)
		return r;
	probe = blkid_new_probe();
	if (!probe)
		return -ENOMEM;
	r = -EIO;
	if (blkid_probe_set_device(probe, fd, 0, 0) == 0)
		r = add_all(content, probe, head);
	if (r == 0 && needs_small_sectors(content, probe)) {
		*content = (struct content){ .end = 0 };
		blkid_reset_probe(probe);
		blkid_probe_set_sectorsize(probe, 512);
		r = add_all(content, probe, head);
	}
	blkid_free_probe(probe);
	return r;
}

int content_probe(const char *path, struct content *ret_content, struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);
	int r;

	*ret_content = (struct content){ .end = 0 };
	r = fd < 0 ? -errno : probe_fd(fd, ret_content);
	if (r < 0)
		return error_errno(err, -r, "cannot probe %s", path);
	return 0;
}
