/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of a conversion in either direction, and of its abort. Each can be repeated. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/cib/remove.h"
#include "lib/admin/convert/convert_priv.h"
#include "lib/admin/convert/image.h"
#include "lib/admin/convert/relaunch.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/preflight/validate.h"
#include "lib/admin/replica/ops.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/firmware.h"
#include "lib/gate/gate.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/resource/migration_file.h"

/* Run OP on each peer. A tiebreaker never runs the guest, and gets only DRBD's operations. */
static int call_peers(const struct conversion *conv, const struct node_op *op,
		      struct json_object *args, const struct convert_opts *opts,
		      struct ferry_error *err)
{
	const bool is_for_guest = op == &definition_op_create || op == &convert_op_absent;
	int r = 0;

	for (unsigned int i = 0; r == 0 && i < conv->npeers; i++)
		if (conversion_peer_has_disk(conv, i) || !is_for_guest)
			r = node_call(conv->peers[i], op, args, opts->deadline, NULL, err);
	return r;
}

/* Run OP on this node, and then on the peers. Releases ARGS. */
static int call_all(const struct conversion *conv, const struct node_op *op,
		    struct json_object *args, const struct convert_opts *opts,
		    struct ferry_error *err)
{
	json_auto struct json_object *owned = args;
	int r = node_call(NULL, op, owned, opts->deadline, NULL, err);

	if (r < 0)
		return r;
	return call_peers(conv, op, owned, opts, err);
}

/* The guest's resources in the cluster. */
struct resources {
	xmlDoc *cib;
	struct removal removal; /* without any if the guest has none */
};

static void resources_clear(struct resources *resources)
{
	removal_clear(&resources->removal);
	xmlFreeDoc(resources->cib);
}

/*
 * Returns the primitive CONV->instance, or NULL if there is none or it is another guest's. The
 * guest is identified by its XML file or, in case that has been moved, by its gate.
 */
static const xmlNode *find_own_resource(const struct conversion *conv, const xmlNode *cib)
{
	g_autofree char *xpath = g_strdup_printf("resources//primitive[@id='%s']", conv->instance);
	const xmlNode *vm = xml_xpath_node(cib, xpath);

	if (!vm || g_str_equal(cib_param(vm, "config"), conv->config))
		return vm;
	return conv->resource[0] && g_str_equal(cib_param(vm, "gate"), conv->resource) ? vm : NULL;
}

/* Returns 1 with the guest's RESOURCES, 0 if the cluster has none, or -errno. */
static int find_resources(const struct conversion *conv, const struct convert_opts *opts,
			  struct resources *resources, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (!conv->instance[0])
		return 0;
	r = resources_read_configuration(opts->deadline, &resources->cib, err);
	if (r < 0)
		return r;
	if (!find_own_resource(conv, xmlDocGetRootElement(resources->cib)))
		return 0;
	r = resources_plan_remove(xmlDocGetRootElement(resources->cib), conv->instance,
				  &resources->removal, &cause);
	if (r == -ENOENT)
		return 0;
	return r < 0 ? error_set(err, cause.code, -r, "%s", cause.text) : 1;
}

int convert_has_resources(const struct conversion *conv, const struct convert_opts *opts,
			  struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	int r = resources_read_configuration(opts->deadline, &cib, err);

	if (r < 0)
		return r;
	return find_own_resource(conv, xmlDocGetRootElement(cib)) != NULL;
}

int convert_is_managed(const struct conversion *conv, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	const xmlNode *vm;
	int r;

	if (!conv->instance[0])
		return 0;
	r = resources_read_configuration(deadline, &cib, err);
	if (r < 0)
		return r;
	vm = find_own_resource(conv, xmlDocGetRootElement(cib));
	return vm && !resources_is_held(vm);
}

int convert_check_no_migration(const char *domain, struct ferry_error *err)
{
	if (!statefile_exists(&vm_cross_record, domain))
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EBUSY,
			 "%s has an unfinished migration from or to another cluster; finish that "
			 "with: ferry recover %s",
			 domain, domain);
}

int convert_set_managed(const struct conversion *conv, bool managed,
			const struct convert_opts *opts, struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	int r = find_resources(conv, opts, &resources, err);

	if (r <= 0)
		return r;
	if (managed)
		return resources_release(&resources.removal, opts->deadline, err);
	return resources_hold(xmlDocGetRootElement(resources.cib), &resources.removal,
			      opts->deadline, err);
}

/*
 * Find out whether a conversion to DRBD has added its resources, and note that in CONV. Returns 1
 * if so, else 0 or -errno. If they have been removed since, deletes the journal and returns
 * -EALREADY.
 */
static int check_instance(struct conversion *conv, const struct convert_opts *opts,
			  struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	g_autofree char *id = layout_id(conv->domain);
	int r;

	if (conv->to_plain || conv->step != CONVERT_FINISH)
		return 0;
	g_strlcpy(conv->instance, id, sizeof conv->instance);
	r = find_resources(conv, opts, &resources, err);
	if (r == 0 && conv->configured) {
		r = journal_delete(conv, err);
		if (r < 0)
			return r;
		return error_set(err, OCF_ERR_ARGS, EALREADY,
				 "%s was converted, and has left the cluster since; see "
				 "ferry configure",
				 conv->domain);
	}
	if (r == 0)
		conv->instance[0] = '\0';
	conv->configured |= r > 0;
	return r;
}

static int begin_copy_step(struct conversion *conv, struct ferry_error *err)
{
	if (conv->step != CONVERT_PREPARE)
		return 0;
	conv->step = CONVERT_COPY;
	return journal_write(conv, err);
}

/* To DRBD */

static int distribute_xml(const struct conversion *conv, const struct convert_opts *opts,
			  struct ferry_error *err)
{
	g_autofree char *xml = NULL, *text = NULL;
	struct json_object *args;
	int r = disk_xml_format(conv, true, &xml, err);

	if (r < 0)
		return r;
	text = g_strconcat(xml, "\n", NULL);
	args = json_object_new_object();
	json_add_string(args, "domain", conv->domain);
	json_add_string(args, "xml", text);
	return call_all(conv, &definition_op_create, args, opts, err);
}

static int synchronize(const struct conversion *conv, struct local_domain *guest,
		       const struct convert_opts *opts, struct ferry_error *err)
{
	json_auto struct json_object *replica = replica_to_json(&conv->replica);
	int r = copy_track_disks(conv, guest, err);

	if (r < 0)
		return r;
	/* Bring DRBD up on the peers again, in case one has been rebooted. */
	r = call_peers(conv, &replica_op_create, replica, opts, err);
	if (r < 0)
		return r;
	return await_replica(conv, opts, err);
}

static int add_resources(struct conversion *conv, struct local_domain *guest,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	const struct gate_opts gate = { .resource = conv->resource, .deadline = opts->deadline };
	g_autofree char *id = layout_id(conv->domain);
	int r = copy_end_tracking(conv, guest, err);

	if (r == 0 && replica_is_gated(&conv->replica))
		r = copy_stopped_firmware(conv, guest, opts, err);
	if (r < 0)
		return r;
	r = distribute_xml(conv, opts, err);
	if (r < 0)
		return r;
	trace_event("xml-distributed", "%s", conv->config);
	if (guest->info.state == VIRT_RUNNING) {
		conv->was_running = true;
		r = copy_adopt(conv, guest, err);
	} else if (guest->info.state == VIRT_OFF) {
		if (replica_is_gated(&conv->replica))
			r = gate_close(&gate, err);
	} else {
		r = ask_to_resume(conv->domain, guest, err);
	}
	if (r < 0)
		return r;

	g_strlcpy(conv->instance, id, sizeof conv->instance);
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = opts->configure(opts->arg, conv, err);
	if (r < 0)
		return r;
	conv->configured = true;
	r = journal_write(conv, err);
	trace_event("configured", "%s", conv->instance);
	return r;
}

/* Whether Pacemaker is known to manage all of the guest's resources already. */
static bool is_handed_over(const struct conversion *conv, const struct convert_opts *opts)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };

	if (find_resources(conv, opts, &resources, NULL) <= 0)
		return false;
	for (unsigned int i = 0; i < resources.removal.resources->len; i++) {
		g_autofree char *xpath =
			g_strdup_printf("resources/*[@id='%s']//"
					"nvpair[@name='is-managed'][@value='false']",
					(const char *)resources.removal.resources->pdata[i]);

		if (xml_xpath_node(xmlDocGetRootElement(resources.cib), xpath))
			return false;
	}
	return true;
}

/* Restore DRBD's fencing policy, whose handler needs the resources, and make them managed. */
static int hand_to_pacemaker(const struct conversion *conv, const struct convert_opts *opts,
			     struct ferry_error *err)
{
	struct drbd_state state;
	const struct drbd_agent_opts disk = { .resource = conv->resource,
					      .no_peer_wait = true,
					      .deadline = opts->deadline };
	bool managed;
	int r = load_drbd_state(conv, opts->deadline, &state, err);

	if (r < 0)
		return r;
	managed = is_handed_over(conv, opts);
	/* This restores the fencing policy, so it is due even if the resources are managed. */
	if (state.exists)
		r = drbd_up(conv->resource, opts->deadline, err);
	else if (!managed)
		r = drbd_agent_start(&disk, err);
	if (r < 0)
		return r;
	if (managed)
		return convert_set_managed(conv, true, opts, err);
	if (state.exists && state.role == DRBD_PRIMARY) {
		r = resources_await_probes(conv->instance, opts->deadline, err);
		if (r < 0)
			return r;
	}
	/* A peer that was lost without that policy believes itself UpToDate until it connects. */
	r = await_connection(conv, opts->deadline, &state, err);
	if (r < 0) {
		error_context(err,
			      "a peer may be outdated (if DRBD is down there: drbdadm up %s; if it "
			      "is lost for good: crm resource manage, for the guest, gate and "
			      "disk)",
			      conv->resource);
		return r;
	}
	return convert_set_managed(conv, true, opts, err);
}

int convert_prepare_replica(const struct conversion *conv, const struct convert_opts *opts,
			    struct ferry_error *err)
{
	int r;

	if (conv->step == CONVERT_PREPARE) {
		r = call_all(conv, &replica_op_create, replica_to_json(&conv->replica), opts, err);
		if (r < 0)
			return r;
		trace_event("replica-created", "%s", conv->resource);
	}
	return attach_drbd(conv, opts, err);
}

/*
 * Fail if the guest has left this node before the switch. Between two runs, virsh migrate may have
 * left only its definition and outdated disks here.
 */
static int check_not_moved(const struct conversion *conv, const struct local_domain *guest,
			   const struct convert_opts *opts, struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object();

	if (local_domain_is_active(guest) || conversion_switched(conv) > 0)
		return 0;
	if (virt_migrated_away(&guest->info) || in_place_guest_is_gone(conv, guest))
		return error_set(err, OCF_ERR_GENERIC, ESTALE,
				 "%s has been migrated away or undefined; --abort this, and "
				 "convert it where it is now",
				 conv->domain);
	json_add_string(args, "domain", conv->domain);
	return call_peers(conv, &convert_op_absent, args, opts, err);
}

static int copy_to_drbd(struct conversion *conv, struct local_domain *guest,
			const struct convert_opts *opts, struct ferry_error *err)
{
	int r;

	/* The guest may leave while DRBD connects. */
	r = convert_prepare_replica(conv, opts, err);
	if (r < 0)
		return r;
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	r = check_not_moved(conv, guest, opts, err);
	if (r < 0)
		return r;
	r = begin_copy_step(conv, err);
	if (r < 0)
		return r;
	return copy_disks(conv, guest, opts, err);
}

static int to_drbd(struct conversion *conv, struct local_domain *guest,
		   const struct convert_opts *opts, struct ferry_error *err)
{
	sigset_t old;
	int r;

	if (conv->instance[0])
		return hand_to_pacemaker(conv, opts, err);
	r = check_not_moved(conv, guest, opts, err);
	if (r < 0)
		return r;
	if (conversion_in_place(conv))
		r = in_place_convert(conv, guest, opts, err);
	else
		r = copy_to_drbd(conv, guest, opts, err);
	if (r == 0)
		r = synchronize(conv, guest, opts, err);

	/* Without a definition or a resource, nothing would record a snapshot. */
	block_interruptions(&old);
	if (r == 0)
		r = add_resources(conv, guest, opts, err);
	if (r < 0 && conv->step == CONVERT_FINISH && !conv->configured)
		copy_track_disks(conv, guest, NULL); /* until the next run */
	sigprocmask(SIG_SETMASK, &old, NULL);
	if (r < 0)
		return r;
	return hand_to_pacemaker(conv, opts, err);
}

/* To plain images */

/*
 * Run the cleanup OP on each peer. With SKIP_LOST, only warn about a peer that is unreachable. An
 * abort can afford that, because no resource of the cluster uses what stays there.
 */
static int clean_peers(const struct conversion *conv, const struct node_op *op,
		       struct json_object *args, bool skip_lost, const struct convert_opts *opts,
		       struct ferry_error *err)
{
	for (unsigned int i = 0; i < conv->npeers; i++) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r = node_call(conv->peers[i], op, args, opts->deadline, NULL, &cause);

		if (r == 0)
			continue;
		if (r != -EHOSTUNREACH || !skip_lost)
			return error_set(err, cause.code, -r, "%s", cause.text);
		log_warning("%s", cause.text);
		if (op == &definition_op_release)
			log_warning("if %s returns, delete %s there if it uses DRBD resource %s",
				    conv->peers[i], conv->config, conv->resource);
		else
			log_warning("if %s returns, run there: echo "
				    "'{\"version\":\"" PACKAGE_VERSION
				    "\",\"operation\":\"%s\",\"arguments\":%s}' | ferry node",
				    conv->peers[i], op->name, json_object_to_json_string(args));
	}
	return 0;
}

/*
 * Remove all by which the vm agent identifies the guest, so that the stop of its resource leaves it
 * running.
 */
static int release_guest(struct conversion *conv, const struct local_domain *guest,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	json_auto struct json_object *args = NULL;
	int r;

	if (guest->info.state != VIRT_OFF) {
		r = virt_clear_metadata(guest->dom, err);
		if (r < 0)
			return r;
	}
	args = json_object_new_object();
	json_add_string(args, "domain", conv->domain);
	json_add_string(args, "config", conv->config);
	json_add_string(args, "instance", conv->instance);
	/* In an abort, a file that does not name the new disk is somebody else's. */
	if (conv->has_replica)
		json_add_string(args, "disk",
				conversion_in_place(conv) ? conv->disks[0].dest
							  : conv->disks[0].source);
	/* This node is last, because its file may be libvirt's definition of the guest. */
	r = clean_peers(conv, &definition_op_release, args, conv->has_replica, opts, err);
	if (r == 0 && !conv->has_replica)
		r = copy_record_definition(conv, guest, err);
	if (r < 0)
		return r;
	return node_call(NULL, &definition_op_release, args, opts->deadline, NULL, err);
}

int convert_remove_resources(const struct conversion *conv, const struct convert_opts *opts,
			     struct ferry_error *err)
{
	ferry_cleanup(resources_clear) struct resources resources = { 0 };
	int r = find_resources(conv, opts, &resources, err);

	if (r <= 0)
		return r;
	r = resources_disable(conv->instance, opts->deadline, err);
	if (r < 0)
		return r;
	r = resources_manage(&resources.removal, opts->deadline, err);
	if (r < 0)
		return r;
	return removal_run(&resources.removal, opts->deadline, err);
}

static int remove_replica(const struct conversion *conv, bool skip_lost,
			  const struct convert_opts *opts, struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object();
	int r;

	json_add_string(args, "resource", conv->resource);
	json_add_string(args, "id", conv->has_replica ? conv->replica.id : "");
	r = node_call(NULL, &replica_op_remove, args, opts->deadline, NULL, err);
	if (r < 0)
		return r;
	return clean_peers(conv, &replica_op_remove, args, skip_lost, opts, err);
}

int convert_remove_replica(const struct conversion *conv, const struct convert_opts *opts,
			   struct ferry_error *err)
{
	return remove_replica(conv, false, opts, err);
}

/* Whether the guest has been switched to an image, while the cluster may still boot DRBD. */
static bool is_in_doubt(const struct conversion *conv)
{
	return conv->bootable && conversion_switched(conv) > 0;
}

static bool is_switched_image(const struct conversion *conv, const char *file)
{
	const size_t noted_max = sizeof((struct domstatus_disk *)NULL)->source - 1;

	for (unsigned int i = 0; i < conv->ndisks; i++)
		if (conv->disks[i].switched && strncmp(conv->disks[i].dest, file, noted_max) == 0)
			return true;
	return false;
}

/*
 * Delete the ban by which the vm agent has noted a manual pivot, which it takes for an overlay. The
 * ban stays if it names any file other than this conversion's images.
 */
static int delete_pivot_note(const struct conversion *conv, const struct convert_opts *opts,
			     struct ferry_error *err)
{
	g_autofree char *note = NULL, *xpath = NULL;
	g_auto(GStrv) files = NULL;
	int r;

	if (!conv->instance[0] || conversion_switched(conv) == 0)
		return 0;
	r = cluster_get_overlay_note(conv->instance, opts->deadline, &note, err);
	if (r < 0 || !note)
		return r;
	files = vm_overlay_get_files(note);
	for (char **file = files; *file; file++)
		if (!is_switched_image(conv, *file))
			return 0;
	xpath = g_strdup_printf("//constraints/*[@id='" OVERLAY_BAN_PREFIX "%s']", conv->instance);
	return pacemaker_remove(xpath, opts->deadline, err);
}

/* For --force: give up what DRBD has, provided that no peer has the guest. */
static int prefer_images(struct conversion *conv, const struct convert_opts *opts,
			 struct ferry_error *err)
{
	json_auto struct json_object *args = json_object_new_object();
	int r;

	if (conv->step != CONVERT_FINISH)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "--force: some disks of %s have no complete image", conv->domain);
	r = convert_set_managed(conv, false, opts, err);
	if (r < 0)
		return r;
	json_add_string(args, "domain", conv->domain);
	for (unsigned int i = 0; i < conv->npeers; i++) {
		r = node_call(conv->peers[i], &convert_op_absent, args, opts->deadline, NULL, err);
		if (r < 0)
			return r;
	}
	conv->bootable = false;
	return 0;
}

static int retire_replica(struct conversion *conv, const struct convert_opts *opts,
			  struct ferry_error *err)
{
	int r;

	if (opts->force && is_in_doubt(conv))
		r = prefer_images(conv, opts, err);
	else
		r = copy_retire_replica(conv, opts, err);
	if (r < 0)
		return r;
	/* Until now the note may have been all that kept the cluster from booting DRBD. */
	return delete_pivot_note(conv, opts, err);
}

static int copy_to_plain(struct conversion *conv, struct local_domain *guest,
			 const struct convert_opts *opts, struct ferry_error *err)
{
	int r = retire_replica(conv, opts, err);

	if (r < 0)
		return r;
	/* Pacemaker must neither migrate the guest nor start it from DRBD, which becomes outdated.
	 */
	if (conv->step != CONVERT_FINISH &&
	    (convert_set_managed(conv, false, opts, err) < 0 || attach_drbd(conv, opts, err) < 0 ||
	     begin_copy_step(conv, err) < 0 || local_domain_load(guest, conv->domain, err) < 0))
		return -EIO;
	/* Pacemaker may have run and stopped the guest since the plan. */
	if (conv->step != CONVERT_FINISH && !conv->has_replica && conversion_switched(conv) == 0 &&
	    check_replica_complete(conv, opts, err) < 0)
		return -EINVAL;
	r = copy_record_epoch(conv, err);
	if (r < 0)
		return r;
	r = copy_disks(conv, guest, opts, err);
	if (r < 0)
		return r;
	r = retire_replica(conv, opts, err);
	if (r < 0)
		return r;
	/* Even without a record. DRBD is taken apart next, so a later run could not look again. */
	conv->bootable = false;
	return journal_write(conv, err);
}

static int to_plain(struct conversion *conv, struct local_domain *guest,
		    const struct convert_opts *opts, struct ferry_error *err)
{
	int r;

	if (conversion_in_place(conv) ? in_place_revert(conv, guest, opts, err) < 0
				      : copy_to_plain(conv, guest, opts, err) < 0)
		return -EIO;
	gate_replicator_stop(conv->resource, opts->deadline);
	if ((conv->autostart && guest->dom && !virt_migrated_away(&guest->info) &&
	     virt_set_autostart(guest->dom, err) < 0) ||
	    release_guest(conv, guest, opts, err) < 0)
		return -EIO;
	trace_event("released", "%s", conv->domain);
	r = convert_remove_resources(conv, opts, err);
	if (r < 0)
		return r;
	/* The file that has been set aside may be libvirt's own, unless this is an abort. */
	r = conv->has_replica ? 0 : copy_keep_definition(conv, guest, err);
	if (r < 0)
		return r;
	return remove_replica(conv, conv->has_replica, opts, err);
}

int convert_run(struct conversion *conv, const struct convert_opts *opts, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	int r = check_instance(conv, opts, err);

	if (r < 0)
		return r;
	r = journal_write(conv, err);
	if (r < 0)
		return r;
	r = copy_recover(conv, &guest, opts, err);
	if (r < 0)
		return r;
	if (conv->to_plain)
		r = to_plain(conv, &guest, opts, err);
	else
		r = to_drbd(conv, &guest, opts, err);
	if (r < 0)
		return r;
	return journal_delete(conv, err);
}

char *convert_describe_remainder(const struct conversion *conv, const struct convert_disk *disk)
{
	g_autofree char *xpath = g_strdup_printf("devices/disk[target/@dev='%s']", disk->target);
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *node = NULL;
	int r = -ENOTSUP;

	if (domxml_read_doc(conv->xml, strlen(conv->xml), &doc, NULL) == 0)
		node = xml_xpath_node(xmlDocGetRootElement(doc), xpath);
	if (xml_child(xml_child(node, "source"), "slices"))
		return g_strdup_printf("Only a slice of %s was copied; keep it if you need the "
				       "rest.",
				       disk->source);
	if (xml_prop_is(xml_child(node, "driver"), "type", "raw"))
		return NULL;
	/* A volume of a pool and a network disk have only a name. */
	if (disk->source[0] == '/')
		r = image_has_snapshots(disk->source);
	if (r < 0)
		return g_strdup_printf("%s is outdated, but Ferry cannot read it. It may have "
				       "internal snapshots, which were not copied; see qemu-img "
				       "snapshot -l before you delete it.",
				       disk->source);
	if (r > 0)
		return g_strdup_printf("%s is outdated, but its internal snapshots were not "
				       "copied; keep it if you need them.",
				       disk->source);
	return NULL;
}

static bool writes_to(const struct domxml *def, const char *path)
{
	struct stat wanted, st;
	const bool is_device = stat(path, &wanted) == 0 && S_ISBLK(wanted.st_mode);

	for (const struct domxml_disk *disk = def->disks; disk < def->disks + def->ndisks; disk++)
		if (!disk->readonly &&
		    (strcmp(disk->source, path) == 0 ||
		     (is_device && stat(disk->source, &st) == 0 && st.st_rdev == wanted.st_rdev)))
			return true;
	return false;
}

/* Whether the conversion keeps DEF off the source of DISK. */
static bool forbids_source(const struct conversion *conv, const struct convert_disk *disk,
			   const struct domxml *def)
{
	g_autofree char *definition =
		g_strdup_printf("%s/%s.xml", hypervisor_get()->config_dir, def->name);
	const bool is_subject = strcmp(conv->domain, def->name) == 0;

	if (!conversion_in_place(conv))
		return is_subject && disk->switched;
	/*
	 * The next run can tell that the guest has booted, and may have used the new space, only if
	 * it boots from its own definition.
	 */
	return !conv->to_plain && !(is_subject && access(definition, F_OK) == 0);
}

int convert_admit(const struct domxml *def, struct ferry_error *err)
{
	g_autoptr(GDir) journals = g_dir_open(vm_conversion_journal.dir, 0, NULL);
	const char *name;

	if (virt_start_is_ours(def->name))
		return 0;
	if (relaunch_is_pending(def->name))
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "%s is saved, and a boot would lose its memory; run the "
				 "unfinished ferry convert or adopt again",
				 def->name);
	while (journals && (name = g_dir_read_name(journals))) {
		ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };
		g_autofree char *domain = g_strdup(name);

		if (!g_str_has_suffix(name, vm_conversion_journal.suffix))
			continue;
		domain[strlen(name) - strlen(vm_conversion_journal.suffix)] = '\0';
		if (journal_read(domain, &conv, NULL) < 0)
			continue;
		for (unsigned int i = 0; i < conv.ndisks; i++)
			if (forbids_source(&conv, &conv.disks[i], def) &&
			    writes_to(def, conv.disks[i].source))
				return error_set(err, OCF_ERR_PERM, EPERM,
						 "%s is outdated or being converted; finish ferry "
						 "convert %s, or --abort it",
						 conv.disks[i].source, conv.domain);
	}
	return 0;
}

/* Abort */

/*
 * Turn CONV into a conversion of its switched disks to new images. The originals are not reused:
 * they are outdated, and may be backing files of other images.
 */
static int reverse(struct conversion *conv, const struct convert_opts *opts,
		   struct ferry_error *err)
{
	uint64_t bytes[DRBD_MAX_VOLUMES] = { 0 };
	unsigned int count = 0;
	char *xml;
	int r = disk_xml_format(conv, false, &xml, err);

	if (r < 0)
		return r;
	g_free(conv->xml);
	conv->xml = xml;
	/* A disk that has not left its original stays there. */
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		struct convert_disk back = { .switched = false };

		if (!conv->disks[i].switched)
			continue;
		strcpy(back.target, conv->disks[i].target);
		strcpy(back.source, conv->disks[i].dest);
		bytes[count] = conv->replica.bytes[i];
		conv->disks[count++] = back;
	}
	conv->ndisks = count;
	conv->to_plain = true;
	conv->step = CONVERT_COPY;
	return convert_plan_images(conv, bytes, opts, err);
}

static int abort_to_plain(struct conversion *conv, const struct local_domain *guest,
			  const struct convert_opts *opts, struct ferry_error *err)
{
	const struct gate_opts gate = { .resource = conv->resource, .deadline = opts->deadline };

	if (guest->info.state == VIRT_OFF && gate_close(&gate, err) < 0)
		return -EIO;
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		int r = image_delete(conv->disks[i].dest, conv->image_id, err);

		if (r < 0)
			return r;
	}
	return convert_set_managed(conv, true, opts, err);
}

/* For --discard: go on with DRBD, without what was written to the images. Those are kept. */
static int prefer_drbd(struct conversion *conv, struct local_domain *guest,
		       const struct convert_opts *opts, struct ferry_error *err)
{
	char gate[NAME_SIZE];
	int r;

	if (!is_in_doubt(conv))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "--discard: %s has no two copies to choose from; omit it",
				 conv->domain);
	r = local_domain_load(guest, conv->domain, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; local_domain_is_active(guest) && i < guest->def->ndisks; i++)
		if (is_switched_image(conv, guest->def->disks[i].source) ||
		    !domxml_find_gate(guest->def, gate))
			return error_set(err, OCF_ERR_GENERIC, EBUSY,
					 "%s is running on its images; shut it down first",
					 conv->domain);
	r = local_domain_undefine_keeping(guest, conv->config, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < conv->ndisks; i++) {
		image_keep(conv->disks[i].dest, conv->image_id);
		log_warning("%s: %s is kept, but no longer used", conv->domain,
			    conv->disks[i].dest);
	}
	r = delete_pivot_note(conv, opts, err);
	if (r < 0)
		return r;
	r = convert_set_managed(conv, true, opts, err);
	if (r < 0)
		return r;
	conv->step = CONVERT_PREPARE;
	return journal_delete(conv, err);
}

/* Returns -EALREADY once that is done. */
static int finish_instead(const struct conversion *conv, const struct convert_opts *opts,
			  struct ferry_error *err)
{
	int r = hand_to_pacemaker(conv, opts, err);

	if (r < 0)
		return r;
	r = journal_delete(conv, err);
	if (r < 0)
		return r;
	return -EALREADY;
}

int convert_abort(struct conversion *conv, const struct convert_opts *opts, struct ferry_error *err)
{
	ferry_cleanup(local_domain_clear) struct local_domain guest = { 0 };
	int r;

	if (opts->discard)
		return prefer_drbd(conv, &guest, opts, err);
	r = check_instance(conv, opts, err);
	if (r < 0)
		return r;
	if (r > 0)
		return finish_instead(conv, opts, err);
	r = copy_recover(conv, &guest, opts, err);
	if (r < 0)
		return r;
	if (conversion_in_place(conv) && !conv->to_plain) {
		r = in_place_check_current(conv, &guest, opts, err);
		if (r < 0)
			return r;
		conv->to_plain = true;
	}
	/* Either this is an abort already, or plain images are what the guest is left with. */
	if (conv->to_plain && (conv->has_replica || conversion_switched(conv) > 0))
		return convert_run(conv, opts, err);
	r = copy_cancel(conv, &guest, err);
	if (r < 0)
		return r;
	if (conversion_switched(conv) > 0)
		return reverse(conv, opts, err) < 0 ? -EINVAL : convert_run(conv, opts, err);
	r = conv->to_plain ? abort_to_plain(conv, &guest, opts, err)
			   : remove_replica(conv, true, opts, err);
	if (r < 0)
		return r;
	return journal_delete(conv, err);
}
