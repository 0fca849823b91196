/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The start action of ocf:ferry:vm. In order of preference, it adopts a domain that is on this
 * node, fetches a held one from a peer, restores a checkpoint, or boots the guest.
 *
 * A new domain is always created paused. It is resumed here if its disks are writable, and
 * otherwise by the gate's start. Begin reading at vm_start(), at the end of the file.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/checkpoint/keyring.h"
#include "lib/cluster/history.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/firmware.h"
#include "lib/owner/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/util/store_name.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_firmware.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/agent/vm_scripts.h"
#include "lib/vm/agent/vm_xml.h"
#include "lib/vm/guest/activate.h"
#include "lib/vm/guest/resume_policy_file.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/managed_save.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/resource/reboot.h"
#include "lib/vm/storage/storage.h"

#define POLL_MS 200
#define GUARD_TIMEOUT_S 30

static const struct statefile guard_lock = { STATEFILE_LOCK, ".guard", domain_name_valid };
static const struct run_meta reserved_meta = { .state = RUN_META_RESERVED };

/*
 * Start a domain that is defined in libvirt, paused and marked as reserved. Autostart is refused,
 * and a managed save is set aside, because both bypass the owner record.
 */
static int reserve_persistent(struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	ferry_autofree struct domxml *def = NULL;
	int r;

	if (!vm->dom)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "domain='%s' is not defined in libvirt on this node; define it, "
				 "or set config to the path of its XML",
				 vm->domain);
	if (vm->info.autostart)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s: autostart would bypass the cluster; run: virsh autostart "
				 "--disable '%s'",
				 vm->domain, vm->domain);
	r = virt_get_xml(vm->dom, &xml, err);
	if (r < 0)
		return r;
	r = vm_xml_validate(vm->opts, xml, strlen(xml), err);
	if (r < 0)
		return r;
	r = domxml_new(xml, strlen(xml), &def, err);
	if (r < 0)
		return r;
	r = storage_check_disks(vm, def, err);
	if (r < 0)
		return r;

	r = vm_managed_save_rename(vm->dom, &vm->info, err);
	if (r < 0)
		return r;
	r = virt_start_defined_paused(vm->dom, err);
	if (r < 0)
		return r;
	return virt_set_run_meta(vm->dom, &reserved_meta, err);
}

/*
 * Whether the guest may boot from the cached copy of its XML. The copy is as old as this node's
 * last action for the guest, and the disks may have been moved since. That is ruled out only if the
 * guest has a gate, and the copy uses each volume that can be a disk.
 */
static bool cache_has_all_disks(const struct vm_ctx *vm)
{
	struct store_name store = { .is_volume = false };

	if (!vm->def || !vm->opts->gate)
		return false;
	if (vm->opts->store && store_name_parse(vm->opts->store, &store, NULL) < 0)
		return false;
	drbd_for_each_volume (volume, &vm->conf) {
		bool used = store.is_volume && store.volume == *volume;

		domxml_for_each_disk (disk, vm->def)
			used |= domxml_gate_volume(disk, vm->opts->gate) == *volume;
		if (!used)
			return false;
	}
	return true;
}

/* Create a domain from the config file, paused and marked as reserved. */
static int reserve_from_config(struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree char *with_origin = NULL, *xml = NULL;
	int r;

	if (vm->config_error.code && !cache_has_all_disks(vm))
		return error_copy(err, &vm->config_error);
	r = vm_xml_validate(vm->opts, vm->xml, vm->xml_len, err);
	if (r < 0)
		return error_wrap(err, r, "config='%s'", vm->opts->config);
	r = storage_check_disks(vm, vm->def, err);
	if (r < 0)
		return r;

	r = vm_config_with_origin(vm, &with_origin, err);
	if (r < 0)
		return r;
	r = domxml_with_run_meta(with_origin, strlen(with_origin), &reserved_meta, &xml, err);
	if (r < 0)
		return r;
	/*
	 * Set a managed save aside, or a later "virsh start" would restore it onto the disks that
	 * this boot changes. If the UUID differs, the image belongs to another guest of the same
	 * name, and libvirt refuses the boot.
	 */
	if (strcmp(vm->def->uuid, vm->info.uuid) == 0)
		r = vm_managed_save_rename(vm->dom, &vm->info, err);
	if (r < 0)
		return r;
	virt_dom_free(take_ptr(vm->dom)); /* libvirt may have an inactive domain of this name */
	return virt_create_paused(vm->conn, xml, &vm->dom, err);
}

/*
 * Fail if the restored domain has other disks than the guest's XML. The domain is then destroyed,
 * or the gate's start would resume it. Its memory is still in the checkpoint.
 */
static int check_restored(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = vm_overlay_check_restored(vm, err);

	if (r < 0 &&
	    (vm_ctx_connect(vm, &cause) < 0 ||
	     (vm->dom && guest_destroy(vm->dom, &vm->info, vm->opts->deadline, &cause) < 0)))
		log_warning("%s: cannot destroy the restored domain: %s", vm->domain, cause.text);
	return r;
}

/*
 * Fetch a held guest from a peer, or else restore a checkpoint. Either leaves a paused domain and
 * sets *RET_CREATED. This fails if the guest is active on another node.
 */
static int fetch_or_restore(struct vm_ctx *vm, bool *ret_created, struct ferry_error *err)
{
	struct resume_policy policy = { .stale_fails = vm->opts->stale_fails };
	struct remote_checkpoint remote = { .found = false };
	bool fetched = false;
	int r;

	if (vm->dom)
		memcpy(remote.uuid, vm->info.uuid, sizeof remote.uuid);
	else if (vm->def)
		memcpy(remote.uuid, vm->def->uuid, sizeof remote.uuid);
	r = storage_driver(vm->opts)->locate(vm, &fetched, &remote, err);
	if (r < 0)
		return r;
	*ret_created = fetched;
	if (!fetched)
		r = vm_overlay_check_start(vm, err);
	if (r < 0)
		return r;
	/* Without an owner record, no checkpoint can be proven to match the disk. */
	if (!vm->guest.resource)
		return 0;

	if (!*ret_created) {
		if (vm->opts->checkpoint_peers)
			remote_checkpoint_locate(vm, &remote);
		r = vm_checkpoint_start(vm, &remote, ret_created, &policy, err);
		if (r < 0)
			return r;
	}
	/* Without a gate the node is Primary already, so a checkpoint volume can be read now. */
	if (!*ret_created && !storage_has_handoff(vm->opts) && vm->guest.owner_minor >= 0 &&
	    !vm->info.autostart && vm->def && storage_check_disks(vm, vm->def, NULL) == 0)
		*ret_created = guest_restore_current(vm->conn, vm->domain, remote.uuid, &vm->guest,
						     &policy);
	if (*ret_created && !fetched)
		r = check_restored(vm, err);
	if (r < 0)
		return r;
	/* Store the policy for guest_activate(), which decides whether this memory may run. */
	policy.keep_clock = vm->opts->keep_clock;
	policy.replicated = vm->opts->checkpoint_peers != NULL;
	return resume_policy_write(vm->domain, &policy, err);
}

/* Create the domain, held or reserved. */
static int create_domain(struct vm_ctx *vm, struct ferry_error *err)
{
	const pid_t pid = vm_find_instance(vm);
	bool created = false;
	int r;

	if (pid < 0)
		return virt_find_error(pid, err);
	if (pid > 0)
		return error_fail(err, EBUSY,
				  "%s: %s %d is unknown to libvirt; restart libvirtd, or kill it",
				  vm->domain, hypervisor_get()->instance_name, (int)pid);
	r = vm_cross_check_start(vm->domain, err);
	if (r < 0)
		return r;
	r = fetch_or_restore(vm, &created, err);
	if (r < 0)
		return r;
	if (!created) {
		r = vm_firmware_before_boot(vm, err);
		if (r < 0)
			return r;
		if (vm->opts->config)
			r = reserve_from_config(vm, err);
		else
			r = reserve_persistent(vm, err);
		if (r < 0)
			return r;
		trace_event("reserved", "%s", vm->domain);
	}
	return vm_ctx_connect(vm, err);
}

/* Accept the active domain as the guest, and resume it if its disks are writable. */
static int adopt(struct vm_ctx *vm, struct ferry_error *err)
{
	const enum virt_state state = vm->info.state;

	if (state != VIRT_RUNNING && state != VIRT_PAUSED_IOERROR && !domstate_leave_alone(state))
		return error_fail(err, EBUSY, "%s: cannot start: domain is %s", vm->domain,
				  virt_state_name(state));
	trace_event("adopt", "%s: %s, run metadata %s", vm->domain, virt_state_name(state),
		    run_meta_state_name(vm->info.meta.state));
	return storage_resume_guest(vm, err);
}

static bool in_transition(const struct vm_ctx *vm)
{
	const enum virt_state state = vm->info.state;

	if (state == VIRT_PAUSED_MIGRATING || state == VIRT_SHUTTING_DOWN ||
	    (state == VIRT_PAUSED_JOB && vm->info.meta.state == RUN_META_HELD))
		return true;
	return state != VIRT_OFF && vm_find_instance(vm) == 0; /* not yet noticed by libvirt */
}

/*
 * Connect, and wait for the outcome if the guest is arriving, starting or shutting down. If the
 * source of an incoming migration has died, libvirt destroys the domain once it notices.
 */
static int await_stable_state(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = vm_ctx_connect(vm, err);

	if (r < 0)
		return r;
	if (vm->info.state == VIRT_PAUSED_MIGRATING)
		trace_event("arriving", "%s", vm->domain);
	while (in_transition(vm)) {
		if (!deadline_retry(vm->opts->deadline, POLL_MS))
			return error_fail(err, EBUSY, "%s: cannot start: domain is still %s",
					  vm->domain,
					  vm_find_instance(vm)
						  ? virt_state_name(vm->info.state)
						  : "active only according to libvirt");
		r = vm_ctx_connect(vm, err);
		if (r < 0)
			return r;
	}
	return 0;
}

/*
 * Adopt the domain, or destroy it if it is waiting and its owner record in the CIB proves it stale.
 * That happens to the slower of two nodes that start the guest at once.
 */
static int adopt_or_destroy(struct vm_ctx *vm, bool peers_checked, struct ferry_error *err)
{
	const bool waiting =
		vm->info.state == VIRT_PAUSED_USER && run_meta_is_waiting(&vm->info.meta);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = 0;

	/*
	 * An earlier start may have been killed or refused before it resumed this domain. On shared
	 * storage, the guest may have been started elsewhere since.
	 */
	if (waiting && !peers_checked) {
		r = storage_check_inactive_elsewhere(vm, vm->opts->deadline, err);
		if (r == 0)
			r = vm_overlay_check_leftover(vm, err);
	}
	if (r == 0)
		r = adopt(vm, err);
	if (r != -ESTALE || !waiting || !vm->guest.shared)
		return r;

	if (vm_ctx_connect(vm, &cause) < 0 ||
	    guest_destroy(vm->dom, &vm->info, vm->opts->deadline, &cause) < 0)
		log_warning("%s: cannot destroy the stale paused domain: %s", vm->domain,
			    cause.text);
	return r;
}

/*
 * The guard is a process that destroys the paused domain if the start fails or is killed. Without a
 * gate, "virsh resume" of a domain that has not claimed an epoch would change the disk under a
 * valid checkpoint.
 */
struct guard {
	struct vm_ctx *vm;
	int pipe[2]; /* carries a byte for each enum guard_message */
};

enum guard_message {
	GUARD_ARM, /* the start may have a domain that is not yet resumed */
	GUARD_DISARM,
	GUARD_IMAGES_CHECKED,
};

/*
 * Destroy a domain that has never run. QEMU writes to a qcow2 image with bitmaps when it opens and
 * closes it. So if this start has CHECKED the images, the next one looks only for later changes.
 */
static int destroy_unused(struct vm_ctx *vm, bool checked, struct ferry_error *err)
{
	ferry_autofree struct domxml *restored = NULL;
	int r;

	if (checked && vm->info.meta.state == RUN_META_HELD)
		virt_get_live_def(vm->dom, &restored, NULL);
	r = guest_destroy(vm->dom, &vm->info, vm->opts->deadline, err);
	if (r < 0 || !restored)
		return r;
	vm_ctx_set_shared_owner(vm, restored);
	utimensat(AT_FDCWD, vm->shared.file, NULL, AT_SYMLINK_NOFOLLOW);
	return 0;
}

static int guard_main(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct guard *guard = arg;
	struct vm_ctx *vm = guard->vm;
	struct vm_opts opts = *vm->opts;
	ferry_autoclose int lock =
		statefile_lock(&guard_lock, vm->domain, LOCK_SH, opts.deadline, NULL);
	struct owner_record owner;
	bool armed = false, checked = false, found = false;
	uint8_t message;
	enum verdict verdict;

	close(guard->pipe[1]);
	detach_succeed(self);
	/* The pipe is closed when the start ends, however it ends. */
	while (TEMP_FAILURE_RETRY(read(guard->pipe[0], &message, sizeof message)) > 0) {
		if (message == GUARD_IMAGES_CHECKED)
			checked = true;
		else
			armed = message == GUARD_ARM;
	}
	if (!armed)
		return 0;

	detach_exit_after(GUARD_TIMEOUT_S);
	opts.deadline = vm->guest.deadline = deadline_in(GUARD_TIMEOUT_S * 1000);
	vm->opts = &opts;
	if (await_stable_state(vm, err) < 0 || vm->info.state != VIRT_PAUSED_USER ||
	    vm->info.meta.state == RUN_META_RUNNING)
		return 0;
	/*
	 * Keep a domain whose claim may have reached the owner record. The checkpoint is then
	 * stale, and the domain has the only valid copy of the memory.
	 */
	if (vm->info.meta.claim[0]) {
		if (vm_ctx_load_shared_owner(vm, err) < 0 || !vm->guest.resource ||
		    guest_read_owner(&vm->guest, &vm->info.meta, &found, &owner, err) < 0)
			return 0;
		verdict = verdict_of(&vm->info.meta, vm->info.uuid, found ? &owner : NULL);
		if (verdict != VERDICT_RUN_ORIGINAL && verdict != VERDICT_BOOT)
			return 0;
	}
	return destroy_unused(vm, checked, err);
}

static void guard_send(const struct guard *guard, uint8_t message)
{
	if (guard->pipe[1] >= 0)
		io_write_all(guard->pipe[1], &message, sizeof message);
}

static void guard_note_images_checked(void *guard)
{
	guard_send(guard, GUARD_IMAGES_CHECKED);
}

static int guard_begin(struct guard *guard, struct ferry_error *err)
{
	if (pipe2(guard->pipe, O_CLOEXEC) < 0)
		return error_errno(err, errno, "pipe");
	guard->vm->on_images_checked = guard_note_images_checked;
	guard->vm->on_images_checked_arg = guard;
	return detach_run(guard_main, guard, err);
}

static void guard_arm(const struct guard *guard, bool armed)
{
	guard_send(guard, armed ? GUARD_ARM : GUARD_DISARM);
}

static void guard_end(struct guard *guard)
{
	if (guard->pipe[1] < 0)
		return;
	close(guard->pipe[0]);
	close(guard->pipe[1]);
	vm_start_await_guard(guard->vm);
}

void vm_start_await_guard(const struct vm_ctx *vm)
{
	const struct ferry_deadline half = deadline_half(vm->opts->deadline);
	ferry_autoclose int lock = statefile_lock(&guard_lock, vm->domain, LOCK_EX,
						  deadline_min(half, GUARD_TIMEOUT_S * 1000), NULL);
}

/* Like vm_identify(), but a new domain does not inherit the identity of a guest that has left. */
static int identify_for_start(struct vm_ctx *vm, const struct vm_opts *opts,
			      struct ferry_error *err)
{
	int r = vm_identify(vm, opts, err);

	if (r < 0 || vm_find_instance(vm) != 0)
		return r;
	vm_identity_delete(opts);
	vm_ctx_clear(vm);
	return vm_identify(vm, opts, err);
}

/*
 * Invalidate the memory that was saved with this guest's disks under another UUID. An owner record
 * in the CIB is found by UUID, so this start would not advance the record of a former UUID.
 */
static int revoke_other_uuids(const struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	xml_autodoc xmlDoc *records = NULL;
	int r;

	if (vm->opts->gate || !vm->dom || vm->info.state == VIRT_RUNNING)
		return 0;
	r = owner_cib_read_all(vm->opts->deadline, &records, err);
	/* A guest with its record on DRBD can be started without Pacemaker. */
	if (r < 0 && vm->guest.owner_in_store)
		return error_ignore(err);
	if (r < 0 || !records)
		return r;
	r = virt_get_live_def(vm->dom, &def, err);
	if (r < 0)
		return r;
	return storage_revoke_other_uuids(vm->opts, def, xmlDocGetRootElement(records), err);
}

/*
 * After a cleanup, no stop has followed the end of the guest's last QEMU; or its copy has failed. A
 * new domain may replace the files, so they must not be pending then.
 */
static int save_last_firmware(const struct vm_ctx *vm, struct ferry_error *err)
{
	if (!vm->opts->gate)
		return 0;
	gate_replicator_stop(vm->opts->gate, vm->opts->deadline);
	if (!gate_firmware_is_pending(vm->opts->gate))
		return 0;
	return error_fail(err, EIO,
			  "%s: its last UEFI or TPM changes cannot be written to DRBD; see ferry "
			  "status",
			  vm->domain);
}

/* Create the domain unless it is active, and resume it if its disks are writable. */
static int start_domain(struct vm_ctx *vm, const struct guard *guard, struct ferry_error *err)
{
	bool inactive;
	int r = await_stable_state(vm, err);

	if (r < 0)
		return r;
	if (vm_is_unproved(vm->opts->instance, vm->domain))
		return error_fail(err, ESTALE,
				  "%s: left by a migration in doubt; see ferry recover",
				  vm->domain);
	/* A running guest is left as it is. */
	if (vm->info.state != VIRT_RUNNING || vm->info.meta.state != RUN_META_RUNNING) {
		r = vm_ctx_load_shared_owner(vm, err);
		if (r < 0)
			return r;
	}
	if (vm->guest.shared)
		owner_shared_set_caching(vm->guest.shared, true);
	if (vm->dom && !vm->uuid[0])
		memcpy(vm->uuid, vm->info.uuid, sizeof vm->uuid);

	inactive = vm->info.state == VIRT_OFF;
	if (inactive) {
		r = save_last_firmware(vm, err);
		if (r < 0)
			return r;
		guard_arm(guard, vm->guest.resource != NULL);
		r = create_domain(vm, err);
		if (r < 0)
			return r;
	}
	r = vm_reboot_prepare(vm, err);
	if (r < 0)
		return r;
	/* Only the log tells an unfinished cross-cluster migration that its copy is now stale. */
	if (vm->info.state != VIRT_RUNNING && statefile_exists(&vm_cross_record, vm->domain))
		r = qemu_log_flush(vm->domain, NULL, err);
	/* Revoke only now, so that a start that fails earlier does not cost the saved memory. */
	if (r >= 0)
		r = revoke_other_uuids(vm, err);
	if (r < 0) {
		guard_arm(guard, inactive);
		return r;
	}
	vm_identity_record(vm);
	vm_overlay_watch(vm);
	vm_write_resume_policy(vm);
	r = adopt_or_destroy(vm, inactive, err);
	if (r == 0) /* a stale instance may have been replaced by a new one */
		vm_identity_record(vm);
	return r;
}

int vm_start(const struct vm_opts *opts, struct ferry_error *err)
{
	TAKEOVER_EXCLUDE(opts->gate, opts->deadline);
	const struct storage_handoff *handoff = storage_driver(opts)->handoff;
	struct vm_opts effective = *opts;
	vm_autoctx struct vm_ctx vm = { 0 };
	ferry_cleanup(guard_end) struct guard guard = { &vm, { -1, -1 } };
	int r = identify_for_start(&vm, &effective, err);

	if (r < 0)
		return r;
	effective.uuid = vm.uuid;
	vm.connect_deadline = opts->deadline;

	r = storage_load(&vm, err);
	if (r < 0)
		return r;
	r = storage_wait_ready(&vm, err);
	if (r < 0)
		return r;

	vm_start_await_guard(&vm);
	if (!handoff)
		r = guard_begin(&guard, err);
	if (r < 0)
		return r;

	r = migration_recover_for_start(vm.domain, opts, err);
	if (r < 0)
		return r;

	r = start_domain(&vm, &guard, err);
	if (r < 0)
		return r;
	guard_arm(&guard, false);
	if (handoff) {
		r = handoff->reacquire(&vm, err);
		if (r < 0)
			return r;
	}

	vm_config_recreate(&vm);
	history_set(opts->instance, HISTORY_DUE);
	keyring_prepare(vm_connect_deadline(opts));
	return vm_scripts_begin(&vm, !handoff, err);
}
