# SPDX-License-Identifier: GPL-2.0-or-later
# DRBD's volume grows under a running guest: owner record and gates follow by themselves, and the
# guest can leave as before. They also follow if it grows while the guest or DRBD is stopped.
# shellcheck shell=sh disable=SC2016 # expanded on the nodes

. "${FERRY_LAB:?}/lib.sh"
test_begin resize

both() { for node in $DATA_NODES; do on -t 60 "$node" "$1" || return 1; done; }
gate_sectors() { on "$1" 'dmsetup table ferry-r1-0' | awk '{ print $2 }'; }
gates_have() { [ "$(gate_sectors node1) $(gate_sectors node2)" = "$1 $1" ]; }
owner_summary() {
	on "$(locate_resource vm2)" 'ferry-drbd owner-show --drbd-resource r1' |
		jq -c '[.epoch, .nonce, .domain]'
}
vm2_healthy() {
	is_on vm2 "$1" && is_on gate-vm2 "$1" && promoted_on c-disk-vm2 "$1" && redundant r1 &&
		prints_nothing failures
}

# At first r1 uses half of its backing device. The rest has leftover data.
both 'drbdadm up r1'
ok "r1 is in sync" wait_until "r1 to be redundant" 60 redundant r1
on node1 'drbdadm primary r1 && dd if=/dev/urandom of=/dev/drbd1 bs=4096 count=256 oflag=direct \
	seek=$(($(blockdev --getsize64 /dev/drbd1) / 4096 - 256)); drbdadm secondary r1' 2>/dev/null
both 'drbdadm down r1; cp /etc/drbd.d/r1.res /root/r1.whole
	sed "s/^.disk {/&\n\t\tsize 24M;/" /root/r1.whole >/etc/drbd.d/r1.res'
ok "a guest, vm2, boots on r1" ferry_up vm2 r1
ok "the guest writes to its disk" witness_ticks r1 5 120
ok "the cluster is idle" wait_cluster_idle 120
at=$(locate_resource vm2)

# The guest keeps its memory only if its owner record is found.
set_size() { both "sed -i 's/size [0-9]*M;/size $1M;/' /etc/drbd.d/r1.res"; }
crm_wait() { admin -t 300 "crm resource $*" >/dev/null 2>&1 && wait_cluster_idle 120; }
# last_block MIB: the end of the firmware replica, on a volume of that size
last_block() { echo $(($1 * 256 - 1)); }
marker() {
	on "$at" "dd if=/dev/drbd1 bs=4096 skip=$(last_block "$1") count=1 iflag=direct \
		status=none | tr -cd a-z"
}
resumes_with() {
	crm_wait start vm2
	ok "$2: the guest runs" witness_ticks r1 5 30
	ok "$2: it has its memory: $(witness_since r1 "$since")" witness_since r1 "$since"
	is "$2: the firmware replica has moved" "$(marker "$1")" firmware
	none "$2: nothing has failed" failures
}
crm_wait param vm2 set stop_mode checkpoint
witness_ticks r1 5 120
on "$at" "echo firmware | dd of=/dev/drbd1 bs=4096 seek=$(last_block 24) conv=sync oflag=direct \
	status=none"
since=$(now_ms)
crm_wait stop vm2
crm_wait stop c-disk-vm2
set_size 28
at=$(peer_of "$at") # which has never opened its gate
crm_wait move vm2 "$at"
crm_wait start c-disk-vm2
wait_until "r1 to be redundant" 60 redundant r1
resumes_with 28 "grown while DRBD was down"
none "the old area is erased" marker 24

crm_wait stop vm2
set_size 32
on "$at" 'drbdadm resize r1'
wait_until "r1 to be redundant" 60 redundant r1
resumes_with 32 "grown while the guest was stopped"
crm_wait param vm2 set stop_mode destroy
crm_wait clear vm2

small=$((32 * 2048 - 2048))
ok "the gates have 32 MiB, less the owner record" wait_until "both gates" 60 gates_have $small

both 'mv /root/r1.whole /etc/drbd.d/r1.res'
before=$(owner_summary)
since=$(now_ms)
run_on "$at" 'drbdadm resize r1'
expect_result "DRBD is resized" 0
large=$(($(on "$at" 'cat /sys/block/drbd1/size') - 2048))
ok "the DRBD device has grown" test "$large" -gt "$small"
ok "both gates grow with the device" wait_until "longer gates" 60 gates_have "$large"
is "the owner record is preserved by the resize" "$(owner_summary)" "$before"
ok "the guest is unaffected by the resize: $(witness_since r1 "$since")" witness_since r1 "$since"
ok "everything is healthy on $at" wait_until "a healthy vm2" 60 vm2_healthy "$at"
run_on "$at" \
	'virsh blockresize vm2 /dev/mapper/ferry-r1-0 \
		$(blockdev --getsize64 /dev/mapper/ferry-r1-0)B &&
	virsh domblkinfo vm2 vda | grep -E "^(Capacity|Physical)"'
expect_result "QEMU is told its new size" 0 "Physical: *$((large * 512))"

to=$(peer_of "$at")
since=$(now_ms)
on node3 "crm resource migrate vm2 $to" >/dev/null 2>&1
ok "the guest migrates to $to" wait_until "vm2 on $to" 180 vm2_healthy "$to"
witness_ticks r1 5
ok "the migration was live: $(witness_since r1 "$since")" witness_since r1 "$since"
ok "both replicas are identical" replicas_identical r1 vm2
on node3 'crm resource clear vm2' >/dev/null 2>&1

ok "vm2 can be deleted" ferry_down vm2
none "nothing has failed" failures
witness_unwatch
witness_watch r0
test_end
