# SPDX-License-Identifier: GPL-2.0-or-later
#
# A damaged replica restarts during its repair. The third replica does not know which blocks differ,
# and must not be the one to synchronize it (doc/design/repair.md).
# lab: three-hosts
# drbd: 9
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-restart
{ ssh_up && vg_up && plain_witness node1 vm1 24; } || bail_out "the ordinary guest does not start"
vg_watch
{ convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24 &&
	replicas_whole; } >/dev/null || bail_out "the guest cannot be converted"

resync_is_paused() { prints PausedSyncS on node1 'drbdsetup status vm1'; }
node2_refuses() { prints_exactly StandAlone on node2 'drbdadm cstate vm1:node3'; }
is_apart_or_overtaken() {
	node2_refuses || prints 'node2: Resync done' on node3 dmesg
}
# killed_at EVENT OPTION...: assert that a repair gets that far
killed_at() {
	event=$1
	shift
	inject node1 ferry "$event"
	ferry node1 repair vm1 --yes "$@"
	must "a repair is killed at $event" injected node1 ferry "$event"
}

mark node1 /dev/mapper/ferry-vm1-0 right
mark node3 /dev/vg0/vm1-drbd0 damaged
ferry node1 verify --data
ferry node1 repair vm1 --dry-run --keep node1 --save /srv
expect_result "the plan has the disconnection" 0 'node2: disconnect from node3'
expect_result "... and says what it costs" 0 'lack the quorum for a failover'
# The pause stands for a resync that takes long, or that waits for another guest's.
on node1 'drbdadm pause-sync vm1:node3/0'
killed_at repair-save --keep node1 --save /srv
ok "node2 refuses the victim before that is copied" node2_refuses
killed_at repair-connect --keep node1
must "node3 waits for the block" wait_until "that" 60 resync_is_paused

admin 'crm_standby -N node3 -v on'
must "its replica stops" await_disk_only_on "node1 node2"
ferry node1 repair vm1 --yes
expect_result "a repair cannot continue without it" 1 'node3 is in standby'
ok "... and node2 keeps refusing it" node2_refuses
expect_result "... which the plan says" 1 'node2 stays disconnected from node3'
# A resync from node2 would copy this block, and clear the Primary's marks in the whole extent.
must "the next block is written" mark node1 /dev/mapper/ferry-vm1-0 new 6001
witness_ticks vg0 5

on node3 'dmesg -C'
cut_between node1 node3
admin 'crm_standby -N node3 -v off'
must "its replica starts" await_disk_only_on "$DATA_NODES"
must "node2 refuses it, or synchronizes it" wait_until "that" 60 is_apart_or_overtaken
killed_at repair-rejoin --node node2
ok "a repair of node2 does not connect the two before the resync" node2_refuses
heal_between node1 node3
must "node3 waits for the block again" wait_until "that" 60 resync_is_paused
killed_at repair-rejoin
ok "nor does one of all nodes" node2_refuses

on node1 'drbdadm resume-sync vm1:node3/0'
ferry node1 repair vm1 --yes
expect_result "the next run completes it" 0
is "the block is repaired" "$(read_mark node3)" right
ok "the replicas are identical" vg_replicas_identical node2 node3
must "all replicas are back" replicas_whole

on_each "node1 node2" 'drbdadm disconnect vm1:node3'
repairs "node2 is repaired although the source refuses node3 too" node1 vm1 --node node2
must "all replicas are back again" replicas_whole

# A replica that is overwritten may be synchronized by any other.
admin 'crm_standby -N node3 -v on'
must "overwrite: the replica stops" await_disk_only_on "node1 node2"
on node2 'drbdadm disconnect vm1:node3'
ferry node1 repair vm1 --yes --node node3 --overwrite /dev/vg0/vm1-drbd0
expect_result "overwrite: it waits for the end of the standby" 1 'node3 is in standby'
ok "overwrite: node2 is ready for it" prints_exactly Connecting on node2 'drbdadm cstate vm1:node3'
admin 'crm_standby -N node3 -v off'
ok "overwrite: all replicas are back" replicas_whole
test_end
