# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# A start fetches a checkpoint from the other node's directory: after a stop, and after a reversed
# migration. A stale checkpoint is not fetched.

. "${FERRY_LAB:?}/lib.sh"
test_begin checkpoint-fetch

# start_on NODE: start the guest with the other node banned
start_on() {
	on node3 "crm resource clear vm1; crm resource ban vm1 $(peer_of \
		"$1"); crm resource start vm1" >/dev/null 2>&1
}
wait_started() {
	wait_until "vm1 on $1" 240 is_on vm1 "$1" && wait_until "a healthy cluster" 120 healthy &&
		wait_cluster_idle 120
}
memory_kept() { witness_ticks r0 5 && witness_since r0 "$1"; }
pools() { on_each "$DATA_NODES" 'virsh -q pool-list --all'; }

# --- a start on the other node; the source's libvirtd dies before the checkpoint is fetched
at=$(locate_resource vm1)
to=$(peer_of "$at")
set_stop_mode checkpoint
since=$(now_ms)
ok "the guest stops on $at" stop_vm
is "the checkpoint is on the source only" \
	"$(checkpoint_count "$at") $(checkpoint_count "$to")" "1 0"
on "$at" "cp -a $STORE /var/lib/ferry/old"
inject "$to" ferry-vm fetch-begin stop
start_on "$to"
ok "a start on $to finds the checkpoint" \
	wait_until "the fetch to begin" 120 injected "$to" ferry-vm fetch-begin
libvirtd_kill "$at"
continue_helper "$to" ferry-vm
ok "the fetch is retried while libvirtd on $at is down" \
	wait_until "the retry" 60 traced "$since" "$to ferry-vm start fetch-retry"
libvirtd_start "$at"
ok "the guest starts on $to" wait_started "$to"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since r0 "$since"
ok "the checkpoint was fetched to the target" traced "$since" "$to ferry-vm start fetched"
is "the checkpoint was consumed on the target" "$(checkpoint_count "$to")" 0
# Deleting the original is tried for only five seconds, which a slow node may exceed.
if pacemaker_log "$to" "$since" |
	grep -q 'cannot delete used checkpoint .* on its source node'; then
	diag "the used checkpoint remains on $at"
else
	is "the checkpoint was deleted on $at" "$(checkpoint_count "$at")" 0
	none "no storage pool is left in libvirt" pools
fi

# --- a checkpoint left on the first node, as after a power loss, is stale
on "$at" "rm -r $STORE && mv /var/lib/ferry/old $STORE"
set_stop_mode destroy
ok "the guest stops without a checkpoint" stop_vm
nonce=$(witness_now r0 | cut -d' ' -f1)
since=$(now_ms)
start_on "$to"
ok "the guest starts on $to again" wait_started "$to"
ok "the guest boots from its disk" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"
ok "the stale checkpoint was not fetched" no traced "$since" "ferry-vm start fetch"
ok "the log reports the checkpoint's older epoch" \
	on "$to" \
	"grep -q 'not fetching the checkpoint on $at: it has epoch' \
	/var/log/pacemaker/pacemaker.log"
on node3 "crm resource clear vm1" >/dev/null 2>&1

# --- a migration is reversed after the source has finished: Pacemaker starts the guest on
# the source, before or after it stops the instance on the target
at=$(locate_resource vm1)
to=$(peer_of "$at")
since=$(now_ms)
inject "$at" ferry-vm token-written stop
on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
ok "the source $at has written the handoff token" \
	wait_until "the handoff token" 120 injected "$at" ferry-vm token-written
on node3 "crm_resource --clear -r vm1 -Q; crm_resource --ban -r vm1 -N $to -Q" >/dev/null 2>&1
continue_helper "$at" ferry-vm
wait_cluster_idle 240
ok "the guest is back on $at" wait_until "vm1 on $at" 240 is_on vm1 "$at"
ok "the cluster is healthy without a cleanup" wait_until "a healthy cluster" 60 healthy
ok "the guest's memory was fetched from $to, saved or live" \
	traced "$since" "$at ferry-vm start (fetched|relay-done)"
ok "the guest kept its memory: $(memory_kept "$since")" witness_since r0 "$since"
on node3 "crm resource clear vm1" >/dev/null 2>&1
test_end
