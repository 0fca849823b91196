# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# shellcheck shell=sh disable=SC1091,SC2016,SC2154
# doc/examples/dual-primary.crm: by DRBD's own events, there are two Primaries only during a
# migration. allow-two-primaries is cleared on both nodes afterwards, also after failures. A move,
# a standby and a shutdown keep the guest's memory.

. "${FERRY_LAB:?}/lib.sh"
test_begin dual-primary

VM=vm2
RES=r1
moves=
# record_window [?]: record the time since $since as a window for two Primaries
record_window() { moves="$moves $since-$(now_ms)${1:-}"; }
# migrate_guest NODE: move the guest there, and wait until the source is demoted
migrate_guest() {
	since=$(now_ms)
	on node3 "crm resource migrate $VM $1" >/dev/null 2>&1
	wait_migrated "$1"
}
wait_migrated() {
	wait_until "$VM settled on $1" 240 dual_single_primary $VM $RES "$1" &&
		wait_cluster_idle 120
	record_window "${2:-}"
}
# allowed_nowhere: allow-two-primaries is off on both nodes; also works if the resource is down
allowed_nowhere() {
	for node in $DATA_NODES; do
		[ "$(on "$node" \
			"drbdsetup show --show-defaults $RES 2>/dev/null |
			grep -c 'allow-two-primaries.*yes;'")" = 0 ] || return 1
	done
}
agent() { # NODE ACTION VARIABLE=VALUE...
	agent_node=$1 agent_action=$2
	shift 2
	on -t 90 "$agent_node" \
		"env OCF_ROOT=/usr/lib/ocf OCF_RESKEY_drbd_resource=$RES \
		OCF_RESKEY_CRM_meta_timeout=60000 \
		OCF_RESKEY_CRM_meta_interval=10000 $* \
		/usr/lib/ocf/resource.d/ferry/drbd $agent_action" 2>&1
}
# NODE PARAMETER...: a promotion of the other node is announced to the agent there
notify_promote() {
	announce_node=$1
	shift
	agent "$announce_node" notify OCF_RESKEY_CRM_meta_notify_type=pre \
		OCF_RESKEY_CRM_meta_notify_operation=promote \
		"OCF_RESKEY_CRM_meta_notify_promote_uname=$(peer_of "$announce_node")" "$@"
}

ok "the guest comes up" dual_up $VM $RES
at=$(locate_resource $VM)
ok "one Primary, and no second one allowed" wait_until "$VM settled on $at" 120 \
	dual_single_primary $VM $RES "$at"
wait_cluster_idle 120

# --- the dual_primary parameter ---
notify_promote "$at" >/dev/null
ok "by default allow-two-primaries stays off" allowed_nowhere
ok "a bad value is refused, by name" \
	sh -c 'case $1 in *ocf-exit-reason:*dual_primary*during_migration*) ;;
		*) echo "$1"; false ;; esac' - \
	"$(notify_promote "$at" OCF_RESKEY_dual_primary=sometimes)"
ok "an invalid dual_primary leaves allow-two-primaries off" allowed_nowhere
refused=$(on -t 60 "$at" \
	"ferry-vm migrate-to --config /etc/ferry/$VM.xml --migration-transport tcp \
	--target $(peer_of "$at")" 2>&1)
ok "the guest is not sent to a node that is not Primary" \
	sh -c 'case $1 in *"without a gate needs two Primaries"*) ;; *) echo "$1"; false ;; esac' \
	- "$refused"

# --- migrations ---
begun=$(now_ms)
to=$(peer_of "$at")
migrate_guest "$to"
ok "migrated to $to: one Primary, no second one allowed" dual_single_primary $VM $RES "$to"
witness_ticks $RES 5
ok "the migration was live: $(witness_since $RES "$begun")" witness_since $RES "$begun"
ok "$at has sent the memory" traced "$begun" "$at ferry-vm migrate-to precopy-done"
for node in $DATA_NODES; do
	ok "$node reports how long two Primaries were allowed" \
		traced "$begun" "$node ferry-drbd .* dual-primary-cleared $RES after [0-9]+ ms"
done
migrate_guest "$at"
ok "the guest migrates back to $at" dual_single_primary $VM $RES "$at"
on node3 "crm resource clear $VM" >/dev/null 2>&1
wait_cluster_idle 120

# --- a standby and a shutdown move it by checkpoint, and never with two Primaries ---
# check_restored WHAT NODE
check_restored() {
	ok "$1: the guest moves to $2" wait_until "$VM on $2" 240 is_on $VM "$2"
	ok "$1: it runs" witness_ticks $RES 5 120
	ok "$1: it was restored from a checkpoint" traced "$since" "$2 ferry-vm start restored $VM"
	ok "$1: it kept its memory: $(witness_since $RES "$since")" witness_since $RES "$since"
	wait_cluster_idle 180
}
# check_redundant WHAT NODE: both guests have two replicas again, and $VM has stayed on NODE
check_redundant() {
	ok "$1: the node is back in sync, with allow-two-primaries off" \
		wait_until "$VM settled on $2" 180 dual_single_primary $VM $RES "$2"
	wait_until "the resync of r0" 180 redundant r0
	wait_cluster_idle 180
}

since=$(now_ms)
on node3 "crm node standby $at" >/dev/null 2>&1
check_restored standby "$to"
on node3 "crm node online $at" >/dev/null 2>&1
check_redundant standby "$to"

since=$(now_ms)
ok "shutdown: Pacemaker, corosync and libvirtd exit on $to" \
	on -t 600 "$to" "$FERRY_LAB/node/cluster stop"
check_restored shutdown "$at"
on -t 300 "$to" "$FERRY_LAB/node/cluster start"
wait_cluster_online
check_redundant shutdown "$at"
none "no action has failed" failures
witness_ticks $RES 5
ok "the guest kept its memory through all moves: $(witness_since $RES "$begun")" \
	witness_since $RES "$begun"

# --- a migration is aborted after allow-two-primaries was set, and no other action follows ---
for node in $DATA_NODES; do
	notify_promote "$node" OCF_RESKEY_dual_primary=during_migration >/dev/null
	ok "a monitor clears the allow-two-primaries that $node set" \
		wait_until "allow-two-primaries=no" 60 allowed_nowhere
done
ok "the notification had set allow-two-primaries" \
	traced "$begun" "ferry-drbd notify dual-primary-allowed"

# --- killed after setting allow-two-primaries, and in the promotion ---
since=$(now_ms)
inject "$at" ferry-drbd dual-primary-allowed
inject "$to" ferry-drbd promoted
on node3 "crm resource migrate $VM $to" >/dev/null 2>&1
ok "the notification was killed on $at" wait_until "the kill" 120 injected "$at" ferry-drbd \
	dual-primary-allowed
ok "the promotion was killed on $to" wait_until "the kill" 120 injected "$to" ferry-drbd promoted
wait_cluster_idle 240
ok "no second Primary is allowed" wait_until "allow-two-primaries=no" 60 allowed_nowhere
record_window "?"
is "the guest is still on the same node" "$(locate_resource $VM)" "$at"
witness_ticks $RES 5
ok "the guest kept its memory: $(witness_since $RES "$begun")" witness_since $RES "$begun"
since=$(now_ms)
on node3 "crm resource cleanup c-disk-$VM" >/dev/null 2>&1
wait_migrated "$to"
ok "after a cleanup the guest migrates" dual_single_primary $VM $RES "$to"
witness_ticks $RES 5
ok "the migration was live: $(witness_since $RES "$begun")" witness_since $RES "$begun"

# --- two Primaries remain, because an unmanaged guest cannot follow its placeholder ---
since=$(now_ms)
on node3 "crm resource clear $VM; crm resource unmanage $VM
	crm resource move at-$VM $at" >/dev/null 2>&1
for node in $DATA_NODES; do
	ok "$node reports two Primaries with 191" wait_until "the result" 60 \
		degradation_is_listed '' "$node" 191 'Primary on two nodes outside a migration'
done
is "the guest runs on the source" "$(on "$to" "virsh domstate $VM" | head -n 1)" running
# A Primary of DRBD 8.4 would deadlock if it began a verification just after the loss of its peer.
ssh_up
ferry "$to" verify --data $VM
ok "the replicas are not compared meanwhile" prints 'is Primary on two nodes' echo "$output"
on node3 "crm resource manage $VM" >/dev/null 2>&1
wait_migrated "$at"
ok "the guest migrates once it is managed" dual_single_primary $VM $RES "$at"
witness_ticks $RES 5
ok "the migration was live: $(witness_since $RES "$begun")" witness_since $RES "$begun"
on node3 "crm resource clear at-$VM; crm resource cleanup c-disk-$VM" >/dev/null 2>&1
wait_cluster_idle 120
migrate_guest "$to"

# --- the target dies in the window ---
since=$(now_ms)
inject "$to" ferry-vm checked hang
on node3 "crm resource migrate $VM $at" >/dev/null 2>&1
ok "the migration to $at hangs while there are two Primaries" \
	wait_until "two Primaries" 120 injected "$to" ferry-vm checked
kill_node "$at"
ok "allow-two-primaries is cleared when the peer dies" wait_until "allow-two-primaries=no" 120 no \
	two_primaries_allowed "$to" $RES
# End the hung helper: the migration that has lost its target fails.
on "$to" 'pkill -KILL -f "[f]erry-vm (migrate-to|--agent migrate_to)"'
node_is_on "$at" || boot_node "$at"
wait_cluster_online
witness_ticks $RES 5
# The migration's supervisor refreshes the guest, which has no location until it has been probed.
ok "the guest is still on the same node" wait_until "$VM on $to" 120 is_on $VM "$to"
ok "the guest kept its memory: $(witness_since $RES "$begun")" witness_since $RES "$begun"

# An administrator may refresh it too, whether or not the supervisor has finished.
on node3 "crm resource clear $VM; crm resource refresh $VM" >/dev/null 2>&1
with_placeholder() { dual_single_primary $VM $RES "$(locate_resource at-$VM)"; }
ok "the guest is managed again after the peer's return and a refresh" wait_until "$VM settled" 240 \
	with_placeholder
wait_cluster_idle 120
record_window "?"
witness_ticks $RES 5
ok "the guest kept its memory: $(witness_since $RES "$begun")" witness_since $RES "$begun"

ok "$VM is deleted" dual_down $VM $RES
# shellcheck disable=SC2086 # words
ok "$(two_primaries_only_in $RES $moves)" two_primaries_only_in $RES $moves
test_end
