/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The destination's checks, and the storage that it chooses, creates and deletes for the disks. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/convert/disk_xml.h"
#include "lib/admin/convert/image.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/cross/networks.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/admin/preflight/shared_disks.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/guest/sharing.h"
#include "lib/vm/virt/block.h"
#include "lib/vm/virt/validate.h"

#define NVRAM_NAMES 10
#define IMAGES_DIR "/var/lib/libvirt/images"

struct plan {
	struct cross_end *end;
	struct conversion *conv; /* in END */
	struct json_object *request;
	struct convert_opts opts;
	char **params;
	struct domxml *live; /* at the source */
	struct json_object *shared; /* the disks that stay, from sharing_begin() */
	uint64_t needed[DRBD_MAX_VOLUMES]; /* the bytes that a sparse copy of each disk takes */
	char *storage; /* where the disks will be, for the administrator */
};

static void plan_clear(struct plan *plan)
{
	g_strfreev(plan->params);
	free(plan->live);
	json_object_put(plan->shared);
	g_free(plan->storage);
}

/* Any node */

/* Check that NODE (NULL for this one) could run the domain XML, and shares DISKS (may be NULL). */
static int check_node(const struct plan *plan, const char *node, const char *xml,
		      struct json_object *disks, struct ferry_error *err)
{
	const struct preflight preflight = {
		.errors = RULE_NAME_FREE | RULE_CONFIG_FREE | RULE_SHARED_DISKS | RULE_DOMAIN,
		.xml = xml,
		.disks = disks,
		.await_libvirt = true,
	};

	return preflight_require(node, &preflight, plan->opts.deadline, NULL, err);
}

/* Returns -EEXIST if NODE has unknown TPM state at the guest's path: swtpm would overwrite it. */
static int check_tpm(const struct plan *plan, const char *node, struct ferry_error *err)
{
	struct json_object *tpm = json_object_object_get(plan->request, "tpm");
	json_auto struct json_object *reply = NULL;
	int r;

	if (!tpm)
		return 0;
	r = node_call(node, &sharing_op_check, tpm, plan->opts.deadline, &reply, err);
	if (r < 0 || json_get_number(reply, "sharing") == SHARING_PROVED ||
	    json_get_number(reply, "sharing") == SHARING_ABSENT)
		return r;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "%s on %s has TPM state that is not known to be this guest's; move it "
			 "away, and correct the <tpm> of any other domain that uses it",
			 json_get_string(tpm, "path"), node ? node : g_get_host_name());
}

/*
 * Check the paths that the guest keeps on NODE (NULL for this one): its TPM state, and its
 * read-only disks, which must be shared or named in --assume-shared.
 */
static int check_kept_paths(const struct plan *plan, const char *node, struct ferry_error *err)
{
	struct json_object *disks = json_object_object_get(plan->request, "disks");

	json_for_each (disk, disks) {
		const char *target = json_get_string(disk, "target");
		const struct domxml_disk *live = domxml_find_disk(plan->live, target);
		json_auto struct json_object *reply = NULL;
		int r;

		if (!live || !live->readonly || json_get_bool(disk, "is_assumed"))
			continue;
		r = node_call(node, &sharing_op_check, disk, plan->opts.deadline, &reply, err);
		if (r < 0)
			return r;
		if (json_get_number(reply, "sharing") == SHARING_PROVED)
			continue;
		r = error_set(err, OCF_ERR_CONFIGURED, ENODATA,
			      "%s: the read-only %s is not shared; copy it here, and add "
			      "--assume-shared %s",
			      target, json_get_string(disk, "path"), target);
		if (node)
			error_context(err, "%s", node);
		return r;
	}
	return check_tpm(plan, node, err);
}

/* This node */

/* Compare this node's CPU and free memory with what the source has reported. */
static int check_host(const struct plan *plan, struct ferry_error *err)
{
	struct preflight preflight = { RULE_HOST_CPU | RULE_MEMORY, .def = plan->live,
				       .suggest_force = true };
	struct preflight_source *source = &preflight.source;
	int r;

	if (json_get_bool(plan->request, "force"))
		return 0;
	r = json_read_u64(plan->request, "resident", INT64_MAX, &source->resident, err);
	if (r < 0)
		return r;
	g_strlcpy(source->host.host_cpu, json_get_string(plan->request, "cpu"),
		  sizeof source->host.host_cpu);
	return preflight_require(NULL, &preflight, plan->opts.deadline, NULL, err);
}

/*
 * Decide which writable disks stay shared, and which are copied. A gate is in front of all disks or
 * of none, so with --vg a cluster copies the shared ones too.
 */
static int sort_disks(struct plan *plan, const struct conversion *offered, struct ferry_error *err)
{
	struct json_object *disks = json_object_object_get(plan->request, "disks");
	const bool copy_all =
		plan->end->record.is_cluster && json_get_optional(plan->request, "vg");
	const bool has_storage =
		json_get_optional(plan->request, "vg") || json_get_optional(plan->request, "pool");
	struct conversion *conv = plan->conv;
	unsigned int next = 0;

	json_for_each (disk, disks) {
		const char *target = json_get_string(disk, "target");
		const struct domxml_disk *live = domxml_find_disk(plan->live, target);
		const enum sharing sharing = sharing_check(disk);
		/* The same address may be another server in this host's network. */
		const bool in_doubt = sharing == SHARING_UNKNOWN || sharing == SHARING_SAME_ADDRESS;
		const struct convert_disk *copy = NULL;

		if (live && live->readonly)
			continue;
		conversion_for_each_disk (candidate, offered)
			if (strcmp(candidate->target, target) == 0 && live && !live->shareable)
				copy = candidate;
		if (sharing == SHARING_PROVED && !(copy && copy_all)) {
			json_append(plan->shared, json_object_get(disk));
		} else if (in_doubt &&
			   (!copy || (json_get_bool(disk, "is_network") && !has_storage))) {
			return error_set(err, OCF_ERR_CONFIGURED, ENODATA,
					 "%s: nothing proves that %s is the same disk here; if it "
					 "is, add --assume-shared %s, or else %s",
					 target, json_get_string(disk, "path"), target,
					 copy ? "--vg or --pool to copy it" : "detach it");
		} else if (!copy || next == DRBD_MAX_VOLUMES) {
			return error_set(err, OCF_ERR_INSTALLED, EINVAL,
					 "%s: %s is not shared with this host, and is not the "
					 "guest's own disk; detach it",
					 target, json_get_string(disk, "path"));
		} else {
			plan->needed[next] =
				MIN((uint64_t)json_get_number(disk, "allocated"), copy->bytes);
			conv->disks[next++] = *copy;
		}
	}
	conv->ndisks = next;
	return convert_check_copyable(conv, plan->live, err);
}

static int plan_volumes(struct plan *plan, const char *vg, struct ferry_error *err)
{
	g_autofree char *selection = g_strdup_printf("vg_name=\"%s\"", vg);
	struct conversion *conv = plan->conv;
	g_autofree char *stem = lvm_name_for(conv->domain);
	g_autofree char *place = g_strconcat("volume group ", vg, NULL);
	g_auto(GStrv) lvs = NULL;
	struct lvm_group group;
	uint64_t needed = 0;
	int r = 0;

	if (name_valid(vg))
		r = lvm_find_group(vg, plan->opts.deadline, &group, NULL, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "--vg \"%s\": there is no such volume group; see vgs", vg);
	r = lvm_report("lvs", "lv_name", selection, plan->opts.deadline, &lvs, err);
	if (r < 0)
		return r;
	conversion_for_each_disk (disk, conv) {
		char name[NAME_SIZE];

		snprintf(name, sizeof name, "%s-%s", stem, disk->target);
		for (unsigned int n = 2; g_strv_contains((const char *const *)lvs, name); n++)
			snprintf(name, sizeof name, "%s-%s-%u", stem, disk->target, n);
		snprintf(disk->dest, sizeof disk->dest, "/dev/%s/%s", vg, name);
		disk->sliced = disk->bytes % group.extent_bytes != 0;
		needed += round_to_extents(disk->bytes, group.extent_bytes);
	}
	plan->storage = g_strconcat("logical volumes in ", vg, NULL);
	return require_space(place, group.free_bytes, conv->domain, needed,
			     "extend it, or use another --vg", err);
}

/*
 * Whether files in DIR support O_DIRECT. The XML of every disk behind a gate asks for it, but ZFS
 * before 2.3 does not have it.
 */
static bool has_direct_io(const char *dir)
{
	g_autofree char *path = g_build_filename(dir, ".ferry-XXXXXX", NULL);
	ferry_autoclose int fd = g_mkstemp_full(path, O_RDWR | O_CLOEXEC, 0600);

	if (fd < 0)
		return true;
	unlink(path);
	return fcntl(fd, F_SETFL, O_DIRECT) == 0;
}

static int plan_images(struct plan *plan, const char *dir, struct ferry_error *err)
{
	const bool direct = has_direct_io(dir);
	uint64_t needed = 1; /* so that even empty disks need a writable directory */
	int r;

	for (unsigned int i = 0; i < plan->conv->ndisks; i++) {
		needed += plan->needed[i];
		plan->conv->disks[i].no_direct_io = !direct;
	}
	r = require_space(dir, io_free_space(dir), plan->conv->domain, needed,
			  "name another --pool, or a --vg", err);
	if (r < 0)
		return r;
	plan->conv->to_plain = true;
	plan->storage = g_strconcat("images in ", dir, NULL);
	return convert_name_images(plan->conv, dir, err);
}

static int plan_drbd(struct plan *plan, struct ferry_error *err)
{
	g_autofree char *peers = NULL;
	const struct conversion *conv = plan->conv;
	struct convert_opts *opts = &plan->opts;
	int r;

	if (json_array_length(plan->shared) > 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "only some disks of %s are shared; add --vg to copy all to DRBD, "
				 "or --pool for the others",
				 conv->domain);
	opts->vg = json_get_optional(plan->request, "vg");
	opts->peer = json_get_optional(plan->request, "peer");
	opts->network = json_get_optional(plan->request, "network");
	r = convert_plan_replica(plan->conv, conv->xml, opts, err);
	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		if (conversion_peer_has_disk(conv, i))
			r = check_kept_paths(plan, conv->peers[i], err);
	if (r < 0)
		return r;
	peers = conversion_join_peers(conv, " and ");
	plan->storage = g_strdup_printf("DRBD resource %s in %s, on %s and %s", conv->resource,
					conv->replica.vg, conv->node, peers);
	return 0;
}

static int plan_storage(struct plan *plan, struct ferry_error *err)
{
	const char *vg = json_get_optional(plan->request, "vg"),
		   *name = json_get_optional(plan->request, "pool");
	struct virt_pool pool = { false, IMAGES_DIR };

	if (plan->conv->ndisks == 0) {
		plan->storage = g_strdup("shared storage");
		return 0;
	}
	if (plan->end->record.is_cluster && !name)
		return plan_drbd(plan, err);
	if (name) {
		int r = virt_get_pool(plan->end->guest.conn, name, &pool, err);

		if (r < 0)
			return error_wrap(err, r, "--pool \"%s\"", name);
	}
	if (vg || pool.is_vg)
		return plan_volumes(plan, vg ? vg : pool.location, err);
	return plan_images(plan, pool.location, err);
}

/* The XML */

static bool is_network(void *conn, const char *name)
{
	return virt_has_network(conn, name);
}

static int map_networks(const struct plan *plan, const char *xml, char **ret_xml,
			struct ferry_error *err)
{
	return networks_map(xml, json_get_string(plan->request, "networks"), false, is_network,
			    plan->end->guest.conn, ret_xml, err);
}

static int replace_disks(const struct plan *plan, char **xml, struct ferry_error *err)
{
	g_autofree struct conversion *conv = g_memdup2(plan->conv, sizeof *conv);
	g_autofree char *old = take_ptr(*xml);

	conv->xml = old;
	return disk_xml_format(conv, true, xml, err);
}

/* Returns 1 if PATH exists here or on one of OTHERS, 0 if not, or -errno if that is unknown. */
static int is_taken(const struct plan *plan, char **others, const char *path)
{
	json_auto struct json_object *offer = JSON_STRINGS({ "source", path });

	if (access(path, F_OK) == 0)
		return 1;
	for (char **node = others; node && *node; node++) {
		json_auto struct json_object *reply = NULL;
		int r = node_call(*node, &sharing_op_check, offer, plan->opts.deadline, &reply,
				  NULL);

		if (r < 0 && r != -ENOPKG)
			return r;
		if (r == 0 && json_get_number(reply, "sharing") != SHARING_ABSENT)
			return 1;
	}
	return 0;
}

/*
 * Choose a path for the UEFI variables that is free on all nodes. An existing file must be kept: it
 * belongs to a renamed domain, or to the guest's own old disks.
 */
static void choose_nvram(const struct plan *plan)
{
	const char *wanted = plan->live->firmware.nvram;
	const int stem = (int)strlen(wanted) - (g_str_has_suffix(wanted, ".fd") ? 3 : 0);
	char *path = plan->end->record.new_nvram;
	g_auto(GStrv) others = NULL;
	char self[NAME_SIZE];
	int r = 0;

	strcpy(path, wanted);
	if (!path[0])
		return;
	if (plan->end->record.is_cluster)
		r = cross_list_nodes(plan->opts.deadline, self, &others, NULL);
	for (unsigned int n = 2; r >= 0; n++) {
		r = is_taken(plan, others, path);
		if (r <= 0 || n == NVRAM_NAMES)
			break;
		snprintf(path, sizeof plan->end->record.new_nvram, "%.*s-%u.fd", MIN(stem, 480),
			 wanted, n);
	}
	/* If no name is known to be free, use this migration's ID, which no file can have yet. */
	if (r != 0)
		snprintf(path, sizeof plan->end->record.new_nvram, "%.*s-%s.fd", MIN(stem, 440),
			 wanted, plan->end->record.id);
}

static int replace_nvram(const struct plan *plan, char **xml, struct ferry_error *err)
{
	const char *path = plan->end->record.new_nvram;
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *nvram;
	int r;

	if (!path[0])
		return 0;
	r = domxml_read_doc(*xml, strlen(*xml), &doc, err);
	if (r < 0)
		return r;
	nvram = xml_need_child(xml_need_child(xmlDocGetRootElement(doc), "os"), "nvram");
	xmlUnsetProp(nvram, BAD_CAST "type");
	xmlNodeSetContent(nvram, NULL);
	xmlNodeAddContent(nvram, BAD_CAST path);
	g_clear_pointer(xml, g_free);
	return xml_print(doc, xml, err);
}

/* The other nodes */

/* Check that this node reaches libvirt on NODE. The agent needs that even for a start. */
static int check_transport(const struct plan *plan, const char *node, struct ferry_error *err)
{
	int r = preflight_require_connection(NULL, node, plan->params, plan->opts.deadline, err);

	return error_wrap(err, r,
			  "run ferry setup there, or give a migration_transport with --params");
}

/*
 * For a guest without DRBD, list the nodes that share its disks and pass the preflight. It will be
 * banned from the others.
 */
static int choose_nodes(struct plan *plan, struct ferry_error *err)
{
	g_autoptr(GString) nodes = g_string_new(NULL);
	struct cross_record *record = &plan->end->record;
	struct conversion *conv = plan->conv;
	g_autofree char *params = take_ptr(conv->params);
	const char *peers = layout_param(plan->params, "peers");
	g_auto(GStrv) named = g_strsplit(peers ? peers : "", " ", 0);
	struct json_object *offer = NULL;
	g_auto(GStrv) others = NULL;
	int r = cross_list_nodes(plan->opts.deadline, conv->node, &others, err);

	if (r < 0)
		return r;
	if (conv->ndisks > 0) {
		struct domxml_disk disk = { .type = "file" };

		g_strlcpy(disk.source, conv->disks[0].dest, sizeof disk.source);
		offer = sharing_begin(&disk, record->id, NULL);
		json_append(plan->shared, offer);
	}
	g_string_append(nodes, conv->node);
	for (char **node = others; r == 0 && *node; node++) {
		struct ferry_error cause = FERRY_ERROR_INIT;

		r = check_node(plan, *node, conv->xml, plan->shared, &cause);
		if (r == 0)
			r = check_kept_paths(plan, *node, &cause);
		if (r == 0) {
			g_string_append_printf(nodes, " %s", *node);
			r = check_transport(plan, *node, err);
		} else if (r == -EEXIST) {
			/* The guest's name, UUID or TPM path is in use there. */
			error_copy_as(err, EEXIST, &cause);
		} else if (g_strv_contains((const char *const *)named, *node)) {
			error_set(err, cause.code, -r,
				  "peers names a node that cannot run the guest: %s", cause.text);
		} else {
			log_warning("%s will be banned from %s", conv->domain, cause.text);
			r = 0;
		}
	}
	if (offer)
		sharing_end(offer);
	g_strlcpy(record->nodes, nodes->str, sizeof record->nodes);
	conv->params =
		peers ? take_ptr(params) : g_strdup_printf("%s 'peers=%s'", params, nodes->str);
	return r;
}

static int read_request(struct plan *plan, struct conversion *offered, struct ferry_error *err)
{
	const char *live = json_get_string(plan->request, "live_xml");
	struct conversion *conv = plan->conv;

	if (conversion_from_json(json_object_object_get(plan->request, "guest"), offered, err) <
		    0 ||
	    domxml_new(live, strlen(live), &plan->live, err) < 0)
		return -EINVAL;
	plan->end->record.stopped = json_get_bool(plan->request, "stopped");
	conv->was_running = !plan->end->record.stopped;
	conv->stays_paused = offered->stays_paused;
	conv->autostart = offered->autostart;
	conv->params = g_strdup(offered->params);
	if (!g_shell_parse_argv(conv->params, NULL, &plan->params, NULL))
		plan->params = g_new0(char *, 1);
	return 0;
}

/* Give *XML the disks and the NVRAM path of this host, and check that it can run here. */
static int localize(const struct plan *plan, char **xml, struct ferry_error *err)
{
	int r = replace_disks(plan, xml, err);

	if (r < 0)
		return r;
	r = replace_nvram(plan, xml, err);
	if (r < 0)
		return r;
	r = check_node(plan, NULL, *xml, NULL, err);
	if (r < 0 && err && (strstr(err->text, "<interface") || strstr(err->text, "network")))
		g_strlcat(err->text, "; or use --map-network", sizeof err->text);
	return r;
}

static int check_options(const struct plan *plan, struct ferry_error *err)
{
	static const char *const only_drbd[] = { "peer", "network" };

	for (size_t i = 0; !plan->conv->has_replica && i < G_N_ELEMENTS(only_drbd); i++)
		if (json_get_optional(plan->request, only_drbd[i]))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "--%s \"%s\": it is only for DRBD, but the guest would be "
					 "on %s",
					 only_drbd[i],
					 json_get_optional(plan->request, only_drbd[i]),
					 plan->storage);
	return 0;
}

int cross_plan(struct cross_end *end, struct json_object *request, struct json_object *reply,
	       char **ret_live_xml, struct ferry_error *err)
{
	ferry_cleanup(conversion_clear) struct conversion offered = { .xml = NULL };
	ferry_cleanup(plan_clear) struct plan plan = { .end = end,
						       .conv = &end->record.conv,
						       .request = request,
						       .opts = cross_convert_opts(end),
						       .shared = json_object_new_array() };
	struct conversion *conv = plan.conv;
	int r = read_request(&plan, &offered, err);

	if (r < 0)
		return r;
	r = cross_check_cluster(plan.opts.deadline, err);
	if (r < 0)
		return r;
	end->record.is_cluster = r > 0;
	r = local_domain_load(&end->guest, conv->domain, err);
	if (r < 0)
		return r;
	r = map_networks(&plan, json_get_string(request, "live_xml"), ret_live_xml, err);
	if (r < 0)
		return r;
	r = map_networks(&plan, offered.xml, &conv->xml, err);
	if (r < 0)
		return r;

	r = check_kept_paths(&plan, NULL, err);
	if (r < 0)
		return r;
	r = sort_disks(&plan, &offered, err);
	if (r < 0)
		return r;
	r = check_host(&plan, err);
	if (r < 0)
		return r;
	r = plan_storage(&plan, err);
	if (r < 0)
		return r;
	r = check_options(&plan, err);
	if (r < 0)
		return r;

	choose_nvram(&plan);
	r = localize(&plan, ret_live_xml, err);
	if (r < 0)
		return r;
	r = localize(&plan, &conv->xml, err);
	if (r < 0)
		return r;

	if (end->record.is_cluster && !conv->has_replica) {
		r = choose_nodes(&plan, err);
		if (r < 0)
			return r;
	}
	if (end->record.is_cluster) {
		r = end->opts->configure(end->opts->arg, conv, true, err);
		if (r < 0)
			return r;
	}
	json_add(reply, "guest", conversion_to_json(conv));
	json_add_bool(reply, "cluster", end->record.is_cluster);
	json_add_bool(reply, "detect_zeroes",
		      conv->to_plain && virt_can_detect_zeroes(end->guest.conn));
	json_add_string(reply, "storage", plan.storage);
	return 0;
}

/* Creating and deleting */

/* Create the file before qemu-img, which would overwrite one, or make it world-readable. */
static int create_image(const struct cross_record *record, const struct convert_disk *disk,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *size = g_strdup_printf("%" PRIu64, disk->bytes);
	int r = image_create(disk->dest, record->id, err);

	if (r < 0)
		return r;
	return RUN(deadline, NULL, err, "qemu-img", "create", "-q", "-fqcow2", disk->dest, size);
}

int cross_create_storage(struct cross_end *end, struct ferry_error *err)
{
	const struct convert_opts opts = cross_convert_opts(end);
	struct conversion *conv = &end->record.conv;

	if (conv->has_replica)
		return convert_prepare_replica(conv, &opts, err);
	conversion_for_each_disk (disk, conv) {
		int r;

		if (conv->to_plain)
			r = create_image(&end->record, disk, opts.deadline, err);
		else
			r = lvm_create(disk->dest + strlen("/dev/"), "", disk->bytes,
				       end->record.id, opts.deadline, err);
		if (r < 0)
			return r;
	}
	return 0;
}

int cross_delete_storage(struct cross_end *end, struct ferry_error *err)
{
	const struct conversion *conv = &end->record.conv;

	if (conv->has_replica)
		return convert_remove_replica(conv, false, end->opts->deadline, err);
	if (conv->ndisks > 0 && !conv->to_plain)
		return lvm_delete_tagged(end->record.id, end->opts->deadline, err);
	conversion_for_each_disk (disk, conv) {
		int r = image_delete(disk->dest, end->record.id, err);

		if (r < 0)
			return r;
	}
	return 0;
}
