# SPDX-License-Identifier: GPL-2.0-or-later
# checkpoint_peers: a checkpoint is replicated by the end of the stop, and outlives the node that
# saved it. Also with a dedicated network that fails, without ferryd, and with a single replica.

. "${FERRY_LAB:?}/lib.sh"
test_begin checkpoint-peers

no_checkpoints_on() { [ "$(checkpoint_count "$1")" = 0 ]; }
checkpoint_counts() {
	echo "$(checkpoint_count node1) $(checkpoint_count node2) $(checkpoint_count node3)"
}
no_checkpoints() { [ "$(checkpoint_counts)" = "0 0 0" ]; }
set_checkpoint_peers() {
	on node3 "crm_resource -r vm1 -p checkpoint_peers -v '$1'" >/dev/null &&
		wait_cluster_idle 60
}
start_guest() {
	on node3 "crm resource start vm1" >/dev/null 2>&1; wait_until "vm1 to run" 240 is_running &&
		wait_cluster_idle 120
}
is_running() { [ -n "$(locate_resource vm1)" ] && [ -n "$(locate_resource gate-vm1)" ]; }
memory_kept() { witness_ticks r0 5 && witness_since r0 "$1"; }
# members: as node1's ferryd sees them
members() {
	on node1 'ferry-xfer status --json' |
		jq -r '.members | map("\(.node) \(.address)") | sort | join(",")'
}
joined() { [ "$(members)" = "$1" ]; }

sed 's/primitive receiver ocf:ferry:receiver/& params address=10.79.0.0\/24/' \
	"$FERRY_LAB/../../doc/examples/checkpoint-peers.crm" >"$FERRY_LAB_DIR/peers.crm"
ok "the example is loaded" crm_load "$FERRY_LAB_DIR/peers.crm"
ok "three ferryds form a group on a dedicated network" wait_until "the group" 120 \
	joined "node1 10.79.0.1,node2 10.79.0.2,node3 10.79.0.3"
on node3 'crm_resource -r vm1 -p stop_mode -v checkpoint' >/dev/null

# --- the peer has a stale checkpoint, as after a failed migration
ok "the guest stops without checkpoint_peers" stop_vm
for node in $DATA_NODES; do
	[ "$(checkpoint_count "$node")" = 0 ] ||
		on "$node" "tar -cC $STORE ." >"$FERRY_LAB_DIR/stale.tar"
done
ok "the guest starts without checkpoint_peers" start_guest
to=$(peer_of "$(locate_resource vm1)")
on -i "$to" "tar -xC $STORE" <"$FERRY_LAB_DIR/stale.tar"
is "$to has a checkpoint of the earlier epoch" "$(checkpoint_count "$to")" 1
stale=$(on "$to" "ls $STORE/*.json")
set_checkpoint_peers all

# --- the node that saved it dies right after the stop
at=$(locate_resource vm1)
to=$(peer_of "$at")
since=$(now_ms)
ok "the guest stops on $at" stop_vm
ok "the stop prunes the peer's stale checkpoint" \
	wait_until "the stale checkpoint's removal" 30 on "$to" "test ! -e $stale"
is "the checkpoint is on the source and on $to" \
	"$(checkpoint_count "$at") $(checkpoint_count "$to") $(checkpoint_count node3)" "1 1 0"
ok "the replicated checkpoint passes verification" \
	on "$to" 'ferry-vm checkpoint-verify --domain vm1'
lose_power "$at"
wait_offline "$at"
ok "the guest starts while $at is off" start_guest
is "the guest runs on $to" "$(locate_resource vm1)" "$to"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since r0 "$since"
is "the replicated checkpoint was consumed" \
	"$(checkpoint_count "$to") $(checkpoint_count node3)" "0 0"
rejoin "$at"
wait_until "the disk to be redundant" 120 redundant r0
ok "the cluster is healthy" wait_until "a healthy cluster" 180 healthy

# --- the only replica is on a node that cannot run the guest
set_checkpoint_peers node3
at=$(locate_resource vm1)
since=$(now_ms)
ok "the guest stops on $at again" stop_vm
is "node3 has a copy" "$(checkpoint_count node3)" 1
lose_power "$at"
wait_offline "$at"
ok "the guest starts without $at" start_guest
ok "the guest kept its memory, restored from node3: $(memory_kept "$since")" \
	witness_since r0 "$since"
ok "the checkpoint was fetched by ferryd" \
	traced "$since" "$(peer_of "$at") ferry-vm start fetched .* by ferryd"
ok "node3's replica was consumed" wait_until "the replica's removal" 30 no_checkpoints_on node3
rejoin "$at"
wait_until "the disk to be redundant" 120 redundant r0
ok "the cluster is healthy again" wait_until "a healthy cluster" 180 healthy

# --- the local checkpoint is corrupt: a replica is used instead
at=$(locate_resource vm1)
to=$(peer_of "$at")
set_checkpoint_peers "$to"
since=$(now_ms)
ok "the guest stops with a replica on its peer" stop_vm
on "$at" "f=\$(ls $STORE/*.ram) && printf x | dd of=\$f bs=1 seek=1000000 conv=notrunc status=none"
on node3 "crm_resource --ban -r vm1 -N $to -Q"
ok "the guest starts on $at, whose checkpoint is corrupt" start_guest
on node3 'crm_resource --clear -r vm1 -Q'
ok "the guest kept its memory, restored from the replica: $(memory_kept "$since")" \
	witness_since r0 "$since"
ok "the intact replica was fetched" \
	traced "$since" "$at ferry-vm start fetched .* by ferryd from $to"

# --- ferryd's network is cut, and later ferryd is stopped: the stop succeeds, and the
# guest is restored from the local checkpoint
at=$(locate_resource vm1)
to=$(peer_of "$at")
set_checkpoint_peers "$to"
since=$(now_ms)
on "$at" "ip route add blackhole 10.79.0.${to#node}/32"
ok "the guest stops although $to is unreachable" stop_vm
saved=$(on "$at" "ls $STORE/*.json")
ok "the checkpoint is only on $at" no on "$to" "test -e '${saved:-/}'"
on "$at" "ip route del blackhole 10.79.0.${to#node}/32"
ok "the guest starts from the local checkpoint" start_guest
ok "the guest kept its memory, restored locally: $(memory_kept "$since")" witness_since r0 "$since"
on node3 'crm resource stop c-receiver' >/dev/null 2>&1
wait_cluster_idle 60
since=$(now_ms)
ok "the guest stops without any ferryd" stop_vm
ok "the guest starts without any ferryd" start_guest
ok "the guest kept its memory without ferryd: $(memory_kept "$since")" witness_since r0 "$since"
ok "no checkpoint remains on any node" wait_until "the checkpoints' removal" 30 no_checkpoints
none "nothing has failed" failures

on node3 'crm -F configure delete vm1-stop-then-receiver receiver-then-vm1 c-receiver receiver
	crm_resource -r vm1 -d checkpoint_peers; crm_resource -r vm1 -p stop_mode -v destroy' \
	>/dev/null 2>&1
wait_cluster_idle 60
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
