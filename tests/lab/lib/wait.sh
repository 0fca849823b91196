# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Polling and progress messages.

# now_ms: print the Unix time in milliseconds, the unit of all SINCE_MS arguments
now_ms() { date +%s%3N; }

# progress TEXT: update the status line on a terminal; elsewhere print a line if FERRY_PROGRESS=1
progress() {
	if [ -t 2 ]; then
		printf '\r\033[K%s' "$*" >&2
	elif [ "${FERRY_PROGRESS:-0}" = 1 ]; then
		printf '%s\n' "$*" >&2
	fi
}

progress_end() { if [ -t 2 ]; then printf '\r\033[K' >&2; fi; }

# Timeouts are multiplied by this, so that a busy host does not fail tests.
WAIT_FACTOR=${FERRY_WAIT_FACTOR:-4}

# wait_until DESCRIPTION SECONDS COMMAND...: poll until COMMAND succeeds; return 1 on timeout.
# SECONDS is the limit on an idle host. The interval is twice the duration of COMMAND, because
# constant polling would slow down the nodes.
wait_until() {
	wait_what=$1
	wait_begin=$(now_ms)
	wait_end=$((wait_begin + $2 * 1000 * WAIT_FACTOR))
	shift 2
	[ -t 2 ] || progress "waiting for $wait_what"
	wait_polled=$wait_begin
	while ! "$@" >/dev/null 2>&1; do
		wait_now=$(now_ms)
		wait_pause=$(((wait_now - wait_polled) * 2))
		[ $wait_pause -gt 100 ] || wait_pause=100
		[ $wait_pause -lt 2000 ] || wait_pause=2000
		if [ "$wait_now" -ge "$wait_end" ]; then
			progress_end
			echo "# timeout after $(((wait_now - wait_begin) / 1000)) s: $wait_what" >&2
			return 1
		fi
		[ ! -t 2 ] ||
			progress "waiting for $wait_what, $(((wait_now - wait_begin) / 1000)) s"
		sleep "${wait_pause}e-3"
		wait_polled=$(now_ms)
	done
	progress_end
}

# wait_event NODE FILE PATTERN SECONDS: wait until a line of FILE matches PATTERN (grep -E)
wait_event() { wait_until "'$3' in $1:$2" "$4" on "$1" "grep -qE -- '$3' '$2'"; }
