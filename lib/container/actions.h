/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:container (see ferry-container(8)). They return 0 or -errno. */
#pragma once

#include "lib/container/container.h"
#include "lib/util/findings.h"

enum container_action {
	CONTAINER_START,
	CONTAINER_STOP,
	CONTAINER_MIGRATE_TO,
	CONTAINER_MIGRATE_FROM,
	CONTAINER_DISCARD, /* delete the checkpoints and the held dump, unless it is running */
};

/* Run ACTION in a detached worker, so that killing the helper does not interrupt CRIU. */
int container_run(enum container_action action, const struct container_opts *opts,
		  struct ferry_error *err);

/* Sets *RET_CODE to an OCF code, and ERR to the reason for a degraded one. */
int container_monitor(const struct container_opts *opts, int *ret_code, struct ferry_error *err);

/* validate.c */

/* Check the parameters against each other, without looking at the host. */
void container_check_params(const struct container_opts *opts, struct findings *findings);

/* Report parameters that would prevent a checkpoint, although they allow a start. */
void container_check_saveable(const struct container_opts *opts, struct findings *findings);

/* Check the host. WITH_TRIAL, also dump and restore a trial container. */
void container_check_host(const struct container_opts *opts, bool with_trial,
			  struct findings *findings);
