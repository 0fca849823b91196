/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a guest's start or arrival (ocf:ferry:vm) hands over to its gate: /run/ferry/resume/DOMAIN,
 * one JSON object. Opening the gate, after the promotion, decides whether the guest continues from
 * its memory or boots from the disk. With this file the policy is set by parameters of vm alone.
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
	bool copies; /* other nodes may have saved memory of the guest, which is useless once it
			runs */
	unsigned int downtime_ms; /* migration_downtime, for a guest that arrived live; else 0 */
	char store[STORE_NAME_SIZE]; /* with an id: where the restored memory came from. Without: a
				      * volume that could not be read yet. "": no checkpoint was
				      * restored, and there is no volume to read */
	char id[NONCE_SIZE]; /* of the checkpoint that was restored; "" */
	char from[RESUME_URI_SIZE]; /* if the checkpoint was fetched: URI of libvirt on the node
				     * that has it too, in the same directory; else "" */
	char from_id[NONCE_SIZE]; /* the checkpoint's id on that node; else "" */
};

char *resume_policy_to_json(const struct resume_policy *p); /* caller frees; NULL on no memory */
int resume_policy_from_json(const char *text, size_t len, struct resume_policy *ret_plan,
			    struct ferry_error *err);
