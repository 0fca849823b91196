# SPDX-License-Identifier: GPL-2.0-or-later
# handoff=early and handoff=ordered. Monitors that run every second report no failure in either.
# Faults during a handoff are in the matrix, tests/lab/faults.

. "${FERRY_LAB:?}/lib.sh"
test_begin handoff

quiet=$(now_ms)
for how in early ordered; do
	FERRY_HANDOFF=$how
	ferry_config vm1 r0 1 >"$FERRY_LAB_DIR/$how.crm"
	crm_load "$FERRY_LAB_DIR/$how.crm"
	wait_cluster_idle 120
	case $how in
	early) first="vm takeover resumed" ;;
	ordered) first="drbd promote begin" ;;
	esac
	for i in 1 2; do
		since=$(now_ms)
		to=$(peer_of "$(locate_resource vm1)")
		ok "$how migration $i, to $to" migrate_vm "$to"
		is "$how migration $i: the order of the resume and Pacemaker's promote action" \
			"$(timeline "$since" |
			grep -oE " $to ferry-(vm takeover resumed|drbd promote begin)" |
			head -n 1)" " $to ferry-$first"
	done
done
unset FERRY_HANDOFF
for node in $DATA_NODES; do
	none "$node: the monitors have reported nothing but ok and promoted" \
		matching -vi ': (ok|promoted)$' monitor_results "$node" "$quiet"
done
witness_ticks r0 5
ok "all of it live: $(witness_since r0 "$quiet")" witness_since r0 "$quiet"

ok "$(never_two_primaries r0)" never_two_primaries r0
crm_load "$FERRY_LAB_DIR/vm1.crm"
wait_cluster_idle 120

# A large guest's QEMU takes seconds to exit. This one cannot, for as long as a tracer holds one of
# its threads. 0x4206 is PTRACE_SEIZE, which leaves the thread running.
at=$(locate_resource vm1)
to=$(peer_of "$at")
qemu=$(on "$at" 'cat /run/libvirt/qemu/vm1.pid')
on -i "$at" 'cat >/tmp/delay-exit.py' <<-END
	import ctypes, os, signal
	thread = int(os.listdir("/proc/$qemu/task")[1])
	if ctypes.CDLL(None).ptrace(0x4206, thread, None, None) == 0: signal.pause()
END
tracer=$(on "$at" 'setsid python3 /tmp/delay-exit.py >/dev/null 2>&1 </dev/null & echo $!')
exit_is_delayed() { on "$at" "grep -qx 'TracerPid:.$tracer' /proc/$qemu/task/*/status"; }
must "slow exit: QEMU is traced" wait_until "the tracer" 30 exit_is_delayed
since=$(now_ms)
admin "crm resource move vm1 $to" >/dev/null 2>&1
ok "slow exit: the guest is resumed before the source's QEMU has exited" \
	wait_until "the resume" 30 traced "$since" "$to ferry-vm takeover resumed"
ok "slow exit: the stop begins on the source" \
	wait_until "the stop" 30 traced "$since" "$at ferry-vm stop begin"
witness_ticks r0 20
ok "slow exit: QEMU still exists" exit_is_delayed
ok "slow exit: the stop waits for it" no traced "$since" "$at ferry-vm stop end"
on "$at" "kill $tracer; rm /tmp/delay-exit.py"
ok "slow exit: the migration completes" migrate_vm "$to"
ok "slow exit: $(witness_since r0 "$since")" witness_since r0 "$since"

# The target's libvirtd is stopped, so that the migration cannot finish. Then its QEMU dies.
at=$to
to=$(peer_of "$at")
admin 'crm_resource -r vm1 -p migration_retries -v 0
	crm_resource -r vm1 -p migration_bandwidth -v 1' >/dev/null
wait_cluster_idle 120
since=$(now_ms)
admin "crm resource move vm1 $to" >/dev/null 2>&1
must "overlap: the pre-copy runs" \
	wait_until "the pre-copy" 60 traced "$since" "$at ferry-vm migrate-to precopy-running"
on "$to" 'pkill -STOP -x libvirtd'
on "$at" 'virsh -q migrate-setspeed vm1 1000'
ok "overlap: the source demotes before libvirt has finished" \
	wait_until "the demotion" 20 traced "$since" "$at ferry-vm migrate-to demoted"
ok "overlap: its QEMU still exists" has_qemu "$at"
on "$to" 'pkill -KILL -f "[g]uest=vm1,"; pkill -CONT -x libvirtd'
ok "overlap: the migration is rolled back" \
	wait_until "the rollback" 60 traced "$since" "$at ferry-vm migrate-to rolled-back"
ok "overlap: the guest continues on the source" witness_ticks r0 5
ok "overlap: $(witness_since r0 "$since")" witness_since r0 "$since"
ok "overlap: the target has not promoted" no traced "$since" "$to ferry-vm takeover promoted"
admin 'crm resource clear vm1' >/dev/null 2>&1
wait_dc_idle 120
wait_until "the supervisor" 120 supervisor_rests "$at"
admin_recover
ok "overlap: the cluster recovers" healthy
test_end
