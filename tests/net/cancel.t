#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Cancelling a transfer while the send buffer is full. The interrupted frame must be completed
# before CANCEL is sent. Otherwise CANCEL would be read as data, and with TLS the memory behind it
# would be sent too.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

head -c 64M /dev/urandom >"$tmp/dump"

# shellcheck disable=SC2317 # called by until_true
queued_bytes() { ip netns exec "$1" ss -tnH | awk '{ n += $3 } END { print n + 0 }'; }
# send_blocked NAMESPACE: the send queue is unchanged for longer than one send() blocks
# shellcheck disable=SC2317 # called by until_true
send_blocked() {
	before=$(queued_bytes "$1")
	sleep 1.2
	[ "$before" -gt 100000 ] && [ "$before" = "$(queued_bytes "$1")" ]
}

# test_cancel LABEL OPTION...: cancel a send, then a fetch
test_cancel() {
	label=$1
	shift
	: >"$tmp/log"
	daemon_start "$@"
	exec_send "$tmp/dump" --streams 1 --compress none --bandwidth 8 "$@" &
	sender=$!
	until_true 120 test -s "$tmp/files/.dump.part" || bail_out "the transfer starts" "$(logs)"
	reader=$(sessions)
	kill -STOP "$reader"
	until_true 60 send_blocked "$client_ns" ||
		fail "$label: the sender's connection is full" "$(logs)"
	kill -TERM $sender
	sleep 0.5	# the sender tries to deliver CANCEL for two seconds
	kill -CONT "$reader"
	wait $sender
	until_true 60 no_sessions
	check_contains "$label: ferryd receives the sender's CANCEL" \
		"$tmp/log" "aborted by peer: transfer cancelled"
	rm -f "$tmp/files/.dump.part"

	cp "$tmp/dump" "$tmp/files/dump"
	exec_fetch dump --as "$tmp/local/dump" --streams 1 --bandwidth 8 "$@" &
	reader=$!
	until_true 120 test -s "$tmp/local/.dump.part" || bail_out "the fetch starts" "$(logs)"
	kill -STOP $reader
	until_true 60 send_blocked "$server_ns" ||
		fail "$label: ferryd's connection is full" "$(logs)"
	: >"$tmp/cancel"
	on_server "$builddir/ferry-xfer" cancel dump >"$tmp/cancel" 2>&1 &
	canceller=$!	# may be slow to exit under a sanitizer
	until_true 60 grep -q '^cancelled dump' "$tmp/cancel"
	sleep 0.5
	kill -CONT $reader
	wait $reader
	wait $canceller
	check_contains "$label: the client receives ferryd's CANCEL" \
		"$tmp/stderr" "aborted by peer: transfer cancelled"
	until_true 60 no_sessions
	daemon_stop
	rm -f "$tmp/files/dump" "$tmp/local/.dump.part"
	silent "$label: no sanitizer errors" \
		"$(grep -hE 'ERROR|runtime error' "$tmp/log" "$tmp/stderr")"
}
test_cancel "TLS"
test_cancel "plain" --plain true
tap_end
