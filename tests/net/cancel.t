#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A transfer is cancelled while its connection is full, for the other end reads nothing: what was cut short is brought to its end before the last word goes
# out. Else that would be taken for data, and with TLS what lies behind it in memory would follow.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

head -c 64M /dev/urandom >"$tmp/dump"

# full NODE: what waits there to be sent does not get less, nor more, for longer than a call to send it waits
# shellcheck disable=SC2317 # called by until_true
full() {
	before=$(ip netns exec "$1" ss -tnH | awk '{ n += $3 } END { print n + 0 }')
	sleep 1.2
	[ "$before" -gt 100000 ] && [ "$before" = "$(ip netns exec "$1" ss -tnH | awk '{ n += $3 } END { print n + 0 }')" ]
}

# cut_short HOW OPTION...: both ways, with these options
cut_short() {
	how=$1
	shift
	: >"$tmp/log"
	daemon "$@"
	sending "$tmp/dump" --streams 1 --compress none --bandwidth 8 "$@" &
	sender=$!
	until_true 120 test -s "$tmp/files/.dump.part" || give_up "a part arrives" "$(said)"
	reader=$(sessions)
	kill -STOP "$reader"
	until_true 60 full "$here" || fail "$how: the sender's connection is full" "$(said)"
	kill -TERM $sender
	sleep 0.5	# it tries to tell for two seconds
	kill -CONT "$reader"
	wait $sender
	until_true 60 no_sessions
	tells "$how: ferryd is told that the sender has cancelled it" "$tmp/log" "the peer has cancelled it: the transfer was cancelled"
	rm -f "$tmp/files/.dump.part"

	cp "$tmp/dump" "$tmp/files/dump"
	fetching dump --as "$tmp/mine/dump" --streams 1 --bandwidth 8 "$@" &
	reader=$!
	until_true 120 test -s "$tmp/mine/.dump.part" || give_up "a part is fetched" "$(said)"
	kill -STOP $reader
	until_true 60 full "$there" || fail "$how: ferryd's connection is full" "$(said)"
	: >"$tmp/told"
	inside "$builddir/ferry-xfer" cancel dump >"$tmp/told" 2>&1 &
	canceller=$!	# whose own end may take longer, with a sanitizer
	until_true 60 grep -q 'is cancelled' "$tmp/told"
	sleep 0.5
	kill -CONT $reader
	wait $reader
	wait $canceller
	tells "$how: who fetches is told that ferryd has" "$tmp/said" "the peer has cancelled it: the transfer was cancelled"
	until_true 60 no_sessions
	daemon_stop
	rm -f "$tmp/files/dump" "$tmp/mine/.dump.part"
	silent "$how: no finding of a sanitizer" "$(grep -hE 'ERROR|runtime error' "$tmp/log" "$tmp/said")"
}
cut_short "TLS"
cut_short "plain" --plain true
tap_end
