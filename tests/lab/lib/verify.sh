# shellcheck shell=sh disable=SC2034,SC2154 # variables are shared with the caller
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Verification of a matrix cell after its fault was cleared: guest memory, leftover domains, DRBD's
# roles and replicas.

# witness_summary SINCE_MS FAULT_MS: for the witness on r0, print
# "kept|booted|booted-twice|gone|BROKEN DOWNTIME_MS RECOVERY_MS". BROKEN: the guest reported an
# error, or its counter went back within one boot, so a second or a stale copy ran.
witness_summary() {
	awk -v since="$1" -v fault="$2" '
	$1 < since { nonce = $3; counter = $4; last = $1; next }
	$3 "" != nonce { if (nonce != "") boots++; nonce = $3; counter = 0; split("", seen) }
	$5 > 0 { broken = 1 }
	$4 < seen[$2] { broken = 1 }
	{ seen[$2] = $4 }
	$4 > counter {
		if (last != "" && $1 - last > pause) pause = $1 - last
		if (last != "" && $1 - last > 400 && $1 > fault) recovered = $1
		last = $1; counter = $4
	}
	END {
		memory = broken ? "BROKEN" : boots >= 2 ? "booted-twice" : boots ? "booted" : \
			last == "" ? "gone" : "kept"
		print memory, pause + 0, recovered ? recovered - fault : 0
	}' "$FERRY_LAB_DIR/witness.r0"
}

has_qemu() { on "$1" 'pgrep -f "[g]uest=vm1,"' >/dev/null; }

# verify_outcome: before any cleanup, the guest must be running, or blocked with an exit reason.
# Sets $outcome to source, target or blocked.
verify_outcome() {
	last_tick=$(witness_now r0)
	wait_until "the guest to run, or an exit reason" 30 runs_or_blocked ||
		{ reason="the guest is not running, and there is no exit reason"; return 1; }
	[ "$outcome" != blocked ] || failures | grep -q '"vm1_migrate_to_0"' ||
		{ reason="blocked, although migrate_to has not failed"; return 1; }
}

runs_or_blocked() {
	sleep 0.5
	if [ "$(witness_now r0)" != "$last_tick" ]; then
		if on "$source" 'drbdsetup status r0 | grep -q "^r0 role:Primary"'; then
			outcome=source
		else
			outcome=target
		fi
	else
		failed_actions | grep -v '"disk-vm1_monitor.* exitcode="19' |
			grep -q ' exitreason="[^"]' &&
			dc_stays_idle && [ "$(witness_now r0)" = "$last_tick" ] && outcome=blocked
	fi
}

# verify_cell K|B|E: set $memory, $downtime and $recovery; on failure also $reason
verify_cell() {
	# shellcheck disable=SC2046 # word splitting intended
	set -- "$1" $(witness_summary "$since" "$fault_time")
	memory=$2 downtime=$3 recovery=$4
	no has_qemu node1 || no has_qemu node2 || { reason="QEMU runs on both nodes"; return 1; }
	# There need not be a promotion if the guest stayed on the source.
	output=$(never_two_primaries r0 "$since") || case $output in
	*"no promotion"*) is_on vm1 "$source" || { reason=$output; return 1; } ;;
	*) reason=$output; return 1 ;;
	esac
	wait_until "identical replicas" 10 replicas_compare r0 ||
		{ reason="the replicas differ: $(replicas_compare r0 2>&1)"; return 1; }
	case $1$memory in
	Kkept | Bbooted | Ekept | Ebooted) ;;
	*) reason="the matrix expects $1"; return 1 ;;
	esac
}
