# SPDX-License-Identifier: GPL-2.0-or-later
# A standby or shutdown that comes before the other replica can be promoted, as in a hasty rolling
# upgrade. Pacemaker stops the guest, and that stop migrates it if it can.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_begin standby-early

node_command() { admin "crm_standby -N $1 -v $2 -q"; }

# peer_leaves: put the node without the guest into standby, so that it is banned
peer_leaves() {
	at=$(locate_resource vm1)
	to=$(peer_of "$at")
	admin_on "$to"
	node_command "$to" on
	wait_until "the ban" 60 ban_exempts "$at" r0 "$at"
	wait_cluster_idle 120
}

# come_back_banned: the lock keeps ferry-fence on $at from lifting the ban, as a busy CIB would
come_back_banned() {
	peer_leaves
	on "$at" 'exec 9>>/run/ferry/lock/r0.fence-relax && flock 9 &&
		{ setsid sleep 100001 </dev/null >/dev/null 2>&1 & }'
	node_command "$to" off
	wait_until "the score" 120 has_score "$to"
	wait_cluster_idle 120
	ok "$to is in sync, but still banned" ban_exempts "$at" r0 "$at"
	since=$(now_ms)
}
release_lock() { on "$at" 'pkill -f "^sleep 100001"'; }

stop_has() { traced "$since" "$at ferry-vm stop $1" "$at"; }
await_stop() { must "the stop gets to: $1" wait_until "the stop" 60 stop_has "$1"; }

# reach EVENT: begin the standby, and stop the migration's worker at that event
reach() {
	[ "$1" != precopy-running ] || on "$at" 'virsh -q migrate-setspeed vm1 1'
	inject "$at" ferry-vm "$1" stop
	node_command "$at" on
	await_stop awaiting-replica
	release_lock
	must "the migration gets to: $1" wait_until "the worker" 60 injected "$at" ferry-vm "$1"
}

check_kept() {
	ok "the guest writes again" witness_ticks r0 5
	ok "it has kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
}

check_migrated() {
	ok "the guest runs on $to" wait_until "the gate on $to" 120 is_on gate-vm1 "$to"
	check_kept
}

# check_stopped: stop_mode has applied, and has left nothing behind
check_stopped() {
	await_stop "end code 0"
	ok "the guest is stopped" no has_qemu "$at"
	is "it was not saved" "$(checkpoint_count "$at")" 0
}

end_standby() {
	node_command "$at" off
	ok "the cluster is healthy again" wait_until "a healthy cluster" 120 healthy
	wait_until "no ban" 60 ban_exempts "$at" r0 ""
	wait_cluster_idle 120
}

# --- During a resync

# DRBD 9 exceeds resync-rate when its requests are answered early, up to c-max-rate.
set_resync_rate() {
	for node in $DATA_NODES; do
		on "$node" "sed -i 's/resync-rate .*;/resync-rate $1; c-max-rate $1;/' \
			/etc/drbd.d/r0.res &&
			{ ! drbdsetup status r0 || drbdadm adjust r0; }" >/dev/null 2>&1
	done
}
peer_leaves
set_resync_rate 1M
on "$to" 'drbdadm create-md --force r0' >/dev/null 2>&1
node_command "$to" off
wait_until "the resync" 60 prints SyncSource on "$at" 'drbdsetup events2 --now r0'
wait_cluster_idle 120
since=$(now_ms)
node_command "$at" on
await_stop awaiting-replica
ok "the guest runs meanwhile" witness_ticks r0 5
ok "and the resync is still in progress" prints SyncSource on "$at" 'drbdsetup events2 --now r0'
set_resync_rate 200M
check_migrated
end_standby

# --- A node's shutdown, while the other is still banned

admin 'crm_resource -r vm1 -p sync_time -v false' >/dev/null
come_back_banned
on "$to" 'rm -f /run/ferry/resume/vm1'
on -t 320 "$at" "$FERRY_LAB/node/cluster stop" &
stopping=$!
await_stop awaiting-replica
# The handler dies, so only the stop itself is left to remove the ban.
on "$at" 'pkill -KILL -x ferry-fence'
release_lock
wait $stopping
is "the node leaves" $? 0
on "$at" sync
kill_node "$at"
check_migrated
ok "sync_time has applied there" prints '"keep_clock": *1' on "$to" 'cat /run/ferry/resume/vm1'
boot_node "$at"
wait_cluster_online
end_standby

# --- crmsh writes back a ban that has just been lifted

peer_leaves
admin "cibadmin -Q --xpath '//rsc_location[starts-with(@id, \"drbd-fence\")]' >/tmp/ban.xml"
node_command "$to" off
wait_until "no ban" 60 ban_exempts "$at" r0 ""
wait_cluster_idle 120
admin 'cibadmin -C -o constraints -x /tmp/ban.xml'
is "the ban is written back" $? 0
ok "the monitor removes it again" wait_until "no ban" 60 ban_exempts "$at" r0 ""
wait_cluster_idle 120
since=$(now_ms)
admin "cd /tmp && cibadmin -Q >old.xml && cp old.xml new.xml &&
	CIB_file=new.xml cibadmin -C -o constraints -x ban.xml &&
	CIB_file=new.xml crm_attribute -N $at -n standby -v on &&
	crm_diff -u -o old.xml -n new.xml | cibadmin -P -p"
is "it is written back with a standby" $? 0
await_stop awaiting-replica
check_migrated
end_standby

# --- The standby ends during the wait

must "no probe explains a save" wait_until "the pruning" 60 \
	on "$to" '! test -e /run/ferry/history/vm1'
come_back_banned
node_command "$at" on
await_stop awaiting-replica
node_command "$at" off
await_stop "end code 0"
release_lock
end_standby
check_kept

# --- The guest is disabled before Pacemaker has started it on the target

come_back_banned
inject "$at" ferry-vm stopped stop
node_command "$at" on
await_stop awaiting-replica
release_lock
wait_until "the end of the stop" 120 injected "$at" ferry-vm stopped
ok "the stop has left the guest on $to" has_qemu "$to"
admin 'crm_resource --meta -r vm1 -p target-role -v Stopped' >/dev/null
continue_helper "$at" ferry-vm
ok "Pacemaker finds it there, and stops it" wait_until "no QEMU" 120 no has_qemu "$to"
node_command "$at" off
wait_until "r0 to be redundant" 120 redundant r0
wait_until "no ban" 60 ban_exempts "$at" r0 ""
wait_cluster_idle 120
ssh_up || bail_out "ssh does not work"
ferry "$at" status vm1
expect_result "ferry status warns of its checkpoint" 0 "checkpoint may be resumed"
ferry "$at" remove vm1 --dry-run
expect_result "so does ferry remove" 0 "may have a checkpoint"
admin 'crm resource start vm1' >/dev/null 2>&1
ok "the cluster is healthy again" wait_until "a healthy cluster" 120 healthy
check_kept
stop_vm
none "after an ordinary stop, ferry remove does not warn" \
	matching checkpoint on "$at" 'ferry remove vm1 --dry-run 2>&1'
admin 'crm resource start vm1' >/dev/null 2>&1
wait_until "a healthy cluster" 120 healthy

# --- The guest is disabled during the wait

# The witness ignores ACPI, so force_stop stands in for its shutdown.
admin 'crm_resource -r vm1 -p shutdown_if_disabled -v true &&
	crm_resource -r vm1 -p force_stop -v true' >/dev/null
set_stop_mode checkpoint
come_back_banned
node_command "$at" on
await_stop awaiting-replica
admin 'crm_resource --meta -r vm1 -p target-role -v Stopped' >/dev/null
release_lock
check_stopped
set_stop_mode destroy
admin 'crm_resource -r vm1 -d shutdown_if_disabled && crm_resource -r vm1 -d force_stop &&
	crm resource start vm1' >/dev/null 2>&1
end_standby

# --- A constraint ties the guest to its node

come_back_banned
admin "crm_resource --ban -r vm1 -N $to -Q" >/dev/null 2>&1
node_command "$at" on
check_stopped
ok "the stop has not waited for a node that may not run it" no stop_has awaiting-replica
release_lock
admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
end_standby

# --- The ban stays

set_op '@name="stop" and ../../@id="vm1"' timeout 60s
come_back_banned
node_command "$at" on
check_stopped
ok "the log says why" log_contains "$at" "the replica on $to cannot be promoted yet"
release_lock
end_standby

# --- The source's libvirtd hangs

come_back_banned
reach precopy-running
on "$at" 'pkill -STOP -x libvirtd'
continue_helper "$at" ferry-vm
check_stopped
on "$at" 'pkill -CONT -x libvirtd'
end_standby
set_op '@name="stop" and ../../@id="vm1"' timeout 180s

# --- The target's QEMU fails

come_back_banned
reach precopy-running
inject "$at" ferry-vm stopped stop
libvirtd_kill "$to"
on "$to" 'pkill -KILL -f "[g]uest=vm1,"'
continue_helper "$at" ferry-vm
await_stop rolled-back
wait_until "the end of the stop" 120 injected "$at" ferry-vm stopped
libvirtd_start "$to"
continue_helper "$at" ferry-vm
check_stopped
end_standby

none "nothing has failed" failures
none "no node was fenced" fencing_requests

# --- The target loses power: during the pre-copy, and before the token is written

for event in precopy-running source-gone; do
	come_back_banned
	reach $event
	admin_on "$at"
	lose_power "$to"
	continue_helper "$at" ferry-vm
	check_stopped
	wait_dc_idle 120
	rejoin "$to"
	end_standby
	is "the source was not fenced" "$(power_count "$since" "asks: (reboot|off) $at")" 0
done

ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
