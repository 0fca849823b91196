# SPDX-License-Identifier: GPL-2.0-or-later
# Standby of each node, ban and clear: the guest migrates live and comes to no harm.

. "${FERRY_LAB:?}/lib.sh"
test_begin standby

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

none "nothing has failed" failures
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
