/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry, the administrator's command: its tables of options and subcommands. */
#include "helpers/ferry/ferry.h"
#include "lib/admin/backup/export.h"

enum {
	V_CONFIGURE = 1 << 0,
	V_REMOVE = 1 << 1,
	V_NODE = 1 << 2,
	V_SETUP = 1 << 3,
	V_CONVERT = 1 << 4,
	V_STATUS = 1 << 5,
	V_CHECK = 1 << 6,
	V_MIGRATE = 1 << 7,
	V_EVACUATE = 1 << 8,
	V_CANCEL = 1 << 9,
	V_RECOVER = 1 << 10,
	V_LOG = 1 << 11,
	V_SAVE = 1 << 12,
	V_ADOPT = 1 << 13,
	V_INCOMING = 1 << 14,
	V_SETTLE = 1 << 15,
	V_ADMIT = 1 << 16,
	V_UPGRADE_DRBD = 1 << 17,
	V_VERIFY = 1 << 18,
	V_REPORT = 1 << 19,
	V_REPAIR = 1 << 20,
	V_EDIT = 1 << 21,
	V_RESTART = 1 << 22,
	V_CONSOLE = 1 << 23,
	V_DISK_LIST = 1 << 24,
	V_DISK_ADD = 1 << 25,
	V_DISK_GROW = 1 << 26,
	V_DISK_REMOVE = 1 << 27,
	V_BACKUP = 1 << 28,
	V_RESTORE = 1 << 29,
	V_EXPORT = 1 << 30,
};

#define DISK_VERBS (V_DISK_ADD | V_DISK_GROW | V_DISK_REMOVE)
#define GUEST_VERBS \
	~(V_NODE | V_INCOMING | V_SETUP | V_EVACUATE | V_ADMIT | V_UPGRADE_DRBD | V_REPORT | \
	  V_RESTORE | V_EXPORT)

static const struct param param_table[] = {
	{
		.name = "guest",
		PARAM_STRING(guest, param_domain),
		.verbs = GUEST_VERBS,
		.required_by = GUEST_VERBS & ~(V_STATUS | V_RECOVER | V_VERIFY | V_REPAIR),
		.shortdesc = "Domain or container name, usually given as the argument GUEST",
	},
	{
		.name = "source",
		PARAM_STRING(source, param_name),
		.flags = PARAM_REQUIRED,
		.verbs = V_EVACUATE,
		.metavar = "NODE",
		.shortdesc = "Node to move the guests from, usually given as an argument",
	},
	{
		.name = "target",
		PARAM_STRING(target, param_name),
		.verbs = V_CHECK | V_MIGRATE | V_EVACUATE,
		.metavar = "NODE",
		.shortdesc = "Node to move to, usually given as an argument",
	},
	{
		.name = "resource",
		PARAM_STRING(resource, param_name),
		.verbs = V_UPGRADE_DRBD,
		.shortdesc = "Only this DRBD resource, usually given as an argument",
	},
	{
		.name = "to_cluster",
		PARAM_STRING(to_cluster, param_name),
		.verbs = V_MIGRATE,
		.metavar = "HOST",
		.shortdesc = "Migrate with the disks to HOST's cluster, or to a single HOST",
	},
	{
		.name = "pool",
		PARAM_STRING(pool, param_name),
		.verbs = V_MIGRATE,
		.shortdesc = "libvirt's storage pool there, instead of DRBD or --vg",
	},
	{
		.name = "map_network",
		PARAM_STRING(map_network, param_text),
		.verbs = V_MIGRATE,
		.metavar = "OLD=NEW,...",
		.shortdesc = "Networks or bridges that have other names there",
	},
	{
		.name = "watch",
		PARAM_FLAG(watch),
		.verbs = V_STATUS,
		.shortdesc = "Show the status every two seconds, until interrupted",
	},
	{
		.name = "prometheus",
		PARAM_FLAG(prometheus),
		.verbs = V_STATUS,
		.shortdesc = "Print metrics for node_exporter's textfile collector",
	},
	{
		.name = "data",
		PARAM_FLAG(data),
		.verbs = V_VERIFY,
		.shortdesc = "First compare the replicas' data, which can take hours",
	},
	{
		.name = "ignore",
		PARAM_STRING(ignore, param_text),
		.verbs = V_VERIFY,
		.metavar = "CODE[:NAME],...",
		.shortdesc = "Findings to ignore: everywhere, or for one guest or node",
	},
	{
		.name = "output",
		PARAM_STRING(output, param_text),
		.verbs = V_REPORT,
		.metavar = "FILE",
		.shortdesc = "New archive, if not ferry-report-DATE-TIME.tar.gz",
	},
	{
		.name = "force",
		PARAM_FLAG(force),
		.verbs = V_MIGRATE | V_EVACUATE | V_ADOPT | V_RECOVER | V_CONVERT | V_CONFIGURE |
			 V_SAVE | V_CONSOLE,
		.shortdesc = "Accept a risk that has been named, such as a reboot",
		.longdesc = "Accept a reboot or a likely failure; with adopt, lost settings. With "
			    "recover, resume a guest that has arrived from a host that is lost for "
			    "good. With convert --to-plain, go on with the images although DRBD "
			    "may be newer. With configure, restore the checkpoint of a guest "
			    "that was removed, although nothing proves that its data is "
			    "unchanged. With save, ignore another command that is working on the "
			    "guest. With console, end another "
			    "session.",
	},
	{
		.name = "discard",
		PARAM_FLAG(discard),
		.verbs = V_RECOVER | V_CONVERT | V_SAVE,
		.shortdesc = "Give up memory or images that cannot be proved to be current",
		.longdesc = "With recover, give up memory that cannot be proved to match the disk. "
			    "With convert --abort, go on with DRBD although the images may be "
			    "newer. With save, replace changes that wait for a restart.",
	},
	{
		.name = "recreate",
		PARAM_FLAG(recreate),
		.verbs = V_RECOVER | V_CONVERT,
		.shortdesc = "Create a lost volume again, with the data of a peer",
		.longdesc = "If this node has lost a logical volume during a conversion, or while "
			    "a guest was arriving from another cluster, create it again. It gets "
			    "the data that a peer had when DRBD was last connected. A volume that "
			    "was deleted by mistake can then no longer be recovered.",
	},
	{
		.name = "incoming",
		PARAM_FLAG(incoming),
		.verbs = V_ADMIT,
		.shortdesc = "The domain is about to arrive by a migration",
	},
	{
		.name = "verbose",
		PARAM_FLAG(verbose),
		.verbs = V_LOG,
		.shortdesc = "List every trace event too",
	},
	{
		.name = "config",
		PARAM_STRING(config, param_path),
		.verbs = V_CONFIGURE | V_REMOVE | V_RESTORE,
		.shortdesc = "Domain XML file, if not " CONFIG_DIR "/GUEST.xml or the backup's",
	},
	{
		.name = "params",
		PARAM_STRING(params, param_text),
		.verbs = V_CONFIGURE | V_CONVERT | V_ADOPT | V_MIGRATE | V_RESTORE,
		.metavar = "'NAME=VALUE...'",
		.shortdesc = "Parameters of the guest's resource agent",
		.longdesc = "Parameters of the guest's resource, separated by spaces and quoted as "
			    "in the shell. See ocf_ferry_vm(7), ocf_ferry_colo(7) and "
			    "ocf_ferry_container(7). With checkpoint_peers, a clone of "
			    "ocf:ferry:receiver is configured too.",
	},
	{
		.name = "assume_shared",
		PARAM_STRING(assume_shared, param_text),
		.verbs = V_CONFIGURE | V_ADOPT | V_MIGRATE,
		.metavar = "DISK,...",
		.shortdesc = "Disks, such as vda, that are shared although nothing proves it",
		.longdesc = "Take these disks, named by their targets such as vda, for the same on "
			    "all hosts, where that can be neither proved nor disproved. If one is "
			    "not the same, the guest will run on other data.",
	},
	{
		.name = "firmware_from",
		PARAM_STRING(firmware_from, param_name),
		.verbs = V_ADOPT,
		.metavar = "NODE",
		.shortdesc = "Node on which a stopped guest has last run",
		.longdesc = "If the nodes have different UEFI variables or TPM state for a stopped "
			    "guest, take those of this node. They will replace the other node's.",
	},
	{
		.name = "dual_primary",
		PARAM_STRING(dual_primary, param_name),
		.verbs = V_CONFIGURE,
		.metavar = "RESOURCE",
		.shortdesc = "Promote this DRBD resource on both nodes to migrate",
		.longdesc = "Promote this DRBD resource on both nodes during a live migration. A "
			    "standby or shutdown moves such a guest by checkpoint, so stop_mode "
			    "defaults to checkpoint and, without a checkpoint_store, "
			    "checkpoint_peers to all. Unless stop_mode is given, "
			    "shutdown_if_disabled defaults to true.",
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
		PARAM_STRING(peer, param_name_list),
		.verbs = V_CONFIGURE | V_CONVERT | V_MIGRATE | V_RESTORE,
		.metavar = "NODE",
		.shortdesc = "Node for the second replica, if there is more than one other",
		.longdesc = "The node for the second replica, if the cluster has more than one "
			    "other. With DRBD 9, give this twice for three replicas.",
	},
	{
		.name = "tiebreaker",
		PARAM_STRING(tiebreaker, param_name),
		.verbs = V_CONVERT | V_RESTORE,
		.metavar = "NODE",
		.shortdesc = "Node that takes part in DRBD 9's quorum, without a disk",
	},
	{
		.name = "node",
		PARAM_STRING(node, param_name),
		.verbs = V_REPAIR,
		.metavar = "NODE",
		.shortdesc = "Repair only the replicas on this node",
	},
	{
		.name = "replace",
		PARAM_STRING(replace, param_name),
		.verbs = V_REPAIR,
		.metavar = "NODE",
		.shortdesc = "The lost node whose replicas --node takes over",
	},
	{
		.name = "add",
		PARAM_FLAG(add),
		.verbs = V_REPAIR,
		.shortdesc = "Give --node a further replica (DRBD 9)",
	},
	{
		.name = "keep",
		PARAM_STRING(keep, param_name),
		.verbs = V_REPAIR | V_BACKUP,
		.metavar = "NODE|N",
		.shortdesc = "Node whose data is right (repair); how many (backup)",
	},
	{
		.name = "files_from",
		PARAM_STRING(files_from, param_name),
		.verbs = V_REPAIR,
		.metavar = "NODE",
		.shortdesc = "The node whose DRBD file and domain XML are right",
	},
	{
		.name = "save",
		PARAM_STRING(save, param_path),
		.verbs = V_REPAIR,
		.metavar = "DIR",
		.shortdesc = "First copy the data that --keep gives up to this directory",
	},
	{
		.name = "overwrite",
		PARAM_STRING(overwrite, param_path),
		.verbs = V_REPAIR,
		.metavar = "DEVICE,...",
		.shortdesc = "Backing devices on --node whose content may be lost",
	},
	{
		.name = "vg",
		PARAM_STRING(vg, param_name),
		.verbs = V_CONVERT | V_MIGRATE | V_REPAIR | V_DISK_ADD | V_RESTORE,
		.shortdesc = "LVM volume group for new volumes, if there is more than one",
	},
	{
		.name = "thin_pool",
		PARAM_STRING(thin_pool, param_name),
		.verbs = V_CONVERT | V_DISK_ADD | V_RESTORE,
		.metavar = "POOL",
		.shortdesc = "Thin pool in that volume group for new volumes",
	},
	{
		.name = "network",
		PARAM_STRING(network, param_text),
		.verbs = V_CONVERT | V_MIGRATE | V_REPAIR | V_RESTORE,
		.metavar = "ADDRESS/PREFIX",
		.shortdesc = "Network for DRBD, if not that of the nodes' names",
	},
	{
		.name = "bandwidth",
		PARAM_INT(bandwidth_mib, 1, REPLICA_BANDWIDTH_MAX),
		.verbs = V_CONVERT | V_MIGRATE | V_BACKUP,
		.shortdesc = "Limit for the copy, and after convert for resyncs, in MiB/s",
	},
	{
		.name = "in_place",
		PARAM_FLAG(in_place),
		.verbs = V_CONVERT,
		.shortdesc = "Put DRBD under the logical volumes, without a copy",
		.longdesc = "The guest pauses while its memory is saved and restored. This is "
			    "implied on Xen.",
	},
	{
		.name = "no_wait",
		PARAM_FLAG(no_wait),
		.verbs = V_CONVERT | V_REPAIR,
		.shortdesc = "Let DRBD synchronize in the background",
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
		.verbs = V_CONVERT | V_EDIT | DISK_VERBS | V_RESTORE,
		.shortdesc = "Undo what an interrupted run has left unfinished",
	},
	{
		.name = "directory",
		PARAM_STRING(directory, param_path),
		.default_value = DEFAULT_IMAGE_DIR,
		.verbs = V_CONVERT,
		.shortdesc = "Where --to-plain and --abort put new images",
	},
	{
		.name = "file",
		PARAM_STRING(file, param_text),
		.verbs = V_EDIT,
		.metavar = "FILE",
		.shortdesc = "New domain XML, usually given as an argument",
	},
	{
		.name = "disk",
		PARAM_STRING(disk, param_name),
		.verbs = DISK_VERBS,
		.flags = PARAM_REQUIRED,
		.shortdesc = "The disk's target, such as vdb, usually given as an argument",
	},
	{
		.name = "size",
		PARAM_STRING(size, param_text),
		.verbs = V_DISK_ADD | V_DISK_GROW,
		.flags = PARAM_REQUIRED,
		.metavar = "SIZE",
		.shortdesc = "Size such as 512M, 20G or 1T, usually given as an argument",
	},
	{
		.name = "purge",
		PARAM_FLAG(purge),
		.verbs = V_REMOVE,
		.shortdesc = "Also delete the guest's volumes, files and checkpoints",
	},
	{
		.name = "path",
		PARAM_STRING(path, param_text),
		.verbs = V_BACKUP | V_RESTORE,
		.flags = PARAM_REQUIRED,
		.metavar = "DIR",
		.shortdesc = "Directory for backups, or of one, usually given as an argument",
	},
	{
		.name = "incremental",
		PARAM_FLAG(incremental),
		.verbs = V_BACKUP,
		.shortdesc = "Store only what differs from the latest backup",
	},
	{
		.name = "verify",
		PARAM_FLAG(verify),
		.verbs = V_BACKUP | V_RESTORE,
		.shortdesc = "Read the backup back; with restore, do nothing else",
	},
	{
		.name = "scratch",
		PARAM_STRING(scratch, param_path),
		.verbs = V_BACKUP,
		.metavar = "DIR",
		.shortdesc = "Where the guest's node keeps overwritten blocks meanwhile",
	},
	{
		.name = "as",
		PARAM_STRING(as, param_domain),
		.flags = PARAM_NOT_EMPTY,
		.verbs = V_RESTORE,
		.shortdesc = "Restore a copy, with its own name, UUID and MAC addresses",
	},
	{
		.name = "dry_run",
		PARAM_FLAG(dry_run),
		.verbs = ~(V_NODE | V_INCOMING | V_STATUS | V_CHECK | V_CANCEL | V_LOG | V_SAVE |
			   V_SETTLE | V_ADMIT | V_VERIFY | V_REPORT | V_RESTART | V_CONSOLE |
			   V_DISK_LIST | V_BACKUP | V_EXPORT),
		.shortdesc = "Check everything and list the changes, but make none",
	},
	{
		PARAM_YES("Do not ask first; ferry remove may stop a running guest"),
		.verbs = V_REMOVE | V_SETUP | V_ADOPT | V_REPAIR | V_DISK_REMOVE | V_RESTORE,
	},
	{ 0 },
};

static const char setup_text[] =
	"Prepare every node: TLS certificates for libvirt and QEMU, "
	"libvirt's TLS socket and hook, LVM's filter, AppArmor, firewalld, "
	"and the order of a shutdown. SELinux is only checked. "
	"Then connect from each node to libvirt on "
	"every other one. The socket is opened for the cluster's nodes "
	"only, and each DRBD resource of a guest gets a shared secret if "
	"it has none. Guests keep running.\n"
	"All nodes are checked and their changes are listed first; on a "
	"terminal, they must be confirmed. A cluster without fencing is "
	"refused. A node without libvirt or Ferry is skipped.\n"
	"Run it again after adding or removing a node or an address. Only "
	"what is missing is done.";

static const char convert_text[] =
	"Copy the disks of a running or stopped libvirt domain to a new DRBD resource, and add the "
	"guest to the cluster. Run this on the guest's node. All nodes are checked first. A "
	"running guest is only paused for a moment, to switch to the copies. The original images "
	"are kept. With --in-place, and on Xen, DRBD is put under its logical volumes instead.\n"
	"If this is interrupted, run it again to continue, or with --abort to undo it. The choices "
	"of the first run stay in force, except for --bandwidth and --no-wait. Until then, "
	"ferry status shows the job on every node, and other commands refuse the guest.\n"
	"With --to-plain, copy the disks to new qcow2 images, take the guest out of the cluster, "
	"and define it in libvirt. It keeps running. DRBD's backing devices are kept.";

static const char configure_text[] =
	"Print the guest's resources and constraints. The storage configuration follows from the "
	"disks in its domain XML, the timeouts from its memory, and the nodes that may run it from "
	"its DRBD resource or from peers. The agents validate this node, and the other guests are "
	"checked for the same name, UUID or disk. The other nodes must prove, through root's ssh, "
	"that they share each writable disk that is not on DRBD. A problem is a warning.\n"
	"With --apply, a problem is an error. Otherwise whatever the cluster lacks is added in one "
	"transaction, and Pacemaker starts a new guest. Existing resources and constraints are "
	"never changed, so this can be repeated.";

static const char remove_text[] =
	"Stop the guest as its stop_mode says, then its gate or file "
	"system, then its disk. Then delete these resources, and the "
	"constraints that name them, in one transaction. If this is "
	"interrupted, run it again. GUEST is a domain name, or else a "
	"resource ID.\n"
	"Nothing is changed if another resource would have to stop too, "
	"or if one of these is in a group, resource set, tag or ACL.\n"
	"The disks, their owner record, the domain XML and any "
	"checkpoint are kept, so configure can add the guest again. A "
	"running container is shut down instead of saved, and so is a "
	"domain that has shutdown_if_disabled, or neither a gate nor a "
	"checkpoint volume.\nWith --purge, the volumes, DRBD files, XML and checkpoints that Ferry "
	"has made for a guest behind a gate are listed, and after asking deleted on all nodes. "
	"That also works for a guest that has been removed already.";

static const char status_text[] =
	"Print a line for each guest, or for GUEST: its node and state, "
	"with the progress of a migration; whether its disk is "
	"redundant, with the progress of a resync; its checkpoint; the "
	"downtime of its last move; and what needs attention. A node or "
	"daemon that does not answer is named in a warning, and the rest "
	"is shown.\nA guest is redundant if its replica is up to date, and another node could "
	"start it now. That is unknown if the node or its libvirt does not answer.\n"
	"A checkpoint is shown as stale if the guest is proved to be in a later epoch.\n"
	"A warning names each unfinished job, such as a conversion, and how to finish it.";

static const char verify_text[] =
	"Find out whether every guest, or GUEST, would survive the loss of any one node. This "
	"checks fencing and quorum, the replicas, the nodes' files, versions, certificates, memory "
	"and space, and what Pacemaker's scheduler would do. Nothing is changed.\n"
	"Each finding has a severity, a code and a fix; doc/howto/monitor.md lists them. The exit "
	"status is that of a monitoring plugin: 0 without findings, 1 for a warning, 2 for a "
	"critical finding, and 3 if the answer is unknown or the command is wrong.";

static const char check_text[] = "Say whether a move to TARGET would be live, by checkpoint or a "
				 "reboot, or would fail. Pacemaker's scheduler is run on a copy of "
				 "the CIB, and both nodes are checked. Each finding is a line. "
				 "Nothing is changed. The exit status is 0 only if the guest would "
				 "keep its memory.\nWithout TARGET, of the nodes that would take "
				 "the guest, that with the fewest resources is chosen.";

static const char migrate_text[] =
	"Check as ferry check does, move the guest by a location "
	"constraint, show the progress and the downtime, and delete the "
	"constraint. It is kept only if the guest would move again "
	"without it. A move that would lose the guest's memory, or "
	"fail, is refused.\nIf the migration fails and the guest runs "
	"on, Pacemaker is made to manage it there again. Ctrl-C is the "
	"same as ferry cancel. QEMU reports no downtime for a COLO guest.\n"
	"With --to-cluster, migrate the guest live and with its disks to "
	"another cluster or host, through root's ssh. Run this on the guest's host, which need not "
	"be in a cluster either. Both ends are checked first. A cluster puts the disks on DRBD, "
	"and a single host into qcow2 images, or logical volumes with --vg. Disks that both ends "
	"share are not copied. The guest's old disks are kept, but nothing can start it from them.";

static const char evacuate_text[] = "Migrate each guest on SOURCE, one after the other. One that "
				    "cannot move is left there, and the exit status is then 1. The "
				    "node is not put into standby.";

static const char cancel_text[] = "Cancel a live migration before its switchover, however it was "
				  "started. The guest keeps running on its node, and the move's "
				  "constraint and the failed action are cleaned up. A move by "
				  "checkpoint can be cancelled only until Pacemaker has begun it.";

static const char repair_text[] =
	"Restore the redundancy of GUEST, or of all guests, while they run. The command finds the "
	"good replica, shows its plan and asks. It copies DRBD files and domain XML that are "
	"missing or differ, creates logical volumes that are missing, starts and connects the "
	"replicas, and shows the progress of the resync. It refuses if no replica is provably "
	"good, and never writes to the good one. If it is interrupted, run it again.\n"
	"After a split brain, or if a verification has found differences, it describes each "
	"replica, and does nothing without --keep. If the guest runs on data that is given up, it "
	"is stopped and booted again.\n"
	"With --vg, the replicas that are stopped get new volumes in that group. The exit status "
	"is 0 if each guest could fail over afterwards. See doc/howto/recover.md.";

static const char recover_text[] =
	"Say what has failed and where the guest is. Then make "
	"Pacemaker manage it there again, showing each step as a "
	"command. A domain that a failed migration has left beside the "
	"running guest is destroyed. If the only domain is in doubt, "
	"nothing is done without --discard. The exit status is 1, with the reason, if a failure is "
	"left or has come back, or if DRBD needs a repair, as after a split brain.\nAfter an "
	"interrupted migrate --to-cluster, complete "
	"or undo it at both ends; run this on either of the two hosts. Without GUEST, do that for "
	"all such migrations. If the destination is lost for good, --discard at the source forgets "
	"it, and boots the guest from its old disks unless the migration was committed. If the "
	"source is, --force at the destination resumes the guest; first make sure that the "
	"source's cluster neither runs it nor can start it.";

static const char log_text[] =
	"Show the guest's last migration or stop, and what has followed, "
	"from the traces of all nodes: a bar for each action and for each "
	"phase, the reasons of failures, and the downtime. The nodes' "
	"clocks must agree.\nThe downtime of a live migration is QEMU's "
	"switchover plus the handoff of the disk. Further bars show a raised "
	"downtime limit, throttling and a forced pause, with their last values.";

static const char report_text[] =
	"Write one archive with each node's versions, state, configuration and recent logs. Keys, "
	"passwords and the guests' memory are left out. Pacemaker need not be running. A node that "
	"does not answer is named in a warning, and the archive is written without it.";

static const char save_text[] = "Write the definition of the running guest, with the changes that "
				"were made by virsh or virt-manager, to its config on every node "
				"that may run it. Each old file is kept, with ~ after its name.";

static const char adopt_text[] = "Turn the ocf:heartbeat:VirtualDomain resource GUEST into an "
				 "ocf:ferry:vm. Its ID, meta-attributes, utilization and "
				 "constraints are kept, and its parameters are translated. The "
				 "changes are listed first, and must be confirmed.\nIf its disks "
				 "are the volumes of a linbit:drbd resource on logical volumes, "
				 "that is converted too, and the guest is put behind a gate: it is "
				 "paused while its memory is saved and restored. Any other guest "
				 "keeps running.\nIf this is interrupted, run it again.";

static const char upgrade_drbd_text[] =
	"Load DRBD 9, and prepare for it each of this node's DRBD resources that has Ferry's "
	"handler, or only RESOURCE. The node must be in standby. Files are rewritten, with node "
	"IDs, and the old ones are kept with ~ after their names. The metadata is converted, and "
	"gets room for three peers. No data is touched, and no full resync follows. This also "
	"serves resources that run on DRBD 9 already.\n"
	"If this is interrupted, run it again. --dry-run changes nothing but the loaded module.";

static const char edit_text[] =
	"Open the guest's XML in $VISUAL or $EDITOR, or take it from FILE; - is the standard "
	"input. Every node that may run the guest checks it. Then all of them get it, or none "
	"does, and each old file is kept with ~ after its name. What libvirt can change in a "
	"running guest is applied at once, and the rest waits for ferry restart.\nIf this is "
	"interrupted, run it again, or give all nodes the same file with --abort.";

static const char restart_text[] =
	"Have Pacemaker stop and start the guest, to apply the changes to its XML. With "
	"stop_mode=checkpoint, it is shut down instead of saved. If this is interrupted, the guest "
	"may stay stopped until it is run again.";

static const char console_text[] = "Open the guest's console with virsh, through root's ssh if it "
				   "is on another node. Ctrl-] ends "
				   "the session, and so does a migration.";

static const char disk_list_text[] =
	"Print each disk's name, bus and size, and its volumes on the nodes. The verbs that begin "
	"with disk can be written as two words.";

static const char disk_add_text[] =
	"Add an empty DISK, such as vdb, to a running or stopped guest behind a gate. It becomes a "
	"further volume of the guest's DRBD resource. Without --vg, each node uses the volume "
	"group and any thin pool of the first disk. A disk that cannot be hot-plugged appears "
	"after ferry restart.\nAll replicas must be in sync. If this is interrupted, run it again "
	"on any node, or add --abort to undo it. The guest can fail over meanwhile.";

static const char disk_grow_text[] = "Grow DISK to SIZE, or by +SIZE, on all nodes, and tell the "
				     "guest if it is running. The new space reads as zeros. A disk "
				     "cannot shrink. Interruptions are handled as with disk-add.";

static const char disk_remove_text[] =
	"After asking, unplug DISK, remove it from the XML and from DRBD, and delete those of its "
	"logical volumes that Ferry has made. The first disk cannot be removed. Interruptions are "
	"handled as with disk-add.";

static const char backup_text[] =
	"Write one point in time of a running or stopped guest to a new directory in PATH/GUEST on "
	"this node, as qcow2 files and a manifest with checksums. PATH/GUEST/LATEST names it. With "
	"a guest agent, the file systems are frozen for an instant.\nA backup that fails or is "
	"interrupted leaves the guest and the earlier backups as they are. A standby cancels it. "
	"See doc/howto/backup.md.";

static const char restore_text[] =
	"Verify the backup in the directory PATH. If the cluster has its guest, ask, stop that, "
	"replace its disks, XML and firmware state, and let it boot. Otherwise, or under the name "
	"--as, create a stopped guest on new volumes, with the options of ferry convert.\nIf this "
	"is interrupted, run it again: the guest cannot boot from half-restored disks. Before the "
	"first write, --abort undoes it.";

static const char export_text[] = "Used by ferry backup and restore, through ssh.";

static const struct cli_verb verbs[] = {
	{
		.name = "status",
		.id = V_STATUS,
		.flags = VERB_SLOW | VERB_QUIET,
		.args = { "guest" },
		.run = cmd_status,
		.shortdesc = "Show where the guests are, and what needs attention",
		.longdesc = status_text,
	},
	{
		.name = "verify",
		.id = V_VERIFY,
		.flags = VERB_SLOW | VERB_DAYS | VERB_QUIET | VERB_PLUGIN,
		.args = { "guest" },
		.run = cmd_verify,
		.shortdesc = "Check that every guest would survive the loss of a node",
		.longdesc = verify_text,
	},
	{
		.name = "check",
		.id = V_CHECK,
		.flags = VERB_SLOW | VERB_QUIET,
		.args = { "guest", "target" },
		.run = cmd_check,
		.shortdesc = "Predict what a migration would do, and why",
		.longdesc = check_text,
	},
	{
		.name = "migrate",
		.id = V_MIGRATE,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest", "target" },
		.run = cmd_migrate,
		.shortdesc = "Move a guest to another node, with its memory",
		.longdesc = migrate_text,
	},
	{
		.name = "evacuate",
		.id = V_EVACUATE,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "source", "target" },
		.run = cmd_evacuate,
		.shortdesc = "Move all guests away from a node",
		.longdesc = evacuate_text,
	},
	{
		.name = "cancel",
		.id = V_CANCEL,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_cancel,
		.shortdesc = "Cancel a migration",
		.longdesc = cancel_text,
	},
	{
		.name = "recover",
		.id = V_RECOVER,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_recover,
		.shortdesc = "Explain a failure, and take the safe steps",
		.longdesc = recover_text,
	},
	{
		.name = "repair",
		.id = V_REPAIR,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest" },
		.run = cmd_repair,
		.shortdesc =
			"Restore redundancy after the loss of a disk or a node, or a split brain",
		.longdesc = repair_text,
	},
	{
		.name = "log",
		.id = V_LOG,
		.flags = VERB_SLOW | VERB_QUIET,
		.args = { "guest" },
		.run = cmd_log,
		.shortdesc = "Show the timeline of a guest's last move",
		.longdesc = log_text,
	},
	{
		.name = "report",
		.id = V_REPORT,
		.flags = VERB_SLOW | VERB_QUIET,
		.args = { "output" },
		.run = cmd_report,
		.shortdesc = "Collect what a bug report needs from all nodes",
		.longdesc = report_text,
	},
	{
		.name = "disk-list",
		.id = V_DISK_LIST,
		.flags = VERB_SLOW | VERB_QUIET,
		.args = { "guest" },
		.run = cmd_disk_list,
		.shortdesc = "List a guest's disks",
		.longdesc = disk_list_text,
	},
	{
		.name = "disk-add",
		.id = V_DISK_ADD,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest", "disk", "size" },
		.run = cmd_disk_add,
		.shortdesc = "Add a replicated disk to a guest",
		.longdesc = disk_add_text,
	},
	{
		.name = "disk-grow",
		.id = V_DISK_GROW,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest", "disk", "size" },
		.run = cmd_disk_grow,
		.shortdesc = "Enlarge a guest's disk",
		.longdesc = disk_grow_text,
	},
	{
		.name = "disk-remove",
		.id = V_DISK_REMOVE,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest", "disk" },
		.run = cmd_disk_remove,
		.shortdesc = "Remove a disk from a guest, and delete it",
		.longdesc = disk_remove_text,
	},
	{
		.name = "edit",
		.id = V_EDIT,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest", "file" },
		.run = cmd_edit,
		.shortdesc = "Change a guest's XML on all nodes",
		.longdesc = edit_text,
	},
	{
		.name = "restart",
		.id = V_RESTART,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_restart,
		.shortdesc = "Shut a guest down, and boot it from its XML",
		.longdesc = restart_text,
	},
	{
		.name = "console",
		.id = V_CONSOLE,
		.flags = VERB_SLOW | VERB_QUIET,
		.args = { "guest" },
		.run = cmd_console,
		.shortdesc = "Connect to a guest's serial console",
		.longdesc = console_text,
	},
	{
		.name = "backup",
		.id = V_BACKUP,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "guest", "path" },
		.run = cmd_backup,
		.shortdesc = "Back up a guest's disks, XML and firmware state",
		.longdesc = backup_text,
	},
	{
		.name = "restore",
		.id = V_RESTORE,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "path" },
		.run = cmd_restore,
		.shortdesc = "Restore a guest from a backup",
		.longdesc = restore_text,
	},
	{
		.name = "save",
		.id = V_SAVE,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_save,
		.shortdesc = "Save a running guest's definition on all nodes",
		.longdesc = save_text,
	},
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
		.name = "adopt",
		.id = V_ADOPT,
		.flags = VERB_SLOW,
		.args = { "guest" },
		.run = cmd_adopt,
		.shortdesc = "Take over a guest from VirtualDomain",
		.longdesc = adopt_text,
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
		.name = "upgrade-drbd",
		.id = V_UPGRADE_DRBD,
		.flags = VERB_SLOW | VERB_DAYS,
		.args = { "resource" },
		.run = cmd_upgrade_drbd,
		.shortdesc = "Convert this node's files and metadata for DRBD 9",
		.longdesc = upgrade_drbd_text,
	},
	{
		.name = CROSS_VERB,
		.id = V_INCOMING,
		.flags = VERB_SLOW | VERB_DAYS | VERB_INTERNAL,
		.run = cmd_incoming,
		.shortdesc = "Internal: receive a guest from another cluster's ferry",
		.longdesc = "Used by ferry migrate --to-cluster, through ssh.",
	},
	{
		.name = EXPORT_VERB,
		.id = V_EXPORT,
		.flags = VERB_SLOW | VERB_DAYS | VERB_QUIET | VERB_INTERNAL,
		.run = cmd_export,
		.shortdesc = "Internal: serve a guest's disks to another ferry",
		.longdesc = export_text,
	},
	{
		.name = "admit",
		.id = V_ADMIT,
		/*
		 * VERB_SLOW lets the verb's own deadlines expire first. They end in a refusal,
		 * whereas the hook would admit the domain after the watchdog's timeout.
		 */
		.flags = VERB_SLOW | VERB_QUIET | VERB_INTERNAL,
		.run = cmd_admit,
		.shortdesc = "Internal: refuse virsh start and migrate for the cluster's guests",
		.longdesc = "Used by libvirt's hook; see ferry-host(7). Read a domain's XML from "
			    "stdin, and exit with 4 if libvirt must not start it.",
	},
	{
		.name = "settle",
		.id = V_SETTLE,
		.flags = VERB_SLOW | VERB_QUIET | VERB_INTERNAL,
		.args = { "guest" },
		.run = cmd_settle,
		.shortdesc = "Internal: return a guest to Pacemaker if its migration fails",
		.longdesc = "Started by the migrate_to action of ocf:ferry:vm. It logs to syslog.",
	},
	{
		.name = "node",
		.id = V_NODE,
		.flags = VERB_SLOW | VERB_QUIET | VERB_INTERNAL,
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
	/* The JSON output of evacuate has a list of guests even after an invalid option. */
	.strict_verbs = ~V_EVACUATE,
	.params_size = sizeof(struct params),
	.read_params = cli_read_params,
	.interactive = true,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
