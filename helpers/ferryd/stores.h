/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferryd's own work on its disks: it lists the checkpoints again whenever a manifest appears or
 * disappears, deletes outdated checkpoints, and prunes unfinished files. One child process at a
 * time does this, because a disk that hangs must not keep ferryd from answering.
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
typedef void (*stores_changed_fn)(void *arg, const struct catalog_entry *held, size_t n);

/* FN gets the list of checkpoints, as soon as it is known and after every change. OPTS must live as
 * long as *ret_s. */
int stores_open(qb_loop_t *loop, const struct serve_opts *opts, stores_changed_fn fn, void *arg,
		struct stores **ret_s, struct ferry_error *err);
/* Delete this node's checkpoints of DOMAIN up to EPOCH, and tell FN what is left. */
void stores_forget(struct stores *s, const char *domain, uint64_t epoch);
/* PID has ended. False if it was not a child of this module. */
bool stores_ended(struct stores *s, pid_t pid);
void stores_close(struct stores *s); /* accepts NULL */
