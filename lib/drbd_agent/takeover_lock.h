/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mutual exclusion between the takeover (lib/vm/storage/takeover.h), which Pacemaker does not know
 * about, and Pacemaker's actions on the same DRBD resource, gate and guest.
 *
 * The actions share a lock, which the takeover holds alone from the promotion to the resume. It is
 * safe to kill the takeover at any point, so an action that has waited too long kills it.
 */
#pragma once

#include <glib.h>

#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* The longest that a takeover may hold the lock */
#define TAKEOVER_TIMEOUT_MS 20000

/* In the takeover: record this process as the one for RESOURCE. Returns 0 or -errno. */
int takeover_register(const char *resource, struct ferry_error *err);

/*
 * In the takeover: returns a descriptor that holds the lock; -EWOULDBLOCK at DEADLINE; -ECANCELED,
 * with ERR untouched, if this process is no longer the registered one.
 */
int takeover_lock(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * In an action that has excluded the takeover: make its takeover_lock() fail from now on. After
 * Pacemaker's promotion, the takeover's DRBD events may lag, so it would record an early promotion
 * that nothing confirms.
 */
void takeover_cancel(const char *resource);

/* Wait until no takeover of RESOURCE exists, or until DEADLINE. RESOURCE may be NULL. */
void takeover_wait(const char *resource, struct ferry_deadline deadline);

/*
 * In an action that ends at DEADLINE: returns a descriptor that keeps the takeover out until it is
 * closed. Negative if RESOURCE is NULL or the lock is unavailable; the action goes ahead anyway.
 */
int takeover_exclude(const char *resource, struct ferry_deadline deadline);

/* takeover_exclude() until the end of the enclosing block */
#define TAKEOVER_EXCLUDE(resource, deadline) \
	ferry_autoclose int takeover_fd = takeover_exclude(resource, deadline)
