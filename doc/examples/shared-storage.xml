<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<!-- A guest without a gate, for shared-storage.crm: the same file on both nodes,
     /etc/ferry/vm1.xml. Do not define it in libvirt ("virsh define") or set autostart: Ferry
     creates the guest on the node that Pacemaker chooses. To check such a file, use "ferry-vm
     validate": see README. -->
<domain type='kvm'>
  <name>vm1</name>
  <!-- Fixed: without it libvirt makes up another one on each node. Make your own with uuidgen. -->
  <uuid>6f0d6f5c-52a0-4b5e-9a53-2f1f2b7a4c10</uuid>
  <memory unit='GiB'>2</memory>
  <vcpu>2</vcpu>
  <os>
    <!-- A machine type with its version, which both QEMUs must have. An <nvram> file must be
         on the shared storage too. -->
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
    <!-- Both nodes must reach it by the same name. cache none: the other node would not see what is
         only in this one's cache. A lock of the storage itself (an RBD image with exclusive-lock,
         QEMU's locks on NFS 4, libvirt's lockd) keeps a second QEMU from using it. For a file use
         type file and source file='/mnt/...'. -->
    <disk type='network' device='disk'>
      <driver name='qemu' type='raw' cache='none'/>
      <source protocol='rbd' name='guests/vm1'>
        <host name='ceph1'/>
        <host name='ceph2'/>
        <auth username='libvirt'>
          <secret type='ceph' usage='client.libvirt secret'/>
        </auth>
      </source>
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
