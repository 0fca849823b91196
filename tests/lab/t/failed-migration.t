# SPDX-License-Identifier: GPL-2.0-or-later
# A migration that fails does not end high availability: after a move, a standby and a shutdown, the
# guest returns to Pacemaker's care without an administrator.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin failed-migration
ssh_up || bail_out "ssh does not work"

locate() { at=$(locate_resource vm1) && to=$(peer_of "$at") && since=$(now_ms); }
kept() { witness_ticks r0 5 && witness_since r0 "$since"; }
event() { wait_until "$1" 240 traced "$since" "$at ferry settle $1" "$at"; }
attempts() { timeline "$since" | grep -c "ferry-vm migrate-to checked"; }
# Another program has the port on which the target's QEMU is to listen, which no check foresees.
close_ports() {
	on "$to" 'setsid socat TCP-LISTEN:49999,fork,reuseaddr /dev/null \
			</dev/null >/dev/null 2>&1 &
		echo $! >/run/socat.pid' &&
		wait_until "the listener" 30 prints :49999 on "$to" 'ss -ltn'
}
open_ports() { on "$1" 'kill $(cat /run/socat.pid)'; }

admin 'crm_resource -r vm1 -p migration_retries -v 0
	crm_resource -r vm1 -p migration_port -v 49999' >/dev/null && wait_cluster_idle
locate
close_ports || bail_out "the port cannot be occupied"
admin "crm resource move vm1 $to" >/dev/null 2>&1
ok "move: the failure is settled" event settled
ok "move: the guest keeps its memory" kept
ok "move: Pacemaker has it on $at" is_on vm1 "$at"
none "move: no failed action is left" failures
none "move: the move is withdrawn" move_constraints
is "move: it was tried once" "$(attempts)" 1
ok "move: crm_mon has the reason" \
	prints 'ferry-failed-migration-vm1.*no memory was sent' admin 'crm_mon -1A'
ferry "$to" status
expect_result "move: so has ferry status" 0 "a migration from $at has failed: .*no memory was sent"
ferry "$to" recover vm1
expect_result "move: ferry recover acknowledges it" 0 "^Recovered"
ok "move: then nothing needs attention" wait_until "that" 30 is_untroubled vm1 "$at"

since=$(now_ms)
ferry "$to" migrate vm1
expect_result "ferry migrate: gives the reason" 1 "has not migrated to $to: .*no memory was sent"
ok "ferry migrate: leaves nothing" wait_until "that" 30 is_untroubled vm1 "$at"
ok "ferry migrate: the guest keeps its memory" kept

since=$(now_ms)
on "$at" 'fallocate -l 8G /var/filler; cat /dev/zero >>/var/filler' 2>/dev/null
ferry "$to" migrate vm1
expect_result "full disk: ferry migrate says what to do" 1 "free some space on $at.*No space left"
on "$at" 'rm /var/filler'
ok "full disk: it leaves nothing" wait_until "that" 30 is_untroubled vm1 "$at"
ok "full disk: the guest keeps its memory" kept

since=$(now_ms)
admin 'crm_resource -r vm1 -p migration_downtime -v soon' >/dev/null && wait_cluster_idle
admin "crm resource move vm1 $to" >/dev/null 2>&1
ok "invalid parameter: the failure is settled" event settled
admin 'crm_resource -r vm1 -d migration_downtime' >/dev/null && wait_cluster_idle
ok "invalid parameter: the guest keeps its memory" kept

nonce=$(witness_now r0 | cut -d' ' -f1)
on "$at" 'kill -KILL $(cat /run/libvirt/qemu/vm1.pid)'
ok "crash: the guest is restarted" wait_until "that" 120 witness_rebooted r0 "$nonce"
wait_cluster_idle
ferry "$at" recover vm1

since=$(now_ms)
admin "crm node standby $at" >/dev/null 2>&1
ok "standby: the failure is settled" event settled
ok "standby: the guest is on $to" is_on vm1 "$to"
ok "standby: it was restored from a checkpoint" traced "$since" "$to .* restored vm1"
ok "standby: it keeps its memory" kept
is "standby: the migration was tried once" "$(attempts)" 1
none "standby: no failed action is left" failures
open_ports "$to"
admin "crm node online $at" >/dev/null 2>&1
wait_until "redundancy" 120 status_is vm1 '.redundancy == "redundant"'
ferry "$at" recover vm1
expect_result "standby: ferry recover cleans up" 0 "^Recovered"
ok "standby: the guest still has its memory" kept

# The target would boot it without its latest writes, so the guest is better off where it is.
locate
on "$at" 'virsh -q snapshot-create-as vm1 --disk-only --no-metadata --diskspec vda,file=/srv/top'
admin "crm node standby $at" >/dev/null 2>&1
ok "stranded: the guest waits for a node that can start it" event stranded
ok "stranded: it keeps running" prints running on "$at" 'virsh -q domstate vm1'
ferry "$at" status
expect_result "stranded: ferry status names the way out" 0 "crm node online $at"
on -t 120 "$at" 'virsh -q blockcommit vm1 vda --active --pivot' >/dev/null
ok "stranded: it leaves once its snapshot is merged" event settled
ok "stranded: by a live migration" traced "$since" "$at ferry-vm .* token-written"
ok "stranded: with its memory" kept
admin "crm node online $at" >/dev/null 2>&1
wait_until "redundancy" 120 status_is vm1 '.redundancy == "redundant"'

# Only a trial shows that the target's QEMU cannot create the file of a device.
locate
on "$to" 'mkdir /tmp/random'
on "$at" "echo \"<rng model='virtio'><backend model='egd' type='file'>
	<source path='/tmp/random'/></backend></rng>\" | virsh -q attach-device vm1 /dev/stdin" ||
	bail_out "the device cannot be attached"
admin "crm node standby $at" >/dev/null 2>&1
ok "trial: the guest waits, because QEMU would not start" event stranded
admin "crm node online $at" >/dev/null 2>&1
ok "trial: the end of the standby returns it to Pacemaker" event settled
ok "trial: with its memory" kept
none "trial: no domain is left on $to" on "$to" 'virsh -q list --all'

locate
nonce=$(witness_now r0 | cut -d' ' -f1)
admin "crm node standby $at" >/dev/null 2>&1
event stranded
admin 'crm resource stop vm1' >/dev/null 2>&1
ok "stop: a guest that waits can be stopped" wait_until "that" 240 no has_qemu "$at"
event settled
admin "crm node online $at; crm resource start vm1" >/dev/null 2>&1
ok "stop: and started" wait_until "that" 120 witness_rebooted r0 "$nonce"
wait_until "redundancy" 120 status_is vm1 '.redundancy == "redundant"'
wait_cluster_idle

# The target is repaired by a restart. Pacemaker starts no replica while it waits to stop the other.
locate
admin_on "$at"
libvirtd_kill "$to"
admin "crm node standby $at" >/dev/null 2>&1
ok "restart: the guest waits" event stranded
ok "restart: $to can shut down" stop_pacemaker "$to"
ferry "$at" recover vm1
expect_result "restart: ferry recover names the way out" 1 "would stop vm1.*crm node online $at"
rejoin "$to"
ok "restart: the guest leaves when $to is back" event settled
ok "restart: by a live migration" traced "$since" "$at ferry-vm .* token-written"
admin "crm node online $at" >/dev/null 2>&1
ok "restart: it becomes redundant" wait_until "that" 120 status_is vm1 '.redundancy == "redundant"'
ok "restart: with its memory" kept

locate
admin_on "$to"
wait_until "no ban" 60 ban_exempts "$at" r0 ""
admin 'crm_resource -r vm1 -p migration_downtime -v 50ms' >/dev/null && wait_cluster_idle
ok "a typo: Pacemaker exits" stop_pacemaker "$at"
ok "a typo: the log names it" log_contains "$at" "50ms.*trying to migrate anyway"
ok "a typo: the guest has kept its memory" kept
admin 'crm_resource -r vm1 -d migration_downtime' >/dev/null
rejoin "$at"
wait_until "redundancy" 120 status_is vm1 '.redundancy == "redundant"'
wait_until "no ban" 60 ban_exempts "$to" r0 ""
wait_cluster_idle

locate
nonce=$(witness_now r0 | cut -d' ' -f1)
close_ports
admin_on "$to"
ok "shutdown: Pacemaker exits" stop_pacemaker "$at"
ok "shutdown: it has stopped the guest" traced "$since" "$at ferry-vm stop stopped"
ok "shutdown: the guest boots on $to" wait_until "that" 120 witness_rebooted r0 "$nonce"
ok "shutdown: the supervisor exits" wait_until "that" 180 no on "$at" 'pgrep -f "[f]erry settle"'
ferry "$to" status
expect_result "shutdown: the reason outlasts it" 0 "from $at has failed: .*no memory was sent"
is "nobody has been fenced" "$(power_count 0 'asks: (reboot|off)')" 0
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
