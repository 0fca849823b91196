#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What the domain XML does not vouch for is not used: a cached copy of it, a hot-plugged disk on
# another node, and firmware files that have no replica yet.
# shellcheck disable=SC2317,SC2086 # check() calls functions; $elsewhere is two words

# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"

xml=$tmp/vm1.xml
elsewhere="CRM_meta_on_node=node2 peers=node2"
# disk FILE TARGET
disk() {
	truncate -s 1M "$tmp/$1"
	echo "<disk type='file'><source file='$tmp/$1'/><target dev='$2'/></disk>"
}
# vm WHAT CODE ACTION [PARAMETER=VALUE]...
vm() {
	what=$1 code=$2 action=$3
	shift 3
	returns "$what" "$code" "$action" config="$xml" stop_mode=checkpoint on_full=fail "$@"
}

domain_xml vm1 "$(disk former vda)" >"$xml"
vm "a probe caches the XML" 7 probe
domain_xml vm1 "$(disk current vda)" >"$tmp/current.xml"
rm "$xml"
vm "without its file, the guest does not boot from the cached disk" 5 start
expect_output "the reason names the file" "$xml" "put the domain's XML there"
check "no QEMU was started" not qemu_pid vm1
agent stop config="$xml" stop_mode=destroy

cp "$tmp/current.xml" "$xml"
vm "with the file, it boots" 0 start
plugged=$(disk plugged vdb)
check "a local disk is hot-plugged" virsh attach-disk vm1 "$tmp/plugged" vdb
vm "the guest does not migrate" 1 migrate_to CRM_meta_migrate_target=node2
expect_output "because of that disk" "hot-plugged vdb ($tmp/plugged)"
crm_attribute -n maintenance-mode -v true
cibadmin -C -o resources -X "<primitive id='vm1' class='ocf' provider='ferry' type='vm'>
	<instance_attributes id='params'><nvpair id='config' name='config' value='$xml'/>
	</instance_attributes></primitive>"
"$builddir/ferry" status vm1 >"$tmp/output" 2>&1
expect_output "ferry status names the disk" "runs it with vdb"
cibadmin -D -X "<primitive id='vm1'/>"
vm "it is saved" 0 stop
vm "another node does not resume it with that path" 1 start $elsewhere
expect_output "it says why" "hot-plugged vdb ($tmp/plugged)"
check "and leaves no QEMU" not qemu_pid vm1
agent stop config="$xml" stop_mode=destroy
vm "its own node does" 0 start on_stale=fail
check "with the disk" virsh domblkinfo vm1 vdb
vm "it is saved again" 0 stop
domain_xml vm1 "$(disk current vda)$plugged" >"$xml"
vm "once the XML has the disk, another node resumes it" 0 start $elsewhere \
	on_stale=fail
agent stop config="$xml" stop_mode=destroy $elsewhere

# block DEVICE TARGET
block() { echo "<disk type='block'><source dev='$tmp/$1'/><target dev='$2'/></disk>"; }
mknod "$tmp/local" c 1 3 # QEMU takes a character device too
domain_xml vm1 "$(block local vda)" >"$xml"
vm "a guest boots from a block device" 0 start
domain_xml vm1 "$(block lun vda)" >"$xml"
vm "it does not migrate if its XML has another one" 1 migrate_to CRM_meta_migrate_target=node2
expect_output "although that has the same target" "hot-plugged vda ($tmp/local)"
rm -r "$xml" /var/lib/ferry/config
vm "nor without any XML" 1 migrate_to CRM_meta_migrate_target=node2 domain=vm1
expect_output "which vouches for nothing" "no XML vouches for it"
agent stop domain=vm1 stop_mode=destroy

# Which records a boot on the same path makes stale, if they are from another node.
domain_xml saved "$(block local vda)" >"$tmp/saved.xml"
saved() { vm "$1" "$2" "$3" config="$tmp/saved.xml" on_stale=fail $elsewhere; }
saved "a guest runs on another node" 0 start
saved "and is saved" 0 stop
domain_xml other "$(block local vda)" >"$xml"
vm "another guest with the same path starts here" 0 start on_stale=fail
agent stop config="$xml" stop_mode=destroy
vm "but not on that node" 1 start on_stale=fail $elsewhere
agent stop config="$xml" stop_mode=destroy
saved "the first one is restored" 0 start
saved "and saved again" 0 stop
sed 's,<uuid>0,<uuid>1,' "$tmp/saved.xml" >"$xml"
vm "it boots here with another UUID" 0 start
agent stop config="$xml" stop_mode=destroy
saved "which makes its memory stale" 1 start
expect_output "with the reason" "older than the disk"

instance=vm2
state=/var/lib/libvirt/swtpm/$(domain_uuid vm2)/tpm2/tpm2-00.permall
echo keys | install -D /dev/stdin "$state"
domain_xml vm2 "<tpm><backend type='emulator' version='2.0'/></tpm>
	<disk type='block'><source dev='/dev/mapper/ferry-r0-0'/><target dev='vda'/></disk>" \
	>"$tmp/vm2.xml"
returns "a guest that was put behind a gate by hand is probed" 7 probe config="$tmp/vm2.xml" gate=r0
check "its TPM state has a copy before any other node can boot it" \
	cmp "$state" /var/lib/ferry/firmware/vm2.*.tpm

tap_end
