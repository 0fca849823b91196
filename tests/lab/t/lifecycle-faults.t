# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry disk, edit, restart and remove --purge with bad input and interruptions; thin pools; a
# stopped guest.
# lab: two-node
# wants: faults
# shellcheck disable=SC2016 # expanded on the node

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=256
test_lab lifecycle-faults
{ ssh_up && vg_up && plain_witness node1 vm1 64; } || bail_out "the ordinary guest does not start"
must "the nodes have a thin pool" pool_up
on_each "$DATA_NODES" 'modprobe tun'

state() {
	on_each "$DATA_NODES" 'lvs -o lv_name,lv_size; cat /etc/drbd.d/vm1.res /etc/ferry/vm1.xml'
}
both() {
	on_each "$DATA_NODES" "grep -c '$1' /etc/ferry/vm1.xml || true" | xargs
}
qemu() { on "$(locate_resource vm1)" cat /run/libvirt/qemu/vm1.pid; }
# refused CODE PATTERN ARGUMENT...
refused() {
	code=$1 pattern=$2
	shift 2
	ferry node2 "$@"
	expect_result "refused: $*" "$code" "$pattern"
}

must "convert into the pool" convert_guest node1 vm1 --thin-pool pool
is "holes stay holes" "$(allocated vm1-drbd0)" "0 0"
before=$(state) pid=$(qemu)

refused 6 'size "8": expected' disk add vm1 vdb 8
refused 6 'does not have yet' disk add vm1 vda 8M
refused 5 'MiB free' disk add vm1 vdb 1G --vg vg0
refused 5 'no such thin pool' disk add vm1 vdb 8M --thin-pool other
refused 6 'cannot shrink' disk grow vm1 vda 8M
refused 6 'no such replicated disk' disk grow vm1 vdz +8M
refused 6 'owner record' disk remove vm1 vda --yes
refused 2 'no unfinished change' disk grow vm1 vda +8M --abort
refused 2 'add --yes' remove vm1 --purge
draft() { on node2 "sed '$1' /etc/ferry/vm1.xml >/run/new.xml"; }
draft 's/ferry-vm1-0/ferry-vm1-1/'
refused 6 'use ferry disk' edit vm1 /run/new.xml
draft 's,</name>,&<titel>new</titel>,'
refused 6 'schema' edit vm1 /run/new.xml
on node2 'ip link add only2 type bridge'
draft 's,</devices>,<interface type="bridge"><source bridge="only2"/></interface>&,'
refused 5 'node1: .*only2' edit vm1 /run/new.xml
draft 's,</name>,&<title>new</title>,'
on node1 'mkdir /etc/ferry/vm1.xml~'
refused 1 'vm1.xml~' edit vm1 /run/new.xml
on node1 'rmdir /etc/ferry/vm1.xml~'
is "none of that has changed anything" "$(state)" "$before"

ferry_killed xml-written node2 edit vm1 /run/new.xml
is "the files differ" "$(both '<title>')" "0 1"
succeeds "the edit is undone" node1 edit vm1 --abort
for event in disk-create disk-attach; do
	ferry_killed $event node2 disk add vm1 vdb 8M
	for node in $DATA_NODES; do
		run_on "$node" 'ferry-drbd monitor --drbd-resource vm1; [ $? = 0 -o $? = 8 ]'
		expect_result "the monitor on $node passes" 0
	done
	succeeds "it is undone" node1 disk add vm1 vdb 8M --abort
done
inject node1 ferry gate-created stop
on -t 300 node1 'ferry disk add vm1 sda 8M' >/dev/null 2>&1 &
must "a step hangs with half a gate" wait_until "that" 60 injected node1 ferry gate-created
ok "the gate's monitor passes" on node1 'ferry-gate monitor --drbd-resource vm1 --timeout 4000'
inject node1 ferry disk-connect
continue_helper node1 ferry
wait $!
succeeds "it is undone" node1 disk add vm1 sda 8M --abort
fail_attach node2 node1 vdb
is "so neither keeps it" "$(volume_counts)" "1 1"
ok "and the guest stays redundant" redundant vm1
ferry_killed disk-connect node1 disk add vm1 vdb 8M
is "the next attempt attaches it" "$(volume_counts)" "2 2"
succeeds "it is undone" node1 disk add vm1 vdb 8M --abort
is "the aborts have left nothing" "$(state)" "$before"

ferry_killed disk-attach node2 disk add vm1 vdb 8M
ok "ferry status says how to finish" prints 'ferry disk add vm1 vdb 8M' attention
journal=/var/lib/ferry/disk/vm1.json
must "a copy of the journal is kept" on node2 "cp $journal /root/journal"
refused 1 'another change' disk grow vm1 vda +8M
refused 1 'cannot migrate until|not connected' migrate vm1 node2
ferry_killed disk-plug node1 disk add vm1 vdb 8M
refused 1 'no longer be undone' disk add vm1 vdb 8M --abort
succeeds "it is finished" node2 disk add vm1 vdb 8M
must "a node comes back with that journal" on node2 "cp /root/journal $journal"
refused 1 "node2 has an obsolete journal.*delete $journal" disk add vm1 vdb 8M --abort
is "the disk is kept" "$(volume_counts)" "2 2"
on node2 'cat /root/journal' | jq -c '.action = 2 | .committed = true' |
	on -i node2 "cat >$journal"
refused 1 'node2 has an obsolete journal' disk remove vm1 vdb --yes
on node2 "rm $journal"
inject node1 ferry gates-drained stop
on -t 300 node2 'ferry disk grow vm1 vdb 1G' >/dev/null 2>&1 &
must "a step hangs with both gates suspended" \
	wait_until "that" 60 injected node1 ferry gates-drained
ok "the gate's monitor passes" on node1 'ferry-gate monitor --drbd-resource vm1 --timeout 4000'
continue_helper node1 ferry
wait $!
is "a thin disk grows" $? 0
is "without taking space" "$(allocated vm1-drbd1)" "0 0"
qemu_io() {
	on node1 "virsh qemu-monitor-command vm1 --hmp \
		'qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend \"$1\"'"
}
qemu_io 'write 0 16M' >/dev/null
is "the guest's writes take space" "$(allocated vm1-drbd1)" "16 16"
qemu_io 'discard 0 16M' >/dev/null
is "its discards free it on both nodes" "$(allocated vm1-drbd1)" "0 0"
is "it has the same QEMU" "$(qemu)" "$pid"

echo '<interface type="user"><model type="virtio"/></interface>' |
	on -i node1 'virsh -q attach-device vm1 /dev/stdin' >/dev/null
ok "a change by virsh is shown" prints 'interfaces, which a failover.*ferry save' attention
succeeds "it is saved" node2 save vm1
is "on both nodes" "$(both '<interface')" "1 1"
on node1 'virsh -q blkdeviotune vm1 vda --total-iops-sec 5000' >/dev/null
ok "so is a limit" prints 'I/O limits' attention
succeeds "it is saved" node1 save vm1
none "and no longer shown" matching . attention

set_stop_mode checkpoint
shorten_stop
succeeds "a disk that cannot be hot-plugged is added" node2 disk add vm1 hdb 4M --vg vg0
ok "it waits for a restart" prints 'ferry restart vm1' attention
ferry_killed restart-stopped node2 restart vm1
ok "ferry status says why it is stopped" prints 'ferry restart.* has stopped it' attention
succeeds "the restart is finished" node1 restart vm1
ok "it has applied the XML" prints vm1-2 guest_disks "$(locate_resource vm1)" vm1
refused 1 'first stop the guest' disk remove vm1 hdb --yes

stop_vm
refused 1 'has a checkpoint' disk remove vm1 hdb --yes
on_each "$DATA_NODES" 'ferry-vm discard --domain vm1 --yes' >/dev/null 2>&1
for event in xml-written disk-detach disk-delete; do
	ferry_killed $event node1 disk remove vm1 vdb --yes
done
succeeds "a stopped guest's disk is removed" node2 disk remove vm1 vdb --yes
is "its volumes are gone" "$(volumes_of node1); $(volumes_of node2)" \
	"pool vm1-drbd0 vm1-drbd2; pool vm1-drbd0 vm1-drbd2"
ferry_killed disk-size node1 disk grow vm1 vda 80M
succeeds "growing is undone" node2 disk grow vm1 vda 80M --abort
succeeds "a stopped guest's disk is grown" node2 disk grow vm1 vda 72M
admin 'crm -w resource start vm1' >/dev/null 2>&1
must "it starts" wait_until "that" 120 is_protected vm1 "$(locate_resource vm1)"
other=$(peer_of "$(locate_resource vm1)")
succeeds "it migrates, with a gap in its volumes" node1 migrate vm1 "$other"
none "no action has failed" failures

ferry_killed disk-create node1 disk add vm1 vdd 4M
stop_vm
on node2 'lvchange -qq --deltag $(lvs --noheadings -o lv_tags vg0/vm1-drbd2) vg0/vm1-drbd2'
ferry_killed volume-purged node1 remove vm1 --purge --yes
succeeds "the purge is finished" node2 remove vm1 --purge --yes
is "only a foreign volume is kept" "$(volumes_of node1); $(volumes_of node2)" "pool; pool vm1-drbd2"
on node2 'lvremove -qy vg0/vm1-drbd2' >/dev/null
none "nothing else is left" convert_leftovers vm1
is "nor any checkpoint" "$(checkpoint_count node1) $(checkpoint_count node2)" "0 0"
test_end
