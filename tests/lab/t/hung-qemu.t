# SPDX-License-Identifier: GPL-2.0-or-later
#
# Pacemaker recovers a QEMU that hangs. One that only waits for DRBD or libvirtd is left alone.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin hung-qemu
ssh_up || bail_out "no ssh"
at=$(locate_resource vm1)
pid=$(on "$at" cat /run/libvirt/qemu/vm1.pid)
monitor='ferry-vm monitor --config /etc/ferry/vm1.xml --gate r0'

# The pause exceeds HANG_DEGRADED_S, after which a stall would be reported.
stays_healthy() { on -t 120 "$at" "$monitor && sleep 10 && $monitor"; }
is_reported() { prints "kill -CONT $pid" on "$at" 'ferry status'; }

# To pause the guest, QEMU's main loop waits for its writes, and does not answer libvirt meanwhile.
on "$at" 'drbdadm suspend-io r0'
must "a write is waiting" wait_until "that" 30 \
	prints '[1-9]' on "$at" 'cat /sys/block/dm-*/inflight'
on "$at" 'setsid virsh suspend vm1 </dev/null >/dev/null 2>&1 &'
ok "QEMU does not answer" wait_until "that" 30 prints occupied on "$at" 'virsh domcontrol vm1'
ok "frozen I/O is no hang" stays_healthy
on "$at" 'drbdadm resume-io r0 && virsh -q suspend vm1 && virsh -q resume vm1' >/dev/null

on "$at" 'pkill -STOP -x libvirtd'
ok "nor is a hung libvirtd" stays_healthy
on "$at" 'pkill -CONT -x libvirtd'

on "$at" "kill -STOP $pid"
ok "ferry status reports a stopped QEMU" wait_until "that" 45 is_reported
ferry "$at" check vm1
expect_result "ferry check does not promise a migration" 1 "QEMU has been stopped"
on "$at" "kill -CONT $pid"
ok "once it is continued, it is healthy" on "$at" "$monitor"
ok "the guest runs" witness_ticks r0 5
ok "it has kept its memory: $(witness_since r0 "$test_start")" witness_since r0 "$test_start"

# With these, a stop that could not save the guest would fail, and get the node fenced.
admin 'crm_resource -r vm1 -p stop_mode -v checkpoint
	crm_resource -r vm1 -p on_full -v fail' >/dev/null && wait_cluster_idle
since=$(now_ms)
on "$at" "kill -STOP $pid"
ok "Pacemaker restarts the guest" wait_until "that" 180 traced "$since" ' restored vm1'
wait_cluster_idle
ok "it runs again" witness_ticks r0 5
ok "even so it has kept its memory" witness_since r0 "$since"
ferry "$at" status
expect_result "ferry status has the reason" 0 "QEMU has hung for"
ferry "$at" recover vm1
expect_result "ferry recover clears the failure" 0 "^Recovered"
is "nobody has been fenced" "$(power_count 0 'asks: (reboot|off)')" 0
test_end
