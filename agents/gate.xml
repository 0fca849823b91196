<?xml version="1.0"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="gate" version="0.1">
<version>1.1</version>
<longdesc lang="en">
Controls a guest's access to its disk. A gate is a device-mapper device, /dev/mapper/ferry-RESOURCE-VOLUME, one for each
volume of the DRBD resource. It is either closed (every access is an error) or open (it leads to the DRBD device).
ocf:ferry:drbd creates it closed. This agent opens it after the promotion, reads the stamp on the disk, and lets the
guest run if the stamp says that this copy of its memory belongs to this disk.

A stop flushes and closes the gate; a guest that still runs here is paused first, and its memory is kept. The order and
colocation constraints that a gate needs are in the file single-primary.crm among Ferry's examples.
</longdesc>
<shortdesc lang="en">Opens a guest's access to its DRBD disk and lets the guest run</shortdesc>
<parameters>
<parameter name="drbd_resource" unique="1" required="1">
<longdesc lang="en">
Name of the DRBD resource, as in the DRBD configuration. Its volume 0 carries Ferry's stamp in its last MiB, which
the guest does not see.
</longdesc>
<shortdesc lang="en">DRBD resource</shortdesc>
<content type="string"/>
</parameter>
<parameter name="domain" unique="0" required="1">
<longdesc lang="en">
Name of the guest's libvirt domain. If the guest that uses the gate has another name, that guest is
paused and resumed instead, with a warning.
</longdesc>
<shortdesc lang="en">the guest behind the gate</shortdesc>
<content type="string"/>
</parameter>
<parameter name="hypervisor" unique="0" required="0">
<longdesc lang="en">
URI by which each node reaches its own libvirt, which runs the guest. Only the system instance of
the QEMU driver is supported: qemu:///system, optionally with a transport and parameters.
</longdesc>
<shortdesc lang="en">libvirt URI of this node</shortdesc>
<content type="string" default="qemu:///system"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="60s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="20s" interval="10s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
