/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and writes the manifest of a backup. */
/* Pure: no I/O, no clock. */
#include "lib/admin/backup/manifest.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/disk/change.h"
#include "lib/util/bytes.h"
#include "lib/util/json_fields.h"

#define FORMAT 1

/* Source: QEMU, docs/interop/qcow2. The numbers are big-endian. */
#define QCOW2_V3 "QFI\373\0\0\0\3"
#define AT_BACKING_OFFSET 8
#define AT_BACKING_LENGTH 16
#define AT_SIZE 24
#define AT_INCOMPATIBLE_FEATURES 72 /* such as an external data file */

const char *const backup_firmware_files[FIRMWARE_FILES] = { "nvram", "tpm" };

static const struct json_field manifest_fields[] = {
	{ "id", JSON_MEMBER(backup_manifest, id), .valid = nonce_valid },
	{ "domain", JSON_MEMBER(backup_manifest, domain), .valid = domain_name_valid },
	{ "uuid", JSON_MEMBER(backup_manifest, uuid), .valid = uuid_valid },
	{ "sequence", JSON_MEMBER(backup_manifest, sequence), .max = INT32_MAX },
	{ "time", JSON_MEMBER(backup_manifest, time), .valid = line_valid },
	{ "frozen", JSON_MEMBER(backup_manifest, frozen) },
	{ "parent", JSON_MEMBER(backup_manifest, parent), .valid = name_valid, .sparse = true },
	{ "parent_id", JSON_MEMBER(backup_manifest, parent_id), .valid = nonce_valid,
	  .sparse = true },
	{ "params", JSON_MEMBER(backup_manifest, params) },
	{ 0 },
};

static const struct json_field disk_fields[] = {
	{ "target", JSON_MEMBER(backup_disk, target), .valid = name_valid },
	{ "bytes", JSON_MEMBER(backup_disk, bytes), .max = DISK_BYTES_MAX },
	{ "incremental", JSON_MEMBER(backup_disk, incremental), .optional = true },
	{ 0 },
};

static const struct json_field file_fields[] = {
	{ "name", JSON_MEMBER(backup_file, name), .valid = name_valid },
	{ "bytes", JSON_MEMBER(backup_file, bytes) },
	{ "xxh128", JSON_MEMBER(backup_file, sum), .valid = nonce_valid },
	{ 0 },
};

struct json_object *backup_manifest_to_json(const struct backup_manifest *manifest)
{
	struct json_object *obj = json_object_new_object(), *array;

	json_add_int(obj, "ferry_backup", FORMAT);
	json_add_fields(obj, manifest_fields, manifest);
	array = json_add_array(obj, "disks");
	array_for_each (disk, manifest->disks, manifest->ndisks)
		json_add_fields(json_append_object(array), disk_fields, disk);
	array = json_add_array(obj, "files");
	array_for_each (file, manifest->files, manifest->nfiles)
		json_add_fields(json_append_object(array), file_fields, file);
	return obj;
}

int backup_manifest_read_disks(struct json_object *disks, struct backup_manifest *manifest,
			       struct ferry_error *err)
{
	if (json_array_length(disks) == 0 || json_array_length(disks) > BACKUP_MAX_DISKS)
		return error_fail(err, EINVAL, "a backup must have 1 to %d disks",
				  BACKUP_MAX_DISKS);
	manifest->ndisks = 0;
	json_for_each (obj, disks) {
		struct backup_disk *disk = &manifest->disks[manifest->ndisks];

		if (json_read_fields(obj, disk_fields, disk, err) < 0)
			return -EINVAL;
		if (backup_find_disk(manifest, disk->target))
			return error_fail(err, EINVAL, "disk %s is listed twice", disk->target);
		manifest->ndisks++;
	}
	return 0;
}

int backup_manifest_from_json(struct json_object *obj, struct backup_manifest *ret_manifest,
			      struct ferry_error *err)
{
	struct json_object *files = json_object_object_get(obj, "files");

	*ret_manifest = (struct backup_manifest){ .nfiles = 0 };
	if (json_get_number(obj, "ferry_backup") != FORMAT)
		return error_fail(err, EINVAL, "not a backup that this version of Ferry can read");
	if (json_array_length(files) > G_N_ELEMENTS(ret_manifest->files))
		return error_fail(err, EINVAL, "too many files");
	if (json_read_fields(obj, manifest_fields, ret_manifest, err) < 0 ||
	    backup_manifest_read_disks(json_object_object_get(obj, "disks"), ret_manifest, err) < 0)
		return -EINVAL;
	json_for_each (file, files)
		if (json_read_fields(file, file_fields,
				     &ret_manifest->files[ret_manifest->nfiles++], err) < 0)
			return -EINVAL;
	array_for_each (disk, ret_manifest->disks, ret_manifest->ndisks) {
		g_autofree char *name = backup_disk_file(disk);

		if (!backup_find_file(ret_manifest, name) ||
		    (disk->incremental && !ret_manifest->parent[0]))
			return error_fail(err, EINVAL, "disk %s has no file or no parent",
					  disk->target);
	}
	if (!backup_find_file(ret_manifest, BACKUP_XML))
		return error_fail(err, EINVAL, BACKUP_XML " is not listed");
	return 0;
}

const struct backup_disk *backup_find_disk(const struct backup_manifest *manifest,
					   const char *target)
{
	array_for_each (disk, manifest->disks, manifest->ndisks)
		if (g_str_equal(disk->target, target))
			return disk;
	return NULL;
}

const struct backup_file *backup_find_file(const struct backup_manifest *manifest, const char *name)
{
	array_for_each (file, manifest->files, manifest->nfiles)
		if (g_str_equal(file->name, name))
			return file;
	return NULL;
}

char *backup_disk_file(const struct backup_disk *disk)
{
	return g_strconcat(disk->target, ".qcow2", NULL);
}

char *backup_disk_backing(const struct backup_manifest *manifest, const struct backup_disk *disk)
{
	g_autofree char *file = backup_disk_file(disk);

	return disk->incremental ? g_build_filename("..", manifest->parent, file, NULL)
				 : g_strdup("");
}

bool backup_header_valid(const struct backup_manifest *manifest, const struct backup_disk *disk,
			 const unsigned char *header, size_t len)
{
	g_autofree char *backing = backup_disk_backing(manifest, disk);
	uint64_t offset, length;

	if (len < AT_INCOMPATIBLE_FEATURES + 8 ||
	    memcmp(header, QCOW2_V3, sizeof QCOW2_V3 - 1) != 0 ||
	    __builtin_bswap64(bytes_get64(header + AT_SIZE)) != disk->bytes ||
	    bytes_get64(header + AT_INCOMPATIBLE_FEATURES) != 0)
		return false;
	offset = __builtin_bswap64(bytes_get64(header + AT_BACKING_OFFSET));
	length = __builtin_bswap32(bytes_get32(header + AT_BACKING_LENGTH));
	return length == strlen(backing) && offset <= len && length <= len - offset &&
	       memcmp(header + offset, backing, length) == 0;
}
