/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The upgrade of a resource's files and metadata for DRBD 9. */
#include "lib/drbd/upgrade.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/metadata.h"
#include "lib/drbd/sections.h"
#include "lib/drbd/superblock.h"
#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/units.h"

#define HINT "on this node, run: ferry upgrade-drbd"
#define DUMP_MAX (1024 * MIB)
#define DIGEST_CHARS 64 /* SHA-256 */
#define UUID_JUST_CREATED 4 /* linux/drbd.h */

static const struct statefile lock_file = { STATEFILE_LOCK, ".upgrade", name_valid };

/*
 * A journal exists while a volume's metadata is being changed. It has journal_header(), followed by
 * the old superblock for a change of the format, or by the new one for added slots.
 */
static const struct statefile format_journal = { STATEFILE_LIB "/drbd", ".format", name_valid };
static const struct statefile slots_journal = { STATEFILE_LIB "/drbd", ".slots", name_valid };
/* The input of restore-md */
static const struct statefile input_file = { STATEFILE_RUN "/drbd", ".restore", name_valid };

/* A volume, in the terms of drbdmeta(8). The strings are from g_intern_string(). */
struct volume {
	const char *minor, *device, *index;
	const char *data; /* the backing device; DEVICE has the metadata */
	bool is_internal;
	bool has_size; /* it is configured, so the volume does not grow with its backing device */
};

/* What drbdadm would do to bring the resource up. */
struct setup {
	int node_id, peer_id;
	unsigned int nvolumes;
	struct volume volumes[DRBD_MAX_VOLUMES];
};

struct upgrade {
	const struct drbd_upgrade_opts *opts;
	struct setup setup;
	int first_id; /* to be given to the first host in its file */
	bool is_due; /* it cannot come up as it is */
};

/* Report a change to the user. Returns whether to make it, which is false in a dry run. */
G_GNUC_PRINTF(2, 3)
static bool announce(const struct upgrade *upgrade, const char *fmt, ...)
{
	g_autofree char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	if (upgrade->opts->announce)
		upgrade->opts->announce(upgrade->opts->arg, upgrade->opts->resource, text);
	return !upgrade->opts->dry_run;
}

/* Metadata */

/* The beginning of every drbdmeta command line. FORMAT is "v08" or "v09". */
#define DRBDMETA_ARGS(volume, format) \
	"drbdmeta", "--force", (volume)->minor, (format), (volume)->device, (volume)->index

/* Run a drbdmeta COMMAND on VOLUME. ARGUMENT may be NULL. */
static int drbdmeta(const struct upgrade *upgrade, const struct volume *volume, const char *format,
		    const char *command, const char *argument, struct ferry_error *err)
{
	return RUN(upgrade->opts->deadline, NULL, err, DRBDMETA_ARGS(volume, format), command,
		   argument);
}

/* Returns the version of DRBD whose metadata the volume has, 0 if it has none, or -errno. */
static int get_format(const struct upgrade *upgrade, const struct volume *volume,
		      struct ferry_error *err)
{
	for (int version = 8; version <= 9; version++) {
		const char *format = version == 8 ? "v08" : "v09";
		const char *const argv[] = { DRBDMETA_ARGS(volume, format), "dstate", NULL };
		ferry_cleanup(run_result_clear) struct run_result result = { 0 };
		int r = run(argv, NULL, upgrade->opts->deadline, &result, err);

		if (r < 0)
			return r;
		if (result.status == 0)
			return version;
		if (!strstr(result.err_lines, "No valid meta data found"))
			return error_fail(err, EIO,
					  "cannot read %s (%s); activate it, or if it is "
					  "lost, " DRBD_FAILED_DISK_HINT,
					  volume->device, result.err);
	}
	return 0;
}

/*
 * Get the output of dump-md, through a file, because with its bitmap it can exceed what run()
 * accepts. The caller frees *RET_DUMP in any case.
 */
static int run_dump(const struct upgrade *upgrade, const struct volume *volume, const char *format,
		    char **ret_dump, struct ferry_error *err)
{
	const char *const argv[] = { DRBDMETA_ARGS(volume, format), "dump-md", NULL };
	ferry_autoclose int fd = memfd_create("dump-md", MFD_CLOEXEC);
	const int r = run_with_stdio(argv, NULL, (const int[]){ -1, fd, -1 },
				     upgrade->opts->deadline, err);

	if (r < 0)
		return r;
	if (r == 0 && lseek(fd, 0, SEEK_SET) == 0 && io_read_fd(fd, DUMP_MAX, ret_dump, NULL) == 0)
		return 0;
	error_fail(err, EIO, "drbdmeta cannot dump the metadata on %s", volume->device);
	return -EIO;
}

static int read_dump(const struct upgrade *upgrade, const struct volume *volume, char **ret_dump,
		     struct drbd_metadata *ret_metadata, struct ferry_error *err)
{
	const int r = run_dump(upgrade, volume, "v09", ret_dump, err);

	if (r < 0 || drbd_metadata_parse(*ret_dump, ret_metadata) == 0)
		return r;
	return error_fail(err, EINVAL, "%s: drbdmeta's dump has an unknown form", volume->device);
}

static int write_superblock(const struct upgrade *upgrade, const struct volume *volume,
			    const char *text, struct ferry_error *err)
{
	g_autofree char *path = statefile_path(&input_file, upgrade->opts->resource, NULL);
	int r = statefile_write(&input_file, upgrade->opts->resource, text, err);

	if (r == 0)
		r = drbdmeta(upgrade, volume, "v09", "restore-md", path, err);
	statefile_remove(&input_file, upgrade->opts->resource, NULL);
	return r;
}

/*
 * Returns a line that identifies VOLUME, so that a journal is never applied to a replacement disk.
 * It includes a digest of the first MiB, because some devices are known only by their place on the
 * bus. The caller frees the line, which is NULL if a device cannot be read.
 */
static char *journal_header(const struct volume *volume)
{
	ferry_autoclose int fd = open(volume->data, O_RDONLY | O_CLOEXEC);
	g_autofree char *data_id = NULL, *device_id = NULL, *digest = NULL;
	g_autofree guchar *data = g_malloc(MIB);
	const ssize_t len = fd < 0 ? -1 : read(fd, data, MIB);

	if (len <= 0 || blockdev_get_id(volume->data, &data_id) < 0 ||
	    blockdev_get_id(volume->device, &device_id) < 0)
		return NULL;
	digest = g_compute_checksum_for_data(G_CHECKSUM_SHA256, data, (size_t)len);
	return g_strdup_printf("%s %s %s %s %s\n", volume->device, volume->index, digest, data_id,
			       device_id);
}

/* What follows the header of ENTRY, or NULL if that describes another device. */
static const char *journal_body(const char *entry, const struct volume *volume)
{
	g_autofree char *header = journal_header(volume);
	const size_t len = strcspn(entry, "\n");
	size_t len_without_ids;

	if (!header || entry[len] != '\n' || strncmp(entry, header, len) != 0)
		return NULL;
	/* Earlier versions ended the header after the digest. */
	len_without_ids = strlen(volume->device) + 1 + strlen(volume->index) + 1 + DIGEST_CHARS;
	return header[len] == '\n' || len == len_without_ids ? entry + len + 1 : NULL;
}

static int write_journal(const struct upgrade *upgrade, const struct statefile *journal,
			 const struct volume *volume, const char *text, struct ferry_error *err)
{
	g_autofree char *header = journal_header(volume), *entry = NULL;

	if (!header)
		return error_fail(err, EIO,
				  "cannot read %s; activate it, or if it is "
				  "lost, " DRBD_FAILED_DISK_HINT,
				  volume->data);
	entry = g_strconcat(header, text, NULL);
	return statefile_write(journal, upgrade->opts->resource, entry, err);
}

/* Restore what drbdmeta's conversion has lost. OLD is the dump of DRBD 8.4's metadata. */
static int complete_format(const struct upgrade *upgrade, const struct volume *volume,
			   const char *old, struct ferry_error *err)
{
	g_autofree char *dump = NULL, *edited = NULL;
	struct drbd_metadata metadata;
	const int r = read_dump(upgrade, volume, &dump, &metadata, err);

	/* A node ID means that this step is done, or that somebody has attached the volume. */
	if (r < 0 || metadata.node_id >= 0)
		return r;
	edited = drbd_metadata_complete(dump, old, upgrade->setup.node_id, upgrade->setup.peer_id);
	if (edited)
		return write_superblock(upgrade, volume, edited, err);
	error_fail(err, ESTALE,
		   "%s has other metadata by now; if that is intended, move this file away",
		   volume->device);
	return statefile_error(&format_journal, upgrade->opts->resource, -ESTALE, err);
}

static int upgrade_format(const struct upgrade *upgrade, const struct volume *volume,
			  struct ferry_error *err)
{
	g_autofree char *old = NULL;
	/* After a crash, this adds the blocks that were being written to the bitmap. */
	int r = drbdmeta(upgrade, volume, "v08", "apply-al", NULL, err);

	if (r < 0)
		return r;
	r = run_dump(upgrade, volume, "v08", &old, err);
	if (r < 0)
		return r;
	drbd_metadata_strip(old);
	r = write_journal(upgrade, &format_journal, volume, old, err);
	if (r < 0)
		return r;
	/* create-md converts valid metadata of another format, instead of erasing it. */
	r = drbdmeta(upgrade, volume, "v09", "create-md", "1", err);
	if (r < 0)
		return r;
	trace_event("metadata-converted", "%s", volume->device);
	r = complete_format(upgrade, volume, old, err);
	if (r < 0)
		return r;
	return statefile_remove(&format_journal, upgrade->opts->resource, err);
}

/* The bytes by which the device must grow for DRBD_PEER_SLOTS, or -errno. */
static int64_t get_shortage(const struct volume *volume, const struct drbd_metadata *metadata,
			    struct ferry_error *err)
{
	ferry_autoclose int fd = open(volume->device, O_RDONLY | O_CLOEXEC);
	const int64_t bytes = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	uint64_t needed = drbd_metadata_bytes(metadata, metadata->data_bytes);

	if (bytes < 0)
		return file_error(volume->device, -errno, err);
	if (volume->is_internal)
		needed = metadata->data_bytes + drbd_metadata_bytes(metadata, (uint64_t)bytes);
	return MAX((int64_t)needed - bytes / 4096 * 4096, 0);
}

/* Zero the bitmaps of external metadata, of which drbd-utils 9.22 clears only the beginning. */
static int clear_external(const struct volume *volume, const struct drbd_metadata *metadata,
			  struct ferry_error *err)
{
	ferry_autoclose int fd = open(volume->device, O_WRONLY | O_EXCL | O_CLOEXEC);
	uint64_t range[] = { metadata->fixed_bytes,
			     drbd_metadata_bytes(metadata, metadata->data_bytes) -
				     metadata->fixed_bytes };

	if (fd < 0 || ioctl(fd, BLKZEROOUT, range) < 0)
		return file_error(volume->device, -errno, err);
	return 0;
}

/*
 * Create metadata with DRBD_PEER_SLOTS, and restore SUPERBLOCK, which must be in the journal.
 * create-md clears the bitmaps, so the old one must have had no bit set.
 */
static int rewrite_metadata(const struct upgrade *upgrade, const struct volume *volume,
			    const char *superblock, struct ferry_error *err)
{
	struct drbd_metadata metadata;
	int r;

	if (drbd_metadata_parse(superblock, &metadata) < 0 || metadata.data_bytes == 0 ||
	    get_shortage(volume, &metadata, err) != 0)
		return error_fail(err, ENOSPC, "%s has no room for its new metadata; enlarge it",
				  volume->device);
	if (!volume->is_internal) {
		r = clear_external(volume, &metadata, err);
		if (r < 0)
			return r;
	}
	r = drbdmeta(upgrade, volume, "v09", "create-md", G_STRINGIFY(DRBD_PEER_SLOTS), err);
	if (r < 0)
		return r;
	trace_event("metadata-cleared", "%s", volume->device);
	return write_superblock(upgrade, volume, superblock, err);
}

static int extend_device(const struct upgrade *upgrade, const struct volume *volume, int64_t mib,
			 bool only_test, struct ferry_error *err)
{
	g_autofree char *size = g_strdup_printf("--size=+%" PRId64 "m", mib);

	return RUN(upgrade->opts->deadline, NULL, err, "lvextend", size, volume->device,
		   only_test ? "--test" : NULL);
}

/*
 * Give VOLUME's metadata slots for more peers. If that is not possible, the volume works as before,
 * so it is only reported.
 */
static int add_slots(const struct upgrade *upgrade, const struct volume *volume,
		     struct ferry_error *err)
{
	g_autofree char *dump = NULL, *superblock = NULL;
	struct drbd_metadata metadata;
	int64_t shortage, mib;
	int r = read_dump(upgrade, volume, &dump, &metadata, err);

	/* Metadata with a numeric index has a fixed size, and cannot grow. */
	if (r < 0 || metadata.max_peers > 1 || g_ascii_isdigit(volume->index[0]))
		return r;
	if (!metadata.is_clean) {
		announce(upgrade,
			 "%s keeps room for only one peer; run this again after the resync",
			 volume->device);
		return 0;
	}
	shortage = get_shortage(volume, &metadata, err);
	if (shortage < 0)
		return (int)shortage;
	mib = shortage / MIB + 2; /* internal bitmaps cover the new space too */
	if (shortage > 0 && ((volume->is_internal && !volume->has_size) ||
			     extend_device(upgrade, volume, mib, true, NULL) < 0)) {
		announce(upgrade,
			 "%s keeps room for only one peer; for more, enlarge it by %" PRId64
			 " MiB, and run this again",
			 volume->device, mib);
		return 0;
	}
	if (!announce(upgrade, "%s: %smake room for %d peers", volume->device,
		      shortage > 0 ? "extend it, and " : "", DRBD_PEER_SLOTS))
		return 0;
	superblock = drbd_metadata_add_slots(dump);
	r = write_journal(upgrade, &slots_journal, volume, superblock, err);
	if (r == 0 && shortage > 0)
		r = extend_device(upgrade, volume, mib, false, err);
	if (r < 0)
		return r;
	trace_event("metadata-saved", "%s", volume->device);
	r = rewrite_metadata(upgrade, volume, superblock, err);
	if (r < 0)
		return r;
	return statefile_remove(&slots_journal, upgrade->opts->resource, err);
}

static int resume_format(const struct upgrade *upgrade, const struct volume *volume,
			 const char *text, struct ferry_error *err)
{
	const int format = get_format(upgrade, volume, err);

	if (format < 0)
		return format;
	if (format == 8)
		return 0;
	return complete_format(upgrade, volume, text, err);
}

/*
 * Returns -ESTALE unless DUMP has the generation of the journal's SUPERBLOCK. The extents that
 * lvextend has added may end with the metadata of a deleted volume.
 */
static int check_own_metadata(const struct upgrade *upgrade, const struct volume *volume,
			      char *dump, const char *superblock, struct ferry_error *err)
{
	struct drbd_metadata saved;

	drbd_metadata_strip(dump);
	if (drbd_metadata_parse(superblock, &saved) == 0 &&
	    drbd_metadata_has_generation(dump, saved.current_uuid))
		return 0;
	error_fail(err, ESTALE,
		   "%s has other metadata; if you have created that, move this file away, else "
		   "run: drbdmeta %s v09 %s %s wipe-md",
		   volume->device, volume->minor, volume->device, volume->index);
	return statefile_error(&slots_journal, upgrade->opts->resource, -ESTALE, err);
}

/*
 * Finish an interrupted add_slots() with TEXT, the journal's superblock. Only missing or freshly
 * created metadata is rewritten. Any other is from before or after the whole change, and may be
 * newer than the journal.
 */
static int resume_slots(const struct upgrade *upgrade, const struct volume *volume,
			const char *text, struct ferry_error *err)
{
	g_autofree char *dump = NULL;
	struct drbd_metadata metadata;
	const int format = get_format(upgrade, volume, err);

	if (format < 0)
		return format;
	if (format != 0) {
		const int r = read_dump(upgrade, volume, &dump, &metadata, err);

		if (r < 0)
			return r;
		if (metadata.max_peers == 1 || metadata.current_uuid != UUID_JUST_CREATED)
			return check_own_metadata(upgrade, volume, dump, text, err);
	}
	return rewrite_metadata(upgrade, volume, text, err);
}

/* If JOURNAL exists, call STEP for the volume that it names, and then delete it. */
static int resume(const struct upgrade *upgrade, const struct statefile *journal,
		  int (*step)(const struct upgrade *, const struct volume *, const char *,
			      struct ferry_error *),
		  struct ferry_error *err)
{
	g_autofree char *entry = NULL;
	int r = statefile_read(journal, upgrade->opts->resource, &entry, NULL, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	drbd_for_each_volume (volume, &upgrade->setup) {
		const char *body = journal_body(entry, volume);

		if (!body)
			continue;
		if (!announce(upgrade, "%s: finish the change that was interrupted",
			      volume->device))
			return 0;
		r = step(upgrade, volume, body, err);
		if (r < 0)
			return r;
		return statefile_remove(journal, upgrade->opts->resource, err);
	}
	error_fail(err, ESTALE,
		   "its device is missing or has been replaced; activate it, or if it is lost, "
		   "move this file away");
	return statefile_error(journal, upgrade->opts->resource, -ESTALE, err);
}

/* As an attach does, move internal metadata to the end of a device that has grown. */
static int follow_resize(const struct upgrade *upgrade, const struct volume *volume,
			 struct ferry_error *err)
{
	if (upgrade->opts->dry_run || !volume->is_internal)
		return 0;
	return drbd_move_metadata(atoi(volume->minor), volume->device, upgrade->opts->deadline,
				  err);
}

static int upgrade_volume(struct upgrade *upgrade, const struct volume *volume,
			  struct ferry_error *err)
{
	int r = get_format(upgrade, volume, err);

	if (r < 0)
		return r;
	if (r == 0)
		return error_fail(err, ENODATA, "%s has no valid metadata; " DRBD_FAILED_DISK_HINT,
				  volume->device);
	if (r == 8) {
		upgrade->is_due = true;
		if (!announce(upgrade, "%s: convert the metadata", volume->device))
			return 0;
		r = upgrade_format(upgrade, volume, err);
		if (r < 0)
			return r;
	}
	return add_slots(upgrade, volume, err);
}

/* Files */

static void parse_command(const char *line, struct setup *setup)
{
	g_auto(GStrv) argv = NULL;
	int argc = 0;

	if (!g_shell_parse_argv(line, &argc, &argv, NULL) || argc < 4)
		return;
	if (g_str_equal(argv[1], "new-resource"))
		setup->node_id = atoi(argv[3]);
	if (g_str_equal(argv[1], "new-peer") && setup->peer_id < 0)
		setup->peer_id = atoi(argv[3]);
	if (g_str_equal(argv[1], "attach") && argc >= 6 && setup->nvolumes < DRBD_MAX_VOLUMES)
		setup->volumes[setup->nvolumes++] = (struct volume){
			.minor = g_intern_string(argv[2]),
			.data = g_intern_string(argv[3]),
			.device = g_intern_string(argv[4]),
			.index = g_str_equal(argv[5], "flexible") ? "flex-external"
								  : g_intern_string(argv[5]),
			.is_internal = g_str_equal(argv[5], "internal"),
			.has_size = strstr(line, " --size=") != NULL,
		};
}

/*
 * Fill in UPGRADE->setup from a dry run of drbdadm with the upgraded form of the configuration
 * TEXT. FIRST_ID is as for drbd_section_upgrade().
 */
static int read_setup(struct upgrade *upgrade, const char *text, int first_id,
		      struct ferry_error *err)
{
	g_autofree char *upgraded = drbd_section_upgrade(text, upgrade->opts->resource, first_id);
	g_autofree char *commands = NULL;
	g_auto(GStrv) lines = NULL;
	int r = drbd_files_dry_run(upgraded, upgrade->opts->resource, upgrade->opts->deadline,
				   &commands, err);

	if (r < 0)
		return r;
	upgrade->first_id = first_id;
	upgrade->setup = (struct setup){ .node_id = -1, .peer_id = -1 };
	lines = g_strsplit(commands, "\n", 0);
	for (char **line = lines; *line; line++)
		parse_command(*line, &upgrade->setup);
	if (upgrade->setup.node_id < 0 || upgrade->setup.peer_id < 0)
		return error_fail(err, EPROTO, "drbdadm names no node IDs");
	return 0;
}

/* Set *RET_ID to the node ID in the metadata of any volume. It is left alone if none has one. */
static int read_node_id(const struct upgrade *upgrade, int *ret_id, struct ferry_error *err)
{
	drbd_for_each_volume (volume, &upgrade->setup) {
		struct drbd_metadata metadata = { .node_id = -1 };
		g_autofree char *dump = NULL;
		int r;

		/* Metadata that was being rewritten is taken from the journal instead. */
		r = !statefile_exists(&slots_journal, upgrade->opts->resource)
			    ? follow_resize(upgrade, volume, err)
			    : 0;
		if (r == 0)
			r = get_format(upgrade, volume, err);
		if (r == 9)
			r = read_dump(upgrade, volume, &dump, &metadata, err);
		if (r < 0)
			return r;
		if (metadata.node_id >= 0) {
			*ret_id = metadata.node_id;
			break;
		}
	}
	return 0;
}

/*
 * Choose the hosts' node IDs. Both nodes must reach the same result without asking each other. So
 * this node keeps the ID in its metadata, or else takes the one that drbdadm derives from the two
 * addresses.
 */
static int choose_node_ids(struct upgrade *upgrade, const char *text, struct ferry_error *err)
{
	const struct setup *setup = &upgrade->setup;
	int own, r = read_setup(upgrade, text, -1, err);

	if (r < 0)
		return r;
	own = setup->node_id;
	r = read_node_id(upgrade, &own, err);
	if (r < 0)
		return r;
	upgrade->is_due |= own != setup->node_id;
	for (int first_id = 0; first_id < 2; first_id++) {
		r = read_setup(upgrade, text, first_id, err);
		if (r < 0 || setup->node_id == own)
			return r;
	}
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "its metadata has node-id %d; give this host that ID in every node's file",
			 own);
}

static int upgrade_file(const struct upgrade *upgrade, const char *path, struct ferry_error *err)
{
	g_autofree char *backup = g_strconcat(path, "~", NULL), *old = NULL, *new = NULL;
	struct stat st;
	int r;

	if (stat(path, &st) < 0)
		return file_error(path, -errno, err);
	r = io_read_file(path, DUMP_MAX, &old, NULL);
	if (r < 0)
		return file_error(path, r, err);
	new = drbd_section_upgrade(old, upgrade->opts->resource, upgrade->first_id);
	if (g_str_equal(old, new) ||
	    !announce(upgrade, "%s: rewrite it, and keep the old one as %s", path, backup))
		return 0;
	r = io_make_way(backup);
	if (r == 0)
		r = io_replace_file(backup, old, strlen(old), 0600);
	if (r == 0)
		r = io_replace_file(path, new, strlen(new), st.st_mode & 0777);
	return file_error(path, r, err);
}

static int upgrade_resource(struct upgrade *upgrade, struct ferry_error *err)
{
	const char *resource = upgrade->opts->resource;
	g_auto(GStrv) paths = drbd_files_list();
	g_autofree char *text = NULL, *upgraded = NULL;
	int r = drbd_files_extract(NULL, resource, &text, err);

	if (r < 0)
		return r;
	upgraded = drbd_section_upgrade(text, resource, -1);
	upgrade->is_due = !g_str_equal(text, upgraded);
	r = choose_node_ids(upgrade, text, err);
	for (char **path = paths; r == 0 && *path; path++)
		r = upgrade_file(upgrade, *path, err);
	if (r < 0)
		return r;
	r = resume(upgrade, &format_journal, resume_format, err);
	if (r < 0)
		return r;
	r = resume(upgrade, &slots_journal, resume_slots, err);
	for (unsigned int i = 0; r == 0 && i < upgrade->setup.nvolumes; i++) {
		r = follow_resize(upgrade, &upgrade->setup.volumes[i], err);
		if (r == 0)
			r = upgrade_volume(upgrade, &upgrade->setup.volumes[i], err);
	}
	return r;
}

static bool is_unfinished(const char *resource)
{
	return statefile_exists(&format_journal, resource) ||
	       statefile_exists(&slots_journal, resource);
}

/* A resource that is up cannot be changed, which is an error only if its files need a change. */
static int check_running_resource(const struct upgrade *upgrade, struct ferry_error *err)
{
	const char *resource = upgrade->opts->resource;
	g_autofree char *text = NULL, *upgraded = NULL;
	const int r = drbd_files_extract(NULL, resource, &text, err);

	if (r < 0)
		return r;
	upgraded = drbd_section_upgrade(text, resource, 0);
	if (!g_str_equal(text, upgraded) || is_unfinished(resource))
		return error_fail(err, EBUSY,
				  for_shell("it is up; first run: crm node standby && crm_resource "
					    "--wait"));
	announce(upgrade, "it runs on DRBD 9 already; room for more peers is made only in standby");
	return 0;
}

static int lock_resource(const char *resource, int mode, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	const int fd = statefile_lock(&lock_file, resource, mode, deadline, err);

	if (fd == -EWOULDBLOCK)
		error_fail(err, EBUSY, "%s is being started or upgraded; wait for that", resource);
	return fd;
}

int drbd_upgrade(const struct drbd_upgrade_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int files_lock = drbd_files_lock(opts->deadline, err), lock = -1;
	struct upgrade upgrade = { .opts = opts };
	struct drbd_state state;
	int r;

	if (files_lock < 0)
		return files_lock;
	lock = lock_resource(opts->resource, LOCK_EX, opts->deadline, err);
	if (lock < 0)
		return lock;
	r = drbd_get_state(opts->resource, opts->deadline, &state, err);
	if (r < 0)
		return r;
	if (state.exists)
		return check_running_resource(&upgrade, err);
	return upgrade_resource(&upgrade, err);
}

int drbd_upgrade_exclude(const char *resource, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	ferry_autoclose int lock = lock_resource(resource, LOCK_SH, deadline, err);

	if (lock >= 0 && is_unfinished(resource))
		return error_set(err, OCF_ERR_INSTALLED, EBUSY,
				 "the upgrade of DRBD resource %s is unfinished; " HINT, resource);
	return take_fd(&lock);
}

void drbd_upgrade_explain(const char *resource, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	const struct drbd_upgrade_opts opts = { resource, .dry_run = true, .deadline = deadline };
	struct upgrade upgrade = { .opts = &opts };

	if (drbd_module_major() < 9 || upgrade_resource(&upgrade, NULL) < 0 || !upgrade.is_due)
		return;
	error_clear(err);
	error_set(err, OCF_ERR_INSTALLED, EINVAL,
		  "DRBD resource %s is not prepared for DRBD 9; " HINT, resource);
}
