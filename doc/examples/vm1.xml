<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!-- A guest that Ferry can migrate: the same file on both nodes, /etc/ferry/vm1.xml. Do not define
     it in libvirt ("virsh define") or set autostart: Ferry creates the guest on the node that
     Pacemaker chooses. To check such a file, use "ferry-vm validate": see README. -->
<domain type='kvm'>
  <name>vm1</name>
  <!-- Fixed: without it libvirt makes up another one on each node. Make your own with uuidgen. -->
  <uuid>6f0d6f5c-52a0-4b5e-9a53-2f1f2b7a4c10</uuid>
  <memory unit='GiB'>2</memory>
  <vcpu>2</vcpu>
  <os>
    <!-- A machine type with its version, which both QEMUs must have. -->
    <type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
    <boot dev='hd'/>
  </os>
  <features>
    <acpi/>
    <apic/>
  </features>
  <!-- A model that both nodes have; with host-passthrough the guest can migrate between equal
       processors only. -->
  <cpu mode='custom' match='exact' check='partial'>
    <model fallback='forbid'>Nehalem</model>
  </cpu>
  <!-- Never restart: libvirt would start it again without Ferry. -->
  <on_crash>destroy</on_crash>
  <devices>
    <!-- One for each volume of the DRBD resource. While the gate is closed every access fails. So
         the format is raw, because QEMU would read the header of any other one when it opens the
         disk; and the policies pause the guest instead of reporting an error to it. No host cache,
         because that does not move with the guest. -->
    <disk type='block' device='disk'>
      <driver name='qemu' type='raw' cache='none' io='native'
              error_policy='stop' rerror_policy='stop'/>
      <source dev='/dev/mapper/ferry-r0-0'/>
      <target dev='vda' bus='virtio'/>
    </disk>
    <interface type='bridge'>
      <mac address='52:54:00:6f:0d:01'/>
      <source bridge='br0'/>
      <model type='virtio'/>
    </interface>
    <console type='pty'/>
    <channel type='unix'>
      <target type='virtio' name='org.qemu.guest_agent.0'/>
    </channel>
    <memballoon model='virtio'/>
  </devices>
</domain>
