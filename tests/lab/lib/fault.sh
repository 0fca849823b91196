# shellcheck shell=sh disable=SC2016,SC2034,SC2154,SC2317 # variables are shared with the caller
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The faults of the matrix. For each row, cell.sh calls:
#   fault_NAME   injects the fault while the helper is stopped; fails if it cannot
#   after_NAME   optional; runs once the helper has continued
#   check_NAME   optional; must succeed before the fault is cleared
# They can use $source and $target; $node, $program and $event (where which helper is stopped, "-"
# if none is); $advance (see ../matrix); $since (start of the migration) and $fault_time, in ms.

# was_powered_off NODE: true if the power switch has confirmed that since the fault
was_powered_off() {
	[ -e "$FERRY_LAB_DIR/power.log" ] || return 125
	awk -v n="$1" -v since="$fault_time" '
	$2 == "off" && $3 == n && $1 * 1000 > since { seen = 1 }
	END { exit !seen }' "$FERRY_LAB_DIR/power.log"
}
wait_fenced() { wait_until "$1 to be fenced" 90 was_powered_off "$1"; }

# block_ports NODE PORTS: drop what it sends from these TCP ports, until unblock_ports NODE
block_ports() { on "$1" "ip rule add priority 77 ipproto tcp sport $2 blackhole"; }
UNBLOCK_PORTS='while ip rule del priority 77 2>/dev/null; do :; done'
unblock_ports() { ! node_is_on "$1" || on -t 10 "$1" "$UNBLOCK_PORTS"; }
LIBVIRT_PORT=16509

# --- Points without a trace event: reach_NAME runs before the fault, leave_NAME after it

# At the switchover the domain is paused on both nodes, the copy is complete, and the source awaits
# the final reply. The request must still get through, so stop the target's libvirtd until it has.
reach_switchover() {
	fault_target_libvirtd_hangs && cell_continue &&
		on "$source" 'virsh -q migrate-setspeed vm1 1000'
	wait_event "$source" /run/libvirt/qemu/vm1.xml phase=.perform3_done 20 &&
		block_ports "$target" $LIBVIRT_PORT &&
		on "$target" 'pkill -CONT -x libvirtd' &&
		wait_event "$target" /run/libvirt/qemu/vm1.xml 'state=.paused. reason=.user' 20 &&
		has_qemu "$source"
}
leave_switchover() { unblock_ports "$target"; }

# libvirt has finished the migration before the worker has released the disk.
reach_finished() { wait_until "the source's QEMU to exit" 60 no has_qemu "$source"; }

# The takeover has resumed the guest, and Pacemaker waits for an unrelated action (busy.sh).
reach_unconfirmed() {
	fault_attribute && cell_continue &&
		wait_until "the takeover" 60 traced "$since" " $target ferry-vm takeover resumed" &&
		no traced "$since" " $target ferry-vm (migrate-from|start) begin" "$target"
}
leave_unconfirmed() { busy_end; }

# fail_migration FAULT: make the migration fail, and wait for the cluster's reaction
fail_migration() {
	"fault_$1" && { cell_continue; wait_dc_idle 120; } || return 1
	# The supervisor may have cleaned up already.
	[ -n "$(failures)" ] ||
		wait_until "the supervisor" 120 traced "$since" "$source ferry settle settled"
}
# On the target the takeover is stopped, and migrate_from can be killed only once it has begun.
await_migrate_from() { wait_until "migrate_from" 60 traced "$since" " migrate-from begin"; }
reach_killed() {
	[ "$node" != "$target" ] || await_migrate_from || return 1
	fail_migration killed
}
reach_refused() { fail_migration promotion_refused; }

# --- Helpers

fault_none() { :; }
fault_killed() { on "$node" "pkill -KILL -x $program"; }

# The guest must not stay blocked. libvirt's job outlives a worker that is killed in the pre-copy,
# and the supervisor must end it before the cleanup.
check_killed() {
	[ "$event$advance" != precopy-running ] ||
		traced "$since" "$source ferry-vm migrate-recover migration-phase" || return 1
	guest_recovers
}

# The supervisor dies too, and the administrator cleans up while libvirt's job is stalled. The probe
# must cancel that job.
fault_all_killed() {
	block_ports "$target" 49152-49215 &&
		on "$source" 'pkill -KILL -f "[f]erry settle"' && fault_killed &&
		wait_dc_idle 60 && fault_clear && admin 'crm_resource --refresh -r vm1'
}
check_all_killed() {
	traced "$since" "$source ferry-vm monitor recovery-cancel" && guest_recovers &&
		wait_until "the guest to stay" 60 back_on_source
}

# migrate_to fails after it has reported its success to the supervisor, which must still clean up.
# Unlike in the other rows, the target can answer it by ssh.
fault_killed_late() { (ssh_up) && fault_killed; }
check_killed_late() {
	wait_until "the supervisor" 60 traced "$since" "$source ferry settle settled" &&
		migrated_cleanly
}

# The migration worker survives its agent. Before the switchover it must roll back; afterwards it
# completes the migration.
fault_agent_killed() { on "$node" "pkill -KILL -o -x $program"; }
check_agent_killed() {
	[ "$event$advance" != precopy-running ] ||
		traced "$since" "$source ferry-vm migrate-to rolled-back" || return 1
	guest_recovers
}

# Only the takeover, not a migrate_from that is waiting for it. A stopped one is not continued.
TAKEOVER='"[f]erry-vm takeover"'
takeover_waits() { traced "$since" " $target ferry-vm takeover takeover-waiting"; }
signal_takeover() {
	wait_until "the takeover" 30 takeover_waits && on "$target" "pkill -$1 -f $TAKEOVER"
}
fault_takeover_killed() { signal_takeover KILL; }
fault_takeover_hangs() { signal_takeover STOP && { [ "$node" != "$target" ] || program=-; }; }

# Pacemaker's actions must complete the migration, and none may fail.
migrated_cleanly() { is_on vm1 "$target" && healthy && witness_ticks r0 3; }
check_takeover_killed() { migrated_cleanly; }
check_takeover_hangs() { migrated_cleanly; }

# The helper continues only after the action's timeout, unless it was killed or its node fenced.
fault_hung() { wait_until "$program on $node to time out" 60 action_timed_out "$node"; }
action_timed_out() {
	pacemaker_log "$1" "$fault_time" | grep -q 'vm1.*Timed Out\|no answer within' || dc_is_idle
}

# --- libvirt and QEMU

# Kill libvirtd. Once a helper waits for it, restart it as systemd would.
fault_source_libvirtd() { libvirtd_kill "$source"; }
fault_target_libvirtd() { libvirtd_kill "$target"; }
libvirtd_awaited() {
	traced "$fault_time" "$1 ferry-[a-z]* [a-z-]* libvirt-awaited" || dc_is_idle
}
after_source_libvirtd() {
	wait_until "libvirtd on $source to be needed" 10 libvirtd_awaited "$source"
	libvirtd_start "$source"
}
after_target_libvirtd() {
	wait_until "libvirtd on $target to be needed" 10 libvirtd_awaited "$target"
	libvirtd_start "$target"
}

# Stop libvirtd until an action has timed out or the cluster is idle.
fault_source_libvirtd_hangs() { on "$source" 'pkill -STOP -x libvirtd'; }
fault_target_libvirtd_hangs() { on "$target" 'pkill -STOP -x libvirtd'; }
after_source_libvirtd_hangs() {
	wait_until "libvirtd on $source to time out" 45 action_timed_out "$source"
	on "$source" 'pkill -CONT -x libvirtd'
}
after_target_libvirtd_hangs() {
	wait_until "libvirtd on $target to time out" 45 action_timed_out "$target"
	on "$target" 'pkill -CONT -x libvirtd'
}

# If the memory is lost, the guest must boot without an administrator's help.
check_source_qemu() { guest_recovers; }
check_target_dies() {
	case $event in
	source-gone | handoff-begin | demoted | takeover-begin) guest_recovers ;;
	esac
}
guest_recovers() { witness_ticks r0 5 120; }

# The migration is cancelled, and the source's QEMU crashes while the worker rolls it back.
fault_rollback_crash() {
	inject "$source" ferry-vm claim-recorded stop && fault_agent_killed && cell_continue &&
		wait_until "the rollback" 60 injected "$source" ferry-vm claim-recorded &&
		wait_until "the worker to stop" 20 on "$source" 'pgrep -r T -x ferry-vm' &&
		fault_source_qemu
}
check_rollback_crash() { guest_recovers; }

fault_source_qemu() { on "$source" 'pkill -KILL -f "[g]uest=vm1,"'; }
fault_target_qemu() { on "$target" 'pkill -KILL -f "[g]uest=vm1,"'; }

# Cut libvirt's and QEMU's connections until the source aborts. At the switchover this drops the
# final reply: the source resumes the guest, and a complete copy remains on the target.
fault_migration_cut() {
	[ -n "$advance" ] ||
		{ block_ports "$target" $LIBVIRT_PORT && block_ports "$target" 49152-49215; } ||
		return 1
	cell_continue
	wait_until "the source to abort" 90 migration_aborted && witness_ticks r0 3 &&
		unblock_ports "$target"
}
migration_aborted() {
	traced "$fault_time" "$source ferry-vm migrate-to (rolled-back|end code 1)"
}

# Cut libvirt's connections once its migration has succeeded, so that the confirmation is lost. The
# source must take the disk back, and write the final token.
fault_libvirt_cut() {
	reach_finished &&
		on "$source" "ip rule add priority 77 ipproto tcp dport $LIBVIRT_PORT blackhole"
}
check_libvirt_cut() {
	traced "$since" "$source ferry-vm migrate-to handoff-reversed" && migrated_cleanly
}

# Replication fails too, after the confirmation was sent. The source can then reach only the CIB.
fault_both_cut() {
	fault_libvirt_cut && inject "$source" ferry-vm confirmation-sent stop && cell_continue &&
		wait_until "the confirmation" 30 injected "$source" ferry-vm confirmation-sent &&
		fault_replication_cut
}
check_both_cut() {
	no traced "$since" "$source ferry-vm migrate-to promoted" &&
		traced "$since" "$source ferry-vm migrate-to confirmation-stored" &&
		admin 'cibadmin -Q -o nodes >/tmp/nodes && ! grep -q ferry-migrated- /tmp/nodes'
}

# Pacemaker also forgets the migration, or its worker dies.
fault_both_cut_killed() { fault_both_cut && fault_killed; }
fault_both_cut_refresh() { fault_both_cut && fault_refresh; }

# migrate_from fails too, so the confirmation must be found for a checkpoint of the held guest.
fault_both_cut_saved() { inject "$target" ferry-vm arrived kill && fault_both_cut; }
check_both_cut_saved() {
	traced "$since" "$source ferry-vm migrate-to confirmation-stored" &&
		traced "$since" " ferry-vm start restored vm1"
}

# As migration_cut, but the source dies after the guest has written again. The only remaining copy
# is stale, and must be refused.
fault_stale_copy() {
	wait_until "the source to abort" 90 migration_aborted && witness_ticks r0 3 &&
		has_qemu "$target" && lose_power "$source"
}
after_stale_copy() { guest_recovers; rejoin "$source"; }
check_stale_copy() {
	traced "$fault_time" "$target ferry-[a-z]* [a-z-]* (stale-discarded|checkpoint-refused)"
}

# The migration fails so that Pacemaker stops the guest on both nodes, and the checkpoint store is
# full. The checkpoint must go to the fallback store.
fault_store_full() {
	on "$target" "mkdir -p $STORE && mount -t tmpfs -o size=1m,mode=700 full $STORE" &&
		await_migrate_from && fault_killed
}
check_store_full() {
	pacemaker_log "$target" "$fault_time" | grep -q 'saving to /run/ferry/checkpoint instead'
}

# --- Nodes and networks

fault_source_dies() { kill_node "$source"; }
fault_target_dies() { kill_node "$target"; }
fault_source_freezes() { freeze_node "$source"; }
fault_target_freezes() { freeze_node "$target"; }
after_source_freezes() { wait_fenced "$source"; }
after_target_freezes() { wait_fenced "$target"; }

# Loss of replication must cancel a running pre-copy.
fault_replication_cut() { cut_link "$target" data; }
check_replication_cut() {
	[ "$event$advance" != precopy-running ] || traced "$since" " migrate-to precopy-cancel"
}

fault_source_corosync_cut() { cut_link "$source" cluster; }
fault_target_corosync_cut() { cut_link "$target" cluster; }
fault_source_isolated() { cut_link "$source" all; }
fault_target_isolated() { cut_link "$target" all; }
after_source_corosync_cut() { wait_fenced "$source"; }
after_target_corosync_cut() { wait_fenced "$target"; }
after_source_isolated() { wait_fenced "$source"; }
after_target_isolated() { wait_fenced "$target"; }

# How Pacemaker recovers its controller is not checked. If it sends migrate_to again, to the dead
# one, the guest is blocked without an exit reason, until the supervisor has cleaned up.
kill_controller() { on "$1" 'pkill -KILL -f "[p]acemaker-controld"'; }
fault_source_controller() { kill_controller "$source"; }
fault_target_controller() { kill_controller "$target"; }

# The new controller reports the result of migrate_to, and then that of its probe. Pacemaker
# restarts the guest in every transition after that, so cause one before a monitor can prune.
# The scheduler is held meanwhile: if it is quick, migrate_to is sent again to the dead controller,
# which is the other outcome of source_controller.
fault_source_reprobed() {
	signal_schedulers STOP && kill_controller "$source" &&
		wait_until "the controller" 30 source_history "[not(.//*[@id='vm1_migrate_to_0'])]"
	signal_schedulers CONT &&
		wait_until "a pending probe" 60 source_history "//*[@id='vm1_last_0'][@call-id=-1]"
}
signal_schedulers() {
	for member in $NODES; do
		on "$member" "pkill -$1 -f '[p]acemaker-schedulerd'" || return 1
	done
}
source_history() { admin "cibadmin -Q --xpath \"//node_state[@uname='$source']$1\""; }
after_source_reprobed() {
	wait_until "the gate" 120 traced "$fault_time" " ferry-gate open end" &&
		fault_attribute
}
check_source_reprobed() { traced "$fault_time" "$target ferry-vm stop migration-unfinished"; }

# --- DRBD

# An open device cannot be demoted.
fault_disk_busy() { on "$source" 'setsid sleep 100000 </dev/drbd0 >/dev/null 2>&1 &'; }

# Wrap drbdsetup on the target so that "primary" fails as if the kernel had refused.
DRBDSETUP=/lib/drbd/drbdsetup-84
[ "${FERRY_LAB_DRBD:-}" = 8 ] || ! lab_has_drbd9 || DRBDSETUP=/usr/sbin/drbdsetup
fault_promotion_refused() {
	on "$target" 'printf "%s\n" "#!/bin/sh" \
		"[ \"\$1\" != primary ] || { echo refused by the test >&2; exit 11; }" \
		"exec '$DRBDSETUP'.real \"\$@\"" >/tmp/drbdsetup &&
		mv '$DRBDSETUP' '$DRBDSETUP'.real && install -m 755 /tmp/drbdsetup '$DRBDSETUP
}

# Start a full resync of the Secondary.
fault_resync() { on "$target" 'drbdadm invalidate r0' || on "$source" 'drbdadm invalidate r0'; }

# --- Administrative commands at the wrong moment

# After a reversed migration the guest must be back on the source, with nothing to clean up.
back_on_source() { is_on vm1 "$source" && healthy; }
check_reversed() { wait_until "the guest to be back" 60 back_on_source; }
fault_reversed() {
	admin "crm_resource --clear -r vm1 -Q; crm_resource --ban -r vm1 -N $target -Q"
}

# The guest returns to its open gate, and is sent away again before that migration has ended with a
# stop. Pacemaker then restarts it. A short resync does the same, with its ban.
fault_reversed_twice() {
	inject "$source" ferry-vm resumed stop && fault_reversed &&
		cell_continue &&
		wait_until "the return" 30 injected "$source" ferry-vm resumed &&
		admin "crm_resource --clear -r vm1 -Q; crm_resource --ban -r vm1 -N $source -Q" &&
		continue_helper "$source" ferry-vm
}
check_reversed_twice() { traced "$since" "$source ferry-vm stop checkpoint-stored"; }

# Edit the constraint as pcs does: crm_resource refuses while it considers the guest on the source.
# After a failed migration, ferry settle may have deleted it already.
fault_second_move() {
	admin "cibadmin -M --allow-create -o constraints -X '<rsc_location id=\"cli-prefer-vm1\"
		rsc=\"vm1\" role=\"Started\" node=\"$source\" score=\"INFINITY\"/>'"
}

fault_clear() { admin 'crm_resource --clear -r vm1 -Q'; }
fault_cleanup() { admin 'crm_resource --cleanup'; }
fault_clear_cleanup() { fault_clear && wait_dc_idle 60 && admin 'crm_resource --cleanup -r vm1'; }
fault_refresh() { admin 'crm_resource --refresh'; }
fault_restart() {
	admin -t 20 'setsid crm_resource --restart -r vm1 --timeout=60s >/dev/null 2>&1 &'
}
fault_unmanage() { admin 'crm_resource --meta -r vm1 -p is-managed -v false'; }
# Pacemaker stops the target's disk, but not the guest. That must not cost the node.
fault_unmanage_standby() { fault_unmanage && fault_standby_target; }
check_unmanage_standby() { no was_powered_off "$target" && prints_nothing failures; }
fault_maintenance() { admin 'crm_attribute -n maintenance-mode -v true -q'; }
fault_standby_source() { admin "crm_standby -N $source -v on -q"; }
fault_standby_target() { admin "crm_standby -N $target -v on -q"; }

# Any change of the CIB aborts the transition.
fault_attribute() { admin "crm_attribute -N $source -n colour -v $(now_ms) -q"; }

# clear_faults: undo all of the above, and remove the migration's location constraint
clear_faults() {
	restore_nodes || return 1
	for node in $DATA_NODES; do
		on -t 60 "$node" 'rm -rf /run/ferry/test
			pkill -CONT "^(ferry-|libvirtd$)"
			pkill -f "^sleep 100000"
			pkill -x sshd
			'"$UNBLOCK_PORTS"'
			[[ $(</proc/mounts) != *"full '"$STORE"'"* ]] || umount -l '"$STORE"'
			[ ! -e '$DRBDSETUP'.real ] || mv '$DRBDSETUP'.real '$DRBDSETUP'
			pgrep -x libvirtd >/dev/null' || libvirtd_start "$node" || return 1
	done
	admin 'cib=$(cibadmin -Q -o configuration)
		case $cib in *\"maintenance-mode\"*) crm_attribute -n maintenance-mode -D -q ;; esac
		case $cib in *\"is-managed\"*) crm_resource --meta -r vm1 -d is-managed ;; esac
		for n in node1 node2; do
			case $cib in *\"standby\"*) crm_standby -D -N $n -q ;; esac
		done
		crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	wait_dc_idle 90
}
