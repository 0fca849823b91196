# SPDX-License-Identifier: GPL-2.0-or-later
# handoff=early and handoff=ordered. Monitors that run every second report no failure in either.
# Faults during a handoff are in the matrix, tests/lab/faults.

. "${FERRY_LAB:?}/lib.sh"
test_begin handoff

quiet=$(now_ms)
for how in early ordered; do
	FERRY_HANDOFF=$how
	ferry_config vm1 r0 1 >"$FERRY_LAB_DIR/$how.crm"
	crm_load "$FERRY_LAB_DIR/$how.crm"
	wait_cluster_idle 120
	case $how in
	early) first="vm takeover resumed" ;;
	ordered) first="drbd promote begin" ;;
	esac
	for i in 1 2; do
		since=$(now_ms)
		to=$(peer_of "$(locate_resource vm1)")
		ok "$how migration $i, to $to" migrate_vm "$to"
		is "$how migration $i: the order of the resume and Pacemaker's promote action" \
			"$(timeline "$since" |
			grep -oE " $to ferry-(vm takeover resumed|drbd promote begin)" |
			head -n 1)" " $to ferry-$first"
	done
done
unset FERRY_HANDOFF
for node in $DATA_NODES; do
	none "$node: the monitors have reported nothing but ok and promoted" \
		matching -vi ': (ok|promoted)$' monitor_results "$node" "$quiet"
done
witness_ticks r0 5
ok "all of it live: $(witness_since r0 "$quiet")" witness_since r0 "$quiet"

ok "$(never_two_primaries r0)" never_two_primaries r0
crm_load "$FERRY_LAB_DIR/vm1.crm"
wait_cluster_idle 120
test_end
