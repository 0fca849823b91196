# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh disable=SC1091,SC2016,SC2154 # expanded on the nodes
# Active-passive DRBD: no gate, no live migration. The checkpoint is on a second volume of the same
# resource, so it follows the promotion, even if the node that saved it has lost power.

. "${FERRY_LAB:?}/lib.sh"
test_begin active-passive

healthy_on() { is_on vm4 "$1" && promoted_on c-disk-vm4 "$1" && redundant r2; }
# volume_checkpoints NODE: print the number of vm4's checkpoints on the volume; NODE is Primary
volume_checkpoints() {
	on "$1" \
		'ferry-vm checkpoint list --checkpoint-store volume:r2/1 >/run/vm4.list 2>&1 ||
		{ cat /run/vm4.list; exit 1; }
		grep -c " vm4 epoch " /run/vm4.list; true'
}
volume_has() { [ "$(volume_checkpoints "$1")" = "$2" ]; }
memory_kept() { witness_ticks r2 10 120 && witness_since r2 "$1"; }
# migrate_to NODE: with crmsh
migrate_to() {
	on node3 "crm resource migrate vm4 $1" >/dev/null 2>&1
	wait_until "vm4 on $1" 240 is_on vm4 "$1" && wait_cluster_idle 180 &&
		wait_until "a healthy vm4" 60 healthy_on "$1"
}
rejoins() {
	rejoin "$1" && wait_until "a healthy vm4" 180 healthy_on "$2" && wait_cluster_idle 120
}

ok "the checkpoint volume is empty" volume_clear r2 1
ok "the guest boots from its DRBD device" active_passive_up vm4
witness_ticks r2 5 120
wait_cluster_idle 120

# --- migrations: stop, demote, promote, start
at=$(locate_resource vm4)
b=$(peer_of "$at")
since=$(now_ms)
ok "crm resource migrate moves the guest to $b" migrate_to "$b"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since r2 "$since"
ok "the checkpoint was saved on $at" traced "$since" "$at ferry-vm stop checkpoint-written vm4"
ok "the checkpoint was restored on $b" traced "$since" "$b ferry-vm start restored vm4"
is "the checkpoint was consumed" "$(volume_checkpoints "$b")" 0
on node3 "crm resource clear vm4" >/dev/null 2>&1
wait_cluster_idle 120
ok "crm resource clear leaves the guest in place" healthy_on "$b"
since=$(now_ms)
ok "the guest migrates back to $at" migrate_to "$at"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since r2 "$since"
on node3 "crm resource clear vm4" >/dev/null 2>&1
wait_cluster_idle 120
none "nothing has failed" failures

# --- power loss right after a stop that has saved the guest
admin 'crm_resource -r vm4 -p shutdown_if_disabled -v false' >/dev/null && wait_cluster_idle 120
since=$(now_ms)
on node3 "crm resource stop vm4" >/dev/null 2>&1
ok "the guest is stopped" \
	wait_until "the stop to end" 240 traced "$since" "$at ferry-vm stop stopped vm4"
lose_power "$at"
ok "$b is promoted after $at, which saved the checkpoint, loses power" \
	wait_until "the promotion" 240 promoted_on c-disk-vm4 "$b"
ok "the new Primary has the checkpoint" wait_until "the checkpoint on $b" 60 volume_has "$b" 1
on node3 "crm resource start vm4" >/dev/null 2>&1
ok "the guest starts on the new Primary" wait_until "vm4 on $b" 240 is_on vm4 "$b"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since r2 "$since"
ok "$at returns, and the guest stays" rejoins "$at" "$b"

# --- a crash of the running guest's node: the earlier checkpoint is stale
nonce=$(witness_now r2 | cut -d' ' -f1)
since=$(now_ms)
lose_power "$b"
ok "the guest reboots after $b loses power" wait_until "a reboot" 240 witness_rebooted r2 "$nonce"
ok "the guest has failed over to $at" wait_until "vm4 on $at" 60 is_on vm4 "$at"
ok "the failover restores no checkpoint" \
	no traced "$since" "ferry-vm start restore-begin vm4" "$at"
since=$(now_ms)
ok "the rebooted guest runs consistently: $(memory_kept "$since")" witness_since r2 "$since"
ok "$b returns" rejoins "$b" "$at"
ok "$(never_two_primaries r2 "$test_start")" never_two_primaries r2 "$test_start"
ok "both replicas of both volumes are identical" replicas_identical r2 vm4
ok "vm4 can be deleted" ferry_down vm4
ok "the checkpoint volume is cleared" volume_clear r2 1
rm -f "$FERRY_LAB_DIR/vm4.crm"
for node in $DATA_NODES; do on "$node" 'rm -f /etc/ferry/vm4.xml; sync'; done
on node3 'crm_resource -C' >/dev/null 2>&1
ok "the cluster is healthy" wait_until "a healthy cluster" 180 healthy
witness_unwatch
witness_watch r0
test_end
