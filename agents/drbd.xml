<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="drbd" version="0.1">
<version>1.1</version>
<longdesc lang="en">
A DRBD resource that is a guest's disk, as a promotable clone. The agent brings the resource up, creates the closed gate
devices of its volumes, and promotes and demotes it. It promotes only an UpToDate disk, and never by force. All UpToDate
nodes get the same promotion score, so that clearing a move leaves the guest where it is.

The DRBD resource must use protocol C, fencing resource-and-stonith with the handlers of ferry-fence(8), no
allow-two-primaries, and auto-promote no where DRBD has it. Its devices must have logical blocks of 512 bytes.

A replica that is missing or not up to date is no failure. The monitor logs it, and sets the node
attribute ferry-degraded-RESOURCE, which crm_mon -A shows, until the resource is redundant again.

Use it with the clone options promotable=true promoted-max=1 promoted-node-max=1 clone-max=2 clone-node-max=1
interleave=true, as in the file single-primary.crm among Ferry's examples. Notifications (notify=true) would only
lengthen the guest's pause in a move. dual_primary=during_migration does need notify=true, and also promoted-max=2 and other
constraints: see the file dual-primary.crm.
</longdesc>
<shortdesc lang="en">A DRBD resource that is the disk of a guest</shortdesc>
<parameters>
<parameter name="drbd_resource" unique="1" required="1">
<longdesc lang="en">
Name of the DRBD resource, as in the DRBD configuration. For a guest behind a gate, the last MiB of volume 0 holds
Ferry's stamp, which the guest does not see.
</longdesc>
<shortdesc lang="en">DRBD resource</shortdesc>
<content type="string"/>
</parameter>
<parameter name="dual_primary" unique="0" required="0">
<longdesc lang="en">
When DRBD may have two Primaries: never or during_migration. never: not even during a move; the guest's disk is usually
behind a gate. during_migration: DRBD's allow-two-primaries is set before the second node is promoted for a move, and cleared
when the first has been demoted; it is never in the configuration file. The guest then has no gate, and its disk is
DRBD's own device (/dev/drbd0). To move the guest, move its place, an ocf:pacemaker:Dummy to which the constraints in
dual-primary.crm tie it. Such a move has no pause for the disk, but for some seconds both nodes could write to it:
choose it only with fencing that works.
</longdesc>
<shortdesc lang="en">two Primaries: never or during_migration</shortdesc>
<content type="string" default="never"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="240s"/>
<action name="stop" timeout="100s"/>
<action name="promote" timeout="90s"/>
<action name="demote" timeout="90s"/>
<action name="monitor" timeout="20s" interval="10s" role="Promoted" depth="0"/>
<action name="monitor" timeout="20s" interval="20s" role="Unpromoted" depth="0"/>
<action name="notify" timeout="90s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
