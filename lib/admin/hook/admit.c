/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Refuses virsh migrate and virsh start for the cluster's guests. */
#include "lib/admin/hook/admit.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/status/state.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/owner/cib.h"
#include "lib/owner/disk.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/resource/reboot.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"
#include "lib/vm/virt/virt.h"

#define REVOKE_TIMEOUT_MS 60000
#define ASK_TIMEOUT_MS 30000
#define ARRIVAL_S 120 /* between libvirt's two calls of the hook for an incoming domain */

/*
 * Marks an incoming domain. libvirt's second call of the hook looks like any other start, so the
 * first call leaves this file.
 */
static const struct statefile arrival = { STATEFILE_RUN "/arrival", "", domain_name_valid };

/*
 * Announces a start. The hook creates this file before it runs ferry admit, and removes it when the
 * start has succeeded or failed. It is a link to libvirtd in /proc, so a crash voids it.
 */
static const struct statefile starting = { STATEFILE_RUN "/starting", "", domain_name_valid };

/* The administrator holds this lock to vouch for a start that the cluster cannot judge. */
static const struct statefile manual_lock = { STATEFILE_LOCK, ".manual", domain_name_valid };

/* This tells the hook to keep the domain's TPM state when it ends. */
static const struct statefile tpm_note = { STATEFILE_RUN "/tpm", "", domain_name_valid };

static int refuse_migration(const char *guest, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s is a guest of the cluster, and must not be migrated with libvirt's "
			 "tools; use: ferry migrate %s",
			 guest, guest);
}

/*
 * Whether DEF has the metadata of a migration by Ferry. Ask this only during a migration, because a
 * dumped XML or a save image has the metadata too.
 */
static bool is_sent_by_ferry(const struct domxml *def)
{
	return def->meta.state == RUN_META_HELD || def->meta.state == RUN_META_RESERVED ||
	       def->incoming;
}

/*
 * Whether libvirt is restarting QEMU to revert a guest that runs here to a snapshot. This does not
 * apply behind a gate, where there are no snapshots.
 */
static bool is_revert(const struct view *view, const struct guest_state *state, const char *domain)
{
	return state->state == STATE_RUNNING && strcmp(state->node, view->self) == 0 &&
	       qemu_log_reverting(domain);
}

/* Returns 0 if the administrator holds the manual lock, and otherwise -EPERM with ADVICE. */
static int check_manual_lock(const char *domain, const char *advice, struct ferry_error *err)
{
	ferry_autoclose int lock = -1;

	if (statefile_is_locked(&manual_lock, domain, LOCK_SH))
		return 0;
	/* Taking the lock creates its directory, which the suggested flock(1) would not do. */
	lock = statefile_lock(&manual_lock, domain, LOCK_SH, deadline_in(0), NULL);
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s is a guest of the cluster, and may be running on another node; "
			 "%s; or, if no other node runs it or "
			 "can start it, use: flock '%s/%s%s' virsh ...",
			 domain, advice, manual_lock.dir, domain, manual_lock.suffix);
}

/*
 * Refuse a COLO guest even if it is unmanaged, because the resource's next start may overwrite this
 * node's disks with the other node's.
 */
static int refuse_colo(const char *domain, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s is a COLO guest of the cluster, and must not be started or restored "
			 "with libvirt's tools; start its resource with crm, or see ferry-host(7)",
			 domain);
}

static bool writes_to_gate(const struct domxml *def)
{
	char resource[NAME_SIZE];

	domxml_for_each_disk (disk, def)
		if (!disk->readonly && domxml_gate_resource(disk->source, resource))
			return true;
	return false;
}

/*
 * Refuse a domain behind a gate, because libvirt's tools would neither claim an epoch nor install
 * and replicate the firmware state. The exception is a guest that is being converted, adopted or
 * migrated between clusters. GUEST is NULL if the domain has no resource.
 */
static int check_gate(const struct managed_guest *guest, const struct domxml *def,
		      struct ferry_error *err)
{
	if (!writes_to_gate(def) && !(guest && guest->gate[0]))
		return 0;
	if (!guest && statefile_exists(&vm_cross_record, def->name))
		return 0;
	/* The domain would get a blank TPM, whose state would then replace that on DRBD. */
	if (writes_to_gate(def) && def->firmware.tpm[0] && access(def->firmware.tpm, F_OK) < 0)
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "%s has its TPM state on DRBD, so only Ferry can start it; finish "
				 "any conversion, or see \"Start a guest by hand\" in "
				 "doc/howto/recover.md",
				 def->name);
	if (guest && adoption_is_unfinished(guest))
		return 0;
	/*
	 * A conversion is no exception while the guest has a resource and writes to the gate: an
	 * abort of --to-plain would return the running domain to Pacemaker as it is.
	 */
	if (statefile_exists(&vm_conversion_journal, def->name) && !(guest && writes_to_gate(def)))
		return 0;
	if (!guest)
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "%s has its disks behind a gate, so only Ferry can start it; if "
				 "the cluster has no resource for it, run: ferry configure %s "
				 "--apply",
				 def->name, def->name);
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s has its disks behind a gate, so only Ferry can start it; "
			 "see \"Start a guest by hand\" in doc/howto/recover.md",
			 def->name);
}

static int report_absence(struct json_object *args, struct json_object *reply,
			  struct ferry_deadline deadline, struct ferry_error *err)
{
	char domain[NAME_SIZE];
	bool announced;
	pid_t pid;
	int r = json_read_string(args, "domain", domain_name_valid, domain, sizeof domain, err);

	if (r < 0)
		return r;
	/* Read the announcement first: it is removed only after the instance has appeared. */
	announced = statefile_exists(&starting, domain) || vm_reboot_is_possible(domain);
	pid = virt_find_instance(domain, NULL);
	if (pid < 0)
		return virt_find_error(pid, err);
	json_add_bool(reply, "absent", !announced && pid == 0);
	return 0;
}

const struct node_op admit_op_absent = { "admit-absent", report_absence };

/*
 * Refuse the start unless all other nodes prove that they do not run the domain. Pacemaker cannot
 * tell for an unmanaged guest. Offline nodes are asked too, as they may run the guest without
 * Pacemaker. Each node announces its start before it asks, so if two start the guest at once, at
 * least one sees the other.
 */
static int check_absent_elsewhere(const struct view *view, const struct managed_guest *guest,
				  const char *domain, struct ferry_error *err)
{
	g_autofree struct node_result *results = g_new0(struct node_result, view->nodes->len + 1);
	json_auto struct json_object *args = JSON_STRINGS({ "domain", domain });
	g_autofree char *advice = NULL;
	size_t count = 0;

	if (statefile_is_locked(&manual_lock, domain, LOCK_SH))
		return 0;
	view_for_each_node (node, view)
		if (strcmp(node->name, view->self) != 0 && inventory_may_have(guest, node->name))
			results[count++].node = node->name;
	node_call_all(results, count, &admit_op_absent, args, deadline_in(ASK_TIMEOUT_MS));
	for (size_t i = 0; i < count; i++) {
		if (!advice && !json_get_bool(results[i].reply, "absent"))
			advice = g_strdup_printf(results[i].reply ? "stop it on %s"
								  : "make %s answer by ssh",
						 results[i].node);
		json_object_put(results[i].reply);
	}
	if (!advice && !statefile_exists(&starting, domain))
		advice = g_strdup("update Ferry's hook, or let it write to " STATEFILE_RUN);
	return advice ? check_manual_lock(domain, advice, err) : 0;
}

/* Refuse a start or a migration that Pacemaker does not expect, or that may run GUEST twice. */
static int check_guest(const struct view *view, const struct managed_guest *guest,
		       const struct domxml *def, bool incoming, struct ferry_error *err)
{
	/*
	 * With Xen, the arrival file outlasts a migration that fails early, so what seems to be an
	 * incoming domain may be a boot.
	 */
	const bool may_boot = !incoming || strcmp(def->domain_type, "xen") == 0;
	state_auto struct guest_state state = { 0 };

	/*
	 * Without Pacemaker, only a gate keeps a second QEMU off the disks, because it is open on
	 * one node at most. check_gate() decides that case.
	 */
	if (!view->mon && guest->gate[0])
		return 0;
	if (!view->mon)
		return check_manual_lock(def->name, "start Pacemaker, which does not answer here",
					 err);
	state_get(view, guest, &state);
	if (state.unmanaged && may_boot && !guest->gate[0]) {
		if (state.node[0] && strcmp(state.node, view->self) != 0)
			return check_manual_lock(def->name, "see ferry status", err);
		if (!is_revert(view, &state, def->name))
			return check_absent_elsewhere(view, guest, def->name, err);
	}
	if (state.unmanaged)
		return 0;
	/* During an upgrade, the source may be too old to set the incoming flag. */
	if (incoming && !guest->gate[0] && state.state == STATE_MIGRATING &&
	    (def->meta.state == RUN_META_RUNNING || def->origin.path[0]))
		return 0;
	if (incoming)
		return refuse_migration(guest->id, err);
	if (!guest->gate[0] && is_revert(view, &state, def->name))
		return 0;
	return error_set(err, OCF_ERR_PERM, EPERM,
			 for_shell("%s is a guest of the cluster, and must not be started or "
				   "restored with libvirt's tools; see ferry status, and use: crm "
				   "resource start %s"),
			 def->name, guest->id);
}

static const char *get_param(const struct managed_guest *guest, const char *name)
{
	const char *value = guest ? cib_param(guest->primitive, name) : "";

	return value[0] ? value : NULL;
}

/*
 * Make the domain's checkpoints stale before it starts, because the agent may never notice that it
 * has run. GUEST is NULL if the domain has no resource; it may still have the owner record of a
 * resource that is added again later. Every failure is -EPERM, so that the start is refused.
 */
static int revoke_memory(const struct view *view, const struct managed_guest *guest,
			 const struct domxml *def, struct ferry_error *err)
{
	struct vm_opts opts = {
		.domain = def->name,
		.config = get_param(guest, "config"),
		.gate = get_param(guest, "gate"),
		.store = get_param(guest, "checkpoint_store"),
		.node = view->self[0] ? view->self : g_get_host_name(),
		.peers = get_param(guest, "peers"),
		.deadline = deadline_in(REVOKE_TIMEOUT_MS),
	};
	const bool booted = def->meta.state == RUN_META_NONE;
	struct ferry_error cause = FERRY_ERROR_INIT;
	vm_autoctx struct vm_ctx vm = { 0 };
	int r;

	opts.use_cached_config = vm_config_hangs(&opts);
	if (vm_ctx_init(&vm, &opts, NULL) < 0 || !vm.uuid[0])
		memcpy(vm.uuid, def->uuid, sizeof vm.uuid);
	r = storage_revoke_other_uuids(&opts, def, view->configuration, &cause);
	/* A storage driver without load() keeps the owner record in the CIB. */
	if (r == 0 &&
	    (storage_driver(&opts)->load || owner_cib_is_in(view->configuration, vm.uuid)))
		r = storage_revoke_memory(&vm, def, booted, &cause);
	if (r == 0)
		return 0;
	return error_set(err, OCF_ERR_PERM, EPERM,
			 "%s: cannot mark its checkpoints as stale: %s; "
			 "see \"Start a saved guest by hand\" in doc/howto/checkpoints.md",
			 def->name, cause.text);
}

/* If VOLUME has an owner record that names saved or held memory, make that memory stale. */
static int revoke_on_volume(const struct drbd_state *drbd, const struct drbd_volume *volume,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct owner_reading record;
	char disk[PATH_MAX];
	unsigned int block;
	uint64_t bytes;
	int r = owner_disk_read(volume->minor, deadline, &record, err);

	/*
	 * A Secondary may not be readable. QEMU cannot open it either, but another hook may promote
	 * it, so look for a record on the backing device.
	 */
	if (r < 0 && drbd->role != DRBD_PRIMARY && !deadline_passed(deadline)) {
		error_clear(err);
		if (drbd_device_limits(volume->minor, &bytes, &block, NULL) < 0 ||
		    drbd_backing_disk(drbd->resource, volume->volume, deadline, disk, sizeof disk,
				      NULL) < 0)
			return 0;
		r = owner_disk_peek(disk, bytes, deadline, &record, err);
	}
	if (r == -ENOSPC) /* too small for a record */
		return error_ignore(err);
	if (r < 0)
		return r;
	if (record.state == OWNER_NEWER)
		return error_fail(err, EBADMSG, "upgrade Ferry on this node");
	/*
	 * Write only if memory is left to revoke. After the first start, the guest may have its own
	 * data in the place of the record.
	 */
	if (record.state != OWNER_VALID || strcmp(record.owner.resource, drbd->resource) != 0 ||
	    !(record.owner.saved || record.owner.held || record.owner.has_token))
		return 0;
	log_warning("%s: its data may change, so its saved memory is stale", record.owner.domain);
	return owner_disk_revoke(volume->minor, deadline, err);
}

/*
 * If DISK is a writable DRBD device, revoke the memory that its owner record names. The record
 * outlives the guest's resources, which may be added again, so the CIB cannot tell. All volumes of
 * the DRBD resource are searched, unless the start is Ferry's own (OURS): Ferry keeps a record on
 * another volume up to date, or does not start the guest.
 */
static int revoke_on_drbd(const struct domxml_disk *disk, bool ours, struct ferry_error *err)
{
	char resource[NAME_SIZE];
	const struct ferry_deadline deadline = deadline_in(REVOKE_TIMEOUT_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_state drbd;
	const int minor = disk->readonly ? -1 : drbd_minor_of(disk->source);
	int r;

	if (minor < 0)
		return 0;
	r = drbd_resource_of(minor, deadline, resource, sizeof resource, &cause);
	if (r == 0)
		r = drbd_get_state(resource, deadline, &drbd, &cause);
	/* The resource is down, or exceeds the limits of one that Ferry could have used. */
	if (r == -ENXIO || r == -ENAMETOOLONG || r == -EINVAL)
		return 0;
	for (unsigned int i = 0; r == 0 && i < drbd.nvolumes; i++)
		if (!ours || drbd.volumes[i].minor == minor)
			r = revoke_on_volume(&drbd, &drbd.volumes[i], deadline, &cause);
	if (r < 0)
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "%s: cannot mark its checkpoints as stale: %s", disk->source,
				 cause.text);
	return 0;
}

static void note_tpm(const struct domxml *def)
{
	if (def->firmware.tpm[0] && !writes_to_gate(def))
		statefile_write(&tpm_note, def->name, "", NULL);
}

/*
 * Decide on the start. libvirt calls the hook twice for an incoming domain: MIGRATING is true in
 * both calls, and INCOMING only in the first.
 */
static int check_domain(const struct domxml *def, bool incoming, bool migrating,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	view_auto struct view view = { 0 };
	const struct managed_guest *guest = NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;
	char resource[NAME_SIZE];
	int r;

	if (virt_start_is_ours(def->name) || (migrating && is_sent_by_ferry(def))) {
		note_tpm(def);
		return 0;
	}
	/* The domain would arrive behind a closed gate, and without a handoff token. */
	if (incoming && def->meta.state == RUN_META_RUNNING && domxml_find_gate(def, resource))
		return refuse_migration(def->name, err);

	r = view_load(&view, def->name, VIEW_NO_REPORTS | VIEW_BY_NAME, deadline, NULL);
	if (r == 0) {
		guest = view.guest;
		note_tpm(def);
	}
	if (guest && guest->kind == GUEST_COLO)
		return refuse_colo(def->name, err);
	if (guest && guest->kind != GUEST_VM)
		return 0;
	if (guest && !migrating && vm_cross_check_start(def->name, &cause) < 0)
		return error_set(err, OCF_ERR_PERM, EPERM, "%s", cause.text);
	if (guest) {
		r = check_guest(&view, guest, def, migrating, err);
		if (r < 0)
			return r;
	}
	r = check_gate(guest, def, err);
	/* For an incoming domain, libvirt calls the hook again as it starts QEMU. */
	if (r < 0 || incoming || !view.configuration)
		return r;
	/*
	 * A conversion has moved the guest off DRBD. Leave the owner record alone: a new one would
	 * look as if the guest had booted from DRBD, and would allow such a boot.
	 */
	if (guest && guest->gate[0] && !writes_to_gate(def) &&
	    statefile_exists(&vm_conversion_journal, def->name))
		return 0;
	return revoke_memory(&view, guest, def, err);
}

int admit_domain(const struct domxml *def, bool incoming, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	const bool migrating = incoming || statefile_is_recent(&arrival, def->name, ARRIVAL_S);
	int r;

	statefile_remove(&arrival, def->name, NULL);
	r = check_domain(def, incoming, migrating, deadline, err);
	for (unsigned int i = 0; r == 0 && !migrating && i < def->ndisks; i++)
		r = revoke_on_drbd(&def->disks[i], virt_start_is_ours(def->name), err);
	if (r != 0 || !incoming)
		return r;
	return statefile_write(&arrival, def->name, "", err);
}
