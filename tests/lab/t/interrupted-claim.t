# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# ferry-gate open is killed between the resume and the run metadata update, and the gate is then
# closed. The guest runs, whatever its run metadata says, and must be paused before it loses its
# disk. Helpers that are killed in a migration are in the fault matrix, tests/lab/faults.

. "${FERRY_LAB:?}/lib.sh"
test_begin interrupted-claim

at=$(locate_resource vm1)
since=$(now_ms)
gate() { on "$at" "ferry-gate $1 --drbd-resource r0 --domain vm1 --node $at"; }
paused() { prints paused on "$at" 'virsh domstate vm1'; }
enter_maintenance
gate close
ok "a gate closed by hand holds its guest" paused
inject "$at" ferry-gate resumed
gate open
ok "open is killed between the resume and the run metadata update" no paused
ok "the gate closes after the interrupted open" gate close
held() { timeline "$since" | grep -cE "^[0-9]+ $at ferry-gate close held"; }
is "both closes held the guest first" "$(held)" 2
ok "the gate opens again" gate open
ok "the guest runs after the gate is reopened" no paused
on node3 'crm_attribute -n maintenance-mode -D -q' && wait_cluster_idle 60
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"

since=$(now_ms)
ok "the next migration works" migrate_vm "$(peer_of "$(locate_resource vm1)")"
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
