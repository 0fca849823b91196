/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of this node's disks a synchronization may overwrite. */
#include "lib/colo/images.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>

#include "lib/colo/host.h"
#include "lib/util/blockdev.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/sharing.h"
#include "lib/vm/virt/block.h"
#include "lib/vm/virt/hypervisor.h"

#define IMAGES_FORMAT 1
#define SAMPLE_SIZE (16 << 20)

/* Only a disk that is full of zeros has to be read to its end. */
#define READ_TIMEOUT_MS 60000
#define EMPTY_IMAGE "json:{\"file\":{\"driver\":\"null-co\",\"size\":0}}"

static const struct statefile images_file = { STATEFILE_LIB "/colo", ".images", domain_name_valid };

/* *RET_RECORD stays NULL if there is none. The caller releases it, even after an error. */
static int read_record(const char *domain, struct json_object **ret_record, struct ferry_error *err)
{
	int r = statefile_read_json(&images_file, domain, ret_record, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (json_get_number(*ret_record, "format") == IMAGES_FORMAT)
		return 0;
	r = error_set(err, OCF_ERR_INSTALLED, EPROTONOSUPPORT,
		      "has an unknown format; upgrade Ferry");
	return statefile_error(&images_file, domain, r, err);
}

static struct json_object *new_record(void)
{
	struct json_object *record = json_object_new_object();

	json_add_int(record, "format", IMAGES_FORMAT);
	return record;
}

static int count_images(struct json_object *images)
{
	return json_object_is_type(images, json_type_object) ? json_object_object_length(images)
							     : 0;
}

/* The IDs by path that RECORD has under KEY. An empty object is added if there are none. */
static struct json_object *need_images(struct json_object *record, const char *key)
{
	struct json_object *images = json_object_object_get(record, key);

	return count_images(images) ? images : json_add_object(record, key);
}

/* The caller frees *RET_PATH. */
static int get_path(const struct colo_opts *opts, const struct domxml_disk *disk,
		    struct ferry_deadline deadline, char **ret_path, struct ferry_error *err)
{
	virt_autoconn struct virt_conn *conn = NULL;
	int r;

	if (!disk->pool[0]) {
		*ret_path = g_canonicalize_filename(disk->source, "/");
		return 0;
	}
	r = virt_open_local(opts->hypervisor, deadline, &conn, err);
	if (r < 0)
		return r;
	return virt_get_volume_path(conn, disk->pool, disk->source, ret_path, err);
}

/*
 * Whether IMAGES records the disk with this ID at PATH. Earlier releases recorded "device" or ""
 * for a device without a UUID or WWID, and for a partition the ID of its disk.
 */
static bool is_recorded(struct json_object *images, const char *path, const char *id)
{
	const char *known = json_get_string(images, path);

	if (!json_object_object_get(images, path))
		return false;
	if (!known[0] || strcmp(known, "device") == 0)
		return g_str_has_prefix(id, "device ");
	return g_str_has_prefix(id, known) && blockdev_ids_overlap(known, id);
}

/* What this node knows about the guest's disks. */
struct proof {
	struct json_object *images; /* IDs by path, if they were recorded for this guest */
	const struct domxml *config; /* or else a definition whose disks are the guest's */
	struct json_object *discarded; /* IDs by path, which the administrator has given up */
	bool given_up; /* any disk may be overwritten, unless the primary shares it */
	struct json_object *offers; /* the primary's, from sharing_begin() */
};

static bool is_proved(const struct proof *proof, const struct domxml_disk *disk, const char *path,
		      const char *id)
{
	for (unsigned int i = 0; proof->config && i < proof->config->ndisks; i++) {
		const struct domxml_disk *known = &proof->config->disks[i];

		if (colo_disk_is_replicated(known) && strcmp(known->source, disk->source) == 0 &&
		    strcmp(known->pool, disk->pool) == 0)
			return true;
	}
	return is_recorded(proof->images, path, id) || is_recorded(proof->discarded, path, id);
}

static enum sharing get_sharing(const struct proof *proof, const struct domxml_disk *disk)
{
	json_for_each (offer, proof->offers) {
		if (strcmp(json_get_string(offer, "target"), disk->target) != 0)
			continue;
		/* Only the top image is overwritten, so ignore its backing files. */
		json_object_object_del(offer, "backing");
		return sharing_check(offer);
	}
	return SHARING_UNKNOWN;
}

/* Say that the disk has or may have data; NULL if it is all zeros. The caller frees the text. */
static char *describe_data(const struct domxml_disk *disk, const char *path,
			   struct ferry_deadline deadline)
{
	const char *const compare[] = { "qemu-img", "compare", "-q", "-f",	  disk->format,
					"-F",	    "raw",     path, EMPTY_IMAGE, NULL };
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = run(compare, NULL, deadline, &result, &cause);

	if (r == 0 && result.status == 0)
		return NULL;
	if (r == 0 && result.status == 1)
		return g_strdup("has data");
	return g_strdup_printf("may have data (%s)", r < 0 ? cause.text : result.err);
}

/*
 * Say which other domain with XML in DIR uses the disk with this ID; NULL if none does. The caller
 * frees the text.
 */
static char *describe_user(const struct colo_opts *opts, const char *dir, const char *id,
			   struct ferry_deadline deadline)
{
	g_autoptr(GDir) files = g_dir_open(dir, 0, NULL);
	const char *name;

	while (files && (name = g_dir_read_name(files))) {
		g_autofree char *file = g_build_filename(dir, name, NULL), *xml = NULL;
		g_autofree struct domxml *def = NULL;
		size_t len;

		if (!g_str_has_suffix(name, ".xml") ||
		    io_read_file(file, DOMXML_MAX, &xml, &len) < 0 ||
		    domxml_new(xml, len, &def, NULL) < 0 || strcmp(def->name, opts->domain) == 0)
			continue;
		domxml_for_each_disk (disk, def) {
			g_autofree char *path = NULL, *other = NULL;

			if (get_path(opts, disk, deadline, &path, NULL) == 0 &&
			    blockdev_get_id(path, &other) == 0 && blockdev_ids_overlap(id, other))
				return g_strconcat("is a disk of the domain ", def->name, NULL);
		}
	}
	return NULL;
}

/* Check that a synchronization may overwrite DISK, which is at PATH on this node. */
static int check_disk(const struct colo_opts *opts, const struct proof *proof,
		      const struct domxml_disk *disk, const char *path,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	const enum sharing sharing = get_sharing(proof, disk);
	g_autofree char *id = NULL, *problem = NULL, *quoted = g_shell_quote(path);
	int r = blockdev_get_id(path, &id);

	/* A synchronization would overwrite the disk that it reads. */
	if (sharing == SHARING_PROVED)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is the same disk on both nodes, and COLO needs one on each; "
				 "move it to local storage",
				 path);
	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s: %s", path, strerror(-r));
	if (is_proved(proof, disk, path, id))
		return 0;
	problem = describe_user(opts, hypervisor_get()->config_dir, id, deadline);
	if (!problem)
		problem = describe_user(opts, CONFIG_DIR, id, deadline);
	if (!problem && !proof->given_up)
		problem = describe_data(disk, path, deadline);
	if (problem)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "%s %s, and is not known to be this guest's; to have it "
				 "overwritten unless the nodes share it, run on that node: "
				 "ferry-colo discard %s --disk %s --yes",
				 path, problem, opts->domain, quoted);
	if (sharing == SHARING_DISPROVED)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENODATA,
			 "%s may be the same disk on both nodes; if each has its own, run on that "
			 "node: ferry-colo discard %s --disk %s --assume-local --yes",
			 path, opts->domain, quoted);
}

/* The path of a read-only disk of DEF that is in KNOWN and not in EXCEPT. The caller frees it. */
static char *find_read_only(const struct colo_opts *opts, const struct domxml *def,
			    struct json_object *known, struct json_object *except,
			    struct ferry_deadline deadline)
{
	domxml_for_each_disk (disk, def) {
		g_autofree char *path = NULL, *id = NULL;

		if (disk->readonly && get_path(opts, disk, deadline, &path, NULL) == 0 &&
		    json_object_object_get(known, path) && blockdev_get_id(path, &id) == 0 &&
		    is_recorded(known, path, id) && !is_recorded(except, path, id))
			return take_ptr(path);
	}
	return NULL;
}

/*
 * Refuse a read-only disk that this node last had as a writable one. The primary may have written
 * to it since, and read-only disks are not synchronized.
 */
static int check_read_only(const struct colo_opts *opts, const struct domxml *def,
			   struct json_object *record, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	struct json_object *discarded = json_object_object_get(record, "discarded");
	g_autofree char *path = find_read_only(opts, def, json_object_object_get(record, "images"),
					       discarded, deadline);
	g_autofree char *quoted = NULL;

	if (!path)
		path = find_read_only(opts, def, json_object_object_get(record, "outdated"),
				      discarded, deadline);
	if (!path)
		return 0;
	quoted = g_shell_quote(path);
	return error_set(err, OCF_ERR_INSTALLED, ESTALE,
			 "the read-only %s may be outdated; copy it from the primary, and then "
			 "run on that node: ferry-colo discard %s --disk %s --yes",
			 path, opts->domain, quoted);
}

struct json_object *colo_images_sample(const struct colo_opts *opts, const struct domxml *def,
				       struct ferry_deadline deadline)
{
	struct json_object *samples = json_object_new_object();
	g_autofree guchar *data = g_malloc(SAMPLE_SIZE);

	domxml_for_each_disk (disk, def) {
		g_autofree char *path = NULL, *digest = NULL, *sample = NULL;
		ferry_autoclose int fd = -1;
		ssize_t len;

		if (!disk->readonly || strcmp(disk->device, "disk") != 0 ||
		    get_path(opts, disk, deadline, &path, NULL) < 0)
			continue;
		fd = open(path, O_RDONLY | O_CLOEXEC);
		len = fd < 0 ? -1 : read(fd, data, SAMPLE_SIZE);
		if (len < 0)
			continue;
		digest = g_compute_checksum_for_data(G_CHECKSUM_SHA256, data, (size_t)len);
		sample = g_strdup_printf("%lld %s", (long long)lseek(fd, 0, SEEK_END), digest);
		json_add_string(samples, disk->target, sample);
	}
	return samples;
}

/*
 * Refuse a local config file with another UUID than DEF. After a takeover, this node would boot
 * that other guest, or mistake its QEMU for this guest's.
 */
static int check_config(const struct colo_opts *opts, const struct domxml *config,
			const struct domxml *def, struct ferry_error *err)
{
	if (!config || !config->uuid[0] || strcmp(config->uuid, def->uuid) == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "%s has the UUID of another guest; move it away", opts->config);
}

/* Whether RECORD has another path than PATH under KEY. Earlier releases recorded none. */
static bool has_moved(struct json_object *record, const char *key, const char *path)
{
	return json_object_object_get(record, key) &&
	       strcmp(json_get_string(record, key), path) != 0;
}

/*
 * Refuse existing firmware files that are not known to be this guest's. libvirt names the NVRAM
 * file after the domain, but a renamed domain keeps its file, so the name proves nothing.
 */
static int check_firmware(struct json_object *record, bool had_guest,
			  const struct domxml_firmware *files, struct ferry_error *err)
{
	if ((!had_guest || has_moved(record, "nvram", files->nvram)) &&
	    access(files->nvram, F_OK) == 0)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "%s has UEFI variables that are not known to be this guest's; "
				 "move it away, and correct the <nvram> of any other domain that "
				 "uses it",
				 files->nvram);
	if ((!had_guest || has_moved(record, "tpm", files->tpm)) && access(files->tpm, F_OK) == 0)
		return error_set(err, OCF_ERR_INSTALLED, EEXIST,
				 "%s has TPM state that is not known to be this guest's; move it "
				 "away",
				 files->tpm);
	return 0;
}

int colo_images_check(const struct colo_opts *opts, const struct domxml *def,
		      struct json_object *offers, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;
	g_autofree struct domxml *config = NULL;
	g_autofree char *xml = NULL;
	struct proof proof = { .offers = offers };
	enum colo_disk state;
	bool current;
	int r = read_record(opts->domain, &record, err);

	if (r < 0)
		return r;
	if (opts->config)
		colo_config_load(opts, &xml, &config, NULL);
	proof.given_up = json_get_bool(record, "given_up");
	proof.discarded = json_object_object_get(record, "discarded");
	/* While a guest is not configured, its disks may be put to another use. */
	current = opts->config && !json_get_bool(record, "forgotten");
	/* If this node's XML has no UUID, the other node may have booted the guest with any. */
	if (current && (strcmp(json_get_string(record, "uuid"), def->uuid) == 0 ||
			(config && !config->uuid[0])))
		proof.images = json_object_object_get(record, "images");
	/* After a claim, and from earlier releases, only the state of the disks is recorded. */
	if (!proof.given_up && !json_object_object_get(record, "images") &&
	    colo_disk_read(opts->domain, &state, NULL) == 0 && state != COLO_DISK_UNKNOWN)
		proof.config = config;
	if (proof.given_up || (!proof.images && !proof.config)) {
		r = check_config(opts, config, def, err);
		if (r < 0)
			return r;
	}
	if (!proof.given_up) {
		r = check_firmware(record, proof.images || proof.config, &def->firmware, err);
		if (r < 0)
			return r;
	}

	deadline = deadline_min(deadline, READ_TIMEOUT_MS);
	domxml_for_each_disk (disk, def) {
		g_autofree char *path = NULL;

		if (!colo_disk_is_replicated(disk))
			continue;
		r = get_path(opts, disk, deadline, &path, err);
		if (r == 0)
			r = check_disk(opts, &proof, disk, path, deadline, err);
		if (r < 0)
			return error_wrap(err, r, "disk %s", disk->target);
	}
	return check_read_only(opts, def, record, deadline, err);
}

/* Add the IDs of DEF's replicated disks to IMAGES, by path. Those in KEPT take precedence. */
static int list_images(const struct colo_opts *opts, const struct domxml *def,
		       struct json_object *kept, struct json_object *images,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	domxml_for_each_disk (disk, def) {
		g_autofree char *path = NULL, *id = NULL;
		int r;

		if (!colo_disk_is_replicated(disk))
			continue;
		r = get_path(opts, disk, deadline, &path, err);
		if (r < 0)
			return r;
		r = blockdev_get_id(path, &id);
		if (r < 0)
			return file_error(path, r, err);
		json_add_string(images, path,
				json_object_object_get(kept, path) ? json_get_string(kept, path)
								   : id);
	}
	return 0;
}

/* The path of a disk in IMAGES that takes the place of one in KNOWN, or NULL. */
static const char *find_replacement(struct json_object *images, struct json_object *known)
{
	struct json_object_iter image;
	const char *added = NULL;
	int missing = count_images(known);

	json_object_object_foreachC(images, image)
	{
		if (!json_object_object_get(known, image.key))
			added = image.key;
		else if (is_recorded(known, image.key, json_object_get_string(image.val)))
			missing--;
		else
			return image.key;
	}
	return missing ? added : NULL;
}

/* The path of a disk that is both in IMAGES and in KNOWN, or NULL. */
static const char *find_recorded(struct json_object *images, struct json_object *known)
{
	struct json_object_iter image;

	json_object_object_foreachC(images, image)
	{
		if (is_recorded(known, image.key, json_object_get_string(image.val)))
			return image.key;
	}
	return NULL;
}

int colo_images_check_boot(const struct colo_opts *opts, const struct domxml *def,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL, *images = json_object_new_object();
	g_autofree char *read_only = NULL;
	const char *path;
	int r = read_record(opts->domain, &record, err);

	if (r < 0)
		return r;
	r = list_images(opts, def, NULL, images, deadline, err);
	if (r < 0)
		return r;
	path = find_replacement(images, json_object_object_get(record, "images"));
	if (!path)
		path = find_recorded(images, json_object_object_get(record, "outdated"));
	if (!path)
		path = read_only =
			find_read_only(opts, def, json_object_object_get(record, "outdated"), NULL,
				       deadline);
	if (!path)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ESTALE,
			 "%s is not the disk that the guest last had here; correct %s, or to "
			 "overwrite the other node's copy with it, run: ferry-colo claim %s "
			 "--force",
			 path, opts->config, opts->domain);
}

/* -ESTALE if the firmware file PATH is outdated, or the one under KEY is missing or replaced. */
static int check_recorded(const struct colo_opts *opts, struct json_object *record, const char *key,
			  const char *path, const char *what, struct ferry_error *err)
{
	const char *known = json_get_string(record, key);

	if (json_object_object_get(json_object_object_get(record, "outdated"), path))
		return error_set(err, OCF_ERR_INSTALLED, ESTALE,
				 "the guest's %s, %s, may be newer on the other node; remove them "
				 "from %s, or to use these, run: ferry-colo claim %s --force",
				 what, path, opts->config, opts->domain);
	if (!known[0] || (access(known, F_OK) == 0 && (!path[0] || strcmp(known, path) == 0)))
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ESTALE,
			 "the guest's %s, %s, are missing or not in %s; correct that, "
			 "or to give them up on both nodes, run: ferry-colo claim %s --force",
			 what, known, opts->config, opts->domain);
}

int colo_images_check_firmware(const struct colo_opts *opts, const struct domxml *def,
			       struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;
	int r = read_record(opts->domain, &record, err);

	if (r < 0)
		return r;
	r = check_recorded(opts, record, "nvram", def->firmware.nvram, "UEFI variables", err);
	if (r < 0)
		return r;
	return check_recorded(opts, record, "tpm", def->firmware.tpm, "TPM data", err);
}

/* Add the disks in KNOWN that IMAGES lacks to OUTDATED. Returns whether there are any. */
static bool add_omitted(struct json_object *outdated, struct json_object *known,
			struct json_object *images)
{
	struct json_object_iter image;
	bool any = false;

	if (count_images(known) == 0)
		return false;
	json_object_object_foreachC(known, image)
	{
		if (json_object_object_get(images, image.key))
			continue;
		json_add_string(outdated, image.key, json_get_string(known, image.key));
		any = true;
	}
	return any;
}

/* Likewise for a file of the firmware, which was at KNOWN and is now at PATH. Either may be "". */
static bool add_omitted_file(struct json_object *outdated, const char *known, const char *path)
{
	json_object_object_del(outdated, path);
	if (!known[0] || strcmp(known, path) == 0)
		return false;
	json_add_string(outdated, known, "firmware");
	return true;
}

/* Carry the "copies" (see colo_images_mark_copies()) over from OLD to the new RECORD. */
static void keep_copies(struct json_object *record, struct json_object *old)
{
	add_omitted(json_add_object(record, "copies"), json_object_object_get(old, "copies"), NULL);
}

int colo_images_record(const struct colo_opts *opts, const struct domxml *def,
		       enum colo_images_use use, struct ferry_deadline deadline)
{
	json_auto struct json_object *record = new_record(), *old = NULL;
	struct json_object *images, *outdated, *known = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	bool omits = false;
	int r;

	if (read_record(opts->domain, &old, NULL) == 0)
		known = json_object_object_get(old, "images");
	json_add_string(record, "uuid", def->uuid);
	json_add_string(record, "nvram", def->firmware.nvram);
	json_add_string(record, "tpm", def->firmware.tpm);
	images = json_add_object(record, "images");
	outdated = json_add_object(record, "outdated");
	keep_copies(record, old);
	r = list_images(opts, def, use == COLO_IMAGES_RUNNING ? known : NULL, images, deadline,
			&err);
	add_omitted(outdated, json_object_object_get(old, "outdated"), images);
	if (use == COLO_IMAGES_SYNC) {
		omits = add_omitted(outdated, known, images);
		/* These have passed check_read_only(). */
		for (char *path; (path = find_read_only(opts, def, outdated, NULL, deadline));
		     g_free(path))
			json_object_object_del(outdated, path);
		omits |= add_omitted_file(outdated, json_get_string(old, "nvram"),
					  def->firmware.nvram);
		omits |= add_omitted_file(outdated, json_get_string(old, "tpm"), def->firmware.tpm);
	}
	if (r == 0)
		r = statefile_write_json(&images_file, opts->domain, record, &err);
	if (r < 0)
		log_warning("%s: cannot record its disks: %s", opts->domain, err.text);
	/* A guest must be protected even if the file system of the record is full. */
	return omits || use == COLO_IMAGES_RUNNING ? r : 0;
}

int colo_images_keep_nvram(const char *domain, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;
	int r = read_record(domain, &record, err);
	const char *path = json_get_string(record, "nvram");

	if (r < 0 || !path[0])
		return r;
	r = firmware_keep_copy(domain, FIRMWARE_NVRAM, path, NULL);
	if (r < 0)
		return error_errno(err, -r, "cannot copy %s to %s", path, STATEFILE_LIB);
	return 0;
}

void colo_images_mark_copies(const char *domain)
{
	json_auto struct json_object *record = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;

	if (read_record(domain, &record, &err) == 0 && record) {
		add_omitted(need_images(record, "copies"), json_object_object_get(record, "images"),
			    NULL);
		statefile_write_json(&images_file, domain, record, &err);
	}
	if (err.code)
		log_warning("%s: cannot record its disks: %s", domain, err.text);
}

int colo_images_drop_backing(const struct colo_opts *opts, const struct domxml *def, char **xml,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;
	int r = read_record(opts->domain, &record, err);

	for (unsigned int i = 0; r == 0 && i < def->ndisks; i++) {
		g_autofree char *path = NULL, *id = NULL, *old = NULL;

		if (!colo_disk_is_replicated(&def->disks[i]))
			continue;
		r = get_path(opts, &def->disks[i], deadline, &path, err);
		if (r < 0 || blockdev_get_id(path, &id) < 0 ||
		    !is_recorded(json_object_object_get(record, "copies"), path, id))
			continue;
		old = take_ptr(*xml);
		r = colo_domain_without_backing(old, def->disks[i].target, xml, err);
	}
	return r;
}

char *colo_images_uuid(const char *domain)
{
	json_auto struct json_object *record = NULL;

	if (read_record(domain, &record, NULL) < 0 || !uuid_valid(json_get_string(record, "uuid")))
		return NULL;
	return g_strdup(json_get_string(record, "uuid"));
}

int colo_images_forget(const char *domain, struct ferry_error *err)
{
	json_auto struct json_object *record = new_record(), *old = NULL;

	read_record(domain, &old, NULL);
	json_add_string(record, "uuid", json_get_string(old, "uuid"));
	keep_copies(record, old);
	/* Without this empty list, the disks in the config file would count as the guest's. */
	json_add_object(record, "images");
	json_add_bool(record, "forgotten", true);
	return statefile_write_json(&images_file, domain, record, err);
}

int colo_images_give_up(const char *domain, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;

	/* Keep the record, which shows that its disks are not shared, unless it is damaged. */
	if (read_record(domain, &record, NULL) < 0 || !record) {
		json_object_put(record);
		record = new_record();
	}
	json_add_bool(record, "given_up", true);
	return statefile_write_json(&images_file, domain, record, err);
}

int colo_images_give_up_disk(const char *domain, const char *path, struct ferry_error *err)
{
	json_auto struct json_object *record = NULL;
	g_autofree char *id = NULL;
	int r = blockdev_get_id(path, &id);

	if (r < 0)
		return error_set(err, OCF_ERR_ARGS, -r, "%s: %s", path, strerror(-r));
	r = read_record(domain, &record, err);
	if (r < 0)
		return r;
	if (!record)
		record = new_record();
	json_add_string(need_images(record, "discarded"), path, id);
	return statefile_write_json(&images_file, domain, record, err);
}
