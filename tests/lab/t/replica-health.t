# SPDX-License-Identifier: GPL-2.0-or-later
# ferry tells the truth about a replica that is being verified, is damaged, has a split brain or has
# failed, and the repairs in doc/howto/recover.md work while the guest runs.

. "${FERRY_LAB:?}/lib.sh"
test_begin replica-health
ssh_up || bail_out "no ssh"

# checksum NODE: of the blocks that get damaged, which the guest does not use
checksum() {
	on "$1" 'dd if=/dev/ubdb of=/tmp/blocks bs=4k skip=8000 count=16 iflag=direct status=none &&
		md5sum </tmp/blocks'
}
is_repaired() {
	wait_until "the resync" 60 status_is vm1 '.redundancy == "redundant"' &&
		wait_cluster_idle 120 && is_untroubled vm1 "$at"
}

# --- a verification, slowed down on the node that starts it. The guest then leaves that node.
peer=$(locate_resource vm1)
at=$(peer_of "$peer")
on "$peer" 'drbdsetup disk-options 0 --resync-rate=100K && drbdadm verify r0'
ok "a verification runs" wait_until "the verification" 30 cstate_is "$peer" VerifyS
run_on "$peer" 'ferry-drbd monitor --drbd-resource r0'
expect_result "the monitor calls it redundant" 8 'Primary, score [0-9]+, redundant$'
ok "so does ferry status" status_is vm1 '.redundancy == "redundant" and .attention == []'
ferry "$at" migrate vm1 "$at"
expect_result "the guest migrates" 0 "^vm1 is running on $at; downtime"
ok "the verification has gone on" cstate_is "$at" VerifyT
on "$peer" 'drbdsetup disk-options 0 --resync-rate=200M'
ok "it ends" wait_until "its end" 60 cstate_is "$peer" Connected
ok "it has found nothing" is_repaired

# --- a verification finds damage on the Secondary
intact=$(checksum "$at")
on "$peer" 'dd if=/dev/urandom of=/dev/ubdb bs=4k seek=8000 count=16 iflag=fullblock oflag=direct \
	status=none && drbdadm verify r0'
ok "the monitor publishes a mismatch" \
	wait_until "the attribute" 60 degradation_is "$at" r0 mismatch
wait_until "the verification's end" 60 cstate_is "$peer" Connected
ferry "$at" status
expect_result "status reports it" 0 \
	"^vm1 .* degraded .*64 KiB are out of sync.*ferry repair vm1"
ferry "$at" status --prometheus
expect_result "so do its metrics" 0 '^ferry_guest_redundant\{guest="vm1"\} 0$'
ferry "$at" check vm1
expect_result "so does check" 1 "64 KiB are out of sync.*ferry repair vm1"
since=$(now_ms)
admin "crm resource move vm1 $peer" >/dev/null 2>&1
ok "the agent refuses to migrate" wait_until "the refusal" 60 \
	traced "$since" "$at ferry-vm migrate-to end .*out of sync"
wait_cluster_idle 120
ferry "$at" recover vm1
expect_result "recover cleans up, but claims no success" 1 "^error: .*ferry repair vm1"
ok "the Secondary disconnects" documented "$peer" 'drbdadm disconnect r0'
ok "the Secondary connects" documented "$peer" 'drbdadm connect r0'
ok "the mismatch is repaired" is_repaired
is "the Secondary has the Primary's blocks" "$(checksum "$peer")" "$intact"

# --- a split brain. A new generation of data needs no promotion, which the monitor would notice.
on "$peer" 'drbdadm disconnect r0 && drbdadm new-current-uuid r0/0'
witness_ticks r0 5
ferry "$at" status
expect_result "status says how to end StandAlone" 0 "; run: ferry repair vm1"
on "$peer" 'drbdadm connect r0'
ok "the monitor publishes a split brain" wait_until "the attribute" 60 split_is_published
ferry "$at" status
expect_result "status names it" 0 "^vm1 .* degraded .*split brain.*ferry repair vm1 --keep"
ferry "$at" recover vm1
expect_result "so does recover" 1 "^error: .*split brain.*ferry repair vm1 --keep"
ferry "$at" verify
expect_result "so does verify" 2 '^critical \[split-brain\] vm1: '
ok "the victim discards its data" repair_split_brain "$peer" "$at"
ok "the split brain is repaired" is_repaired

# --- the Secondary loses its disk
on "$peer" 'drbdadm detach r0 && mv /dev/ubdb /dev/ubdb.gone'
ok "its disk is stopped" wait_until "the stop" 60 is_on c-disk-vm1 "$at"
wait_cluster_idle 120
ferry "$at" status
expect_result "status shows the reason unescaped" 0 "volume 0 of 'r0' is Diskless"
ferry "$at" recover vm1
diag "$output"
expect_result "recover gives the new reason" 1 \
	"^error: vm1 is not recovered: start of disk-vm1 has failed on $peer: ."
expect_result "with the end that Pacemaker has no room for" 1 \
	"^error: .*A failed disk. in doc/howto/recover.md"
ferry "$at" verify
expect_result "verify finds the failed start" 2 "^critical \[failed\] vm1 on $peer: "
on "$peer" 'mv /dev/ubdb.gone /dev/ubdb'
ferry "$at" recover vm1
diag "$output"
expect_result "recover succeeds once the disk is back" 0 "^Recovered. vm1 is running on $at\.$"
ok "nothing is left" is_repaired

ok "the guest runs" witness_ticks r0 5
ok "it has kept its memory: $(witness_since r0 "$test_start")" witness_since r0 "$test_start"
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
