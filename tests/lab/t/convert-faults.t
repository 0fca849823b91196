# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# ferry convert: --abort at every step, a full disk, the loss of either node, a stopped guest,
# --no-wait, and a checkpoint before the first migration.

. "${FERRY_LAB:?}/lib.sh"
test_lab convert-faults
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "cannot prepare the guest"

# is_ordinary PID: that QEMU still runs the guest, which writes to the image of its definition
is_ordinary() {
	[ "$(qemu_pid node1 vm1)" = "$1" ] && await_writes node1 vm1 &&
		guest_disks node1 vm1 | grep "^$IMAGES/" &&
		[ "$(guest_disks node1 vm1)" = "$(guest_disks node1 'vm1 --inactive')" ] &&
		on node1 'virsh -q list --persistent --name | grep -x vm1 &&
			! virsh dumpxml vm1 | grep "mirror\|urn:ferry"' &&
		prints_nothing convert_leftovers vm1
}
jobs_on() {
	on "$1" 'ferry status --json vm1 2>/dev/null' |
		jq -r '.jobs[] | "\(.state) on \(.node): \(.finish)"'
}

pid=$(qemu_pid node1 vm1)
on node1 'virsh -q autostart vm1' >/dev/null
for event in volume-created replica-created copy-begin suspended pivoted switched sync-begin \
	xml-distributed; do
	before=$(guest_disks node1 vm1)
	ok "killed at $event" convert_killed node1 "$event" vm1
	is "$event: the other node's status shows the job" "$(jobs_on node2)" \
		"unfinished on node1: ferry convert vm1"
	is "$event: a command there is refused" "$(convert_error node2 vm1 --abort)" \
		"error: vm1 has an unfinished ferry convert; to finish it, run on node1:\
 ferry convert vm1; to try to undo it: ferry convert --abort vm1 (1)"
	ok "$event: --abort" convert_guest node1 vm1 --abort
	ok "$event: the guest is an ordinary one again" is_ordinary "$pid"
	case $event in
	volume-created | replica-created | copy-begin | suspended)
		is "$event: on its original" "$(guest_disks node1 vm1)" "$before"
		;;
	*)
		ok "$event: not on its outdated original" \
			no prints_exactly "$before" guest_disks node1 vm1
		;;
	esac
done
is "autostart is as it was" "$(on node1 'virsh -q list --autostart --name' | grep .)" vm1
on node1 'virsh -q autostart --disable vm1' >/dev/null

# The peer is lost during the copy.
vg_watch
admin_on node1
ok "killed when the copy has begun" convert_killed node1 copy-begin vm1
since=$(now_ms)
lose_power node2
ok "without the peer, it cannot finish" no convert_guest node1 vm1
ok "the guest goes on writing, to DRBD" witness_ticks vg0 5
wait_until "node2 to be fenced" 90 grep -q 'asks: reboot node2' "$FERRY_LAB_DIR/power.log"
rejoin node2 >/dev/null && ssh_up
ok "with the peer back, it gets to its end" convert_killed node1 managed vm1
is "then it is too late for --abort" "$(convert_error node1 vm1 --abort)" \
	"error: vm1 is converted already; use --to-plain (2)"
ok "the guest is protected" is_protected vm1 node1
is "and has not been restarted" "$(qemu_pid node1 vm1)" "$pid"

# Its QEMU still has the settings with which it was started.
admin 'crm_resource -r vm1 -p stop_mode -v checkpoint' >/dev/null && wait_cluster_idle
admin 'crm_resource --restart -r vm1' >/dev/null 2>&1
ok "a checkpoint keeps its memory" eval 'witness_ticks vg0 5 && witness_since vg0 "$since"'
ok "and fills in the settings" on node1 "virsh dumpxml vm1 | grep \"cache='none' error_policy\""

# The guest moves away before --to-plain has put it into maintenance.
ok "--to-plain, killed before its hold" convert_killed node1 hold-begin vm1 --to-plain
move_vm1() { admin "crm_resource -M -r vm1 -N $1" && wait_cluster_idle && is_protected vm1 "$1"; }
ok "the guest moves" move_vm1 node2
is "it cannot be continued" "$(convert_error node1 vm1 --to-plain)" "error: vm1 has moved to\
 another node; end this conversion with --abort, and run it again there (1)"
ok "the guest is still protected" is_protected vm1 node2
ok "--abort" convert_guest node1 vm1 --abort
ok "the guest moves back" move_vm1 node1
admin 'crm_resource --clear -r vm1' >/dev/null && wait_cluster_idle

# The way back runs out of space after its check.
on node1 'mkdir /tmp/small && mount -t tmpfs -o size=20m small /tmp/small'
ok "--to-plain, killed before the copy" \
	convert_killed node1 gate-opened vm1 --to-plain --directory /tmp/small
ok "ferry migrate refuses the guest meanwhile" \
	prints 'unfinished ferry convert --to-plain' on node2 'ferry migrate vm1 node2 2>&1; true'
on node1 'fallocate -l 19M /tmp/small/filler'
ok "it fails on a full file system" no convert_guest node1 vm1 --to-plain
ok "the guest goes on writing" witness_ticks vg0 5
ok "--abort" convert_guest node1 vm1 --abort
ok "the guest is protected again" is_protected vm1 node1
is "the image is deleted" "$(on node1 ls /tmp/small)" filler

# counter_of PATH: the witness's counter in a disk on node1
counter_of() {
	on node1 "qemu-img dd -U -O raw bs=512 count=2 if=$1 of=/tmp/sector &&
		od -An -tu4 -j520 -N4 /tmp/sector" | tr -d ' '
}

# Killed in the switch; the administrator resumes the guest, and it ends before the next run.
on node1 "sed -i '/<uuid>/d' /etc/ferry/vm1.xml"
ok "--to-plain, with another UUID in the file" no convert_guest node1 vm1 --to-plain
ok "has not left the guest paused" witness_ticks vg0 5
ok "--abort" convert_guest node1 vm1 --abort
on node2 'cat /etc/ferry/vm1.xml' | on -i node1 'cat >/etc/ferry/vm1.xml'
ok "--to-plain, killed at the pivot" convert_killed node1 pivoted vm1 --to-plain
image=$(guest_disks node1 vm1)
on node1 'virsh -q resume vm1' >/dev/null
await_writes node1 vm1 5
on node1 'virsh -q destroy vm1' >/dev/null
last=$(counter_of "$image")
ok "run again, it finishes" convert_guest node1 vm1 --to-plain
is "and keeps the writes since the pivot" "$(counter_of "$(guest_disks node1 vm1)")" "$last"
for node in $NODES; do on "$node" 'lvremove -q -y vg0' >/dev/null; done

ok "a stopped guest, killed during the copy" convert_killed node1 copy-begin vm1
on node1 'virsh -q resume vm1 && virsh -q suspend vm1' >/dev/null
ok "--abort" convert_guest node1 vm1 --abort
is "does not destroy it if it has run since" "$(on node1 'virsh -q domstate vm1' | grep .)" paused
on node1 'virsh -q resume vm1' >/dev/null

# The guest's own node loses power, once after the switch and once before.
admin_on node2
for event in epoch-advanced copy-ready; do
	ok "killed at $event" convert_killed node1 "$event" vm1
	witness_ticks vg0 5
	crash_and_rejoin node1
	if [ $event = epoch-advanced ]; then
		ok "$event: libvirt cannot boot from the original" no on node1 'virsh -q start vm1'
	else
		original=$(counter_of "$(guest_disks node1 vm1)")
	fi
	ok "$event: killed again, before Pacemaker boots it" convert_killed node1 sync-begin vm1
	if [ $event = epoch-advanced ]; then
		ok "$event: DRBD has its last write" \
			test "$(counter_of /dev/mapper/ferry-vm1-0)" -ge "$last_write"
	else
		is "$event: DRBD has the original's data" \
			"$(counter_of /dev/mapper/ferry-vm1-0)" "$original"
	fi
	ok "$event: it finishes" convert_guest node1 vm1
	ok "$event: Pacemaker has booted the guest" eval \
		'wait_until "the guest" 120 is_protected vm1 node1 && witness_ticks vg0 5'
	ok "$event: --to-plain" convert_guest node1 vm1 --to-plain
	for node in $NODES; do on "$node" 'lvremove -q -y vg0' >/dev/null; done
done

on node1 'virsh -q destroy vm1' >/dev/null
original=$(counter_of "$(guest_disks node1 vm1)")
ok "a stopped guest, with --no-wait" convert_guest node1 vm1 --no-wait --bandwidth 1
ok "it returns before DRBD has synchronized" no redundant vm1
none "the guest stays stopped" on node1 'virsh -q list --all --name'
ok "DRBD synchronizes" wait_until "the resync" 120 redundant vm1
ok "--to-plain, for a stopped guest" convert_guest node1 vm1 --to-plain
is "it is defined, and still stopped" "$(on node1 'virsh -q domstate vm1' | grep .)" "shut off"
is "it has never run meanwhile" "$(counter_of "$(guest_disks node1 vm1)")" "$original"
ok "never two Primaries" never_two_primaries vm1
test_end
