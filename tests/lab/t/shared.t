# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# A guest without a gate on a disk that both nodes reach: taken over from
# ocf:heartbeat:VirtualDomain while it runs, migrated live, never started twice, started again where
# its node has died.

. "${FERRY_LAB:?}/lib.sh"
test_begin shared

wait_active_on() { wait_until "vm3 on $1" 180 is_on vm3 "$1" && wait_cluster_idle 180; }
run_helper() { # NODE VERB...: as the agent would call it
	by_node=$1
	shift
	on -t 120 "$by_node" \
		"ferry-vm $* --config /etc/ferry/vm3.xml --migration-transport tcp \
		--node $by_node 2>&1"
}

# --- adopted from VirtualDomain without a stop, as in doc/howto/storage.md
shared_up vm3
cat >"$FERRY_LAB_DIR/vm3.old" <<-END
	primitive vm3 ocf:heartbeat:VirtualDomain \\
		params config="/etc/ferry/vm3.xml" hypervisor="qemu:///system" \\
		migration_transport=tcp force_stop=true \\
		meta allow-migrate=true resource-stickiness=1000 \\
		op start interval=0 timeout=120s op stop interval=0 timeout=120s \\
		op monitor interval=10s timeout=60s
	location vm3-not-node3 vm3 -inf: node3
END
crm_load "$FERRY_LAB_DIR/vm3.old"
wait_until "vm3 to run under VirtualDomain" 120 test -s "$FERRY_LAB_DIR/witness.vm3"
wait_cluster_idle 120
at=$(locate_resource vm3)
since=$(now_ms)
on node3 'crm configure property maintenance-mode=true' >/dev/null 2>&1
on node3 'crm configure delete vm3' >/dev/null 2>&1
on node3 'crm_resource --refresh --force --resource vm3' >/dev/null 2>&1
wait_cluster_idle 120
shared_config vm3 >"$FERRY_LAB_DIR/vm3.crm"
ok "the new primitive loads" crm_load "$FERRY_LAB_DIR/vm3.crm"
ok "the probe finds the running guest" wait_until "vm3 on $at" 120 is_on vm3 "$at"
on node3 'crm configure property maintenance-mode=false' >/dev/null 2>&1
wait_cluster_idle 120
witness_ticks vm3 10
ok "ocf:ferry:vm manages the guest on $at" is_on vm3 "$at"
ok "the adoption did not stop the guest: $(witness_since vm3 "$since")" witness_since vm3 "$since"
none "nothing has failed" failures

# --- migrated live, there and back, and by standby
for round in there back; do
	to=$(peer_of "$(locate_resource vm3)")
	since=$(now_ms)
	on node3 "crm resource migrate vm3 $to" >/dev/null 2>&1
	ok "migrated $round, to $to" wait_active_on "$to"
	witness_ticks vm3 5
	ok "the migration was live: $(witness_since vm3 "$since")" witness_since vm3 "$since"
	ok "the guest runs only on the target" shared_runs_on "$to"
done
on node3 'crm resource clear vm3' >/dev/null 2>&1
wait_cluster_idle 120
at=$(locate_resource vm3)
to=$(peer_of "$at")
since=$(now_ms)
on node3 "crm node standby $at" >/dev/null 2>&1
ok "the guest migrates on standby of $at" wait_active_on "$to"
witness_ticks vm3 5
ok "the migration was live: $(witness_since vm3 "$since")" witness_since vm3 "$since"
on node3 "crm node online $at" >/dev/null 2>&1
wait_until "a healthy cluster" 180 healthy
wait_cluster_idle 120
is "the guest stays on $to" "$(locate_resource vm3)" "$to"
none "nothing has failed" failures

ok "virsh migrate is refused, also after Ferry's own migration" on -t 120 "$to" \
	"virsh -q migrate --live --unsafe vm3 qemu+tcp://$at/system tcp://$at 2>&1 |
	grep 'use: ferry migrate vm3'"

# --- the guest is never started twice
at=$(locate_resource vm3)
peer=$(peer_of "$at")
since=$(now_ms)
ok "a start on $peer is refused, and says where the guest is" \
	sh -c "printf '%s' \"\$1\" | grep -q 'already running on $at; stop it there first'" - \
	"$(run_helper "$peer" start --peers "'node1 node2'")"
ok "a start is refused on a node that is not in peers" \
	sh -c "printf '%s' \"\$1\" | grep -q 'does not name this node'" - \
	"$(run_helper "$peer" start --peers "$at")"
libvirtd=$(on "$at" 'pgrep -o libvirtd')
on "$at" "kill -STOP $libvirtd"
ok "a start is refused if an online peer does not respond" \
	sh -c "printf '%s' \"\$1\" | grep -q 'node $at is online but does not report'" - \
	"$(run_helper "$peer" start --peers "'node1 node2'" --timeout 20000)"
on "$at" "kill -CONT $libvirtd"
ok "the guest runs on $at and nowhere else" shared_runs_on "$at"

# --- a migration that fails leaves it where it is, and can be repeated once the reason is gone
libvirtd=$(on "$peer" 'pgrep -o libvirtd')
on "$peer" "kill -TERM $libvirtd"
wait_until "libvirtd on $peer to end" 60 no on "$peer" "kill -0 $libvirtd"
on node3 "crm resource migrate vm3 $peer" >/dev/null 2>&1
migration_failed() { prints ferry-failed-migration-vm3 admin 'crm_mon -1A'; }
ok "a target without libvirtd makes migrate_to fail" \
	wait_until "migrate_to to fail" 180 migration_failed
witness_ticks vm3 5
ok "the guest runs on: $(witness_since vm3 "$since")" witness_since vm3 "$since"
ok "the guest runs only on $at after the failed migration" shared_runs_on "$at"
on "$peer" 'setsid libvirtd --listen </dev/null >>/var/log/libvirtd.out 2>&1 & sleep 0'
wait_until "libvirtd on $peer" 60 on "$peer" 'virsh -c qemu:///system list >/dev/null 2>&1'
on node3 'crm resource clear vm3; crm resource refresh vm3' >/dev/null 2>&1
wait_cluster_idle 120
ok "after clear and refresh the guest is still on the source" \
	wait_until "vm3 on $at" 120 is_on vm3 "$at"
on node3 "crm resource migrate vm3 $peer" >/dev/null 2>&1
ok "the migration succeeds once libvirtd is back" wait_active_on "$peer"
witness_ticks vm3 5
ok "the migration was live: $(witness_since vm3 "$since")" witness_since vm3 "$since"
on node3 'crm resource clear vm3' >/dev/null 2>&1
wait_cluster_idle 120

# --- migrate_to and its worker are killed, and libvirt's job runs on
# prepare_migration BANDWIDTH
prepare_migration() {
	on node3 "crm_resource -r vm3 -p migration_bandwidth -v $1" >/dev/null 2>&1
	wait_cluster_idle 120
	at=$(locate_resource vm3)
	to=$(peer_of "$at")
	since=$(now_ms)
}
# abandon_migration EVENT
abandon_migration() {
	inject "$at" ferry-vm "$1" stop
	on node3 "crm resource migrate vm3 $to" >/dev/null 2>&1
	wait_until "the worker to stop" 120 on "$at" 'pgrep -r T -x ferry-vm' || return 1
	[ "$1" != precopy-done ] || wait_until "QEMU's exit" 60 shared_runs_on "$to" || return 1
	on "$at" 'pkill -KILL -x ferry-vm' &&
		wait_until "the supervisor" 120 traced "$since" "$at ferry settle settled"
}
prepare_migration 1
ok "killed in the pre-copy: the supervisor unblocks the guest" abandon_migration precopy-running
ok "it has ended libvirt's job" traced "$since" "$at ferry-vm migrate-recover migration-phase"
ok "the guest runs" witness_ticks vm3 5
ok "it has kept its memory: $(witness_since vm3 "$since")" witness_since vm3 "$since"
ok "it has one QEMU" shared_runs_on "$(locate_resource vm3)"
prepare_migration 1000
ok "killed after the pre-copy: the supervisor unblocks the guest" abandon_migration precopy-done
ok "the guest was resumed" witness_ticks vm3 5
ok "it has kept its memory: $(witness_since vm3 "$since")" witness_since vm3 "$since"
ok "Pacemaker manages it on $to" wait_active_on "$to"
none "no failure is left" failures

# --- sent back before the source's stop: Pacemaker restarts a guest whose migration is dangling
ban_target() { admin "crm_resource --ban -r vm3 -N $to -Q"; }
shut_down_target() {
	on "$to" 'pkill -TERM -x pacemakerd'
	wait_until "the request" 60 admin "cibadmin -Q -A \"//nvpair[@name='shutdown'][@value>0]\""
}
# One action at a time, as under a high load: neither of the two stops can wait for the other.
ban_and_throttle() { ban_target && admin 'crm_attribute -n batch-limit -v 1'; }
for cause in ban_target ban_and_throttle shut_down_target; do
	prepare_migration 1000
	inject "$to" ferry-vm arrived stop
	on node3 "crm resource migrate vm3 $to" >/dev/null 2>&1
	ok "$cause: migrate_from has begun" \
		wait_until "the arrival" 120 injected "$to" ferry-vm arrived
	admin "crm_resource --clear -r vm3 -Q"
	"$cause" >/dev/null
	continue_helper "$to" ferry-vm
	ok "the stop migrates the guest" \
		wait_until "the migration" 120 traced "$since" "$to ferry-vm stop precopy-done"
	ok "it returns to $at" wait_active_on "$at"
	ok "it runs there" witness_ticks vm3 5
	ok "it has kept its memory: $(witness_since vm3 "$since")" witness_since vm3 "$since"
	none "nothing has failed" failures
	[ "$cause" != ban_and_throttle ] || ok "the stop on $at was skipped" \
		traced "$since" "$to ferry-vm stop stop-skipped"
	ok "no record of its departure is left" on "$at" 'test ! -e /var/lib/ferry/move/vm3'
	admin 'crm_resource --clear -r vm3 -Q'
	admin 'crm_attribute -n batch-limit -D' >/dev/null
done
ok "the shutdown ends" wait_until "Pacemaker to exit" 300 no on "$to" 'pgrep -x pacemakerd'
rejoin "$to"
wait_cluster_idle 180

# --- the node dies
at=$(locate_resource vm3)
to=$(peer_of "$at")
nonce=$(witness_now vm3 | cut -d' ' -f1)
lose_power "$at"
ok "$at dies: the guest is started on $to" wait_until "vm3 to boot on $to" 180 \
	witness_rebooted vm3 "$nonce"
ok "the dead node was fenced" grep -q "off $at" "$FERRY_LAB_DIR/power.log"
wait_cluster_idle 180
is "Pacemaker locates the guest on the surviving node" "$(locate_resource vm3)" "$to"
rejoin "$at"

on node3 'crm resource stop vm3' >/dev/null 2>&1
ok "the stopped guest runs on no node" wait_until "vm3 to be off" 120 shared_runs_on ""
wait_cluster_idle 120
on node3 'crm configure delete vm3' >/dev/null 2>&1
ok "the lab is reset" lab_reset
test_end
