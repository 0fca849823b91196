# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# ferry convert, for a Linux guest that verifies its disk all the time: to DRBD, a migration, and
# back. The command is killed at every step. convert-faults.t has the aborts and the lost nodes.

. "${FERRY_LAB:?}/lib.sh"
test_lab convert
{ ssh_up && vg_up && linux_build; } || bail_out "cannot prepare the nodes"
start=$(now_ms)

# vdb has data in its backing file only, and a size that is no multiple of anything.
on node1 "set -e; cd $IMAGES; head -c 2097664 /dev/urandom >base.raw
	head -c 1048576 /dev/urandom >vdc.raw
	qemu-img create -q -f qcow2 vda.qcow2 18M
	qemu-img create -q -f qcow2 -b $IMAGES/base.raw -F raw vdb.qcow2
	lvcreate -q -y -L 4M -n old vg0 /dev/ubdc:14
	dd if=/dev/urandom of=/dev/vg0/old bs=1M count=4 oflag=direct status=none" >/dev/null
originals="$IMAGES/vda.qcow2 $IMAGES/vdb.qcow2 $IMAGES/vdc.raw /dev/vg0/old"
sums=$(on node1 "md5sum $IMAGES/base.raw $IMAGES/vdc.raw /dev/vg0/old" | cut -d' ' -f1)
linux_xml vm1 none | plain_define node1 "$(plain_disk vda qcow2 "$IMAGES/vda.qcow2"
	plain_disk vdb qcow2 "$IMAGES/vdb.qcow2"
	plain_disk vdc raw "$IMAGES/vdc.raw"
	plain_disk vdd raw /dev/vg0/old)"
on node1 'virsh -q autostart vm1 && virsh -q start vm1' >/dev/null

# progress_on NODE: the number of the last block that the guest has reported there
progress_on() {
	on "$1" "grep -a '^at .*errors' /var/log/vm1.console" | awk 'END { print $2 + 0 }'
}
has_passed() { [ "$(progress_on "$1")" -gt "$2" ]; }
# works_on NODE: it goes on from where it was, and has found every block as it wrote it
works_on() {
	works_from=$(cat "$FERRY_LAB_DIR/progress" 2>/dev/null)
	[ "${works_from:-0}" -ge "$(progress_on "$1")" ] || works_from=$(progress_on "$1")
	wait_until "the guest's progress" 120 has_passed "$1" "${works_from:-0}" || return 1
	progress_on "$1" >"$FERRY_LAB_DIR/progress"
	is_first_boot && no on "$1" "grep -aE 'mismatch|panic|I/O error' /var/log/vm1.console"
}
is_first_boot() {
	boots=$(matching '^at 1,' on_each "$NODES" 'cat /var/log/vm1.console 2>/dev/null; true') &&
		[ "$(echo "$boots" | grep -c .)" = 1 ]
}
ok "the ordinary guest runs" works_on node1

is "an unknown guest" "$(convert_error node1 nosuch)" \
	"error: nosuch is not a domain on this node; see virsh list --all (5)"
is "an unknown peer" "$(convert_error node1 vm1 --peer node9)" \
	'error: --peer "node9": name another node that is online; see crm_node -l (6)'
on node2 'lvcreate -q -y -l 90%FREE -n filler vg0' >/dev/null
is "no space on the peer" "$(convert_error node1 vm1)" \
	"error: node2: volume group vg0 has 8 MiB free, and vm1 needs 40; extend it, or use another\
 --vg (5)"
on node2 'lvremove -q -y vg0/filler' >/dev/null
is "--dry-run --json has the plan" \
	"$(convert_guest node1 vm1 --dry-run --json --network 10.78.0.0/24 |
		jq -r '[.code, .peer, .disks[1].destination] | join(" ")')" \
	"0 node2 /dev/mapper/ferry-vm1-1"
none "none of that has changed anything" convert_leftovers vm1

vg_watch
for event in volume-created replica-created gate-opened copy-begin copy-ready suspended pivoted \
	switched resumed epoch-advanced sync-begin xml-distributed configured managed; do
	ok "killed at $event" convert_killed node1 "$event" vm1 --network 10.78.0.0/24
done
ok "run again, it finishes" convert_guest node1 vm1
ok "the guest has not noticed" works_on node1
ok "Pacemaker has it, and it is redundant" is_protected vm1 node1
ok "Pacemaker has not stopped or promoted anything" \
	no traced "$start" ' ferry-(vm|gate|drbd) (stop|close|demote|promote) '
gates=$(for i in 0 1 2 3; do echo /dev/mapper/ferry-vm1-$i; done | paste -sd' ')
is "all disks are on the gate" "$(guest_disks node1 vm1)" "$gates"
is "they have their sizes" "$(on node1 "blockdev --getsize64 $gates" | paste -sd' ')" \
	"18874368 2097664 1048576 4194304"
ok "the originals are kept" on node1 "ls $originals"
none "libvirt cannot boot from them" on node1 'virsh -q list --all --persistent --name'
none "nor start them at boot" files_in node1 /etc/libvirt/qemu/autostart
ok "DRBD uses --network, and has its fencing policy" on node1 'drbdsetup show vm1 >/tmp/show &&
	grep -q 10.78.0.2: /tmp/show && grep -q resource-and-stonith /tmp/show'

migration_suspend node1 vm1
admin 'crm resource migrate vm1 node2' >/dev/null 2>&1
ok "it migrates" wait_until "vm1 on node2" 180 is_protected vm1 node2
wait_cluster_idle
migration_resume node2 vm1
ok "it works on the other replica" works_on node2
is "which has the data of the other disks" \
	"$(on node2 "md5sum ${gates#* }" | cut -d' ' -f1)" "$sums"
is "the migration has filled in the cache mode and the error policy" \
	"$(on node2 'virsh dumpxml vm1' | grep -c "cache='none' error_policy='stop'")" 4

is "--to-plain on the wrong node" "$(convert_error node1 vm1 --to-plain)" \
	"error: DRBD resource vm1 is not Primary here; run this where vm1 runs (1)"
for event in copy-begin copy-ready suspended pivoted switched resumed released managed \
	resource-stopped disk-stopped; do
	ok "--to-plain, killed at $event" convert_killed node2 "$event" vm1 --to-plain
done
ok "run again, it finishes" convert_guest node2 vm1 --to-plain
ok "the guest has not noticed" works_on node2
images=$(for disk in vda vdb vdc vdd; do echo "$IMAGES/vm1-$disk.qcow2"; done | paste -sd' ')
is "it is on plain images" "$(guest_disks node2 vm1)" "$images"
is "so is its definition" "$(guest_disks node2 'vm1 --inactive')" "$images"
is "they have the data" "$(for image in ${images#* }; do
	on node2 "qemu-img convert -U -O raw $image /tmp/raw && md5sum /tmp/raw"
done | cut -d' ' -f1)" "$sums"
none "only the logical volumes are left" matching -v 'vm1-*drbd' convert_leftovers vm1
none "no watcher is left to take another conversion for a pivot" \
	matching 'overlay-watcher|^vm1$' on node2 'ps -eo comm; ls /run/ferry/watcher'
none "no node was fenced" fencing_requests
ok "never two Primaries" never_two_primaries vm1
test_end
