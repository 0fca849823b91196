/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pruning of completed migrations from Pacemaker's operation history.
 *
 * Pacemaker (2.1 and 3.0) keeps a resource's last migrate_to and migrate_from on each node
 * indefinitely, and treats them as current. If a transition is aborted during a migration, the
 * migration counts as complete because an earlier one in the same direction was. And a cleanup on
 * the guest's node restarts the guest, because an old migrate_to elsewhere loses its migrate_from.
 *
 * A probe that finds the guest running is recorded twice, the second time as a failure and without
 * the digest that allows a reload. With that entry, any parameter change restarts the guest.
 *
 * These entries are deleted once the guest runs and the cluster is idle: earlier, the change would
 * abort the transition. tests/sim/history shows the problems and the effect of pruning.
 *
 * Until then, a cleanup or refresh may still restart a healthy guest. So does one after a failed
 * migration that left a domain on the target, because the probes find the guest active twice, and
 * so may an election after any failed migration. Such a stop must save a checkpoint. The local
 * state is kept in /run/ferry/history/INSTANCE.
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

enum history {
	HISTORY_CLEAN,
	HISTORY_LEAVING, /* an outgoing migration has begun; after a failure, lasts until cleanup */
	HISTORY_DUE, /* the guest has started or migrated in: prune once the cluster is idle */
	HISTORY_PROBED, /* a probe has found the guest running: pruning is due as well */
};

/* INSTANCE is the resource's ID. NULL, for a helper that is run by hand, has no history. */
void history_set(const char *instance, enum history state);

enum history history_get(const char *instance);

/*
 * Delete a successful probe's second entry, and every migrate_to and migrate_from that was followed
 * on its node by a successful start or stop, or by a monitor that returned "not running". (Such a
 * monitor follows a controller restart; with the old entries, every transition would recover the
 * guest.) Other migrations stay, because they still determine where the resource is active.
 *
 * A controller remembers a failed migrate_to or migrate_from, and writes it again after each
 * election, while the other node's half of the migration is lost. Pacemaker then compares the
 * seconds in which that failure and the other node's stop began. Unless the stop is later, it
 * restarts the guest as active on two nodes (unpack_migrate_from_failure()). In that case the other
 * node is probed again, which is later, and which clears the guest's fail counts there.
 *
 * If the cluster is not idle, or other guests take all the time, returns 0 and leaves pruning due.
 */
int history_prune(const char *instance, struct ferry_deadline deadline, struct ferry_error *err);

/* For a monitor that has found the guest running: note a PROBE, or prune if that is due. */
void history_monitor(const char *instance, bool probe, struct ferry_deadline deadline);

/*
 * For a recurring monitor of the unpromoted role on NODE: delete its failure from before the last
 * demote, but not the fail count. The demote has replaced the entry of the start, so only this
 * monitor's own entry shows the recovery. If that is cancelled, for a promotion or for maintenance,
 * the next transition would restart the instance. The controller writes the failure again after a
 * DC election, so this looks once a minute, and at once after history_demote().
 */
void history_monitor_unpromoted(const char *instance, const char *node,
				struct ferry_deadline deadline);

void history_demote(const char *instance);

/*
 * Whether the monitor that recurs on NODE every INTERVAL_MS is pending in the CIB, and expects the
 * OCF code CODE. False if the CIB does not answer.
 *
 * Only the expected exit code replaces the entry of a pending monitor. A degraded result is
 * recorded beside it, as a failure (pcmk__create_history_xml()). Newer versions of
 * "crm_resource --wait", which crmsh and pcs use, wait for as long as such an entry exists.
 */
bool history_monitor_awaits(const char *instance, const char *node, unsigned int interval_ms,
			    int code, struct ferry_deadline deadline);

/*
 * For the stop of an active guest. If the source's controller has restarted during migrate_to,
 * every transition restarts the guest, and a busy cluster may never be idle for a monitor. So this
 * deletes that entry at once. Returns whether CIB, the <cib> element, has one.
 */
bool history_end_restarts(const xmlNode *cib, const char *instance, struct ferry_deadline deadline);

/*
 * For the stop of an active guest on NODE: whether CIB, the <cib> element or NULL, shows that the
 * stop was scheduled before the guest's migration to NODE had ended with the stop on its source.
 * Pacemaker calls that migration dangling, and moves such a guest by a restart.
 */
bool history_is_dangling(const xmlNode *cib, const char *instance, const char *node);

/*
 * Likewise: whether Pacemaker may take the guest for active on another node as well, because of a
 * failed migration from which it has recovered. That happens if an election comes before
 * history_prune(), or if the other node's clock is so far behind that its probe seems earlier too.
 */
bool history_seems_active_twice(const xmlNode *cib, const char *instance, const char *node);

/* The target of a migrate_to that CIB shows to have failed on NODE, or "". CIB owns the string. */
const char *history_get_missed_target(const xmlNode *cib, const char *instance, const char *node);

/* Erase the resource's history in CIB, a local copy, so that a simulation places it anew. */
void history_erase_in(xmlNode *cib, const char *instance);

/* Whether CIB shows that NODE, as the source of a migration, has yet to complete its stop. */
bool history_awaits_stop(const xmlNode *cib, const char *instance, const char *node);

/*
 * If CIB shows that this stop has not even begun, have NODE probed instead. An action cannot wait
 * for such a stop: while a node has a high load, a small cluster runs one action at a time. The
 * refresh aborts the transition, so that the stop is skipped, and makes history_awaits_stop()
 * false. If the stop has begun meanwhile, that happens only after its end. One that the DC sends
 * just before the abort is recorded as pending, so leave time for that before the CIB is read
 * again. A failed stop is left for Pacemaker to recover. Returns 0 or -errno.
 *
 * Sources: throttle_get_total_job_limit() and delete_resource() in Pacemaker's controller.
 */
int history_skip_stop(const xmlNode *cib, const char *instance, const char *node,
		      struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Before every migration: set HISTORY_LEAVING, and delete an earlier failed migrate_from on
 * TARGET. After an aborted transition, Pacemaker would take that for the end of this migration.
 *
 * If the migration HAS_TAKEOVER, also make sure that Pacemaker will consider the guest active on
 * TARGET once migrate_to has succeeded. If not, it might start the guest on the source. An obsolete
 * migrate_from there would prevent that, and is deleted at once, though that aborts the transition.
 * So would an entry that seems later than migrate_to, because Pacemaker compares the two nodes'
 * clocks: that gives -ETIME.
 */
int history_leave(const char *instance, const char *target, bool has_takeover,
		  struct ferry_deadline deadline, struct ferry_error *err);
