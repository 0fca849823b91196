/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parameter table of ocf:ferry:vm and ferry-vm.
 *
 * To add a parameter, add an entry to vm_param_table[] below, and the member that it fills to
 * struct vm_opts in lib/vm/resource/vm.h. Parsing, meta-data, --help and the manuals follow from
 * the entry, whose fields helpers/common/param.h describes.
 */
#include "helpers/vm/params.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/ocf.h"
#include "lib/vm/resource/virtualdomain.h"
#include "lib/vm/virt/endpoint.h"

#define DEFAULT_DOWNTIME_MS 300

#define SOURCE_VERBS (V_MIGRATE_TO | V_MIGRATE_CHECK)
/* Verbs that act on a domain, and not only on a checkpoint store */
#define DOMAIN_VERBS \
	(V_START | STOP_VERBS | SOURCE_VERBS | V_MIGRATE_RECOVER | V_DISCARD | V_CHECKPOINT_SAVE | \
	 V_CHECKPOINT_RESTORE)
/* Verbs that report invalid settings, whichever action will use them */
#define CHECK_VERBS (V_MONITOR | V_RELOAD | V_VALIDATE)
#define START_VERBS (V_START | CHECK_VERBS)
#define STOP_VERBS (V_STOP | V_MIGRATE_FROM | CHECK_VERBS)
#define SAVE_VERBS (STOP_VERBS | V_CHECKPOINT_SAVE)
#define MIGRATION_VERBS (SOURCE_VERBS | CHECK_VERBS)
/* Verbs that connect to other nodes; a monitor does so to recover a migration */
#define PEER_VERBS (DOMAIN_VERBS & ~(V_MIGRATE_FROM | V_DISCARD))
#define CHECKPOINT_ID_VERBS (V_CHECKPOINT_SHOW | V_CHECKPOINT_VERIFY | V_CHECKPOINT_DISCARD)

static bool paths_valid(const char *value)
{
	return g_regex_match_simple("^ *(/[^[:cntrl:] ]+ *)+$", value,
				    G_REGEX_RAW | G_REGEX_DOLLAR_ENDONLY, 0);
}

static bool suffix_valid(const char *value)
{
	g_autofree char *name = g_strconcat("node", value, NULL);

	return name_valid(name);
}

const struct param vm_param_table[] = {
	{
		.name = "config",
		PARAM_STRING(vm.config, param_path),
		.verbs = DOMAIN_VERBS | V_WATCH,
		.shortdesc = "Domain XML file",
		.longdesc = "Absolute path of the domain XML, which must be the same on every node "
			    "that may run the guest. Either config or domain is required. config "
			    "is safer: the domain is transient, so nothing outside the cluster can "
			    "start it.\n"
			    "A node that has lost the file can still monitor and stop the guest, "
			    "and recreates the file when the guest starts or arrives there. It "
			    "boots the guest from its cached copy only behind a gate, and only if "
			    "that copy uses all volumes. An "
			    "existing file is never modified; if it is not the one that the guest "
			    "was started from, that is logged.",
	},
	{
		.name = "domain",
		PARAM_STRING(vm.domain, param_domain),
		.required_by = CHECKPOINT_ID_VERBS | V_MIGRATE_RECOVER,
		.shortdesc = "Domain name",
		.longdesc = "Name of a persistent domain that is defined on every node that may "
			    "run the guest. Not needed with config. Up to 127 bytes, without "
			    "slashes or control characters, not beginning with a dot or hyphen.\n"
			    "A node that has lost the definition gets it back when the guest "
			    "migrates there. A managed save image is never restored, because the "
			    "disk may be newer: start renames the file and logs its new name.",
	},
	{
		.name = "gate",
		PARAM_STRING(vm.gate, param_name),
		.verbs = DOMAIN_VERBS,
		.metavar = "RESOURCE",
		.shortdesc = "DRBD resource behind the guest's gate",
		.longdesc = "The DRBD resource whose volumes are the guest's disks, as in "
			    "drbd_resource of its ocf:ferry:gate and ocf:ferry:drbd. Leave it "
			    "unset for a guest without a gate, for example on shared storage.",
	},
	{
		.name = "peers",
		PARAM_STRING(vm.peers, param_name_list),
		.flags = PARAM_RELOADABLE,
		.verbs = DOMAIN_VERBS & ~V_DISCARD,
		.metavar = "NODES",
		.shortdesc = "Nodes that may run a guest without a gate",
		.longdesc = "The nodes that may run a guest without a gate, separated by spaces; "
			    "if unset, all cluster nodes. Before a start, libvirt on each of them "
			    "that is online is queried for the guest, and the start fails if one "
			    "does not respond. Migration to other nodes is refused; ban the guest "
			    "from them with location constraints.\n"
			    "If this is unset and checkpoint_store is a volume, no node is "
			    "queried, because only the Primary of that DRBD resource can open the "
			    "guest's disk. List the nodes if two Primaries are allowed. With a "
			    "gate this must be unset: the DRBD resource names the nodes.",
	},
	{
		.name = "hypervisor",
		PARAM_STRING(vm.hypervisor, param_hypervisor),
		.verbs = DOMAIN_VERBS,
		.shortdesc = "Hypervisor URI",
		.longdesc = "The URI with which each node connects to its local libvirt: "
			    "qemu:///system or xen:///system, optionally with a transport and "
			    "parameters. The default is the latter in Xen's dom0, and otherwise "
			    "the former.",
	},
	{
		.name = "stop_mode",
		PARAM_ENUM(vm.stop_mode, { "shutdown", VM_STOP_SHUTDOWN },
			   { "checkpoint", VM_STOP_CHECKPOINT }, { "destroy", VM_STOP_DESTROY }),
		.default_value = "shutdown",
		.flags = PARAM_RELOADABLE,
		.verbs = STOP_VERBS,
		.shortdesc = "How to stop the guest",
		.longdesc = "shutdown requests a graceful shutdown every 3 seconds, and destroys "
			    "the domain when a fifth of the timeout (at most 30 seconds) remains. "
			    "checkpoint saves the guest's memory to checkpoint_store; the next "
			    "start resumes from it unless the guest has run since. destroy stops "
			    "the domain immediately. A domain that is held for an unfinished "
			    "migration is saved in every mode. If saving fails, on_full applies.\n"
			    "If a standby or a node's shutdown stops a guest with a gate and "
			    "allow-migrate although its disk runs on another node, the stop first "
			    "uses up to half of its timeout to wait for that replica and migrate "
			    "the guest. That is not done for a guest node, or with on_full=fail.\n"
			    "While a guest is checkpointed, nothing may write to its disk: Ferry "
			    "cannot detect that. The stop and start timeouts (with a volume, also "
			    "the gate's start timeout) must allow for writing and reading the "
			    "memory.\n"
			    "On shared storage the disk's owner record is in the CIB. After "
			    "reverting the CIB (from a backup, an older file or an old shadow "
			    "CIB), delete earlier checkpoints with ferry-vm discard, passing the "
			    "guest's checkpoint_store.",
	},
	{
		.name = "shutdown_if_disabled",
		PARAM_BOOL(vm.shutdown_if_disabled),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = STOP_VERBS,
		.shortdesc = "Do not save a guest whose resource is disabled",
		.longdesc = "Whether the guest is shut down despite stop_mode=checkpoint if its "
			    "resource has been deleted, or if that, its group or its disk has "
			    "target-role=Stopped, as after crm resource stop or restart. Its disk "
			    "can then be changed safely. It is also shut down if the CIB cannot be "
			    "read. A move, a standby and a node's shutdown still save it.",
	},
	{
		.name = "force_stop",
		PARAM_BOOL(vm.force_stop),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = STOP_VERBS,
		.shortdesc = "Destroy the domain instead of shutting it down",
		.longdesc = "Whether the domain is destroyed wherever it would be shut down: with "
			    "stop_mode=shutdown, and if no checkpoint can be saved.",
	},
	{
		.name = "shutdown_mode",
		PARAM_ENUM(vm.shutdown_mode, { "default", VIRT_SHUTDOWN_DEFAULT },
			   { "acpi", VIRT_SHUTDOWN_ACPI }, { "agent", VIRT_SHUTDOWN_AGENT }),
		.default_value = "default",
		.flags = PARAM_RELOADABLE,
		.verbs = STOP_VERBS,
		.shortdesc = "How to request a shutdown",
		.longdesc = "As in virsh shutdown. By default, libvirt uses the QEMU guest agent "
			    "if it responds, and otherwise ACPI.",
	},
	{
		.name = "save_config_on_stop",
		PARAM_BOOL(vm.save_config),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = STOP_VERBS,
		.shortdesc = "Save the guest's definition on all nodes before a stop",
		.longdesc = "Whether stop first runs ferry save, which writes the definition of "
			    "the running guest to config on every node that may run it. Changes to "
			    "the running guest then last; edits of that file are replaced. A "
			    "failure is logged, and does not fail the stop.",
	},
	{
		.name = "monitor_scripts",
		PARAM_CHECKED(vm.monitor_scripts, "PATHS", paths_valid,
			      "expected absolute paths, separated by spaces"),
		.flags = PARAM_RELOADABLE,
		.verbs = START_VERBS | STOP_VERBS,
		.shortdesc = "Programs that check services in the guest",
		.longdesc = "Absolute paths of programs, separated by spaces, that each monitor of "
			    "a running guest calls, with the domain's name in DOMAIN_NAME. If one "
			    "fails, so does the monitor, and the guest is restarted without a "
			    "checkpoint.\nThey may fail while the guest boots: the start waits for "
			    "them or, with a gate, the monitor ignores them for the start's "
			    "timeout. Set that accordingly.",
	},
	{
		.name = "autoset_utilization_cpu",
		PARAM_BOOL(vm.set_cpu),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = CHECK_VERBS,
		.shortdesc = "Set the utilization cpu to the number of vCPUs",
	},
	{
		.name = "autoset_utilization_host_memory",
		PARAM_BOOL(vm.set_host_memory),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = CHECK_VERBS,
		.shortdesc = "Set the utilization host_memory to the maximum, in MiB",
	},
	{
		.name = "autoset_utilization_hv_memory",
		PARAM_BOOL(vm.set_hv_memory),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = CHECK_VERBS,
		.shortdesc = "Set the utilization hv_memory to the maximum memory in MiB",
	},
	{
		.name = "checkpoint_store",
		PARAM_STRING(vm.store, param_store),
		.default_value = STORE_DEFAULT,
		.flags = PARAM_RELOADABLE,
		.verbs = ~(SOURCE_VERBS | V_TAKEOVER | V_WATCH),
		.shortdesc = "Directory or volume:RESOURCE/NUMBER for checkpoints",
		.longdesc = "Where checkpoints are stored: the absolute path of a directory, or "
			    "volume:RESOURCE/NUMBER. A directory may be shared or local; from a "
			    "local one, a start on another node fetches the checkpoint as long as "
			    "this node is online.\n"
			    "A volume belongs to the guest's own DRBD resource and is used raw, so "
			    "the checkpoint is promoted with the disk and survives the loss of the "
			    "node that wrote it. It must be 40 MiB larger than the guest's memory "
			    "and must not be one of its disks: the contents are overwritten.",
	},
	{
		.name = "checkpoint_peers",
		PARAM_STRING(vm.checkpoint_peers, param_name_list),
		.flags = PARAM_RELOADABLE,
		.verbs = SAVE_VERBS | V_START | V_CHECKPOINT_RESTORE,
		.metavar = "NODES",
		.shortdesc = "Nodes to replicate checkpoints to",
		.longdesc = "The nodes to which each checkpoint is replicated while it is written, "
			    "separated by spaces, or all for every node that may run the guest. "
			    "The checkpoint is then local to the next start, and survives the loss "
			    "of the node that wrote it. Nodes that cannot run the guest may be "
			    "listed too. Replicas are deleted once the guest runs again.\n"
			    "Requires ocf:ferry:receiver on all nodes involved, and a "
			    "checkpoint_store that is one of the directories in its stores "
			    "parameter. Allow for replication in the stop timeout. A failed "
			    "replica is logged and does not fail the stop.",
	},
	{
		.name = "checkpoint_compression",
		PARAM_ENUM(vm.compress, { "none", false }, { "zstd", true }),
		.default_value = "none",
		.flags = PARAM_RELOADABLE,
		.verbs = SAVE_VERBS,
		.shortdesc = "Checkpoint compression",
		.longdesc = "How checkpoints are compressed. Incompressible data is stored as it "
			    "is. Compression uses CPU time while the guest is paused.",
	},
	{
		.name = "checkpoint_bandwidth",
		PARAM_INT(vm.checkpoint_bandwidth_mib, 0, 1000000),
		.default_value = "0",
		.flags = PARAM_RELOADABLE,
		.verbs = SAVE_VERBS,
		.shortdesc = "Checkpoint bandwidth limit in MiB/s",
		.longdesc = "Maximum rate at which a checkpoint is written, in MiB of guest memory "
			    "per second. 0 means unlimited.",
	},
	{
		.name = "checkpoint_freeze",
		PARAM_BOOL(vm.freeze),
		.default_value = "false",
		.flags = PARAM_RELOADABLE,
		.verbs = SAVE_VERBS,
		.shortdesc = "Freeze file systems before a checkpoint",
		.longdesc = "Whether the QEMU guest agent flushes and freezes the guest's file "
			    "systems before a checkpoint. They are thawed when the guest resumes, "
			    "on any node. The checkpoint itself does not need this; it makes a "
			    "backup or snapshot of the stopped guest's disk consistent. If "
			    "freezing fails, that is logged and the guest is saved anyway.",
	},
	{
		.name = "sync_time",
		PARAM_BOOL(sync_time),
		.default_value = "true",
		.flags = PARAM_RELOADABLE,
		.verbs = START_VERBS | V_MIGRATE_FROM | V_CHECKPOINT_RESTORE,
		.shortdesc = "Set the guest's clock on resume",
		.longdesc = "Whether the guest's clock is set to the host's after the guest has "
			    "resumed from a stop, as by virsh domtime. This needs the QEMU guest "
			    "agent; without a channel for it, the guest must correct its own "
			    "clock. An unresponsive agent is logged and costs at most 15 seconds.",
	},
	{
		.name = "on_stale",
		PARAM_ENUM(vm.stale_fails, { "boot", false }, { "fail", true }),
		.default_value = "boot",
		.flags = PARAM_RELOADABLE,
		.verbs = START_VERBS | V_MIGRATE_FROM,
		.shortdesc = "What to do if a checkpoint is unusable",
		.longdesc = "What start does if the checkpoint is older than the disk, corrupt, "
			    "incompatible with the node, not signed by this cluster, or missing. "
			    "boot logs the loss and boots the guest from its disk. fail fails the "
			    "start and leaves the decision to the administrator.",
	},
	{
		.name = "on_full",
		PARAM_ENUM(vm.full_fails, { "shutdown", false }, { "fail", true }),
		.default_value = "shutdown",
		.flags = PARAM_RELOADABLE,
		.verbs = STOP_VERBS,
		.shortdesc = "What to do if a checkpoint cannot be written",
		.longdesc = "What stop does if checkpoint_store fails or lacks space, which is "
			    "checked before the guest is paused. shutdown shuts the guest down. "
			    "fail leaves it running and fails the stop, so Pacemaker fences the "
			    "node unless the operation has on-fail=block. With fail, a guest that "
			    "an I/O error has paused is saved too, and is restored paused.\n"
			    "A domain that is held for an unfinished migration cannot be shut "
			    "down. It is saved to /var/lib/ferry/checkpoint or "
			    "/run/ferry/checkpoint if either has space; otherwise, with shutdown, "
			    "its memory is lost.",
	},
	{
		.name = "migration_transport",
		PARAM_KEYWORD(vm.transport, { .name = "tls" }, { .name = "ssh" },
			      { .name = "tcp" }),
		.default_value = ENDPOINT_DEFAULT_TRANSPORT,
		.flags = PARAM_RELOADABLE,
		.verbs = DOMAIN_VERBS,
		.shortdesc = "Transport to the remote libvirt",
		.longdesc = "Transport for the connection to the remote libvirt and for the "
			    "migration stream. tls encrypts both; libvirt and QEMU each need "
			    "certificates for the name or address by which the node is reached. "
			    "ssh tunnels the stream through libvirt's connection, which is "
			    "encrypted but slower; root must be able to log in between nodes "
			    "without a prompt. tcp has neither encryption nor authentication: use "
			    "it only on a dedicated, trusted network. There is no fallback between "
			    "them. See TRANSPORTS in ferry-vm(8).",
	},
	{
		.name = "migration_address_attribute",
		PARAM_STRING(vm.address_attribute, param_name),
		.flags = PARAM_RELOADABLE,
		.verbs = PEER_VERBS,
		.shortdesc = "Node attribute with the migration address",
		.longdesc = "Name of a node attribute that holds each node's address on the "
			    "migration network: a host name, or an IPv4 or IPv6 address without "
			    "brackets. It is used for libvirt's connection and for the migration "
			    "stream. If this is unset, the node name is used. Migration to a node "
			    "without the attribute is refused; set it with: crm node attribute "
			    "node2 set NAME 10.78.0.2.",
	},
	{
		.name = "migration_network_suffix",
		PARAM_CHECKED(vm.network_suffix, "SUFFIX", suffix_valid,
			      "expected the end of a host name, such as -migration"),
		.flags = PARAM_RELOADABLE,
		.verbs = PEER_VERBS,
		.shortdesc = "Suffix of node names on the migration network",
		.longdesc = "Added to a node's name, before its first dot, to get its name on the "
			    "migration network. An alternative to migration_address_attribute.",
	},
	{
		.name = "migration_user",
		PARAM_STRING(vm.user, param_name),
		.flags = PARAM_RELOADABLE,
		.verbs = PEER_VERBS,
		.shortdesc = "User for the remote libvirt",
		.longdesc = "The user name in the URI of the remote libvirt, if not root. With "
			    "ssh, root must be able to log in as that user, who needs full access "
			    "to libvirt.",
	},
	{
		.name = "migration_port",
		PARAM_INT(vm.port, 0, 65535),
		.default_value = "0",
		.flags = PARAM_RELOADABLE,
		.verbs = PEER_VERBS,
		.shortdesc = "TCP port of the migration stream",
		.longdesc = "The port on which the target's QEMU listens. Guests that may migrate "
			    "at the same time need different ones. With 0, libvirt chooses one. "
			    "ssh uses no such port.",
	},
	{
		.name = "migration_downtime",
		PARAM_INT(vm.downtime_ms, 0, 2000000),
		.default_value = G_STRINGIFY(DEFAULT_DOWNTIME_MS),
		.flags = PARAM_RELOADABLE,
		.verbs = MIGRATION_VERBS | V_STOP | V_MIGRATE_FROM | V_MIGRATE_RECOVER,
		.metavar = "MS",
		.shortdesc = "Migration downtime limit in milliseconds",
		.longdesc = "The highest downtime limit in milliseconds. QEMU switches over when "
			    "it expects to send the remaining dirty memory within its limit. That "
			    "starts at 30, and rises to this value if the guest needs it. Device "
			    "state, libvirt's protocol and, with a gate, the disk handoff take "
			    "additional time. The target logs this value and the downtime that "
			    "QEMU reports, which excludes the handoff. 0 means the default, as in "
			    "ocf:heartbeat:VirtualDomain.",
	},
	{
		.name = "migration_bandwidth",
		PARAM_INT(vm.bandwidth_mib, 0, 1000000),
		.default_value = "0",
		.flags = PARAM_RELOADABLE,
		.verbs = MIGRATION_VERBS | V_STOP,
		.shortdesc = "Migration bandwidth limit in MiB/s",
		.longdesc = "Maximum migration bandwidth in MiB/s, for all connections together. 0 "
			    "means unlimited.",
	},
	{
		.name = "migration_convergence",
		PARAM_ENUM(vm.convergence, { "none", VIRT_CONVERGE_NONE },
			   { "auto-converge", VIRT_CONVERGE_AUTO },
			   { "pause", VIRT_CONVERGE_PAUSE }),
		.default_value = "auto-converge",
		.flags = PARAM_RELOADABLE,
		.verbs = MIGRATION_VERBS,
		.shortdesc = "What to do if a migration does not converge",
		.longdesc = "What happens if the guest dirties memory faster than it can be sent. "
			    "With auto-converge, QEMU throttles the vCPUs, from 20% up to 99%; "
			    "each increase is logged. With pause, the guest runs at full speed for "
			    "two thirds of the available time and is then paused until the "
			    "migration completes. With none, the migration times out and the guest "
			    "stays on the source.\n"
			    "The available time is the migrate_to timeout less a reserve of a "
			    "quarter, at most one minute.",
	},
	{
		.name = "migration_parallel",
		PARAM_INT(vm.parallel, 0, 255),
		.default_value = "0",
		.flags = PARAM_RELOADABLE,
		.verbs = MIGRATION_VERBS | V_STOP,
		.shortdesc = "Number of parallel migration connections",
		.longdesc = "Number of parallel migration connections (multifd); 0 disables "
			    "multifd. This helps if one connection cannot saturate the network, "
			    "especially with tls, where each has its own encryption thread. It "
			    "costs CPU time on both nodes, and gains nothing if the network or "
			    "migration_bandwidth is the limit. Not available with ssh.",
	},
	{
		.name = "migration_retries",
		PARAM_INT(vm.retries, 0, 100),
		.default_value = "1",
		.flags = PARAM_RELOADABLE,
		.verbs = MIGRATION_VERBS | V_STOP,
		.shortdesc = "Number of migration retries",
		.longdesc = "How often a migration is rolled back and retried after its connection "
			    "or target has failed, within the migrate_to timeout. The guest keeps "
			    "running, and the target is given up to a minute to recover. With tcp "
			    "and tls, a connection also fails if it accepts no data for 30 s. A "
			    "migration that was refused or cancelled, timed out, or lost DRBD "
			    "replication is not retried.",
	},
	{
		.name = "handoff",
		PARAM_ENUM(vm.early_handoff, { "early", true }, { "ordered", false }),
		.default_value = "early",
		.flags = PARAM_RELOADABLE,
		.verbs = MIGRATION_VERBS | V_MIGRATE_FROM,
		.shortdesc = "Disk handoff mode",
		.longdesc = "How the disk is handed over while a migrating guest with a gate is "
			    "paused. With early, the source closes the gate and demotes, and the "
			    "target promotes and resumes the guest, without waiting for Pacemaker. "
			    "Pacemaker's own actions confirm this later, or complete whatever did "
			    "not succeed. It needs Ferry's libvirt hook: see ferry-host(7). With "
			    "ordered, Pacemaker's actions do it all in sequence, so the downtime "
			    "is longer, and includes any wait for other resources' actions. "
			    "Neither mode ever has two Primaries.",
	},

	{ PARAM_NODE, .verbs = DOMAIN_VERBS | V_WATCH },
	{
		.name = "instance",
		PARAM_STRING(vm.instance, param_name),
		.flags = PARAM_OPTION,
		.verbs = V_START | V_STOP | V_MONITOR | SOURCE_VERBS | V_MIGRATE_FROM | V_RELOAD |
			 V_WATCH,
		.env = "OCF_RESOURCE_INSTANCE",
		.shortdesc = "Pacemaker resource ID",
		.longdesc = "The Pacemaker resource ID. If it is given, monitor deletes each "
			    "completed migration from the operation history, where Pacemaker could "
			    "mistake it for one in progress.",
	},
	{
		PARAM_PROBE(vm.probe),
		.verbs = V_MONITOR,
		.longdesc = "This monitor is a probe. A cleanup after a failed migration, or right "
			    "after a start or migration, can make Pacemaker restart a healthy "
			    "guest. So from such a probe until a monitor finds the cluster idle, "
			    "stop checkpoints a guest with a gate regardless of stop_mode, unless "
			    "the resource has target-role=Stopped.",
	},
	{
		.name = "remote_node",
		PARAM_STRING(vm.remote_node, param_text),
		.flags = PARAM_OPTION,
		.verbs = V_START,
		.env = "OCF_RESKEY_CRM_meta_remote_node",
		.shortdesc = "The guest's name as a Pacemaker guest node",
	},
	{ PARAM_TARGET(target), .verbs = SOURCE_VERBS },
	{
		.name = "source",
		PARAM_STRING(source, param_name),
		.flags = PARAM_OPTION,
		.verbs = V_MIGRATE_FROM,
		.env = "OCF_RESKEY_CRM_meta_migrate_source",
		.metavar = "NODE",
		.shortdesc = "Migration source",
	},
	{
		.name = "id",
		PARAM_CHECKED(checkpoint_id, "ID", nonce_valid,
			      "expected 32 hexadecimal digits; see checkpoint list"),
		.flags = PARAM_OPTION,
		.verbs = CHECKPOINT_ID_VERBS,
		.shortdesc = "Checkpoint ID, as shown by checkpoint-list",
	},
	{ PARAM_LEVEL(level), .verbs = V_MONITOR | V_VALIDATE },
	{
		.name = "local",
		PARAM_FLAG(local),
		.flags = PARAM_OPTION,
		.verbs = V_DISCARD,
		.shortdesc = "Leave the memory that is on other nodes valid",
	},
	{
		PARAM_YES("Confirm the loss of the guest's memory"),
		.verbs = V_DISCARD | V_CHECKPOINT_DISCARD,
	},
	{ 0 },
};

/* Add each parameter in the agent's environment that is VirtualDomain's, and would be ignored. */
static void check_foreign(struct findings *findings)
{
	for (const struct virtualdomain_param *param = virtualdomain_params; param->name; param++) {
		const char *value = param_getenv(&(struct param){ .name = param->name });

		if (value && g_strcmp0(param->name, param->equivalent) != 0)
			error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
				  "%s=\"%.64s\": only VirtualDomain has that; use %s", param->name,
				  value, param->hint ? param->hint : param->equivalent);
	}
}

void vm_params_check_supported(const struct cli *cli, const struct params *params,
			       struct findings *findings)
{
	static const char fixed[] = "unset it; the switchover follows at most five iterations";
	const struct vm_opts *vm = &params->vm;
	const struct {
		const char *name;
		bool in_use;
		enum hypervisor_feature needs;
		const char *alternative;
	} table[] = {
		{ "gate", vm->gate, HYPERVISOR_HOLD,
		  "use DRBD's own devices: active-passive with checkpoint_store=volume:RESOURCE/N, "
		  "or dual-primary for live migration" },
		{ "checkpoint_freeze", vm->freeze, HYPERVISOR_GUEST_AGENT,
		  "unset it; the guest's kernel suspends itself" },
		{ "shutdown_mode", vm->shutdown_mode == VIRT_SHUTDOWN_AGENT, HYPERVISOR_GUEST_AGENT,
		  "use default or acpi" },
		{ "migration_bandwidth", vm->bandwidth_mib, HYPERVISOR_MIGRATION_CONTROL,
		  "limit the rate with tc(8)" },
		{ "migration_parallel", vm->parallel, HYPERVISOR_MIGRATION_CONTROL,
		  "unset it, for one connection" },
		{ "migration_downtime", vm->downtime_ms != DEFAULT_DOWNTIME_MS,
		  HYPERVISOR_MIGRATION_CONTROL, fixed },
		{ "migration_convergence", vm->convergence == VIRT_CONVERGE_PAUSE,
		  HYPERVISOR_MIGRATION_CONTROL, fixed },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(table); i++)
		if (table[i].in_use && !hypervisor_has(table[i].needs))
			cli_refuse(cli, table[i].name, findings_next(findings),
				   "not supported with %s; %s", hypervisor_get()->name,
				   table[i].alternative);
	if (cli_is_agent(cli))
		check_foreign(findings);
}

void vm_params_collect(const struct cli *cli, struct params *params, struct findings *findings)
{
	*params = (struct params){ .vm.node = cli_node(cli), .vm.deadline = cli_deadline(cli) };
	cli_collect_params(cli, params, findings);
	if (!cli_get(cli, "hypervisor"))
		params->vm.hypervisor = hypervisor_get()->system_uri;
	params->vm.keep_clock = !params->sync_time;
	if (params->vm.downtime_ms == 0)
		params->vm.downtime_ms = DEFAULT_DOWNTIME_MS;
}

int vm_params_read(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	vm_params_collect(cli, params, &findings);
	return findings_report(&findings, err);
}

int vm_params_check_migration(const struct cli *cli, const struct params *params,
			      struct ferry_error *err)
{
	if (params->vm.parallel > 0 && strcmp(params->vm.transport, "ssh") == 0)
		return cli_refuse(cli, "migration_parallel", err,
				  "ssh tunnels the migration through one connection; use 0, or the "
				  "transport tls or tcp");
	if (params->vm.network_suffix && params->vm.address_attribute)
		return cli_refuse(cli, "migration_network_suffix", err,
				  "migration_address_attribute is set too; use only one of them");
	return 0;
}
