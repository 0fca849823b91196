# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# A migration's downtime does not depend on what else the cluster is doing. After an aborted
# transition, Pacemaker runs no action until the pending ones have ended.

. "${FERRY_LAB:?}/lib.sh"
test_begin busy-cluster

# migrate_while_busy COMMAND: begin a migration, and run COMMAND during its pre-copy
migrate_while_busy() {
	from=$(locate_resource vm1)
	to=$(peer_of "$from")
	since=$(now_ms)
	inject "$from" ferry-vm precopy-begin stop
	ok "an unrelated action has begun" busy_move "$to"
	ok "migrate_to has begun on $from" wait_until "the pre-copy" 90 \
		injected "$from" ferry-vm precopy-begin
	admin "$1"
	continue_helper "$from" ferry-vm
	ok "the guest resumes on $to while the unrelated action is pending" resumes_while_busy
}

resumes_while_busy() {
	wait_until "the takeover" 90 traced "$since" " $to ferry-vm takeover resumed" &&
		witness_ticks r0 5 && busy_pending &&
		no traced "$since" " $to ferry-[a-z]* (migrate-from|start|promote|open) begin"
}

# expect_guest_on NODE: once the cluster is idle
expect_guest_on() {
	wait_cluster_idle 240
	ok "the cluster is healthy" wait_until "a healthy cluster" 120 healthy
	is "Pacemaker has the guest on $1" "$(locate_resource vm1)" "$1"
	witness_ticks r0 5
	ok "the guest has its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
}

ok "the unrelated resource is configured" busy_up
# No monitor prunes the history between these migrations, as when they follow one another quickly.
ferry_config vm1 r0 3600 >"$FERRY_LAB_DIR/rare.crm"
ok "the monitors are made rare" crm_load "$FERRY_LAB_DIR/rare.crm"
wait_cluster_idle 120

migrate_while_busy "crm_attribute -N node1 -n colour -v red -q"
busy_end
expect_guest_on "$to"

migrate_while_busy "crm_attribute -n maintenance-mode -v true -q"
busy_end
wait_dc_idle 120
ok "the guest runs while the cluster is in maintenance mode" witness_ticks r0 5
ok "Pacemaker has not confirmed the handoff" no traced "$since" " ferry-drbd promote begin"
admin "crm_attribute -n maintenance-mode -D -q" >/dev/null
expect_guest_on "$to"

# The administrator changes their mind before Pacemaker has noticed the takeover.
migrate_while_busy "crm_attribute -N node1 -n colour -v green -q"
admin "crm_standby -N $to -v on -q"
busy_end
wait_until "vm1 on $from" 240 is_on vm1 "$from"
wait_cluster_idle 240
none "a standby of the target fails no action" failures
admin "crm_resource --clear -r vm1 -Q; crm_standby -N $to -D -q" >/dev/null
expect_guest_on "$from"

is "no node was fenced" "$(power_count "$test_start" " off ")" 0
ok "$(never_two_primaries r0)" never_two_primaries r0
for node in $DATA_NODES; do
	ok "no takeover is left on $node" no on "$node" 'pgrep -f "[f]erry-vm takeover"'
done
test_end
