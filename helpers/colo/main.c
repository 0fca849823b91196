/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-colo and ocf:ferry:colo: parameters, verbs and actions. */
#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

#include "helpers/common/background.h"
#include "helpers/common/cli.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/preflight/shared_disks.h"
#include "lib/colo/actions.h"
#include "lib/colo/host.h"
#include "lib/colo/images.h"
#include "lib/owner/disk.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/guest/sharing.h"

enum {
	V_START = 1 << 0,
	V_STOP = 1 << 1,
	V_PROMOTE = 1 << 2,
	V_DEMOTE = 1 << 3,
	V_MONITOR = 1 << 4,
	V_NOTIFY = 1 << 5,
	V_RELOAD = 1 << 6,
	V_VALIDATE = 1 << 7,
	V_STATUS = 1 << 8,
	V_CLAIM = 1 << 9,
	V_DISCARD = 1 << 10,
};
#define AGENT_VERBS (~(V_STATUS | V_CLAIM | V_DISCARD))

struct params {
	struct colo_action action;
	const char *nodes, *instance, *promoting, *stopping, *unpromoted, *disk;
	unsigned int level;
	bool force, yes, assume_local;
};

static const struct param params[] = {
	{
		.name = "domain",
		PARAM_STRING(action.opts.domain, param_domain),
		.flags = PARAM_REQUIRED | PARAM_UNIQUE,
		.verbs = ALL_VERBS,
		.shortdesc = "Domain name",
	},
	{
		.name = "nodes",
		PARAM_STRING(nodes, param_name_list),
		.flags = PARAM_REQUIRED,
		.required_by = AGENT_VERBS & ~(V_STOP | V_DEMOTE),
		.metavar = "'NODE NODE'",
		.shortdesc = "The two nodes that run the guest",
		.longdesc = "The names of the two cluster nodes that run the guest, separated by a "
			    "space. Ban the clone from all others.",
	},
	{
		.name = "config",
		PARAM_STRING(action.opts.config, param_path),
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Domain XML file, if not " CONFIG_DIR "/DOMAIN.xml",
		.longdesc = "Absolute path of an ordinary domain XML, with local disks. If this is "
			    "unset, it is " CONFIG_DIR "/DOMAIN.xml. It is read when the guest "
			    "boots. A secondary is created from the running primary's XML, and a "
			    "node that lacks the file saves that.",
	},
	{ PARAM_QEMU(action.opts.hypervisor) },
	{
		.name = "address_attribute",
		PARAM_STRING(action.opts.address_attribute, param_name),
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Node attribute with the replication address",
		.longdesc = "Name of a node attribute that holds each node's address on the "
			    "replication network: a host name, or an IPv4 or IPv6 address. If this "
			    "is unset, a node uses the address from which it reaches the other "
			    "node's name. QEMU listens on that address only. A change applies to "
			    "the next synchronization.",
	},
	{
		.name = "port",
		PARAM_INT(action.opts.port, 1024, 65536 - COLO_PORTS),
		.default_value = G_STRINGIFY(COLO_DEFAULT_PORT),
		.flags = PARAM_RELOADABLE,
		.shortdesc = "First TCP port for replication",
		.longdesc = "The first of this guest's TCP ports. It uses two, and two more for "
			    "each interface. No other guest on these nodes may use them. A change "
			    "applies to the next synchronization.",
	},
	{
		.name = "tls",
		PARAM_BOOL(action.opts.tls),
		.default_value = "true",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Encrypt and authenticate replication",
		.longdesc = "Use TLS for memory, disks and packets, with the certificates that "
			    "ferry setup installs for QEMU. Without it, whoever can reach the "
			    "ports can read the guest's data and write to its disks. A change "
			    "applies to the next synchronization.",
	},
	{
		.name = "allow_unprotected_output",
		PARAM_BOOL(action.opts.allow_unprotected_output),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Let the guest send IPv6 and VLAN frames",
		.longdesc =
			"QEMU holds back only untagged IPv4 packets until the secondary agrees, so "
			"by default the guest's IPv6 and VLAN frames are dropped. With this they "
			"leave at once: such a connection can break in a failover, and a write "
			"that was acknowledged over it can be lost.",
	},
	{
		.name = "checkpoint_interval",
		PARAM_INT(action.opts.checkpoint_interval_ms, 50, 600000),
		.default_value = "2000",
		.flags = PARAM_RELOADABLE,
		.metavar = "MS",
		.shortdesc = "Longest time between checkpoints in milliseconds",
		.longdesc = "The longest time between two checkpoints, in milliseconds. Each one "
			    "pauses the guest while its changed memory is sent. QEMU takes one "
			    "sooner if the two guests' output differs. A change applies to the "
			    "next synchronization.",
	},
	{
		.name = "compare_timeout",
		PARAM_INT(action.opts.compare_timeout_ms, 10, 60000),
		.default_value = "500",
		.flags = PARAM_RELOADABLE,
		.metavar = "MS",
		.shortdesc = "How long a packet waits for the secondary's, in milliseconds",
		.longdesc = "How long a packet of the primary is held for the secondary's, in "
			    "milliseconds, before a checkpoint releases it. A change applies to "
			    "the next synchronization.",
	},
	{
		.name = "stall_timeout",
		PARAM_INT(action.opts.stall_timeout_s, 2, 60),
		.default_value = "10",
		.flags = PARAM_RELOADABLE,
		.metavar = "SECONDS",
		.shortdesc = "Seconds without progress after which replication ends",
		.longdesc = "If a checkpoint is overdue by this many seconds, or a synchronization "
			    "makes no progress for as long, the primary goes on alone and tries "
			    "again. The guest may be blocked meanwhile. It must exceed the time "
			    "that the largest checkpoint takes.",
	},
	{
		.name = "sync_bandwidth",
		PARAM_INT(action.opts.bandwidth_mib, 0, 1000000),
		.default_value = "0",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Bandwidth limit of a synchronization in MiB/s",
		.longdesc = "Maximum bandwidth in MiB/s for copying the disks and the memory to a "
			    "new secondary. 0 means unlimited. Checkpoints are never limited.",
	},
	{
		.name = "shutdown_timeout",
		PARAM_INT(action.shutdown_timeout_s, 1, 86400),
		.default_value = "150",
		.flags = PARAM_RELOADABLE,
		.metavar = "SECONDS",
		.shortdesc = "Seconds that the guest gets to shut down",
		.longdesc = "A guest that has not powered off this many seconds after a shutdown "
			    "request is destroyed, or sooner if the action's timeout requires it.",
	},
	{ PARAM_CLONE_INSTANCE(instance) },
	{
		.name = "promoting",
		PARAM_STRING(promoting, param_text),
		.flags = PARAM_OPTION,
		.verbs = V_DEMOTE | V_STOP,
		.env = "OCF_RESKEY_CRM_meta_notify_promote_uname",
		.metavar = "NODES",
		.shortdesc = "Nodes that are about to be promoted, separated by spaces",
	},
	{
		.name = "stopping",
		PARAM_STRING(stopping, param_text),
		.flags = PARAM_OPTION,
		.verbs = V_DEMOTE | V_STOP | V_PROMOTE,
		.env = "OCF_RESKEY_CRM_meta_notify_stop_uname",
		.metavar = "NODES",
		.shortdesc = "Nodes where the resource is about to be stopped",
	},
	{
		.name = "unpromoted",
		PARAM_STRING(unpromoted, param_text),
		.flags = PARAM_OPTION,
		.verbs = V_PROMOTE,
		.env = "OCF_RESKEY_CRM_meta_notify_unpromoted_uname",
		.metavar = "NODES",
		.shortdesc = "Nodes where Pacemaker considers the resource unpromoted",
	},
	{ PARAM_NODE },
	{ PARAM_PROBE(action.probe), .verbs = V_MONITOR },
	{ PARAM_LEVEL(level), .verbs = V_VALIDATE },
	{
		.name = "force",
		PARAM_FLAG(force),
		.flags = PARAM_OPTION,
		.verbs = V_CLAIM,
		.shortdesc = "Claim disks that may be outdated or incomplete",
	},
	{
		.name = "disk",
		PARAM_STRING(disk, param_path),
		.flags = PARAM_OPTION,
		.verbs = V_DISCARD,
		.metavar = "PATH",
		.shortdesc = "Give up only this disk, unless another node shares it",
	},
	{
		.name = "assume_local",
		PARAM_FLAG(assume_local),
		.flags = PARAM_OPTION,
		.verbs = V_DISCARD,
		.shortdesc = "Declare that no other node shares that disk",
	},
	{ PARAM_YES("Confirm that the local disks may be overwritten"), .verbs = V_DISCARD },
	{ 0 },
};

static int daemonize(struct ferry_error *err)
{
	prctl(PR_SET_NAME, "colo-supervisor");
	return background_redirect(err);
}

static bool lists(const char *nodes, const char *node)
{
	g_auto(GStrv) names = g_strsplit(nodes ? nodes : "", " ", 0);

	for (char **name = names; node && *name; name++)
		if (g_ascii_strcasecmp(*name, node) == 0)
			return true;
	return false;
}

/* The peer stays NULL on a node that is not one of the two. */
static int find_peer(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	struct colo_opts *opts = &p->action.opts;
	char first[NAME_SIZE], second[NAME_SIZE], more;

	if (sscanf(p->nodes, "%127s %127s %c", first, second, &more) != 2 ||
	    g_ascii_strcasecmp(first, second) == 0)
		return cli_refuse(cli, "nodes", err, "expected the names of two different nodes");
	if (lists(p->nodes, opts->node))
		opts->peer = g_intern_string(lists(first, opts->node) ? second : first);
	return 0;
}

/* The strings that are derived here last until the process exits, like the others. */
static int read_params(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	struct colo_action *action = &p->action;
	struct colo_opts *opts = &action->opts;
	g_autofree char *config = NULL, *instance = NULL;
	int r;

	*p = (struct params){
		.action.opts.node = cli_node(cli),
		.action.deadline = cli_deadline(cli),
		.action.daemonize = daemonize,
	};
	r = cli_read_params(cli, p, err);
	if (!opts->domain)
		return r;
	config = g_strdup_printf(CONFIG_DIR "/%s.xml", opts->domain);
	if (!opts->config)
		opts->config = g_intern_string(config);
	if (p->instance) {
		instance = g_strndup(p->instance, strcspn(p->instance, ":"));
		opts->instance = name_valid(instance) ? g_intern_string(instance) : NULL;
	}
	if (p->nodes && find_peer(cli, p, err) < 0)
		return -EINVAL;
	action->peer_promotes = lists(p->promoting, opts->peer);
	action->peer_stops = lists(p->stopping, opts->peer);
	action->peer_unpromoted = lists(p->unpromoted, opts->peer);
	action->self_stops = lists(p->stopping, opts->node);
	return r;
}

static int require_peer(const struct params *p, struct ferry_error *err)
{
	if (p->action.opts.peer)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EINVAL,
			 "nodes='%s': does not name this node, %s; ban the resource from it",
			 p->nodes, p->action.opts.node);
}

static int run_action(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	int r = read_params(cli, p, err);

	/* The guest must be stopped whatever is wrong with the rest of its parameters. */
	if (r < 0 && p->action.opts.domain && (cli_verb_id(cli) & (V_STOP | V_DEMOTE))) {
		log_warning("%s; going on anyway", err->text);
		error_clear(err);
	} else if (r < 0) {
		return r;
	}
	switch (cli_verb_id(cli)) {
	case V_START:
		r = require_peer(p, err);
		if (r < 0)
			return r;
		return colo_start(&p->action, err);
	case V_STOP:
		return colo_stop(&p->action, err);
	case V_PROMOTE:
		return colo_promote(&p->action, err);
	case V_DEMOTE:
		return colo_demote(&p->action, err);
	case V_RELOAD:
		return colo_reload(&p->action, err);
	default:
		return colo_monitor(&p->action, cli_exit_code(cli), err);
	}
}

/* Pacemaker tells an action about the rest of its transition only if a clone has notifications. */
static int verb_notify(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	return 0;
}

static int verb_validate(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	g_autofree struct domxml *def = NULL;
	g_autofree char *xml = NULL;
	uint64_t version;

	cli_collect_params(cli, p, &findings);
	if (read_params(cli, p, findings_next(&findings)) == 0 && p->level >= 10 &&
	    require_peer(p, findings_next(&findings)) == 0 &&
	    colo_config_load(&p->action.opts, &xml, &def, findings_next(&findings)) == 0) {
		colo_domain_check(def, xml, &findings);
		colo_check_host(&p->action.opts, xml, cli_deadline(cli), &version, &findings);
		colo_check_fencing(cli_deadline(cli), findings_next(&findings));
	}
	return findings_report(&findings, err);
}

static void print_member(const struct colo_message *member, const char *summary)
{
	const enum colo_phase phase = member->member.phase;

	printf("%s: %s", member->node, colo_phase_name(phase));
	if (phase == COLO_COPYING_DISKS || phase == COLO_COPYING_MEMORY)
		printf(" %u%%", member->percent);
	if (phase == COLO_IDLE)
		printf(", disks %s", colo_disk_name(member->member.disk));
	printf(summary[0] ? " (%s)\n" : "%s\n", summary);
	if (member->problem[0])
		printf("  last problem: %s\n", member->problem);
}

static int verb_status(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	struct colo_status status;
	const char *domain = p->action.opts.domain;
	const bool supervised = colo_supervisor_pid(domain);
	int r = colo_status_read(domain, &status, err);

	if (r < 0)
		return r;
	r = colo_disk_read(domain, &status.self.member.disk, err);
	if (r < 0)
		return r;
	if (!supervised && !status.serial && !status.self.member.disk)
		return error_set(err, OCF_NOT_RUNNING, ENOENT,
				 "this node has no COLO guest '%s'; give its domain name", domain);
	if (!status.self.node[0])
		g_strlcpy(status.self.node, g_get_host_name(), sizeof status.self.node);
	status.peer_present &= supervised;

	json_add_bool(cli_answer(cli), "supervised", supervised);
	json_add(cli_answer(cli), "self", colo_message_format(&status.self, NULL));
	if (status.peer_present)
		json_add(cli_answer(cli), "peer", colo_message_format(&status.peer, NULL));
	if (cli_json(cli))
		return 0;
	if (!supervised)
		g_strlcpy(status.summary, status.serial ? "the supervisor has died" : "stopped",
			  sizeof status.summary);
	print_member(&status.self, status.summary);
	if (status.peer_present)
		print_member(&status.peer, "");
	return 0;
}

static int verb_claim(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	enum colo_disk disk;

	/* A mistyped name must not leave a record behind. */
	if (colo_disk_read(p->action.opts.domain, &disk, NULL) == 0 && !disk && !p->force &&
	    !colo_supervisor_pid(p->action.opts.domain) && access(p->action.opts.config, F_OK) < 0)
		return cli_refuse(cli, "domain", err,
				  "this node has neither %s nor such a resource",
				  p->action.opts.config);
	return colo_claim(p->action.opts.domain, p->force, err);
}

static int check_not_shared(const struct params *p, const char *node, struct json_object *offer,
			    struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	json_auto struct json_object *reply = NULL;
	const int r = node_call(node, &sharing_op_check, offer, p->action.deadline, &reply, &cause);
	const int64_t found = r < 0 ? SHARING_UNKNOWN : json_get_number(reply, "sharing");

	if (found == SHARING_PROVED)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s is the same disk on %s, and COLO needs one on each node; move "
				 "it to local storage",
				 p->disk, node);
	if (r == -ENOPKG || found == SHARING_DISPROVED || found == SHARING_ABSENT ||
	    p->assume_local)
		return 0;
	log_failure(r, &cause);
	return error_set(err, OCF_ERR_CONFIGURED, ENODATA,
			 "nothing proves that %s is another disk on %s, and a shared one would be "
			 "destroyed; if each node has its own, add --assume-local",
			 p->disk, node);
}

/*
 * Give up one disk, after checking that no other node shares it. On a shared disk, a
 * synchronization would overwrite the guest's only copy.
 */
static int discard_disk(const struct params *p, struct ferry_error *err)
{
	struct domxml_disk disk = { 0 };
	json_auto struct json_object *offer = NULL;
	g_auto(GStrv) nodes = NULL;
	char id[NONCE_SIZE];
	int r = resources_list_other_nodes(p->action.deadline, &nodes, err);

	if (r < 0)
		return r;
	r = nonce_generate(id, err);
	if (r < 0)
		return r;
	g_strlcpy(disk.source, p->disk, sizeof disk.source);
	offer = sharing_begin(&disk, id, NULL);
	for (char **node = nodes; r == 0 && *node; node++)
		r = check_not_shared(p, *node, offer, err);
	sharing_end(offer);
	if (r < 0)
		return r;
	r = colo_images_give_up_disk(p->action.opts.domain, p->disk, err);
	if (r == 0)
		colo_supervisor_wake(p->action.opts.domain);
	return r;
}

static int verb_discard(const struct cli *cli, struct params *p, struct ferry_error *err)
{
	if (!p->yes)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "the local disks will be overwritten, unless a QEMU of the guest "
				 "runs here; confirm with --yes");
	if (p->disk)
		return discard_disk(p, err);
	return colo_discard(p->action.opts.domain, err);
}

static const struct cli_verb verbs[] = {
	{
		.name = "status",
		.id = V_STATUS,
		.flags = VERB_QUIET,
		.args = { "domain" },
		.run = verb_status,
		.shortdesc = "Show the state of both nodes, and the progress of a synchronization",
	},
	{
		.name = "claim",
		.id = V_CLAIM,
		.args = { "domain" },
		.run = verb_claim,
		.shortdesc = "Declare that this node has the guest's newest disks",
		.longdesc = "Let this node boot the guest, and overwrite the other node's disks. A "
			    "new guest needs this once; ferry configure does it. With --force, it "
			    "starts a guest whose other node is lost for good, at the risk of "
			    "losing what was written only there. On the node with the newest "
			    "disks, --force accepts a disk that has been replaced or moved.",
	},
	{
		.name = "discard",
		.id = V_DISCARD,
		.args = { "domain" },
		.run = verb_discard,
		.shortdesc = "Let the other node overwrite this node's disks; requires --yes",
		.longdesc = "Let the next synchronization overwrite whatever this node has at the "
			    "paths of the guest's disks and UEFI variables, or only the disk "
			    "that --disk names. Without this, it overwrites only disks "
			    "that are empty, or that this node has used for the guest before.",
	},
	{
		.name = "start",
		.id = V_START,
		.run = run_action,
		.shortdesc = "Start the supervisor",
		.longdesc = "Start the supervisor. It sets the promotion score, and becomes the "
			    "secondary whenever the other node runs the guest. The cluster must "
			    "have fencing.",
	},
	{
		.name = "promote",
		.id = V_PROMOTE,
		.run = run_action,
		.shortdesc = "Take the guest over, or boot it from the newest disks",
	},
	{
		.name = "demote",
		.id = V_DEMOTE,
		.flags = VERB_LENIENT,
		.run = run_action,
		.shortdesc = "Hand the guest over to the other node, or shut it down",
		.longdesc = "Hand the guest over to the other node, first waiting for its "
			    "synchronization for as long as the timeout leaves time for a "
			    "shutdown. Shut the guest down if that fails, or if the resource is "
			    "being stopped there too.",
	},
	{
		.name = "stop",
		.id = V_STOP,
		.flags = VERB_LENIENT,
		.run = run_action,
		.shortdesc = "Destroy the secondary, and end the supervisor",
		.longdesc = "Destroy the secondary, and end the supervisor. A primary is first "
			    "handed over if --stopping names only this node, and else shut down.",
	},
	{
		.name = "monitor",
		.id = V_MONITOR,
		.flags = VERB_QUIET | VERB_LENIENT,
		.run = run_action,
		.shortdesc = "Check the guest, and restart a supervisor that has died",
		.longdesc = "Exit with 8 on the promoted node, with 9 if its guest has failed, "
			    "with 0 on the other node, and with 7 if the resource is stopped. Lost "
			    "protection is no failure; it shows in the node attribute "
			    "ferry-colo-RESOURCE.",
	},
	{
		.name = "notify",
		.id = V_NOTIFY,
		.flags = VERB_QUIET | VERB_LENIENT,
		.run = verb_notify,
		.shortdesc = "Do nothing; notifications only tell other actions what is planned",
	},
	{
		.name = "reload",
		.id = V_RELOAD,
		.flags = VERB_LENIENT,
		.run = run_action,
		.shortdesc = "Restart the supervisor with new parameters",
	},
	{
		.name = "validate",
		.id = V_VALIDATE,
		.flags = VERB_QUIET | VERB_SLOW,
		.run = verb_validate,
		.shortdesc = "Validate the parameters and, at level 10, the domain and the host",
		.longdesc = "Validate the parameters. At --level 10, also check the domain XML, "
			    "QEMU's version and features, the node's memory, certificates and "
			    "address, and fencing.",
	},
	{ 0 },
};

static const struct cli_action actions[] = {
	{ .name = "start", .verb = V_START, .timeout = 60 },
	{ .name = "stop", .verb = V_STOP, .timeout = 240 },
	{ .name = "promote", .verb = V_PROMOTE, .timeout = 180 },
	{ .name = "demote", .verb = V_DEMOTE, .timeout = 900 },
	{
		.name = "monitor",
		.verb = V_MONITOR,
		.timeout = 30,
		.interval = 5,
		.role = "Promoted",
	},
	{
		.name = "monitor",
		.verb = V_MONITOR,
		.timeout = 30,
		.interval = 6,
		.role = "Unpromoted",
	},
	{ .name = "status", .verb = V_MONITOR },
	{ .name = "notify", .verb = V_NOTIFY, .timeout = 20 },
	{ .name = "reload-agent", .verb = V_RELOAD, .timeout = 30 },
	{ .name = "validate-all", .verb = V_VALIDATE, .timeout = 60 },
	{ 0 },
};

/*
 * Invalid parameters fail a stop only if the domain's name is invalid. Then no such domain can be
 * running, so the resource counts as stopped.
 */
static bool is_stopped(const struct cli *cli)
{
	struct params p;

	read_params(cli, &p, NULL);
	return !p.action.opts.domain;
}

static const struct cli_agent agent = {
	.name = "colo",
	.actions = actions,
	.is_stopped = is_stopped,
	.shortdesc = "Runs a libvirt domain on two nodes with QEMU's COLO",
	.longdesc = "Runs a libvirt domain on two nodes at once with QEMU's COLO, so that it keeps "
		    "its memory and its IPv4 connections when a node loses power. The promoted "
		    "instance is the primary, and the other one its secondary. Each node has its "
		    "own disks; DRBD is not used.\n"
		    "Configure it as a promotable clone with clone-max=2 and notify=true, as ferry "
		    "configure --colo does. It needs fencing, QEMU 11.1 or later, and twice the "
		    "guest's memory on both nodes. QEMU calls COLO experimental.",
};

static const struct cli_program program = {
	.name = "ferry-colo",
	.shortdesc = "Run a guest on two nodes with QEMU's COLO",
	.params = params,
	.verbs = verbs,
	.default_verbs = AGENT_VERBS,
	.strict_verbs = V_STATUS | V_CLAIM | V_DISCARD,
	.params_size = sizeof(struct params),
	.read_params = read_params,
	.agent = &agent,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
