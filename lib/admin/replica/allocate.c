/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chooses the name, minors and port of a new DRBD resource, and checks the space for it. */
/* Pure: no I/O, no clock. */
#include "lib/admin/replica/allocate.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/address.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"

void replica_survey_clear(struct replica_survey *survey)
{
	for (size_t i = 0; i < G_N_ELEMENTS(survey->replies); i++)
		json_object_put(survey->replies[i]);
}

uint64_t round_to_extents(uint64_t bytes, uint64_t extent)
{
	return (bytes + extent - 1) / extent * extent;
}

int require_space(const char *place, uint64_t available, const char *domain, uint64_t needed,
		  const char *hint, struct ferry_error *err)
{
	if (needed <= available)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
			 "%s has %" PRIu64 " MiB free, and %s needs %" PRIu64 "; %s", place,
			 available / MIB, domain, needed / MIB, hint);
}

static uint64_t get_number(const struct replica_survey *survey, unsigned int host, const char *key)
{
	return (uint64_t)json_get_number(survey->replies[host], key);
}

static struct json_object *get_used(const struct replica_survey *survey, unsigned int host)
{
	return json_object_object_get(survey->replies[host], "used");
}

/* Without --network, this node's address is known only from the OTHER end of its ssh call. */
static int read_host(struct json_object *own, struct json_object *other, struct replica_host *host,
		     struct ferry_error *err)
{
	const bool has_address = json_get_string(own, "address")[0];

	if (json_read_string(own, "host", name_valid, host->name, sizeof host->name, err) < 0)
		return -EINVAL;
	if (json_read_string(has_address ? own : other, has_address ? "address" : "caller",
			     address_is_ip, host->address, sizeof host->address, NULL) < 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "cannot find an address of %s for replication; use --network",
				 host->name);
	return 0;
}

static int check_space(const struct replica *replica, const struct replica_survey *survey,
		       unsigned int host, const char *domain, struct ferry_error *err)
{
	g_autofree char *place = g_strdup_printf("%s: %s %s", survey->nodes[host],
						 replica->pool[0] ? "thin pool" : "volume group",
						 replica->pool[0] ? replica->pool : replica->vg);
	const uint64_t extent = MAX(get_number(survey, host, "extent"), 1);
	uint64_t needed = 0;

	for (unsigned int i = 0; i < replica->nvolumes; i++) {
		uint64_t bytes = replica_backing_bytes(replica, i);

		if (i < replica->nkept)
			needed += round_to_extents(replica_metadata_bytes(replica, i), extent);
		/* The guest's own volume exists, and grows at most by the owner record. */
		if (i < replica->nkept && host == 0)
			bytes = replica_device_bytes(replica, i) - replica->bytes[i];
		needed += round_to_extents(bytes, extent);
	}
	return require_space(place, get_number(survey, host, "free"), domain, needed,
			     replica->nkept ? "extend it" : "extend it, or use another --vg", err);
}

static int check_host(const struct replica *replica, const struct replica_survey *survey,
		      unsigned int host, const char *domain, struct ferry_error *err)
{
	const uint64_t major = get_number(survey, host, "drbd_major");
	const char *node = survey->nodes[host];

	if (!json_object_is_type(get_used(survey, host), json_type_object))
		return error_fail(err, EPROTO, "%s has not listed the minors and ports in use",
				  node);
	if (replica->nhosts > 2 && major < 9)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s has DRBD 8.4, which connects only two nodes; name one --peer "
				 "and no --tiebreaker, or see doc/howto/drbd9.md",
				 node);
	if (major != get_number(survey, 0, "drbd_major"))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "%s has another major version of DRBD; load the same on all nodes",
				 node);
	if (!replica_host_has_disk(replica, host))
		return 0;
	if (get_number(survey, host, "block_size") != get_number(survey, 0, "block_size"))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "volume group %s has another sector size on %s; DRBD needs the "
				 "same",
				 replica->vg, node);
	return check_space(replica, survey, host, domain, err);
}

static bool is_used(struct json_object *used, const char *kind, const char *value)
{
	g_autofree char *key = g_strconcat(kind, ":", value, NULL);

	return json_object_object_get(used, key);
}

bool replica_number_is_used(struct json_object *used, const char *kind, unsigned int number)
{
	g_autofree char *value = g_strdup_printf("%u", number);

	return is_used(used, kind, value);
}

static bool name_is_used(const struct replica *replica, struct json_object *used,
			 struct json_object *used_here)
{
	for (unsigned int i = 0; i < replica->nvolumes; i++) {
		g_autofree char *lv = replica_lv(replica, i);
		g_autofree char *meta_lv = replica_metadata_lv(replica, i);

		if (is_used(used, "lv", lv) || is_used(used, "lv", meta_lv) ||
		    is_used(used_here, "link", strchr(lv, '/') + 1))
			return true;
	}
	/* "all" is drbdadm's word for all resources. */
	return is_used(used, "resource", replica->resource) ||
	       g_str_equal(replica->resource, "all");
}

static unsigned int first_free(struct json_object *used, const char *kind, unsigned int number)
{
	while (replica_number_is_used(used, kind, number))
		number++;
	return number;
}

int replica_allocate(struct replica *replica, const struct replica_survey *survey, const char *stem,
		     const char *domain, struct ferry_error *err)
{
	json_auto struct json_object *used = json_object_new_object(); /* on any host */

	replica->has_resync_option = true;
	for (unsigned int i = 0; i < replica->nhosts; i++) {
		struct json_object *other = survey->replies[i == 0 ? 1 : 0];
		int r = read_host(survey->replies[i], other, &replica->hosts[i], err);

		if (r < 0)
			return r;
		r = check_host(replica, survey, i, domain, err);
		if (r < 0)
			return r;
		json_add_all(used, get_used(survey, i));
		replica->has_resync_option &=
			json_get_bool(survey->replies[i], "has_resync_option");
	}
	snprintf(replica->resource, NAME_SIZE, "%s", stem);
	for (unsigned int n = 2; name_is_used(replica, used, get_used(survey, 0)); n++)
		snprintf(replica->resource, NAME_SIZE, "%s_%u", stem, n);
	for (unsigned int i = 0; i < replica->nvolumes; i++)
		replica->minors[i] = first_free(used, "minor", i ? replica->minors[i - 1] + 1 : 0);
	replica->port = first_free(used, "port", REPLICA_PORT_FIRST);
	return 0;
}
