/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzz a backup's manifest, and the check of an image's header. */
#include "lib/admin/backup/manifest.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_auto struct json_object *obj = json_read_object((const char *)data, size, NULL),
				     *again = NULL;
	struct backup_manifest manifest = { .parent = "p", .disks = { { "vda", 0, true } } };

	backup_header_valid(&manifest, manifest.disks, data, size);
	if (!obj || backup_manifest_from_json(obj, &manifest, NULL) < 0)
		return 0;
	array_for_each (file, manifest.files, manifest.nfiles)
		must(!strchr(file->name, '/'));
	again = backup_manifest_to_json(&manifest);
	must(backup_manifest_from_json(again, &manifest, NULL) == 0);
	return 0;
}
