# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# The worker or libvirtd is killed after the switchover. libvirt's files prove the success, so the
# migration completes by itself. Without that proof the guest stays paused for the administrator.

. "${FERRY_LAB:?}/lib.sh"
test_begin migration-recovery

# start_migration: vm1 to the other node
start_migration() {
	at=$(locate_resource vm1)
	to=$(peer_of "$at")
	since=$(now_ms)
	on node3 "crm resource migrate vm1 $to" >/dev/null 2>&1
}
# check_completed WHAT: the guest is on the target and kept its memory, without a failed action or a
# cleanup
check_completed() {
	ok "$1: the guest is on $to" wait_until "vm1 on $to" 240 is_on vm1 "$to"
	wait_cluster_idle 180
	ok "$1: the cluster is healthy without a cleanup" wait_until "a healthy cluster" 60 healthy
	witness_ticks r0 5
	ok "$1: $(witness_since r0 "$since")" witness_since r0 "$since"
	on node3 'crm resource clear vm1' >/dev/null 2>&1
}
# worker_killed STEP
worker_killed() {
	inject "$(locate_resource vm1)" ferry-vm "$1"
	start_migration
	what="worker killed at $1${FERRY_HANDOFF:+, $FERRY_HANDOFF handoff}"
	ok "$what: the fault has fired" wait_until "the kill" 120 injected "$at" ferry-vm "$1"
	check_completed "$what"
	ok "$what: the agent has found proof of completion" \
		traced "$since" "$at ferry-vm migrate-to migration-completed"
}
# worker_stopped WHAT: start a migration whose worker is stopped after the pre-copy
worker_stopped() {
	inject "$(locate_resource vm1)" ferry-vm precopy-done stop
	start_migration
	ok "$1: the pre-copy has finished" \
		wait_until "the pre-copy to finish" 120 injected "$at" ferry-vm precopy-done
	wait_until "the worker to stop" 60 \
		on "$at" 'pgrep -r T -f "[f]erry-vm (migrate-to|--agent migrate_to)"'
}

worker_killed precopy-done
worker_killed source-gone

FERRY_HANDOFF=ordered
ferry_config vm1 r0 >"$FERRY_LAB_DIR/ordered.crm"
crm_load "$FERRY_LAB_DIR/ordered.crm"
wait_cluster_idle 120
for point in precopy-done source-gone; do worker_killed "$point"; done
unset FERRY_HANDOFF
crm_load "$FERRY_LAB_DIR/vm1.crm"
wait_cluster_idle 120

# libvirtd knows that the guest has migrated and cannot write it into its log, for which it waits
# before it destroys QEMU. There it is killed.
on node3 'crm_resource -r vm1 -p migration_bandwidth -v 2' >/dev/null 2>&1 && wait_cluster_idle 60
start_migration
wait_until "the pre-copy" 120 traced "$since" "$at ferry-vm migrate-to precopy-running"
on "$at" 'cd /var/log/libvirt/qemu && mv vm1.log vm1.log.old && mkfifo vm1.log'
ok "libvirtd killed: the migration had reached the confirm phase" \
	wait_until "the confirm phase" 120 \
	on "$at" "grep -q \"phase='confirm3'\" /run/libvirt/qemu/vm1.xml"
libvirtd_kill "$at"
check_completed "libvirtd killed"
ok "libvirtd killed: the source QEMU was killed by signal" \
	traced "$since" "$at ferry-vm migrate-to source-qemu-killed"
on "$at" 'cd /var/log/libvirt/qemu && mv vm1.log.old vm1.log'
libvirtd_start "$at"
on node3 'crm_resource -r vm1 -d migration_bandwidth' >/dev/null 2>&1 && wait_cluster_idle 60

# No process is left to check the result: the migration fails, and Pacemaker's next action here
# finds the proof.
worker_stopped "worker and agent killed"
on "$at" 'kill -KILL $(pgrep -f "[f]erry-vm (migrate-to|--agent migrate_to)")'
wait_cluster_idle 180
clear_and_cleanup
ok "worker and agent killed: healthy again" wait_until "a healthy cluster" 180 healthy
witness_ticks r0 5
ok "worker and agent killed: $(witness_since r0 "$since")" witness_since r0 "$since"

# The log is deleted while the worker is paused, and then it is killed. libvirt's status file must
# be gone by then, because that proves the success too.
worker_stopped "no log"
nonce=$(witness_now r0 | cut -d' ' -f1)
on "$at" 'while [ -e /run/libvirt/qemu/vm1.xml ]; do sleep 0.1; done
	rm /var/log/libvirt/qemu/vm1.log &&
	kill -KILL $(pgrep -r T -f "[f]erry-vm (migrate-to|--agent migrate_to)")'
ok "no log: the migration fails, with the reason" wait_until "migrate_to to fail" 120 \
	traced "$since" "$at ferry-vm migrate-to end code 1.*the migration is in doubt"
wait_cluster_idle 180
is "no log: the target's domain stays paused" "$(on "$to" 'virsh -q domstate vm1' | head -n 1)" \
	paused
ok "no log: the target's domain was not resumed" \
	no traced "$since" "$to ferry-[a-z]* [a-z-]* resumed"
ok "no log: the administrator discards the target's domain" \
	on "$to" 'ferry-vm discard --config /etc/ferry/vm1.xml --gate r0 --yes'
clear_and_cleanup
ok "no log: then the guest boots from its disk" wait_until "vm1 to boot" 180 \
	witness_rebooted r0 "$nonce"
ok "no log: healthy again" wait_until "a healthy cluster" 180 healthy

ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
