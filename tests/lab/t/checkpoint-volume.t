# SPDX-License-Identifier: GPL-2.0-or-later
# wants: faults
# Checkpoints on a volume of the guest's own DRBD resource: memory and disk are promoted together,
# on either node, also when the one that saved them is lost.

. "${FERRY_LAB:?}/lib.sh"
test_begin checkpoint-volume

active_on() { is_on vm3 "$1" && is_on gate-vm3 "$1" && promoted_on c-disk-vm3 "$1"; }
healthy_on() { active_on "$1" && redundant r2; }
request_start() { on node3 "crm resource start vm3" >/dev/null 2>&1; }
wait_healthy_on() { wait_until "vm3 on $1" 240 healthy_on "$1" && wait_cluster_idle 120; }
memory_kept() { witness_ticks r2 5 120; witness_since r2 "$1"; }

ok "a guest with a volume for checkpoints boots" volume_store_up vm3
at=$(locate_resource vm3)
to=$(peer_of "$at")
ok "the guest is healthy after its first start" wait_healthy_on "$at"

since=$(now_ms)
on -t 1200 node3 "crm resource restart vm3" >/dev/null 2>&1
wait_cluster_idle 240
ok "the guest is healthy after crm resource restart" wait_healthy_on "$at"
ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
ok "the gate's start replaced the reserved domain with the checkpoint" \
	traced "$since" "$at ferry-gate open restored"

# --- both nodes in standby, one after the other: migrated live, then saved. The first one's disk is
# too old to come back alone.
since=$(now_ms)
on node3 "crm node standby $at" >/dev/null 2>&1
ok "standby of $at: the guest is migrated, live" wait_until "vm3 on $to" 240 active_on "$to"
wait_cluster_idle 120
on node3 "crm node standby $to" >/dev/null 2>&1
wait_cluster_idle 240
ok "standby of $to too: the guest is stopped" is_on vm3 ""
on node3 "crm node online $at; crm node online $to" >/dev/null 2>&1
healthy_on_either() { healthy_on "$at" || healthy_on "$to"; }
ok "both come back, and the guest with them" wait_until "vm3 on either node" 240 healthy_on_either
wait_cluster_idle 120
ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
at=$(locate_resource vm3)
to=$(peer_of "$at")

# --- the node that saves it loses its power: the checkpoint exists, the guest is not destroyed yet
since=$(now_ms)
inject "$at" ferry-vm checkpoint-written hang
on node3 "crm resource stop vm3" >/dev/null 2>&1
ok "$at has saved the checkpoint" \
	wait_until "the save" 240 injected "$at" ferry-vm checkpoint-written
lose_power "$at"
request_start
ok "the guest is restored on $to after a power loss during its stop" \
	wait_until "vm3 on $to" 240 active_on "$to"
wait_cluster_idle 180
ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
rejoin "$at"
ok "$at joins again" wait_healthy_on "$to"

# --- the restoring node loses power: the claim is on the disk, and it is unknown whether
# the guest has run
ok "the guest stops" stop_vm vm3
nonce=$(witness_now r2 | cut -d' ' -f1)
since=$(now_ms)
inject "$to" ferry-gate epoch-advanced hang
request_start
ok "$to has claimed the checkpoint" \
	wait_until "the claim" 240 injected "$to" ferry-gate epoch-advanced
lose_power "$to"
ok "the guest boots on $at after a power loss during its restore" wait_until "a reboot" 240 \
	witness_rebooted r2 "$nonce"
wait_cluster_idle 180
ok "the checkpoint was not restored a second time" \
	no traced "$since" "$at ferry-gate open restore-begin" "$at"
rejoin "$to"
ok "everything is healthy" wait_healthy_on "$at"

# --- the restoring node is isolated: both partitions try to start the guest, and both can
# read its checkpoint
ok "the guest stops again" stop_vm vm3
since=$(now_ms)
inject "$at" ferry-gate restored hang
request_start
ok "the Primary, $at, has restored the checkpoint" \
	wait_until "the restore" 240 injected "$at" ferry-gate restored
fencing_fails on
cut_link "$at" all
ok "the Primary is isolated while fencing fails" wait_offline "$at"
# Keep Pacemaker from acting on the isolated node.
on "$at" 'pkill -STOP -x pacemaker-execd; pkill -KILL -x ferry-gate'
gate_open_fails() {
	no on -t 60 "$at" \
		"ferry-gate open --drbd-resource r2 --domain vm3 --node $at --timeout 10000"
}
ok "the isolated node cannot resume the guest: its I/O is suspended" gate_open_fails
none "the guest runs on no node before fencing" \
	matching vm3 on_each "$DATA_NODES" 'virsh -q list --state-running --name'
fencing_fails off
ok "the guest is restored on $to after fencing" wait_until "vm3 on $to" 240 active_on "$to"
ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
heal_link "$at" all
wait_cluster_online
wait_cluster_idle 240
at=$to
ok "the guest is healthy on $at after the partition ends" wait_healthy_on "$at"
ok "the guest kept its memory after the partition ended: $(memory_kept "$since")" \
	memory_kept "$since"

# --- saving and restoring, killed between two steps; by the helpers, in maintenance mode
enter_maintenance
vm="--config /etc/ferry/vm3.xml --gate r2 --node $at --migration-transport tcp \
	--checkpoint-store volume:r2/1 --timeout 120000"
gate="--drbd-resource r2 --domain vm3 --node $at --timeout 60000"
qemu_gone() { [ "$(on "$at" 'pgrep -cf "[g]uest=vm3,"')" = 0 ]; }
restore() { on -t 200 "$at" "ferry-vm start $vm && ferry-gate open $gate"; }
since=$(now_ms)
inject "$at" ferry-vm checkpoint-written
on -t 200 "$at" "ferry-vm checkpoint save $vm" >/dev/null 2>&1
ok "a save that is killed after its commit completes" wait_until "QEMU to exit" 120 qemu_gone
on "$at" "ferry-gate close $gate"
ok "the guest is restored from it" wait_until "the restore to succeed" 200 restore
ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
for point in checkpoint-begin checkpoint-stored; do
	since=$(now_ms)
	inject "$at" ferry-vm "$point"
	on -t 200 "$at" "ferry-vm checkpoint save $vm" >/dev/null 2>&1
	ok "saving, killed at $point" injected "$at" ferry-vm "$point"
	ok "the domain is paused or running after the killed save" \
		wait_until "the domain's state" 120 \
		on "$at" 'virsh -q domstate vm3 | grep -qE "paused|running"'
	ok "a start resumes the guest" \
		wait_until "the start to succeed" 120 on -t 100 "$at" "ferry-vm start $vm"
	ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
	inject "$at" ferry-vm "$point"
	on -t 200 "$at" "ferry-vm checkpoint save $vm" >/dev/null 2>&1
	ok "the save succeeds after it was killed a second time" \
		wait_until "the save to succeed" 120 on -t 100 "$at" "ferry-vm checkpoint save $vm"
	ok "QEMU has exited after the save" qemu_gone
	on "$at" "ferry-gate close $gate"
	ok "the guest is restored after the repeated save" restore
	ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
done
for point in restored epoch-advanced restore-begin claim-recorded resumed; do
	on -t 200 "$at" "ferry-vm checkpoint save $vm && ferry-gate close $gate"
	since=$(now_ms)
	on -t 200 "$at" "ferry-vm start $vm"
	inject "$at" ferry-gate "$point"
	on -t 200 "$at" "ferry-gate open $gate" >/dev/null 2>&1
	ok "restoring, killed at $point" injected "$at" ferry-gate "$point"
	wait_until "libvirt to have settled" 120 \
		on "$at" 'virsh -q domstate vm3 2>/dev/null | grep -vq "in shutdown"; true'
	on -t 200 "$at" "ferry-gate close $gate" >/dev/null 2>&1
	ok "the repeated restore succeeds" wait_until "the restore to succeed" 200 restore
	ok "the guest kept its memory: $(memory_kept "$since")" memory_kept "$since"
done
# Clean up in maintenance mode: a resource that is being reprobed counts as stopped, and the guest
# would be migrated.
on node3 'crm_resource -C' >/dev/null 2>&1
wait_cluster_idle 60
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
wait_cluster_idle 120
ok "the guest is healthy after maintenance mode" \
	wait_until "vm3 on either node" 240 healthy_on_either
none "nothing has failed" failures
ok "$(never_two_primaries r2 "$test_start")" never_two_primaries r2 "$test_start"
ok "both replicas of both volumes are identical" replicas_identical r2 vm3
ok "vm3 can be deleted" volume_store_down vm3
test_end
