/* SPDX-License-Identifier: GPL-2.0-or-later */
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
#include "lib/util/ocf.h"

static void reaches(struct content *c, const char *type, uint64_t end)
{
	if (end <= c->end)
		return;
	c->end = end;
	snprintf(c->type, sizeof c->type, "%s", type);
}

static void add_header(struct content *c, const char *type, const unsigned char *head)
{
	uint64_t size = content_size(type, head);

	if (size == 0)
		snprintf(c->unsized, sizeof c->unsized, "%s", type);
	reaches(c, type, size);
}

static int add_signatures(struct content *c, blkid_probe probe, const unsigned char *head)
{
	const char *type, *offset;
	int r;

	blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_MAGIC);
	blkid_probe_enable_partitions(probe, 1);
	while ((r = blkid_do_probe(probe)) == 0) {
		if (blkid_probe_lookup_value(probe, "TYPE", &type, NULL) == 0) {
			add_header(c, type, head);
			/* RAID metadata may be at the end of the disk. */
			if (blkid_probe_lookup_value(probe, "SBMAGIC_OFFSET", &offset, NULL) == 0)
				reaches(c, type, strtoull(offset, NULL, 10) + 1);
		}
		/* Other tables end with their last partition. */
		if (blkid_probe_lookup_value(probe, "PTTYPE", &type, NULL) == 0 &&
		    (strcmp(type, "gpt") == 0 || strcmp(type, "PMBR") == 0))
			add_header(c, type, head);
	}
	return r < 0 ? -EIO : 0;
}

static void add_partitions(struct content *c, blkid_probe probe)
{
	blkid_partlist list = blkid_probe_get_partitions(probe);

	for (int i = 0; list && i < blkid_partlist_numof_partitions(list); i++) {
		blkid_partition p = blkid_partlist_get_partition(list, i);
		uint64_t sectors = (uint64_t)blkid_partition_get_start(p) +
				   (uint64_t)blkid_partition_get_size(p);

		reaches(c, "a partition", sectors * 512);
	}
}

static int probe_fd(int fd, struct content *c)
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
	r = blkid_probe_set_device(probe, fd, 0, 0) == 0 ? add_signatures(c, probe, head) : -EIO;
	if (r == 0)
		add_partitions(c, probe);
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
		return error_set(err, OCF_ERR_GENERIC, -r, "cannot probe %s: %s", path,
				 strerror(-r));
	return 0;
}
