/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Store maintenance: rescan when a manifest appears or disappears, delete expired checkpoints, and
 * prune partial files. The work runs in one child process at a time, so that ferryd stays
 * responsive if a disk hangs.
 */
#pragma once

#include <qb/qbloop.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/catalog/catalog.h"
#include "lib/transfer/serve.h"
#include "lib/util/error.h"

struct stores;
typedef void (*stores_changed_fn)(void *arg, const struct catalog_entry *entries, size_t n,
				  bool partial);

/*
 * ON_CHANGE receives the list of checkpoints after every scan; PARTIAL means that there may be
 * more. OPTS must outlive *ret_stores.
 */
int stores_open(qb_loop_t *loop, const struct serve_opts *opts, stores_changed_fn on_change,
		void *arg, struct stores **ret_stores, struct ferry_error *err);

/* Schedule the deletion of DOMAIN's checkpoints up to and including EPOCH, and a rescan. */
void stores_expire(struct stores *stores, const char *domain, const char *uuid, uint64_t epoch);

/* Process the result of a reaped child. Returns false if PID was not the scan process. */
bool stores_child_exited(struct stores *stores, pid_t pid);

/* Accepts NULL. */
void stores_close(struct stores *stores);
