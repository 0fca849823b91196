# SPDX-License-Identifier: GPL-2.0-or-later
# A guest has been recovered after a failed migrate_from. An election writes that failure into the
# CIB again, which must not restart the guest: see lib/cluster/history.h.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_begin failed-arrival
ssh_up || bail_out "ssh does not work"
at=$(locate_resource vm1)
to=$(peer_of "$at")

# elect WORD: a replacement of the list of nodes makes all controllers join again
elect() {
	admin "cibadmin -Q -o nodes | sed -E 's/ description=\"[a-z]*\"//
		s/<node /&description=\"$1\" /' | cibadmin --replace -o nodes --xml-pipe" &&
		wait_until "the election" 60 prints "description=\"$1\"" admin 'cibadmin -Q' &&
		wait_cluster_idle
}

# Pacemaker compares whole seconds. This makes sure that the source's stop seems no later.
wait_until "the first monitor in an idle cluster" 60 traced 0 'monitor migration-history-pruned'
witness_ticks r0 50
on "$at" 'date -s "-2 sec"' >/dev/null
inject "$to" ferry-vm arrival-check
since=$(now_ms)
admin "crm resource move vm1 $to" >/dev/null 2>&1
must "migrate_from fails" wait_until "that" 120 \
	log_contains "$to" "Result of migrate_from operation for vm1.*[Ee]rror"
must "a monitor prunes the history" \
	wait_until "that" 180 traced "$since" "$to ferry-vm monitor migration-history-pruned" "$to"
on "$at" "date -s @$(date +%s.%N)" >/dev/null
admin 'crm resource clear vm1' >/dev/null 2>&1
wait_cluster_idle
must "the guest runs on $to" is_on vm1 "$to"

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
test_end
