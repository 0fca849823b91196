/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parameter table of ocf:ferry:container and ferry-container. */
#include "helpers/container/params.h"

#include <errno.h>
#include <net/if.h>
#include <string.h>

#include "lib/container/driver.h"
#include "lib/util/address.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"

#define TEXT_MAX 4096

/* Tabs are allowed: crmsh keeps those of a continued line. */
static int parse_line(const struct param *param, const char *value, void *field,
		      struct ferry_error *err)
{
	for (const char *p = value; *p; p++)
		if (p - value == TEXT_MAX || (g_ascii_iscntrl(*p) && *p != '\t'))
			return param_invalid(err, "expected one line of at most %d bytes",
					     TEXT_MAX);
	return param_text.parse(param, value, field, err);
}

static int parse_image(const struct param *param, const char *value, void *field,
		       struct ferry_error *err)
{
	bool valid = g_ascii_isalnum(value[0]);

	for (const char *p = value; *p; p++)
		valid &= g_ascii_isalnum(*p) || strchr("._-/:@+", *p);
	if (!valid)
		return param_invalid(err, "expected an image name, such as localhost/redis:7");
	return parse_line(param, value, field, err);
}

static int parse_words(const struct param *param, const char *value, void *field,
		       struct ferry_error *err)
{
	g_auto(GStrv) words = command_split(value);

	if (!words)
		return param_invalid(err, "expected words as in a shell; is a quote not closed?");
	return parse_line(param, value, field, err);
}

static int parse_paths(const struct param *param, const char *value, void *field,
		       struct ferry_error *err)
{
	g_auto(GStrv) paths = g_strsplit(value, ",", 0);

	for (char **path = paths; *path; path++)
		if (g_strstrip(*path)[0] != '/')
			return param_invalid(err, "expected absolute paths, separated by commas");
	return parse_line(param, value, field, err);
}

static bool cidr_valid(const char *value)
{
	g_auto(GStrv) parts = g_strsplit(value, "/", 2);
	const enum address_kind kind = parts[0] ? address_kind(parts[0]) : ADDRESS_BAD;

	return (kind == ADDRESS_IPV4 || kind == ADDRESS_IPV6) && parts[1] &&
	       g_ascii_string_to_unsigned(parts[1], 10, 1, kind == ADDRESS_IPV4 ? 32 : 128, NULL,
					  NULL);
}

static bool interface_valid(const char *value)
{
	return name_valid(value) && strlen(value) < IF_NAMESIZE;
}

static const struct param_type image_type = { "string", "IMAGE", parse_image };
static const struct param_type words_type = { "string", "WORDS", parse_words };
static const struct param_type paths_type = { "string", "PATHS", parse_paths };

const struct param container_param_table[] = {
	{
		.name = "name",
		PARAM_CHECKED(container.name, "NAME", container_name_valid, CONTAINER_NAME_RULE),
		.flags = PARAM_UNIQUE,
		.verbs = ALL_VERBS,
		.shortdesc = "Container name",
		.longdesc = "The name of the container, its checkpoints and its owner record. By "
			    "default it is the resource's ID.",
	},
	{
		.name = "image",
		PARAM_STRING(container.image, image_type),
		.shortdesc = "podman image",
		.longdesc = "The image from which podman creates the container. Either image or "
			    "bundle is required. A checkpoint is restored only with the image that "
			    "it was made from, so the image ID must be the same on all nodes: pull "
			    "it, or build it once and copy it with podman save and podman load.",
	},
	{
		.name = "allow_pull",
		PARAM_BOOL(container.allow_pull),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Pull a missing image",
		.longdesc = "Whether a start pulls the image if the node does not have it. That "
			    "adds to the downtime, and must fit into the timeout.",
	},
	{
		.name = "run_opts",
		PARAM_STRING(container.run_opts, words_type),
		.shortdesc = "Options of podman run",
		.longdesc = "Options of podman run, except --name and --pod; --rm, --restart and "
			    "--health-on-failure have no effect. Quotes work as in a shell, but "
			    "nothing is expanded.\n"
			    "Established TCP connections survive if podman run gets a fixed --ip "
			    "or --mac-address, as on a macvlan network. Otherwise they are closed. "
			    "Keep data in directories on replicated or shared storage: a container "
			    "with a named volume, or an overlay (:O) without upperdir, cannot be "
			    "saved.",
	},
	{
		.name = "run_cmd",
		PARAM_STRING(container.run_cmd, words_type),
		.shortdesc = "Command to run instead of the image's",
	},
	{
		.name = "bundle",
		PARAM_STRING(container.bundle, param_path),
		.verbs = ALL_VERBS,
		.shortdesc = "Directory of an OCI bundle",
		.longdesc = "A directory with a config.json, as written by runc spec. The "
			    "container is run without a terminal, in the cgroup /ferry-NAME, and "
			    "its output goes to the system log. Keep the root file system on "
			    "replicated or shared storage, or read-only and identical on all "
			    "nodes.",
	},
	{
		.name = "runtime",
		PARAM_KEYWORD(container.runtime, { .name = "runc" }, { .name = "crun" }),
		.verbs = ALL_VERBS,
		.shortdesc = "OCI runtime",
		.longdesc = "The OCI runtime. If this is unset, a bundle is run by runc, and "
			    "podman uses its own default.",
	},
	{
		.name = "ip",
		PARAM_CHECKED(container.ip, "ADDRESS/BITS", cidr_valid,
			      "expected an address and prefix length: 192.0.2.10/24"),
		.flags = PARAM_UNIQUE,
		.shortdesc = "Address of a bundle's container",
		.longdesc = "The address and prefix length of the interface eth0 in a bundle's "
			    "container, such as 192.0.2.10/24. It moves with the container, and so "
			    "do its MAC address and established TCP connections. Without it, the "
			    "container has only a loopback interface.\n"
			    "If config.json selects the host's network namespace, or one by its "
			    "path, this must be unset, and a restore closes the connections.",
	},
	{
		.name = "nic",
		PARAM_CHECKED(container.nic, "NAME", interface_valid,
			      "expected the name of a network interface; see ip link"),
		.shortdesc = "Host interface for ip",
		.longdesc = "The node's interface on the network of ip. To a bridge, the container "
			    "is attached by a veth pair. To any other interface it is attached by "
			    "macvlan, through which the node itself cannot reach it.",
	},
	{
		.name = "gateway",
		PARAM_CHECKED(container.gateway, "ADDRESS", address_is_ip,
			      "expected an IPv4 or IPv6 address"),
		.shortdesc = "Default gateway for ip",
	},
	{
		.name = "mount_points",
		PARAM_STRING(container.mount_points, paths_type),
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Directories to create before a start, separated by commas",
	},
	{
		.name = "monitor_cmd",
		PARAM_STRING(container.monitor_cmd, words_type),
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Command that checks the container's health",
		.longdesc = "A command that the monitor runs in the container, and that must exit "
			    "with 0. A podman container's own health check is run in any case. A "
			    "start waits until both pass.",
	},
	{
		.name = "stop_mode",
		PARAM_ENUM(container.stop_mode, { "shutdown", CONTAINER_SHUTDOWN },
			   { "checkpoint", CONTAINER_CHECKPOINT },
			   { "destroy", CONTAINER_DESTROY }),
		.default_value = "shutdown",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "How to stop the container",
		.longdesc = "shutdown sends the stop signal, and destroys the container when a "
			    "quarter of the timeout (at most 30 seconds) remains. checkpoint saves "
			    "its processes, open files and connections to checkpoint_store; the "
			    "next start restores them unless the container has run since. destroy "
			    "kills it immediately.\n"
			    "A container whose last health check has failed is shut down, not "
			    "saved. If saving fails, on_full applies. While a container is "
			    "checkpointed, nothing may write to its files: Ferry cannot always "
			    "detect that.",
	},
	{
		.name = "force_kill",
		PARAM_BOOL(container.force_kill),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Destroy the container instead of shutting it down",
	},
	{
		.name = "checkpoint_store",
		PARAM_STRING(container.store, param_path),
		.default_value = STORE_DEFAULT,
		.flags = PARAM_RELOADABLE,
		.verbs = ALL_VERBS,
		.metavar = "DIR",
		.shortdesc = "Directory for checkpoints",
		.longdesc = "The directory for checkpoints and for the dumps of migrations. Put it "
			    "on the file system with the container's data, on DRBD or shared, but "
			    "outside what the container mounts. Only root may be able to write to "
			    "it. It needs free space for the container's memory, and twice that "
			    "for a pre-dump.\n"
			    "The default, and any directory with checkpoint_peers, is taken to be "
			    "local to each node. Dumps are then sent by ocf:ferry:receiver.",
	},
	{
		.name = "checkpoint_peers",
		PARAM_STRING(container.checkpoint_peers, param_name_list),
		.flags = PARAM_RELOADABLE,
		.verbs = ALL_VERBS,
		.metavar = "NODES",
		.shortdesc = "Nodes to replicate checkpoints to",
		.longdesc = "The nodes to which a stop replicates the checkpoint, separated by "
			    "spaces, or all. A migration sends it to its target only. Requires "
			    "ocf:ferry:receiver on these nodes, and a checkpoint_store that is one "
			    "of the directories in its stores parameter.",
	},
	{
		.name = "checkpoint_compression",
		PARAM_ENUM(container.compress, { "none", false }, { "zstd", true }),
		.default_value = "none",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Checkpoint compression",
	},
	{
		.name = "checkpoint_bandwidth",
		PARAM_INT(container.bandwidth_mib, 0, 1000000),
		.default_value = "0",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Checkpoint bandwidth limit in MiB/s; 0 for none",
	},
	{
		.name = "pre_dump",
		PARAM_BOOL(container.pre_dump),
		.default_value = "true",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "Store the memory while the container still runs",
		.longdesc = "Whether the memory is stored and replicated while the container still "
			    "runs, so that only the pages that have changed since are written "
			    "during its downtime. This is skipped on a kernel without "
			    "CONFIG_MEM_SOFT_DIRTY, or if there is no space for two dumps.",
	},
	{
		.name = "on_stale",
		PARAM_ENUM(container.stale_fails, { "boot", false }, { "fail", true }),
		.default_value = "boot",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "What to do if a checkpoint is unusable",
		.longdesc = "What start does if the checkpoint is stale, corrupt, not signed by "
			    "this cluster, made from another image or parameters, or missing, or "
			    "if CRIU cannot restore it. boot logs the loss and starts the "
			    "container afresh. fail fails the start, and keeps the checkpoint for "
			    "another node or for the administrator. So does any fault of the node, "
			    "such as a missing network, a full disk, or another image than the "
			    "node that has saved the container, while that is in the cluster.",
	},
	{
		.name = "on_full",
		PARAM_ENUM(container.full_fails, { "shutdown", false }, { "fail", true }),
		.default_value = "shutdown",
		.flags = PARAM_RELOADABLE,
		.shortdesc = "What to do if a checkpoint cannot be written",
		.longdesc = "What stop does if checkpoint_store fails or lacks space, or if CRIU "
			    "cannot dump the container. shutdown logs the reason and shuts the "
			    "container down. fail leaves it running and fails the stop, so "
			    "Pacemaker fences the node unless the operation has on-fail=block.",
	},

	{ PARAM_NODE },
	{
		.name = "instance",
		PARAM_STRING(container.instance, param_name),
		.flags = PARAM_OPTION | PARAM_LENIENT,
		.env = "OCF_RESOURCE_INSTANCE",
		.shortdesc = "Pacemaker resource ID",
	},
	{ PARAM_PROBE(container.probe), .verbs = V_MONITOR },
	{ PARAM_TARGET(container.target), .verbs = V_MIGRATE_TO },
	{ PARAM_LEVEL(level), .verbs = V_VALIDATE },
	{ PARAM_YES("Confirm the loss of the container's memory"), .verbs = V_DISCARD },
	{ 0 },
};

void container_params_collect(const struct cli *cli, struct params *params,
			      struct findings *findings)
{
	struct container_opts *opts = &params->container;

	*params = (struct params){ .container = { .node = cli_node(cli),
						  .store = STORE_DEFAULT,
						  .deadline = cli_deadline(cli) } };
	cli_collect_params(cli, params, findings);
	if (cli_get(cli, "name"))
		return;
	if (opts->instance && container_name_valid(opts->instance))
		opts->name = opts->instance;
	else
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "name is not set, and no resource ID can take its place; set it");
}
