# SPDX-License-Identifier: GPL-2.0-or-later
# The procedures of doc/howto/recover.md: a failed migration between nodes without ssh, and a disk
# that has reached its migration-threshold.

. "${FERRY_LAB:?}/lib.sh"
test_begin manual-recovery

at=$(locate_resource vm1)
to=$(peer_of "$at")
since=$(now_ms)

# --- on-fail=block: the target's libvirtd is gone
libvirtd=$(on "$to" 'pgrep -o libvirtd')
on "$to" "kill -TERM $libvirtd"
wait_until "libvirtd on $to to end" 60 no on "$to" "kill -0 $libvirtd"
on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
ok "a failed migrate_to is settled without ssh" \
	wait_until "the supervisor" 240 traced "$since" "$at ferry settle settled"
witness_ticks r0 5
ok "the guest keeps running: $(witness_since r0 "$since")" witness_since r0 "$since"
on "$to" 'setsid libvirtd --listen </dev/null >>/var/log/libvirtd.out 2>&1 & sleep 0'
wait_until "libvirtd on $to" 60 on "$to" 'virsh -c qemu:///system list >/dev/null 2>&1'
on node3 'crm resource clear vm1' >/dev/null 2>&1
wait_cluster_idle 120
on node3 'crm resource refresh vm1' >/dev/null 2>&1
wait_cluster_idle 120
ok "clear, then refresh: healthy" wait_until "a healthy cluster" 120 healthy
is "the guest is still on the same node" "$(locate_resource vm1)" "$at"
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "the migration succeeds after the refresh" migrate_vm "$to"
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
on node3 'crm resource clear vm1' >/dev/null 2>&1
wait_cluster_idle 120

# --- migration-threshold=1: the disk of the node that does not run the guest fails once
at=$(locate_resource vm1)
to=$(peer_of "$at")
since=$(now_ms)
on "$to" 'drbdadm down r0'
banned() {
	on node3 "crm_mon -1 --output-as=xml --include=none,failcounts" |
		grep -q 'id="disk-vm1".*fail-count='
}
ok "a disk that went down on $to gets a fail count" wait_until "the fail count" 120 banned
wait_cluster_idle 120
on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
wait_cluster_idle 120
is "the guest does not migrate to the node with the failed disk" "$(locate_resource vm1)" "$at"
on node3 'crm resource clear vm1' >/dev/null 2>&1
on node3 'crm resource cleanup c-disk-vm1' >/dev/null 2>&1
ok "cleanup of the disk: redundant again" wait_until "a healthy cluster" 180 healthy
wait_cluster_idle 120
witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "the guest migrates after the cleanup" migrate_vm "$to"
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
