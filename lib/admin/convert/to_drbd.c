/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of a conversion to DRBD, by a copy or in place. Their tables are at the end. */
#include <errno.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/convert/convert_priv.h"
#include "lib/drbd/files.h"
#include "lib/drbd_agent/actions.h"
#include "lib/gate/gate.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"

/*
 * Fail if the guest has left this node before the switch. Between two runs, virsh migrate may have
 * left only its definition and outdated disks here.
 */
static int check_not_moved(const struct conversion *conv, const struct local_domain *guest,
			   const struct convert_opts *opts, struct ferry_error *err)
{
	if (local_domain_is_active(guest) || conversion_switched(conv) > 0)
		return 0;
	if (virt_migrated_away(&guest->info) || in_place_guest_is_gone(conv, guest))
		return error_fail(err, ESTALE,
				  "%s has been migrated away or undefined; --abort this, and "
				  "convert it where it is now",
				  conv->domain);
	return check_absent_on_peers(conv, NULL, opts->deadline, err);
}

/*
 * Until the guest has its resources, a reboot takes DRBD down, and anybody may change the domain.
 * So no step counts as done before that, and each finds out for itself what is left to do.
 */
static int is_configured(const void *data, struct ferry_error *err)
{
	const struct convert_job *job = data;

	return job->conv->configured;
}

static int prepare(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	int r = check_not_moved(job->conv, &job->guest, job->opts, err);

	if (r < 0)
		return r;
	if (conversion_in_place(job->conv))
		return in_place_prepare(job->conv, &job->guest, job->opts, err);
	return convert_prepare_replica(job->conv, job->opts, err);
}

static int copy(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	int r = local_domain_load(&job->guest, conv->domain, err);

	if (r < 0)
		return r;
	/* The guest may have left while DRBD was connecting. */
	r = check_not_moved(conv, &job->guest, job->opts, err);
	if (r < 0)
		return r;
	r = begin_copy_step(conv, err);
	if (r < 0)
		return r;
	return copy_disks(conv, &job->guest, job->opts, err);
}

static int synchronize(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	int r = tracking_begin(job->conv, &job->guest, err);

	if (r < 0)
		return r;
	/* Bring DRBD up on the peers again, in case one has been rebooted. */
	r = create_on_peers(job->conv, job->opts->deadline, err);
	if (r < 0)
		return r;
	return await_replica(job->conv, job->opts, err);
}

/*
 * Replace the definition by resources. This is uninterruptible, because nothing would record a
 * snapshot while the guest has neither.
 */
static int add_resources(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	struct local_domain *guest = &job->guest;
	const struct convert_opts *opts = job->opts;
	const struct gate_opts gate = { .resource = conv->resource, .deadline = opts->deadline };
	g_autofree char *id = layout_id(conv->domain);
	int r = tracking_end(conv, guest, err);

	if (r == 0 && replica_is_gated(&conv->replica))
		r = save_stopped_firmware(conv, guest, opts, err);
	if (r < 0)
		return r;
	r = distribute_xml(conv, opts, err);
	if (r < 0)
		return r;
	trace_event("xml-distributed", "%s", conv->config);
	if (convert_is_live(conv, guest)) {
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

/*
 * A run that could not find out whether it had added the resources has defined the guest again.
 * Undefine it, but keep any edits. Fails if the definition has recorded a change of the disks.
 *
 * If the resources are MANAGED already, the guest may have run elsewhere, and its XML file may be
 * newer than the definition. So one that has changed in any way is left to the administrator.
 */
static int drop_late_definition(struct conversion *conv, struct local_domain *guest, bool managed,
				const struct convert_opts *opts, struct ferry_error *err)
{
	g_autofree char *distributed = g_strdup(conv->xml);
	bool edited;
	int r = local_domain_load(guest, conv->domain, err);

	if (r < 0 || !guest->info.persistent)
		return r;
	/* The administrator may have given the resource libvirt's own file instead. */
	r = resource_uses_config(conv, opts, err);
	if (r <= 0)
		return r;
	if (guest->info.managed_save && !managed)
		return ask_for_restore(conv, opts, err);
	r = keep_edits(conv, guest, managed ? NULL : err);
	edited = !g_str_equal(conv->xml, distributed);
	if (guest->info.managed_save) {
		log_warning("%s: libvirt's definition on this node has a managed save image, and "
			    "is kept; do not start that, because the disks may have changed since",
			    conv->domain);
		return 0;
	}
	if (managed && (r < 0 || edited)) {
		log_warning("%s: libvirt's definition on this node has changed, and is kept; "
			    "compare it with %s, and then run: virsh undefine --keep-nvram "
			    "--keep-tpm '%s'",
			    conv->domain, conv->config, conv->domain);
		return 0;
	}
	if (edited)
		r = distribute_xml(conv, opts, err);
	if (r < 0)
		return r;
	return local_domain_undefine_keeping(guest, conv->config, err);
}

/* Restore the options that promote_new() has weakened. */
static int restore_options(const struct conversion *conv, const struct drbd_state *state,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	int r;

	if (!find_serving_peer(conv, state))
		return drbd_up(conv->resource, deadline, err);
	/* drbd_up() would attach the disk, which may be lost. */
	log_warning("the disk of %s has failed on %s, so the cluster will move %s to another "
		    "node; then run: ferry repair %s",
		    conv->resource, conv->node, conv->domain, conv->instance);
	r = drbd_snapshot_update(conv->resource, deadline, err);
	if (r < 0)
		return r;
	r = drbd_restore_safety(conv->resource, deadline, err);
	if (r < 0)
		return r;
	return drbd_restore_quorum(conv->resource, deadline, err);
}

/*
 * Whether the probes have set the promotion score of the node on which the guest can go on. If the
 * resources were managed any earlier, Pacemaker could stop the guest.
 */
static bool is_probed(const void *arg, struct ferry_deadline deadline)
{
	const struct conversion *conv = arg;
	struct drbd_state state;
	const char *peer;

	if (drbd_get_state(conv->resource, deadline, &state, NULL) < 0)
		return false;
	peer = find_serving_peer(conv, &state);
	return resources_have_score(conv->instance, peer ? peer : conv->node, deadline);
}

/* Restore DRBD's fencing policy, whose handler needs the resources, and make them managed. */
static int hand_to_pacemaker(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;
	struct conversion *conv = job->conv;
	const struct convert_opts *opts = job->opts;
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
		r = restore_options(conv, &state, opts->deadline, err);
	else if (!managed)
		r = start_drbd(conv, &state, opts, &disk, err);
	if (r < 0)
		return r;
	trace_event("options-restored", "%s", conv->resource);
	if (!managed && state.exists && state.role == DRBD_PRIMARY) {
		r = resources_await_idle_with(is_probed, conv, opts->deadline, err);
		if (r < 0)
			return r;
	}
	/* Pacemaker does not start an unmanaged disk on a peer that has been rebooted. */
	if (!managed && conv->has_replica && !(state.exists && drbd_all_peers_connected(&state)))
		call_or_warn(create_on_peers, conv, opts->deadline);
	/* A peer that was lost without that policy believes itself UpToDate until it connects. */
	if (!managed)
		r = await_connection(conv, opts->deadline, &state, err);
	if (r < 0)
		return error_wrap(err, r,
				  for_shell("a peer may be outdated (if DRBD is down there: "
					    "drbdadm up %s; if it is lost for good: crm resource "
					    "manage, for the guest, gate and disk)"),
				  conv->resource);
	r = drop_late_definition(conv, &job->guest, managed, opts, err);
	if (r < 0)
		return r;
	return convert_set_managed(conv, true, opts->deadline, err);
}

const struct job_step to_drbd_steps[] = {
	{ "prepare", "create the DRBD resource", .verify = is_configured, .run = prepare,
	  .undo = undo_replica },
	{ "copy", "copy the disks, and switch to DRBD", .verify = is_configured, .run = copy,
	  .undo = undo_copy },
	{ "synchronize", "wait for the peers", .verify = is_configured, .run = synchronize },
	{ "configure", "add the resources, unmanaged", .verify = is_configured,
	  .run = add_resources, .uninterruptible = true },
	{ "manage", "hand the guest to Pacemaker", .run = hand_to_pacemaker },
	{ 0 },
};

/* Any domain of this name is another guest, whose definition the next step would take. */
static int prepare_blank(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;

	if (job->guest.dom)
		return error_fail(err, EEXIST,
				  "libvirt has a domain %s; undefine it, or use --abort",
				  job->conv->domain);
	return convert_prepare_replica(job->conv, job->opts, err);
}

/* A guest that has its resources is never aborted, so only the XML is left to undo. */
static int undo_xml(void *data, struct ferry_error *err)
{
	struct convert_job *job = data;

	return release_guest(job->conv, &(struct local_domain){ .info.state = VIRT_OFF }, job->opts,
			     err);
}

const struct job_step blank_steps[] = {
	{ "prepare", "create the DRBD resource", .verify = is_configured, .run = prepare_blank,
	  .undo = undo_replica },
	{ "configure", "add the resources, unmanaged", .verify = is_configured,
	  .run = add_resources, .undo = undo_xml, .uninterruptible = true },
	{ "manage", "hand the guest to Pacemaker", .run = hand_to_pacemaker },
	{ 0 },
};

/* The job in_place_revert_steps undoes these, because that may take a switch of its own. */
const struct job_step in_place_steps[] = {
	{ "prepare", "create DRBD on the logical volumes", .verify = is_configured,
	  .run = prepare },
	{ "switch", "switch to DRBD, and rename the volumes", .verify = is_configured,
	  .run = in_place_switch, .uninterruptible = true },
	{ "synchronize", "wait for the peers", .verify = is_configured, .run = synchronize },
	{ "configure", "add the resources, unmanaged", .verify = is_configured,
	  .run = add_resources, .uninterruptible = true },
	{ "manage", "hand the guest to Pacemaker", .run = hand_to_pacemaker },
	{ 0 },
};
