# SPDX-License-Identifier: GPL-2.0-or-later
# A paused instance that a failed migration has left on the other node never runs once the guest has
# advanced: a new migration discards it, and after a crash it is proved stale. Failing migrations
# are in the fault matrix, tests/lab/faults.

. "${FERRY_LAB:?}/lib.sh"
test_begin stale-copy

paused_on_target() { [ "$(on "$to" 'virsh -q domstate vm1' 2>/dev/null)" = paused ]; }

# stale_copy: leave a paused instance on the other node, like a migration whose last reply was lost.
# The guest is saved and resumed here, and restored there with a migration's run metadata.
stale_copy() {
	on node3 'crm_resource -r vm1 --meta -p maintenance -v true' >/dev/null 2>&1 &&
		wait_cluster_idle 60 || return 1
	on "$at" 'virsh -q save vm1 /tmp/copy &&
		flock /run/ferry/lock/vm1.start virsh -q restore /tmp/copy' || return 1
	on node3 'crm_resource -r vm1 --meta -d maintenance' >/dev/null 2>&1 &&
		wait_cluster_idle 60 || return 1
	get "$at" /tmp/copy "$FERRY_LAB_DIR/copy" && put "$to" "$FERRY_LAB_DIR/copy" /tmp/copy &&
		rm -f "$FERRY_LAB_DIR/copy"
	on "$to" "virsh -q save-image-dumpxml /tmp/copy | sed -E \
		'/<ferry:mark/s/state=.running.(.*)nonce=.[0-9a-f]{32}./state=\"held\" \\1 \
		move=\"0123456789abcdef0123456789abcdef\" source=\"$at\"/' >/tmp/copy.xml &&
		grep -q 'state=\"held\"' /tmp/copy.xml &&
		virsh -q save-image-define /tmp/copy /tmp/copy.xml --paused &&
		mkdir -p /run/ferry/lock &&
		flock /run/ferry/lock/vm1.start virsh -q restore /tmp/copy --paused"
}

at=$(locate_resource vm1)
to=$(peer_of "$at")
ok "a stale copy is created on the other node" stale_copy
ok "the stale copy is paused" paused_on_target
since=$(now_ms)
witness_ticks r0 5
ok "a migration succeeds despite the stale copy on its target" migrate_vm "$to"
ok "the migration has discarded the stale copy" \
	traced "$since" "$at ferry-vm migrate-to leftover-discarded"
witness_ticks r0 5
ok "the memory that was migrated is the newer: $(witness_since r0 "$since")" \
	witness_since r0 "$since"

at=$(locate_resource vm1)
to=$(peer_of "$at")
ok "a second stale copy is created" stale_copy
# advances the epoch, as a move that was rolled back does
on node3 'crm_resource --restart -r gate-vm1' >/dev/null 2>&1
wait_cluster_idle 120
witness_ticks r0 5
ok "the stale copy stays paused while the guest runs" paused_on_target
nonce=$(witness_now r0 | cut -d' ' -f1)
since=$(now_ms)
kill_node "$at"
ok "after $at crashes, $to boots the guest from its disk" wait_until "a reboot" 240 \
	witness_rebooted r0 "$nonce"
ok "the copy was proved stale and discarded" \
	traced "$since" "$to ferry-(gate open|vm start) (stale-discarded|checkpoint-refused)"
since=$(now_ms)
witness_ticks r0 5
ok "the rebooted guest runs consistently: $(witness_since r0 "$since")" witness_since r0 "$since"
# The migration's constraint is still there, and calls the guest back as soon as its node has
# returned: live.
wait_cluster_online
wait_cluster_idle 180
wait_until "vm1 on $at" 120 is_on vm1 "$at"
clear_and_cleanup
ok "the cluster is healthy again" wait_until "a healthy cluster" 180 healthy
ok "$at's return has not cost the guest its memory: $(witness_since r0 "$since")" \
	witness_since r0 "$since"
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
