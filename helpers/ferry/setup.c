/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry setup: check every node, show what it lacks, and then prepare it. */
#include "lib/admin/setup/setup.h"

#include <errno.h>
#include <string.h>

#include "helpers/ferry/ferry.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/setup/certificate.h"
#include "lib/admin/setup/drbd_secret.h"
#include "lib/admin/setup/tls.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/fence/cib.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

struct host {
	const char *name;
	struct json_object *credentials; /* the last reply to setup_credentials_op */
};

/* A DRBD resource that does not authenticate its nodes yet. */
struct open_resource {
	const char *name; /* owned by the CIB */
	bool needs_options; /* otherwise all files have them, and only a kernel lacks them */
	bool differs; /* the hosts have different values for an option */
	bool stale; /* a kernel lacks the secret of its files */
	unsigned int configured, answered; /* numbers of hosts */
	bool is_on[CLUSTER_MAX_NODES]; /* by the index of the host */
	struct secret_option {
		char value[256]; /* "" if no host has one */
		bool is_missing[CLUSTER_MAX_NODES];
	} options[DRBD_SECRET_OPTIONS];
};

struct setup {
	struct ferry_deadline deadline;
	FILE *out;
	char local[NAME_SIZE];
	struct host hosts[CLUSTER_MAX_NODES]; /* the nodes that can run guests */
	unsigned int nhosts;
	struct json_object *args; /* for every operation */
	struct json_object *report; /* "nodes" of --json */
	GPtrArray *open_resources; /* of struct open_resource */
};

static void setup_clear(struct setup *setup)
{
	for (size_t i = 0; i < G_N_ELEMENTS(setup->hosts); i++)
		json_object_put(setup->hosts[i].credentials);
	json_object_put(setup->args);
	g_ptr_array_unref(setup->open_resources);
}

static int call(struct setup *setup, const char *node, const struct node_op *op,
		struct json_object **ret_reply, struct ferry_error *err)
{
	bool local = strcmp(node, setup->local) == 0;
	int r;

	json_add_string(setup->args, "node", node);
	r = node_call(local ? NULL : node, op, setup->args, setup->deadline, ret_reply, err);
	if (r < 0 && local)
		error_context(err, "%s", node);
	return r;
}

static void skip(struct setup *setup, const char *node, const char *reason)
{
	struct json_object *entry = json_add_object(setup->report, node);

	json_add_string(entry, "skipped", reason);
	fprintf(setup->out, "%s: skipped, because %s\n", node, reason);
}

static int add_host(struct setup *setup, const char *node, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	json_auto struct json_object *reply = NULL;
	int r = call(setup, node, &setup_credentials_op, &reply, &cause);

	if (r == -ENOPKG)
		skip(setup, node, "Ferry is not installed");
	else if (r < 0)
		return error_copy_as(err, -r, &cause);
	else if (!json_get_bool(reply, "hypervisor"))
		skip(setup, node, "libvirt is not installed");
	else
		setup->hosts[setup->nhosts++] = (struct host){ node, take_ptr(reply) };
	return 0;
}

/* If one node uses the administrator's CA for migration, tell all nodes to keep that CA. */
static void gather_own_migration(struct setup *setup)
{
	for (unsigned int i = 0; i < setup->nhosts; i++)
		if (json_get_bool(setup->hosts[i].credentials, "own_migration"))
			json_add_bool(setup->args, "own_migration", true);
}

static int find_hosts(struct setup *setup, const xmlNode *configuration, struct ferry_error *err)
{
	static const char members[] = "nodes/node[not(@type) or @type='member']";
	g_autofree xmlNode **nodes = xml_xpath_nodes(configuration, members);
	size_t n;

	for (n = 0; nodes[n]; n++) {
		int r;

		if (n == CLUSTER_MAX_NODES)
			return error_set(err, OCF_ERR_CONFIGURED, E2BIG, "too many cluster nodes");
		r = add_host(setup, cib_attr(nodes[n], "uname"), err);
		if (r < 0)
			return r;
	}
	if (setup->nhosts < MIN(n, 2))
		return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
				 "a migration needs two nodes; install Ferry and libvirt on them");
	return 0;
}

static const char *credential(const struct host *host, enum tls_identity identity, const char *key)
{
	return json_get_string(json_object_object_get(host->credentials, tls_name(identity)), key);
}

/* Put the DN of every node's client certificate for libvirt into the arguments. */
static int gather_clients(struct setup *setup, struct ferry_error *err)
{
	struct json_object *clients = json_add_object(setup->args, "clients");

	for (const struct host *host = setup->hosts; host < setup->hosts + setup->nhosts; host++) {
		const char *dn = credential(host, TLS_LIBVIRT, "dn");
		const char *cause = credential(host, TLS_LIBVIRT, "dn_error");

		if (!dn[0])
			return error_set(err, OCF_ERR_CONFIGURED, ENOKEY,
					 "%s: the DN of its client certificate is unknown; %s",
					 host->name, cause[0] ? cause : "upgrade Ferry there");
		json_add_string(clients, host->name, dn);
	}
	return 0;
}

/*
 * Put every node's CA into the arguments, and return 1. If the administrator has made them, return
 * 0; for libvirt, the arguments then name the nodes' certificates instead.
 */
static int gather_authorities(struct setup *setup, enum tls_identity identity,
			      struct ferry_error *err)
{
	static const char hint[] = "install yours on every node, or remove them from all";
	json_auto struct json_object *authorities = json_object_new_object();
	const struct host *foreign = NULL, *ours = NULL;

	for (const struct host *host = setup->hosts; host < setup->hosts + setup->nhosts; host++) {
		const char *pem = credential(host, identity, "authority");

		if (pem[0] && !certificate_is_authority(pem))
			return error_fail(err, EPROTO, "%s has sent an invalid CA certificate",
					  host->name);
		if (credential(host, identity, "foreign")[0])
			foreign = host;
		else
			ours = host;
		json_add_string(authorities, host->name, pem);
	}
	if (foreign && ours)
		return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
				 "%s has your own certificates for %s (%s), but %s has not; %s",
				 foreign->name, tls_name(identity),
				 credential(foreign, identity, "foreign"), ours->name, hint);
	if (foreign && identity == TLS_LIBVIRT)
		return gather_clients(setup, err);
	if (foreign)
		return 0;
	json_add(setup->args, tls_name(identity), take_ptr(authorities));
	return 1;
}

/* Copy the array KEY of a node's REPLY to ENTRY, made safe for a terminal. Returns the copy. */
static struct json_object *copy_lines(struct json_object *entry, struct json_object *reply,
				      const char *key)
{
	struct json_object *array = json_object_object_get(reply, key);
	struct json_object *lines = json_add_array(entry, key);

	for (size_t i = 0; i < json_array_length(array); i++) {
		g_autofree char *line = g_strescape(json_string_at(array, i), "\"");

		json_append(lines, json_object_new_string(line));
	}
	return lines;
}

/* Print the changes and warnings in NODE's REPLY. Returns whether there are changes. */
static bool show_plan(struct setup *setup, const char *node, struct json_object *reply)
{
	struct json_object *entry = json_add_object(setup->report, node);
	struct json_object *changes = copy_lines(entry, reply, "changes");
	struct json_object *warnings = copy_lines(entry, reply, "warnings");
	size_t n = json_object_array_length(changes);

	fprintf(setup->out, "%s:%s\n", node, n ? "" : " no changes");
	for (size_t i = 0; i < n; i++)
		fprintf(setup->out, "  %s\n", json_string_at(changes, i));
	for (size_t i = 0; i < json_object_array_length(warnings); i++)
		log_warning("%s: %s", node, json_string_at(warnings, i));
	return n > 0;
}

/* Returns 1 if a node needs changes, else 0 or -errno. */
static int plan(struct setup *setup, struct ferry_error *err)
{
	bool needed = false;

	gather_own_migration(setup);
	for (enum tls_identity i = 0; i < TLS_IDENTITIES; i++) {
		int r = gather_authorities(setup, i, err);

		if (r < 0)
			return r;
		if (r == 0)
			fprintf(setup->out, "Keeping your own certificates for %s.\n", tls_name(i));
	}
	for (unsigned int i = 0; i < setup->nhosts; i++) {
		json_auto struct json_object *reply = NULL;
		int r = call(setup, setup->hosts[i].name, &setup_host_op, &reply, err);

		if (r < 0)
			return r;
		needed |= show_plan(setup, setup->hosts[i].name, reply);
	}
	return needed;
}

static int apply(struct setup *setup, struct ferry_error *err)
{
	int r = 0;

	json_add_bool(setup->args, "apply", true);
	for (unsigned int i = 0; r >= 0 && i < setup->nhosts; i++) {
		struct host *host = &setup->hosts[i];

		json_object_put(take_ptr(host->credentials));
		r = call(setup, host->name, &setup_credentials_op, &host->credentials, err);
	}
	for (enum tls_identity i = 0; r >= 0 && i < TLS_IDENTITIES; i++)
		r = gather_authorities(setup, i, err);
	for (unsigned int i = 0; r >= 0 && i < setup->nhosts; i++) {
		fprintf(setup->out, "Preparing %s\n", setup->hosts[i].name);
		r = call(setup, setup->hosts[i].name, &setup_host_op, NULL, err);
	}
	if (r < 0)
		log_warning("the setup is incomplete; run ferry setup again to finish it");
	return r;
}

static void survey_options(struct json_object *reply, unsigned int host,
			   struct open_resource *resource)
{
	for (enum drbd_secret_option i = 0; i < DRBD_SECRET_OPTIONS; i++) {
		const char *value = json_get_string(reply, drbd_secret_keys[i]);
		struct secret_option *option = &resource->options[i];

		option->is_missing[host] = !value[0];
		if (!value[0])
			resource->needs_options = true;
		else if (!option->value[0])
			g_strlcpy(option->value, value, sizeof option->value);
		else if (strcmp(option->value, value) != 0)
			resource->differs = true;
	}
}

/*
 * Whether all hosts can be given the same options. An existing value is never replaced, so the
 * hosts must agree on it, and it must be one that can be written to the other files.
 */
static bool can_complete(const struct open_resource *resource)
{
	for (enum drbd_secret_option i = 0; i < DRBD_SECRET_OPTIONS; i++)
		for (unsigned int host = 0; host < CLUSTER_MAX_NODES; host++)
			if (resource->options[i].is_missing[host] &&
			    !drbd_secret_can_write(resource->options[i].value))
				return false;
	return !resource->differs && resource->answered == resource->configured;
}

static int survey_secret(struct setup *setup, struct open_resource *resource,
			 struct ferry_error *err)
{
	json_add_string(setup->args, "resource", resource->name);
	for (unsigned int i = 0; i < setup->nhosts; i++) {
		json_auto struct json_object *reply = NULL;
		int r = call(setup, setup->hosts[i].name, &drbd_secret_op_inspect, &reply, err);

		if (r < 0)
			return r;
		resource->is_on[i] = json_get_number(reply, "hosts") > 0;
		if (!resource->is_on[i])
			continue;
		resource->answered++;
		resource->configured =
			MAX(resource->configured, (unsigned int)json_get_number(reply, "hosts"));
		survey_options(reply, i, resource);
		resource->stale |= json_get_bool(reply, "stale");
	}
	return 0;
}

static const char *describe_change(const struct open_resource *resource)
{
	if (!resource->needs_options)
		return "give the kernel its shared secret";
	if (resource->options[DRBD_SECRET_TEXT].value[0])
		return "add its shared-secret or cram-hmac-alg to the files that lack it";
	return "add a shared secret to its file";
}

/*
 * Add the DRBD resource NAME to those that need a secret, if it lacks one. Only warn if some of its
 * hosts cannot get the secret, because they would be disconnected.
 */
static int plan_secret(struct setup *setup, const char *name, struct ferry_error *err)
{
	struct open_resource resource = { .name = name };
	int r = survey_secret(setup, &resource, err);

	if (r < 0)
		return r;
	if (resource.answered > 0 && !resource.needs_options && !resource.differs &&
	    !resource.stale)
		return 0;
	if (resource.answered == 0 || !can_complete(&resource)) {
		log_warning("DRBD resource %s may admit any host, or refuse its own; set the same "
			    "cram-hmac-alg and "
			    "shared-secret on all of its hosts, and run: drbdadm adjust %s",
			    name, name);
		return 0;
	}
	fprintf(setup->out, "DRBD resource %s:\n  %s (it stays connected)\n", name,
		describe_change(&resource));
	g_ptr_array_add(setup->open_resources, g_memdup2(&resource, sizeof resource));
	return 0;
}

static int plan_secrets(struct setup *setup, const xmlNode *configuration, struct ferry_error *err)
{
	g_autofree xmlNode **disks =
		xml_xpath_nodes(configuration,
				"resources//primitive[@provider='ferry' and @type='drbd']");
	int r = 0;

	for (size_t i = 0; r == 0 && disks[i]; i++)
		if (name_valid(cib_param(disks[i], "drbd_resource")))
			r = plan_secret(setup, cib_param(disks[i], "drbd_resource"), err);
	return r;
}

/* Add to one host's file the options that it lacked, or WITHDRAW them again. */
static int write_options(struct setup *setup, const struct open_resource *resource,
			 unsigned int host, bool withdraw, struct ferry_error *err)
{
	int r;

	for (enum drbd_secret_option i = 0; i < DRBD_SECRET_OPTIONS; i++)
		if (resource->options[i].is_missing[host])
			json_add_string(setup->args, drbd_secret_keys[i],
					resource->options[i].value);
	json_add_bool(setup->args, "withdraw", withdraw);
	r = call(setup, setup->hosts[host].name, &drbd_secret_op_write, NULL, err);
	for (enum drbd_secret_option i = 0; i < DRBD_SECRET_OPTIONS; i++)
		json_object_object_del(setup->args, drbd_secret_keys[i]);
	return r;
}

static int complete_files(struct setup *setup, struct open_resource *resource,
			  struct ferry_error *err)
{
	char *secret = resource->options[DRBD_SECRET_TEXT].value;
	char *algorithm = resource->options[DRBD_SECRET_HMAC].value;
	int r = 0;

	if (!secret[0])
		r = nonce_generate(secret, err);
	if (!algorithm[0])
		strcpy(algorithm, DRBD_SECRET_ALGORITHM);
	for (unsigned int i = 0; r == 0 && i < setup->nhosts; i++)
		if (resource->is_on[i])
			r = write_options(setup, resource, i, false, err);
	/* Undo a partial change: hosts with different secrets could not reconnect. */
	for (unsigned int i = 0; r < 0 && i < setup->nhosts; i++)
		if (resource->is_on[i])
			write_options(setup, resource, i, true, NULL);
	return r;
}

/* Write the secret to the files of all hosts, and only then give it to their kernels. */
static int apply_secret(struct setup *setup, struct open_resource *resource,
			struct ferry_error *err)
{
	int r = 0;

	json_add_string(setup->args, "resource", resource->name);
	if (resource->needs_options)
		r = complete_files(setup, resource, err);
	for (unsigned int i = 0; r == 0 && i < setup->nhosts; i++)
		if (resource->is_on[i])
			r = call(setup, setup->hosts[i].name, &drbd_secret_op_apply, NULL, err);
	if (r < 0)
		log_warning("the nodes of DRBD resource %s may be unable to reconnect; run "
			    "ferry setup again",
			    resource->name);
	return r;
}

static int test_connections(struct setup *setup, struct ferry_error *err)
{
	int r = 0;

	for (unsigned int to = 0; to < setup->nhosts; to++) {
		json_add_string(setup->args, "peer", setup->hosts[to].name);
		for (unsigned int from = 0; r == 0 && from < setup->nhosts; from++)
			if (from != to)
				r = call(setup, setup->hosts[from].name, &setup_connect_op, NULL,
					 err);
	}
	if (r == 0 && setup->nhosts > 1)
		fputs("Every node reaches libvirt on the others by TLS.\n", setup->out);
	return r;
}

static int run_setup(struct setup *setup, const struct params *options,
		     const xmlNode *configuration, struct ferry_error *err)
{
	int r = fence_cib_require_fencing(configuration, err);
	bool needed, hosts_need_changes;

	if (r == 0)
		r = pacemaker_local_node(setup->deadline, setup->local, err);
	if (r == 0)
		r = find_hosts(setup, configuration, err);
	if (r == 0)
		r = plan(setup, err);
	if (r < 0)
		return r;
	hosts_need_changes = r > 0;
	r = plan_secrets(setup, configuration, err);
	if (r < 0)
		return r;
	needed = hosts_need_changes || setup->open_resources->len > 0;
	if (needed && options->dry_run) {
		fputs("Dry run: nothing was changed.\n", setup->out);
		return 0;
	}
	if (needed && !options->yes && isatty(STDIN_FILENO) && ask_to_continue(err) < 0)
		return -ECANCELED;
	if (hosts_need_changes)
		r = apply(setup, err);
	for (unsigned int i = 0; r == 0 && i < setup->open_resources->len; i++)
		r = apply_secret(setup, setup->open_resources->pdata[i], err);
	if (r == 0)
		r = test_connections(setup, err);
	if (r == 0)
		fputs(needed ? "Done.\n" : "Nothing to do.\n", setup->out);
	return r;
}

int cmd_setup(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	ferry_cleanup(setup_clear) struct setup setup = {
		.deadline = cli_deadline(cli),
		.out = cli_json(cli) ? stderr : stdout,
		.args = json_object_new_object(),
		.open_resources = g_ptr_array_new_with_free_func(g_free),
	};
	xml_autodoc xmlDoc *cib = NULL;
	int r;

	setlinebuf(stdout);
	r = resources_read_configuration(setup.deadline, &cib, err);
	if (r < 0)
		return r;
	setup.report = json_add_object(cli_answer(cli), "nodes");
	return run_setup(&setup, options, xmlDocGetRootElement(cib), err);
}
