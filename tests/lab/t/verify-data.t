# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry verify --data finds every block that was damaged behind DRBD's back, and gives way to a
# migration and to a standby.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin verify-data
ssh_up || bail_out "no ssh"
at=$(locate_resource vm1)
peer=$(peer_of "$at")
verify="verify --data --ignore lvm-filter$(package_findings)"

set_rate() {
	options='disk-options 0'
	! has_drbd9 node1 || options='peer-device-options r0 $(drbdsetup events2 --now r0 |
		sed -n "s/^exists connection .*peer-node-id:\([0-9]*\).*/\1/p") 0'
	on_each "$DATA_NODES" "drbdsetup $options --c-plan-ahead=20 --c-max-rate=$1 \
		--resync-rate=$1 --c-fill-target=1M"
}
is_verifying() { prints replication:Verify on node1 'drbdsetup events2 --now r0'; }
has_said() { on node1 "grep -q '$1' /tmp/verify.out"; }
begin_slowly() {
	set_rate 1M && on node1 "rm -f /tmp/verify.rc; setsid sh -c 'ferry $verify,drbd-options
		echo \$? >/tmp/verify.rc' </dev/null >/tmp/verify.out 2>&1 &" &&
		wait_until "the first slice" 60 has_said compared
}
finish() {
	wait_until "the command's end" 120 on node1 'test -s /tmp/verify.rc'
	run_on node1 'cat /tmp/verify.out; exit $(cat /tmp/verify.rc)'
}

ferry "$peer" "$verify"
expect_result "equal replicas" 0 'vm1: compared 100% of 64 MiB'

# --- a migration
must "a slow comparison begins" begin_slowly
admin "crm -F configure primitive busy ocf:heartbeat:Delay params stopdelay=0 mondelay=0 \
	startdelay=${BUSY_SLEEP#* } op start timeout=3600s" >/dev/null 2>&1
must "it waits while Pacemaker is at work" wait_until "that" 30 has_said 'waiting until'
ok "... and DRBD is idle meanwhile" no is_verifying
admin 'crm_resource -r busy --meta -p target-role -v Stopped' >/dev/null
on_each "$DATA_NODES" "pkill -fx '$BUSY_SLEEP' || true"
ok "it goes on" wait_until "a slice" 60 is_verifying
# A Primary of DRBD 8.4 would deadlock if it began a slice just after the loss of its peer.
ok "the Secondary leads it" \
	wait_until "that" 10 prints replication:VerifyS on "$peer" 'drbdsetup events2 --now r0'
ferry node1 migrate vm1 "$peer"
expect_result "the guest migrates" 0 "^vm1 is running on $peer; downtime"
set_rate 200M
finish
expect_result "the comparison is completed with the roles reversed" 0 'compared 100%'

# --- a standby
must "another one begins" begin_slowly
admin "crm node standby $peer" >/dev/null 2>&1
ok "the guest leaves its node" wait_until "that" 120 is_on gate-vm1 "$at"
finish
expect_result "the comparison has been given up" 2 '^unknown \[unverified\] vm1'
admin "crm node online $peer" >/dev/null 2>&1
must "the cluster recovers" lab_wait_healthy
set_rate 200M
verify=$verify,drbd-options

# --- damage: at both sides of the first two slices' ends, and in the last block
last=$(($(on "$at" 'cat /sys/block/drbd0/size') / 8 - 1))
on "$peer" "for block in 1023 1024 3071 3072 $last; do
	dd if=/dev/urandom of=/dev/ubdb bs=4k seek=\$block count=1 oflag=direct status=none; done"
ferry node1 "$verify" vm1
expect_result "all five blocks are found" 2 '^critical \[mismatch\] vm1: .* 20 KiB that differ'
is "... and reported once" "$(echo "$output" | grep -c '\[mismatch\]')" 1
ferry node1 verify vm1
expect_result "DRBD keeps them marked" 2 '^critical \[mismatch\] vm1: .* 20 KiB are out of sync'
if has_drbd9 node1; then
	documented "$peer" 'drbdadm invalidate --reset-bitmap=no r0'
else
	documented "$peer" 'drbdadm disconnect r0' && documented "$peer" 'drbdadm connect r0'
fi
wait_until "the repair" 60 status_is vm1 '.redundancy == "redundant"'
ferry node1 "$verify"
expect_result "after the guide's repair they are equal" 0 '^OK: '

ok "the guest runs" witness_ticks r0 5
ok "it has kept its memory: $(witness_since r0 "$test_start")" witness_since r0 "$test_start"
test_end
