# SPDX-License-Identifier: GPL-2.0-or-later
# A guest with a real kernel and virtio, whose memory and disk check each other with every block,
# migrates back and forth. It runs meanwhile, except with QEMU 7.2: see migration_suspend.

. "${FERRY_LAB:?}/lib.sh"
test_begin linux
before=$(now_ms)

linux_console() { on_each "$DATA_NODES" 'cat /var/log/vm2.console'; }
# linux_healthy: the console shows no kernel error
linux_healthy() {
	prints 'errors 0' linux_console &&
		prints_nothing matching 'panic|Oops|BUG:|Call Trace|Corrupt|I/O error' linux_console
}
healthy_on() {
	is_on vm2 "$1" && is_on gate-vm2 "$1" && promoted_on c-disk-vm2 "$1" && redundant r1
}

for node in $DATA_NODES; do on "$node" 'rm -f /var/log/vm2.console'; done
ok "a Linux guest, vm2, boots on r1" linux_up vm2 r1
ok "the guest writes to its disk" witness_ticks r1 5 180
wait_cluster_idle 120
for round in 1 2; do
	at=$(locate_resource vm2)
	to=$(peer_of "$at")
	since=$(now_ms)
	migration_suspend "$at" vm2
	qemu_loses_writes ||
		is "migration $round: the guest is running when it begins" \
			"$(on "$at" 'virsh -q domstate vm2')" running
	on node3 "crm resource migrate vm2 $to" >/dev/null 2>&1
	wait_until "vm2 on $to" 240 is_on vm2 "$to"
	wait_cluster_idle 180
	ok "migration $round: vm2 on $to" wait_until "a healthy vm2" 60 healthy_on "$to"
	migration_resume "$to" vm2
	witness_ticks r1 100 120
	ok "migration $round: $(witness_since r1 "$since")" witness_since r1 "$since"
	ok "migration $round: its kernel is healthy" linux_healthy
done
# since then: another test may have had two Primaries on this disk, on purpose
ok "$(never_two_primaries r1 "$before")" never_two_primaries r1 "$before"
on node3 "crm resource clear vm2" >/dev/null 2>&1
ok "vm2 can be deleted" ferry_down vm2
rm -f "$FERRY_LAB_DIR/vm2.crm"
witness_unwatch
witness_watch r0
test_end
