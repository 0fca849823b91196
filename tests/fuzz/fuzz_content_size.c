/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest controls the headers on its disk: none may cause an out-of-bounds read. */
#include <string.h>

#include "lib/owner/content_size.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const types[] = { "ext4",	"xfs",	"btrfs",       "vfat",
					     "iso9660", "swap", "LVM2_member", "gpt" };
	unsigned char head[CONTENT_HEAD] = { 0 };

	if (size > 0)
		memcpy(head, data, size < sizeof head ? size : sizeof head);
	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		content_size(types[i], head);
	must(content_size("crypto_LUKS", head) == 0);
	return 0;
}
