/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports a guest's local checkpoints, and the owner record on DRBD by which they are judged. */
#include "lib/admin/status/stores.h"

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>

#include "lib/admin/cib/inventory.h"
#include "lib/checkpoint/store.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/mountinfo.h"
#include "lib/util/store_name.h"

/* A disk that hangs must not use up the time for the rest of the report. */
#define PEEK_TIMEOUT_MS 2000

#define FSTAB "/etc/fstab"

static int note_checkpoint(void *arg, const char *id, const struct manifest *manifest,
			   const struct ferry_error *cause)
{
	struct json_object *reply = arg;
	uint64_t epoch;

	if (!manifest) {
		json_add_string(reply, "store_error", cause->text);
		return 0;
	}
	if (!json_object_object_get(reply, "saved_uuid"))
		json_add_string(reply, "saved_uuid", manifest->uuid);
	else if (!g_str_equal(json_get_string(reply, "saved_uuid"), manifest->uuid))
		json_add_string(reply, "saved_uuid", "");
	/* An instance whose claim was interrupted may own the next epoch. */
	epoch = manifest->epoch + (manifest->claim[0] ? 1 : 0);
	if (epoch > (uint64_t)json_get_number(reply, "saved_epoch"))
		json_add_u64(reply, "saved_epoch", epoch);
	if (manifest->made_ms > json_get_number(reply, "checkpoint"))
		json_add_int(reply, "checkpoint", manifest->made_ms);
	return 0;
}

/* DOMAIN is the name that the guest's checkpoints have in a store. */
static void search(enum store_kind kind, const char *path, const char *domain,
		   struct json_object *reply)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const struct store store = { kind, path };

	if (store_each(&store, domain, note_checkpoint, reply, &err) < 0)
		json_add_string(reply, "store_error", err.text);
}

/* Whether PATH is DIR or below it. Nothing counts as below the root, which is always mounted. */
static bool is_within(const char *path, const char *dir)
{
	g_autofree char *inner = g_canonicalize_filename(path, "/");
	g_autofree char *outer = g_canonicalize_filename(dir, "/");

	return dir[0] == '/' && g_str_has_prefix(inner, outer) &&
	       (inner[strlen(outer)] == '/' || inner[strlen(outer)] == '\0');
}

/* Whether the directory STORE is on MOUNT_POINT, and nothing is known to be mounted there. */
static bool lacks_mount(const char *store, const char *mount_point)
{
	g_autoptr(GPtrArray) mounts = NULL;
	char real[PATH_MAX];

	/* Compare the name before resolving it, which could hang on an unrelated share. */
	if (!is_within(store, mount_point) &&
	    !(realpath(store, real) && is_within(real, mount_point)))
		return false;
	mounts = mountinfo_read(MOUNTINFO_SELF, NULL);
	if (!mounts || !realpath(mount_point, real))
		return true;
	ptr_array_for_each (const struct mount_info, mount, mounts)
		if (g_str_equal(mount->dir, real))
			return false;
	return true;
}

static int check_fstab(const char *store, struct ferry_error *err)
{
	FILE *fstab = setmntent(FSTAB, "re");
	const struct mntent *entry;
	int r = 0;

	if (!fstab)
		return errno == ENOENT ? 0 : error_errno(err, errno, FSTAB);
	while (r == 0 && (entry = getmntent(fstab)))
		if (lacks_mount(store, entry->mnt_dir))
			r = error_fail(err, ENOMEDIUM, "%s: %s is in " FSTAB ", but not mounted",
				       store, entry->mnt_dir);
	endmntent(fstab);
	return r;
}

/*
 * A bare mount point looks like an empty store. What the cluster mounts, another node can read
 * instead. What fstab(5) lists may be a local disk, with checkpoints that no other node has.
 */
static void search_dir(const char *path, const char *domain, struct json_object *filesystems,
		       struct json_object *reply)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	search(STORE_DIRECTORY, path, domain, reply);
	if (check_fstab(path, &err) < 0)
		json_add_string(reply, "store_error", err.text);
	for (size_t i = 0; i < json_array_length(filesystems); i++)
		if (lacks_mount(path, json_string_at(filesystems, i)))
			json_add_bool(reply, "store_down", true);
}

/* A directory that is missing may be on a file system that is mounted by hand. */
static void search_configured_dir(const char *path, const char *domain,
				  struct json_object *filesystems, struct json_object *reply)
{
	if (!g_file_test(path, G_FILE_TEST_EXISTS))
		json_add_bool(reply, "store_down", true);
	search_dir(path, domain, filesystems, reply);
}

/*
 * Search the backing device, unless the replica is not UpToDate or the domain is active here.
 * Opening the DRBD device could make a demotion fail.
 */
static void search_volume(const struct store_name *store, const char *domain,
			  const struct drbd_state *drbd, struct ferry_deadline deadline,
			  struct json_object *reply)
{
	char path[PATH_MAX];

	if (!drbd_all_uptodate(drbd) || json_get_string(reply, "state")[0] ||
	    drbd_backing_disk(store->resource, store->volume, deadline, path, sizeof path, NULL) <
		    0)
		json_add_bool(reply, "store_down", true);
	else
		search(STORE_VOLUME, path, domain, reply);
}

/* Report the owner record on the volume NUMBER of RESOURCE, if every replica has that record. */
static void report_owner(const char *resource, int number, const struct drbd_state *drbd,
			 struct ferry_deadline deadline, struct json_object *reply)
{
	struct owner_reading record;
	unsigned int block_size;
	char path[PATH_MAX];
	uint64_t bytes;
	int minor = -1;

	/* Otherwise the guest may start on another replica, as it may after a split brain. */
	if (!g_str_equal(drbd->resource, resource) || !drbd_fully_redundant(drbd))
		return;
	drbd_for_each_volume (volume, drbd)
		if (volume->volume == number)
			minor = volume->minor;
	if (minor < 0 || drbd_device_limits(minor, &bytes, &block_size, NULL) < 0 ||
	    drbd_backing_disk(resource, number, deadline, path, sizeof path, NULL) < 0)
		return;
	deadline = deadline_min(deadline, PEEK_TIMEOUT_MS);
	if (owner_disk_peek(path, bytes, deadline, &record, NULL) < 0 ||
	    record.state != OWNER_VALID)
		return;
	json_add_string(reply, "owner_uuid", record.owner.uuid);
	json_add_u64(reply, "owner_epoch", record.owner.epoch);
}

void stores_report(struct json_object *request, struct json_object *filesystems,
		   const struct drbd_state *drbd, struct ferry_deadline deadline,
		   struct json_object *reply)
{
	const char *configured = json_get_string(request, "store");
	const char *gate = json_get_string(request, "gate");
	const bool is_container = json_get_number(request, "kind") == GUEST_CONTAINER;
	g_autofree char *domain = g_strconcat(json_get_string(reply, "name"),
					      is_container ? STORE_CONTAINER_SUFFIX : "", NULL);
	struct store_name store = { .dir = STORE_DEFAULT };

	search_dir(STORE_DEFAULT, domain, filesystems, reply);
	search(STORE_DIRECTORY, STORE_FALLBACK, domain, reply);
	if (configured[0] && store_name_parse(configured, &store, NULL) < 0)
		json_add_string(reply, "store_error", "checkpoint_store is invalid");
	else if (store.is_volume)
		search_volume(&store, domain, drbd, deadline, reply);
	else if (!g_str_equal(store.dir, STORE_DEFAULT))
		search_configured_dir(store.dir, domain, filesystems, reply);

	if (!json_get_number(reply, "checkpoint"))
		return;
	/* The record is where the guest's storage_driver() keeps it. */
	if (gate[0])
		report_owner(gate, 0, drbd, deadline, reply);
	else if (store.is_volume)
		report_owner(store.resource, store.volume, drbd, deadline, reply);
}
