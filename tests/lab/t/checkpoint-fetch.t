# SPDX-License-Identifier: GPL-2.0-or-later
# takes: long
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
pools() { for node in $DATA_NODES; do on "$node" "virsh -q pool-list --all"; done; }

# --- stopped here, started there; the other node's libvirt goes away before it has given the memory
at=$(locate_resource vm1)
to=$(peer_of "$at")
set_stop_mode checkpoint
since=$(now_ms)
ok "stopped on $at" stop_vm
is "its checkpoint is written there" "$(checkpoint_count "$at") $(checkpoint_count "$to")" "1 0"
on "$at" "cp -a $STORE /var/lib/ferry/old"
inject "$to" ferry-vm fetch-begin stop
start_on "$to"
ok "found by a start on $to" wait_until "it" 120 injected "$to" ferry-vm fetch-begin
libvirtd_kill "$at"
continue_helper "$to" ferry-vm
ok "libvirt has gone from $at: it is asked again" \
	wait_until "it" 60 traced "$since" "$to ferry-vm start fetch-retry"
libvirtd_start "$at"
ok "started on $to" wait_started "$to"
ok "with its memory: $(memory_kept "$since")" witness_since r0 "$since"
ok "which was brought there" traced "$since" "$to ferry-vm start fetched"
is "and was consumed there" "$(checkpoint_count "$to")" 0
# Deleting the original is tried for only five seconds, which a slow node may exceed.
if pacemaker_log "$to" "$since" |
	grep -q 'cannot delete used checkpoint .* on its source node'; then
	diag "it is left on $at"
else
	is "and on $at" "$(checkpoint_count "$at")" 0
	is "no storage pool is left in libvirt" "$(pools)" ""
fi

# --- what has stayed on the first node, as after a power cut, is stale now
on "$at" "rm -r $STORE && mv /var/lib/ferry/old $STORE"
set_stop_mode destroy
ok "stopped without being saved" stop_vm
nonce=$(witness_now r0 | cut -d' ' -f1)
since=$(now_ms)
start_on "$to"
ok "started on $to again" wait_started "$to"
ok "where it boots" wait_until "another boot" 60 witness_rebooted r0 "$nonce"
ok "the old memory was not even fetched" no traced "$since" "ferry-vm start fetch"
ok "for the disk reports that it is older" \
	on "$to" \
	"grep -q 'not fetching the checkpoint on $at: it has epoch' /var/log/pacemaker/pacemaker.log"
on node3 "crm resource clear vm1" >/dev/null 2>&1

# --- a migration that is reversed while its source is done with it: Pacemaker starts the guest on
# the source, and may stop the copy on the target before that, or after
at=$(locate_resource vm1)
to=$(peer_of "$at")
since=$(now_ms)
inject "$at" ferry-vm token-written stop
on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
ok "reversed when the guest has left $at" wait_until "it" 120 injected "$at" ferry-vm token-written
on node3 "crm_resource --clear -r vm1 -Q; crm_resource --ban -r vm1 -N $to -Q" >/dev/null 2>&1
continue_helper "$at" ferry-vm
wait_cluster_idle 240
ok "it is back on $at" wait_until "vm1 on $at" 240 is_on vm1 "$at"
ok "healthy without any cleaning up" wait_until "a healthy cluster" 60 healthy
ok "its memory was fetched from $to, saved or live" \
	traced "$since" "$at ferry-vm start (fetched|relay-done)"
ok "and continued: $(memory_kept "$since")" witness_since r0 "$since"
on node3 "crm resource clear vm1" >/dev/null 2>&1
test_end
