/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines this node for ferry verify. rules.c compares the results of all nodes. */
#include "lib/admin/verify/survey.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/admin/preflight/agent.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/setup/certificate.h"
#include "lib/admin/setup/setup.h"
#include "lib/admin/setup/tls.h"
#include "lib/admin/status/details.h"
#include "lib/admin/verify/finding.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/util/blockdev.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"
#include "lib/util/secret.h"
#include "lib/util/statefile.h"
#include "lib/util/units.h"
#include "lib/vm/storage/lvm_scan.h"
#include "lib/vm/virt/hypervisor.h"

#define CHECK_TIMEOUT_MS 30000 /* for each check, so that one that hangs does not hide the rest */
#define MEMINFO "/proc/meminfo"

#define EXPIRY_DAYS 30
#define CONTAINER_CHECK_LEVEL 5 /* examines the host, but runs no trial container */
#define STATE_MIN_FREE_MIB 16
#define THIN_POOL_MAX_PERCENT "90"

struct survey {
	struct json_object *args, *reply, *problems;
	struct ferry_deadline deadline;
	GHashTable *drbd_sections; /* of drbd_files_read_sections() */
};

G_GNUC_PRINTF(4, 5)
static void note(const struct survey *survey, enum problem_code code, const char *guest,
		 const char *fmt, ...)
{
	g_autofree char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	json_append(survey->problems, JSON_STRINGS({ "code", verify_code_name(code) },
						   { "guest", guest }, { "text", text }));
}

/* Give the last problem a hint. */
G_GNUC_PRINTF(2, 3)
static void advise(const struct survey *survey, const char *fmt, ...)
{
	const size_t last = json_array_length(survey->problems) - 1;
	g_autofree char *hint = NULL;
	va_list ap;

	va_start(ap, fmt);
	hint = g_strdup_vprintf(fmt, ap);
	va_end(ap);
	json_add_string(json_object_array_get_idx(survey->problems, last), "hint", hint);
}

static void note_error(const struct survey *survey, enum problem_code code, const char *guest,
		       const struct ferry_error *error)
{
	g_autofree char *message = NULL;
	const char *hint = problem_split_error(error->text, &message);

	note(survey, code, guest, "%s", message);
	advise(survey, "%s", hint);
}

/* DRBD and LVM */

static struct lh_entry *first_resource(const struct survey *survey)
{
	struct lh_table *table =
		json_object_get_object(json_object_object_get(survey->args, "drbd"));

	return table ? table->head : NULL;
}

static int survey_drbd_files(const struct survey *survey, struct ferry_error *err)
{
	struct json_object *digests = json_add_object(survey->reply, "drbd_files");
	GHashTableIter iter;
	void *name, *text;

	/* To have no common section is a difference too, unless the node does not use DRBD. */
	if (g_hash_table_size(survey->drbd_sections) > 0)
		json_add_string(digests, SURVEY_COMMON, "none");
	g_hash_table_iter_init(&iter, survey->drbd_sections);
	while (g_hash_table_iter_next(&iter, &name, &text)) {
		g_autofree char *digest =
			g_compute_checksum_for_string(G_CHECKSUM_SHA256, text, -1);

		json_add_string(digests, g_str_equal(name, "") ? SURVEY_COMMON : name, digest);
	}
	return 0;
}

/*
 * Get the name of a command in the dry run COMMANDS: if possible one that does more than set
 * options. The arguments are left out, because they may have the shared secret.
 */
static bool find_gravest_command(const char *commands, char ret_command[NAME_SIZE])
{
	g_auto(GStrv) lines = g_strsplit(commands, "\n", 0);
	bool found = false;

	for (char **line = lines; *line; line++) {
		if (sscanf(*line, "%*s %127s", ret_command) != 1)
			continue;
		found = true;
		if (strstr(*line, " --size="))
			g_strlcpy(ret_command, "resize", NAME_SIZE);
		if (!g_str_has_suffix(ret_command, "-options"))
			break;
	}
	return found;
}

/* Returns 1 if drbdadm would adjust one of the RESOURCES, with such a name; or 0, or -errno. */
static int find_adjustment(const struct survey *survey, const char *const *resources,
			   char ret_command[NAME_SIZE], struct ferry_error *err)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	g_autofree char *commands = NULL;
	g_auto(GStrv) argv = NULL;
	int r;

	run_add_arguments(builder, ARGV("drbdadm", "--dry-run", "adjust"));
	run_add_arguments(builder, (const char *const *)resources);
	argv = g_strv_builder_end(builder);
	r = run_checked((const char *const *)argv, survey->deadline, &commands, err);
	if (r < 0)
		return r;
	return find_gravest_command(commands, ret_command);
}

static int survey_drbd_options(const struct survey *survey, struct ferry_error *err)
{
	struct json_object *changes = json_add_object(survey->reply, "drbd_changes");
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	g_auto(GStrv) names = NULL;
	char command[NAME_SIZE];
	struct drbd_conf conf;

	/* Only a resource that is up on this node has a snapshot. */
	for (struct lh_entry *e = first_resource(survey); e; e = e->next)
		if (json_object_get_boolean(lh_entry_v(e)) && name_valid(lh_entry_k(e)) &&
		    g_hash_table_contains(survey->drbd_sections, lh_entry_k(e)) &&
		    drbd_snapshot_read(lh_entry_k(e), &conf) != -ENOENT)
			g_strv_builder_add(builder, lh_entry_k(e));
	names = g_strv_builder_end(builder);
	/* Usually nothing differs, and one call shows that. */
	if (!names[0] || find_adjustment(survey, (const char *const *)names, command, NULL) == 0)
		return 0;
	for (char **name = names; *name; name++) {
		const int r = find_adjustment(survey, ARGV(*name), command, err);

		/* An error in any file makes drbdadm refuse all resources. */
		if (r == -EIO) {
			note(survey, PROBLEM_DRBD_FILE, "", "drbdadm refuses its files");
			advise(survey,
			       "correct what this reports there: drbdadm --dry-run adjust %s",
			       *name);
			return error_ignore(err);
		}
		if (r < 0)
			return r;
		if (r > 0)
			json_add_string(changes, *name, command);
	}
	return 0;
}

/* Returns a text that the caller frees, or NULL if a disk is missing. */
static char *describe_block_sizes(const struct drbd_conf *conf)
{
	g_autoptr(GString) text = g_string_new(NULL);

	for (unsigned int i = 0; i < conf->nvolumes; i++) {
		ferry_autoclose int fd = open(conf->disks[i], O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		/* DRBD 9 can be configured with larger blocks than its disk has. */
		const unsigned int of_drbd =
			blockdev_block_size(DRBD_BLOCK_MAJOR, (unsigned int)conf->minors[i]);
		unsigned int of_disk;

		if (fd < 0 || ioctl(fd, BLKSSZGET, &of_disk) < 0)
			return NULL;
		g_string_append_printf(text, "%s%u", i > 0 ? ", " : "", MAX(of_disk, of_drbd));
	}
	return g_strdup(text->str);
}

static int survey_block_sizes(const struct survey *survey, struct ferry_error *err)
{
	struct json_object *all = json_add_object(survey->reply, "block_sizes");
	struct drbd_conf conf;

	for (struct lh_entry *e = first_resource(survey); e; e = e->next) {
		g_autofree char *sizes = NULL;

		if (name_valid(lh_entry_k(e)) && drbd_snapshot_read(lh_entry_k(e), &conf) == 0)
			sizes = describe_block_sizes(&conf);
		if (sizes)
			json_add_string(all, lh_entry_k(e), sizes);
	}
	return 0;
}

/* Whether RESOURCE is defined, and resynchronizes without replication if DRBD can do that. */
static bool allows_unreplicated_resync(const struct survey *survey, const char *resource)
{
	const char *own = g_hash_table_lookup(survey->drbd_sections, resource);
	const char *common = g_hash_table_lookup(survey->drbd_sections, "");

	if (!own)
		return false;
	return !strstr(!common || strstr(own, DRBD_RESYNC_OPTION) ? own : common,
		       DRBD_RESYNC_OPTION " no");
}

static int survey_drbd_resync(const struct survey *survey, struct ferry_error *err)
{
	json_for_each (disk, json_object_object_get(survey->args, "disks")) {
		const char *name = json_get_string(disk, "resource");
		int r;

		if (!allows_unreplicated_resync(survey, name))
			continue;
		r = drbd_get_resync_support(survey->deadline, err);
		if (r < 0 || !(r & DRBD_IN_MODULE))
			return MIN(r, 0);
		note(survey, PROBLEM_DRBD_RESYNC, "",
		     "a resync of DRBD resource %s can miss writes", name);
		advise(survey,
		       "%sonce all nodes have DRBD 9.3 and drbd-utils 9.32, put \"%s no;\" into "
		       "the disk section of common on each, and run there: drbdadm "
		       "peer-device-options all",
		       r & DRBD_IN_UTILS ? "" : "upgrade drbd-utils; ", DRBD_RESYNC_OPTION);
		break;
	}
	return 0;
}

/* Apply the rules by which ocf:ferry:drbd validates a resource's file. */
static int survey_drbd_safety(const struct survey *survey, struct ferry_error *err)
{
	g_autofree char *dump = drbd_files_dump_all(survey->deadline);

	json_for_each (disk, json_object_object_get(survey->args, "disks")) {
		const char *name = json_get_string(disk, "resource");
		const char *section = g_hash_table_lookup(survey->drbd_sections, name);
		struct findings faults = FINDINGS_INIT;
		struct drbd_conf conf;
		int r = 0;

		if (!name_valid(name) || !section)
			continue;
		if (!drbd_files_read_dumped(dump, name, section, &conf))
			r = drbd_files_read(name, survey->deadline, &conf, err);
		if (r == 0) {
			drbd_conf_findings(&conf, drbd_module_major() >= 9, &faults);
			drbd_conf_handler_findings(&conf, &faults);
		} else if (err->code == OCF_ERR_INSTALLED) {
			*findings_next(&faults) = *err;
			error_clear(err);
		} else {
			return r;
		}
		for (size_t i = 0; findings_get(&faults, i); i++)
			note_error(survey, PROBLEM_DRBD_FILE, json_get_string(disk, "id"),
				   findings_get(&faults, i));
	}
	return 0;
}

static int survey_lvm_filter(const struct survey *survey, struct ferry_error *err)
{
	struct lvm_scan scan = { 0 };
	const int r = first_resource(survey) ? lvm_scan_read(survey->deadline, &scan, err) : 0;

	if (lvm_scan_hint(&scan)) {
		note(survey, PROBLEM_LVM_FILTER, "",
		     "LVM's global_filter accepts the guests' disks");
		advise(survey, "%s", lvm_scan_hint(&scan));
	}
	return r;
}

/* Whether a definition in libvirt has TEXT, or cannot be read. This does not need libvirtd. */
static bool may_be_in_definition(const char *text)
{
	const char *path = hypervisor_get()->config_dir, *name;
	g_autoptr(GError) error = NULL;
	g_autoptr(GDir) dir = g_dir_open(path, 0, &error);

	if (!dir)
		return error->code != G_FILE_ERROR_NOENT;
	while ((name = g_dir_read_name(dir))) {
		g_autofree char *xml = NULL;

		if (!g_str_has_suffix(name, ".xml"))
			continue;
		xml = io_try_read(DOMXML_MAX, "%s/%s", path, name);
		if (!xml || strstr(xml, text))
			return true;
	}
	return false;
}

static gboolean section_has(void *name, void *section, void *text)
{
	return strstr(section, text) != NULL;
}

/* Whether a DRBD resource or a domain, in the cluster or not, may use the volume at PATH. */
static bool may_be_used(const struct survey *survey, const char *path)
{
	/* A storage pool names a volume without its group. */
	g_autofree char *name = g_path_get_basename(path);

	/* A resource in the CIB may have lost its file. */
	for (struct lh_entry *e = first_resource(survey); e; e = e->next)
		if (!g_hash_table_contains(survey->drbd_sections, lh_entry_k(e)) &&
		    strstr(name, lh_entry_k(e)))
			return true;
	return g_hash_table_find(survey->drbd_sections, section_has, name) ||
	       may_be_in_definition(name);
}

/*
 * Whether Ferry has made the volume NAME for DRBD. Its other volumes are the disks of ordinary
 * guests, of which no trace need exist on this node while they are stopped.
 */
static bool is_replica(const char *name, const char *tags)
{
	return tags && lvm_has_our_tag(tags) && g_regex_match_simple("-drbd[0-9]+$", name, 0, 0);
}

static int survey_volumes(const struct survey *survey, struct ferry_error *err)
{
	/* A selection by segtype would list a volume once for each of its segments. */
	static const char selection[] = "lv_device_open=0 && lv_attr!~'^t' || "
					"lv_attr=~'^t' && (data_percent>=" THIN_POOL_MAX_PERCENT
					" || metadata_percent>=" THIN_POOL_MAX_PERCENT ")";
	struct json_object *unused = json_add_array(survey->reply, "unused");
	g_auto(GStrv) rows = NULL;
	int r;

	if (!run_is_installed("lvs"))
		return 0;
	r = lvm_report("lvs", "lv_full_name,lv_attr,lv_dm_path,lv_tags", selection,
		       survey->deadline, &rows, err);
	for (size_t i = 0; r == 0 && rows[i]; i++) {
		g_auto(GStrv) fields = g_strsplit(rows[i], " ", 0);

		if (g_strv_length(fields) < 3)
			continue;
		if (fields[1][0] == 't') {
			note(survey, PROBLEM_SPACE, "",
			     "the thin pool %s is over " THIN_POOL_MAX_PERCENT "%% full",
			     fields[0]);
			advise(survey, "run there: lvextend --extents +20%%LV %s", fields[0]);
		} else if (is_replica(fields[0], fields[3]) && !may_be_used(survey, fields[0]) &&
			   !may_be_used(survey, fields[2])) {
			json_append(unused, json_object_new_string(fields[0]));
		}
	}
	return r;
}

/* The host */

static int survey_versions(const struct survey *survey, struct ferry_error *err)
{
	struct json_object *versions = json_add_object(survey->reply, "versions");
	g_autofree char *drbd = io_try_read(NAME_SIZE, "/sys/module/drbd/version");
	g_autofree char *pacemaker = NULL;
	char version[NAME_SIZE];
	int r = RUN(survey->deadline, &pacemaker, err, "cibadmin", "--version");

	if (drbd)
		json_add_string(versions, "DRBD", g_strstrip(drbd));
	if (r == 0 && sscanf(pacemaker, "%*s %127s", version) == 1)
		json_add_string(versions, "Pacemaker", version);
	return r;
}

/* The action meta-data needs the agent, its helper and their libraries. */
static int survey_agents(const struct survey *survey, struct ferry_error *err)
{
	struct json_object *types = json_object_object_get(survey->args, "agents");
	g_autofree char *missing_hook = setup_describe_missing_hook();

	for (size_t i = 0; i < json_array_length(types); i++) {
		const char *type = json_string_at(types, i);
		g_autofree char *path = g_strconcat(FERRY_AGENTDIR "/", type, NULL);
		struct ferry_error cause = FERRY_ERROR_INIT;

		if (g_str_equal(type, "vm") && missing_hook)
			note(survey, PROBLEM_HOOK, "", "%s", missing_hook);
		if (!name_valid(type) ||
		    RUN(survey->deadline, NULL, &cause, path, "meta-data") == 0)
			continue;
		if (cause.err == ETIMEDOUT)
			return error_copy(err, &cause);
		note(survey, PROBLEM_AGENT, "", "ocf:ferry:%s does not run: %s", type, cause.text);
	}
	return 0;
}

static void drop_message(void *arg, enum log_level level, const char *text)
{
}

static int survey_containers(const struct survey *survey, struct ferry_error *err)
{
	json_for_each (container, json_object_object_get(survey->args, "containers")) {
		struct json_object *list = json_object_object_get(container, "params");
		g_autofree char **params = g_new0(char *, json_array_length(list) + 1);
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r;

		for (size_t i = 0; i < json_array_length(list); i++)
			params[i] = (char *)json_string_at(list, i);
		r = agent_run("container", "validate-all", params, CONTAINER_CHECK_LEVEL,
			      drop_message, NULL, survey->deadline, &cause);
		if (r == -EINVAL)
			note_error(survey, PROBLEM_CANNOT_START, json_get_string(container, "id"),
				   &cause);
		else if (r < 0)
			return error_copy(err, &cause);
	}
	return 0;
}

static int survey_authkey(const struct survey *survey, struct ferry_error *err)
{
	ferry_cleanup(secret_clear) struct secret key = { 0 };
	g_autofree char *digest = NULL;
	int r = secret_read("/etc/corosync/authkey", &key, err);

	if (r < 0 && r != -ENOENT)
		return r;
	if (r == 0)
		digest = g_compute_hmac_for_string(G_CHECKSUM_SHA256, key.bytes, key.len,
						   "ferry verify", -1);
	json_add_string(survey->reply, "authkey", digest);
	return 0;
}

static int survey_certificates(const struct survey *survey, struct ferry_error *err)
{
	const int64_t now = wall_ms() / 1000;

	for (enum tls_identity identity = 0; identity < TLS_IDENTITIES; identity++) {
		const char *fix =
			tls_foreign_file(identity) ? "have your CA renew it" : "run: ferry setup";
		int64_t expiry;
		const char *path = tls_find_first_expiry(identity, &expiry);

		if (path && expiry <= now) {
			note(survey, PROBLEM_CERTIFICATE, "",
			     "%s has expired, or is not a certificate", path);
			advise(survey, "%s", fix);
		} else if (path && expiry < now + EXPIRY_DAYS * CERTIFICATE_DAY) {
			note(survey, PROBLEM_CERTIFICATE, "", "%s expires in %" PRId64 " days",
			     path, (expiry - now) / CERTIFICATE_DAY);
			advise(survey, "%s", fix);
		}
	}
	return 0;
}

static int survey_space(const struct survey *survey, struct ferry_error *err)
{
	static const char *const dirs[] = { STATEFILE_RUN, STATEFILE_LIB, "/var/lib/pacemaker",
					    NULL };

	for (const char *const *dir = dirs; *dir; dir++) {
		const uint64_t free_mib = details_free_mib(*dir);

		if (free_mib < STATE_MIN_FREE_MIB) {
			note(survey, PROBLEM_SPACE, "", "%s has %" PRIu64 " MiB free", *dir,
			     free_mib);
			advise(survey, "make room in the file system that this shows there: df %s",
			       *dir);
		}
	}
	return 0;
}

/* Returns their size in MiB. Source: Linux, Documentation/admin-guide/mm/hugetlbpage.rst. */
static uint64_t count_free_huge_pages(void)
{
	static const char path[] = "/sys/kernel/mm/hugepages";
	g_autoptr(GDir) dir = g_dir_open(path, 0, NULL);
	const char *name;
	uint64_t kib = 0;

	while (dir && (name = g_dir_read_name(dir))) {
		g_autofree char *count = io_try_read(NAME_SIZE, "%s/%s/free_hugepages", path, name);

		kib += proc_parse_field(count, "") * proc_parse_field(name, "hugepages-");
	}
	return kib / 1024;
}

static int survey_memory(const struct survey *survey, struct ferry_error *err)
{
	const uint64_t unassigned_mib = virt_unassigned_memory() / MIB;
	g_autofree char *info = NULL;
	struct json_object *memory;
	int r = io_read_file(MEMINFO, RUN_OUTPUT_MAX, &info, NULL);

	if (r < 0)
		return file_error(MEMINFO, r, err);
	memory = json_add_object(survey->reply, "memory");
	json_add_u64(memory, "available",
		     proc_parse_field(info, "MemAvailable:") / 1024 + unassigned_mib);
	json_add_u64(memory, "total", virt_shared_memory() / MIB);
	json_add_u64(memory, "huge_pages", count_free_huge_pages());
	return 0;
}

/*
 * The fencer lists only the devices that this node may use. SBD's watchdog is left to rules.c.
 * Source: stonith_admin(8).
 */
static int survey_fencing(const struct survey *survey, struct ferry_error *err)
{
	struct json_object *nodes = json_object_object_get(survey->args, "fence");
	struct json_object *fences = json_add_object(survey->reply, "fences");

	for (size_t i = 0; i < json_array_length(nodes); i++) {
		g_autofree char *option = g_strconcat("--list=", json_string_at(nodes, i), NULL);
		g_autofree char *xml = NULL;
		int r = RUN(survey->deadline, &xml, err, "stonith_admin", "--output-as=xml",
			    option);

		if (r < 0)
			return r;
		json_add_bool(fences, json_string_at(nodes, i),
			      g_regex_match_simple("<item [^>]*>(?!watchdog<)", xml, 0, 0));
	}
	return 0;
}

static const struct {
	const char *subject;
	int (*run)(const struct survey *survey, struct ferry_error *err);
	bool is_for_tiebreakers;
} checks[] = {
	{ "the memory", survey_memory, false },
	{ "the free space", survey_space, true },
	{ "the versions", survey_versions, true },
	{ "the agents", survey_agents, false },
	{ "corosync's key", survey_authkey, true },
	{ "the certificates", survey_certificates, false },
	{ "DRBD's files", survey_drbd_files, true },
	{ "DRBD's safety", survey_drbd_safety, false },
	{ "DRBD's options", survey_drbd_options, true },
	{ "DRBD's block sizes", survey_block_sizes, false },
	{ "DRBD's resync", survey_drbd_resync, false },
	{ "LVM's filter", survey_lvm_filter, false },
	{ "the logical volumes", survey_volumes, false },
	{ "the fence devices", survey_fencing, true },
	{ "the containers", survey_containers, false },
};

static int run_survey(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GHashTable) sections = drbd_files_read_sections();
	struct survey survey = { args, reply, json_add_array(reply, "problems"), deadline,
				 sections };

	array_for_each (check, checks, G_N_ELEMENTS(checks)) {
		struct ferry_error cause = FERRY_ERROR_INIT;

		if (json_get_bool(args, "tiebreaker") && !check->is_for_tiebreakers)
			continue;
		survey.deadline = deadline_min(deadline, CHECK_TIMEOUT_MS);
		if (check->run(&survey, &cause) < 0)
			note(&survey, PROBLEM_NO_ANSWER, "", "cannot check %s: %s", check->subject,
			     cause.text);
	}
	return 0;
}

const struct node_op survey_op = { "verify-survey", run_survey };
