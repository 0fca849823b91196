/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsing and validation of drbdadm's XML dump. */
/* Pure: no I/O, no clock. */
#include "lib/drbd/conf.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define CONF_MAX (8 * 1024 * 1024) /* a node with hundreds of resources has under one MiB */

static int dump_error(struct ferry_error *err, const char *resource, const char *problem)
{
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "DRBD resource %s: %s in drbdadm's dump-xml", resource, problem);
}

/*
 * Value of OPTION in SECTION directly under PARENT; the last one wins, as in drbdadm. BUF and
 * *FOUND are unchanged if there is none. "" is a flag without a value, which means yes.
 */
static int read_option(const xmlNode *parent, const char *section, const char *option, char *buf,
		       size_t size, bool *found, struct ferry_error *err)
{
	const xmlNode *sect, *opt;

	for (sect = xml_child(parent, "section"); sect; sect = xml_next(sect, "section")) {
		char name[64];
		int r = xml_attr(sect, "name", name, sizeof name, err);

		if (r < 0)
			return r;
		if (strcmp(name, section) != 0)
			continue;
		for (opt = xml_child(sect, "option"); opt; opt = xml_next(opt, "option")) {
			r = xml_attr(opt, "name", name, sizeof name, err);
			if (r < 0)
				return r;
			if (strcmp(name, option) != 0)
				continue;
			r = xml_attr(opt, "value", buf, size, err);
			if (r < 0)
				return r;
			*found = true;
		}
	}
	return 0;
}

static bool is_crm_unfence(const xmlNode *scope, const char *handler)
{
	char command[1024] = "";
	bool found;
	int r = read_option(scope, "handlers", handler, command, sizeof command, &found, NULL);

	return r == 0 && strstr(command, "crm-unfence-peer");
}

static int read_flag(const xmlNode *scope, const char *section, const char *option, bool *flag,
		     bool *is_set, struct ferry_error *err)
{
	char value[64] = "";
	bool found = false;
	int r = read_option(scope, section, option, value, sizeof value, &found, err);

	if (r < 0 || !found)
		return r;
	*flag = strcmp(value, "yes") == 0 || value[0] == '\0';
	*is_set = true;
	return 0;
}

/* Apply the options of SCOPE (common, resource or connection) on top of CONF. */
static int read_scope(const xmlNode *scope, struct drbd_conf *conf, struct ferry_error *err)
{
	const struct {
		const char *section, *option;
		char *buf;
		size_t size;
	} strings[] = {
		/* fencing is a disk option in DRBD 8.4, and a net option in DRBD 9. */
		{ "disk", "fencing", conf->fencing, sizeof conf->fencing },
		{ "net", "fencing", conf->fencing, sizeof conf->fencing },
		{ "options", "quorum", conf->quorum, sizeof conf->quorum },
		{ "net", "cram-hmac-alg", conf->cram_hmac_alg, sizeof conf->cram_hmac_alg },
		{ "net", "shared-secret", conf->shared_secret, sizeof conf->shared_secret },
		{ "handlers", "before-resync-source", conf->before_resync,
		  sizeof conf->before_resync },
		{ "handlers", "after-resync-target", conf->after_resync,
		  sizeof conf->after_resync },
		{ "handlers", "quorum-lost", conf->quorum_lost, sizeof conf->quorum_lost },
		{ "handlers", "fence-peer", conf->fence_peer, sizeof conf->fence_peer },
	};
	char protocol[64] = "";
	bool found = false;
	int r = read_option(scope, "net", "protocol", protocol, sizeof protocol, &found, err);

	if (r < 0)
		return r;
	if (found) {
		if (strlen(protocol) != 1 || !strchr("ABCabc", protocol[0]))
			return dump_error(err, conf->resource, "unknown protocol");
		conf->protocol = g_ascii_toupper(protocol[0]);
	}

	for (size_t i = 0; i < G_N_ELEMENTS(strings); i++) {
		r = read_option(scope, strings[i].section, strings[i].option, strings[i].buf,
				strings[i].size, &found, err);
		if (r < 0)
			return r;
	}

	for (int primaries = 0; primaries <= 2; primaries++) {
		char key[32], policy[64] = "disconnect";

		snprintf(key, sizeof key, "after-sb-%dpri", primaries);
		found = false;
		r = read_option(scope, "net", key, policy, sizeof policy, &found, err);
		if (r < 0)
			return r;
		if (found) /* which overrides the common section */
			conf->resolves_split_brain &= ~(1U << primaries);
		if (found && strcmp(policy, "disconnect") != 0)
			conf->resolves_split_brain |= 1U << primaries;
	}

	r = read_flag(scope, "net", "allow-two-primaries", &conf->allow_two_primaries, &found, err);
	if (r < 0)
		return r;
	r = read_flag(scope, "options", "auto-promote", &conf->auto_promote,
		      &conf->auto_promote_set, err);
	if (r < 0)
		return r;

	if (is_crm_unfence(scope, "after-resync-target") || is_crm_unfence(scope, "unfence-peer"))
		conf->crm_unfence = true;
	return 0;
}

/* A connection may override the resource's net options: keep the least safe value of each. */
static int read_connections(const xmlNode *res, struct drbd_conf *conf, struct ferry_error *err)
{
	struct drbd_conf weakest = *conf;
	const xmlNode *conn;
	unsigned int n = 0;

	for (conn = xml_child(res, "connection"); conn; conn = xml_next(conn, "connection")) {
		struct drbd_conf current = *conf;
		int r = read_scope(conn, &current, err);

		if (r < 0)
			return r;
		if (n++ == 0) {
			weakest = current;
			continue;
		}
		if (current.protocol < weakest.protocol)
			weakest.protocol = current.protocol;
		if (strcmp(current.fencing, "resource-and-stonith") != 0)
			memcpy(weakest.fencing, current.fencing, sizeof weakest.fencing);
		if (!current.cram_hmac_alg[0] || !current.shared_secret[0])
			weakest.cram_hmac_alg[0] = '\0';
		weakest.resolves_split_brain |= current.resolves_split_brain;
		weakest.allow_two_primaries |= current.allow_two_primaries;
	}
	*conf = weakest;
	return 0;
}

/* Read the volume numbers and minors of HOST, sorted by volume number. */
static int read_volumes(const xmlNode *host, int *volumes, int *minors, unsigned int *ret_count,
			const char *resource, struct ferry_error *err)
{
	unsigned int n = 0, i;

	xml_for_each_child (vol, host, "volume") {
		uint64_t number, minor;
		int r = xml_attr_u64(vol, "vnr", 65535, &number, err);

		if (r == 0)
			r = xml_attr_u64(xml_child(vol, "device"), "minor", 1048575, &minor, err);
		if (r == -ENOENT)
			return dump_error(err, resource, "volume without number or minor");
		if (r < 0)
			return r;
		if (n >= DRBD_MAX_VOLUMES)
			return dump_error(err, resource, "too many volumes");
		for (i = n; i > 0 && volumes[i - 1] > (int)number; i--) {
			volumes[i] = volumes[i - 1];
			minors[i] = minors[i - 1];
		}
		if (i > 0 && volumes[i - 1] == (int)number)
			return dump_error(err, resource, "duplicate volume");
		volumes[i] = (int)number;
		minors[i] = (int)minor;
		n++;
	}
	*ret_count = n;
	return 0;
}

/* Copy the first group of PATTERN in the <up> of NODE's document. Without a match, BUF is kept. */
static void search_commands(const xmlNode *node, const char *pattern, char *buf, size_t size)
{
	xmlChar *commands = xmlNodeGetContent(xml_child(xmlDocGetRootElement(node->doc), "up"));
	g_auto(GStrv) parts = g_regex_split_simple(pattern, commands ? (char *)commands : "", 0, 0);

	if (parts && parts[0] && parts[1])
		g_strlcpy(buf, parts[1], size);
	xmlFree(commands);
}

static int read_devices(const xmlNode *vol, unsigned int i, struct drbd_conf *conf,
			struct ferry_error *err)
{
	const xmlNode *meta = xml_xpath_node(vol, "(meta-disk|flexible-meta-disk)[.!='internal']");
	char index[16] = "", path[sizeof conf->meta_disks[i] - sizeof index - 2] = "";
	int r = meta ? xml_text(meta, path, sizeof path, err) : 0;

	if (r < 0)
		return r;
	if (meta && xml_attr(meta, "index", index, sizeof index, NULL) == 0 &&
	    g_ascii_isdigit(index[0]))
		snprintf(conf->meta_disks[i], sizeof conf->meta_disks[i], "%s[%s]", path, index);
	else
		strcpy(conf->meta_disks[i], path);
	return xml_text(xml_child(vol, "disk"), conf->disks[i], sizeof conf->disks[i], err);
}

/* Read the per-host settings. read_volumes() has validated HOST and returned MINORS. */
static int read_local_host(const xmlNode *host, const int *minors, struct drbd_conf *conf,
			   struct ferry_error *err)
{
	char weakest[sizeof conf->fencing] = "resource-and-stonith";

	memcpy(conf->minors, minors, conf->nvolumes * sizeof minors[0]);
	xml_for_each_child (vol, host, "volume") {
		char fencing[sizeof conf->fencing], pattern[64];
		uint64_t number, minor = 0;
		bool found;
		int r = xml_attr_u64(vol, "vnr", 65535, &number, err);

		for (unsigned int i = 0; r == 0 && i < conf->nvolumes; i++)
			if (conf->volumes[i] == (int)number)
				r = read_devices(vol, i, conf, err);
		if (r < 0)
			return r;

		/* In DRBD 8.4, a volume may override the resource's policy. */
		strcpy(fencing, conf->fencing);
		r = read_option(vol, "disk", "fencing", fencing, sizeof fencing, &found, err);
		if (r < 0)
			return r;
		xml_attr_u64(xml_child(vol, "device"), "minor", 1048575, &minor, NULL);
		snprintf(pattern, sizeof pattern, " attach %d .* --fencing=(\\S+)", (int)minor);
		search_commands(host, pattern, fencing, sizeof fencing);
		if (strcmp(fencing, "resource-and-stonith") != 0)
			strcpy(weakest, fencing);
	}
	strcpy(conf->fencing, weakest);
	return xml_text(xml_child(host, "address"), conf->address, sizeof conf->address, err);
}

static int add_hosts(char **names, bool diskless, struct drbd_conf *conf, struct ferry_error *err)
{
	if (!*names)
		return dump_error(err, conf->resource, "host without a name");
	for (; *names; names++) {
		if (conf->nhosts + conf->ntiebreakers >= DRBD_MAX_HOSTS)
			return dump_error(err, conf->resource, "too many hosts");
		if (!name_valid(*names) && !g_hostname_is_ip_address(*names))
			return dump_error(err, conf->resource, "invalid host name");
		if (diskless)
			g_strlcpy(conf->tiebreakers[conf->ntiebreakers++], *names, NAME_SIZE);
		else
			g_strlcpy(conf->hosts[conf->nhosts++], *names, NAME_SIZE);
	}
	return 0;
}

/*
 * Whether HOST is one of NAMES. Like later versions of drbdadm, this ignores the case, and a domain
 * that only one of the two names has.
 */
static bool names_host(char **names, const char *host)
{
	for (; *names; names++) {
		const size_t len = MIN(strlen(*names), strlen(host));

		if (g_ascii_strncasecmp(*names, host, len) == 0 && strchr(".", (*names)[len]) &&
		    strchr(".", host[len]))
			return true;
	}
	return false;
}

static int read_hosts(const xmlNode *res, const char *host, struct drbd_conf *conf,
		      struct ferry_error *err)
{
	char own[sizeof conf->address] = "";
	bool found = false;

	/* The first address is the local one: ipv4:192.0.2.1:7788, or ipv6:\[::1\]:7788. */
	search_commands(res,
			" (?:connect|new-path \\S+) \\S+ \\w+:[\\\\[]*([[:xdigit:].:]+)\\S*:\\d+ ",
			own, sizeof own);
	xml_for_each_child (node, res, "host") {
		int volumes[DRBD_MAX_VOLUMES], minors[DRBD_MAX_VOLUMES];
		const bool diskless = !xml_xpath_node(node, "volume/disk[. != '' and . != 'none']");
		const bool floating = xml_prop_is(node, "floating", "1");
		const unsigned int seen = conf->nhosts + conf->ntiebreakers;
		unsigned int n = 0;
		char list[DRBD_MAX_HOSTS * NAME_SIZE] = ""; /* "on" takes several names */
		g_auto(GStrv) names = NULL;
		int r;

		if (floating)
			r = xml_text(xml_child(node, "address"), list, sizeof list, err);
		else
			r = xml_attr(node, "name", list, sizeof list, err);
		if (r < 0)
			return r;
		list[strcspn(list, "%")] = '\0'; /* the scope of a link-local address */
		names = g_strsplit(list, " ", -1);
		r = add_hosts(names, diskless, conf, err);
		if (r < 0)
			return r;
		r = read_volumes(node, volumes, minors, &n, conf->resource, err);
		if (r < 0)
			return r;
		if (seen == 0) {
			conf->nvolumes = n;
			memcpy(conf->volumes, volumes, n * sizeof volumes[0]);
		} else if (n != conf->nvolumes ||
			   memcmp(volumes, conf->volumes, n * sizeof volumes[0]) != 0) {
			return dump_error(err, conf->resource, "hosts with different volumes");
		}
		if (!found && (!host || names_host(names, floating ? own : host))) {
			conf->is_floating = floating;
			conf->is_tiebreaker = diskless;
			found = true;
			r = read_local_host(node, minors, conf, err);
			if (r < 0)
				return r;
		}
	}
	if (conf->nhosts == 0)
		return dump_error(err, conf->resource, "no host");
	if (conf->nvolumes == 0)
		return dump_error(err, conf->resource, "no volume");
	if (host && !found)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "DRBD resource %s has no section \"on %s\": use the name that "
				 "uname -n prints, or a floating address that this host has",
				 conf->resource, host);
	return 0;
}

static int find_resource(const xmlNode *root, const char *resource, const xmlNode **ret,
			 struct ferry_error *err)
{
	const xmlNode *res;

	for (res = xml_child(root, "resource"); res; res = xml_next(res, "resource")) {
		char name[NAME_SIZE];
		int r = xml_attr(res, "name", name, sizeof name, err);

		if (r < 0)
			return r;
		if (strcmp(name, resource) == 0) {
			*ret = res;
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
	struct drbd_conf conf = { .protocol = 'C', .fencing = "dont-care", .auto_promote = true };
	int r;

	snprintf(conf.resource, sizeof conf.resource, "%s", resource);
	r = xml_read_doc(xml, len, CONF_MAX, "drbdadm's dump-xml", &doc, err);
	if (r < 0)
		return r;
	root = xmlDocGetRootElement(doc);
	if (!xml_is(root, "config"))
		return dump_error(err, resource,
				  "no <config> (a single-resource dump lacks the common section)");
	r = find_resource(root, resource, &res, err);
	if (r < 0)
		return r;
	r = read_scope(xml_child(root, "common"), &conf, err);
	if (r < 0)
		return r;
	r = read_scope(res, &conf, err);
	if (r < 0)
		return r;
	r = read_connections(res, &conf, err);
	if (r < 0)
		return r;
	r = read_hosts(res, host, &conf, err);
	if (r < 0)
		return r;
	*ret_conf = conf;
	return 0;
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
			  "DRBD resource %s has no fence-peer handler: I/O would stay suspended; "
			  "set \"fence-peer\" in handlers as in doc/examples/r0.res",
			  conf->resource);
	/*
	 * On an isolated node, Pacemaker records the peers as "expected down", and
	 * crm-fence-peer.sh trusts that.
	 */
	if (!drbd9 && strstr(conf->fence_peer, "crm-fence-peer.sh") &&
	    !strstr(conf->fence_peer, "crm_node"))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: fence-peer handler ignores quorum, so an isolated "
			  "Primary would keep writing; set it as in doc/examples/r0.res",
			  conf->resource);
	if (conf->allow_two_primaries)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has allow-two-primaries yes: Ferry migrates with one "
			  "Primary; remove it from net",
			  conf->resource);
	if (drbd9 && conf->auto_promote)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has auto-promote %s: opening the device would promote "
			  "it; set \"auto-promote no;\" in options",
			  conf->resource, conf->auto_promote_set ? "yes" : "unset (yes)");
	if (conf->volumes[0] != 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s has no volume 0, which is needed for the owner record",
			  conf->resource);
}

int drbd_conf_check(const struct drbd_conf *conf, bool drbd9, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	drbd_conf_findings(conf, drbd9, &findings);
	return findings_report(&findings, err);
}

bool drbd_conf_has_quorum(const struct drbd_conf *conf)
{
	return conf->quorum[0] && strcmp(conf->quorum, "off") != 0;
}

bool drbd_conf_lacks_quorum_handler(const struct drbd_conf *conf)
{
	return conf->nhosts > 2 &&
	       (!drbd_conf_has_quorum(conf) || !strstr(conf->quorum_lost, "ferry-fence"));
}

bool drbd_conf_lacks_resync_handler(const struct drbd_conf *conf)
{
	return conf->nhosts > 2 && !strstr(conf->after_resync, "ferry-fence");
}

void drbd_conf_handler_findings(const struct drbd_conf *conf, struct findings *findings)
{
	if (strstr(conf->fence_peer, "crm-fence-peer"))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: crm-fence-peer can resume I/O before fencing, which "
			  "loses writes on two nodes; use the handlers of ferry-fence(8)",
			  conf->resource);
	else if (conf->crm_unfence)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: crm-unfence-peer can remove a ban that is still "
			  "needed; use only the handlers of ferry-fence(8)",
			  conf->resource);
	if (conf->resolves_split_brain)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s may discard one side of a split brain by itself; set "
			  "every after-sb option to disconnect",
			  conf->resource);
	if (drbd_conf_lacks_resync_handler(conf))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: a third replica can miss writes after a resync; add "
			  "\"ferry-fence after-resync-target\" to the handler of that name",
			  conf->resource);
	if (drbd_conf_lacks_quorum_handler(conf))
		error_set(findings_next(findings), OCF_ERR_INSTALLED, EINVAL,
			  "DRBD resource %s: three replicas need \"quorum majority\", and the "
			  "quorum-lost handler of ferry-fence(8); add them",
			  conf->resource);
}

int drbd_conf_find_volume(const struct drbd_conf *conf, int number)
{
	for (unsigned int i = 0; i < conf->nvolumes; i++)
		if (conf->volumes[i] == number)
			return (int)i;
	return -1;
}
