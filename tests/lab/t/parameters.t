# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# Parameters that were changed on one node hold after a migration to the other, although Pacemaker
# calls stop there with those of its probe. And connections to libvirtd are closed properly.

. "${FERRY_LAB:?}/lib.sh"
test_begin parameters
to=$(peer_of "$(locate_resource vm1)")
STORE=/var/lib/ferry/changed
LOG=/var/log/libvirt/libvirtd.log
for node in $DATA_NODES; do on "$node" ": >$LOG"; done

# After a probe that has found the guest, Pacemaker would restart it instead of reloading.
wait_until "the first monitor in an idle cluster" 60 traced 0 'monitor migration-history-pruned'
since=$(now_ms)
admin 'crm_resource --refresh -r vm1' >/dev/null
ok "a monitor prunes the history after a refresh" \
	wait_until "the history to be pruned" 30 traced "$since" 'monitor migration-history-pruned'

# An election brings that history back.
admin_on "$(peer_of "$to")"
since=$(now_ms)
on -t 300 "$to" "pkill -TERM -x pacemakerd; while pgrep -x pacemakerd; do sleep 0.5; done
	$FERRY_LAB/node/cluster start" >/dev/null
must "the other node joins again" wait_cluster_online
ok "a monitor prunes the history again" \
	wait_until "that" 120 traced "$since" 'monitor migration-history-pruned'
must "the cluster is healthy" lab_wait_healthy

admin "crm_resource -r vm1 -p checkpoint_store -v $STORE" >/dev/null
ok "stop_mode and checkpoint_store are changed" set_stop_mode checkpoint
ok "the parameter change does not restart the guest" no traced "$since" 'ferry-vm stop'
ok "the guest migrates" migrate_vm "$to"
ok "the guest stops on the target" stop_vm
is "the stop has used the changed parameters" "$(checkpoint_count "$to")" 1
admin "crm resource start vm1" >/dev/null 2>&1
ok "the guest starts again" lab_wait_healthy
ok "the guest kept its memory: $(witness_since r0 "$test_start")" witness_since r0 "$test_start"

unclosed() { on "$1" "grep -ac 'End of file while reading data' $LOG"; }
is "connections to the target's libvirtd were closed" "$(unclosed "$to")" 0
# The source sometimes logs this for its own connection to the target, also with "virsh migrate
# --p2p". Ferry has two connections there.
ok "connections to the source's libvirtd were closed" test "$(unclosed "$(peer_of "$to")")" -le 1
test_end
