# shellcheck shell=sh disable=SC2034,SC2154 # words of and for the caller
# SPDX-License-Identifier: GPL-2.0-or-later
# One cell of the fault matrix (../matrix): a move is brought to a point, a fault strikes (fault.sh), all is mended, and the result is judged (verify.sh).

# configured HAND-OFF FAULT: the cluster has the matrix's configuration: short time-outs, and shorter ones where the fault lasts until they have passed
cell_configure() {
	case $2 in
	hung | *-hangs | source-controller) op_timeout=60 ;;
	*) op_timeout=150 ;;
	esac
	case $(cat "$FERRY_LAB_DIR/faults" 2>/dev/null) in
	"$1 $op_timeout") return 0 ;;
	*" $op_timeout") admin "crm_resource -r vm1 -p handoff -v $1" ;;
	*)
		(FERRY_HANDOFF=$1 && ferry_config vm1 r0) | sed -E "s/timeout=[0-9]+s/timeout=${op_timeout}s/" >"$FERRY_LAB_DIR/faults.crm"
		crm_load "$FERRY_LAB_DIR/faults.crm"
		;;
	esac >/dev/null 2>&1 && wait_dc_idle 120 && admin_recover && witness_ticks r0 2 && echo "$1 $op_timeout" >"$FERRY_LAB_DIR/faults"
}

# begun source|target: a move has begun and stands at $event of $program there; or it is over, where there is none. Fails where it has passed that
# by: a pre-copy that is over before its mover has looked at it has no such step.
cell_start_migration() {
	source=$(locate_resource vm1)
	target=$(peer_of "$source") node=$source
	[ "$1" = source ] || node=$target
	since=$(now_ms)
	[ "$event" != precopy-running ] || on "$source" 'virsh -q migrate-setspeed vm1 2'	# MiB/s: it lasts for some seconds
	[ "$program" = - ] || inject "$node" "$program" "$event" stop
	admin "crm_resource --move -r vm1 -N $target -Q" >/dev/null 2>&1
	wait_until "$program at $event" 90 cell_point_reached || return 1
	[ "$program" != - ] || return 0
	injected "$node" "$program" "$event" || { on "$node" 'rm -rf /run/ferry/test'; return 1; }
	wait_until "$program to stand still" 20 on "$node" "pgrep -r T -x $program"
}
cell_point_reached() {
	[ "$program" = - ] || ! on "$node" "for i in 1 2 3 4 5 6 7 8; do [ -e /run/ferry/test/$program.$event ] || exit 0; sleep 0.5; done; exit 1" || return 0
	dc_is_idle && is_on vm1 "$target" && dc_is_idle
}
cell_continue() { [ "$program" = - ] || ! node_is_on "$node" || on -t 10 "$node" "pkill -CONT -x $program"; }

# cell_reset: the move has passed that step by, or has failed before it: what is left of it is cleaned up
cell_reset() {
	admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	wait_dc_idle 60
	admin_recover
}

# maybe VERB: if there is one
run_hook() { ! command -v "$1" >/dev/null || "$1" >/dev/null 2>&1; }

# cell_inject POINT FAULT: the move is begun, stands there, the fault strikes, all goes on; and what fault.sh claims of that fault is so
cell_inject() {
	fault_name=$(echo "$2" | tr - _)
	# shellcheck disable=SC2046 # words
	set -- "$2" $(awk -v p="$1" '$1 == "point" && $2 == p { print $3, $4, $5, $6, $7 }' "$FERRY_LAB/matrix")
	cell_configure "$2" "$1" || { reason="the cluster did not come up with its configuration"; return 1; }
	program=$4 event=$5 advance=${6:-}
	cell_start_migration "$3" || { cell_reset; cell_start_migration "$3"; } || { cell_reset; cell_start_migration "$3"; } || { reason="the move did not get there"; return 1; }
	fault_time=$(now_ms)
	run_hook "reach_$advance" || { reason="the move did not get on to '$advance'"; return 1; }
	"fault_$fault_name" >/dev/null 2>&1 || { reason="the fault did not strike"; return 1; }
	cell_continue 2>/dev/null
	run_hook "leave_$advance"
	run_hook "after_$fault_name"
	# the cluster does what it can by itself before anything is mended, for longer than an action may last
	wait_dc_idle 120
	run_hook "check_$fault_name" || { reason="$(sed -n "s/^check_$fault_name() .*# //p" "$FERRY_LAB/lib/fault.sh"): no"; return 1; }
}

# admin_recover: what README tells an administrator to do after a failure, once the move is cleared, as far as it is needed
admin_recover() {
	! healthy || return 0
	case $(failures) in
	*'"vm1_'*) admin 'crm_resource --refresh -r vm1' >/dev/null 2>&1 && wait_dc_idle 60 ;;
	esac
	[ -z "$(failures)" ] || { admin 'crm_resource --cleanup -r c-disk-vm1; crm_resource --cleanup -r gate-vm1' >/dev/null 2>&1 && wait_dc_idle 60; }
	! wait_until "a healthy cluster" 10 healthy || return 0
	# a clean-up in the middle of a move may have taken the failure away, and left its count
	admin 'crm_resource --refresh -r c-disk-vm1' >/dev/null 2>&1 && wait_dc_idle 60
	wait_until "a healthy cluster" 60 healthy
}

cell_init() { outcome=- memory=- downtime=0 recovery=0 reason="" fault_time=0; }

# cell_run_plain: one move that nothing strikes, with whatever hand-off the last cell had, straight after that. What it leaves behind the next struck one would meet.
cell_run_plain() {
	cell_init
	program=- event=-
	cell_start_migration target || { reason="the move did not get there"; return 1; }
	admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	witness_ticks r0 2 || { reason="the guest does not run"; return 1; }
	# shellcheck disable=SC2046 # words
	set -- $(witness_summary "$since" "$since")
	outcome=target memory=$1 downtime=$2
	[ "$memory" = kept ] || { reason="its memory was to be kept"; return 1; }
	[ -z "$(failures)" ] || { reason="something has failed"; return 1; }
}

# cell_run FAULT@POINT EXPECTED: fills $outcome, $memory, $downtime, $recovery, $reason
cell_run() {
	cell_init
	cell_inject "${1#*@}" "${1%@*}" || return 1
	clear_faults || { reason="the nodes did not come back"; return 1; }
	[ "$event" != precopy-running ] || on "$source" 'virsh -q migrate-setspeed vm1 1000' >/dev/null 2>&1	# if it has stayed
	verify_outcome || return 1
	admin_recover || { reason="not healthy after clear, cleanup and refresh"; return 1; }
	witness_ticks r0 2 || { reason="the guest does not run"; return 1; }
	verify_cell "$2"
}
