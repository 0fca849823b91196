/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the start or migrate_from of ocf:ferry:vm passes on to the gate, whose start decides whether
 * the guest resumes or boots. This way the policy is configured on the vm resource alone.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"
#include "lib/util/store_name.h"

#define RESUME_URI_SIZE 256

struct resume_policy {
	bool stale_fails; /* on_stale=fail */
	bool keep_clock; /* sync_time=false */
	bool replicated; /* other nodes may have replicas, to be expired once the guest runs */
	unsigned int downtime_ms; /* migration_downtime after a live migration, else 0 */

	/*
	 * The checkpoint that was restored, or empty strings. A store without an id is a volume
	 * that cannot be read before the promotion.
	 */
	char store[STORE_NAME_SIZE];
	char id[NONCE_SIZE];

	/* For a fetched checkpoint: the source node's libvirt URI, and the original's id there. */
	char from[RESUME_URI_SIZE];
	char from_id[NONCE_SIZE];
};

/* The caller frees the result. */
char *resume_policy_to_json(const struct resume_policy *policy);

/* -EINVAL on failure, leaving *RET_POLICY unchanged. */
int resume_policy_from_json(const char *text, size_t len, struct resume_policy *ret_policy,
			    struct ferry_error *err);
