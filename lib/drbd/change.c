/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * State changes of a DRBD resource.
 *
 * Role changes add to the guest's downtime, so they use drbdsetup, which takes about half as long
 * as drbdadm. drbdadm would add nothing: the kernel calls the fence-peer handler itself. up and
 * connect need the configuration, and the syntax of net-options differs between 8.4 and 9, so these
 * use drbdadm.
 */
#include <errno.h>
#include <glib.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/superblock.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/run.h"

#define WEAK_FENCING "dont-care|resource-only"
#define RETRY_MS 200
#define RESUME_SYNC_MS 5000 /* even after the deadline, or later resyncs would not start */
#define HANDLER_END_MS 10000 /* another resource's handler may be stuck on a disk that hangs */
#define PEER_DEMOTE_MS 5000 /* how long to wait for a peer's demotion to become visible */

/* Absolute values of enum drbd_state_rv and enum drbd_ret_code in linux/drbd.h */
#define KERNEL_TWO_PRIMARIES 1
#define KERNEL_REFUSED_BY_PEER 10
#define KERNEL_DEVICE_IN_USE 12
#define KERNEL_NO_QUORUM 25
#define KERNEL_PAUSE_IS_CLEAR 135
#define KERNEL_NEED_ALLOW_TWO_PRI 164

/*
 * Extract 12 from "... State change failed: (-12) Device is ...", or return 0. Errors are
 * recognised by this code, never by their text.
 */
static int parse_kernel_code(const char *text)
{
	const char *p = strstr(text, ": (");
	int code;

	return p && sscanf(p, ": (%d)", &code) == 1 ? abs(code) : 0;
}

/*
 * Like run_checked(), with WHAT as the command's name in the message. *RET_CODE is the kernel's
 * error code, or 0 if the tool has printed none.
 */
static int run_tool(const char *what, const char *const argv[], struct ferry_deadline deadline,
		    int *ret_code, struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result res = { 0 };
	int r = run(argv, NULL, deadline, &res, err);

	*ret_code = 0;
	if (r < 0 || res.status == 0)
		return r;
	*ret_code = parse_kernel_code(res.err);
	return error_fail(err, EIO, "%s failed (%d): %s", what, res.status, res.err);
}

static int run_drbdsetup(const char *command, const char *object, struct ferry_deadline deadline,
			 int *ret_code, struct ferry_error *err)
{
	g_autofree char *what = g_strdup_printf("drbdsetup %s %s", command, object);

	return run_tool(what, ARGV(drbd_setup_program(), command, object), deadline, ret_code, err);
}

/* Run "drbdsetup COMMAND MINOR" for each volume, until one fails. */
static int run_on_minors(const struct drbd_state *state, const char *command,
			 struct ferry_deadline deadline, int *ret_code, struct ferry_error *err)
{
	drbd_for_each_volume (volume, state) {
		g_autofree char *minor = g_strdup_printf("%d", volume->minor);
		int r = run_drbdsetup(command, minor, deadline, ret_code, err);

		if (r < 0)
			return r;
	}
	return 0;
}

/* DRBD 9 has one role for the resource, 8.4 one for each volume. */
static int set_role(const struct drbd_state *state, const char *role,
		    struct ferry_deadline deadline, int *ret_code, struct ferry_error *err)
{
	drbd_end_stuck_handshake(state, deadline);
	if (drbd_module_major() != 8)
		return run_drbdsetup(role, state->resource, deadline, ret_code, err);
	return run_on_minors(state, role, deadline, ret_code, err);
}

/* Whether option NAME matches the regular expression VALUES in SETTINGS, from drbd_show(). */
static bool has_setting(const char *settings, const char *name, const char *values)
{
	g_autofree char *pattern = g_strdup_printf("^\\s*%s\\s+(%s);", name, values);

	return g_regex_match_simple(pattern, settings, G_REGEX_MULTILINE, 0);
}

/* Whether the kernel is known to wait for the fence-peer handler of every peer. */
static bool has_fencing(const char *resource, struct ferry_deadline deadline)
{
	g_autofree char *settings = NULL;

	return drbd_show(resource, deadline, &settings, NULL) == 0 &&
	       !has_setting(settings, "fencing", WEAK_FENCING);
}

/*
 * Make DRBD 9 write the fencing policy to its metadata; without that note, it attaches the disk as
 * UpToDate. It writes the note only at a state change, so pause and resume the resync. This is not
 * needed if a connection or a resync is still to come.
 */
static int record_fencing(const char *resource, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	char peer[16], volume[16];
	const char *argv[] = { drbd_setup_program(), "pause-sync", resource, peer, volume, NULL };
	struct drbd_state state;
	int code, r;

	if (drbd_module_major() < 9)
		return 0;
	r = drbd_get_state(resource, deadline, &state, err);
	if (r < 0 || !drbd_fully_redundant(&state))
		return r;
	snprintf(peer, sizeof peer, "%d", state.peers[0].node_id);
	snprintf(volume, sizeof volume, "%d", state.volumes[0].volume);
	/* Ignore a failure: if the resync is paused already, resuming it is the state change. */
	run_checked(argv, deadline, NULL, NULL);
	argv[1] = "resume-sync";
	r = run_tool("drbdsetup resume-sync", argv, deadline_in(RESUME_SYNC_MS), &code, err);
	/* DRBD 9.3 sometimes says so after it has cleared the flag. */
	return code == KERNEL_PAUSE_IS_CLEAR ? error_ignore(err) : r;
}

static bool is_attached(const struct drbd_state *state, int number)
{
	drbd_for_each_volume (volume, state)
		if (volume->volume == number)
			return volume->disk != DRBD_DISKLESS;
	return false;
}

/* Move internal metadata to the end of devices that have grown, before drbdadm does that wrongly.
 */
static int move_metadata(const char *resource, const struct drbd_state *state,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = 0;

	if (drbd_snapshot_read(resource, &conf) < 0 || conf.is_tiebreaker)
		return 0;
	for (unsigned int i = 0; r == 0 && i < conf.nvolumes; i++)
		if (!conf.meta_disks[i][0] && !is_attached(state, conf.volumes[i]))
			r = drbd_move_metadata(conf.minors[i], conf.disks[i], deadline, err);
	return r;
}

static int up_or_adjust(const char *file, const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct drbd_state state;
	bool had_fencing;
	int r = drbd_get_state(resource, deadline, &state, err);

	if (r == 0)
		r = move_metadata(resource, &state, deadline, err);
	if (r < 0)
		return r;
	if (!state.exists)
		return drbd_run_drbdadm(file, "up", resource, deadline, err);
	had_fencing = has_fencing(resource, deadline);
	/* An earlier start may have been killed halfway: adjust completes it. */
	r = drbd_run_drbdadm(file, "adjust", resource, deadline, err);
	if (r < 0 || had_fencing)
		return r;
	return record_fencing(resource, deadline, err);
}

int drbd_up(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	/* Prefer the full configuration: the snapshot lacks resources named in resync-after. */
	if (up_or_adjust(NULL, resource, deadline, &cause) == 0)
		return 0;
	log_warning("%s; retrying with the configuration snapshot of %s", cause.text, resource);
	return up_or_adjust(drbd_snapshot_path(resource, path), resource, deadline, err);
}

/*
 * Run drbdadm COMMAND with the options FIRST and SECOND, which may be NULL. With DRBD 8.4, drbdadm
 * passes on only the options that it is given.
 */
static int set_options(const char *resource, const char *command, const char *first,
		       const char *second, struct ferry_deadline deadline, struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];

	return RUN(deadline, NULL, err, "drbdadm", "--config-file",
		   drbd_snapshot_path(resource, path), command, resource, first, second);
}

int drbd_force_primary(const char *resource, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	return set_options(resource, "primary", "--force", NULL, deadline, err);
}

int drbd_set_secret(const struct drbd_conf *conf, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	g_autofree char *algorithm = g_strconcat("--cram-hmac-alg=", conf->cram_hmac_alg, NULL);
	g_autofree char *secret = g_strconcat("--shared-secret=", conf->shared_secret, NULL);

	return set_options(conf->resource, "net-options", algorithm, secret, deadline, err);
}

static int set_quorum(const char *resource, const char *value, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	g_autofree char *option = g_strconcat("--quorum=", value, NULL);

	if (drbd_module_major() < 9)
		return 0;
	return RUN(deadline, NULL, err, "drbdsetup", "resource-options", resource, option);
}

int drbd_lift_quorum(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	return set_quorum(resource, "off", deadline, err);
}

int drbd_restore_quorum(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	struct drbd_conf conf;
	const int r = drbd_conf_load(resource, deadline, &conf, err);

	if (r < 0 || !conf.quorum[0])
		return r;
	return set_quorum(resource, conf.quorum, deadline, err);
}

int drbd_set_fencing(const char *resource, const char *policy, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	g_autofree char *option = g_strconcat("--fencing=", policy, NULL);
	struct drbd_state state;
	int r;

	if (drbd_module_major() >= 9)
		return set_options(resource, "net-options", option, NULL, deadline, err);
	r = drbd_get_state(resource, deadline, &state, err);
	if (r < 0)
		return r;
	drbd_for_each_volume (volume, &state) {
		g_autofree char *name = g_strdup_printf("%s/%d", resource, volume->volume);
		char path[DRBD_SNAPSHOT_PATH_SIZE];

		if (volume->disk == DRBD_DISKLESS)
			continue;
		r = RUN(deadline, NULL, err, "drbdadm", "--config-file",
			drbd_snapshot_path(resource, path), "disk-options", name, option);
		if (r < 0)
			return r;
	}
	return 0;
}

int drbd_restore_safety(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	g_autofree char *settings = NULL;
	struct drbd_conf conf;
	int r;

	if (drbd_snapshot_read(resource, &conf) < 0)
		return 0;
	r = drbd_show(resource, deadline, &settings, err);
	/* Set the protocol first, because DRBD refuses resource-and-stonith with protocol A. */
	if (r == 0 && conf.protocol == 'C' && has_setting(settings, "protocol", "A|B"))
		r = set_options(resource, "net-options", "--protocol=C", NULL, deadline, err);
	if (r == 0 && strcmp(conf.fencing, "dont-care") != 0 &&
	    has_setting(settings, "fencing", WEAK_FENCING)) {
		r = drbd_set_fencing(resource, conf.fencing, deadline, err);
		if (r == 0)
			r = record_fencing(resource, deadline, err);
	}
	if (r == 0 && !conf.auto_promote && has_setting(settings, "auto-promote", "yes"))
		r = set_options(resource, "resource-options", "--auto-promote=no", NULL, deadline,
				err);
	return r;
}

/*
 * Promote with DRBD's quorum turned off. DRBD checks its quorum before it calls the fence-peer
 * handler, so a lone survivor would never be promoted, although its peers are fenced. The quorum
 * can be turned on again afterwards, because peers that the handler has outdated have no votes.
 */
static int promote_without_quorum(const struct drbd_state *state, struct ferry_deadline deadline,
				  int *ret_code, struct ferry_error *err)
{
	int r = drbd_lift_quorum(state->resource, deadline, err);

	if (r < 0)
		return r;
	trace_event("quorum-lifted", "%s", state->resource);
	r = set_role(state, "primary", deadline, ret_code, err);
	call_or_warn(drbd_restore_quorum, state->resource, deadline);
	return r;
}

int drbd_primary(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	struct ferry_deadline retry_deadline = deadline_min(deadline, PEER_DEMOTE_MS);
	int r, code;

	for (;;) {
		struct ferry_error cause = FERRY_ERROR_INIT;

		r = set_role(state, "primary", deadline, &code, &cause);
		if (r < 0 && code == KERNEL_NO_QUORUM && has_fencing(state->resource, deadline)) {
			error_clear(&cause);
			r = promote_without_quorum(state, deadline, &code, &cause);
		}
		if (r == 0)
			break;
		/* Pass on no other code, because -ENOENT would mean that the resource is down. */
		if (code != KERNEL_TWO_PRIMARIES)
			return error_copy_as(err, EIO, &cause);
		if (!deadline_retry(retry_deadline, RETRY_MS))
			return error_set(err, cause.code, EBUSY,
					 "%s; demote it on the other node first", cause.text);
	}
	trace_event("promoted", "%s", state->resource);
	return 0;
}

static int set_net_option(const char *resource, const char *option, struct ferry_deadline deadline,
			  int *ret_code, struct ferry_error *err)
{
	char path[DRBD_SNAPSHOT_PATH_SIZE];
	g_autofree char *what = g_strdup_printf("drbdadm net-options %s %s", option, resource);
	int r = run_tool(what,
			 ARGV("drbdadm", "--config-file", drbd_snapshot_path(resource, path),
			      "net-options", option, resource),
			 deadline, ret_code, err);

	return *ret_code == KERNEL_NEED_ALLOW_TWO_PRI ? -EBUSY : r;
}

int drbd_two_primaries_set(const char *resource, bool allowed, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	const char *option = allowed ? "--allow-two-primaries=yes" : "--allow-two-primaries=no";
	struct ferry_deadline retry_deadline = deadline_min(deadline, PEER_DEMOTE_MS);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int code, r;

	while ((r = set_net_option(resource, option, deadline, &code, &cause)) < 0 &&
	       code == KERNEL_NEED_ALLOW_TWO_PRI && deadline_retry(retry_deadline, RETRY_MS))
		error_clear(&cause);
	return r < 0 ? error_copy_as(err, -r, &cause) : 0;
}

int drbd_secondary(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char holder[200] = "an unknown holder";
	int code, r;

	drbd_resend_missed_writes(state, deadline);
	r = set_role(state, "secondary", deadline, &code, &cause);
	if (r < 0 && code == KERNEL_DEVICE_IN_USE) {
		drbd_find_holder(state, holder, sizeof holder);
		return error_set(err, cause.code, EBUSY,
				 "DRBD resource '%s' is held open by %s: %s", state->resource,
				 holder, cause.text);
	}
	/* Pass on no other code, because callers take -ENOENT for a resource that is down. */
	if (r < 0)
		return error_copy_as(err, EIO, &cause);
	trace_event("demoted", "%s", state->resource);
	return 0;
}

int drbd_resume_io(const struct drbd_state *state, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	int code, r = run_on_minors(state, "resume-io", deadline, &code, err);

	if (r < 0)
		return r;
	trace_event("io-resumed", "%s", state->resource);
	return 0;
}

/* Disconnect from the Primary (DRBD 9 only). A failure shows in the "down" that follows. */
static void leave_primary(const struct drbd_state *state, bool force,
			  struct ferry_deadline deadline)
{
	drbd_for_each_peer (peer, state)
		if (peer->role == DRBD_PRIMARY)
			drbd_disconnect_peer(state->resource, peer, force, deadline, NULL);
}

/* One attempt of drbd_down(). DRBD 8.4 must get no answer from a handler once it is down. */
static int try_down(const struct drbd_state *state, struct ferry_deadline deadline, int *ret_code,
		    struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	if (drbd_module_major() != 8)
		return run_drbdsetup("down", state->resource, deadline, ret_code, err);
	/* "down" demotes too, but until then the loss of the peer would start a handler. */
	if (state->role == DRBD_PRIMARY) {
		r = run_on_minors(state, "secondary", deadline, ret_code, &cause);
		if (r < 0 && *ret_code == KERNEL_DEVICE_IN_USE)
			return error_copy_as(err, -r, &cause);
	}
	call_or_warn(drbd_end_fence_handlers, state->resource,
		     deadline_min(deadline_half(deadline), HANDLER_END_MS));
	r = run_drbdsetup("down", state->resource, deadline, ret_code, err);
	/* A thread that was slow to call its handler may have been taken for that of another. */
	if (r == 0)
		drbd_end_fence_handlers(state->resource, deadline_in(0), NULL);
	return r;
}

int drbd_down(const char *resource, struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct ferry_deadline retry_deadline = deadline_reserve(deadline, 2, INT_MAX);
	struct ferry_error cause = FERRY_ERROR_INIT;
	char holder[200] = "";
	struct drbd_state state;
	int code, r = drbd_get_state(resource, deadline, &state, err);

	if (r < 0 || !state.exists)
		return r;
	drbd_resend_missed_writes(&state, retry_deadline);
	call_or_warn(drbd_resync_left_behind, &state, retry_deadline);
	drbd_end_stuck_handshake(&state, retry_deadline);
	drbd_forget_connections(resource);
	/*
	 * Leaving the Primary first outdates this disk while the other Secondaries can see it.
	 * Their promotion then needs no handler, which would add to the downtime of a migration.
	 */
	if (state.npeers > 1)
		leave_primary(&state, false, retry_deadline);
	/* The kernel refuses while udev or LVM scans a device, or during another state change. */
	while ((r = try_down(&state, deadline, &code, &cause)) < 0 && code != 0 &&
	       !deadline_passed(retry_deadline)) {
		/*
		 * A Primary of DRBD 9 refuses to release a peer whose disk has failed. Disconnect
		 * by force, so that its fence-peer handler bans this node instead.
		 */
		if (code == KERNEL_REFUSED_BY_PEER && drbd_module_major() >= 9 &&
		    drbd_get_state(resource, deadline, &state, NULL) == 0 &&
		    !drbd_all_uptodate(&state))
			leave_primary(&state, true, retry_deadline);
		deadline_sleep(retry_deadline, RETRY_MS);
		error_clear(&cause);
	}
	if (r == 0)
		return 0;
	if (code == KERNEL_DEVICE_IN_USE) {
		drbd_find_holder(&state, holder, sizeof holder);
		error_context(&cause, "DRBD resource '%s' is held open by %s", resource, holder);
	}
	return error_copy_as(err, code != 0 ? EBUSY : -r, &cause);
}

int drbd_detach(int minor, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *device = g_strdup_printf("%d", minor);
	int code;

	return run_drbdsetup("detach", device, deadline, &code, err);
}

static bool has_detached(const struct drbd_state *state, void *arg)
{
	return !drbd_any_disk_attached(state);
}

int drbd_fail_io(const struct drbd_state *state, struct ferry_deadline deadline,
		 struct ferry_error *err)
{
	struct drbd_state detached;
	int r;

	drbd_for_each_volume (volume, state) {
		g_autofree char *minor = g_strdup_printf("%d", volume->minor);
		g_autofree char *what = g_strconcat("drbdsetup detach ", minor, NULL);
		int code;

		r = run_tool(what, ARGV(drbd_setup_program(), "detach", minor, "--force"), deadline,
			     &code, err);
		if (r < 0)
			return r;
	}
	/*
	 * A forced detach returns while DRBD still writes the metadata. Until then, resume-io would
	 * store a new generation there, which the peer takes for a split brain. Source:
	 * adm_detach() and drbd_adm_resume_io().
	 */
	r = drbd_wait(state->resource, has_detached, NULL, deadline, &detached, err);
	if (r < 0)
		return r;
	trace_event("detached", "%s", state->resource);
	return drbd_resume_io(state, deadline, err);
}
