/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The source's end of the session: the offer, libvirt's migration, and the commit. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/cib/plan.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/cross/networks.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/admin/remote/session.h"
#include "lib/admin/status/state.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/owner/disk.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/guest/sharing.h"
#include "lib/vm/virt/block.h"

#define POLL_MS 200
#define PROGRESS_MS 1000
#define ANSWER_TIMEOUT_MS 60000 /* while the guest is paused */
#define FINISH_TIMEOUT_MS 600000

struct sender {
	const struct cross_request *request;
	struct cross_end end;
	struct json_object *report;
	char *live_xml; /* as it is offered */
	char *params; /* for the destination, quoted as in the shell */
	struct json_object *disks; /* all that are writable, with their proofs (sharing.h) */
	struct json_object *tpm; /* likewise its TPM state, unless the path has its UUID */
	struct conversion plan; /* the destination's */
	char drbd[NAME_SIZE]; /* the DRBD resource that only this guest uses, or "" */
	bool others_shared, detect_zeroes; /* for struct virt_migration */

	struct session *session;
	enum cross_state peer_state;
	struct ferry_error lost; /* why the session has ended */
	int64_t shown_ms;
	bool copying;
	bool has_begun; /* the destination may have a record */
};

static void end_proofs(struct sender *sender)
{
	sharing_end(sender->tpm);
	json_for_each (disk, sender->disks)
		sharing_end(disk);
}

static void sender_clear(struct sender *sender)
{
	session_close(&sender->session);
	cross_end_clear(&sender->end);
	conversion_clear(&sender->plan);
	g_free(sender->params);
	g_free(sender->live_xml);
	json_object_put(sender->disks);
	json_object_put(sender->tpm);
}

/* The guest */

static bool is_volume(const char *store)
{
	return store && g_str_has_prefix(store, "volume:");
}

/*
 * Returns a parameter's value for the destination, or NULL if it describes this cluster's storage,
 * nodes or networks, or if GIVEN overrides it.
 */
static const char *translate_param(const char *name, const char *value, char *const *given)
{
	static const char *const local[] = { "config",
					     "domain",
					     "gate",
					     "peers",
					     "migration_address_attribute",
					     "migration_network_suffix",
					     NULL };

	if (!value[0] || g_strv_contains(local, name) || layout_param(given, name))
		return NULL;
	if (g_str_equal(name, "checkpoint_store") && is_volume(value))
		return NULL;
	/* The nodes are others there, but checkpoints in a directory still need replicas. */
	if (g_str_equal(name, "checkpoint_peers"))
		return is_volume(layout_param(given, "checkpoint_store")) ? NULL : "all";
	return value;
}

char *cross_format_params(const xmlNode *primitive, char *const *given)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	g_auto(GStrv) words = NULL;

	xml_for_each_match (pair, primitive, "instance_attributes[not(rule)]/nvpair") {
		const char *name = cib_attr(pair, "name");
		const char *value = translate_param(name, cib_attr(pair, "value"), given);
		g_autofree char *word = g_strconcat(name, "=", value, NULL);

		if (value)
			g_strv_builder_add(builder, word);
	}
	run_add_arguments(builder, (const char *const *)given);
	words = g_strv_builder_end(builder);
	for (char **word = words; *word; word++) {
		g_autofree char *plain = *word;

		*word = g_shell_quote(plain);
	}
	return g_strjoinv(" ", words);
}

static int check_resource(const struct view *view, const struct managed_guest *guest,
			  const struct guest_state *state, struct removal *ret_removal,
			  struct ferry_error *err)
{
	const bool is_active =
		(state->state == STATE_RUNNING || state->state == STATE_PAUSED) && !state->in_doubt;
	const bool is_stopped = state->state == STATE_STOPPED && state->disabled;

	if (guest->kind != GUEST_VM)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "%s is not an ocf:ferry:vm%s",
				 guest->id,
				 guest->kind == GUEST_VIRTUALDOMAIN
					 ? "; see ferry adopt"
					 : "; only those migrate to another cluster");
	if (!(is_active || is_stopped) || state->pending || state->failed || state->unmanaged)
		return error_fail(err, EBUSY,
				  "%s must be running, paused or disabled, and be managed and not "
				  "failed; see ferry status",
				  guest->id);
	if (is_active && strcmp(state->node, view->self) != 0)
		return error_fail(err, EREMOTE, "%s is on %s; run this there", guest->id,
				  state->node);
	return resources_plan_remove(view->configuration, guest->id, ret_removal, err);
}

/*
 * Whether the guest's DRBD resource becomes unused. It does not if other guests use it, or if it
 * has a file system, which they might use.
 */
static bool disk_leaves_too(const struct managed_guest *guest, const struct removal *removal)
{
	g_autofree char *filesystem = layout_filesystem_id(guest->id);

	return guest->drbd[0] && !inventory_is_part(guest, filesystem) &&
	       id_list_has(removal->resources, cib_attr(guest->disk, "id"));
}

/* Take the lock, and find out whether Pacemaker manages the guest. */
static int open_end(struct sender *sender, struct ferry_error *err)
{
	const struct cross_request *request = sender->request;
	struct conversion *conv = &sender->end.record.conv;
	const struct ferry_deadline deadline = sender->end.opts->deadline;
	g_auto(GStrv) unfinished = cross_list(request->guest);
	struct ferry_error cause = FERRY_ERROR_INIT;
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	const char *domain = request->guest;
	int r = 0;

	if (unfinished[0])
		domain = unfinished[0];
	else
		r = cross_check_cluster(deadline, err);
	if (r > 0)
		r = view_load(&view, request->guest, VIEW_LIVE | VIEW_VIRTUALDOMAIN, deadline,
			      &cause);
	/* -ENOENT means that the guest has no resource, which read_guest() verifies. */
	if (r < 0 && r != -ENOENT)
		return error_copy_as(err, -r, &cause);
	if (view.guest) {
		state_get(&view, view.guest, &state);
		domain = state.name;
		r = check_resource(&view, view.guest, &state, &removal, err);
		if (r < 0)
			return r;
	}
	r = cross_end_open(&sender->end, domain, 0, err);
	if (r < 0)
		return r;
	if (sender->end.record.state != CROSS_NONE)
		return error_fail(err, EBUSY,
				  "%s has an unfinished migration; run: ferry recover %s",
				  conv->domain, conv->domain);
	sender->params =
		cross_format_params(view.guest ? view.guest->primitive : NULL, request->params);
	if (!view.guest)
		return 0;
	g_strlcpy(conv->instance, view.guest->id, sizeof conv->instance);
	g_strlcpy(conv->config, cib_param(view.guest->primitive, "config"), sizeof conv->config);
	if (disk_leaves_too(view.guest, &removal))
		g_strlcpy(sender->drbd, view.guest->drbd, sizeof sender->drbd);
	return 0;
}

/* Prefer the resource's XML file, which has the changes that are meant for the next boot. */
static void read_config(struct cross_end *end)
{
	struct conversion *conv = &end->record.conv;
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;

	if (!conv->xml && conv->config[0] && !end->guest.info.persistent &&
	    io_read_file(conv->config, DOMXML_MAX, &xml, NULL) == 0 &&
	    domxml_new(xml, strlen(xml), &def, NULL) == 0 &&
	    strcmp(def->uuid, end->record.uuid) == 0)
		conv->xml = take_ptr(xml);
}

/* Whether the live domain DEF shows that the vm agent has started it. */
static bool is_ferrys(const struct domxml *def)
{
	char resource[NAME_SIZE];

	return def->origin.path[0] || def->meta.state != RUN_META_NONE ||
	       domxml_find_gate(def, resource);
}

static int write_record(struct cross_end *end, struct ferry_error *err)
{
	int r;

	end->record.since_ms = wall_ms();
	r = qemu_log_flush(end->record.conv.domain, &end->record.log, err);
	if (r < 0)
		return r;
	return cross_end_write(end, CROSS_SENDING, err);
}

/* Find the guest, and give it a paused QEMU if it is stopped. */
static int find_guest(struct sender *sender, struct ferry_error *err)
{
	struct cross_end *end = &sender->end;
	struct cross_record *record = &end->record;
	const char *domain = record->conv.domain;
	ferry_cleanup(conversion_clear) struct conversion unfinished = { .xml = NULL };
	int r;

	if (journal_read(domain, &unfinished, NULL) != -ENOENT)
		return error_fail(err, EBUSY, "%s has an unfinished conversion; see ferry convert",
				  domain);
	r = local_domain_load(&end->guest, domain, err);
	if (r < 0)
		return r;
	if (!end->guest.dom && !record->conv.config[0])
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "this host has no guest '%s'; see virsh list, or ferry status",
				 domain);
	record->is_source = true;
	g_strlcpy(record->host, sender->request->host, sizeof record->host);
	r = nonce_generate(record->id, err);
	if (r == 0 && end->guest.info.state == VIRT_OFF)
		r = cross_read_stopped(end, err);
	if (r == 0)
		r = cross_end_lock_cluster(end, sender->request->dry_run && !record->stopped, err);
	if (r < 0 || !record->stopped)
		return r;
	r = write_record(end, err);
	if (r < 0)
		return r;
	return cross_create_carrier(end, err);
}

static int read_guest(struct sender *sender, struct ferry_error *err)
{
	struct cross_end *end = &sender->end;
	struct cross_record *record = &end->record;
	const char *domain = record->conv.domain;
	int r;

	record->conv.stays_paused = end->guest.info.state == VIRT_PAUSED_USER &&
				    !run_meta_is_waiting(&end->guest.info.meta);
	if (!convert_is_live(&record->conv, &end->guest) ||
	    virt_job_active(end->guest.dom, NULL) != 0)
		return error_fail(err, EBUSY,
				  "%s is %s; it must be running, paused or shut off, without a job "
				  "such as a backup",
				  domain, virt_state_name(end->guest.info.state));
	if (!record->conv.instance[0] && is_ferrys(end->guest.def))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "Pacemaker has started %s, but its resource is not found; give "
				 "the resource's ID",
				 domain);
	/*
	 * Read the live XML first. If its disks are still the same when the migration begins, then
	 * everything that is read after it is current too.
	 */
	r = virt_get_xml(end->guest.dom, &sender->live_xml, err);
	if (r < 0)
		return r;
	r = local_domain_load(&end->guest, domain, err);
	if (r < 0)
		return r;
	if (!end->guest.dom)
		return error_fail(err, ESRCH, "%s has stopped", domain);
	strcpy(record->uuid, end->guest.info.uuid);
	if (end->guest.def->firmware.nvram[0] == '/')
		strcpy(record->new_nvram, end->guest.def->firmware.nvram);
	read_config(end);
	r = convert_read_disks(&record->conv, &end->guest, err);
	if (r < 0)
		return r;
	return convert_check_devices(end->guest.def, err);
}

/* The offer */

/* The most bytes that a sparse copy of DISK needs, or INT64_MAX if that is unknown. */
static uint64_t get_allocation(const struct domxml_disk *disk)
{
	struct stat st;

	if (disk->backing || stat(disk->source, &st) < 0 || !S_ISREG(st.st_mode))
		return INT64_MAX;
	return (uint64_t)st.st_blocks * 512;
}

/* Prepare the proofs by which the destination finds out which storage it shares with us. */
static void begin_proofs(struct sender *sender, const char *xml)
{
	const struct domxml *def = sender->end.guest.def;

	if (def->firmware.tpm[0] && !strstr(def->firmware.tpm, def->uuid)) {
		struct domxml_disk tpm = { .type = "file", .target = "tpm" };

		g_strlcpy(tpm.source, def->firmware.tpm, sizeof tpm.source);
		sender->tpm =
			sharing_begin(&tpm, sender->end.record.id, sender->request->assume_shared);
	}
	domxml_for_each_disk (disk, def) {
		struct json_object *obj;

		/* A read-only disk is not copied, but the guest may have it mounted. */
		if (!sharing_is_needed(disk) && strcmp(disk->device, "disk") != 0)
			continue;
		obj = sharing_begin(disk, sender->end.record.id, sender->request->assume_shared);
		sharing_add_backing(obj, disk, xml, sender->end.opts->deadline);
		json_add_u64(obj, "allocated", get_allocation(disk));
		json_append(sender->disks, obj);
	}
}

static int send_offer(struct sender *sender, struct ferry_error *err)
{
	const struct cross_request *request = sender->request;
	const struct cross_record *record = &sender->end.record;
	struct json_object *offer, *guest;
	const char *live = sender->live_xml;
	g_autofree char *mapped = NULL;
	const struct preflight preflight = { RULE_LIBVIRT | RULE_GUEST,
					     .name = record->conv.domain };
	json_auto struct json_object *facts = NULL;
	struct preflight_source source;
	char host_id[NONCE_SIZE];
	int r = cross_host_id(sender->end.opts->deadline, host_id, err);

	if (r < 0)
		return r;
	r = preflight_require(NULL, &preflight, sender->end.opts->deadline, &facts, err);
	if (r < 0)
		return r;
	preflight_read_source(facts, &source);
	if (request->networks)
		r = networks_map(live, request->networks, true, NULL, NULL, &mapped, err);
	if (r == 0)
		r = sharing_check_assumed(sender->end.guest.def, request->assume_shared, err);
	if (r < 0)
		return r;
	begin_proofs(sender, live);
	guest = conversion_to_json(&record->conv);
	json_add_string(guest, "params", sender->params);
	if (record->conv.instance[0]) /* on a single host, nothing else would start it */
		json_add_bool(guest, "autostart", !record->stopped);
	offer = json_object_new_object();
	json_add_string(offer, "version", PACKAGE_VERSION);
	json_add_string(offer, "id", record->id);
	json_add_string(offer, "uuid", record->uuid);
	json_add_string(offer, "host", g_get_host_name());
	json_add_string(offer, "host_id", host_id);
	json_add(offer, "guest", guest);
	json_add_string(offer, "live_xml", live);
	json_add(offer, "disks", json_object_get(sender->disks));
	json_add(offer, "tpm", json_object_get(sender->tpm));
	json_add_string(offer, "cpu", source.host.host_cpu);
	json_add_u64(offer, "resident", source.resident);
	json_add_bool(offer, "stopped", record->stopped);
	json_add_bool(offer, "force", request->force);
	json_add_string(offer, "vg", request->vg);
	json_add_string(offer, "pool", request->pool);
	json_add_string(offer, "peer", request->peer);
	json_add_string(offer, "network", request->network);
	json_add_string(offer, "networks", request->networks);
	session_send(sender->session, offer);
	return 0;
}

static int check_cancelled(const struct sender *sender, struct ferry_error *err)
{
	if (sender->request->cancelled(sender->request->arg) ||
	    cross_is_cancelled(&sender->end.record))
		return error_fail(err, ECANCELED, "cancelled");
	if (deadline_passed(sender->end.opts->deadline))
		return error_fail(err, ETIMEDOUT, "timed out; raise --timeout");
	return 0;
}

static int await_reply(struct sender *sender, struct json_object **ret_reply,
		       struct ferry_error *err)
{
	int r;

	do {
		r = check_cancelled(sender, err);
		if (r < 0)
			return r;
		r = session_receive(sender->session, -1, deadline_in(POLL_MS), ret_reply, err);
	} while (r == 0);
	return r;
}

static const struct convert_disk *find_copy(const struct conversion *plan, const char *target)
{
	conversion_for_each_disk (disk, plan)
		if (strcmp(disk->target, target) == 0)
			return disk;
	return NULL;
}

static bool is_copied(const struct sender *sender, int volume, int minor)
{
	const struct domxml *def = sender->end.guest.def;
	g_autofree char *device = g_strdup_printf("/dev/drbd%d", minor);

	domxml_for_each_disk (disk, def) {
		ferry_autofree char *real = realpath(disk->source, NULL);

		if (find_copy(&sender->plan, disk->target) &&
		    (domxml_gate_volume(disk, sender->drbd) == volume ||
		     g_strcmp0(real, device) == 0))
			return true;
	}
	return false;
}

/*
 * Report which backing devices of the DRBD resource become outdated. A volume that the guest does
 * not use is not copied, and still has the only copy of its data.
 */
static void list_backing_devices(const struct sender *sender)
{
	struct json_object *outdated = json_add_array(sender->report, "outdated");
	struct json_object *others = json_add_array(sender->report, "not_copied");
	struct json_object *volumes = json_add_array(sender->report, "outdated_drbd_volumes");
	struct drbd_conf conf;

	if (drbd_conf_load(sender->drbd, sender->end.opts->deadline, &conf, NULL) < 0)
		return;
	for (unsigned int i = 0; i < conf.nvolumes; i++) {
		const bool copied = is_copied(sender, conf.volumes[i], conf.minors[i]);
		g_autofree char *name = g_strdup_printf("%s/%d", sender->drbd, conf.volumes[i]);

		json_append(copied ? outdated : others, json_object_new_string(conf.disks[i]));
		if (copied)
			json_append(volumes, json_object_new_string(name));
	}
}

static void list_sources(const struct sender *sender)
{
	struct json_object *outdated = json_add_array(sender->report, "outdated");
	struct json_object *notes = json_add_array(sender->report, "remainders");
	const struct conversion *conv = &sender->end.record.conv;

	json_for_each (offered, sender->disks) {
		struct convert_disk disk = { .bytes = 0 };
		g_autofree char *remainder = NULL;

		g_strlcpy(disk.target, json_get_string(offered, "target"), sizeof disk.target);
		g_strlcpy(disk.source, json_get_string(offered, "path"), sizeof disk.source);
		if (!find_copy(&sender->plan, disk.target))
			continue;
		remainder = convert_describe_remainder(conv, &disk);
		json_append(remainder ? notes : outdated,
			    json_object_new_string(remainder ? remainder : disk.source));
	}
}

static void report_plan(struct sender *sender, struct json_object *reply)
{
	struct json_object *report = sender->report, *disks = json_object_new_array();

	json_for_each (offered, sender->disks) {
		const char *path = json_get_string(offered, "path");
		const struct convert_disk *copy =
			find_copy(&sender->plan, json_get_string(offered, "target"));
		struct json_object *disk = json_append_object(disks);

		json_add_string(disk, "target", json_get_string(offered, "target"));
		json_add_string(disk, "source", path);
		if (!copy)
			continue;
		json_add_string(disk, "destination", copy->dest);
		json_add_u64(disk, "bytes", copy->bytes);
	}
	json_add_string(report, "guest", sender->end.record.conv.domain);
	json_add_string(report, "host", sender->request->host);
	json_add_bool(report, "cluster", json_get_bool(reply, "cluster"));
	json_add_string(report, "storage", json_get_string(reply, "storage"));
	json_add_string(report, "parameters", sender->plan.params);
	json_add_bool(report, "stopped", sender->end.record.stopped);
	json_add(report, "disks", disks);
	if (sender->drbd[0])
		list_backing_devices(sender);
	else
		list_sources(sender);
	sender->request->planned(sender->request->arg, report);
}

/*
 * libvirt does not know every shared file system, and the flag that overrules it also skips its
 * check of the cache mode. So that flag is used only if no cache can hide a write.
 */
static int check_caches(struct sender *sender, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	unsigned int shared = 0, direct = 0;
	const int r = domxml_read_doc(sender->live_xml, strlen(sender->live_xml), &doc, err);

	if (r < 0)
		return r;
	xml_for_each_match (disk, xmlDocGetRootElement(doc),
			    "devices/disk[source/@*][not(readonly)]") {
		const char *target = cib_attr(xml_child(disk, "target"), "dev");
		const char *cache = cib_attr(xml_child(disk, "driver"), "cache");

		if (find_copy(&sender->plan, target))
			continue;
		if (g_str_equal(cache, "unsafe"))
			return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
					 "%s: a shared disk with cache='unsafe' would lose writes; "
					 "set cache='none', and restart the guest",
					 target);
		shared++;
		direct += g_str_equal(cache, "none") || g_str_equal(cache, "directsync");
	}
	sender->others_shared = shared > 0 && (direct == shared || sender->end.record.stopped);
	return 0;
}

/* Open the session, send the offer, and report the destination's plan. */
static int agree(struct sender *sender, struct ferry_error *err)
{
	g_auto(GStrv) sockets = cross_sockets_list(&sender->end.record);
	json_auto struct json_object *reply = NULL;
	int r = cross_sockets_create(&sender->end.record, err);

	if (r < 0)
		return r;
	r = session_open(sender->request->host, CROSS_VERB, (const char *const *)sockets,
			 &sender->session, err);
	if (r < 0)
		return r;
	r = send_offer(sender, err);
	if (r == 0)
		r = await_reply(sender, &reply, err);
	end_proofs(sender);
	if (r < 0)
		return r;
	r = json_read_string(reply, "host_id", nonce_valid, sender->end.record.host_id, NONCE_SIZE,
			     err);
	if (r < 0)
		return r;
	sender->detect_zeroes = json_get_bool(reply, "detect_zeroes") &&
				virt_can_detect_zeroes(sender->end.guest.conn);
	r = conversion_from_json(json_object_object_get(reply, "guest"), &sender->plan, err);
	if (r == 0)
		r = check_caches(sender, err);
	if (r == 0)
		report_plan(sender, reply);
	return r;
}

/* The migration */

static void send_state(struct sender *sender)
{
	struct json_object *message = json_object_new_object();

	json_add_string(message, "state", cross_state_name(sender->end.record.state));
	cross_add_guest_state(&sender->end.record, message);
	session_send(sender->session, message);
}

/*
 * Read the destination's next state. Returns as session_receive() does. An error closes the
 * session, which ends libvirt's migration too.
 */
static int read_state(struct sender *sender, struct ferry_deadline deadline)
{
	json_auto struct json_object *message = NULL;
	int r;

	if (!sender->session)
		return -ECONNRESET;
	r = session_receive(sender->session, -1, deadline, &message, &sender->lost);
	if (r < 0)
		session_close(&sender->session);
	if (r <= 0)
		return r;
	sender->peer_state = cross_state_parse(json_get_string(message, "state"));
	json_add_bool(sender->report, "running", json_get_bool(message, "running"));
	if (json_object_object_get(message, "downtime_ms"))
		json_add_int(sender->report, "downtime_ms",
			     json_get_number(message, "downtime_ms"));
	return 1;
}

static void await_state(struct sender *sender, enum cross_state state, int64_t timeout_ms)
{
	const struct ferry_deadline deadline = deadline_in(timeout_ms);

	while (sender->peer_state != state && read_state(sender, deadline) > 0)
		continue;
}

static void show_progress(struct sender *sender, const struct virt_progress *memory)
{
	const struct cross_request *request = sender->request;

	if (now_ms() - sender->shown_ms < PROGRESS_MS)
		return;
	sender->shown_ms = now_ms();
	if (memory->total > 0)
		request->progress(request->arg, NULL, memory->total - memory->remaining,
				  memory->total);
	for (unsigned int i = 0; memory->total == 0 && i < sender->plan.ndisks; i++) {
		const char *target = sender->plan.disks[i].target;
		uint64_t done, total;

		if (virt_block_progress(sender->end.guest.dom, target, &done, &total, NULL) <= 0)
			continue;
		request->progress(request->arg, target, done, total);
		if (!sender->copying && done > 0) {
			sender->copying = true;
			trace_event("cross-copying", "%s", target);
		}
	}
}

/*
 * Update the recorded position in libvirt's log after a rotation, which a recovery would take for a
 * start of the guest. There cannot have been a start while the migration job is running.
 */
static void follow_rotation(struct cross_end *end)
{
	struct domlog_position position;

	if (!virt_log_started(end->record.conv.domain, &end->record.log))
		return;
	if (qemu_log_flush(end->record.conv.domain, &position, NULL) < 0)
		return;
	/* A log counts as rotated for as long as it is empty. */
	if (position.sum == end->record.log.sum || virt_job_active(end->guest.dom, NULL) <= 0)
		return;
	end->record.log = position;
	cross_end_write(end, end->record.state, NULL);
}

/*
 * Fail if the guest is no longer this migration's, and note whether its user has paused it. During
 * the job, libvirt gives that pause the same reason as the switchover; only QEMU tells them apart.
 */
static int follow_guest(struct cross_end *end, struct ferry_error *err)
{
	struct conversion *conv = &end->record.conv;
	struct domstatus status;

	if (!cross_has_guest(end))
		return error_fail(err, ECANCELED,
				  "Pacemaker is stopping or moving it; try again afterwards");
	if (!virt_status_active(conv->domain, &status) || status.sent)
		return 0;
	if (status.state == VIRT_RUNNING && end->record.stopped)
		return error_fail(err, ECANCELED, "somebody has resumed it");
	if (conv->stays_paused == (status.state != VIRT_RUNNING))
		return 0;
	if (!conv->stays_paused && virt_query_hypervisor(end->guest.dom) != VIRT_PAUSED_USER)
		return 0;
	conv->stays_paused = !conv->stays_paused;
	return cross_end_write(end, end->record.state, err);
}

static int watch(void *arg, const struct virt_progress *progress, struct ferry_error *cause)
{
	struct sender *sender = arg;

	if (read_state(sender, deadline_in(0)) < 0)
		return error_fail(cause, ECONNRESET, "%s", sender->lost.text);
	if (now_ms() - sender->shown_ms >= PROGRESS_MS)
		follow_rotation(&sender->end);
	show_progress(sender, progress);
	if (follow_guest(&sender->end, cause) < 0)
		return -ECANCELED;
	return check_cancelled(sender, cause);
}

/*
 * Commit once the source's QEMU can never run, and tell the destination. The guest is paused
 * meanwhile, so this must be quick. After any failure, conclude() takes over.
 */
static void commit(struct sender *sender)
{
	sender->end.record.sent = true;
	trace_event("cross-sent", "%s", sender->end.record.conv.domain);
	if (sender->session && sender->peer_state != CROSS_ARRIVED)
		send_state(sender);
	if (sender->end.record.conv.instance[0]) /* The agent reads SENT there. */
		cross_end_write(&sender->end, CROSS_SENDING, NULL);
	if (cross_hold(&sender->end, &sender->lost) < 0)
		return;
	await_state(sender, CROSS_ARRIVED, ANSWER_TIMEOUT_MS);
	if (!cross_has_guest(&sender->end))
		return;
	if (cross_step(&sender->end, MEMORY_MOVED, sender->peer_state, &sender->lost) < 0 ||
	    sender->end.record.state != CROSS_COMMITTED || !sender->session)
		return;
	send_state(sender);
	await_state(sender, CROSS_COMMITTED, ANSWER_TIMEOUT_MS);
}

static bool on_gone(void *arg, const struct virt_progress *last)
{
	struct sender *sender = arg;

	commit(sender);
	return true;
}

static int migrate(struct sender *sender, const char *dest_xml, struct ferry_error *err)
{
	const struct cross_record *record = &sender->end.record;
	const unsigned int limit = sender->request->bandwidth_mib, ndisks = sender->plan.ndisks;
	g_autofree char *libvirt_uri = cross_socket_uri(record, SOCKET_LIBVIRT);
	g_autofree char *memory_uri = cross_socket_uri(record, SOCKET_MEMORY);
	g_autofree char *disks_uri = cross_socket_uri(record, SOCKET_DISKS);
	const char *disks[DRBD_MAX_VOLUMES + 1] = { NULL };
	struct endpoint endpoint = { .transport = ENDPOINT_UNIX };
	const struct virt_migration migration = {
		.endpoint = &endpoint,
		.dest_xml = dest_xml,
		.source_xml = sender->live_xml,
		.paused = true,
		.disks = disks,
		.disks_uri = disks_uri,
		.detect_zeroes = sender->detect_zeroes,
		.others_shared = sender->others_shared,
		/* libvirt applies the limit to each disk separately. */
		.bandwidth_mib = limit ? MAX(limit / MAX(ndisks, 1), 1) : 0,
		.convergence = VIRT_CONVERGE_AUTO,
		.watch = watch,
		.gone = on_gone,
		.pid = virt_find_instance(record->conv.domain, record->uuid),
		.arg = sender,
	};
	int r;

	g_strlcpy(endpoint.libvirt_uri, libvirt_uri, sizeof endpoint.libvirt_uri);
	g_strlcpy(endpoint.migrate_uri, memory_uri, sizeof endpoint.migrate_uri);
	for (unsigned int i = 0; i < ndisks; i++)
		disks[i] = sender->plan.disks[i].target;
	r = virt_migrate(sender->end.guest.dom, &migration, sender->end.opts->deadline, NULL, err);
	if (r < 0 && strstr(err->text, "Unsafe migration"))
		g_strlcat(err->text, "; give the shared disks cache='none', or stop the guest",
			  sizeof err->text);
	if (r == 0 && !record->sent) {
		uint64_t start;

		/* If its QEMU is slow to exit, cross_settle() waits for that. */
		sender->end.record.sent = true;
		if (migration.pid > 0 && virt_instance_start(migration.pid, &start) == -ESRCH)
			commit(sender);
	}
	/* The destination's reason is better than libvirt's "broken pipe". */
	if (r < 0 && r != -ECANCELED && read_state(sender, deadline_in(POLL_MS)) < 0) {
		error_clear(err);
		error_fail(err, ECONNRESET, "%s", sender->lost.text);
	}
	return r;
}

/* Write the record, bar the guest from starting at the source, and let libvirt migrate it. */
static int transfer(struct sender *sender, struct ferry_error *err)
{
	struct cross_end *end = &sender->end;
	json_auto struct json_object *ready = NULL;
	int r = virt_check_same_disks(end->guest.dom, sender->live_xml, err);

	if (r < 0)
		return r;
	r = write_record(end, err);
	if (r < 0)
		return r;
	sender->has_begun = true;
	send_state(sender);
	r = cross_bar_source(end, err);
	if (r < 0)
		return r;
	r = cross_sockets_link(&end->record, err);
	if (r < 0)
		return r;
	if (end->record.conv.instance[0]) /* cross_hold() is part of the downtime */
		pacemaker_preload();
	trace_event("cross-barred", "%s", end->record.conv.domain);
	r = await_reply(sender, &ready, err);
	if (r < 0)
		return r;
	r = follow_guest(end, err);
	if (r < 0)
		return r;
	return migrate(sender, json_get_string(ready, "xml"), err);
}

/* Finish the commit or abort at both ends. FAILURE is the error of transfer(), or is empty. */
static int conclude(struct sender *sender, const struct ferry_error *failure,
		    struct ferry_error *err)
{
	struct cross_end *end = &sender->end;
	const struct cross_record *record = &end->record;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	/* Finish within the session if possible. After an error, cross_settle() tries again. */
	if (sender->peer_state == CROSS_COMMITTED && cross_advance(end, CROSS_COMMITTED, NULL) == 0)
		await_state(sender, CROSS_NONE, FINISH_TIMEOUT_MS);
	session_close(&sender->session);
	if (record->state == CROSS_SENDING && record->sent)
		cross_end_write(end, CROSS_SENDING, NULL);
	r = cross_settle(end, sender->peer_state == CROSS_NONE ? CROSS_NONE : CROSS_UNKNOWN,
			 &cause);
	json_add_string(sender->report, "state", cross_state_name(end->decision));
	json_add_bool(sender->report, "paused", record->conv.stays_paused && !record->stopped);
	if (end->decision != CROSS_ABORTED || !record->applied) {
		if (r >= 0)
			return 0;
		if (failure->code)
			log_warning("%s", failure->text);
		return error_set(err, cause.code, -r, "%s%s", cause.text,
				 r == -EINPROGRESS ? "" : "; fix that, and run ferry recover");
	}
	cross_acknowledge_cancel(record);
	log_failure(r, &cause);
	return error_fail(err, failure->code ? failure->err : EIO, "%s stays %s: %s",
			  record->conv.domain,
			  record->conv.instance[0] ? "in this cluster" : "on this host",
			  failure->code ? failure->text : sender->lost.text);
}

/* End a dry run, or a refusal with R and FAILURE. Only a stopped guest has anything to undo. */
static int withdraw(struct cross_end *end, int r, const struct ferry_error *failure,
		    struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (end->record.state != CROSS_NONE && cross_advance(end, CROSS_NONE, &cause) < 0) {
		log_failure(r, failure);
		return error_fail(err, EIO, "%s; fix that, and run ferry recover", cause.text);
	}
	return r < 0 ? error_copy_as(err, -r, failure) : 0;
}

int cross_send(const struct cross_request *request, const struct cross_opts *opts,
	       struct json_object *report, struct ferry_error *err)
{
	ferry_cleanup(sender_clear) struct sender sender = { .request = request,
							     .end = CROSS_END_INIT(opts),
							     .report = report,
							     .disks = json_object_new_array() };
	struct ferry_error failure = FERRY_ERROR_INIT;
	int r;

	if (!hypervisor_has(HYPERVISOR_BLOCK_COPY))
		return error_set(err, OCF_ERR_UNIMPLEMENTED, ENOTSUP,
				 "%s cannot migrate a guest's disks; stop the guest, and copy them",
				 hypervisor_get()->name);
	r = open_end(&sender, err);
	if (r == 0)
		r = cross_check_hold(&sender.end, err);
	if (r < 0)
		return r;
	r = find_guest(&sender, &failure);
	if (r == 0)
		r = read_guest(&sender, &failure);
	if (r == 0)
		r = agree(&sender, &failure);
	if (r == 0 && !request->dry_run)
		r = transfer(&sender, &failure);
	if (sender.has_begun)
		r = conclude(&sender, &failure, err);
	else
		r = withdraw(&sender.end, r, &failure, err);
	cross_sockets_delete(&sender.end.record);
	return r;
}
