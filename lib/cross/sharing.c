/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Proofs of shared storage. Source: the kernel's ABI documents sysfs-block and sysfs-block-dm. */
#include "lib/cross/sharing.h"

#include <fcntl.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/util/cleanup.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"

#define ATTRIBUTE_MAX 4096

static char *read_attribute(const char *dir, const char *name)
{
	g_autofree char *path = g_build_filename(dir, name, NULL);
	char *text = NULL;

	return io_read_file(path, ATTRIBUTE_MAX, &text, NULL) < 0 ? NULL : g_strstrip(text);
}

/* Other kinds, such as t10, may be made of a model's name and a serial number like "QM00001". */
static bool is_unique(const char *wwid)
{
	return wwid && (g_str_has_prefix(wwid, "naa.") || g_str_has_prefix(wwid, "eui.") ||
			g_str_has_prefix(wwid, "uuid."));
}

/* Adds to the set IDS. Returns false if anything under DIR has no ID. */
static bool collect(const char *dir, GTree *ids)
{
	g_autofree char *partition = read_attribute(dir, "partition");
	g_autofree char *uuid = read_attribute(dir, "dm/uuid");
	g_autofree char *scsi = read_attribute(dir, "device/wwid");
	g_autofree char *nvme = read_attribute(dir, "wwid");
	g_autofree char *below = g_build_filename(dir, partition ? ".." : "slaves", NULL);
	g_autoptr(GDir) slaves = uuid && uuid[0] ? g_dir_open(below, 0, NULL) : NULL;
	bool known = false;
	const char *name;

	if (partition) {
		g_tree_insert(ids, g_strconcat("part", partition, NULL), NULL);
		return collect(below, ids);
	}
	if (is_unique(scsi) || is_unique(nvme)) {
		g_tree_insert(ids, g_strdup(is_unique(scsi) ? scsi : nvme), NULL);
		return true;
	}
	while (slaves && (name = g_dir_read_name(slaves))) {
		g_autofree char *slave = g_build_filename(below, name, NULL);

		known = collect(slave, ids);
		if (!known)
			return false;
	}
	if (known)
		g_tree_insert(ids, g_strdup(uuid), NULL);
	return known;
}

static int compare(const void *a, const void *b, void *arg)
{
	(void)arg;
	return strcmp(a, b);
}

static gboolean append_id(void *key, void *value, void *text)
{
	(void)value;
	g_string_append_printf(text, "%s;", (const char *)key);
	return FALSE;
}

char *sharing_identify_device(const char *dir)
{
	g_autoptr(GTree) ids = g_tree_new_full(compare, NULL, g_free, NULL);
	GString *text = g_string_new(NULL);

	if (collect(dir, ids))
		g_tree_foreach(ids, append_id, text);
	return g_string_free(text, FALSE);
}

/* NULL unless PATH is a block device. */
static char *identify_path(const char *path)
{
	g_autofree char *dir = NULL;
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
		return NULL;
	dir = g_strdup_printf("/sys/dev/block/%u:%u", major(st.st_rdev), minor(st.st_rdev));
	return sharing_identify_device(dir);
}

static char *marker_path(const char *path, const char *id)
{
	ferry_autofree char *real = realpath(path, NULL);

	return g_strconcat(real ? real : path, ".ferry-", id, NULL);
}

char *sharing_begin(const char *path, const char *id)
{
	g_autofree char *marker = marker_path(path, id);
	char *device = identify_path(path);
	ferry_autoclose int fd = -1;

	if (device)
		return device;
	if (path[0] == '/')
		fd = open(marker, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return g_strdup(fd < 0 ? "" : id);
}

bool sharing_check(const char *path, const char *proof)
{
	g_autofree char *device = identify_path(path), *marker = NULL;

	if (device || !nonce_valid(proof))
		return device && device[0] && strcmp(device, proof) == 0;
	marker = marker_path(path, proof);
	return access(marker, F_OK) == 0;
}

void sharing_end(const char *path, const char *proof)
{
	g_autofree char *marker = nonce_valid(proof) ? marker_path(path, proof) : NULL;

	if (marker)
		unlink(marker);
}
