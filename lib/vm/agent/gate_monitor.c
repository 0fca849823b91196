/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The monitor action of ocf:ferry:gate. The device-mapper tables decide whether the gate is
 * running; other problems only make it degraded.
 */
#include <errno.h>

#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/device.h"
#include "lib/gate/exclusion.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/gate.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hypervisor.h"

#define CONTROLLER_TIMEOUT_MS 5000

/*
 * Whether Pacemaker has promoted the disk again after a probe found it demoted. It still considers
 * the gate started, and reopens it only if a monitor reports it closed.
 */
static bool disk_was_repromoted(const struct gate_opts *opts)
{
	struct drbd_state state;

	return handoff_file_read(HANDOFF_DISK, opts->resource, NULL) != HANDOFF_RELEASED &&
	       drbd_get_state(opts->resource, opts->deadline, &state, NULL) == 0 &&
	       state.role == DRBD_PRIMARY;
}

/*
 * Derive the OCF code from the tables of all gates. It is an error if only some are open. A command
 * is still adding, extending or removing the volume CHANGING (-1: none), so the others decide.
 */
static int query_tables(const struct gate_opts *opts, int changing, int *ret_code,
			bool *ret_needs_resize, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	unsigned int nopen = 0, nclosed = 0;
	int r = gate_list(opts->resource, &gates, err);

	*ret_code = gates.count == 0 ? OCF_NOT_RUNNING : OCF_SUCCESS;
	*ret_needs_resize = false;
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < gates.count; i++) {
		const bool is_changing = gates.devices[i].volume == changing;
		struct gate_info info;
		int code;

		if (is_changing && gates.count > 1)
			continue;
		r = gate_get_info(&gates.devices[i], &info, err);
		if (r < 0)
			return r;
		code = gate_monitor_code(info.state);
		if (is_changing && code != OCF_NOT_RUNNING && info.state != GATE_FOREIGN)
			continue;
		if (code == OCF_ERR_GENERIC)
			return error_fail(err, EIO, "the gate %s is %s%s%s", gates.devices[i].name,
					  gate_state_name(info.state), info.reason[0] ? ": " : "",
					  info.reason);
		nopen += code == OCF_SUCCESS;
		nclosed += code != OCF_SUCCESS;
		*ret_needs_resize |= gate_needs_resize(&gates.devices[i], &info);
		if (code == OCF_NOT_RUNNING)
			*ret_code = code;
	}
	if (nopen > 0 && nclosed > 0)
		return error_fail(err, EIO, "%s: only %u of %u gates are open", opts->resource,
				  nopen, gates.count);
	return 0;
}

/*
 * Pacemaker accepts a probe's result, which confirms an early handoff. But a gate opened early for
 * a local guest is reported as stopped: the guest may still need the gate's start to resume it.
 */
static void finish_probe(const struct gate_opts *opts, int *ret_code)
{
	enum handoff handoff = handoff_file_read(HANDOFF_GATE, opts->resource, NULL);

	/* The gate is as this kind of early handoff would have left it. */
	enum handoff seen = *ret_code == OCF_SUCCESS ? HANDOFF_ACQUIRED : HANDOFF_RELEASED;

	if (handoff == HANDOFF_ACQUIRED && *ret_code == OCF_SUCCESS &&
	    virt_find_instance(opts->domain, NULL) > 0)
		*ret_code = OCF_NOT_RUNNING;
	else if (handoff == seen)
		handoff_file_end(HANDOFF_GATE, opts->resource);
}

/*
 * Resize the gates after their volumes have grown. A failure makes the gate degraded: the guest
 * keeps running, but cannot migrate.
 */
static void resize_gates(const struct gate_opts *opts, int *ret_code, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_state state;
	struct drbd_conf conf;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, &cause);

	if (r == 0) {
		drbd_conf_from_state(&state, &conf);
		r = gate_resize(&conf, true, opts->deadline, &cause);
	}
	if (r == 0)
		return;
	*ret_code = OCF_DEGRADED;
	error_set(err, OCF_DEGRADED, 0,
		  "%s: volumes have grown; cannot relocate the owner record and resize the gates: "
		  "%s",
		  opts->resource, cause.text);
}

static bool has_migration_record(const char *domain, struct migration_record *ret_record)
{
	return migration_file_read(domain, ret_record, NULL) == 0 &&
	       ret_record->phase != MIGRATION_NONE;
}

/*
 * Report the gate as degraded if migrate_to has failed after the guest left. Pacemaker then blocks
 * the resource, and the guest stays paused. Only this monitor can say so, because Pacemaker keeps
 * no exit reason of a migrate_to, and has cancelled the guest's monitor.
 */
static void check_blocked_migration(const struct gate_opts *opts, int *ret_code,
				    struct ferry_error *err)
{
	struct migration_record record;

	if (!has_migration_record(opts->domain, &record) ||
	    virt_find_instance(opts->domain, NULL) != 0)
		return;
	if (pacemaker_is_idle(deadline_min(opts->deadline, CONTROLLER_TIMEOUT_MS), NULL) <= 0)
		return;
	if (!has_migration_record(opts->domain, &record))
		return; /* the migration has just completed */
	*ret_code = OCF_DEGRADED;
	/* Pacemaker shows only the first 128 characters of an exit reason. */
	error_set(err, OCF_DEGRADED, 0,
		  "%s: not running, migration to %s failed after switchover; run: ferry recover "
		  "'%s'",
		  opts->domain, record.target, opts->domain);
}

/* Restart the replicator of the UEFI and TPM state if it has died, or report degraded. */
static void check_replicator(const struct gate_opts *opts, int *ret_code, struct ferry_error *err)
{
	const struct ferry_deadline half = deadline_half(opts->deadline);
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (firmware_start_replicator(opts->resource, opts->domain, half, &cause) == 0)
		return;
	*ret_code = OCF_DEGRADED;
	error_set(err, OCF_DEGRADED, 0, "%s", cause.text);
}

static bool was_released(const struct gate_opts *opts, bool *ret_recent)
{
	return handoff_file_read(HANDOFF_GATE, opts->resource, ret_recent) == HANDOFF_RELEASED;
}

int gate_monitor(const struct gate_opts *opts, int *ret_code, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->probe ? opts->resource : NULL, opts->deadline);
	struct migration_record record;
	bool needs_resize, recent;
	const bool released = was_released(opts, &recent);
	const bool is_locked = volumes_fd == -EWOULDBLOCK;
	const int changing = is_locked ? volumes_find_changing(opts->resource) : -1;
	int r = query_tables(opts, changing, ret_code, &needs_resize, err);

	if (opts->probe) {
		if (r == 0)
			finish_probe(opts, ret_code);
		return r;
	}
	if (r == 0 && *ret_code == OCF_SUCCESS) {
		if (needs_resize && !released && !is_locked)
			resize_gates(opts, ret_code, err);
		if (opts->domain && *ret_code == OCF_SUCCESS)
			check_blocked_migration(opts, ret_code, err);
		/* A resize stops the replicator, even if it then fails, and so does a drain. */
		if (opts->domain && !is_locked)
			check_replicator(opts, ret_code, err);
		return 0;
	}

	/*
	 * A gate closed by an early handoff is reported as running until Pacemaker stops it. The
	 * record may have appeared or vanished while the tables were read, so either read counts.
	 */
	if (!released && !was_released(opts, &recent))
		return r;
	if (!recent && disk_was_repromoted(opts))
		return r;
	*ret_code = recent ? OCF_SUCCESS : OCF_DEGRADED;
	error_clear(err);
	if (opts->domain && has_migration_record(opts->domain, &record) &&
	    record.phase != MIGRATION_COMMITTED)
		check_blocked_migration(opts, ret_code, err);
	/* An error that is set already takes precedence. */
	if (!recent)
		error_set(err, OCF_DEGRADED, 0,
			  "%s: gate was closed for a migration that Pacemaker has not confirmed "
			  "yet",
			  opts->resource);
	return 0;
}
