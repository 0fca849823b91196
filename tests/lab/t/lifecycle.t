# SPDX-License-Identifier: GPL-2.0-or-later
#
# A Linux guest that verifies its disk gets another one added, grown and removed, and its XML
# changed, without a reboot. Then a node loses its power in each step of growing a disk.
# lab: two-node
# wants: faults
# shellcheck disable=SC2016,SC2154 # expanded on the node; lifecycle_up sets $at and $peer

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=96
test_lab lifecycle
lifecycle_up || bail_out "the guest does not start"
load_tun() { on_each "$DATA_NODES" 'modprobe tun'; }
load_tun
start=$(now_ms)

migrates() {
	check_replica "$peer"
	swap_nodes
	must "it runs on" witness_ticks vg0 5
}

succeeds "a disk is added, from the other node" "$peer" disk add vm1 vdb 8M
await_disk vdb
is "the guest sees it, with zeros" "$(guest_mib vdb) $(guest_data vdb 0)" "8 0"
in_guest 'echo kept | dd of=/dev/vdb conv=fsync' >/dev/null
migrates

succeeds "it is grown" "$at" disk grow vm1 vdb +4M
succeeds "so is the first disk" "$peer" disk grow vm1 vda 24M
is "the guest sees both sizes" "$(guest_mib vda) $(guest_mib vdb)" "24 12"
is "the new space has zeros" "$(guest_data vda 20) $(guest_data vdb 8)" "0 0"
migrates
is "the data is kept" "$(in_guest 'head -n 1 /dev/vdb')" kept
ferry "$peer" disk list vm1
expect_result "the list has it" 0 '^vdb +virtio +12M +DRBD vm1/1, .*node2:/dev/vg0/vm1-drbd1'

ferry_killed disk-unplug "$at" disk remove vm1 vdb --yes
succeeds "a removal is undone" "$peer" disk remove vm1 vdb --abort
is "the guest has its disk" "$(in_guest 'head -n 1 /dev/vdb')" kept
succeeds "it is removed" "$peer" disk remove vm1 vdb --yes
is "the guest has lost it" "$(guest_mib vdb)" none
is "so have the nodes" "$(volumes_of node1) $(volumes_of node2)" "vm1-drbd0 vm1-drbd0"
migrates
none "nothing waits for a restart" matching 'restart|differs|unfinished' attention

ferry_edit "$peer" vm1 's,</devices>,<interface type="user"><model type="virtio"/></interface>&,'
expect_result "an interface is added live" 0 '^Applied: interface 52:54:00'
is "the guest has it, with the address in the file" \
	"$(in_guest 'until cat /sys/class/net/eth0/address 2>&-; do sleep 1; done')" \
	"$(on "$peer" "grep -o '52:54:[0-9a-f:]*' /etc/ferry/vm1.xml")"
none "nothing waits for a restart" matching 'restart|differs|unfinished' attention
ferry_edit "$at" vm1 's/163840/163840000/'
expect_result "more memory than a node has is refused" 5 '<memory> of vm1 is 160000 MiB'
on "$at" 'sed -i.good s/163840/163840000/ /etc/ferry/vm1.xml'
ferry "$at" restart vm1
expect_result "so is a restart with it" 5 '<memory> of vm1 is 160000 MiB'
on "$at" 'mv /etc/ferry/vm1.xml.good /etc/ferry/vm1.xml'
ferry_edit "$at" vm1 's/163840/180224/; s/ quiet / quiet edited /'
expect_result "more memory is not" 0 '^Waits for a restart: memory'
migrates
ok "ferry status says so, after a migration too" prints 'ferry restart vm1' attention
ferry "$at" save vm1
expect_result "ferry save does not undo it" 1 'wait for a restart'
ok "the console works from the other node" prints 'clock [0-9]+' \
	on "$peer" 'sleep 60 | script -qfc "ferry console vm1" /dev/null >/run/console &
		until grep -a "clock [0-9]" /run/console; do sleep 1; done; kill $!'
ok "no error or reboot: $(witness_since vg0 "$start")" witness_since vg0 "$start"
none "no action has failed" failures

# power_loss NODE [uneven]: the guest goes on, or boots on the other node; then NODE comes back
power_loss() {
	nonce=$(witness_now vg0 | cut -d' ' -f1)
	admin_on "$(peer_of "$1")"
	lose_power "$1"
	if [ "$1" = "$at" ]; then
		swap_nodes
		must "the guest fails over" wait_until "that" 180 witness_rebooted vg0 "$nonce"
		ok "no acknowledged write is lost" no_write_lost vg0 "$nonce" "$at"
	else
		wait_until "the ban" 120 ban_exempts "$at" vm1 "$at" && wait_dc_idle 120
		must "the guest runs on" witness_ticks vg0 5 120
	fi
	rejoin "$1" >/dev/null && ssh_up && load_tun
	wait_until "its replica" 120 is_on c-disk-vm1 "node1 node2" && wait_dc_idle 120
	[ -n "${2:-}" ] ||
		must "it is redundant again" wait_until "that" 180 is_protected vm1 "$at"
}
epoch() { on "$at" 'virsh metadata vm1 urn:ferry:mark:1' | sed -n 's/.* epoch=.\([0-9]*\).*/\1/p'; }

# An event follows the first node's part of a step, so the nodes differ when the power is lost. The
# command runs on the node that dies.
size=24
for loss in disk-pin:at lv-extended:at disk-move:peer disk-zero:peer disk-size:peer disk-resize:at \
	disk-gates:at disk-announce:peer; do
	victim=$at before=$(epoch)
	[ "${loss#*:}" = at ] || victim=$peer
	ferry_killed "${loss%:*}" "$victim" disk grow vm1 vda +4M
	power_loss "$victim"
	succeeds "the survivor finishes it" "$at" disk grow vm1 vda +4M
	is "the disk has grown once, by zeros" "$(guest_mib vda) $(guest_data vda $size)" \
		"$((size + 4)) 0"
	ok "the owner record is kept" test "$(epoch)" -ge "$before"
	size=$((size + 4))
done

# Likewise while only one node has a volume.
ferry_killed disk-attach "$peer" disk add vm1 vdb 4M
power_loss "$peer" uneven
succeeds "a disk is added" "$at" disk add vm1 vdb 4M
await_disk vdb
is "the guest has it" "$(guest_mib vdb)" 4
wait_until "no ban" 60 ban_exempts "$at" vm1 ""
ferry_killed disk-detach "$at" disk remove vm1 vdb --yes
power_loss "$at" uneven
succeeds "it is removed" "$at" disk remove vm1 vdb --yes
must "the guest is redundant" wait_until "that" 180 is_protected vm1 "$at"

is "the edit has survived" "$(in_guest 'grep -c edited /proc/cmdline')" 1
none "and no longer waits" matching 'restart|differs|unfinished' attention
wait_until "no ban" 60 ban_exempts "$at" vm1 ""
migrates
ok "DRBD has seen no split brain" no_split_brain
test_end
