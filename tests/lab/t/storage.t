# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# The main path of each example without a gate, side by side on two nodes: dual-primary, shared
# storage, active-passive, checkpoint_peers. Their failures are in dual-primary.t, shared.t,
# active-passive.t and checkpoint-peers.t.

. "${FERRY_LAB:?}/lib.sh"
test_lab storage

# check_migration WHAT VM DISK: moves the guest from $at to $to, with its memory
check_migration() {
	wait_cluster_idle
	at=$(locate_resource "$2")
	to=$(peer_of "$at")
	since=$(now_ms)
	admin "crm_resource --move -r $2 -N $to" >/dev/null 2>&1
	ok "$1: the guest migrates" wait_until "$2 on $to" 120 is_on "$2" "$to"
	ok "$1: the guest runs" witness_ticks "$3" 5
	ok "$1: the guest kept its memory" witness_since "$3" "$since"
}

dual_up vm2 r1 || bail_out "vm2 does not start"
check_migration dual-primary vm2 r1
ok "dual-primary: one Primary again" wait_until "the demotion" 120 dual_single_primary vm2 r1 "$to"
ok "dual-primary: two only during the migration" two_primaries_only_in r1 "$since-$(now_ms)"

shared_up vm3
{
	shared_config vm3
	sed 's/vm1/vm3/g' "$FERRY_LAB/../../doc/examples/checkpoint-peers.crm"
} >"$FERRY_LAB_DIR/vm3.crm"
crm_load "$FERRY_LAB_DIR/vm3.crm"
wait_until "vm3 to run" 120 test -s "$FERRY_LAB_DIR/witness.vm3" || bail_out "vm3 does not start"
check_migration "shared storage" vm3 vm3
ok "shared storage: one QEMU" shared_runs_on "$to"

admin 'crm_resource -r vm3 -p stop_mode -v checkpoint
	crm_resource -r vm3 -p checkpoint_peers -v all' >/dev/null && wait_cluster_idle
ok "checkpoint_peers: the guest stops" stop_vm vm3
for node in $NODES; do
	ok "checkpoint_peers: $node has the checkpoint" \
		on "$node" 'ferry-vm checkpoint verify --domain vm3'
done
admin "crm_resource --move -r vm3 -N $at; crm_resource -r vm3 --meta -d target-role" >/dev/null 2>&1
ok "checkpoint_peers: the guest starts on the other node" \
	wait_until "vm3 on $at" 120 is_on vm3 "$at"
ok "checkpoint_peers: the guest runs" witness_ticks vm3 5
ok "checkpoint_peers: the guest kept its memory" witness_since vm3 "$since"

active_passive_up vm4 || bail_out "vm4 does not start"
check_migration active-passive vm4 r2
ok "active-passive: the guest was restored from a checkpoint" \
	traced "$since" "$to ferry-vm start restored vm4"

none "no failed action" failed_actions
test_end
