/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `drbdadm dump-xml`: the configuration files' settings; a connection's override the resource's,
 * which override the common section's. Ask for the whole configuration: `drbdadm dump-xml RES`
 * leaves the common section out, and with it a protocol or a fencing policy set there (seen with
 * drbd-utils 9.22). Source: drbdadm(8); fixtures in tests/fixtures/drbd.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/drbd/events.h"
#include "lib/util/error.h"
#include "lib/util/findings.h"

#define DRBD_MAX_HOSTS 32

struct drbd_conf {
	char resource[NAME_SIZE];
	unsigned int nhosts;
	char hosts[DRBD_MAX_HOSTS][NAME_SIZE];
	unsigned int nvolumes; /* volumes must agree between hosts */
	int volumes[DRBD_MAX_VOLUMES]; /* volume numbers, ascending */
	int minors[DRBD_MAX_VOLUMES]; /* minor of each, on this host */
	char disks[DRBD_MAX_VOLUMES][256]; /* backing device of each, on this host */
	char address[128]; /* this host's, numeric; "" if only its connections have one */
	char protocol; /* 'A', 'B', 'C'; 'C' if not set, which is DRBD's default */
	char fencing[32]; /* "dont-care" if not set, which is DRBD's default */
	bool allow_two_primaries;
	bool auto_promote; /* DRBD 9's default is yes; auto_promote_set: it was set at all */
	bool auto_promote_set;
	char fence_peer[256]; /* handler, "" if none */
	bool crm_unfence; /* some handler is DRBD's crm-unfence-peer script */
};

/* -EINVAL for what cannot be understood (such as a <resource> without the <config> around it),
 * -ENOENT where RESOURCE is not in it. Where connections differ, the weakest setting is the one
 * reported. HOST is this host, as uname(2) names it; -ENOENT too if RESOURCE is not on it. NULL:
 * its first. */
int drbd_conf_parse(const char *xml, size_t len, const char *resource, const char *host,
		    struct drbd_conf *ret_conf, struct ferry_error *err);

/* Take the volumes and minors from STATE, the state of a resource that is up, without reading its
 * configuration; the rest of *RET_CONF is empty. */
void drbd_conf_from_state(const struct drbd_state *state, struct drbd_conf *ret_conf);

/* Add to FINDINGS all that makes this resource unfit for a guest (protocol, fencing and its
 * handler, two primaries, auto-promote, no volume 0), each with option, value and hint.
 * OCF_ERR_INSTALLED, since another node's file may be right. DRBD9 tells whether the running module
 * is version 9. */
void drbd_conf_findings(const struct drbd_conf *conf, bool drbd9, struct findings *findings);
/* The same as one error: 0 or -EINVAL. */
int drbd_conf_check(const struct drbd_conf *conf, bool drbd9, struct ferry_error *err);
/* What is unsafe about the handlers, but no reason to keep a guest from starting. */
void drbd_conf_handler_findings(const struct drbd_conf *conf, struct findings *findings);
