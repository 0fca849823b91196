# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# Stopping a held guest saves a checkpoint. The next start restores it with the matching disk, and
# discards it if the disk is newer. Calls the helpers directly, in maintenance mode.

. "${FERRY_LAB:?}/lib.sh"
test_begin held

at=$(locate_resource vm1)
vm="--config /etc/ferry/vm1.xml --gate r0 --node $at --migration-transport tcp --timeout 120000"
gate="--drbd-resource r0 --domain vm1 --node $at --timeout 120000"
has_checkpoint() { on "$at" "ls $STORE/vm1.*.json"; }
qemu_gone() { [ "$(on "$at" 'pgrep -cf "[g]uest=vm1,"')" = 0 ]; }

enter_maintenance
since=$(now_ms)
ok "the gate closes under the running guest" on "$at" "ferry-gate close $gate"
is "which is held" "$(on "$at" 'virsh -q domstate vm1')" paused
ok "stopped" on "$at" "ferry-vm stop $vm"
ok "its checkpoint is written" has_checkpoint
is "accessible only to root" "$(on "$at" "stat -c '%a %U' $STORE $STORE/*" | sort -u |
	paste -sd,)" "600 root,700 root"
ok "and no QEMU is left" qemu_gone
ok "stopped again: nothing to do" on "$at" "ferry-vm stop $vm"
ok "which keeps it" has_checkpoint
ok "started" on "$at" "ferry-vm start $vm"
ok "from the file, which is kept until it runs" has_checkpoint
is "it waits for its gate" "$(on "$at" 'virsh -q domstate vm1')" paused
ok "the monitor takes it for running" on "$at" "ferry-vm monitor $vm"
ok "the gate opens" on "$at" "ferry-gate open $gate"
ok "from the file, which was consumed" no has_checkpoint
witness_ticks r0 5
ok "and it continues: $(witness_since r0 "$since")" witness_since r0 "$since"

# The disk has advanced meanwhile: by hand, as after a boot on the other node.
on "$at" "ferry-gate close $gate && ferry-vm stop $vm && cp -a $STORE /var/lib/ferry/old"
ok "held and saved once more" has_checkpoint
on "$at" "ferry-vm start $vm && ferry-gate open $gate"
nonce=$(witness_now r0 | cut -d' ' -f1)
witness_ticks r0 5
on "$at" \
	"ferry-gate close $gate && ferry-vm stop $vm && rm -f $STORE/* && cp -a /var/lib/ferry/old/* $STORE/ && rm -r /var/lib/ferry/old"
on "$at" "ferry-vm start $vm && ferry-gate open $gate"
ok "an older file with a newer disk: booted instead" wait_until "another boot" 60 \
	witness_rebooted r0 "$nonce"
since=$(now_ms)
witness_ticks r0 5
ok "disk and memory belong together: $(witness_since r0 "$since")" witness_since r0 "$since"

# The gate's start dies before the resume, and so does the migration that follows.
on "$at" "ferry-vm stop $vm --stop-mode destroy; ferry-gate close $gate; ferry-vm start $vm"
inject "$at" ferry-gate gate-opened
on "$at" "ferry-gate open $gate"
told=$(on "$at" "ferry-vm monitor $vm" 2>&1)
is "it is paused behind an open gate: degraded" $? 190
ok "and how to resume it: $told" \
	expr "$told" : ".*ferry-gate open --drbd-resource r0 --domain 'vm1'"
inject "$at" ferry-vm precopy-begin
is "the migration of it that dies is a failure" \
	"$(on "$at" "ferry-vm migrate-to --target $(peer_of "$at") $vm" >/dev/null 2>&1; echo $?)" 1
ok "after which it can be stopped" on "$at" "ferry-vm stop $vm"
nonce=$(witness_now r0 | cut -d' ' -f1)
ok "and started behind the open gate" on "$at" "ferry-vm start $vm"
ok "where it boots" wait_until "another boot" 60 witness_rebooted r0 "$nonce"

on node3 'crm_attribute -n maintenance-mode -D; crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 60
ok "the cluster finds it as it was" wait_until "a healthy cluster" 120 healthy
is "in its place" "$(locate_resource vm1)" "$at"
since=$(now_ms)
ok "and the next migration works" migrate_vm "$(peer_of "$at")"
witness_ticks r0 5
ok "live: $(witness_since r0 "$since")" witness_since r0 "$since"
test_end
