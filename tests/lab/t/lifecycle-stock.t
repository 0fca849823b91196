# SPDX-License-Identifier: GPL-2.0-or-later
#
# The commands that look after a guest, with Debian 13's QEMU and libvirt, udev and AppArmor.
# lab: stock
# release: trixie
# shellcheck disable=SC2016 # expanded on the node

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=128
test_lab lifecycle-stock
admin_on node1
{ ssh_up && vg_up && on -t 600 node1 'ferry setup' >/dev/null; } || bail_out "no cluster"
must "a UEFI guest boots" uefi_start node1
must "it is converted" convert_guest node1 vm1
allow_slow_starts vm1
is "it writes its state" "$(uefi_key node1 w)" "state: keys 01 variable 01 tpm 01"

succeeds "a disk is added" node2 disk add vm1 vdb 8M
expect_result "there is no PCIe port for it" 0 'run: ferry restart vm1'
lines=$(uefi_lines node1 | wc -l)
succeeds "the guest is restarted" node2 restart vm1
must "it boots" uefi_wait node1 "$lines"
succeeds "the first one is grown" node2 disk grow vm1 sda +8M
run_on node2 'virt-xml --edit --metadata title=mail </etc/ferry/vm1.xml | ferry edit vm1 -'
expect_result "virt-xml edits it" 0 '^Applied: title'
fill() {
	on "$1" "head -c $2 /dev/urandom |
		dd of=/dev/mapper/ferry-vm1-1 bs=64k iflag=fullblock oflag=direct status=none"
}
fill node1 4M
on -t 120 node1 'ferry backup vm1 /srv --bandwidth 1 &
	until test -s /srv/vm1/.ferry-partial-*/sda.qcow2; do sleep 0.2; done; kill $!' 2>/dev/null
succeeds "a full backup, after an interrupted one" node1 backup vm1 /srv --verify
succeeds "it migrates" node1 migrate vm1 node2
fill node2 64k
sum=$(gate_sum node2 1)
succeeds "an incremental one" node1 backup vm1 /srv --incremental --verify --scratch "$IMAGES"
ok "it is small" on node1 'test $(stat -c %s /srv/vm1/LATEST/vdb.qcow2) -lt 131072'
uefi_key node2 w >/dev/null

stop_vm
succeeds "the disk is removed" node1 disk remove vm1 vdb --yes
succeeds "the guest is restored" node1 restore /srv/vm1/LATEST --yes
on_each "$DATA_NODES" 'rm -f /var/log/vm1.console'
admin 'crm -w resource start vm1' >/dev/null 2>&1
at=$(locate_resource vm1)
is "it has its old state" "$(uefi_wait "$at" 0)" "state: keys 00 variable 01 tpm 01"
is "and its data" "$(gate_sum "$at" 1)" "$sum"

succeeds "a copy is restored" node1 restore /srv/vm1/LATEST --as vm2
allow_slow_starts vm2
admin 'crm -w resource start vm2' >/dev/null 2>&1
ok "it boots with that state" wait_until "that" 180 \
	on "$(locate_resource vm2)" 'grep -aq "variable 01 tpm 01" /var/log/vm1.console.vm2'
succeeds "it is purged" node2 remove vm2 --purge --yes
ferry node2 verify
expect_result "verify finds nothing" 0 '^OK: '
test_end
