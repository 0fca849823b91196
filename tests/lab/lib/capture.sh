# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Packet capture on the lab's networks (src/capture.c): traffic volume, guest memory in plaintext.

# capture_begin RESOURCE TAP...: search these taps (net.sh) for memory of the witness on RESOURCE
capture_begin() {
	[ -e "$FERRY_LAB_DIR/bin/capture" ] || lab_compile capture || return 1
	capture_nonce=$(witness_now "$1" | cut -d' ' -f1)
	shift
	for tap in "$@"; do
		ip netns exec "$NETNS" "$FERRY_LAB_DIR/bin/capture" "$tap" "$capture_nonce" \
			</dev/null >"$FERRY_LAB_DIR/capture.$tap" &
		echo $! >"$FERRY_LAB_DIR/capture.$tap.pid"
	done
}

# capture_end: stop all captures and wait for their counters
capture_end() {
	for pid in "$FERRY_LAB_DIR"/capture.*.pid; do
		[ -e "$pid" ] || continue
		kill "$(cat "$pid")" 2>/dev/null
		wait "$(cat "$pid")" 2>/dev/null
		rm -f "$pid"
	done
}

# capture_count TAP bytes|plaintext|connections: print a counter, or -1 if the capture failed
capture_count() {
	case $2 in
	bytes) field=2 ;;
	plaintext) field=3 ;;
	connections) field=4 ;;
	esac
	awk -v f="$field" '{ print $f; seen = 1 } END { if (!seen) print -1 }' \
		"$FERRY_LAB_DIR/capture.$1"
}
