# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# A volume of DRBD is lost for good while ferry convert is unfinished. At each step, the conversion
# can be finished or undone, and the guest keeps its memory.

. "${FERRY_LAB:?}/lib.sh"
FERRY_LAB_DISK_MIB=256
test_lab convert-lost-disk
{
	ssh_up && vg_up && on node1 "qemu-img create -q -f qcow2 $IMAGES/data.qcow2 8M" &&
		plain_witness node1 vm1 16 "$(plain_disk vdb qcow2 "$IMAGES/data.qcow2")"
} || bail_out "cannot prepare the guest"
vg_watch

# lose_volume NODE: the first volume fails under a write of the guest's node, and is removed
lose_volume() {
	on "$1" 'dmsetup wipe_table --force vg0-vm1--drbd0' >/dev/null &&
		on node1 'dd if=/dev/zero of=/dev/mapper/ferry-vm1-0 bs=4k seek=300 count=1 \
			oflag=direct status=none' &&
		wait_until "its release" 60 on "$1" 'lvremove -q -y vg0/vm1-drbd0' >/dev/null
}
qemu_pid() { on node1 'cat /run/libvirt/qemu/vm1.pid'; }
written() { on node1 'virsh -q domblkstat vm1 vda' | awk '$2 == "wr_req" { print $3 }'; }
has_written() { [ "$(written)" -gt "$1" ]; }
# check_images WHAT
check_images() {
	is "$1: the guest has not been restarted" "$(qemu_pid)" "$pid"
	ok "$1: it writes" wait_until "a write" 30 has_written "$(written)"
	ok "$1: to images" prints "^${IMAGES}[^ ]* $IMAGES" guest_disks node1 vm1
}
# check_abort WHAT
check_abort() {
	must "$1: --abort" convert_guest node1 vm1 --abort
	check_images "$1"
	none "$1: nothing is left" convert_leftovers vm1
}
# check_recovery WHAT: the cluster deals with the failed disk as with any other
check_recovery() {
	must "$1: the guest moves to the peer" wait_until "that" 180 is_on vm1 node2
	must "$1: the failed disk is stopped" await_disk_only_on node2
	must "$1: ferry repair" on -t 300 node2 'ferry repair vm1 --yes'
	must "$1: the guest is protected" wait_until "that" 120 is_protected vm1 node2
	must "$1: it moves back" on -t 300 node2 'ferry migrate vm1 node1'
	ok "$1: it has kept its memory" eval 'witness_ticks vg0 5 && witness_since vg0 "$since"'
	is "$1: its data are intact" "$(sum_data /dev/mapper/ferry-vm1-1)" "$data"
	ok "$1: the replicas are identical" replicas_are_equal
}
replicas_are_equal() {
	on node1 'virsh -q suspend vm1' && sums1=$(replica_sums node1 vm1) &&
		sums2=$(replica_sums node2 vm1) && on node1 'virsh -q resume vm1' &&
		[ "${sums1:?}" = "$sums2" ]
}
sum_data() { on node1 "dd if=$1 bs=1M count=8 iflag=direct status=none | md5sum"; }
sum_image() {
	on node1 "qemu-img convert -U $(guest_disks node1 vm1 | cut -d' ' -f2) /var/tmp/data.raw" &&
		sum_data /var/tmp/data.raw
}
fill_data() {
	on node1 "head -c 8M /dev/urandom | dd of=$1 bs=1M iflag=fullblock oflag=direct status=none"
	data=$(sum_data "$1")
}
failed_disk_error() {
	echo "error: the disk of $1 has failed on node1; repair it, and run there:" \
		"drbdadm attach $1 (1)"
}
delete_volumes() { on_each "$NODES" 'lvremove -q -y vg0' >/dev/null; }

pid=$(qemu_pid)
before=$(guest_disks node1 vm1)
must "killed before the switch" convert_killed node1 copy-begin vm1
must "the volume is lost" lose_volume node1
is "the guest is not switched to a failed disk" "$(convert_error node1 vm1)" \
	"$(failed_disk_error vm1)"
check_abort "before the switch"
is "it is on its originals" "$(guest_disks node1 vm1)" "$before"

for node in node1 node2; do
	must "killed after the switch" convert_killed node1 sync-begin vm1
	fill_data /dev/mapper/ferry-vm1-1
	must "the volume of $node is lost" lose_volume $node
	check_abort "lost on $node"
	is "lost on $node: the image has the data" "$(sum_image)" "$data"
done

for event in sync-begin configured; do
	must "killed at $event" convert_killed node1 $event vm1
	wait_cluster_idle
	fill_data /dev/mapper/ferry-vm1-1
	witness_ticks vg0 5
	since=$(now_ms)
	must "$event: the volume is lost" lose_volume node1
	ferry node1 convert vm1
	expect_result "$event: the conversion finishes" 0 "failed on node1.*run: ferry repair vm1"
	check_recovery $event
	must "$event: --to-plain" convert_guest node1 vm1 --to-plain
	delete_volumes
done

must "convert" convert_guest node1 vm1
fill_data /dev/mapper/ferry-vm1-1
pid=$(qemu_pid)
must "--to-plain, killed between two disks" convert_killed node1 pivoted vm1 --to-plain
must "--to-plain: the volume is lost" lose_volume node1
must "--to-plain finishes" convert_guest node1 vm1 --to-plain
check_images --to-plain
is "--to-plain: the image has the data" "$(sum_image)" "$data"
delete_volumes

# The node is shut down to replace the disk, as doc/howto/convert.md describes.
must "killed before a reboot" convert_killed node1 sync-begin vm1
fill_data /dev/mapper/ferry-vm1-1
must "reboot: the volume is lost" lose_volume node1
witness_ticks vg0 5
admin_on node2
on node1 sync
admin 'crm_attribute -n maintenance-mode -v true'
lose_power node1
last=$(witness_now vg0 | cut -d' ' -f2)
admin 'stonith_admin --confirm node1; crm_attribute -n maintenance-mode -D' >/dev/null
rejoin node1 >/dev/null && ssh_up
ferry node1 convert vm1
expect_result "reboot: the lost volume is named" 5 "/dev/vg0/vm1-drbd0"
size=$(on node2 'lvs --noheadings --units b -o size vg0/vm1-drbd0')
slots=
[ "${FERRY_LAB_DRBD:-}" = 8 ] || ! lab_has_drbd9 || slots=--max-peers=3
must "reboot: it is created again" on node1 "lvcreate -qy -n vm1-drbd0 -L $size vg0 &&
	drbdadm create-md --force $slots vm1/0"
on node2 'drbdadm disconnect vm1 && pkill -x sshd'
ferry node1 convert vm1
expect_result "reboot: without the peer, force is not advised" 1 "only a peer has the guest's data"
ssh_up
must "reboot: killed again" convert_killed node1 xml-distributed vm1
ok "reboot: the volume has the guest's last write" test "$last" -le \
	"$(on node1 'od -An -tu4 -j520 -N4 /dev/vg0/vm1-drbd0' | tr -d ' ')"
must "reboot: the conversion finishes" convert_guest node1 vm1
must "reboot: the guest is protected" wait_until "that" 120 is_protected vm1 node1
is "reboot: its data are intact" "$(sum_data /dev/mapper/ferry-vm1-1)" "$data"
must "reboot: --to-plain" convert_guest node1 vm1 --to-plain
delete_volumes
admin_on node1

# In place, the lost volume was the guest's own, so there is nothing to go back to.
put node1 "$FERRY_LAB_DIR/bin/witness.bin" /tmp/witness.bin
on node1 "set -e; virsh -q destroy vm1; virsh -q undefine vm1
	lvcreate -qy -L 4M -n root vg0; lvcreate -qy -L 8M -n data vg0
	dd if=/tmp/witness.bin of=/dev/vg0/root conv=fsync status=none" >/dev/null
fill_data /dev/vg0/data
guest_xml vm1 none |
	plain_define node1 "$(plain_disk vda raw /dev/vg0/root; plain_disk vdb raw /dev/vg0/data)"
must "in place: the guest starts" on -t 120 node1 'virsh -q start vm1'
must "in place: killed once the peer has the data" \
	convert_killed node1 xml-distributed vm1 --in-place
witness_ticks vg0 5
since=$(now_ms)
must "in place: the volume is lost" lose_volume node1
ferry node1 convert vm1 --abort
expect_result "in place: --abort is refused" 1 "not UpToDate on this node.*finish the conversion"
ferry node1 convert vm1
expect_result "in place: the conversion finishes" 0 "failed on node1.*run: ferry repair vm1"
check_recovery "in place"

on node1 "qemu-img create -q -f qcow2 $IMAGES/large.qcow2 64M"
must "--no-wait: a second guest" \
	plain_witness node1 vm2 16 "$(plain_disk vdb qcow2 "$IMAGES/large.qcow2")"
must "--no-wait: killed" convert_killed node1 sync-begin vm2 --no-wait --bandwidth 1
must "--no-wait: a disk fails before the peer has its data" \
	on node1 'drbdadm pause-sync vm2 && drbdadm detach --force vm2/1'
is "--no-wait: that is reported" "$(convert_error node1 vm2 --no-wait)" \
	"$(failed_disk_error vm2)"
none "--no-wait: no resources are added" matching 'id="vm2"' admin 'cibadmin -Q -o resources'

ok "never two Primaries" never_two_primaries vm1
ok "DRBD has seen no split brain" no_split_brain
test_end
