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
# check_images WHAT
check_images() {
	is "$1: the guest has not been restarted" "$(qemu_pid node1 vm1)" "$pid"
	ok "$1: it writes" await_writes node1 vm1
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
	ok "$1: the replicas are identical" has_equal_replicas vm1 node1
}
# sum_data PATH [NODE]
sum_data() {
	on "${2:-node1}" "dd if=$1 of=/run/data bs=1M count=8 iflag=direct status=none &&
		md5sum </run/data"
}
sum_image() {
	on node1 "qemu-img convert -U $(guest_disks node1 vm1 | cut -d' ' -f2) /var/tmp/data.raw" &&
		sum_data /var/tmp/data.raw
}
fill_data() {
	on node1 "head -c 8M /dev/urandom | dd of=$1 bs=1M iflag=fullblock oflag=direct status=none"
	data=$(sum_data "$1") || bail_out "cannot read $1"
}
# failed_disk_error RESOURCE NODE
failed_disk_error() {
	echo "error: the disk of $1 has failed on $2; repair it, and run there:" \
		"drbdadm attach $1 (1)"
}
delete_volumes() { on_each "$NODES" 'lvremove -q -y vg0' >/dev/null; }

pid=$(qemu_pid node1 vm1) || bail_out "the guest does not run"
before=$(guest_disks node1 vm1)
inject node1 ferry copy-begin stop
convert_error node1 vm1 >"$FERRY_LAB_DIR/first-run" &
first_run=$!
must "the copy begins" wait_until "that" 120 injected node1 ferry copy-begin
must "the volume is lost" lose_volume node1
continue_helper node1 ferry
wait $first_run
is "the guest is not switched to a failed disk" "$(cat "$FERRY_LAB_DIR/first-run")" \
	"$(failed_disk_error vm1 node1)"
is "nor by the next run" "$(convert_error node1 vm1)" "$(failed_disk_error vm1 node1)"
check_abort "before the switch"
is "it is on its originals" "$(guest_disks node1 vm1)" "$before"

for node in node1 node2; do
	must "killed after the switch" convert_killed node1 sync-begin vm1
	fill_data /dev/mapper/ferry-vm1-1
	must "the volume of $node is lost" lose_volume $node
	[ $node = node1 ] || is "the peer's failed disk is named" "$(convert_error node1 vm1)" \
		"$(failed_disk_error vm1 node2)"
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
	# Once the resources exist, Pacemaker's probe has restored the policy.
	if [ $event = sync-begin ]; then
		on node1 'rm /run/ferry/drbd/vm1.*'
		must "$event: killed again" convert_killed node1 options-restored vm1
		ok "$event: the fencing policy is in force" \
			prints 'fencing.*resource-and-stonith' on node1 'drbdsetup show vm1'
	fi
	ferry node1 convert vm1
	expect_result "$event: the conversion finishes" 0 "failed on node1.*run: ferry repair vm1"
	check_recovery $event
	must "$event: --to-plain" convert_guest node1 vm1 --to-plain
	delete_volumes
done

must "convert" convert_guest node1 vm1
fill_data /dev/mapper/ferry-vm1-1
pid=$(qemu_pid node1 vm1) || bail_out "the guest does not run"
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
crash_and_rejoin node1
on node2 'pkill -x sshd'
ferry node1 convert vm1
expect_result "reboot: the peer is needed" 1 "node1 lacks /dev/vg0/vm1-drbd0: .*node2"
none "reboot: without it, nothing is created" matching drbd0 on node1 lvs
ssh_up
ferry node1 convert vm1
expect_result "reboot: a confirmation is needed" 1 "lacks /dev/vg0/vm1-drbd0: .*add --recreate"
none "reboot: without that, nothing is created" matching drbd0 on node1 lvs
for event in volume-created metadata-created xml-distributed; do
	must "reboot: killed at $event" convert_killed node1 $event vm1 --recreate
done
ok "reboot: the volume has the guest's last write" test "$last_write" -le \
	"$(on node1 'od -An -tu4 -j520 -N4 /dev/vg0/vm1-drbd0' | tr -d ' ')"
must "reboot: the conversion finishes" convert_guest node1 vm1
must "reboot: the guest is protected" wait_until "that" 120 is_protected vm1 node1
is "reboot: its data are intact" "$(sum_data /dev/mapper/ferry-vm1-1)" "$data"
must "reboot: --to-plain" convert_guest node1 vm1 --to-plain
delete_volumes

must "a new disk: killed once the resources exist" convert_killed node1 configured vm1
fill_data /dev/mapper/ferry-vm1-1
crash_and_rejoin node1
must "a new disk: the volume group is gone" on node1 'vgremove -qy vg0'
ferry node1 convert vm1
expect_result "a new disk: it is asked for" 1 "no volume group vg0; create it with vgcreate .this"
on node1 'vgcreate -q vg0 /dev/ubdc' >/dev/null
must "a new disk: the conversion finishes" convert_guest node1 vm1 --recreate
must "a new disk: the guest runs" wait_until "that" 180 eval 'is_on vm1 node1 || is_on vm1 node2'
must "a new disk: it is protected" wait_until "that" 120 is_protected vm1 "$(locate_resource vm1)"
is_on vm1 node1 || must "a new disk: it moves back" on -t 300 node2 'ferry migrate vm1 node1'
is "a new disk: its data are intact" "$(sum_data /dev/mapper/ferry-vm1-1)" "$data"
must "a new disk: --to-plain" convert_guest node1 vm1 --to-plain
delete_volumes

must "a lost image: killed after the switch" convert_killed node1 sync-begin vm1
fill_data /dev/mapper/ferry-vm1-1
must "a lost image: the abort is killed" convert_killed node1 released vm1 --abort
image=$(guest_disks node1 vm1 | cut -d' ' -f2)
must "a lost image: it is replaced by an empty one" \
	on node1 "rm $image && qemu-img create -q -f qcow2 $image 8M"
ferry node1 convert vm1 --abort
expect_result "a lost image: the abort finishes" 0 "vm1 are kept on all nodes"
is "a lost image: DRBD's volume still has the data" "$(sum_data /dev/vg0/vm1-drbd1 node2)" "$data"
ok "a lost image: so has its second name" on node1 "rm $image.new-*"
delete_volumes

# In place, the lost volume was the guest's own, so there is nothing to go back to.
put node1 "$FERRY_LAB_DIR/bin/witness.bin" /tmp/witness.bin
on node1 "set -e; virsh -q destroy vm1; virsh -q undefine vm1
	lvcreate -qy -L 4M -n root vg0; lvcreate -qy -L 8M -n data vg0
	dd if=/tmp/witness.bin of=/dev/vg0/root conv=fsync status=none" >/dev/null
fill_data /dev/vg0/data
guest_xml vm1 none |
	plain_define node1 "$(plain_disk vda raw /dev/vg0/root; plain_disk vdb raw /dev/vg0/data)"
must "in place, reboot: the guest starts" on -t 120 node1 'virsh -q start vm1'
must "in place, reboot: killed once the peer has the data" \
	convert_killed node1 xml-distributed vm1 --in-place
crash_and_rejoin node1
must "in place, reboot: a volume is gone" on node1 'lvremove -qy vg0/vm1-drbd1'
on node1 'lvcreate -qy -L 8M -n data vg0' >/dev/null
ferry node1 convert vm1 --abort
expect_result "in place, reboot: another volume has its name" 1 "vg0/data is not the volume that"
on node1 'lvremove -qy vg0/data' >/dev/null
on node2 'drbdadm pause-sync vm1'
ferry node1 convert vm1 --abort --recreate
expect_result "in place, reboot: its resync is awaited" 1 "not UpToDate.*wait for its resync"
on node2 'drbdadm resume-sync vm1'
must "in place, reboot: it gets its data" wait_until "that" 120 redundant vm1
must "in place, reboot: --abort" convert_guest node1 vm1 --abort
is "in place, reboot: the guest has its data again" "$(sum_data /dev/vg0/data)" "$data"
none "in place, reboot: nothing else is left" convert_leftovers vm1
admin_on node1

must "last copy: killed once the peer has the data" \
	convert_killed node1 xml-distributed vm1 --in-place
must "last copy: the abort is killed" convert_killed node1 released vm1 --abort
must "last copy: a volume is replaced by an empty one" \
	on node1 'drbdadm detach vm1/1 && lvremove -qy vg0/data && lvcreate -qy -L 8M -n data vg0'
ferry node1 convert vm1 --abort
expect_result "last copy: the abort finishes" 0 "vm1 are kept on all nodes"
is "last copy: the peer still has it" "$(sum_data /dev/vg0/vm1-drbd1 node2)" "$data"
on_each "$NODES" 'lvremove -qy --select "lv_name=~^vm1-"' >/dev/null
fill_data /dev/vg0/data

must "a stranger: the guest starts" on -t 120 node1 'virsh -q start vm1'
must "a stranger: killed once the peer has the data" \
	convert_killed node1 xml-distributed vm1 --in-place
must "a stranger: the abort is killed with the guest back" convert_killed node1 restored vm1 --abort
must "a stranger: a volume is gone, and another has the name that it had under DRBD" \
	on node1 'lvrename -q vg0/data gone && lvcreate -qy -L 8M -n vm1-drbd1 vg0'
ferry node1 convert vm1 --abort
expect_result "a stranger: the abort finishes" 0 "vm1 are kept on all nodes"
ok "a stranger: it keeps its name" on node1 'lvs vg0/vm1-drbd1'
is "a stranger: the peer still has the data" "$(sum_data /dev/vg0/vm1-drbd1 node2)" "$data"
on_each "$NODES" 'lvremove -qy --select "lv_name=~^vm1-"' >/dev/null
on node1 'virsh -q destroy vm1 && lvrename -q vg0/gone data' >/dev/null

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
	"$(failed_disk_error vm2 node1)"
none "--no-wait: no resources are added" matching 'id="vm2"' admin 'cibadmin -Q -o resources'

# stop_and_lose VM: stop it and its DRBD on node1, and delete its second volume there
stop_and_lose() {
	on node1 "virsh -q destroy $1 && dmsetup remove --retry ferry-$1-0 ferry-$1-1 &&
		drbdadm down $1 && lvremove -qy vg0/$1-drbd1" >/dev/null
}
must "--no-wait: that volume is deleted" stop_and_lose vm2
ferry node1 convert vm2 --no-wait
expect_result "--no-wait: the only copy is not replaced" 1 "lacks /dev/vg0/vm2-drbd1: no peer has"
none "--no-wait: no volume is created" matching vm2-drbd1 on node1 lvs

on node1 "qemu-img create -q -f qcow2 $IMAGES/third.qcow2 8M"
must "outdated: a third guest" \
	plain_witness node1 vm3 16 "$(plain_disk vdb qcow2 "$IMAGES/third.qcow2")"
must "outdated: killed" convert_killed node1 sync-begin vm3
fill_data /dev/mapper/ferry-vm3-1
must "outdated: the peer goes away" on node2 'drbdadm disconnect --force vm3'
must "outdated: the guest writes on" await_writes node1 vm3 5
must "outdated: a volume is deleted" stop_and_lose vm3
is "outdated: the peer does not know it" "$(on node2 'drbdadm dstate vm3/1' | cut -d/ -f1)" UpToDate
ferry node1 convert vm3
expect_result "outdated: its copy is not taken" 1 "lacks /dev/vg0/vm3-drbd1: no peer has"
none "outdated: no volume is created" matching vm3-drbd1 on node1 lvs

# Keep the first volume of node1 and the second of node2, as doc/howto/convert.md describes.
size=$(on node2 'lvs --noheadings --units b -o size vg0/vm3-drbd1')
slots=
[ "${FERRY_LAB_DRBD:-}" = 8 ] || ! lab_has_drbd9 || slots=--max-peers=3
on_each "$NODES" 'drbdadm down vm3'
must "by hand: the peer's copy is Outdated" on node2 'drbdadm outdate vm3'
newer=$(sum_data /dev/vg0/vm3-drbd0) || bail_out "cannot read the first volume"
must "by hand: it is created again" on node1 "lvcreate -qy -n vm3-drbd1 -L $size vg0 &&
	drbdadm create-md --force $slots vm3/1"
on node2 'pkill -x sshd'
ferry node1 convert vm3
expect_result "by hand: force is not advised here" 1 "only a peer has the guest's data"
ssh_up
must "by hand: the peer is chosen" on node2 'drbdadm up vm3 && drbdadm wait-connect vm3 &&
	drbdadm primary --force vm3 && drbdadm secondary vm3'
must "by hand: the conversion goes on" convert_killed node1 xml-distributed vm3
is "by hand: the volume has the peer's data" "$(sum_data /dev/vg0/vm3-drbd1)" "$data"
is "by hand: the peer has the other's" "$(sum_data /dev/vg0/vm3-drbd0 node2)" "$newer"

ok "never two Primaries" never_two_primaries vm1
ok "DRBD has seen no split brain" no_split_brain
test_end
