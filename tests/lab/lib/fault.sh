# shellcheck shell=sh disable=SC2016,SC2034,SC2154,SC2317 # nodes expand; words of and for the caller
# SPDX-License-Identifier: GPL-2.0-or-later
# What can strike a move: a verb for each row of the fault matrix, and `mend`, which takes all of them back. They are called with
# $source (the source), $target (the target), $node, $program and $event (where a helper stands still, which, and at which step; "-": nowhere). One that
# fails has not struck. after_FAULT is what follows once the helper goes on, claim_FAULT what must be so before anything is mended.

# gone NODE: the power switch has proved it off since the fault struck
was_powered_off() { awk -v n="$1" -v since="$fault_time" '$2 == "off" && $3 == n && $1 * 1000 > since { seen = 1 } END { exit !seen }' "$FERRY_LAB_DIR/power.log"; }
wait_fenced() { wait_until "$1 to be fenced" 90 was_powered_off "$1"; }

# --- points that are not a helper's step, but are reached from one: reach_NAME before the fault, leave_NAME after it
# mute NODE PORTS: what it sends from these is lost; unmute NODE: no more
block_ports() { on "$1" "ip rule add priority 77 ipproto tcp sport $2 blackhole"; }
UNBLOCK_PORTS='while ip rule del priority 77 2>/dev/null; do :; done'
unblock_ports() { ! node_is_on "$1" || on -t 10 "$1" "$UNBLOCK_PORTS"; }
LIBVIRT_PORT=16509
# the switchover: the guest is paused on both nodes, the copy is complete, and the source waits for the reply that says so.
# The request for that reply must still arrive, so the target's libvirtd stands still until it has.
reach_switchover() {
	fault_target_libvirtd_hangs && cell_continue && on "$source" 'virsh -q migrate-setspeed vm1 1000'
	wait_event "$source" /run/libvirt/qemu/vm1.xml phase=.perform3_done 20 && block_ports "$target" $LIBVIRT_PORT && on "$target" 'pkill -CONT -x libvirtd' &&
		wait_event "$target" /run/libvirt/qemu/vm1.xml 'state=.paused. reason=.user' 20 && has_qemu "$source"
}
leave_switchover() { unblock_ports "$target"; }
# a move that has failed, and the cluster has done what it can
fail_migration() { "fault_$1" && { cell_continue; wait_dc_idle 120; } && [ -n "$(failures)" ]; }
reach_killed() { fail_migration killed; }
reach_refused() { fail_migration promotion_refused; }

# --- the faults
fault_none() { :; }
fault_killed() { on "$node" "pkill -KILL -x $program"; }
# the mover, a process of its own, is left: it takes the guest back before the switchover, and brings the move to its end after it
fault_agent_killed() { on "$node" "pkill -KILL -o -x $program"; }
check_agent_killed() { [ "$event$advance" != precopy-running ] || { traced "$since" "$source ferry-vm migrate-to rolled-back" && witness_ticks r0 5; }; } # the guest has stayed
# stands still past its action's time-out, and then goes on, if Pacemaker has not killed it, or its node
fault_hung() { wait_until "$program on $node to be given up" 60 action_timed_out "$node"; }

# killed, and started again once somebody has missed it, as systemd does
fault_source_libvirtd() { libvirtd_kill "$source"; }
fault_target_libvirtd() { libvirtd_kill "$target"; }
libvirtd_awaited() { traced "$fault_time" "$1 ferry-[a-z]* [a-z-]* libvirt-awaited" || dc_is_idle; }
after_source_libvirtd() { wait_until "libvirtd on $source to be missed" 10 libvirtd_awaited "$source"; libvirtd_start "$source"; }
after_target_libvirtd() { wait_until "libvirtd on $target to be missed" 10 libvirtd_awaited "$target"; libvirtd_start "$target"; }
# stands still until an action that needs it has been given up, or none does
fault_source_libvirtd_hangs() { on "$source" 'pkill -STOP -x libvirtd'; }
fault_target_libvirtd_hangs() { on "$target" 'pkill -STOP -x libvirtd'; }
action_timed_out() { pacemaker_log "$1" "$fault_time" | grep -q 'vm1.*Timed Out\|no answer within' || dc_is_idle; }
after_source_libvirtd_hangs() { wait_until "libvirtd on $source to be given up" 45 action_timed_out "$source"; on "$source" 'pkill -CONT -x libvirtd'; }
after_target_libvirtd_hangs() { wait_until "libvirtd on $target to be given up" 45 action_timed_out "$target"; on "$target" 'pkill -CONT -x libvirtd'; }
# its memory is nowhere: nobody has to come for it to be booted
check_source_qemu() { guest_recovers; } # the guest runs again, and nothing has to be cleaned up for that
check_target_dies() { [ "$event" != source-gone ] || guest_recovers; } # the guest runs again, and nothing has to be cleaned up for that
guest_recovers() { witness_ticks r0 5 120; }
fault_source_qemu() { on "$source" 'pkill -KILL -f "[g]uest=vm1,"'; }
fault_target_qemu() { on "$target" 'pkill -KILL -f "[g]uest=vm1,"'; }

# The libvirtds do not hear each other, nor do the QEMUs, until the source has given up. At the switchover that drops the migration's last reply: the source
# resumes the guest, and a complete copy stays on the target.
fault_migration_cut() {
	[ -n "$advance" ] || { block_ports "$target" $LIBVIRT_PORT && block_ports "$target" 49152-49215; } || return 1
	cell_continue
	wait_until "the source to give up" 90 migration_aborted && witness_ticks r0 3 && unblock_ports "$target"
}
migration_aborted() { traced "$fault_time" "$source ferry-vm migrate-to (rolled-back|end code 1)"; }
# The same, but the source dies when the guest has written again: that copy is all that is left, and must not run.
fault_stale_copy() { wait_until "the source to give up" 90 migration_aborted && witness_ticks r0 3 && has_qemu "$target" && lose_power "$source"; }
after_stale_copy() { guest_recovers; rejoin "$source"; }
check_stale_copy() { traced "$fault_time" "$target ferry-[a-z]* [a-z-]* (stale-discarded|checkpoint-refused)"; } # the old copy was refused

# The move fails so that Pacemaker stops the guest on both nodes, and there is no room for its memory where checkpoints go.
fault_store_full() { on "$target" "mkdir -p $STORE && mount -t tmpfs -o size=1m,mode=700 full $STORE" && fault_killed; }
check_store_full() { pacemaker_log "$target" "$fault_time" | grep -q 'goes to /run/ferry/checkpoint instead'; } # the memory went to the spare store

fault_source_dies() { kill_node "$source"; }
fault_target_dies() { kill_node "$target"; }
fault_source_freezes() { freeze_node "$source"; }
fault_target_freezes() { freeze_node "$target"; }
after_source_freezes() { wait_fenced "$source"; }
after_target_freezes() { wait_fenced "$target"; }

fault_replication_cut() { cut_link "$target" data; }
check_replication_cut() { [ "$event$advance" != precopy-running ] || traced "$since" " migrate-to precopy-cancel"; } # a pre-copy was cancelled
fault_source_corosync_cut() { cut_link "$source" cluster; }
fault_target_corosync_cut() { cut_link "$target" cluster; }
fault_source_isolated() { cut_link "$source" all; }
fault_target_isolated() { cut_link "$target" all; }
after_source_corosync_cut() { wait_fenced "$source"; }
after_target_corosync_cut() { wait_fenced "$target"; }
after_source_isolated() { wait_fenced "$source"; }
after_target_isolated() { wait_fenced "$target"; }

# Pacemaker's controller there dies; what its cluster makes of it is its own affair
fault_source_controller() { on "$source" 'pkill -KILL -f "[p]acemaker-controld"'; }
fault_target_controller() { on "$target" 'pkill -KILL -f "[p]acemaker-controld"'; }

# somebody has DRBD's device of the source open, so it cannot be demoted
fault_disk_busy() { on "$source" 'setsid sleep 100000 </dev/drbd0 >/dev/null 2>&1 &'; }
# who speaks to DRBD 8.4 on the target is answered by a program in front of it, as if the kernel refused
DRBDSETUP=/lib/drbd/drbdsetup-84
fault_promotion_refused() {
	on "$target" 'printf "%s\n" "#!/bin/sh" "[ \"\$1\" != primary ] || { echo refused by the test >&2; exit 11; }" \
		"exec '$DRBDSETUP'.real \"\$@\"" >/tmp/drbdsetup && mv '$DRBDSETUP' '$DRBDSETUP'.real && install -m 755 /tmp/drbdsetup '$DRBDSETUP
}
# the Secondary's disk is to be copied anew, all of it
fault_resync() { on "$target" 'drbdadm invalidate r0' || on "$source" 'drbdadm invalidate r0'; }

# --- the administrator, at the wrong moment
back_on_source() { is_on vm1 "$source" && healthy; }
check_reversed() { wait_until "the guest to be back" 60 back_on_source; } # the guest is back, and nothing has to be cleaned up
fault_reversed() { admin "crm_resource --clear -r vm1 -Q; crm_resource --ban -r vm1 -N $target -Q"; }
# as pcs does it: crm_resource refuses while it believes the guest to be there
fault_second_move() { admin "cibadmin -M -o constraints -X '<rsc_location id=\"cli-prefer-vm1\" node=\"$source\"/>'"; }
fault_clear() { admin 'crm_resource --clear -r vm1 -Q'; }
fault_cleanup() { admin 'crm_resource --cleanup'; }
fault_clear_cleanup() { fault_clear && wait_dc_idle 60 && admin 'crm_resource --cleanup -r vm1'; }
fault_refresh() { admin 'crm_resource --refresh'; }
fault_restart() { admin -t 20 'setsid crm_resource --restart -r vm1 --timeout=60s >/dev/null 2>&1 &'; }
fault_unmanage() { admin 'crm_resource --meta -r vm1 -p is-managed -v false'; }
fault_maintenance() { admin 'crm_attribute -n maintenance-mode -v true -q'; }
fault_standby_source() { admin "crm_standby -N $source -v on -q"; }
fault_standby_target() { admin "crm_standby -N $target -v on -q"; }
# anything that changes in the CIB makes Pacemaker plan anew
fault_attribute() { admin "crm_attribute -N $source -n colour -v $(now_ms) -q"; }

# mend: what struck is no more; nodes, links and daemons are there again, all that stood still goes on, and the move is cleared
clear_faults() {
	restore_nodes || return 1
	for node in $DATA_NODES; do
		on -t 60 "$node" 'rm -rf /run/ferry/test; pkill -CONT "^(ferry-|libvirtd$)"; pkill -f "^sleep 100000"
			'"$UNBLOCK_PORTS"'; [[ $(</proc/mounts) != *"full '"$STORE"'"* ]] || umount -l '"$STORE"'
			[ ! -e '$DRBDSETUP'.real ] || mv '$DRBDSETUP'.real '$DRBDSETUP'
			pgrep -x libvirtd >/dev/null' || libvirtd_start "$node" || return 1
	done
	admin 'there=$(cibadmin -Q -o configuration)
		case $there in *\"maintenance-mode\"*) crm_attribute -n maintenance-mode -D -q ;; esac
		case $there in *\"is-managed\"*) crm_resource --meta -r vm1 -d is-managed ;; esac
		for n in node1 node2; do case $there in *\"standby\"*) crm_standby -D -N $n -q ;; esac; done
		crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	wait_dc_idle 90
}
