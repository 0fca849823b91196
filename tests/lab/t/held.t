# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# Stopping a held guest saves a checkpoint. The next start restores it with the matching disk, and
# discards it if the disk is newer. Calls the helpers directly, in maintenance mode.

. "${FERRY_LAB:?}/lib.sh"
test_begin held

at=$(locate_resource vm1)
vm="--config /etc/ferry/vm1.xml --gate r0 --node $at --migration-transport tcp --timeout 120000"
gate="--drbd-resource r0 --domain vm1 --node $at --timeout 60000"
has_checkpoint() { on "$at" "ls $STORE/vm1.*.json"; }
qemu_gone() { [ "$(on "$at" 'pgrep -cf "[g]uest=vm1,"')" = 0 ]; }

enter_maintenance
since=$(now_ms)
ok "the gate closes under the running guest" on "$at" "ferry-gate close $gate"
is "closing the gate has paused the guest" "$(on "$at" 'virsh -q domstate vm1')" paused
ok "the held guest is stopped" on "$at" "ferry-vm stop $vm"
ok "the stop has saved the held guest's checkpoint" has_checkpoint
is "the checkpoint is accessible only to root" \
	"$(on "$at" "stat -c '%a %U' $STORE $STORE/*" | sort -u |
	paste -sd,)" "600 root,700 root"
ok "no QEMU is left after the stop" qemu_gone
ok "a second stop succeeds" on "$at" "ferry-vm stop $vm"
ok "the second stop keeps the checkpoint" has_checkpoint
ok "the guest starts" on "$at" "ferry-vm start $vm"
ok "the checkpoint is kept until the guest resumes" has_checkpoint
is "the restored guest is paused until its gate opens" "$(on "$at" 'virsh -q domstate vm1')" paused
ok "the monitor reports a held guest as running" on "$at" "ferry-vm monitor $vm"
ok "the gate opens" on "$at" "ferry-gate open $gate"
ok "the checkpoint is consumed when the guest resumes" no has_checkpoint
witness_ticks r0 5
ok "the held guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"

# The disk has advanced meanwhile: by hand, as after a boot on the other node.
on "$at" "ferry-gate close $gate && ferry-vm stop $vm && cp -a $STORE /var/lib/ferry/old"
ok "the guest is held and saved a second time" has_checkpoint
on "$at" "ferry-vm start $vm && ferry-gate open $gate"
nonce=$(witness_now r0 | cut -d' ' -f1)
witness_ticks r0 5
on "$at" \
	"ferry-gate close $gate && ferry-vm stop $vm && rm -f $STORE/* &&
	cp -a /var/lib/ferry/old/* $STORE/ && rm -r /var/lib/ferry/old"
on "$at" "ferry-vm start $vm && ferry-gate open $gate"
ok "the guest boots if its checkpoint is older than the disk" wait_until "a reboot" 60 \
	witness_rebooted r0 "$nonce"
since=$(now_ms)
witness_ticks r0 5
ok "the rebooted guest runs consistently: $(witness_since r0 "$since")" witness_since r0 "$since"

# The surviving replica has parted while the guest ran, and has the owner record of that time.
block=$(($(on "$at" 'cat /sys/block/drbd0/size') / 8 - 256))
slots="bs=4096 count=2 status=none"
on "$at" "dd if=/dev/drbd0 of=/run/parted skip=$block iflag=direct $slots"
nonce=$(witness_now r0 | cut -d' ' -f1)
on "$at" "ferry-vm stop $vm --stop-mode checkpoint && ferry-gate close $gate &&
	dd if=/run/parted of=/dev/drbd0 seek=$block oflag=direct $slots"
run_on "$at" "ferry-vm start $vm && ferry-gate open $gate"
expect_result "a checkpoint is not resumed on a replica that has parted before it" 1 "have diverged"
ok "that checkpoint is kept" has_checkpoint
on "$at" "ferry-gate close $gate; ferry-vm stop $vm; ferry-vm discard --domain vm1 --yes &&
	ferry-vm start $vm && ferry-gate open $gate"
ok "the guest boots once it is discarded" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"

# The gate's start dies before the resume, and so does the migration that follows.
on "$at" "ferry-vm stop $vm --stop-mode destroy; ferry-gate close $gate; ferry-vm start $vm"
inject "$at" ferry-gate gate-opened
on "$at" "ferry-gate open $gate"
told=$(on "$at" "ferry-vm monitor $vm" 2>&1)
is "a guest paused behind an open gate is degraded" $? 190
ok "the monitor says how to resume the guest: $told" \
	expr "$told" : ".*ferry-gate open --drbd-resource r0 --domain 'vm1'"
inject "$at" ferry-vm precopy-begin
is "a killed migration of the paused guest fails" \
	"$(on "$at" "ferry-vm migrate-to --target $(peer_of "$at") $vm" >/dev/null 2>&1; echo $?)" 1
ok "the guest can be stopped after the failed migration" on "$at" "ferry-vm stop $vm"
nonce=$(witness_now r0 | cut -d' ' -f1)
ok "the guest starts behind the open gate" on "$at" "ferry-vm start $vm"
ok "the guest boots from its disk" wait_until "a reboot" 60 witness_rebooted r0 "$nonce"

on node3 'crm_attribute -n maintenance-mode -D; crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 60
ok "the cluster is healthy after maintenance mode" wait_until "a healthy cluster" 120 healthy
is "the guest is still on the same node" "$(locate_resource vm1)" "$at"
since=$(now_ms)
ok "the next migration works" migrate_vm "$(peer_of "$at")"
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"

# The memory gets a nonce that the disk never had, as on the losing side of a split brain.
ssh_up || bail_out "ssh does not work"
wait_cluster_idle
at=$(locate_resource vm1)
nonce=$(witness_now r0 | cut -d' ' -f1)
mark=$(on "$at" 'virsh -q metadata vm1 urn:ferry:mark:1' |
	sed 's/nonce="[0-9a-f]*"/nonce="0123456789abcdef0123456789abcdef"/')
admin 'crm resource stop gate-vm1' >/dev/null 2>&1 && wait_cluster_idle
on "$at" "virsh -q metadata vm1 urn:ferry:mark:1 --live --key ferry \
	--set '$(echo "$mark" | sed s/running/held/)'"
admin 'crm resource start gate-vm1' >/dev/null 2>&1
wait_until "the refusal" 120 prints gate-vm1 failures && wait_cluster_idle
ferry "$at" status
expect_result "refused memory: ferry status names the way out" 0 "cannot run with its memory"
ok "refused memory: it is neither redundant, nor a case for ferry recover" status_is vm1 \
	'.redundancy != "redundant" and (.attention | map(test("ferry recover")) | any | not)'
admin 'crm --wait resource stop vm1' >/dev/null 2>&1
for node in node1 node2; do
	ok "refused memory: it is discarded on $node" on $node 'ferry-vm discard --domain vm1 --yes'
done
admin 'crm resource cleanup gate-vm1; crm resource cleanup vm1; crm resource start vm1' >/dev/null
ok "refused memory: then the guest boots" wait_until "that" 120 witness_rebooted r0 "$nonce"
test_end
