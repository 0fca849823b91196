# SPDX-License-Identifier: GPL-2.0-or-later
#
# One "ferry repair" restores redundancy after each kind of loss, under a Linux guest that verifies
# every block that it has written.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_lab repair
{
	ssh_up && vg_up && guest_build && linux_build &&
		on node1 "truncate -s 32M $IMAGES/vm1.raw" &&
		linux_xml vm1 none | plain_define node1 "$(plain_disk vda raw "$IMAGES/vm1.raw")" &&
		on -t 120 node1 'virsh -q start vm1' >/dev/null
} || bail_out "the ordinary guest does not start"
vg_watch
must "convert" convert_guest node1 vm1 --network 10.78.0.0/24
must "the guest runs" witness_ticks vg0 5 180
at=node1 peer=node2 since=$(now_ms)

swap() { at=$peer peer=$(peer_of "$peer") && admin_on "$at"; }
# The guest reads each of its 1024 blocks again, from the repaired replica.
check_and_swap() {
	check_replica "$peer"
	swap
	ok "it verifies its disk" witness_ticks vg0 1024 120
	must "no error or reboot: $(witness_since vg0 "$since")" witness_since vg0 "$since"
}
disk_refreshes() { on "$1" "grep -c 'that disk-vm1 was deleted' /var/log/pacemaker/pacemaker.log"; }
await_boot() {
	must "the guest boots" wait_until "that" 180 witness_rebooted vg0 "$nonce"
	witness_ticks vg0 5
	since=$(now_ms)
}

ferry node1 repair
expect_result "a healthy guest is left alone" 0 '^vm1 needs no repair\.$'

# --- the Primary's disk fails
break_disk "$at"
wait_until "the detach" 30 prints ^Diskless on "$at" 'drbdadm dstate vm1'
nonce=$(witness_now vg0 | cut -d' ' -f1)
migration_suspend "$at" vm1
must "the Primary's disk fails" await_disk_only_on "$peer"
swap
migration_resume "$at" vm1
ferry "$at" repair vm1 --yes
expect_result "the broken volume is not touched" 1 "$peer: /dev/vg0/vm1-drbd0 has no DRBD metadata"
replace_disk "$peer"
ferry "$at" repair vm1
expect_result "without --yes, it only shows its plan" 2 "$peer: create the logical volume vg0/vm1"
none "... and creates nothing" on "$peer" 'lvs --noheadings'
repairs "the replaced disk is repaired" "$at" vm1
check_and_swap

# --- the Secondary's disk fails
ferry "$at" recover vm1 # the pause for the migration, if a monitor has seen it
break_disk "$peer"
must "the Secondary's disk fails" await_disk_only_on "$at"
is "ferry status advises only a repair" \
	"$(status_of vm1 '.attention[] | scan("run: .*")')" "run: ferry repair vm1"
replace_disk "$peer"
before=$(disk_refreshes "$peer")
repairs "it is repaired, from that node" "$peer"
# Another one could meet the start of the replica, and make that node's controller exit.
is "... with one refresh" "$(disk_refreshes "$peer")" $((${before:?} + 1))
check_and_swap

# --- a node is reinstalled
must "$peer is wiped, and comes back" reinstall "$peer"
repairs "the node is repaired" "$peer" --node "$peer"
# A monitor may have seen the guest while this test had suspended it.
ferry "$at" verify vm1 --ignore "lvm-filter,past-failure$(package_findings)"
expect_result "verify finds nothing" 0 '^OK: '
check_and_swap

# --- the Secondary is corrupted
mark "$at" /dev/mapper/ferry-vm1-0 intact
mark "$peer" /dev/vg0/vm1-drbd0 damaged
ferry "$at" verify --data
expect_result "the comparison finds damage" 2 '\[mismatch\]'
ferry "$at" repair vm1 --yes
expect_result "no side is chosen for the administrator" 1 'replicas differ.*--keep'
repairs "the Secondary is repaired" "$at" vm1 --keep "$at"
is "it has the Primary's block" "$(read_mark "$peer")" intact
check_and_swap

# --- the Primary is corrupted
mark "$at" /dev/vg0/vm1-drbd0 damaged
ferry "$at" verify --data
expect_result "the comparison finds damage again" 2 '\[mismatch\]'
repairs "the Primary is repaired" "$at" vm1 --keep "$peer"
is "it has the Secondary's block" "$(read_mark "$at")" intact
await_boot
is_on vm1 "$at" || swap

# --- a split brain: the node with the newer data is given up for lost, and then returns
split() {
	lose_power "$peer"
	wait_until "the ban" 60 ban_exempts "$at" vm1 "$at" && witness_ticks vg0 5
	mark "$at" /dev/mapper/ferry-vm1-0 "$1-$at"
	nonce=$(witness_now vg0 | cut -d' ' -f1)
	lose_power "$at"
	swap
	boot_node "$at"
	on -t 300 "$at" "$FERRY_LAB/node/cluster start"
	admin 'corosync-cmapctl -s quorum.cancel_wait_for_all u8 1'
	await_disk_only_on "$at"
	admin 'ferry-fence outdate-peer --drbd-resource vm1 --yes' >/dev/null 2>&1
	await_boot
	mark "$at" /dev/mapper/ferry-vm1-0 "$1-$at"
	rejoin "$peer" && ssh_up
	must "a split brain" await_disk_only_on "node1 node2"
}
split first
ferry "$at" repair vm1 --yes
diag "$output"
expect_result "it wants to be told which side to keep" 1 'split brain; .*--keep'
expect_result "it shows the Primary" 1 "$at is Primary.* KiB without $peer; the guest is running"
expect_result "... and the Secondary" 1 "$peer is Secondary.* KiB without $at"
is "nothing is discarded" "$(read_mark "$peer")" "first-$peer"
# A run that was to keep the other side can leave that without a connection, on DRBD 9.
on "$peer" 'grep -q ^8 /sys/module/drbd/version || drbdadm del-peer vm1'
repairs "the running side is kept" "$peer" vm1 --keep "$at" --save /root
is "the victim has its data" "$(read_mark "$peer")" "first-$at"
is "the copy has the victim's" "$(read_mark "$peer" '$(echo /root/vm1-*.raw)')" "first-$peer"
check_and_swap

split second
set_stop_mode checkpoint
nonce=$(witness_now vg0 | cut -d' ' -f1)
# Without the network, the victim of a first choice still waits to discard its data.
choice=$(now_ms)
cut_link "$peer" data
ferry "$at" repair vm1 --keep "$at" --yes --timeout 20000
expect_result "a repair without the network does not end" 1 'time'
expect_result "... and warns of what is pending" 1 "$peer may still discard its data"
ok "... since it has told the victim" traced "$choice" repair-rejoin
choice=$(now_ms)
(wait_until "the new choice" 120 traced "$choice" repair-demote; heal_link "$peer" data) &
repairs "the other side is kept" "$at" vm1 --keep "$peer"
is "the victim has its data" "$(read_mark "$at")" "second-$peer"
ok "the victim has saved the guest" traced "$since" "$at ferry-vm stop checkpoint-stored"
is "... and that memory is gone" "$(checkpoint_count "$at")" 0
await_boot
is_on vm1 "$at" || swap
check_and_swap
none "no hold or lock is left" matching 'ferry-hold|ferry-job' admin 'cibadmin -Q -o configuration'
test_end
