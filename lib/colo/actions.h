/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The actions of ocf:ferry:colo, and the administrator's verbs. Functions return 0 or -errno.
 * An action that needs the supervisor starts one if there is none.
 */
#pragma once

#include "lib/colo/colo.h"

struct colo_action {
	struct colo_opts opts;
	struct ferry_deadline deadline;
	/* Called in a new supervisor's process, to give up the agent's output. */
	int (*daemonize)(struct ferry_error *err);
	unsigned int shutdown_timeout_s;
	bool probe;
	/* From the notification variables: what else the transition does */
	bool peer_promotes, peer_stops, self_stops;
	bool peer_unpromoted; /* before the transition, as far as Pacemaker knows */
};

int colo_start(const struct colo_action *action, struct ferry_error *err);

/*
 * Boot the guest, or take it over. If Pacemaker has neither demoted nor fenced a primary whose
 * supervisor is absent, this succeeds without a takeover, and leaves that to the monitor.
 */
int colo_promote(const struct colo_action *action, struct ferry_error *err);

/* Hand the guest over if the peer stays, after a synchronization if need be; else shut it down. */
int colo_demote(const struct colo_action *action, struct ferry_error *err);

int colo_stop(const struct colo_action *action, struct ferry_error *err);
int colo_monitor(const struct colo_action *action, int *ret_code, struct ferry_error *err);

/* Replace the supervisor by one with the current parameters. */
int colo_reload(const struct colo_action *action, struct ferry_error *err);

/* Declare that this node's disks are the newest. Needs FORCE if they may be outdated. */
int colo_claim(const char *domain, bool force, struct ferry_error *err);

/* Declare that this node's disks may be overwritten. */
int colo_discard(const char *domain, struct ferry_error *err);
