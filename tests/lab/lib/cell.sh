# shellcheck shell=sh disable=SC2034,SC2154 # words of and for the caller
# SPDX-License-Identifier: GPL-2.0-or-later
# One cell of the fault matrix (../matrix): a move is brought to a point, a fault strikes (fault.sh), all is mended, and the result is judged (judge.sh).

# configured HAND-OFF FAULT: the cluster has the matrix's configuration: short time-outs, and shorter ones where the fault lasts until they have passed
configured() {
	case $2 in
	hung | *-hangs | source-controller) patience=60 ;;
	*) patience=150 ;;
	esac
	case $(cat "$FERRY_LAB_DIR/faults" 2>/dev/null) in
	"$1 $patience") return 0 ;;
	*" $patience") admin "crm_resource -r vm1 -p handoff -v $1" ;;
	*)
		(FERRY_HANDOFF=$1 && ferry_config vm1 r0) | sed -E "s/timeout=[0-9]+s/timeout=${patience}s/" >"$FERRY_LAB_DIR/faults.crm"
		crm_load "$FERRY_LAB_DIR/faults.crm"
		;;
	esac >/dev/null 2>&1 && rest 120 && as_documented && witness_ticks r0 2 && echo "$1 $patience" >"$FERRY_LAB_DIR/faults"
}

# begun source|target: a move has begun and stands at $point of $program there; or it is over, where there is none. Fails where it has passed that
# by: a pre-copy that is over before its mover has looked at it has no such step.
begun() {
	at=$(where vm1)
	to=$(other "$at") node=$at
	[ "$1" = source ] || node=$to
	since=$(now_ms)
	[ "$point" != precopy-running ] || on "$at" 'virsh -q migrate-setspeed vm1 2'	# MiB/s: it lasts for some seconds
	[ "$program" = - ] || inject "$node" "$program" "$point" stop
	admin "crm_resource --move -r vm1 -N $to -Q" >/dev/null 2>&1
	wait_until "$program at $point" 90 cell_there || return 1
	[ "$program" != - ] || return 0
	injected "$node" "$program" "$point" || { on "$node" 'rm -rf /run/ferry/test'; return 1; }
	wait_until "$program to stand still" 20 on "$node" "pgrep -r T -x $program"
}
cell_there() {
	[ "$program" = - ] || ! on "$node" "for i in 1 2 3 4 5 6 7 8; do [ -e /run/ferry/test/$program.$point ] || exit 0; sleep 0.5; done; exit 1" || return 0
	at_rest && is_on vm1 "$to" && at_rest
}
goes_on() { [ "$program" = - ] || ! node_is_on "$node" || on -t 10 "$node" "pkill -CONT -x $program"; }

# cell_again: the move has passed that step by, or has failed before it: what is left of it is cleaned up
cell_again() {
	admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	rest 60
	as_documented
}

# maybe VERB: if there is one
maybe() { ! command -v "$1" >/dev/null || "$1" >/dev/null 2>&1; }

# struck_at POINT FAULT: the move is begun, stands there, the fault strikes, all goes on; and what fault.sh claims of that fault is so
struck_at() {
	row=$(echo "$2" | tr - _)
	# shellcheck disable=SC2046 # words
	set -- "$2" $(awk -v p="$1" '$1 == "point" && $2 == p { print $3, $4, $5, $6, $7 }' "$FERRY_LAB/matrix")
	configured "$2" "$1" || { why="the cluster did not come up with its configuration"; return 1; }
	program=$4 point=$5 further=${6:-}
	begun "$3" || { cell_again; begun "$3"; } || { cell_again; begun "$3"; } || { why="the move did not get there"; return 1; }
	struck=$(now_ms)
	maybe "reach_$further" || { why="the move did not get on to '$further'"; return 1; }
	"strike_$row" >/dev/null 2>&1 || { why="the fault did not strike"; return 1; }
	goes_on 2>/dev/null
	maybe "leave_$further"
	maybe "after_$row"
	# the cluster does what it can by itself before anything is mended, for longer than an action may last
	rest 120
	maybe "claim_$row" || { why="$(sed -n "s/^claim_$row() .*# //p" "$FERRY_LAB/lib/fault.sh"): no"; return 1; }
}

# as_documented: what README tells an administrator to do after a failure, once the move is cleared, as far as it is needed
as_documented() {
	! healthy || return 0
	case $(failures) in
	*'"vm1_'*) admin 'crm_resource --refresh -r vm1' >/dev/null 2>&1 && rest 60 ;;
	esac
	[ -z "$(failures)" ] || { admin 'crm_resource --cleanup -r c-disk-vm1; crm_resource --cleanup -r gate-vm1' >/dev/null 2>&1 && rest 60; }
	! wait_until "a healthy cluster" 10 healthy || return 0
	# a clean-up in the middle of a move may have taken the failure away, and left its count
	admin 'crm_resource --refresh -r c-disk-vm1' >/dev/null 2>&1 && rest 60
	wait_until "a healthy cluster" 60 healthy
}

cell_begin() { outcome=- seen=- pause=0 recovery=0 why="" struck=0; }

# cell_plain: one move that nothing strikes, with whatever hand-off the last cell had, straight after that. What it leaves behind the next struck one would meet.
cell_plain() {
	cell_begin
	program=- point=-
	begun target || { why="the move did not get there"; return 1; }
	admin 'crm_resource --clear -r vm1 -Q' >/dev/null 2>&1
	witness_ticks r0 2 || { why="the guest does not run"; return 1; }
	# shellcheck disable=SC2046 # words
	set -- $(judged "$since" "$since")
	outcome=target seen=$1 pause=$2
	[ "$seen" = kept ] || { why="its memory was to be kept"; return 1; }
	[ -z "$(failures)" ] || { why="something has failed"; return 1; }
}

# cell_run FAULT@POINT EXPECTED: fills $outcome, $seen, $pause, $recovery, $why
cell_run() {
	cell_begin
	struck_at "${1#*@}" "${1%@*}" || return 1
	mend || { why="the nodes did not come back"; return 1; }
	[ "$point" != precopy-running ] || on "$at" 'virsh -q migrate-setspeed vm1 1000' >/dev/null 2>&1	# if it has stayed
	judge_outcome || return 1
	as_documented || { why="not healthy after clear, cleanup and refresh"; return 1; }
	witness_ticks r0 2 || { why="the guest does not run"; return 1; }
	judge "$2"
}
