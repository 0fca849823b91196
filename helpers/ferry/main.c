/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry, the administrator's command: its tables of options and subcommands. */
#include "helpers/ferry/ferry.h"

enum {
	V_CONFIGURE = 1 << 0,
	V_REMOVE = 1 << 1,
	V_NODE = 1 << 2,
	V_SETUP = 1 << 3,
	V_CONVERT = 1 << 4,
};

#define PARAM_STRUCT struct ferry_options
static const struct param param_table[] = {
	{
		.name = "guest",
		PARAM_STRING(guest, param_domain),
		.flags = PARAM_REQUIRED,
		.verbs = V_CONFIGURE | V_CONVERT | V_REMOVE,
		.shortdesc = "Domain or container name, usually given as the argument GUEST",
	},
	{
		.name = "config",
		PARAM_STRING(config, param_path),
		.verbs = V_CONFIGURE,
		.shortdesc = "Domain XML file, if not " CONFIG_DIR "/GUEST.xml",
	},
	{
		.name = "params",
		PARAM_STRING(params, param_text),
		.verbs = V_CONFIGURE | V_CONVERT,
		.metavar = "'NAME=VALUE...'",
		.shortdesc = "Parameters of the guest's resource agent",
		.longdesc = "Parameters of the guest's resource, separated by spaces and quoted as "
			    "in the shell. See ocf_ferry_vm(7), ocf_ferry_colo(7) and "
			    "ocf_ferry_container(7). With checkpoint_peers, a clone of "
			    "ocf:ferry:receiver is configured too.",
	},
	{
		.name = "dual_primary",
		PARAM_STRING(dual_primary, param_name),
		.verbs = V_CONFIGURE,
		.metavar = "RESOURCE",
		.shortdesc = "Promote this DRBD resource on both nodes to migrate",
	},
	{
		.name = "colo",
		PARAM_FLAG(colo),
		.verbs = V_CONFIGURE,
		.shortdesc = "Run the guest on two nodes at once, with QEMU's COLO",
		.longdesc = "Configure a promotable clone of ocf:ferry:colo, after checking both "
			    "nodes. Run this on the node that has the guest's disks: they will be "
			    "copied over the other node's.",
	},
	{
		.name = "container",
		PARAM_FLAG(container),
		.verbs = V_CONFIGURE,
		.shortdesc = "The guest is a container, which --params describes",
		.longdesc = "Configure an ocf:ferry:container with stop_mode=checkpoint. --params "
			    "must have its image or bundle. Without --drbd it is migrated, through "
			    "a shared checkpoint_store if one is given, and otherwise by "
			    "ocf:ferry:receiver.",
	},
	{
		.name = "drbd",
		PARAM_STRING(drbd, param_name),
		.verbs = V_CONFIGURE,
		.metavar = "RESOURCE",
		.shortdesc = "DRBD resource with the container's file system",
	},
	{
		.name = "mount",
		PARAM_STRING(mount, param_path),
		.verbs = V_CONFIGURE,
		.metavar = "DIR",
		.shortdesc = "Its mount point; checkpoints go to DIR/checkpoint",
	},
	{
		.name = "fstype",
		PARAM_STRING(fstype, param_name),
		.verbs = V_CONFIGURE,
		.shortdesc = "Type of that file system, if not ext4",
	},
	{
		.name = "format",
		PARAM_ENUM(format, { "crm", OUTPUT_CRM }, { "pcs", OUTPUT_PCS }),
		.default_value = "crm",
		.verbs = V_CONFIGURE,
		.shortdesc = "Language of the output",
		.longdesc = "The language of the output: a file for crm configure load update, or "
			    "a shell script that calls pcs.",
	},
	{
		.name = "apply",
		PARAM_FLAG(apply),
		.verbs = V_CONFIGURE,
		.shortdesc = "Add the configuration to the cluster instead of printing it",
	},
	{
		.name = "peer",
		PARAM_STRING(peer, param_name),
		.verbs = V_CONFIGURE | V_CONVERT,
		.metavar = "NODE",
		.shortdesc = "Node for the second replica, if there is more than one other",
	},
	{
		.name = "vg",
		PARAM_STRING(vg, param_name),
		.verbs = V_CONVERT,
		.shortdesc = "LVM volume group on both nodes, if there is more than one",
	},
	{
		.name = "network",
		PARAM_STRING(network, param_text),
		.verbs = V_CONVERT,
		.metavar = "ADDRESS/PREFIX",
		.shortdesc = "Network for DRBD, if not that of the nodes' names",
	},
	{
		.name = "bandwidth",
		PARAM_INT(bandwidth_mib, 1, REPLICA_BANDWIDTH_MAX),
		.verbs = V_CONVERT,
		.shortdesc = "Limit for the copy and for DRBD's resyncs, in MiB/s",
	},
	{
		.name = "no_wait",
		PARAM_FLAG(no_wait),
		.verbs = V_CONVERT,
		.shortdesc = "Copy locally, and let DRBD synchronize in the background",
	},
	{
		.name = "to_plain",
		PARAM_FLAG(to_plain),
		.verbs = V_CONVERT,
		.shortdesc = "Convert a guest on DRBD back to an ordinary one",
	},
	{
		.name = "abort",
		PARAM_FLAG(abort),
		.verbs = V_CONVERT,
		.shortdesc = "Undo an unfinished conversion",
	},
	{
		.name = "directory",
		PARAM_STRING(directory, param_path),
		.default_value = "/var/lib/libvirt/images",
		.verbs = V_CONVERT,
		.shortdesc = "Where --to-plain and --abort put new images",
	},
	{
		.name = "dry_run",
		PARAM_FLAG(dry_run),
		.verbs = ~V_NODE,
		.shortdesc = "Check everything and list the changes, but make none",
	},
	{
		.name = "yes",
		PARAM_FLAG(yes),
		.verbs = V_REMOVE | V_SETUP,
		.shortdesc = "Stop a running guest (remove), or do not ask first (setup)",
	},
	{ 0 },
};

static const char setup_text[] = "Prepare every node: TLS certificates for libvirt and QEMU, "
				 "libvirt's TLS socket and hook, LVM's filter, AppArmor, and the "
				 "order of a shutdown. Then connect from each node to libvirt on "
				 "every other one. Guests keep running.\n"
				 "All nodes are checked and their changes are listed first; on a "
				 "terminal, they must be confirmed. A cluster without fencing is "
				 "refused. A node without libvirt or Ferry is skipped.\n"
				 "Run it again after adding or removing a node or an address. Only "
				 "what is missing is done.";

static const char convert_text[] =
	"Copy the disks of a running or stopped libvirt domain to a new DRBD resource, and add the "
	"guest to the cluster. Run this on the guest's node. Both nodes are checked first. A "
	"running guest is only paused for a moment, to switch to the copies. The original images "
	"are kept.\n"
	"If this is interrupted, run it again to continue, or with --abort to undo it. The choices "
	"of the first run stay in force, except for --bandwidth and --no-wait.\n"
	"With --to-plain, copy the disks to new qcow2 images, take the guest out of the cluster, "
	"and define it in libvirt. It keeps running. DRBD's backing devices are kept.";

static const char configure_text[] =
	"Print the guest's resources and constraints. The storage configuration follows from the "
	"disks in its domain XML, the timeouts from its memory, and the nodes that may run it from "
	"its DRBD resource or from peers. The agents validate this node, and the other guests are "
	"checked for the same name, UUID or disk; a problem is a warning.\n"
	"With --apply, a problem is an error. Otherwise whatever the cluster lacks is added in one "
	"transaction, and Pacemaker starts a new guest. Existing resources and constraints are "
	"never changed, so this can be repeated.";

static const char remove_text[] = "Stop the guest as its stop_mode says, then its gate or file "
				  "system, then its disk. Then delete these resources, and the "
				  "constraints that name them, in one transaction. If this is "
				  "interrupted, run it again. GUEST is a domain name, or else a "
				  "resource ID.\n"
				  "Nothing is changed if another resource would have to stop too, "
				  "or if one of these is in a group, resource set, tag or ACL.\n"
				  "The disks, their owner record, the domain XML and any "
				  "checkpoint are kept, so configure can add the guest again.";

static const struct cli_verb verbs[] = {
	{
		.name = "setup",
		.id = V_SETUP,
		.flags = VERB_SLOW,
		.run = cmd_setup,
		.shortdesc = "Check and prepare every node of the cluster",
		.longdesc = setup_text,
	},
	{
		.name = "convert",
		.id = V_CONVERT,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest" },
		.run = cmd_convert,
		.shortdesc = "Make an ordinary guest replicated and highly available",
		.longdesc = convert_text,
	},
	{
		.name = "configure",
		.id = V_CONFIGURE,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_configure,
		.shortdesc = "Print or add a guest's resources and constraints",
		.longdesc = configure_text,
	},
	{
		.name = "remove",
		.id = V_REMOVE,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_remove,
		.shortdesc = "Stop a guest, and delete its resources and constraints",
		.longdesc = remove_text,
	},
	{
		.name = "node",
		.id = V_NODE,
		.flags = VERB_SLOW,
		.run = cmd_node,
		.shortdesc = "Internal: serve a request from another node's ferry",
		.longdesc = "Used by ferry itself, through ssh. Read a request from stdin, carry "
			    "it out on this node, and print the reply.",
	},
	{ 0 },
};

static const struct cli_program program = {
	.name = "ferry",
	.shortdesc = "Manage Ferry's guests in a Pacemaker cluster",
	.params = param_table,
	.verbs = verbs,
	.interactive = true,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
