# shellcheck shell=sh disable=SC2034,SC2154 # variables are shared with the caller
# SPDX-License-Identifier: GPL-2.0-or-later
#
# One cell of the fault matrix (../matrix): run a migration up to a point, inject a fault
# (fault.sh), clear it, and verify the result (verify.sh).

# cell_configure HANDOFF FAULT: load the configuration with its long timeouts shortened, and more so
# if the fault lasts until they expire. No timeout is longer than the shipped one.
cell_configure() {
	case $2 in
	hung | *-hangs | source-controller) op_timeout=60 ;;
	*) op_timeout=150 ;;
	esac
	case $(cat "$FERRY_LAB_DIR/faults" 2>/dev/null) in
	"$1 $op_timeout") return 0 ;;
	*" $op_timeout") admin "crm_resource -r vm1 -p handoff -v $1" ;;
	*)
		(FERRY_HANDOFF=$1 && ferry_config vm1 r0) |
			gawk -v most="$op_timeout" '
			match($0, /timeout=([0-9]+)s/, found) && found[1] > most {
				sub(/timeout=[0-9]+s/, "timeout=" most "s")
			}
			{ print }' >"$FERRY_LAB_DIR/faults.crm"
		crm_load "$FERRY_LAB_DIR/faults.crm"
		;;
	esac >/dev/null 2>&1 && wait_dc_idle 120 && admin_recover && witness_ticks r0 2 &&
		echo "$1 $op_timeout" >"$FERRY_LAB_DIR/faults"
}

# cell_start_migration source|target: migrate until $program on that node is stopped at $event, or
# to the end if $program is "-". Fails if the event does not occur: a pre-copy can finish before
# the migration worker first polls it.
cell_start_migration() {
	source=$(locate_resource vm1)
	target=$(peer_of "$source") node=$source
	[ "$1" = source ] || node=$target
	since=$(now_ms)
	# At 2 MiB/s the pre-copy takes several seconds.
	[ "$event" != precopy-running ] || on "$source" 'virsh -q migrate-setspeed vm1 2'
	[ "$program" = - ] || inject "$node" "$program" "$event" stop
	if [ "${advance:-}" = unconfirmed ]; then
		busy_up && busy_move "$target"
	else
		admin "crm_resource --move -r vm1 -N $target -Q"
	fi >/dev/null 2>&1
	wait_until "$program at $event" 90 cell_point_reached || return 1
	[ "$program" != - ] || return 0
	injected "$node" "$program" "$event" || { on "$node" 'rm -rf /run/ferry/test'; return 1; }
	wait_until "$program to stop" 20 on "$node" "pgrep -r T -x $program"
}

cell_point_reached() {
	[ "$program" = - ] || ! on "$node" "for i in 1 2 3 4 5 6 7 8; do
			[ -e /run/ferry/test/$program.$event ] || exit 0
			sleep 0.5
		done
		exit 1" || return 0
	dc_is_idle && is_on vm1 "$target" && dc_is_idle
}

cell_continue() {
	[ "$program" = - ] || ! node_is_on "$node" || on -t 10 "$node" "pkill -CONT -x $program"
}

# cell_reset: clean up after a migration that missed the point or failed before it
cell_reset() {
	[ "$advance" != unconfirmed ] || busy_end >/dev/null 2>&1
	admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	wait_dc_idle 60
	admin_recover
}

# run_hook FUNCTION: call it if it is defined
run_hook() { ! command -v "$1" >/dev/null || "$1" >/dev/null 2>&1; }

# cell_inject POINT FAULT: inject the fault into a new migration and run its hooks
cell_inject() {
	fault_name=$(echo "$2" | tr - _)
	# shellcheck disable=SC2046 # word splitting intended
	set -- "$2" $(awk -v p="$1" '$1 == "point" && $2 == p { print $3, $4, $5, $6, $7 }' \
		"$FERRY_LAB/matrix")
	cell_configure "$2" "$1" || { reason="cannot configure the cluster"; return 1; }
	program=$4 event=$5 advance=${6:-}
	cell_start_migration "$3" ||
		{ cell_reset; cell_start_migration "$3"; } ||
		{ cell_reset; cell_start_migration "$3"; } ||
		{ reason="the migration did not reach the point"; return 1; }
	fault_time=$(now_ms)
	run_hook "reach_$advance" || { reason="the migration did not reach '$advance'"; return 1; }
	"fault_$fault_name" >/dev/null 2>&1 || { reason="cannot inject the fault"; return 1; }
	cell_continue 2>/dev/null
	run_hook "leave_$advance"
	run_hook "after_$fault_name"
	# Let the cluster recover unaided first, for longer than an action can take.
	wait_dc_idle 120
	! node_is_on "$source" || wait_until "the supervisor" 120 supervisor_rests "$source"
	run_hook "check_$fault_name" ||
		{ reason="check_$fault_name failed; see lib/fault.sh"; return 1; }
}

supervisor_rests() {
	on -t 10 "$1" '[ ! -e /run/ferry/lock/vm1.settle ] ||
		flock -sn /run/ferry/lock/vm1.settle true'
}

# admin_recover: the documented manual recovery after `crm resource clear`, as far as it is needed
admin_recover() {
	! healthy || return 0
	case $(failures) in
	*'"vm1_'*) admin 'crm_resource --refresh -r vm1' >/dev/null 2>&1 && wait_dc_idle 60 ;;
	esac
	[ -z "$(failures)" ] || {
		admin 'crm_resource --cleanup -r c-disk-vm1; crm_resource --cleanup -r gate-vm1' \
			>/dev/null 2>&1 && wait_dc_idle 60
	}
	! wait_until "a healthy cluster" 10 healthy || return 0
	# A cleanup during a migration can remove the failed action but leave its fail count.
	admin 'crm_resource --refresh -r c-disk-vm1' >/dev/null 2>&1 && wait_dc_idle 60
	wait_until "a healthy cluster" 60 healthy
}

cell_init() { outcome=- memory=- downtime=0 recovery=0 reason="" fault_time=0; }

# cell_run_plain: one migration without a fault, in the previous cell's configuration. Few checks
# are needed, since the next full cell runs into whatever this one leaves behind.
cell_run_plain() {
	cell_init
	program=- event=- advance=
	cell_start_migration target || { reason="the migration did not complete"; return 1; }
	admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	witness_ticks r0 2 || { reason="the guest is not running"; return 1; }
	# shellcheck disable=SC2046 # word splitting intended
	set -- $(witness_summary "$since" "$since")
	outcome=target memory=$1 downtime=$2
	[ "$memory" = kept ] || { reason="the memory was not kept"; return 1; }
	prints_nothing failures >/dev/null || { reason="an action failed"; return 1; }
}

# cell_run FAULT@POINT EXPECTED: set $outcome, $memory, $downtime, $recovery; on failure $reason
cell_run() {
	cell_init
	cell_inject "${1#*@}" "${1%@*}" || return 1
	clear_faults || { reason="the nodes did not come back"; return 1; }
	# The bandwidth limit persists if the guest stayed on the source.
	[ "$event" != precopy-running ] ||
		on "$source" 'virsh -q migrate-setspeed vm1 1000' >/dev/null 2>&1
	verify_outcome || return 1
	admin_recover || { reason="not healthy after clear, cleanup and refresh"; return 1; }
	witness_ticks r0 2 || { reason="the guest is not running"; return 1; }
	verify_cell "$2"
}
