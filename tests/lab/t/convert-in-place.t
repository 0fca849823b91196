# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2086,SC2154
# ferry convert --in-place for a QEMU guest: aborted and killed at each step, then a live migration.

. "${FERRY_LAB:?}/lib.sh"
test_lab convert-in-place
{ ssh_up && vg_up && guest_build; } || bail_out "cannot prepare the nodes"

put node1 "$FERRY_LAB_DIR/bin/witness.bin" /tmp/witness.bin
on node1 "set -e; lvcreate -qy -L 4M -n root vg0; lvcreate -qy -L 8M -n data vg0
	dd if=/tmp/witness.bin of=/dev/vg0/root conv=fsync status=none
	head -c 8M /dev/urandom | dd of=/dev/vg0/data conv=fsync status=none
	qemu-img create -q -f qcow2 $IMAGES/vm2.qcow2 4M" >/dev/null
# sums NODE DEVICE1 DEVICE2: of what the guest does not write
sums() { on "$1" "{ dd if=$2 bs=1M skip=2 count=2 status=none; head -c 8M $3; } | md5sum"; }
gates="/dev/mapper/ferry-vm1-0 /dev/mapper/ferry-vm1-1"
on node1 'head -c 2M /dev/urandom | dd of=/dev/vg0/root bs=1M seek=2 iflag=fullblock status=none'
data=$(sums node1 /dev/vg0/root /dev/vg0/data)

guest_xml vm2 none | plain_define node1 "$(plain_disk vda qcow2 "$IMAGES/vm2.qcow2")"
is "an image is refused" "$(convert_error node1 vm2 --in-place)" \
	"error: vm2, disk vda: $IMAGES/vm2.qcow2 is no raw logical volume; leave out --in-place (5)"

guest_xml vm1 none |
	plain_define node1 "$(plain_disk vda raw /dev/vg0/root; plain_disk vdb raw /dev/vg0/data)"
vg_watch
on -t 120 node1 'virsh -q autostart vm1 && virsh -q start vm1' >/dev/null
wait_until "the guest to boot" 120 test -s "$FERRY_LAB_DIR/witness.vg0" || bail_out "no guest"
start=$(now_ms)
goes_on() { witness_ticks vg0 5 && witness_since vg0 "$start"; }

for event in volume-prepared checkpoint-written xml-distributed; do
	ok "killed at $event" convert_killed node1 $event vm1 --in-place
	ok "aborted" convert_guest node1 vm1 --abort
	ok "the guest has its memory" goes_on
	is "and its volumes" "$(guest_disks node1 vm1)" "/dev/vg0/root /dev/vg0/data"
	ok "and its definition" on node1 'virsh -q list --autostart --persistent | grep -q vm1'
	none "nothing is left" convert_leftovers vm1
done
ok "killed before the resources are added" convert_killed node1 xml-distributed vm1 --in-place
block="bs=4k count=1 status=none"
on node1 "dd if=/dev/vg0/vm1-drbd0 of=/dev/null skip=301 $block
	echo fresh | dd of=/dev/mapper/ferry-vm1-0 seek=301 conv=sync oflag=direct $block"
ok "its abort is killed after the save" convert_killed node1 checkpoint-written vm1 --abort
ok "the volume has no stale pages" on node1 "dd if=/dev/vg0/root skip=301 $block | grep -q fresh"
ok "aborted again" convert_guest node1 vm1 --abort
ok "the guest has its memory after two aborts" goes_on

ok "killed at disks-tracked" convert_killed node1 disks-tracked vm1 --in-place
on -t 120 node1 'virsh -q managedsave vm1' >/dev/null
ferry node1 convert vm1 --abort
expect_result "a managed save from that time is not given up" 1 "first run: virsh start"
ok "it can be restored" on -t 120 node1 'virsh -q start vm1'
ok "aborted after that" convert_guest node1 vm1 --abort
ok "with the guest's memory" goes_on

ok "killed at volume-prepared" convert_killed node1 volume-prepared vm1 --in-place
on -t 120 node1 'virsh -q destroy vm1 && virsh -q start vm1' >/dev/null
is "a guest that has seen its new space keeps it" "$(convert_error node1 vm1)" \
	"error: vm1 may have booted with a larger disk meanwhile; abort, and convert again (1)"
ok "aborted" convert_guest node1 vm1 --abort

ok "killed before the synchronization ends" convert_killed node1 disks-tracked vm1 --in-place
on node1 'virsh dumpxml --inactive vm1 >/tmp/gated.xml && virsh -q snapshot-create-as vm1 \
	--disk-only --no-metadata --diskspec vda,file=/srv/top --diskspec vdb,snapshot=no &&
	virsh -q destroy vm1' >/dev/null
ferry node1 convert vm1
expect_result "a snapshot from that time is not forgotten" 1 "disks of vm1 have changed"
on node1 'virsh -q define /tmp/gated.xml' >/dev/null
ok "aborted once that is undone" convert_guest node1 vm1 --abort
on -t 120 node1 'virsh -q start vm1' >/dev/null

ok "killed at checkpoint-stored" convert_killed node1 checkpoint-stored vm1 --in-place
on node1 'dd if=/dev/zero of=/dev/vg0/root bs=4k seek=300 count=1 oflag=direct status=none'
ok "aborted after a write to a volume" convert_guest node1 vm1 --abort
is "the stale memory is not restored" "$(on node1 'virsh -q domstate vm1')" "shut off"
ok "but it is kept" on node1 'test -s /var/lib/ferry/convert/vm1.save.unused'
nonce=$(witness_now vg0 | cut -d' ' -f1)
on -t 120 node1 'virsh -q start vm1' >/dev/null
ok "the guest boots" wait_until "a reboot" 120 witness_rebooted vg0 "$nonce"
start=$(now_ms)
is "the data is unchanged" "$(sums node1 /dev/vg0/root /dev/vg0/data)" "$data"

for event in volume-prepared replica-created checkpoint-begin checkpoint-written restored resumed \
	switched volume-renamed disks-tracked configured; do
	ok "killed at $event" convert_killed node1 $event vm1 --in-place
	[ $event != resumed ] || ok "it is defined with its gates by then" \
		on node1 'grep -q ferry-vm1-0 /etc/libvirt/qemu/vm1.xml'
done
ok "run again, it finishes" convert_guest node1 vm1
ok "the guest has its memory" goes_on
ok "Pacemaker has it, and it is redundant" is_protected vm1 node1
is "the data is on the gates" "$(sums node1 $gates)" "$data"
export VM1_DRBD=vm1
ok "it migrates" migrate_vm node2
ok "with its memory" goes_on
is "the peer has the data" "$(sums node2 $gates)" "$data"
test_end
