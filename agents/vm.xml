<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!DOCTYPE resource-agent SYSTEM "../ferry/ra-api-1.1.dtd">
<resource-agent name="vm" version="0.1">
<version>1.1</version>
<longdesc lang="en">
A guest (libvirt domain) that Pacemaker moves between nodes without losing its memory.

Behind a gate (parameter gate) the guest's disks are the volumes of one DRBD resource, which QEMU opens as
/dev/mapper/ferry-RESOURCE-VOLUME. A planned move (crm resource move, crm node standby) is then a live migration, and
DRBD never has two Primaries: the guest arrives paused, the disk follows, and ocf:ferry:gate lets the guest run when the
stamp on the disk shows that this copy of its memory belongs to it. allow-two-primaries stays off.

The monitor reports a guest that its user has paused, or that is still paused behind its open gate, as degraded (190),
not as failed: Pacemaker lists it, and leaves it alone. The same goes for a guest that writes to an
overlay instead of DRBD, and for an unknown state. Dumps, snapshots, backups and suspend to RAM are
normal operation. A running guest is identified by the UUID that it had when it was started or
found, so it is still monitored and stopped after its XML or these parameters were edited.

A guest usually needs three resources: a promotable clone of ocf:ferry:drbd, an ocf:ferry:gate, and this one with
allow-migrate=true. The file single-primary.crm among Ferry's examples has them and the constraints between them, ready
to load. Set config (or domain), gate and the timeouts, and give migrate_to on-fail=block.

A guest behind a gate must have: raw disks on its own gate, cache none or directsync, error_policy
stop, a uuid, no autostart, no managed save, no on_crash=restart, and nothing that ties it to its host: no UEFI
variables (a stateless loader has none), no TPM, no devices or directories of the host, no writable file outside the
gate (instead of a serial console to a file, use one of type pty with a log). Images that the guest only reads (CD-ROM,
kernel) must be the same on every node. The XML must state the geometry of an IDE or SATA disk. validate-all refuses
anything else and says what to change. A move checks the guest as it is at that moment, with disks that were plugged in
later. Leave gate empty for a guest whose storage needs none, because both nodes can use it at once.

stop_mode, handoff, peers, sync_time and all parameters that begin with checkpoint_, on_ or migration_ can be changed
while the guest runs; if any other parameter changes, Pacemaker restarts the guest. An invalid value does not harm a
running guest: crm_mon lists the guest as degraded, with the reason, a stop uses the default instead, and a move is
refused.
</longdesc>
<shortdesc lang="en">A guest that moves between nodes without losing its memory</shortdesc>
<parameters>
<parameter name="config" unique="0" required="0">
<longdesc lang="en">
Absolute path of the domain's XML, the same file on every node that may run the guest. Give config or domain. Ferry
creates the guest from this file as a transient domain, which is the safer way: nothing outside the cluster can start
it. A node that has lost the file can still monitor and stop the guest, and gets the file back when the guest comes to
it. Ferry never changes a file that exists; if it is not the one that the guest was started from, the log says so.
</longdesc>
<shortdesc lang="en">path of the domain XML</shortdesc>
<content type="string" default=""/>
</parameter>
<parameter name="domain" unique="0" required="0">
<longdesc lang="en">
Name of a domain that is defined in libvirt on every node that may run the guest. Not needed if config is given. A node
that has lost the definition gets it back when the guest moves there. A managed save of the domain (virsh managedsave)
is never restored, because the disk may be newer: a start keeps the file under another name, and logs that name.
</longdesc>
<shortdesc lang="en">name of a defined domain</shortdesc>
<content type="string" default=""/>
</parameter>
<parameter name="gate" unique="0" required="0">
<longdesc lang="en">
DRBD resource whose volumes are the guest's disks: the same value as drbd_resource of its ocf:ferry:gate and
ocf:ferry:drbd. Empty: the guest has no gate, for example because both nodes can use its storage at once.
</longdesc>
<shortdesc lang="en">DRBD resource of the guest's gate</shortdesc>
<content type="string" default=""/>
</parameter>
<parameter name="peers" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Names of the nodes that may run a guest without a gate, separated by blanks. Empty: every node of the cluster. Before a
start, Ferry asks libvirt on each of these nodes that is online whether the guest runs there; if one does not answer,
the guest is not started, so each needs a libvirt that can be reached. Keep the guest off all other nodes with location
constraints. With a volume as checkpoint_store and peers empty, no node is asked: the guest's disk is on the same DRBD
resource, and only its Primary can open it. Where two Primaries are allowed, name the nodes. Behind a gate peers must be
empty, because the DRBD resource names the nodes.
</longdesc>
<shortdesc lang="en">nodes that may run a guest without a gate</shortdesc>
<content type="string" default=""/>
</parameter>
<parameter name="hypervisor" unique="0" required="0">
<longdesc lang="en">
URI by which each node reaches its own libvirt, which runs the guest. Only the system instance of
the QEMU driver is supported: qemu:///system, optionally with a transport and parameters.
</longdesc>
<shortdesc lang="en">libvirt URI of this node</shortdesc>
<content type="string" default="qemu:///system"/>
</parameter>
<parameter name="stop_mode" unique="0" required="0" reloadable="1">
<longdesc lang="en">
How a stop ends the guest. shutdown asks the guest's operating system to power off, every 3 s, and ends the guest by force when
only a fifth of the action's time, 30 s at most, is left. checkpoint saves the guest's RAM to checkpoint_store and ends
the guest; the next start resumes it from there, unless the guest has run since. destroy ends the guest at once. Memory
that is held for an unfinished move is saved on the node whatever stop_mode says; if that fails, on_full decides. While
a guest is stopped with its memory saved, nothing else may write to its disk: Ferry does not notice that. Give op stop
and op start (for a volume the gate's op start too) the time to write and read the RAM. On shared storage without DRBD,
the cluster's configuration records which run the disk belongs to. After setting the configuration back (by restoring a
backup, by pcs cluster cib-push --config or crm configure load replace of an older file, or by committing an old shadow
CIB), discard the memory that was saved before: ferry-vm discard, with checkpoint_store as --checkpoint-store.
</longdesc>
<shortdesc lang="en">how to stop the guest</shortdesc>
<content type="string" default="shutdown"/>
</parameter>
<parameter name="checkpoint_store" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Where checkpoints are kept: a directory or a volume. A directory is given by its absolute path. If it is local to the
node, a start on another node fetches the checkpoint from there while this node is online; all nodes can also share one
directory. volume:RESOURCE/NUMBER is a volume of the guest's own DRBD resource that is used raw: memory and disk are
then promoted together, and the memory survives the loss of the node that saved it. The volume must be 40 MiB larger
than the guest's RAM and must not be one of the guest's disks: its contents are overwritten.
</longdesc>
<shortdesc lang="en">where saved memory is kept</shortdesc>
<content type="string" default="/var/lib/ferry/checkpoint"/>
</parameter>
<parameter name="checkpoint_peers" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Nodes that get a copy of each checkpoint while it is written: their names, separated by blanks, or all for every node
that may run the guest. Empty: none. After a stop the memory is then already where the next start may be, and survives
the loss of the node that saved it. A node that cannot run the guest can keep a copy, too. Needs ocf:ferry:receiver on
these nodes and on this one, and a directory as checkpoint_store, which the receiver's parameter stores must name. A
copy that fails is logged, and does not fail the stop. Give op stop the time for the copies.
</longdesc>
<shortdesc lang="en">nodes that get copies of saved memory</shortdesc>
<content type="string"/>
</parameter>
<parameter name="checkpoint_compression" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Compression of checkpoints: none or zstd. Data that does not become smaller is stored uncompressed. zstd takes CPU time
on the node while the guest stands still.
</longdesc>
<shortdesc lang="en">compression of checkpoints</shortdesc>
<content type="string" default="none"/>
</parameter>
<parameter name="checkpoint_bandwidth" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Limit of the speed at which a checkpoint is written, in MiB of RAM per second; 0 is no limit.
</longdesc>
<shortdesc lang="en">limit for writing a checkpoint, MiB/s</shortdesc>
<content type="integer" default="0"/>
</parameter>
<parameter name="checkpoint_freeze" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Whether the guest's agent (qemu-guest-agent) flushes and freezes all of the guest's file systems before its memory is
saved. They are thawed when the guest resumes, on whichever node. Memory and disk fit together without this. It is for a
backup or a volume snapshot that is made while the guest is stopped: that is then as clean as after a shutdown of the
databases and a umount. A guest that cannot be frozen is saved all the same, and the log says so.
</longdesc>
<shortdesc lang="en">freeze file systems before a checkpoint</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="sync_time" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Whether the guest's clock is set to the node's when the guest resumes with its memory after a stop, during which the
clock stood still. This is done through the guest's agent (qemu-guest-agent), as by virsh domtime, when the guest
already runs; an agent that does not answer costs fifteen seconds at most, and the log says so. A guest without a
channel for an agent must correct its clock itself. Set false for a guest whose clock is meant to differ. A change takes
effect at the next start or move.
</longdesc>
<shortdesc lang="en">set the clock of a guest that resumes after a stop</shortdesc>
<content type="boolean" default="true"/>
</parameter>
<parameter name="on_stale" unique="0" required="0" reloadable="1">
<longdesc lang="en">
What a start does when saved memory cannot be used, because it is older than the disk, is damaged, does not fit this
node, does not have this cluster's signature, or cannot be found.
boot starts the guest from its disk, and the log says what was lost. fail makes the start
fail, and an administrator decides.
</longdesc>
<shortdesc lang="en">when saved memory cannot be used</shortdesc>
<content type="string" default="boot"/>
</parameter>
<parameter name="on_full" unique="0" required="0" reloadable="1">
<longdesc lang="en">
What a stop does when a checkpoint cannot be written, because checkpoint_store has no room (checked before the guest is
paused) or fails. The guest runs on; then shutdown shuts it down, while fail makes the stop fail. Pacemaker fences the
node after a failed stop, unless op stop has on-fail=block. A guest that is held for an unfinished move cannot be shut
down: its memory goes to /var/lib/ferry/checkpoint or /run/ferry/checkpoint if one of them has room, and otherwise, with
shutdown, is lost.
</longdesc>
<shortdesc lang="en">when memory cannot be saved</shortdesc>
<content type="string" default="shutdown"/>
</parameter>
<parameter name="migration_transport" unique="0" required="0" reloadable="1">
<longdesc lang="en">
How the libvirt daemons of the two nodes reach each other, and how the guest's RAM is sent: tls, ssh or tcp. tls
encrypts both; libvirt and QEMU each need certificates that carry the name or address by which the node is reached. ssh
sends the RAM inside libvirt's ssh connection, encrypted too, but slower; root must be able to log in from node to node
without a prompt. tcp neither encrypts nor authenticates: use it only on a network of its own that you trust. No
transport falls back to another. TRANSPORTS in man ferry-vm tells how to set up each of them.
</longdesc>
<shortdesc lang="en">how the nodes' libvirt daemons reach each other</shortdesc>
<content type="string" default="tls"/>
</parameter>
<parameter name="migration_address_attribute" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Name of a node attribute that holds the node's address on the network for migrations: an IPv4 or IPv6 address (without
brackets) or a host name. Moves to a node then use that address, for libvirt's connection and for the RAM. Empty: the
node's name is its address. Set the attribute on every node that may run the guest: crm node attribute node2 set NAME
10.78.0.2. The guest is not moved to a node that lacks it.
</longdesc>
<shortdesc lang="en">node attribute with the migration address</shortdesc>
<content type="string" default=""/>
</parameter>
<parameter name="migration_downtime" unique="0" required="0" reloadable="1">
<longdesc lang="en">
How long the guest may be paused to send the last changes of its memory, in milliseconds (QEMU's downtime-limit): QEMU
pauses the guest and switches over when it expects to send them in this time. The limit is for these changes alone. The
state of the guest's devices, the exchange between the two libvirts and, behind a gate, the hand-over of the disk take
additional time. The node that the guest moved to logs the limit and how long the guest really stood still until all of
its memory was there. 0 means the default, as for ocf:heartbeat:VirtualDomain.
</longdesc>
<shortdesc lang="en">pause for the last changes of memory, ms</shortdesc>
<content type="integer" default="300"/>
</parameter>
<parameter name="migration_bandwidth" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Limit of the migration's bandwidth in MiB/s; 0 is no limit.
</longdesc>
<shortdesc lang="en">bandwidth limit, MiB/s</shortdesc>
<content type="integer" default="0"/>
</parameter>
<parameter name="migration_convergence" unique="0" required="0" reloadable="1">
<longdesc lang="en">
What happens when the guest changes its RAM faster than that can be sent: auto-converge, pause or none. auto-converge:
QEMU slows the guest down until it has moved, by keeping its virtual CPUs from running, for a fifth of their time at
first, then more, up to 99 %; the log says how much. pause: the guest keeps its full speed for two thirds of the time
for the copying, and is then paused until the rest has been sent. none: the move fails at its timeout, and the guest
runs on where it is. The time for the copying is migrate_to's timeout, less a reserve of a quarter of it or one minute,
whichever is shorter. A BUSY GUEST in man ferry-vm has more.
</longdesc>
<shortdesc lang="en">when RAM changes faster than it can be sent</shortdesc>
<content type="string" default="auto-converge"/>
</parameter>
<parameter name="migration_parallel" unique="0" required="0" reloadable="1">
<longdesc lang="en">
Number of connections over which QEMU sends the RAM at the same time (multifd), 1 to 255; 0 is the usual single one. For
networks that one connection cannot fill, above all with tls, where each connection is encrypted by a thread of its own.
More connections cost more CPU time on both nodes, and gain nothing where the limit is the network or
migration_bandwidth, which is for all of them together. Refused with ssh, where the RAM goes inside libvirt's one
connection.
</longdesc>
<shortdesc lang="en">connections for the RAM</shortdesc>
<content type="integer" default="0"/>
</parameter>
<parameter name="migration_retries" unique="0" required="0" reloadable="1">
<longdesc lang="en">
How often a migration whose connection or target broke is undone and begun anew, within the time of migrate_to; the
guest runs on in between. A move that was refused or cancelled, that ran out of time, or during which replication was
lost is not tried again.
</longdesc>
<shortdesc lang="en">retries after a migration that broke</shortdesc>
<content type="integer" default="1"/>
</parameter>
<parameter name="handoff" unique="0" required="0" reloadable="1">
<longdesc lang="en">
How the disk follows a guest that moves behind a gate, while the guest stands still: early or ordered. early: migrate_to
and migrate_from themselves close the gate, demote, promote and open the gate at once, and Pacemaker's actions then
confirm it; what does not succeed at once is left to them. ordered: Pacemaker's actions do all of it, one after the
other, as the constraints order them, which makes the pause much longer. Either way there are never two Primaries.
</longdesc>
<shortdesc lang="en">how the disk follows: early or ordered</shortdesc>
<content type="string" default="early"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="120s"/>
<action name="stop" timeout="180s"/>
<action name="monitor" timeout="30s" interval="10s" depth="0"/>
<action name="migrate_to" timeout="600s"/>
<action name="migrate_from" timeout="120s"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="30s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
