# SPDX-License-Identifier: GPL-2.0-or-later
# Monitors every second: quiet over migrations and while libvirtd hangs; each real failure is
# reported by the resource that has it, and repaired without losing the guest's memory where there
# is one to lose.

. "${FERRY_LAB:?}/lib.sh"
test_begin monitors

ferry_config vm1 r0 1 >"$FERRY_LAB_DIR/fast.crm"
crm_load "$FERRY_LAB_DIR/fast.crm"
wait_cluster_idle 120

failed() { prints "(resource|op_key)=\"$1" failures; }

# --- quiet
since=$(now_ms)
for i in 1 2; do ok "migration $i with monitors every second" \
	migrate_vm "$(peer_of "$(locate_resource vm1)")"; done
at=$(locate_resource vm1)
for node in $DATA_NODES; do
	output=$(monitor_results "$node" "$test_start")
	ok "$node: the monitors of disk, gate and guest ran" \
		test "$(echo "$output" | grep -cE ' (disk-vm1|gate-vm1|vm1): (ok|promoted)')" -ge 3
	none "$node: the monitors reported only ok and promoted" \
		matching -v ': (ok|promoted)$' monitor_results "$node" "$test_start"
done
libvirtd=$(on "$at" 'pgrep -o libvirtd')
on "$at" "kill -STOP $libvirtd"
witness_ticks r0 45
ok "a hung libvirtd does not fail a healthy guest's monitor" no failed vm1
on "$at" "kill -CONT $libvirtd"
ok "the guest kept its memory throughout: $(witness_since r0 "$since")" witness_since r0 "$since"

# --- the gate
since=$(now_ms)
on "$at" 'dmsetup table ferry-r0-0 >/tmp/table && read -r start length rest </tmp/table &&
	dmsetup suspend ferry-r0-0 && dmsetup load ferry-r0-0 --table "$start $length error" &&
	dmsetup resume ferry-r0-0'
ok "a gate that was closed by hand is a failure of the gate" wait_until "the failure" 60 \
	failed gate-vm1
ok "a manually closed gate is not a failure of the guest" no failed vm1
wait_until "the gate to be open again" 60 on "$at" 'dmsetup table ferry-r0-0 | grep -q linear'
ok "the gate is reopened and the guest continues" witness_ticks r0 5
ok "the guest kept its memory: $(witness_since r0 "$since")" witness_since r0 "$since"
clear_and_cleanup
ok "the cluster is healthy after a cleanup" wait_until "a healthy cluster" 60 healthy

# --- the guest: its QEMU dies, and the memory with it; the disk is consistent
since=$(now_ms)
nonce=$(witness_now r0 | cut -d' ' -f1)
on "$at" 'kill -9 $(pgrep -f "[g]uest=vm1,")'
ok "a QEMU that died is a failure of the guest" wait_until "the failure" 60 failed vm1
ok "the guest reboots after its QEMU died" wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
is "the guest is still on the same node" "$(locate_resource vm1)" "$at"
clear_and_cleanup
ok "the cluster is healthy after a cleanup" wait_until "a healthy cluster" 60 healthy

# --- the disk of the Secondary
since=$(now_ms)
peer=$(peer_of "$at")
on "$peer" 'drbdadm down r0'
ok "a replica that was taken down is a failure of its disk" wait_until "the failure" 60 \
	failed disk-vm1
wait_cluster_idle 120
ok "the guest is unaffected: $(witness_ticks r0 5; witness_since r0 "$since")" \
	witness_since r0 "$since"
clear_and_cleanup
ok "clean-up brings the replica back" wait_until "a healthy cluster" 120 healthy

# --- the disk of the Primary: DRBD continues with the peer's
since=$(now_ms)
on "$at" 'drbdadm detach --force r0'
ok "a detached disk on the Primary is a failure of the disk resource" wait_until "the failure" 60 \
	failed disk-vm1
ok "the guest leaves for the node whose disk is good" wait_until "vm1 on $peer" 180 \
	is_on vm1 "$peer"
ok "the gate follows the guest" wait_until "gate-vm1 on $peer" 120 is_on gate-vm1 "$peer"
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
clear_and_cleanup
ok "clean-up brings the disk back" wait_until "a healthy cluster" 120 healthy
ok "the guest migrates back" migrate_vm "$at"

crm_load "$FERRY_LAB_DIR/vm1.crm"
wait_cluster_idle 120
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
