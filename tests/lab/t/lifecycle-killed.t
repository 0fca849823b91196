# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# ferry disk and all its workers are killed while a volume is half there. The guest must run on.

. "${FERRY_LAB:?}/lib.sh"
FERRY_LAB_DISK_MIB=128
test_lab lifecycle-killed

lifecycle_up || bail_out "the guest does not start"
must "it is protected" wait_until "that" 60 is_protected vm1 node1
since=$(now_ms)

# In place of the command that /root/fatal names, drbdsetup kills every ferry and its own callers.
for node in node1 node2; do
	on -i "$node" 'cat >/root/killer' <<'END'
#!/bin/sh
[ "$1" = "$(cat /root/fatal 2>/dev/null)" ] || exec /root/drbdsetup "$@"
rm /root/fatal
[ "$(hostname)" = node1 ] || ssh node1 "pkill -KILL -f '^ferry disk'"
pkill -KILL -f '^[^ ]*ferry (disk|node)'
kill -KILL $PPID
END
	on "$node" "cp $DRBDSETUP /root/drbdsetup && chmod +x /root/killer &&
		mount --bind /root/killer $DRBDSETUP"
done

# kill_and_finish NODE DRBDSETUP_COMMAND ARGUMENT...: of ferry disk
kill_and_finish() {
	victim=$1 fatal=$2 began=$(now_ms)
	shift 2
	on "$victim" "echo $fatal >/root/fatal"
	on -t 300 node1 "ferry disk $*" >/dev/null 2>&1
	must "ferry disk $1 is killed on $victim" on "$victim" 'test ! -e /root/fatal'
	ok "the incomplete volume is removed" wait_until "that" 120 on "$victim" \
		'[ "$(ls /sys/block | grep -c drbd)" = 1 ] && ! grep "volume 1" /etc/drbd.d/vm1.res'
	ok "an agent has seen to that" traced "$began" "$victim .* volume-recovery"
	ok "the guest writes" witness_ticks vg0 5
	succeeds "the command is finished" node1 disk "$@"
	ok "the guest is protected again" wait_until "that" 120 is_protected vm1 node1
}

for where in node1 node2; do
	kill_and_finish "$where" attach add vm1 vdb 4M
	await_disk vdb
	is "the guest has the disk" "$(guest_mib vdb)" 4
	kill_and_finish "$where" del-minor remove vm1 vdb --yes
done

# The gate's monitor would race with the command to extend the gate.
monitor=$(admin 'cibadmin -Q -o resources' |
	xmllint --xpath "string(//primitive[@type='gate']//op[@name='monitor']/@id)" -)
enable_monitor() {
	admin "cibadmin -M -X '<op id=\"$monitor\" enabled=\"$1\"/>'" && wait_cluster_idle
}
must "the gate's monitor is disabled" enable_monitor false
ferry_killed gate-resized node1 disk grow vm1 vda 24M
must "it is enabled again" enable_monitor true
ok "an agent cleans up after that too" \
	wait_until "that" 120 on node1 'test ! -e /run/ferry/lock/vm1.changing'
succeeds "the command is finished" node1 disk grow vm1 vda 24M
is "the disk has grown" "$(guest_mib vda)" 24

migration_suspend node1 vm1
succeeds "the guest migrates" node1 migrate vm1
migration_resume node2 vm1
ok "it writes" witness_ticks vg0 5
ok "it has kept its memory" witness_since vg0 "$since"
none "no action has failed" failures
test_end
