/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copies an export to a new backup, with qemu-img. */
#include "lib/admin/backup/backup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "lib/admin/backup/export.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/secret.h"
#include "lib/util/units.h"

/* Small clusters store no more than has changed, but their tables cannot cover a larger disk. */
#define SMALL_CLUSTERS_MAX (UINT64_C(2) << 40)

struct copy {
	const struct backup_opts *opts;
	struct backup *backup;
	GPtrArray *chain; /* of the parent; NULL for a full backup */
	struct nbd_export client;
};

static void copy_clear(struct copy *copy)
{
	export_close(&copy->client);
	g_clear_pointer(&copy->chain, g_ptr_array_unref);
}

static int describe(const struct admin_guest *guest, struct backup_manifest *manifest,
		    struct ferry_error *err)
{
	g_autoptr(GPtrArray) params = inventory_params(guest->view.guest, guest->home);
	g_autoptr(GString) text = g_string_new(NULL);

	ptr_array_for_each (const char, param, params) {
		g_autofree char *word = g_shell_quote(param);

		if (!g_regex_match_simple("^(config|gate|domain|CRM_meta_\\w+)=|=$", param,
					  G_REGEX_RAW, 0))
			g_string_append_printf(text, "%s%s", text->len ? " " : "", word);
	}
	if (g_strlcpy(manifest->params, text->str, sizeof manifest->params) >=
	    sizeof manifest->params)
		return error_fail(err, E2BIG, "the parameters of %s are too long", guest->id);
	if (!guest->def->uuid[0])
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s has no <uuid>, by which its backups are known; add one with "
				 "ferry edit",
				 guest->id);
	strcpy(manifest->domain, guest->def->name);
	strcpy(manifest->uuid, guest->def->uuid);
	return nonce_generate(manifest->id, err);
}

/* A chain is deleted as a whole, so it must not be longer than the number of backups to keep. */
static void choose_parent(struct copy *copy, const char *series)
{
	struct backup_manifest *manifest = &copy->backup->manifest;
	g_autoptr(GPtrArray) earlier = backup_list(series, manifest->uuid), chain = NULL;
	const struct backup *latest = earlier->len > 0 ? earlier->pdata[0] : NULL;
	const char *name = latest ? strrchr(latest->path, '/') + 1 : "";
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	manifest->sequence = latest ? latest->manifest.sequence + 1 : 1;
	if (!latest || !copy->opts->incremental || !name_valid(name))
		return;
	r = backup_load_chain(latest->path, &chain, &cause);
	if (chain->len >= BACKUP_CHAIN_MAX || (copy->opts->keep && chain->len >= copy->opts->keep))
		return;
	if (r < 0 || backup_verify_chain(chain, copy->opts->progress, &cause) < 0) {
		log_warning("making a full backup: %s", cause.text);
		return;
	}
	strcpy(manifest->parent, name);
	strcpy(manifest->parent_id, latest->manifest.id);
	copy->chain = take_ptr(chain);
}

static int write_file(struct backup *backup, const char *name, const void *data, size_t len,
		      struct ferry_error *err)
{
	g_autofree char *path = g_build_filename(backup->path, name, NULL);
	const int r = io_replace_file(path, data, len, 0600);

	if (r < 0)
		return file_error(path, r, err);
	return backup_add_file(backup, name, err);
}

/* Store all that the ANSWER of the export has. */
static int store_answer(struct backup *backup, struct json_object *answer, struct ferry_error *err)
{
	ferry_cleanup(firmware_state_clear) struct firmware_state state = { 0 };
	g_autoptr(GDateTime) now = g_date_time_new_now_utc();
	g_autofree char *time = g_date_time_format(now, "%Y-%m-%dT%H:%M:%SZ");
	const char *xml = json_get_string(answer, "xml");
	int r = backup_manifest_read_disks(json_object_object_get(answer, "disks"),
					   &backup->manifest, err);

	g_strlcpy(backup->manifest.time, time, sizeof backup->manifest.time);
	backup->manifest.frozen = json_get_bool(answer, "frozen");
	if (r == 0)
		r = write_file(backup, BACKUP_XML, xml, strlen(xml), err);
	if (r == 0)
		r = export_read_firmware(answer, &state, err);
	for (int i = 0; r == 0 && i < FIRMWARE_FILES; i++)
		if (state.files[i])
			r = write_file(backup, backup_firmware_files[i],
				       g_bytes_get_data(state.files[i], NULL),
				       g_bytes_get_size(state.files[i]), err);
	return r;
}

/* Returns the export of DISK behind the throttle group "limit". The caller frees the name. */
static char *format_source(const struct copy *copy, const struct backup_disk *disk)
{
	return g_strdup_printf("json:{'driver':'raw','file':{'driver':'throttle','throttle-group':'"
			       "limit','file':{'driver':'nbd','export':'%s','server':{'type':'unix'"
			       ",'path':'%s'}}}}",
			       disk->target, copy->client.socket);
}

/*
 * An incremental image begins as an empty overlay on the export. Its rebase onto the parent stores
 * whatever differs between the two. That needs no bitmap, which a migration or a crash would lose.
 */
static int store_differences(struct copy *copy, const struct backup_disk *disk, const char *limit,
			     const char *path, struct ferry_error *err)
{
	g_autofree char *backing = backup_disk_backing(&copy->backup->manifest, disk),
			*source = format_source(copy, disk);
	g_autofree char *options =
		g_strdup_printf("size=%" G_GUINT64_FORMAT ",cluster_size=%s", disk->bytes,
				disk->bytes <= SMALL_CLUSTERS_MAX ? "4k" : "64k");
	g_autoptr(GString) image = g_string_new(path);
	ferry_cleanup(backup_image_close) struct backup_image parent = { 0 };
	int r = export_run(&copy->client,
			   ARGV("qemu-img", "create", "-q", "-f", "qcow2", "-o", options, "-u",
				"-F", "raw", "-b", source, path),
			   disk, err);

	if (r == 0)
		r = backup_image_open(copy->chain->pdata[0], copy->chain, disk->target, &parent,
				      err);
	if (r < 0)
		return r;
	/* QEMU would cache the tables of the whole disk, although each is needed only once. */
	g_string_replace(image, ",", ",,", 0);
	g_string_prepend(image, "driver=qcow2,l2-cache-size=256k,file.filename=");
	r = export_run(&copy->client,
		       ARGV("qemu-img", "rebase", "-p", limit, "-F", "qcow2", "-b", parent.name,
			    "--image-opts", image->str),
		       disk, err);
	if (r < 0)
		return r;
	return export_run(&copy->client,
			  ARGV("qemu-img", "rebase", "-u", "-f", "qcow2", "-F", "qcow2", "-b",
			       backing, path),
			  disk, err);
}

static int copy_disk(struct copy *copy, const struct backup_disk *disk, struct ferry_error *err)
{
	g_autofree char *name = backup_disk_file(disk),
			*path = g_build_filename(copy->backup->path, name, NULL);
	g_autofree char *source = format_source(copy, disk);
	g_autofree char *limit = g_strdup_printf("--object=throttle-group,id=limit,limits.bps-"
						 "total=%" G_GUINT64_FORMAT,
						 (uint64_t)copy->opts->bandwidth_mib * MIB);
	/* Only a descriptor that is open by then is sure to learn of an error in the writeback. */
	ferry_autoclose int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	ferry_cleanup(backup_image_close) struct backup_image image = { 0 };
	int r;

	if (fd < 0)
		return error_errno(err, errno, "%s", path);
	if (disk->incremental)
		r = store_differences(copy, disk, limit, path, err);
	else
		r = export_run(&copy->client,
			       ARGV("qemu-img", "convert", "-p", "-W", limit, "-O", "qcow2", source,
				    path),
			       disk, err);
	if (r == 0)
		trace_event("image-written", "%s", path);
	if (r == 0)
		r = backup_add_file(copy->backup, name, err);
	if (r == 0 && fsync(fd) < 0)
		r = error_errno(err, errno, "%s", path);
	if (r == 0)
		r = backup_verify_header(copy->backup, disk, err);
	if (r < 0 || !copy->opts->verify)
		return r;
	r = backup_image_open(copy->backup, copy->chain, disk->target, &image, err);
	if (r < 0)
		return r;
	r = export_run(&copy->client,
		       ARGV("qemu-img", "compare", "-p", limit, "-f", "qcow2", image.name, source),
		       disk, err);
	return error_wrap(err, r, "--verify");
}

static int copy_guest(struct copy *copy, const struct admin_guest *guest, struct ferry_error *err)
{
	const struct backup *parent = copy->chain ? copy->chain->pdata[0] : NULL;
	struct backup_manifest *manifest = &copy->backup->manifest;
	int r = export_open(&copy->client, guest,
			    JSON_STRINGS({ "xml", guest->xml }, { "scratch", copy->opts->scratch }),
			    err);

	if (r == 0)
		r = store_answer(copy->backup, copy->client.answer, err);
	if (r < 0)
		return r;
	array_for_each (disk, manifest->disks, manifest->ndisks) {
		disk->incremental = parent && backup_find_disk(&parent->manifest, disk->target);
		r = copy_disk(copy, disk, err);
		if (r < 0)
			return r;
		trace_event("disk-backed-up", "%s: %s", guest->id, disk->target);
	}
	return export_finish(&copy->client, err);
}

/* A backup that has not been published is of no use, and the guest's lock excludes another. */
static void remove_partial(const char *partial)
{
	DIR *dir = fdopendir(open(partial, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
	const struct dirent *entry;

	if (!dir)
		return;
	while ((entry = readdir(dir)))
		unlinkat(dirfd(dir), entry->d_name, 0);
	closedir(dir);
	rmdir(partial);
}

static int make_partial(const char *series, const char *partial, struct ferry_error *err)
{
	const int r = io_make_dirs(series, 0700);

	if (r < 0)
		return file_error(series, r, err);
	remove_partial(partial);
	return mkdir(partial, 0700) < 0 ? error_errno(err, errno, "%s", partial) : 0;
}

int backup_run(const struct admin_guest *guest, const struct backup_opts *opts,
	       struct backup *ret_backup, GPtrArray *pruned, struct ferry_error *err)
{
	ferry_cleanup(copy_clear) struct copy copy = { opts, ret_backup,
						       .client.progress = opts->progress };
	g_autofree char *series = g_build_filename(opts->directory, guest->def->name, NULL);
	g_autofree char *partial = g_strconcat(series, "/.ferry-partial-", guest->def->uuid, NULL);
	int r = admin_guest_require_steady(guest, err);

	if (r == 0 && guest->state.state == STATE_STOPPED)
		r = admin_guest_require_no_overlay(guest, err);
	if (r == 0)
		r = describe(guest, &ret_backup->manifest, err);
	if (r == 0)
		r = make_partial(series, partial, err);
	if (r < 0)
		return r;
	ret_backup->path = g_strdup(partial);
	choose_parent(&copy, series);
	r = copy_guest(&copy, guest, err);
	/* This comes first, because the directory may hang. */
	export_close(&copy.client);
	if (r == 0)
		r = backup_publish(ret_backup, err);
	if (r < 0)
		remove_partial(partial);
	if (r < 0 || opts->keep == 0)
		return r;
	r = backup_prune(series, guest->def->uuid, opts->keep, pruned, err);
	return error_wrap(err, r, "%s is complete, but --keep has failed", ret_backup->path);
}
