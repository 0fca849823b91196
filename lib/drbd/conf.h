/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parsing and validation of `drbdadm dump-xml`. Connection options override those of the resource,
 * which override the common section.
 *
 * Dump the whole configuration: `drbdadm dump-xml RES` omits the common section, including any
 * protocol or fencing policy set there (drbd-utils 9.22). Source: drbdadm(8); fixtures in
 * tests/fixtures/drbd.
 *
 * The dump also omits the options of a volume outside the host sections. Nor does it say which
 * floating host this is. Where either matters, drbd_files_dump() adds an element <up>, with the
 * commands that `drbdadm up` would run here.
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
	unsigned int nhosts, ntiebreakers;
	char hosts[DRBD_MAX_HOSTS][NAME_SIZE]; /* those with a replica; floating ones by address */
	char tiebreakers[DRBD_MAX_HOSTS][NAME_SIZE]; /* those with "disk none" for every volume */
	bool is_tiebreaker; /* this host is one of the latter */
	bool is_floating; /* this host is known only by its address */
	unsigned int nvolumes; /* volumes must agree between hosts */
	int volumes[DRBD_MAX_VOLUMES]; /* volume numbers, ascending */
	int minors[DRBD_MAX_VOLUMES]; /* minor of each, on this host */
	char disks[DRBD_MAX_VOLUMES][256]; /* backing device of each, on this host */
	/* Likewise the external metadata, followed by any "[INDEX]"; "" if it is internal. */
	char meta_disks[DRBD_MAX_VOLUMES][256];
	char address[128]; /* this host's, numeric; "" if only its connections have one */
	char protocol; /* 'A', 'B', 'C'; 'C' if not set, which is DRBD's default */
	char fencing[32]; /* "dont-care" if not set, which is DRBD's default */
	char quorum[16]; /* "" if not set */
	bool allow_two_primaries;
	unsigned int resolves_split_brain; /* bit N: after-sb-Npri is not "disconnect" */
	bool auto_promote; /* DRBD 9 defaults to yes */
	bool auto_promote_set; /* configured explicitly */
	char cram_hmac_alg[64], shared_secret[256]; /* "" if not set */
	char fence_peer[256], before_resync[1024], after_resync[1024]; /* handlers, "" if none */
	char quorum_lost[1024]; /* likewise */
	bool crm_unfence; /* some handler is DRBD's crm-unfence-peer script */
};

/*
 * Extract RESOURCE as seen from HOST (a uname(2) node name; NULL: its first host). Where
 * connections differ, the weakest setting is reported. Returns -EINVAL for malformed input,
 * including a bare <resource>, and -ENOENT if RESOURCE is not defined or not on HOST.
 */
int drbd_conf_parse(const char *xml, size_t len, const char *resource, const char *host,
		    struct drbd_conf *ret_conf, struct ferry_error *err);

/* Set only the name, volumes and minors, from the STATE of a resource that is up. */
void drbd_conf_from_state(const struct drbd_state *state, struct drbd_conf *ret_conf);

/*
 * Report each setting that makes the resource unsuitable for a guest. The code is
 * OCF_ERR_INSTALLED, because another node's files may be correct. DRBD9: the loaded module is
 * version 9.
 */
void drbd_conf_findings(const struct drbd_conf *conf, bool drbd9, struct findings *findings);

/* drbd_conf_findings() as a single error. Returns 0 or -EINVAL. */
int drbd_conf_check(const struct drbd_conf *conf, bool drbd9, struct ferry_error *err);

/* Report unsafe handlers. These do not prevent a guest from starting. */
void drbd_conf_handler_findings(const struct drbd_conf *conf, struct findings *findings);

/* Whether CONF has more than two replicas, and the loss of quorum does not call ferry-fence. */
bool drbd_conf_lacks_quorum_handler(const struct drbd_conf *conf);

/* Whether DRBD 9's quorum is turned on. */
bool drbd_conf_has_quorum(const struct drbd_conf *conf);

/* Whether CONF has more than two replicas, and after-resync-target does not call ferry-fence. */
bool drbd_conf_lacks_resync_handler(const struct drbd_conf *conf);

/* Returns the index in CONF of the volume with that NUMBER, or -1. */
int drbd_conf_find_volume(const struct drbd_conf *conf, int number);
