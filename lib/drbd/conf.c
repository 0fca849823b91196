/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/drbd/conf.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define CONF_MAX (8 * 1024 * 1024) /* a node with hundreds of resources has under one MiB */

static int bad_conf(struct ferry_error *err, const char *resource, const char *what)
{
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "DRBD resource %s: %s in drbdadm's dump-xml", resource, what);
}

/* Value of OPTION in SECTION directly under PARENT; the last one wins, as in drbdadm. BUF and
 * *FOUND are unchanged if there is none. "" is a flag without a value, which means yes. */
static int read_option(const xmlNode *parent, const char *section, const char *option, char *buf,
		       size_t size, bool *found, struct ferry_error *err)
{
	for (const xmlNode *s = xml_child(parent, "section"); s; s = xml_next(s, "section")) {
		char name[64];
		int r = xml_attr(s, "name", name, sizeof name, err);

		if (r < 0)
			return r;
		if (strcmp(name, section) != 0)
			continue;
		for (const xmlNode *o = xml_child(s, "option"); o; o = xml_next(o, "option")) {
			r = xml_attr(o, "name", name, sizeof name, err);
			if (r < 0)
				return r;
			if (strcmp(name, option) != 0)
				continue;
			r = xml_attr(o, "value", buf, size, err);
			if (r < 0)
				return r;
			*found = true;
		}
	}
	return 0;
}

static bool is_yes(const char *value)
{
	return strcmp(value, "yes") == 0 || value[0] == '\0';
}

static bool is_crm_unfence(const xmlNode *n, const char *handler)
{
	char command[1024] = "";
	bool found;

	return read_option(n, "handlers", handler, command, sizeof command, &found, NULL) == 0 &&
	       strstr(command, "crm-unfence-peer");
}

/* The options that matter, at one level (common, resource, connection). */
static int read_level(const xmlNode *n, struct drbd_conf *conf, struct ferry_error *err)
{
	char value[64] = "";
	bool found = false;
	int r = read_option(n, "net", "protocol", value, sizeof value, &found, err);

	if (r == 0 && found) {
		if (strlen(value) != 1 || !strchr("ABCabc", value[0]))
			return bad_conf(err, conf->resource, "an unknown protocol");
		conf->protocol = (char)(value[0] & ~0x20);
	}
	found = false;
	if (r == 0) /* DRBD 8.4 has it in the disk section */
		r = read_option(n, "disk", "fencing", conf->fencing, sizeof conf->fencing, &found,
				err);
	if (r == 0) /* DRBD 9 */
		r = read_option(n, "net", "fencing", conf->fencing, sizeof conf->fencing, &found,
				err);
	found = false;
	if (r == 0)
		r = read_option(n, "net", "allow-two-primaries", value, sizeof value, &found, err);
	if (r == 0 && found)
		conf->allow_two_primaries = is_yes(value);
	found = false;
	if (r == 0)
		r = read_option(n, "options", "auto-promote", value, sizeof value, &found, err);
	if (r == 0 && found) {
		conf->auto_promote = is_yes(value);
		conf->auto_promote_set = true;
	}
	found = false;
	if (r == 0)
		r = read_option(n, "handlers", "fence-peer", conf->fence_peer,
				sizeof conf->fence_peer, &found, err);
	if (is_crm_unfence(n, "after-resync-target") || is_crm_unfence(n, "unfence-peer"))
		conf->crm_unfence = true;
	return r;
}

/*
 * A connection may override the resource's net options. The weakest of all connections is what
 * counts: two primaries on one of them, the least safe protocol, fencing off.
 */
static int read_connections(const xmlNode *res, struct drbd_conf *conf, struct ferry_error *err)
{
	struct drbd_conf sum = *conf;
	unsigned int n = 0;

	for (const xmlNode *conn = xml_child(res, "connection"); conn; conn = xml_next(conn, "conne"
											     "ctio"
											     "n")) {
		struct drbd_conf one = *conf;
		int r = read_level(conn, &one, err);

		if (r < 0)
			return r;
		if (n++ == 0) {
			sum = one;
			continue;
		}
		if (one.protocol < sum.protocol)
			sum.protocol = one.protocol;
		if (strcmp(one.fencing, "resource-and-stonith") != 0)
			memcpy(sum.fencing, one.fencing, sizeof sum.fencing);
		sum.allow_two_primaries |= one.allow_two_primaries;
	}
	*conf = sum;
	return 0;
}

static int read_volumes(const xmlNode *host, int *volumes, int *minors, unsigned int *ret_n,
			const char *resource, struct ferry_error *err)
{
	unsigned int n = 0, i;

	for (const xmlNode *v = xml_child(host, "volume"); v; v = xml_next(v, "volume")) {
		uint64_t number, minor;
		int r = xml_attr_u64(v, "vnr", 65535, &number, err);

		if (r == 0)
			r = xml_attr_u64(xml_child(v, "device"), "minor", 1048575, &minor, err);
		if (r == -ENOENT)
			return bad_conf(err, resource, "a volume without a number or a minor");
		if (r < 0)
			return r;
		if (n >= DRBD_MAX_VOLUMES)
			return bad_conf(err, resource, "more volumes than Ferry keeps");
		for (i = n; i > 0 && volumes[i - 1] > (int)number; i--) {
			volumes[i] = volumes[i - 1];
			minors[i] = minors[i - 1];
		}
		if (i > 0 && volumes[i - 1] == (int)number)
			return bad_conf(err, resource, "one volume twice");
		volumes[i] = (int)number;
		minors[i] = (int)minor;
		n++;
	}
	*ret_n = n;
	return 0;
}

/* What differs between hosts. read_volumes() has accepted HOST, and returned MINORS. */
static int read_this_host(const xmlNode *host, const int *minors, struct drbd_conf *conf,
			  struct ferry_error *err)
{
	memcpy(conf->minors, minors, conf->nvolumes * sizeof minors[0]);
	for (const xmlNode *v = xml_child(host, "volume"); v; v = xml_next(v, "volume")) {
		uint64_t number;
		int r = xml_attr_u64(v, "vnr", 65535, &number, err);

		for (unsigned int i = 0; r == 0 && i < conf->nvolumes; i++)
			if (conf->volumes[i] == (int)number)
				r = xml_text(xml_child(v, "disk"), conf->disks[i],
					     sizeof conf->disks[i], err);
		if (r < 0)
			return r;
	}
	return xml_text(xml_child(host, "address"), conf->address, sizeof conf->address, err);
}

static int read_hosts(const xmlNode *res, const char *host, struct drbd_conf *conf,
		      struct ferry_error *err)
{
	bool found = false;

	for (const xmlNode *h = xml_child(res, "host"); h; h = xml_next(h, "host")) {
		int volumes[DRBD_MAX_VOLUMES], minors[DRBD_MAX_VOLUMES];
		unsigned int n = 0;
		int r;

		if (conf->nhosts >= DRBD_MAX_HOSTS)
			return bad_conf(err, conf->resource, "more hosts than Ferry keeps");
		r = xml_attr(h, "name", conf->hosts[conf->nhosts], sizeof conf->hosts[0], err);
		if (r == 0 && !name_valid(conf->hosts[conf->nhosts]))
			return bad_conf(err, conf->resource, "a host without a usable name");
		if (r == 0)
			r = read_volumes(h, volumes, minors, &n, conf->resource, err);
		if (r < 0)
			return r;
		if (conf->nhosts == 0) {
			conf->nvolumes = n;
			memcpy(conf->volumes, volumes, n * sizeof volumes[0]);
		} else if (n != conf->nvolumes ||
			   memcmp(volumes, conf->volumes, n * sizeof volumes[0]) != 0) {
			return bad_conf(err, conf->resource, "hosts with different volumes");
		}
		if (!found && (!host || strcmp(conf->hosts[conf->nhosts], host) == 0)) {
			found = true;
			r = read_this_host(h, minors, conf, err);
			if (r < 0)
				return r;
		}
		conf->nhosts++;
	}
	if (conf->nhosts == 0)
		return bad_conf(err, conf->resource, "no host");
	if (conf->nvolumes == 0)
		return bad_conf(err, conf->resource, "no volume");
	if (host && !found)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "DRBD resource %s has no section "
				 "\"on %s\": use the name that uname -n prints",
				 conf->resource, host);
	return 0;
}

static int find_resource(const xmlNode *root, const char *resource, const xmlNode **ret,
			 struct ferry_error *err)
{
	for (const xmlNode *n = xml_child(root, "resource"); n; n = xml_next(n, "resource")) {
		char name[NAME_SIZE];
		int r = xml_attr(n, "name", name, sizeof name, err);

		if (r < 0)
			return r;
		if (strcmp(name, resource) == 0) {
			*ret = n;
			return 0;
		}
	}
	return error_set(err, OCF_ERR_INSTALLED, ENOENT,
			 "DRBD resource %s is not in drbdadm's configuration; see /etc/drbd.d",
			 resource);
}

int drbd_conf_parse(const char *xml, size_t len, const char *resource, const char *host,
		    struct drbd_conf *ret_conf, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *root, *res = NULL;
	struct drbd_conf conf;
	int r;

	memset(&conf, 0, sizeof conf);
	conf.protocol = 'C';
	conf.auto_promote = true;
	strcpy(conf.fencing, "dont-care");
	snprintf(conf.resource, sizeof conf.resource, "%s", resource);
	r = xml_read_doc(xml, len, CONF_MAX, "drbdadm's dump-xml", &doc, err);
	if (r < 0)
		return r;
	root = xmlDocGetRootElement(doc);
	if (!xml_is(root, "config"))
		return bad_conf(err, resource,
				"no <config> (ask for all resources: for one, drbdadm leaves out "
				"the common section)");
	r = find_resource(root, resource, &res, err);
	if (r == 0)
		r = read_level(xml_child(root, "common"), &conf, err);
	if (r == 0)
		r = read_level(res, &conf, err);
	if (r == 0)
		r = read_connections(res, &conf, err);
	if (r == 0)
		r = read_hosts(res, host, &conf, err);
	if (r == 0)
		*ret_conf = conf;
	return r;
}

void drbd_conf_from_state(const struct drbd_state *state, struct drbd_conf *ret_conf)
{
	memset(ret_conf, 0, sizeof *ret_conf);
	memcpy(ret_conf->resource, state->resource, sizeof ret_conf->resource);
	ret_conf->nvolumes = state->nvolumes;
	for (unsigned int i = 0; i < state->nvolumes; i++) {
		ret_conf->volumes[i] = state->volumes[i].volume;
		ret_conf->minors[i] = state->volumes[i].minor;
	}
}

void drbd_conf_findings(const struct drbd_conf *conf, bool drbd9, struct findings *findings)
{
	if (conf->nhosts == 0) { /* from drbd_conf_from_state() */
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has no valid configuration; see /etc/drbd.d",
			  conf->resource);
		return;
	}
	if (conf->protocol != 'C')
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s uses protocol %c: the peer may lack the last writes; "
			  "set \"protocol C;\" in net",
			  conf->resource, conf->protocol);
	if (strcmp(conf->fencing, "resource-and-stonith") != 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has fencing %s: a stale replica could be promoted; set "
			  "\"fencing resource-and-stonith;\" in %s",
			  conf->resource, conf->fencing, drbd9 ? "net" : "disk");
	if (conf->fence_peer[0] == '\0')
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has no fence-peer handler: fencing would freeze its "
			  "I/O for ever; set \"fence-peer\" in handlers as doc/examples/r0.res has "
			  "it",
			  conf->resource);
	/* On a node that is cut off Pacemaker records its peers as "expected down", and
	 * crm-fence-peer.sh trusts that. */
	if (!drbd9 && strstr(conf->fence_peer, "crm-fence-peer.sh") &&
	    !strstr(conf->fence_peer, "crm_node"))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has a fence-peer handler that does not ask for quorum: "
			  "a Primary that is cut off would write on; set \"fence-peer\" in "
			  "handlers as doc/examples/r0.res has it",
			  conf->resource);
	if (conf->allow_two_primaries)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has allow-two-primaries yes: Ferry moves guests with "
			  "one Primary; remove it from net",
			  conf->resource);
	if (drbd9 && conf->auto_promote)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has auto-promote %s: opening the device would promote "
			  "it; set \"auto-promote no;\" in options",
			  conf->resource, conf->auto_promote_set ? "yes" : "unset (yes)");
	if (conf->volumes[0] != 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has no volume 0, which is where Ferry keeps its stamp",
			  conf->resource);
}

int drbd_conf_check(const struct drbd_conf *conf, bool drbd9, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	drbd_conf_findings(conf, drbd9, &findings);
	return findings_report(&findings, err);
}

void drbd_conf_handler_findings(const struct drbd_conf *conf, struct findings *findings)
{
	if (strstr(conf->fence_peer, "crm-fence-peer"))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: crm-fence-peer can resume I/O before fencing, which "
			  "loses "
			  "writes on two nodes; use the handlers of ferry-fence(8)",
			  conf->resource);
	else if (conf->crm_unfence)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: crm-unfence-peer can remove a ban that is still "
			  "needed; "
			  "use only the handlers of ferry-fence(8)",
			  conf->resource);
}
