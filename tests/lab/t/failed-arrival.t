# SPDX-License-Identifier: GPL-2.0-or-later
# A guest has been recovered after a failed migrate_from. An election writes that failure into the
# CIB again, which must not reboot the guest: see lib/cluster/history.h.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_begin failed-arrival
ssh_up || bail_out "ssh does not work"
at=$(locate_resource vm1)
to=$(peer_of "$at")

# count_histories ATTRIBUTES: print the number of nodes whose history has just these, beside its ID
count_histories() { admin 'cibadmin -Q -o status' | grep -c "<lrm id=\"[12]\"$1>"; }

# elect WORD: a replacement of the list of nodes makes all controllers join again. They then write
# their histories anew, which removes the marks.
elect() {
	admin 'for id in 1 2; do cibadmin -M -o status -X "<lrm id=\"$id\" mark=\"old\"/>"; done' &&
		prints_exactly 2 count_histories ' mark="old"' &&
		admin "cibadmin -Q -o nodes | sed -E 's/ description=\"[a-z]*\"//
			s/<node /&description=\"$1\" /' | cibadmin --replace -o nodes --xml-pipe" &&
		wait_until "the election" 60 prints_exactly 2 count_histories '' &&
		wait_cluster_idle
}

# fail_arrival: move the guest from $at to $to, where migrate_from fails and Pacemaker recovers it.
# Pacemaker compares whole seconds, so the source's clock makes sure that its stop seems no later.
fail_arrival() {
	on "$at" 'date -s "-2 sec"' >/dev/null
	inject "$to" ferry-vm arrival-check
	since=$(now_ms)
	admin "crm resource move vm1 $to" >/dev/null 2>&1
	must "migrate_from fails" wait_until "that" 120 \
		log_contains "$to" "Result of migrate_from operation for vm1.*[Ee]rror"
	must "the guest is started again" wait_until "that" 180 is_on vm1 "$to"
	wait_cluster_idle
	on "$at" "date -s @$(date +%s.%N)" >/dev/null
	admin 'crm resource clear vm1' >/dev/null 2>&1
	wait_cluster_idle
	must "it runs on $to" is_on vm1 "$to"
}

# --- an election after the pruning
wait_until "the first monitor in an idle cluster" 60 traced 0 'monitor migration-history-pruned'
witness_ticks r0 50
fail_arrival
must "a monitor prunes the history" \
	wait_until "that" 180 traced "$since" "$to ferry-vm monitor migration-history-pruned" "$to"
wait_cluster_idle
since=$(now_ms)
must "an election" elect first
ok "it brings the failure back" wait_until "that" 60 prints migrate_from failures
wait_cluster_idle
witness_ticks r0 5
ok "the guest is not stopped" no traced "$since" 'ferry-vm stop'
ok "it keeps its memory" witness_since r0 "$since"

ferry "$to" recover vm1
expect_result "ferry recover cleans up" 0 "^Recovered"
must "another election" elect second
none "the failure does not return" failures
witness_ticks r0 5
ok "the guest still has its memory" witness_since r0 "$since"

# --- an election before it. The lock delays the pruning, as other guests would.
at=$to to=$(peer_of "$to")
on "$to" 'exec 9>>/run/ferry/lock/history && flock 9 &&
	{ setsid sleep 100001 </dev/null >/dev/null 2>&1 & }'
fail_arrival
witness_ticks r0 5
since=$(now_ms)
must "an early election" elect third
ok "Pacemaker stops the guest" traced "$since" "$to ferry-vm stop stopped" "$to"
must "it runs again" wait_until "that" 120 is_on vm1 "$to"
witness_ticks r0 5
ok "it has not rebooted" witness_since r0 "$since"
on "$to" "pkill -fx 'sleep 100001'"
test_end
