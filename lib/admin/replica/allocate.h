/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding room for a new DRBD resource on its hosts. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/replica/replica.h"

#define REPLICA_PORT_FIRST 7789
#define REPLICA_PORT_LAST 8788
/* The end of the range in agents/host/ferry.xml. A wider one would expose other services. */
#define REPLICA_PORT_LAST_OPEN 7899

/* What the hosts of a struct replica have, in the same order. The first one is this node. */
struct replica_survey {
	const char *nodes[DRBD_PEER_SLOTS + 1]; /* their names in the cluster; borrowed */
	struct json_object *replies[DRBD_PEER_SLOTS + 1]; /* of replica_op_inspect; owned */
};

void replica_survey_clear(struct replica_survey *survey);

/*
 * Check that the hosts can have REPLICA, whose volume group, sizes and number of hosts are set.
 * Then fill in the hosts, and the first name, minors and port that are free on all of them. The
 * name begins with STEM. DOMAIN is for messages.
 */
int replica_allocate(struct replica *replica, const struct replica_survey *survey, const char *stem,
		     const char *domain, struct ferry_error *err);

/* Whether USED, from replica_op_inspect, has this number of the KIND "minor" or "port". */
bool replica_number_is_used(struct json_object *used, const char *kind, unsigned int number);

/* The bytes that LVM allocates for a volume of BYTES. EXTENT is not 0. */
uint64_t round_to_extents(uint64_t bytes, uint64_t extent);

/* -ENOSPC, with HINT, if DOMAIN needs more bytes than are available in PLACE. */
int require_space(const char *place, uint64_t available, const char *domain, uint64_t needed,
		  const char *hint, struct ferry_error *err);
