/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Internals of lib/drbd_agent. NOTIFICATION is as for drbd_agent_notify(), or "" in other actions.
 */
#pragma once

#include "lib/drbd_agent/actions.h"

/*
 * Work that does not decide an action's result leaves a third of the time unused. An overloaded
 * node needs seconds just to give that work up, and a late action makes Pacemaker stop the guest.
 */
#define UPKEEP_RESERVE_SHARE 3

/* validate.c */

/*
 * Report everything that would keep the resource from starting here. Loads the DRBD module.
 * VALIDATING also rejects unsafe handlers, and checks the metadata, as attaching a disk would.
 */
int drbd_agent_check_host(const struct drbd_agent_opts *opts, const struct drbd_conf *conf,
			  bool validating, struct ferry_error *err);

/* score.c */

/* How many hosts with a replica are cluster members; DRBD_MAX_HOSTS if that is unknown. */
unsigned int drbd_agent_count_members(const struct drbd_agent_opts *opts,
				      const struct drbd_conf *conf);

/*
 * Returns drbd_agent_score(), and logs a warning if only a peer or the administrator can make the
 * disk promotable.
 */
int drbd_agent_base_score(const struct drbd_agent_opts *opts, const struct drbd_state *state);

/*
 * Set the promotion score, unless SCORE is DUAL_SCORE_KEEP. Errors are only logged, because the
 * next monitor retries.
 */
void drbd_agent_set_score(const struct drbd_agent_opts *opts, int score);

/* Set the score for STATE. With two Primaries, only drbd_agent_dual_monitor() removes a score. */
void drbd_agent_update_score(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			     const char *notification);

/*
 * If the disk is not UpToDate, start a background process that sets the score as soon as it is.
 * Until the next monitor, Pacemaker would otherwise stop a guest that it could migrate here. Such a
 * process also withdraws a published generation as soon as a Primary makes it obsolete. It exits if
 * the resource goes down. The caller must hold no lock, because the process would inherit it.
 */
void drbd_agent_follow_resync(const struct drbd_agent_opts *opts, const struct drbd_state *state);

/*
 * Publish drbd_degradation() as the node attribute ferry-degraded-RESOURCE, and log changes. Also
 * publish the data generation while fence_find_rival() finds a replica that may need it. STATE is
 * NULL if the resource is down.
 */
void drbd_agent_report_redundancy(const struct drbd_agent_opts *opts,
				  const struct drbd_state *state);

/*
 * Publish the data generation before a stop. That report stays in the CIB, because a replica that
 * is stopped, as after a promotion that has timed out, may still have the newest data.
 */
void drbd_agent_report_last_generation(const struct drbd_agent_opts *opts);

/* shared_generation.c */

/* Publish DRBD's note that a lost replica has the current generation, before DRBD overwrites it. */
void drbd_agent_report_shared_generation(const struct drbd_agent_opts *opts,
					 const struct drbd_state *state,
					 struct ferry_deadline deadline);

/*
 * Before a promotion that must begin a generation, disconnect from the other Secondary until the
 * next monitor, and update STATE. If *RET_LOCK is set, the caller closes it after the promotion.
 */
int drbd_agent_prepare_generation(const struct drbd_agent_opts *opts, struct drbd_state *state,
				  int *ret_lock, struct ferry_error *err);

/*
 * On a new Primary, begin the generation that DRBD 9 may omit. STATE has all peers. Returns
 * -EISCONN if that is needed while one of them is connected.
 */
int drbd_agent_leave_shared_generation(const struct drbd_agent_opts *opts,
				       const struct drbd_state *state, struct ferry_error *err);

/* dual_primary.c */

/*
 * Allow two Primaries before a second node is promoted. Disallow them after a demotion or a stop,
 * and before a peer starts.
 */
int drbd_agent_dual_notify(const struct drbd_agent_opts *opts, const char *notification,
			   const struct drbd_state *state, struct ferry_error *err);

/*
 * Clear a leftover allow-two-primaries, and set the score. Returns true, with the reason in ERR, if
 * two consecutive monitors have found two Primaries in an idle cluster.
 */
bool drbd_agent_dual_monitor(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			     int base_score, struct ferry_error *err);

/* Record that allow-two-primaries is no longer set, as after a start or a stop. */
void drbd_agent_dual_reset(const struct drbd_agent_opts *opts);

/* handshake.c */

/*
 * Start a background process that ends a stuck handshake of DRBD 8.4, once the running actions have
 * ended. Errors are only logged, because a later monitor tries again.
 */
void drbd_agent_end_handshake(const struct drbd_agent_opts *opts);

/* idle_disk.c */

/*
 * At most once a minute, start a background process that detaches a backing device if it cannot be
 * read and all replicas are current. A later monitor then fails. Errors are only logged.
 */
void drbd_agent_check_idle_disks(const struct drbd_agent_opts *opts,
				 const struct drbd_state *state);

/* monitor.c */

/* Returns -EIO if a backing device has failed or was detached. */
int drbd_agent_check_attached(const struct drbd_state *state, struct ferry_error *err);

/* role.c */

/*
 * On a Primary that is about to lose its role, make sure that the replicas which are behind are
 * banned. A peer that has lost the link still calls its disk UpToDate, so Pacemaker could otherwise
 * promote it next. An error is only logged, because a failed demotion can get the node with the
 * only good disk fenced.
 */
void drbd_agent_confirm_ban(const struct drbd_agent_opts *opts, const struct drbd_state *state);
