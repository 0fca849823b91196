<!--
WARNING: THIS IS AN AUTO-GENERATED FILE.
-->
<domstatus state='paused' reason='user' pid='4712'>
  <taint flag='x'/>
  <monitor path='/var/lib/libvirt/qemu/domain-1-vm1/monitor.sock' type='unix'/>
  <qemuCaps><flag name='kvm'/></qemuCaps>
  <domain type='qemu'>
    <name>vm1</name>
    <uuid>5c1d7e62-6f6b-4f3e-9d3c-1a2b3c4d5e6f</uuid>
    <metadata><ferry:mark xmlns:ferry='urn:ferry:mark:1' state='held' epoch='3' nonce='' move='fedcba9876543210fedcba9876543210' source='node1' claim=''/><t:confirmation xmlns:t='urn:ferry:takeover:1' migration='fedcba9876543210fedcba9876543210'/></metadata>
    <memory unit='MiB'>64</memory>
    <vcpu>1</vcpu>
    <os>
      <type arch='x86_64' machine='pc-i440fx-7.2'>hvm</type>
      <boot dev='hd'/>
    </os>
    <features><acpi/></features>
    <cpu mode='custom' match='exact' check='none'><model fallback='allow'>qemu64</model></cpu>
    <on_crash>destroy</on_crash>
    <devices>
      <emulator>/usr/bin/qemu-system-x86_64</emulator>
      <disk type='block' device='disk'>
        <driver name='qemu' type='raw' cache='none' io='native' error_policy='stop' rerror_policy='stop'/>
        <source dev='/dev/mapper/ferry-r0-0'/>
        <target dev='vda' bus='virtio'/>
      </disk>
      <controller type='usb' model='none'/>
      <serial type='file'><source path='/var/log/vm1.console' append='on'/></serial>
      <memballoon model='none'/>
    </devices>
  </domain>
</domstatus>
