# shellcheck shell=sh disable=SC2034,SC2154 # words of and for the caller
# SPDX-License-Identifier: GPL-2.0-or-later
# What became of the guest in a cell of the fault matrix, once all is mended: its memory, its disk, the copies, DRBD's roles and replicas.

# judged SINCE STRUCK: "kept|booted|booted-twice|BROKEN PAUSE_MS RECOVERY_MS" of the witness on r0. BROKEN: its disk did not hold what its memory had written,
# or its counter went back under one nonce: two of them ran, or an old one.
witness_summary() {
	awk -v since="$1" -v struck="$2" '
	$1 < since { nonce = $3; counter = $4; last = $1; next }
	$3 != nonce { if (nonce != "") boots++; nonce = $3; counter = 0; split("", seen) }
	$5 > 0 { broken = 1 }
	$4 < seen[$2] { broken = 1 }
	{ seen[$2] = $4 }
	$4 > counter {
		if (last != "" && $1 - last > pause) pause = $1 - last
		if (last != "" && $1 - last > 400 && $1 > struck) well = $1
		last = $1; counter = $4
	}
	END {
		memory = broken ? "BROKEN" : boots >= 2 ? "booted-twice" : boots ? "booted" : last == "" ? "gone" : "kept"
		print memory, pause + 0, well ? well - struck : 0
	}' "$FERRY_LAB_DIR/witness.r0"
}

has_qemu() { on "$1" 'pgrep -f "[g]uest=vm1,"' >/dev/null; }

# verify_outcome: fills $outcome, before anything is cleaned up: the guest runs, on the source or the target; or it is blocked, and the cluster tells why
verify_outcome() {
	last_tick=$(witness_now r0)
	wait_until "the guest to run, or a reason why not" 30 runs_or_blocked || { reason="the guest stands still, and no reason is told"; return 1; }
	[ "$outcome" != blocked ] || failures | grep -q '"vm1_migrate_to_0"' || { reason="blocked, though its migrate_to has not failed"; return 1; }
}
runs_or_blocked() {
	sleep 0.5
	if [ "$(witness_now r0)" != "$last_tick" ]; then
		if on "$source" 'grep -q "^ *0: .* ro:Primary" /proc/drbd'; then outcome=source; else outcome=target; fi
	else
		failed_actions | grep -v '"disk-vm1_monitor.* exitcode="19' | grep -q ' exitreason="[^"]' && dc_stays_idle && [ "$(witness_now r0)" = "$last_tick" ] && outcome=blocked
	fi
}

# judge EXPECTED: fills $memory, $downtime, $recovery; fails, with $reason, where something is not as it must be. $since and $source: when the move began, and where;
# $fault_time: when the fault struck
verify_cell() {
	# shellcheck disable=SC2046 # words
	set -- "$1" $(witness_summary "$since" "$fault_time")
	memory=$2 downtime=$3 recovery=$4
	no has_qemu node1 || no has_qemu node2 || { reason="a copy is left on the other node"; return 1; }
	# without a promotion the streams prove nothing: there need not be one where the guest has stayed
	output=$(never_two_primaries r0 "$since") || case $output in
	*"no promotion"*) is_on vm1 "$source" || { reason=$output; return 1; } ;;
	*) reason=$output; return 1 ;;
	esac
	wait_until "replicas that are the same" 10 replicas_compare r0 || { reason="the replicas differ: $(replicas_compare r0 2>&1)"; return 1; }
	case $1$memory in
	Kkept | Bbooted | Ekept | Ebooted) ;;
	*) reason="its memory was to be $1"; return 1 ;;
	esac
}
