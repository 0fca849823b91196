# SPDX-License-Identifier: GPL-2.0-or-later
# Degradation is reported, and not recovered: lost redundancy (a node attribute), and a guest that
# its user has paused (190).

. "${FERRY_LAB:?}/lib.sh"
test_begin degraded

ferry_config vm1 r0 1 >"$FERRY_LAB_DIR/fast.crm"
crm_load "$FERRY_LAB_DIR/fast.crm"
wait_cluster_idle 120
at=$(locate_resource vm1)
peer=$(peer_of "$at")
since=$(now_ms)

promotable() {
	prints_exactly 10000 \
		on node3 "crm_attribute -N $1 -n master-disk-vm1 -l reboot -G -q -d none"
}
pending_actions() { matching -o 'operation_key="[^"]*".* call-id="-1"' admin 'cibadmin -Q'; }
fail_counts() {
	matching -o 'fail-count="[^"]*"' \
		on node3 "crm_mon -1 --output-as=xml --include=none,failcounts"
}

# --- the disk: a Secondary that disconnects is outdated, and no node is fenced
on "$peer" 'drbdadm disconnect r0'
ok "the Primary reports its lost peer" \
	wait_until "the Primary's attribute" 60 degradation_is "$at" r0 disconnected
ok "the Secondary reports that it is StandAlone" \
	wait_until "the Secondary's attribute" 60 degradation_is "$peer" r0 standalone
none "the disconnection causes no failed action" failed_actions
none "no failure is counted" fail_counts
ok "the guest is still on the same node" is_on vm1 "$at"
ok "the disconnected Secondary loses its promotion score" wait_until "the score's removal" 60 no \
	promotable "$peer"
on "$peer" 'drbdadm connect r0'
wait_until "r0 to be redundant" 60 redundant r0
ok "the Secondary regains its promotion score after the resync, without a notification" \
	wait_until "the promotion score" 60 promotable "$peer"
ok "the degradation attribute is cleared automatically" \
	wait_until "the attribute's removal" 60 degradation_is "$at" r0 none

# --- the CIB does not answer when the monitor checks the promotion score
run_on "$at" 'cib=$(pidof pacemaker-based); kill -STOP $cib
	touch -d "1 hour ago" /run/ferry/score/disk-vm1
	ferry-drbd monitor --drbd-resource r0 --instance disk-vm1 --timeout 8000
	code=$?; kill -CONT $cib; exit $code'
expect_result "a silent CIB neither fails the monitor, nor counts as a lost score" 8 \
	'cannot check its promotion score'

# --- the guest: paused by its user, and not by Ferry
on "$at" 'virsh -q suspend vm1'
ok "a guest that its user has paused reports 190, and how to resume it" \
	wait_until "the degraded result" 60 degradation_is_listed vm1_monitor_ "$at" 190 \
	'paused by its user, until: virsh resume [^ ]*vm1'
none "the paused guest has no fail count" fail_counts
is "the monitor leaves the guest paused" "$(on "$at" 'virsh domstate vm1' | head -n 1)" paused
on node3 "crm resource migrate vm1 $peer" >/dev/null 2>&1
ok "the paused guest migrates" wait_until "vm1 on $peer" 180 is_on gate-vm1 "$peer"
wait_cluster_idle 120
ok "the target's monitor reports the paused guest too" \
	wait_until "the degraded result" 60 degradation_is_listed vm1_monitor_ "$peer" 190 \
	'paused by its user'
ok "that monitor does not stay pending" \
	wait_until "its result" 60 prints_nothing pending_actions
is "the guest is still paused after the migration" \
	"$(on "$peer" 'virsh domstate vm1' | head -n 1)" paused
on "$peer" 'virsh -q resume vm1'
ok "the guest runs after virsh resume" witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"

none "nothing has failed" failures
on node3 'crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 120
none_degraded() { prints_nothing degraded_actions; }
ok "a cleanup removes the degraded results" wait_until "the results' removal" 60 none_degraded
crm_load "$FERRY_LAB_DIR/vm1.crm"
wait_cluster_idle 120
ok "the cluster is healthy" wait_until "a healthy cluster" 60 healthy
test_end
