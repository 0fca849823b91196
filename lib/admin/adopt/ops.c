/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node operations of ferry adopt, which move a guest from DRBD devices to their gates. */
#include "lib/admin/adopt/ops.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/convert/relaunch.h"
#include "lib/admin/job/lock.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/sections.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/owner/disk.h"
#include "lib/util/blockdev.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"
#include "lib/util/units.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/guest/guest.h"
#include "lib/vm/resource/config_file.h"

#define GROWTH_MIB 4 /* for the owner record and DRBD's larger bitmap */
#define GROWTH_TIMEOUT_MS 15000
#define GROWTH_POLL_MS 100
#define RESYNC_TIMEOUT_MS 120000
#define QUERY_TIMEOUT_MS 30000
#define CONFIG_MAX (8 * 1024 * 1024)
#define FENCE FERRY_SBINDIR "/ferry-fence"

static int load_conf(struct json_object *args, struct ferry_deadline deadline,
		     struct drbd_conf *ret_conf, struct ferry_error *err)
{
	char resource[NAME_SIZE];

	if (json_read_string(args, "drbd", name_valid, resource, sizeof resource, err) < 0)
		return -EINVAL;
	return drbd_conf_load(resource, deadline, ret_conf, err);
}

/* The number of the volume of CONF that DISK uses, directly or through its gate; or -1. */
static int find_volume(const struct domxml_disk *disk, const struct drbd_conf *conf)
{
	int minor;

	if (domxml_gate_volume(disk, conf->resource) >= 0)
		return domxml_gate_volume(disk, conf->resource);
	minor = drbd_minor_of(disk->source);
	for (unsigned int i = 0; minor >= 0 && i < conf->nvolumes; i++)
		if (conf->minors[i] == minor)
			return conf->volumes[i];
	return -1;
}

/*
 * Rewrite the domain XML so that its writable disks are gates. If it has no UUID, add UUID, unless
 * that is "". Returns -EXDEV if a disk cannot have a gate. The caller frees *RET_XML.
 */
static int make_gated(const char *xml, const char *uuid, const struct drbd_conf *conf,
		      char **ret_xml, struct ferry_error *err)
{
	g_autofree struct conversion *conv = g_new0(struct conversion, 1);
	g_autofree struct domxml *def = NULL, *gated = NULL;
	struct findings findings = FINDINGS_INIT;
	xml_autodoc xmlDoc *doc = NULL;
	g_autofree char *named = NULL;
	int r;

	if (domxml_new(xml, strlen(xml), &def, err) < 0 ||
	    domxml_read_doc(xml, strlen(xml), &doc, err) < 0)
		return -EINVAL;
	if (uuid[0] && !xml_child(xmlDocGetRootElement(doc), "uuid"))
		xmlNewTextChild(xmlDocGetRootElement(doc), NULL, BAD_CAST "uuid", BAD_CAST uuid);
	domxml_for_each_disk (disk, def) {
		const int volume = find_volume(disk, conf);
		struct convert_disk *entry = &conv->disks[conv->ndisks];

		if (disk->readonly || !disk->source[0])
			continue;
		if (!disk->verbatim && strcmp(disk->format, "raw") == 0)
			return error_set(err, OCF_ERR_CONFIGURED, EXDEV, "disk %s " NOT_VERBATIM,
					 disk->target);
		if (volume < 0 || strcmp(disk->format, "raw") != 0 || !name_valid(disk->target) ||
		    conv->ndisks == DRBD_MAX_VOLUMES)
			return error_set(err, OCF_ERR_CONFIGURED, EXDEV,
					 "disk %s is not a raw volume of %s", disk->target,
					 conf->resource);
		g_strlcpy(entry->target, disk->target, sizeof entry->target);
		snprintf(entry->dest, sizeof entry->dest, "/dev/mapper/ferry-%s-%d", conf->resource,
			 volume);
		conv->ndisks++;
	}
	r = xml_print(doc, &named, err);
	if (r < 0)
		return r;
	conv->xml = named;
	if (disk_xml_format(conv, true, ret_xml, err) < 0 ||
	    domxml_new(*ret_xml, strlen(*ret_xml), &gated, err) < 0)
		return -EINVAL;
	domxml_check_gated(gated, conf->resource, &findings);
	if (findings_get(&findings, 0))
		return error_set(err, OCF_ERR_CONFIGURED, EXDEV, "%s",
				 findings_get(&findings, 0)->text);
	return 0;
}

/* Firmware state */

/* Add the SHA-256 of the file PATH to REPLY as KEY, unless the file is missing or empty. */
static int add_digest(struct json_object *reply, const char *key, const char *path,
		      struct ferry_error *err)
{
	g_autoptr(GBytes) bytes = NULL;
	g_autofree char *digest = NULL;
	int r = firmware_read_file(path, &bytes, err);

	if (r < 0 || !bytes)
		return r;
	digest = g_compute_checksum_for_bytes(G_CHECKSUM_SHA256, bytes);
	json_add_string(reply, key, digest);
	return 0;
}

/* Copy the UEFI variables and TPM state of a stopped guest from this NODE to DRBD. */
static int save_stopped_firmware(const struct drbd_conf *conf, const char *xml, const char *node,
				 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_reading record;
	int r = owner_disk_read(conf->minors[0], deadline, &record, err);

	/* If the guest has run behind its gate on another node, the files here are outdated. */
	if (r < 0 || (record.state == OWNER_VALID && record.owner.epoch > 0 &&
		      strcmp(record.owner.node, node) != 0))
		return r;
	return save_inactive_firmware(conf->resource, xml, err);
}

/* Inspection */

static int check_extensible(const struct drbd_conf *conf, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	g_autofree char *out = NULL;

	if (conf->nhosts < 2 || conf->volumes[0] != 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s must have at least two replicas and a volume 0",
				 conf->resource);
	if (conf->disks[0][0] != '/' ||
	    RUN(deadline, &out, NULL, "lvs", "--noheadings", "--nosuffix", "--units=b",
		"--options=vg_free", conf->disks[0]) < 0)
		return error_set(err, OCF_ERR_CONFIGURED, ENOTBLK,
				 "%s is no logical volume, and so cannot be enlarged",
				 conf->disks[0]);
	if (g_ascii_strtoull(out, NULL, 10) < GROWTH_MIB * MIB)
		return error_set(err, OCF_ERR_CONFIGURED, ENOSPC,
				 "the volume group of %s needs %d MiB free", conf->disks[0],
				 GROWTH_MIB);
	return 0;
}

/*
 * Check that an active guest can be saved, and restored behind a gate. Its live XML is checked too,
 * because it may have other devices than its file.
 */
static int check_live(const struct local_domain *guest, const struct drbd_conf *conf,
		      struct ferry_error *err)
{
	g_autofree char *live = NULL, *gated = NULL;
	int r;

	if (guest->info.state == VIRT_OFF)
		return 0;
	r = virt_get_xml(guest->dom, &live, err);
	if (r < 0)
		return r;
	r = make_gated(live, "", conf, &gated, err);
	if (r < 0)
		return r;
	if (relaunch_free_space() / MIB < guest->def->memory_mib)
		return error_set(err, OCF_ERR_CONFIGURED, ENOSPC,
				 STATEFILE_LIB " has no space for the guest's memory");
	return 0;
}

static void add_hosts(struct json_object *reply, const struct drbd_conf *conf)
{
	struct json_object *hosts = json_add_array(reply, "hosts");

	for (unsigned int i = 0; i < conf->nhosts; i++)
		json_append(hosts, json_object_new_string(conf->hosts[i]));
	for (unsigned int i = 0; i < conf->ntiebreakers; i++)
		json_append(hosts, json_object_new_string(conf->tiebreakers[i]));
	json_add_int(reply, "replicas", conf->nhosts);
}

static int inspect_drbd(struct json_object *args, const struct local_domain *guest, const char *xml,
			struct json_object *reply, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	g_autofree char *gated = NULL;
	struct drbd_conf conf;
	int r;

	if (!hypervisor_has(HYPERVISOR_HOLD))
		return error_set(err, OCF_ERR_CONFIGURED, ENOTSUP, "%s does not support gates",
				 hypervisor_get()->name);
	r = load_conf(args, deadline, &conf, err);
	if (r < 0)
		return r;
	add_hosts(reply, &conf);
	r = make_gated(xml, guest->info.uuid, &conf, &gated, err);
	if (r < 0)
		return r;
	r = check_live(guest, &conf, err);
	if (r < 0)
		return r;
	json_add_string(reply, "gated_xml", gated);
	return check_extensible(&conf, deadline, err);
}

static int run_inspect(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *config = json_get_string(args, "config");
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	struct ferry_error obstacle = FERRY_ERROR_INIT;
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	int r = config_file_read(config, &xml, err);

	if (r < 0)
		return r;
	r = parse_inactive_xml(xml, &def, err);
	if (r < 0)
		return r;
	r = local_domain_load(&guest, def->name, err);
	if (r < 0)
		return r;
	json_add_string(reply, "xml", xml);
	if (json_get_string(args, "drbd")[0] &&
	    inspect_drbd(args, &guest, xml, reply, deadline, &obstacle) < 0)
		json_add_string(reply, "obstacle", obstacle.text);
	return 0;
}

const struct node_op adopt_op_inspect = { "in-place-inspect", run_inspect };

/* Space for the owner record. Each attempt enlarges the volume again, which does no harm. */

/*
 * Remove the gates of RESOURCE before it is enlarged. An existing gate would follow the growth by
 * erasing its old owner area, where the guest may have data by now.
 */
static int remove_gates(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	int r = gate_list(resource, &gates, err);

	for (unsigned int i = 0; r >= 0 && i < gates.count; i++)
		r = gate_set_state(&gates.devices[i], GATE_WANT_ABSENT, deadline, err);
	return r;
}

static int run_extend(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r;

	r = load_conf(args, deadline, &conf, err);
	if (r < 0)
		return r;
	if (conf.is_tiebreaker)
		return 0;
	r = check_extensible(&conf, deadline, err);
	if (r < 0)
		return r;
	r = remove_gates(conf.resource, deadline, err);
	if (r < 0)
		return r;
	r = gate_forget_sizes(conf.resource, err);
	if (r < 0)
		return r;
	return RUN(deadline, NULL, err, "lvextend", "--size=+" G_STRINGIFY(GROWTH_MIB) "m",
		   conf.disks[0]);
}

const struct node_op adopt_op_extend = { "in-place-extend", run_extend };

static bool is_redundant(const struct drbd_state *state, void *arg)
{
	return drbd_fully_redundant(state);
}

static int await_redundancy(const char *resource, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	struct drbd_state state;

	return drbd_wait(resource, is_redundant, NULL, deadline_min(deadline, RESYNC_TIMEOUT_MS),
			 &state, err);
}

/* Zero the end of the enlarged device, which still contains DRBD's former metadata. */
static int zero_owner_area(int minor, uint64_t device_bytes, struct ferry_error *err)
{
	g_autofree char *path = g_strdup_printf("/dev/drbd%d", minor);
	ferry_autoclose int fd = open(path, O_WRONLY | O_CLOEXEC);

	return zero_range(fd, device_bytes - OWNER_AREA, err);
}

/*
 * Get a number that changes with every write to the resource ARG. The guest may be booted by hand
 * on either node, so two counters are added: DRBD's own includes the peer's writes, but is rounded
 * to KiB, and the block layer's is exact, but local. The counter of the backing device is of no
 * use, because it includes DRBD's metadata.
 */
static int count_writes(const void *arg, uint64_t *ret_count, struct ferry_error *err)
{
	const struct drbd_conf *conf = arg;
	int r = sum_statistic(conf->resource, "written", deadline_in(QUERY_TIMEOUT_MS), ret_count,
			      err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < conf->nvolumes; i++) {
		uint64_t sectors;

		r = blockdev_written(DRBD_BLOCK_MAJOR, (unsigned int)conf->minors[i], &sectors);
		if (r < 0)
			return error_fail(err, -r, "/dev/drbd%d: cannot read its statistics",
					  conf->minors[i]);
		*ret_count += sectors;
	}
	return 0;
}

/*
 * Get a text that changes if the guest is started, because a new QEMU sees the device at its
 * present size. The text identifies the QEMU process, or for a stopped guest has the count of
 * writes. The caller frees *RET_STAMP.
 */
static int get_stamp(const char *name, const char *node, const struct drbd_conf *conf,
		     char **ret_stamp, struct ferry_error *err)
{
	const pid_t id = virt_find_instance(name, NULL);
	uint64_t number = 0;
	int r;

	if (id < 0)
		return virt_find_error(id, err);
	if (id > 0) {
		r = virt_instance_start(id, &number);
		if (r < 0)
			return virt_find_error(r, err);
	} else {
		r = count_writes(conf, &number, err);
		if (r < 0)
			return r;
	}
	*ret_stamp = g_strdup_printf("%s %d %" PRIu64, node, (int)id, number);
	return 0;
}

/* Returns -ESTALE if virt_find_instance() no longer gives INSTANCE for the domain NAME. */
static int check_not_restarted(const char *name, pid_t instance, struct ferry_error *err)
{
	if (instance < 0)
		return virt_find_error(instance, err);
	if (virt_find_instance(name, NULL) == instance)
		return 0;
	return error_fail(err, ESTALE,
			  "%s has started or stopped while its disk was enlarged; run this again",
			  name);
}

static int run_resize(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_conf conf;
	uint64_t limit;
	int r = load_conf(args, deadline, &conf, err);

	if (r < 0)
		return r;
	trace_event("resizing", "%s", conf.resource);
	r = RUN(deadline, NULL, err, "drbdadm", "resize", conf.resource);
	if (r == 0)
		r = drbd_get_size_option(conf.resource, conf.volumes[0], deadline, &limit, err);
	if (r == 0)
		json_add_u64(reply, "limit", limit);
	return r;
}

const struct node_op adopt_op_resize = { "in-place-resize", run_resize };

/*
 * Resize DRBD, wait for its first volume to have at least NEEDED bytes, and get that size. With
 * DRBD 8.4 the peer does it. Here it would wait for the guest's writes, and block the fence-peer
 * handler if the link has just failed.
 */
static int resize(struct json_object *args, const struct drbd_conf *conf, uint64_t needed,
		  struct ferry_deadline deadline, uint64_t *ret_bytes, struct ferry_error *err)
{
	const char *peer = drbd_module_major() < 9 ? json_get_optional(args, "peer") : NULL;
	json_auto struct json_object *reply = NULL;
	struct ferry_deadline soon;
	unsigned int block;
	uint64_t limit;
	int r;

	if (peer && !name_valid(peer))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid peer");
	r = node_call(peer, &adopt_op_resize, args, deadline, &reply, err);
	if (r < 0)
		return r;
	limit = (uint64_t)json_get_number(reply, "limit");
	if (limit > 0 && limit < needed)
		return error_set(err, OCF_ERR_CONFIGURED, ENOSPC,
				 "%s has not grown; remove the option size from its configuration",
				 conf->resource);
	soon = deadline_min(deadline, GROWTH_TIMEOUT_MS);
	while ((r = drbd_device_limits(conf->minors[0], ret_bytes, &block, err)) == 0 &&
	       *ret_bytes < needed)
		if (!deadline_retry(soon, GROWTH_POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "%s has not grown; check its connection with drbdadm "
					  "status, and run this again",
					  conf->resource);
	return r;
}

static int run_reserve(struct json_object *args, struct json_object *reply,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *xml = json_get_string(args, "gated_xml");
	struct owner_record owner = { .epoch = 0 };
	g_autofree struct domxml *def = NULL;
	g_autofree char *stamp = NULL;
	struct drbd_conf conf;
	uint64_t old_bytes, bytes;
	unsigned int block;
	pid_t instance;
	int r = load_conf(args, deadline, &conf, err);

	if (r < 0)
		return r;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	if (json_read_string(args, "node", name_valid, owner.node, sizeof owner.node, err) < 0)
		return -EINVAL;
	instance = virt_find_instance(def->name, NULL);
	r = drbd_device_limits(conf.minors[0], &old_bytes, &block, err);
	if (r < 0)
		return r;
	r = resize(args, &conf, old_bytes + OWNER_AREA, deadline, &bytes, err);
	if (r < 0)
		return r;
	r = await_redundancy(conf.resource, deadline, err);
	if (r < 0)
		return r;
	r = check_not_restarted(def->name, instance, err);
	if (r < 0)
		return r;
	strcpy(owner.resource, conf.resource);
	strcpy(owner.domain, def->name);
	strcpy(owner.uuid, def->uuid);
	memset(owner.nonce, '0', NONCE_LEN);
	r = zero_owner_area(conf.minors[0], bytes, err);
	if (r < 0)
		return r;
	r = owner_disk_clear(conf.minors[0], old_bytes, deadline, err);
	if (r < 0)
		return r;
	r = owner_disk_write(conf.minors[0], &owner, deadline, err);
	if (r < 0)
		return r;
	r = get_stamp(def->name, owner.node, &conf, &stamp, err);
	if (r < 0)
		return r;
	json_add_string(reply, "stamp", stamp);
	return check_not_restarted(def->name, instance, err);
}

const struct node_op adopt_op_reserve = { "in-place-reserve", run_reserve };

/* DRBD's configuration */

static void set_option(char **text, const struct drbd_conf *conf, const char *subsection,
		       const char *key, const char *value)
{
	char *edited = drbd_section_set_option(*text, conf->resource, subsection, key, value);

	if (edited) {
		g_free(*text);
		*text = edited;
	}
}

/* Replace DRBD's file PATH with TEXT, keeping its mode, and read CONF again. */
static int write_and_read(const char *path, const char *text, struct drbd_conf *conf,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *resource = g_strdup(conf->resource);
	struct stat st;
	int r = io_replace_file(path, text, strlen(text),
				stat(path, &st) == 0 ? st.st_mode & 0777 : 0600);

	if (r < 0)
		return file_error(path, r, err);
	return drbd_files_read(resource, deadline, conf, err);
}

/*
 * Give the resource the settings of doc/examples/r0.res. OLD is the text of its file. Unwanted
 * settings are overridden instead of deleted, because they may come from the common section.
 */
static int edit_file(const char *path, const char *old, struct drbd_conf *conf,
		     struct ferry_deadline deadline, struct ferry_error *err)
{
	const bool drbd9 = drbd_module_major() >= 9;
	g_autofree char *text = g_strdup(old);
	int r;

	set_option(&text, conf, "startup", "become-primary-on", NULL);
	if (conf->allow_two_primaries)
		set_option(&text, conf, "net", "allow-two-primaries", "no");
	if (conf->resolves_split_brain) {
		set_option(&text, conf, "net", "after-sb-0pri", "disconnect");
		set_option(&text, conf, "net", "after-sb-1pri", "disconnect");
		set_option(&text, conf, "net", "after-sb-2pri", "disconnect");
	}
	if (conf->protocol != 'C')
		set_option(&text, conf, "net", "protocol", "C");
	if (drbd9)
		set_option(&text, conf, "options", "auto-promote", "no");
	set_option(&text, conf, drbd9 ? "net" : "disk", "fencing", "resource-and-stonith");
	if (!conf->before_resync[0])
		set_option(&text, conf, "handlers", "before-resync-source",
			   "\"" FENCE " before-resync-source || true\"");
	if (conf->nhosts > 2 && !drbd_conf_has_quorum(conf))
		set_option(&text, conf, "options", "quorum", "majority");
	if (conf->nhosts > 2 && !conf->quorum_lost[0])
		set_option(&text, conf, "handlers", "quorum-lost", "\"" FENCE " quorum-lost\"");
	set_option(&text, conf, "handlers", "unfence-peer", "\"" FENCE " unfence-peer\"");
	set_option(&text, conf, "handlers", "fence-peer", "\"" FENCE " fence-peer\"");
	r = write_and_read(path, text, conf, deadline, err);
	if (r < 0)
		return r;
	/* Keep an after-resync-target handler, unless it is DRBD's crm-unfence-peer script. */
	if (conf->after_resync[0] && !conf->crm_unfence)
		return 0;
	set_option(&text, conf, "handlers", "after-resync-target",
		   "\"" FENCE " after-resync-target\"");
	return write_and_read(path, text, conf, deadline, err);
}

static bool is_adapted(const struct drbd_conf *conf)
{
	return strstr(conf->fence_peer, FENCE) && !conf->crm_unfence &&
	       !conf->resolves_split_brain && conf->before_resync[0] &&
	       !drbd_conf_lacks_resync_handler(conf) && !drbd_conf_lacks_quorum_handler(conf) &&
	       drbd_conf_check_local(conf, NULL) == 0;
}

/* Edit the resource's file if necessary, with a backup in PATH~. A failed edit is undone. */
static int adapt_file(struct drbd_conf *conf, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	g_autofree char *found = drbd_files_find(conf->resource);
	g_autofree char *path = found ? realpath(found, NULL) : NULL;
	g_autofree char *old = NULL, *backup = g_strconcat(path ? path : "", "~", NULL);
	struct drbd_conf edited = *conf;
	ferry_autoclose int lock = -1;

	if (is_adapted(conf))
		return 0;
	lock = drbd_files_lock(deadline, err);
	if (lock < 0)
		return lock;
	if (!path || io_read_file(path, CONFIG_MAX, &old, NULL) < 0 || io_make_way(backup) < 0 ||
	    io_replace_file(backup, old, strlen(old), 0600) < 0)
		return error_set(err, OCF_ERR_INSTALLED, EIO,
				 "cannot back up the file that defines %s", conf->resource);
	if (edit_file(path, old, &edited, deadline, err) == 0 &&
	    drbd_conf_check_local(&edited, err) == 0)
		return 0;
	write_and_read(path, old, conf, deadline, NULL);
	return error_wrap(err, -EINVAL, "edit %s by hand", path);
}

static int run_configure(struct json_object *args, struct json_object *reply,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	char resource[NAME_SIZE];
	const struct drbd_agent_opts disk = { .resource = resource,
					      .no_peer_wait = true,
					      .deadline = deadline };
	struct drbd_conf conf;
	int r;

	if (json_read_string(args, "drbd", name_valid, resource, sizeof resource, err) < 0)
		return -EINVAL;
	r = drbd_files_read(resource, deadline, &conf, err);
	if (r < 0)
		return r;
	r = adapt_file(&conf, deadline, err);
	if (r < 0)
		return r;
	if (!json_get_bool(args, "primary")) {
		r = drbd_agent_demote(&disk, err);
		if (r < 0)
			return r;
	}
	return drbd_agent_start(&disk, err);
}

const struct node_op adopt_op_configure = { "in-place-configure", run_configure };

/* The switch */

static bool is_behind_gate(const void *arg, const struct domxml *def)
{
	char gate[NAME_SIZE];

	return domxml_find_gate(def, gate);
}

static int format_gated(const void *arg, const char *xml, char **ret_xml, struct ferry_error *err)
{
	return make_gated(xml, "", arg, ret_xml, err);
}

static struct relaunch get_relaunch(const char *name, const struct drbd_conf *conf)
{
	return (struct relaunch){ .domain = name,
				  .resource = conf->resource,
				  .to_gate = true,
				  .is_done = is_behind_gate,
				  .format = format_gated,
				  .count_writes = count_writes,
				  .arg = conf };
}

/*
 * Restart the guest's QEMU behind the gate, which must be open. If the guest is stopped, copy only
 * its firmware state, and close the gate again.
 */
static int switch_guest(const char *name, const char *xml, const char *node,
			const struct drbd_conf *conf, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	const struct relaunch relaunch = get_relaunch(name, conf);
	int r = relaunch_guest(&relaunch, &guest, err);

	if (r == 0 && !local_domain_is_active(&guest))
		r = save_stopped_firmware(conf, xml, node, deadline, err);
	if (virt_find_instance(name, NULL) == 0) {
		const struct gate_opts gate = { .resource = conf->resource, .deadline = deadline };
		const int closed = gate_close(&gate, err);

		if (closed < 0)
			return closed;
	}
	if (r < 0 || guest.info.state == VIRT_OFF)
		return r;
	r = guest_register(guest.dom,
			   &(struct guest_ctx){ .resource = conf->resource,
						.owner_minor = conf->minors[0],
						.node = node,
						.deadline = deadline },
			   err);
	if (r < 0)
		return r;
	return firmware_start_replicator(conf->resource, name, deadline, err);
}

/*
 * Returns 1 if the guest has run behind its gate, or was saved and has not run since; else 0 or
 * -errno.
 */
static int has_left_device(const char *name, const struct drbd_conf *conf,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	const struct relaunch relaunch = get_relaunch(name, conf);
	struct owner_reading record;
	int r = local_domain_load(&guest, name, err);

	if (r < 0)
		return r;
	if (local_domain_is_active(&guest) && is_behind_gate(NULL, guest.def))
		return 1;
	/* If libvirt has a job, an interrupted ferry adopt may still be saving the guest. */
	if (local_domain_is_active(&guest) && virt_job_active(guest.dom, NULL) == 0)
		return 0;
	r = relaunch_is_current(&relaunch, err);
	if (r != 0)
		return r;
	r = owner_disk_read(conf->minors[0], deadline, &record, err);
	return r < 0 ? r : record.state == OWNER_VALID && record.owner.epoch > 0;
}

/*
 * Returns 1 if the guest cannot have seen the space of the owner record, 0 if it may have, or
 * -errno. RESERVED is the stamp from the time when that space was added.
 */
static int is_space_unseen(const char *name, const char *node, const char *reserved,
			   const struct drbd_conf *conf, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	g_autofree char *stamp = NULL;
	int r = get_stamp(name, node, conf, &stamp, err);

	if (r < 0)
		return r;
	if (g_strcmp0(stamp, reserved) == 0)
		return 1;
	return has_left_device(name, conf, deadline, err);
}

static int run_switch(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *config = json_get_string(args, "config");
	g_autofree char *xml = NULL;
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	char name[NAME_SIZE], node[NAME_SIZE];
	struct drbd_conf conf;
	const struct drbd_agent_opts disk = { .resource = conf.resource, .deadline = deadline };
	sigset_t old;
	int r, config_result;

	r = load_conf(args, deadline, &conf, err);
	if (r < 0)
		return r;
	if (json_read_string(args, "name", domain_name_valid, name, sizeof name, err) < 0 ||
	    json_read_string(args, "node", name_valid, node, sizeof node, err) < 0)
		return -EINVAL;
	/*
	 * If the command is interrupted on another node, this operation keeps running. The lock
	 * keeps the repeated command from starting a second one.
	 */
	if (!json_get_bool(args, "locked"))
		r = job_lock_node(&lock, name, deadline_in(0), err);
	if (r < 0)
		return r;
	r = config_file_read(config, &xml, err);
	if (r < 0)
		return r;
	r = await_redundancy(conf.resource, deadline, err);
	if (r < 0)
		return r;
	r = drbd_agent_promote(&disk, err);
	if (r < 0)
		return r;
	r = gate_open(&conf, deadline, err);
	if (r < 0)
		return r;
	r = is_space_unseen(name, node, json_get_string(args, "stamp"), &conf, deadline, err);
	if (r < 0)
		return r;
	json_add_bool(reply, "needs_space", r == 0);
	if (r == 0) /* The old owner area may have the only copy of the TPM state. */
		return rescue_tpm_state(conf.resource, xml, err);
	r = config_file_keep(config, err);
	if (r < 0)
		return r;
	/* The guest must not be left running without its firmware replicator. */
	block_interruptions(&old);
	r = switch_guest(name, xml, node, &conf, deadline, err);
	config_result = config_file_put_back(config, err);
	sigprocmask(SIG_SETMASK, &old, NULL);
	return r < 0 ? r : config_result;
}

const struct node_op adopt_op_switch = { "in-place-switch", run_switch };

/* The node of a stopped guest */

static int run_survey(struct json_object *args, struct json_object *reply,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	struct relaunch relaunch;
	struct drbd_conf conf;
	int r = load_conf(args, deadline, &conf, err);

	if (r < 0)
		return r;
	r = config_file_read(json_get_string(args, "config"), &xml, err);
	if (r < 0)
		return r;
	r = parse_inactive_xml(xml, &def, err);
	if (r < 0)
		return r;
	relaunch = get_relaunch(def->name, &conf);
	json_add_bool(reply, "has_image", relaunch_has_image(def->name));
	/* An error counts as "not saved": if DRBD is down, nothing proves the image current. */
	json_add_bool(reply, "is_saved", relaunch_is_current(&relaunch, NULL) > 0);
	r = add_digest(reply, "nvram", def->firmware.nvram, err);
	if (r < 0)
		return r;
	return add_digest(reply, "tpm", def->firmware.tpm, err);
}

const struct node_op adopt_op_survey = { "in-place-survey", run_survey };

/* Whether SURVEY has every firmware file of OTHER, with the same content. */
static bool includes(struct json_object *survey, struct json_object *other)
{
	static const char *const keys[] = { "nvram", "tpm" };

	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++) {
		const char *digest = json_get_string(other, keys[i]);

		if (digest[0] && strcmp(digest, json_get_string(survey, keys[i])) != 0)
			return false;
	}
	return true;
}

int adopt_choose_node(struct json_object *surveys, int named)
{
	const size_t count = json_array_length(surveys);
	bool has_image = false;
	int best = -1;

	for (size_t i = 0; i < count; i++) {
		struct json_object *survey = json_object_array_get_idx(surveys, i);
		bool has_all = true;

		if (json_get_bool(survey, "is_saved"))
			return (int)i;
		for (size_t j = 0; j < count; j++)
			has_all &= includes(survey, json_object_array_get_idx(surveys, j));
		if (has_all && (best < 0 || (!has_image && json_get_bool(survey, "has_image")))) {
			best = (int)i;
			has_image = json_get_bool(survey, "has_image");
		}
	}
	return best < 0 ? named : best;
}
