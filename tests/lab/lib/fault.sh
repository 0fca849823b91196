# shellcheck shell=sh disable=SC2016,SC2034,SC2154,SC2317 # nodes expand; words of and for the caller
# SPDX-License-Identifier: GPL-2.0-or-later
# What can strike a move: a verb for each row of the fault matrix, and `mend`, which takes all of them back. They are called with
# $at (the source), $to (the target), $node, $program and $point (where a helper stands still, which, and at which step; "-": nowhere). One that
# fails has not struck. after_FAULT is what follows once the helper goes on, claim_FAULT what must be so before anything is mended.

# gone NODE: the power switch has proved it off since the fault struck
gone() { awk -v n="$1" -v since="$struck" '$2 == "off" && $3 == n && $1 * 1000 > since { seen = 1 } END { exit !seen }' "$FERRY_LAB_DIR/power.log"; }
fenced() { wait_until "$1 to be fenced" 90 gone "$1"; }

# --- points that are not a helper's step, but are reached from one: reach_NAME before the fault, leave_NAME after it
# mute NODE PORTS: what it sends from these is lost; unmute NODE: no more
mute() { on "$1" "ip rule add priority 77 ipproto tcp sport $2 blackhole"; }
UNMUTE='while ip rule del priority 77 2>/dev/null; do :; done'
unmute() { ! node_is_on "$1" || on -t 10 "$1" "$UNMUTE"; }
LIBVIRT_PORT=16509
# the switchover: the guest is paused on both nodes, the copy is complete, and the source waits for the reply that says so.
# The request for that reply must still arrive, so the target's libvirtd stands still until it has.
reach_switchover() {
	strike_target_libvirtd_hangs && goes_on && on "$at" 'virsh -q migrate-setspeed vm1 1000'
	wait_event "$at" /run/libvirt/qemu/vm1.xml phase=.perform3_done 20 && mute "$to" $LIBVIRT_PORT && on "$to" 'pkill -CONT -x libvirtd' &&
		wait_event "$to" /run/libvirt/qemu/vm1.xml 'state=.paused. reason=.user' 20 && has_qemu "$at"
}
leave_switchover() { unmute "$to"; }
# a move that has failed, and the cluster has done what it can
failed_by() { "strike_$1" && { goes_on; rest 120; } && [ -n "$(failures)" ]; }
reach_killed() { failed_by killed; }
reach_refused() { failed_by promotion_refused; }

# --- the faults
strike_nothing() { :; }
strike_killed() { on "$node" "pkill -KILL -x $program"; }
# the mover, a process of its own, is left: it takes the guest back before the switchover, and brings the move to its end after it
strike_agent_killed() { on "$node" "pkill -KILL -o -x $program"; }
claim_agent_killed() { [ "$point$further" != precopy-running ] || { stepped "$since" "$at ferry-vm migrate-to rolled-back" && witness_ticks r0 5; }; } # the guest has stayed
# stands still past its action's time-out, and then goes on, if Pacemaker has not killed it, or its node
strike_hung() { wait_until "$program on $node to be given up" 60 given_up "$node"; }

# killed, and started again once somebody has missed it, as systemd does
strike_source_libvirtd() { libvirtd_kill "$at"; }
strike_target_libvirtd() { libvirtd_kill "$to"; }
missed() { stepped "$struck" "$1 ferry-[a-z]* [a-z-]* libvirt-awaited" || at_rest; }
after_source_libvirtd() { wait_until "libvirtd on $at to be missed" 10 missed "$at"; libvirtd_start "$at"; }
after_target_libvirtd() { wait_until "libvirtd on $to to be missed" 10 missed "$to"; libvirtd_start "$to"; }
# stands still until an action that needs it has been given up, or none does
strike_source_libvirtd_hangs() { on "$at" 'pkill -STOP -x libvirtd'; }
strike_target_libvirtd_hangs() { on "$to" 'pkill -STOP -x libvirtd'; }
given_up() { logged "$1" "$struck" | grep -q 'vm1.*Timed Out\|no answer within' || at_rest; }
after_source_libvirtd_hangs() { wait_until "libvirtd on $at to be given up" 45 given_up "$at"; on "$at" 'pkill -CONT -x libvirtd'; }
after_target_libvirtd_hangs() { wait_until "libvirtd on $to to be given up" 45 given_up "$to"; on "$to" 'pkill -CONT -x libvirtd'; }
# its memory is nowhere: nobody has to come for it to be booted
claim_source_qemu() { boots_by_itself; } # the guest runs again, and nothing has to be cleaned up for that
claim_target_dies() { [ "$point" != source-gone ] || boots_by_itself; } # the guest runs again, and nothing has to be cleaned up for that
boots_by_itself() { witness_ticks r0 5 120; }
strike_source_qemu() { on "$at" 'pkill -KILL -f "[g]uest=vm1,"'; }
strike_target_qemu() { on "$to" 'pkill -KILL -f "[g]uest=vm1,"'; }

# The libvirtds do not hear each other, nor do the QEMUs, until the source has given up. At the switchover that drops the migration's last reply: the source
# resumes the guest, and a complete copy stays on the target.
strike_libvirts_cut() {
	[ -n "$further" ] || { mute "$to" $LIBVIRT_PORT && mute "$to" 49152-49215; } || return 1
	goes_on
	wait_until "the source to give up" 90 gave_up && witness_ticks r0 3 && unmute "$to"
}
gave_up() { stepped "$struck" "$at ferry-vm migrate-to (rolled-back|end code 1)"; }
# The same, but the source dies when the guest has written again: that copy is all that is left, and must not run.
strike_old_copy_left() { wait_until "the source to give up" 90 gave_up && witness_ticks r0 3 && has_qemu "$to" && lose_power "$at"; }
after_old_copy_left() { boots_by_itself; rejoin "$at"; }
claim_old_copy_left() { stepped "$struck" "$to ferry-[a-z]* [a-z-]* (stale-discarded|checkpoint-refused)"; } # the old copy was refused

# The move fails so that Pacemaker stops the guest on both nodes, and there is no room for its memory where checkpoints go.
strike_store_full() { on "$to" "mkdir -p $STORE && mount -t tmpfs -o size=1m,mode=700 full $STORE" && strike_killed; }
claim_store_full() { logged "$to" "$struck" | grep -q 'goes to /run/ferry/checkpoint instead'; } # the memory went to the spare store

strike_source_dies() { kill_node "$at"; }
strike_target_dies() { kill_node "$to"; }
strike_source_freezes() { freeze_node "$at"; }
strike_target_freezes() { freeze_node "$to"; }
after_source_freezes() { fenced "$at"; }
after_target_freezes() { fenced "$to"; }

strike_replication_cut() { cut_link "$to" data; }
claim_replication_cut() { [ "$point$further" != precopy-running ] || stepped "$since" " migrate-to precopy-cancel"; } # a pre-copy was cancelled
strike_source_cut_off() { cut_link "$at" cluster; }
strike_target_cut_off() { cut_link "$to" cluster; }
strike_source_alone() { cut_link "$at" all; }
strike_target_alone() { cut_link "$to" all; }
after_source_cut_off() { fenced "$at"; }
after_target_cut_off() { fenced "$to"; }
after_source_alone() { fenced "$at"; }
after_target_alone() { fenced "$to"; }

# Pacemaker's controller there dies; what its cluster makes of it is its own affair
strike_source_controller() { on "$at" 'pkill -KILL -f "[p]acemaker-controld"'; }
strike_target_controller() { on "$to" 'pkill -KILL -f "[p]acemaker-controld"'; }

# somebody has DRBD's device of the source open, so it cannot be demoted
strike_disk_held() { on "$at" 'setsid sleep 100000 </dev/drbd0 >/dev/null 2>&1 &'; }
# who speaks to DRBD 8.4 on the target is answered by a program in front of it, as if the kernel refused
SPEAKS=/lib/drbd/drbdsetup-84
strike_promotion_refused() {
	on "$to" 'printf "%s\n" "#!/bin/sh" "[ \"\$1\" != primary ] || { echo refused by the test >&2; exit 11; }" \
		"exec '$SPEAKS'.real \"\$@\"" >/tmp/drbdsetup && mv '$SPEAKS' '$SPEAKS'.real && install -m 755 /tmp/drbdsetup '$SPEAKS
}
# the Secondary's disk is to be copied anew, all of it
strike_resync() { on "$to" 'drbdadm invalidate r0' || on "$at" 'drbdadm invalidate r0'; }

# --- the administrator, at the wrong moment
turned_back() { is_on vm1 "$at" && healthy; }
claim_turned_back() { wait_until "the guest to be back" 60 turned_back; } # the guest is back, and nothing has to be cleaned up
strike_turned_back() { admin "crm_resource --clear -r vm1 -Q; crm_resource --ban -r vm1 -N $to -Q"; }
# as pcs does it: crm_resource refuses while it believes the guest to be there
strike_second_move() { admin "cibadmin -M -o constraints -X '<rsc_location id=\"cli-prefer-vm1\" node=\"$at\"/>'"; }
strike_clear() { admin 'crm_resource --clear -r vm1 -Q'; }
strike_cleanup() { admin 'crm_resource --cleanup'; }
strike_clear_cleanup() { strike_clear && rest 60 && admin 'crm_resource --cleanup -r vm1'; }
strike_refresh() { admin 'crm_resource --refresh'; }
strike_restart() { admin -t 20 'setsid crm_resource --restart -r vm1 --timeout=60s >/dev/null 2>&1 &'; }
strike_unmanage() { admin 'crm_resource --meta -r vm1 -p is-managed -v false'; }
strike_maintenance() { admin 'crm_attribute -n maintenance-mode -v true -q'; }
strike_standby_source() { admin "crm_standby -N $at -v on -q"; }
strike_standby_target() { admin "crm_standby -N $to -v on -q"; }
# anything that changes in the CIB makes Pacemaker plan anew
strike_attribute() { admin "crm_attribute -N $at -n colour -v $(now_ms) -q"; }

# mend: what struck is no more; nodes, links and daemons are there again, all that stood still goes on, and the move is cleared
mend() {
	whole || return 1
	for node in $DATA_NODES; do
		on -t 60 "$node" 'rm -rf /run/ferry/test; pkill -CONT "^(ferry-|libvirtd$)"; pkill -f "^sleep 100000"
			'"$UNMUTE"'; [[ $(</proc/mounts) != *"full '"$STORE"'"* ]] || umount -l '"$STORE"'
			[ ! -e '$SPEAKS'.real ] || mv '$SPEAKS'.real '$SPEAKS'
			pgrep -x libvirtd >/dev/null' || libvirtd_start "$node" || return 1
	done
	admin 'there=$(cibadmin -Q -o configuration)
		case $there in *\"maintenance-mode\"*) crm_attribute -n maintenance-mode -D -q ;; esac
		case $there in *\"is-managed\"*) crm_resource --meta -r vm1 -d is-managed ;; esac
		for n in node1 node2; do case $there in *\"standby\"*) crm_standby -D -N $n -q ;; esac; done
		crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	rest 90
}
