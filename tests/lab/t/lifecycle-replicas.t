# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry disk with DRBD's quorum: with a tiebreaker and the external metadata of a conversion in
# place, and with three thin replicas, one of which is then repaired and restored.
# lab: three-hosts
# drbd: 9
# wants: faults
# shellcheck disable=SC2016 # expanded on the node

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=128
test_lab lifecycle-replicas
{ ssh_up && vg_up && guest_build; } || bail_out "cannot prepare the nodes"
on -i node1 'lvcreate -qy -L 8M -n root vg0 && dd of=/dev/vg0/root conv=fsync status=none' \
	<"$FERRY_LAB_DIR/bin/witness.bin" >/dev/null
# The guest has no driver that could release a virtio disk. One on SCSI goes without that.
scsi='<controller type="scsi" model="virtio-scsi"/>'
guest_xml vm1 none | plain_define node1 "$(plain_disk vda raw /dev/vg0/root)$scsi"
on -t 120 node1 'virsh -q start vm1' >/dev/null

changes() {
	must "the replicas are in order" replicas_whole
	fail_attach node2 node1 sda
	is "no node keeps it" "$(volume_counts)" "1 1 1"
	must "the guest stays redundant" redundant vm1
	succeeds "a disk is added" node3 disk add vm1 sda 8M
	succeeds "it is grown" node3 disk grow vm1 sda +8M
	succeeds "so is the first one" node3 disk grow vm1 vda +8M
	check_replica node2
	succeeds "the disk is removed" node3 disk remove vm1 sda --yes
	check_replica node1
	none "no action has failed" failures
}

must "convert with a tiebreaker" convert_guest node1 vm1 --in-place --peer node2 \
	--tiebreaker node3 --network 10.78.0.0/24
vg_watch
must "the guest runs" witness_ticks vg0 5
since=$(now_ms)
changes

# The tiebreaker meets the Secondary, which has the new generation, before it meets the Primary.
meetings() { grep -ac "node2: my exposed UUID" "$FERRY_LAB_DIR/nodes/node3/console.log"; }
have_met() { [ "$(meetings)" -gt "$met" ]; }
succeeds "another disk is added" node3 disk add vm1 sda 8M
inject node3 ferry disk-move stop
on -t 300 node3 'ferry disk grow vm1 sda +8M' >"$FERRY_LAB_DIR/grow" 2>&1 &
growing=$!
must "growing it has disconnected the nodes" wait_until "that" 60 injected node3 ferry disk-move
must "the Primary goes on alone" wait_until "the ban" 120 ban_exempts node1 vm1 node1
must "... and writes" witness_ticks vg0 5
met=$(meetings)
cut_between node1 node3
on node1 'drbdadm connect vm1:node2 && drbdadm wait-sync vm1:node2'
continue_helper node3 ferry
ok "the tiebreaker reaches only the Secondary" wait_until "that" 10 have_met
is "... and not the Primary" "$(on node3 'drbdadm cstate vm1:node1')" Connecting
diag "$(on node3 'dmesg | grep "does not match"')"
heal_between node1 node3
wait $growing
is "the command connects them all" $? 0
diag "$(cat "$FERRY_LAB_DIR/grow")"

# The Primary loses the other replica during a removal, and keeps only the tiebreaker.
on node1 'echo removal begins >/dev/kmsg'
log_of_removal() { on node1 'dmesg | sed -n "/removal begins/,\$p" | grep .'; }
inject node3 ferry disk-tag stop
on -t 300 node3 'ferry disk remove vm1 sda --yes' >"$FERRY_LAB_DIR/remove" 2>&1 &
removing=$!
must "that disk is being removed" wait_until "that" 60 injected node3 ferry disk-tag
cut_between node1 node2
continue_helper node3 ferry
wait $removing
is "the removal succeeds" $? 0
diag "$(cat "$FERRY_LAB_DIR/remove")"
must "the guest still writes" witness_ticks vg0 5
ok "the Primary has lost the other replica" prints 'node2: conn\( Connected' log_of_removal
none "it has never lost its quorum" matching 'quorum\( yes -> no' log_of_removal
heal_between node1 node2
must "the replicas connect again" wait_until "that" 90 redundant vm1
ok "the quorum is on again" wait_until "that" 60 prints 'quorum\s+majority' \
	on node1 'drbdsetup show vm1'
ok "it runs on" witness_ticks vg0 5
ok "it has kept its memory: $(witness_since vg0 "$since")" witness_since vg0 "$since"
succeeds "it is backed up" node1 backup vm1 /srv
succeeds "it is purged" node3 remove vm1 --purge --yes
is "its own volume is kept" "$(volumes_of node1); $(volumes_of node2)" "vm1-drbd0; "
on node1 'lvremove -qy vg0' >/dev/null
none "nothing else is" convert_leftovers vm1

must "the nodes have a thin pool" pool_up
succeeds "it is restored into that" node1 restore /srv/vm1/LATEST --thin-pool pool \
	--peer node2 --peer node3
is "with its holes" "$(allocated vm1-drbd0)" "0 0 0"
admin 'crm -w resource start vm1' >/dev/null 2>&1
changes

# The lock stands for an after-resync-target handler that is reconnecting the Secondaries.
lock=/run/ferry/lock/vm1.fence-resync
on -t 600 node2 "flock $lock sh -c 'until [ -e /run/done ]; do sleep 0.2; done'" &
handler=$!
must "a handler runs" wait_until "that" 30 on node2 "! flock -n $lock true"
on -t 600 node1 'ferry disk grow vm1 vda +8M' >/dev/null 2>&1 &
growing=$!
ok "a change waits for it" wait_until "that" 30 on node2 \
	"grep -e \"-> FLOCK .*:\$(stat -c %i $lock) \" /proc/locks"
on node2 'touch /run/done'
wait $handler
wait $growing
is "... and then succeeds" $? 0
must "the replicas are in sync" redundant vm1

break_disk node3
must "a disk fails" await_disk_only_on "node1 node2"
# LVM does not recognize the table that break_disk has loaded.
must "its volume is deleted" on node3 'dmsetup remove vg0-vm1--drbd0 && lvremove -qy vg0/vm1-drbd0'
repairs "it is repaired" node1 vm1
is "the new volume is thin too" "$(allocated vm1-drbd0)" "0 0 0"
check_replica node3
test_end
