# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# The Primary has a volume that its peer lacks, so its monitor ends their handshake by force. DRBD
# 8.4 never completes a flush that is in flight then, and the guest nearly always has one.

. "${FERRY_LAB:?}/lib.sh"
test_lab lifecycle-handshake
converted_witness_up
shorten_stop

succeeds "a disk is added" node1 disk add vm1 vdb 4M
stop_vm
ferry_killed disk-detach node1 disk remove vm1 vdb --yes
admin 'crm -w resource start vm1' >/dev/null 2>&1
admin_on node2
lose_power node1
wait_until "the guest" 180 is_on vm1 node2
must "the guest runs on the node that has the volume" witness_ticks vg0 5 120
must "a flush takes a second" delay_volume node2 0 0 1000

is_apart() {
	wait_until "the disconnection" 120 traced "$since" "node2 .* handshake-dropped" node2 &&
		wait_until "its end" 60 prints StandAlone on node2 'drbdadm cstate vm1'
}

began=$(now_ms) since=$(now_ms)
rejoin node1 >/dev/null && ssh_up
must "the handshake is ended" is_apart
must "the guest writes on" witness_ticks vg0 5 30

since=$(now_ms)
inject node2 ferry-drbd gates-drained
on node2 'drbdadm connect vm1'
must "the next attempt is killed while the gates are suspended" \
	wait_until "that" 120 injected node2 ferry-drbd gates-drained
must "the guest writes on" witness_ticks vg0 5 60
must "another attempt ends the handshake" is_apart
must "the guest writes on" witness_ticks vg0 5 30

# A read that takes two minutes stands for a flush that DRBD has lost earlier.
must "the other disk is slow" delay_volume node2 1 120000 0
on node2 'setsid -f dd if=/dev/mapper/ferry-vm1-1 count=1 iflag=direct >/dev/null 2>&1'
since=$(now_ms)
on node2 'drbdadm connect vm1'
must "a drain begins" wait_until "that" 120 prints SUSPENDED on node2 'dmsetup info ferry-vm1-0'
must "the handshake is ended" is_apart
ok "... although the drain has not" no traced "$since" gates-drained node2
must "the guest writes on" witness_ticks vg0 5 30
must "the other disk is fast again" delay_volume node2 1 0 0

succeeds "the removal is finished" node2 disk remove vm1 vdb --yes
must "the guest is redundant" wait_until "that" 180 is_protected vm1 node2
none "no action has failed" failures
ok "the guest has kept its memory" witness_since vg0 "$began"
ok "the replicas are identical" vg_replicas_identical
test_end
