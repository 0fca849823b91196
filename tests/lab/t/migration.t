# SPDX-License-Identifier: GPL-2.0-or-later
# Planned migrations, live, on single-primary DRBD: ten back and forth with the commands that
# administrators use.

. "${FERRY_LAB:?}/lib.sh"
test_begin migration

ok "cold start: the guest runs where its disk is Primary and its gate open" healthy

moves=0
while [ $moves -lt 10 ]; do
	to=node1
	[ "$(locate_resource vm1)" = node2 ] || to=node2
	since=$(now_ms)
	on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
	wait_until "vm1 on $to" 120 is_on vm1 $to
	wait_cluster_idle 120
	ok "migration $((moves + 1)) to $to: the cluster is healthy" \
		wait_until "a healthy cluster" 60 healthy
	witness_ticks r0 5
	ok "migration $((moves + 1)) to $to: $(witness_since r0 "$since")" witness_since r0 "$since"
	moves=$((moves + 1))
done

on node3 "crm resource clear vm1" >/dev/null 2>&1
at=$(locate_resource vm1)
wait_cluster_idle 60
is "clearing the migration leaves the guest where it is" "$(locate_resource vm1)" "$at"
none "nothing has failed" failures
ok "the counter continued through all of it: $(witness_since r0 "$test_start")" \
	witness_since r0 "$test_start"
ok "$(never_two_primaries r0)" never_two_primaries r0
ok "allow-two-primaries is off" two_primaries_never_allowed r0
ok "both replicas are identical" replicas_identical r0 vm1
test_end
