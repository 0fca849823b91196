# SPDX-License-Identifier: GPL-2.0-or-later
# The whole cluster is shut down in order and started again; then once more with one data node
# staying off.

. "${FERRY_LAB:?}/lib.sh"
test_begin shutdown

# shut_down: every node's daemons at once, as an administrator would, then the power
shut_down() {
	on node3 'crm_attribute -n stop-all-resources -v true' && wait_cluster_idle 180 || return 1
	for node in $NODES; do on -t 320 "$node" "$FERRY_LAB/node/cluster stop" & done
	wait
	for node in $NODES; do no on "$node" 'pgrep -x pacemakerd' || return 1; done
	[ -z "${old_cib:-}" ] || for node in $NODES; do on "$node" \
		"rm -r $CIB && cp -a $old_cib $CIB" || return 1; done
	for node in $NODES; do on "$node" sync && kill_node "$node"; done
}
# keep_offline NODE: keep it out of the cluster, even if fencing reboots it, until bring_online
keep_offline() { autostart "$1" off; }
bring_online() {
	node_is_on "$1" || boot_node "$1"
	autostart "$1" on
	on "$1" "$FERRY_LAB/node/cluster start"
	wait_cluster_online
}
all_stopped() {
	for node in $DATA_NODES; do no on "$node" 'pgrep -f "guest=vm[13],"' || return 1; done
}
CIB=/var/lib/pacemaker/cib

# --- two guests whose stop saves their memory: vm1's into a directory of its node, vm3's onto a
# volume of its disk's resource
ok "a second guest runs" volume_store_up vm3
on node3 'crm_resource -r vm1 -p stop_mode -v checkpoint' >/dev/null
at=$(locate_resource vm1)
to=$(peer_of "$at")
# else Pacemaker takes either node, and the directory is only on this one
on node3 "crm configure location vm1-home vm1 100: $at"
wait_cluster_idle 120
ok "the configuration is backed up" on_each "$NODES" "cp -a $CIB /var/lib/cib.old"
since=$(now_ms)
bytes=$(on "$at" 'blockdev --getsize64 /dev/drbd0') # without DRBD's own meta-data, which differs
on node3 'crm_attribute -n stop-all-resources -v true'
wait_cluster_idle 180
ok "an ordered stop ends the guests on both nodes" all_stopped
none "the ordered stop has no failed action" failures
for node in $DATA_NODES; do
	is "$node: no gate is left" "$(on "$node" 'dmsetup ls | grep -c ferry')" 0
	ok "$node: DRBD is down" on "$node" '! grep -q "cs:" /proc/drbd'
done
ok "both replicas are the same" cmp -n "${bytes:-x}" "$FERRY_LAB_DIR/nodes/node1/r0.img" \
	"$FERRY_LAB_DIR/nodes/node2/r0.img"
old_cib=/var/lib/cib.old
ok "every node's cluster stops, and the configuration is put back from before the checkpoints" \
	shut_down
old_cib=

keep_offline "$at"
boot_node "$to"
boot_node node3
ok "$to comes back first" wait_until "its disk to be up" 180 is_on c-disk-vm1 "$to"
wait_cluster_idle 180
none "the first node back starts no guest: its disk may be outdated" \
	eval 'locate_resource vm1 && locate_resource vm3'
ok "$at, which had vm1, comes back" bring_online "$at"
ok "the cluster is healthy" wait_until "a healthy cluster" 180 healthy
memory_kept() { witness_ticks "$1" 5 180; witness_since "$1" "$since"; }
ok "vm1's memory was kept, from a directory: $(memory_kept r0)" memory_kept r0
ok "vm3's memory was kept, from a volume: $(memory_kept r2)" memory_kept r2
none "nothing has failed" failures
on node3 'crm -F configure delete vm1-home; crm_resource -r vm1 -p stop_mode -v destroy' >/dev/null
ok "vm3 is deleted" volume_store_down vm3

# --- the guest's last node stays off: the other's disk is Consistent, and it is unknown whether it
# is the newest
at=$(locate_resource vm1)
to=$(peer_of "$at")
nonce=$(witness_now r0 | cut -d' ' -f1)
ok "every node's cluster stops again" shut_down
keep_offline "$at"
boot_node "$to"
boot_node node3
ok "two nodes are a quorum" wait_until "two nodes online" 180 online "$to" node3
on node3 'crm_attribute -n stop-all-resources -D' >/dev/null
wait_cluster_idle 180
ok "the disk is up on $to" is_on c-disk-vm1 "$to"
is "the Consistent disk is not promoted" "$(on "$to" 'drbdadm role r0')" Secondary/Unknown
none "the guest is not started on a Consistent disk" locate_resource vm1
none "no failed action needs a cleanup" failures
# The administrator declares $at lost.
ok "the manual's procedure works" on "$to" 'ferry-fence outdate-peer --drbd-resource r0 --yes'
ok "the guest boots after outdate-peer" wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
is "the guest runs on $to" "$(locate_resource vm1)" "$to"
since=$(now_ms)
witness_ticks r0 5
ok "the rebooted guest runs consistently: $(witness_since r0 "$since")" witness_since r0 "$since"
bring_online "$at"
ok "$at joins later and is brought up to date" wait_until "a healthy cluster" 180 healthy
is "the guest is still on the same node" "$(locate_resource vm1)" "$to"
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
since=$(now_ms)
ok "the next migration works" migrate_vm "$at"
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
