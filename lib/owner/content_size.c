/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Size fields of superblocks and partition tables. */
/* Pure: no I/O, no clock. */
#include "lib/owner/content_size.h"

#include "lib/util/bytes.h"

static uint64_t mul_saturate(uint64_t count, uint64_t unit)
{
	uint64_t bytes;

	return __builtin_mul_overflow(count, unit, &bytes) ? UINT64_MAX : bytes;
}

static uint32_t get_le16(const unsigned char *p)
{
	return bytes_get32(p) & 0xffff;
}

static uint64_t ext_size(const unsigned char *head)
{
	const unsigned char *super = head + 1024;
	uint64_t blocks = bytes_get32(super + 0x4);
	uint32_t log_block_size = bytes_get32(super + 0x18);

	if (bytes_get32(super + 0x60) & 0x80) /* INCOMPAT_64BIT */
		blocks |= (uint64_t)bytes_get32(super + 0x150) << 32;
	return log_block_size > 6 ? 0 : mul_saturate(blocks, 1024U << log_block_size);
}

static uint64_t xfs_size(const unsigned char *head)
{
	return mul_saturate(__builtin_bswap64(bytes_get64(head + 8)), /* sb_dblocks, big-endian */
			    __builtin_bswap32(bytes_get32(head + 4)));
}

static uint64_t btrfs_size(const unsigned char *head)
{
	return bytes_get64(head + 0x10000 + 0xd1); /* dev_item.total_bytes */
}

static uint64_t fat_size(const unsigned char *head)
{
	return mul_saturate(get_le16(head + 19) ? get_le16(head + 19) : bytes_get32(head + 32),
			    get_le16(head + 11));
}

static uint64_t iso_size(const unsigned char *head)
{
	const unsigned char *primary = head + 16 * 2048;

	if (primary[0] == 1)
		return mul_saturate(bytes_get32(primary + 80), get_le16(primary + 128));
	return 0;
}

static uint64_t swap_size(const unsigned char *head)
{
	for (size_t page = 4096; page <= 65536; page *= 2)
		if (memcmp(head + page - 10, "SWAPSPACE2", 10) == 0)
			return mul_saturate(bytes_get32(head + 1028) + 1ULL, page); /* last_page */
	return 0;
}

/* The label points to the PV header, where the size follows a UUID of 32 bytes. */
static uint64_t pv_size(const unsigned char *head)
{
	for (const unsigned char *label = head; label < head + 4 * 512; label += 512)
		if (memcmp(label, "LABELONE", 8) == 0 && bytes_get32(label + 20) < 512)
			return bytes_get64(label + bytes_get32(label + 20) + 32);
	return 0;
}

/* The size includes the backup header, whose place is in the primary one in the second sector. */
static uint64_t gpt_size(const unsigned char *head)
{
	for (size_t sector = 512; sector <= 4096; sector *= 2)
		if (memcmp(head + sector, "EFI PART", 8) == 0)
			return mul_saturate(bytes_get64(head + sector + 32) + 1, sector);
	return 0;
}

uint64_t content_size(const char *type, const unsigned char *head)
{
	static const struct {
		const char *type;
		uint64_t (*size)(const unsigned char *head);
	} types[] = {
		{ "ext2", ext_size },	 { "ext3", ext_size },	  { "ext4", ext_size },
		{ "xfs", xfs_size },	 { "btrfs", btrfs_size }, { "vfat", fat_size },
		{ "iso9660", iso_size }, { "swap", swap_size },	  { "LVM2_member", pv_size },
		{ "gpt", gpt_size },	 { "PMBR", gpt_size },
	};

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(type, types[i].type) == 0)
			return types[i].size(head);
	return 0;
}
