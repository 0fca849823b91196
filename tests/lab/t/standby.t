# SPDX-License-Identifier: GPL-2.0-or-later
# Standby of each node, ban and clear: the guest migrates live and comes to no harm. A standby
# that comes too early for that moves it by checkpoint.
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_begin standby

has_score() {
	prints_exactly 10000 admin "crm_attribute -N $1 -l reboot -n master-disk-vm1 -G -q -d none"
}

# online_late NODE: its disk becomes UpToDate after the start, and no monitor follows
online_late() {
	set_op '@role="Unpromoted"' interval 1h
	cut_link "$1" data
	on node3 "crm node online $1" >/dev/null 2>&1
	wait_until "the disk on $1" 120 degradation_is "$1" r0 disconnected
	wait_cluster_idle 120
	ok "$1 is not promotable before its resync" no has_score "$1"
	heal_link "$1" data
	ok "it is promotable after it, without a monitor" wait_until "the score" 120 has_score "$1"
}

for round in 1 2; do
	at=$(locate_resource vm1)
	to=node1
	[ "$at" = node2 ] || to=node2
	since=$(now_ms)
	on node3 "crm node standby $at" >/dev/null 2>&1
	wait_until "vm1 on $to" 120 is_on vm1 $to
	wait_cluster_idle 120
	witness_ticks r0 5
	ok "standby of $at ($round): $(witness_since r0 "$since")" witness_since r0 "$since"
	ok "$to reports the lost redundancy" \
		wait_until "the degradation attribute" 60 degradation_is $to r0 disconnected
	ok "and bans $at before its resync" wait_until "the ban" 60 ban_exempts node3 r0 $to
	none "the standby causes no failed action" failed_actions
	if [ $round = 1 ]; then
		online_late "$at"
	else
		on node3 "crm node online $at" >/dev/null 2>&1
	fi
	ok "$at online again: healthy and redundant" wait_until "a healthy cluster" 120 healthy
	wait_cluster_idle 120
	is "the guest stays on $to" "$(locate_resource vm1)" "$to"
done

at=$(locate_resource vm1)
to=node1
[ "$at" = node2 ] || to=node2
since=$(now_ms)
on node3 "crm resource ban vm1 $at" >/dev/null 2>&1
wait_until "vm1 on $to" 120 is_on vm1 $to
wait_cluster_idle 120
witness_ticks r0 5
ok "ban from $at: $(witness_since r0 "$since")" witness_since r0 "$since"
on node3 "crm resource clear vm1" >/dev/null 2>&1
wait_cluster_idle 60
is "crm resource clear leaves the guest in place" "$(locate_resource vm1)" "$to"

# --- A standby that comes while the other replica is still banned

# come_back_banned: the lock keeps ferry-fence on $at from lifting the ban, as a busy CIB would
come_back_banned() {
	at=$(locate_resource vm1)
	to=$(peer_of "$at")
	on node3 "crm node standby $to" >/dev/null 2>&1
	wait_until "the ban" 60 ban_exempts node3 r0 "$at"
	wait_cluster_idle 120
	on "$at" 'exec 9>>/run/ferry/lock/r0.fence-relax && flock 9 &&
		{ setsid sleep 100001 </dev/null >/dev/null 2>&1 & }'
	on node3 "crm node online $to" >/dev/null 2>&1
	wait_until "the score" 120 has_score "$to"
	ok "$to is in sync, but still banned" ban_exempts node3 r0 "$at"
	since=$(now_ms)
}
release_lock() { on "$at" 'pkill -f "^sleep 100001"'; }

# check_resumed NODE
check_resumed() {
	ok "the guest runs on $1" wait_until "the gate on $1" 120 is_on gate-vm1 "$1"
	wait_cluster_idle 120
	witness_ticks r0 5
	ok "it was restored from a checkpoint" traced "$since" "$1 .* restored vm1"
	ok "it has kept its memory" witness_since r0 "$since"
	is "no checkpoint is left" "$(checkpoint_count "$at") $(checkpoint_count "$to")" "0 0"
}

come_back_banned
inject "$at" ferry-vm stopped stop
on node3 "crm node standby $at" >/dev/null 2>&1
wait_until "the stop" 60 injected "$at" ferry-vm stopped
release_lock
ok "the ban is lifted during the stop" wait_until "no ban" 60 ban_exempts node3 r0 ""
continue_helper "$at" ferry-vm
check_resumed "$to"
on node3 "crm node online $at" >/dev/null 2>&1
ok "the cluster is healthy again" wait_until "a healthy cluster" 120 healthy
wait_until "no ban" 60 ban_exempts node3 r0 ""

come_back_banned
on node3 "crm node standby $at" >/dev/null 2>&1
wait_until "the disk's stop" 120 traced "$since" "$at ferry-drbd stop disk-stopped"
wait_cluster_idle 120
none "while the ban stays, the guest runs nowhere" locate_resource vm1
stop_vm
on node3 "crm node online $at" >/dev/null 2>&1
wait_until "r0 to be redundant" 120 redundant r0
wait_cluster_idle 120
release_lock
wait_until "no ban" 60 ban_exempts node3 r0 ""
wait_cluster_idle 120
ssh_up || bail_out "ssh does not work"
ferry "$at" status vm1
expect_result "once it is disabled, ferry status warns" 0 "checkpoint may be resumed"
ferry "$at" remove vm1 --dry-run
expect_result "so does ferry remove" 0 "may have a checkpoint"
admin 'crm resource start vm1' >/dev/null 2>&1
check_resumed "$at"

stop_vm
none "after an ordinary stop it does not" \
	matching checkpoint on "$at" 'ferry remove vm1 --dry-run 2>&1'
admin 'crm resource start vm1' >/dev/null 2>&1
ok "the cluster is healthy in the end" wait_until "a healthy cluster" 120 healthy

none "nothing has failed" failures
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
