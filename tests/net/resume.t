#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Resuming after either end is killed, the link fails or the source changes. Frame counts show that
# received data is not sent again.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

head -c 64M /dev/urandom >"$tmp/dump"	# 128 chunks

# third_received FILE: both streams have finished their first 8 MiB batch, and one is in the fourth
# batch. Tests the size, because the blocks are preallocated.
# shellcheck disable=SC2317 # called by until_true
third_received() { [ "$(stat -c %s "$1" 2>/dev/null || echo 0)" -gt 25165824 ]; }
# start_send NAME OPTION...: a transfer slow enough to interrupt; sets $sender
start_send() {
	name=$1
	shift
	exec_send "$tmp/dump" --as "$name" --bandwidth 8 "$@" &
	sender=$!
	until_true 120 third_received "$tmp/files/.$name.part" ||
		bail_out "$name: a third of it arrives" "$(logs)"
}

daemon_start
start_send sender
kill -KILL $sender
wait $sender 2>/dev/null
until_true 90 no_sessions
check "sender killed: the file does not get its final name" ! -e "$tmp/files/sender"
xfer send "$tmp/dump" --as sender; rc=$?
check_copy "a new sender completes the file" "$tmp/dump" "$tmp/files/sender"
check "at least 16 MiB are not sent again" "$(field kept)" -ge 16000000
check "each chunk is either kept or sent, once" $(($(field kept) / 524288 + $(field DATA))) = 128

start_send changed
kill -KILL $sender
wait $sender 2>/dev/null
cp "$tmp/dump" "$tmp/before"
printf 'changed' | dd of="$tmp/dump" bs=1 seek=1000 conv=notrunc 2>/dev/null
head -c 4096 /dev/zero | dd of="$tmp/dump" bs=4096 seek=500 conv=notrunc 2>/dev/null
xfer send "$tmp/dump" --as changed; rc=$?
check_copy "source modified: the new content arrives" "$tmp/dump" "$tmp/files/changed"
check "unchanged chunks are kept" "$(field kept)" -ge 8000000
mv "$tmp/before" "$tmp/dump"

start_send receiver
daemon_kill
daemon_start
wait $sender; rc=$?
check_copy "ferryd killed and restarted: the transfer resumes" "$tmp/dump" "$tmp/files/receiver"
check "the sender has reconnected" "$(field broken)" -ge 1
check "at least 16 MiB are kept" "$(field kept)" -ge 16000000

start_send stopped
daemon_stop
daemon_start
wait $sender; rc=$?
check_copy "ferryd is stopped and started" "$tmp/dump" "$tmp/files/stopped"

# Upgrade as a package does: replace the binary, then use it to stop the old process.
mkdir "$tmp/sbin"
cp "$builddir/ferryd" "$tmp/sbin/ferryd"
net_program=$tmp/sbin/ferryd
daemon_stop
daemon_start
start_send upgraded
cp "$builddir/ferryd" "$tmp/sbin/new"
mv "$tmp/sbin/new" "$tmp/sbin/ferryd"
on_server "$tmp/sbin/ferryd" stop 2>>"$tmp/log" || fail "the new ferryd stops the old one" "$(logs)"
wait "$net_daemon"
daemon_start
wait $sender; rc=$?
check_copy "ferryd is upgraded" "$tmp/dump" "$tmp/files/upgraded"
check "the new ferryd resumes the partial file" "$(field kept)" -ge 16000000

start_send link_down --idle-timeout 2
ip -n "$client_ns" link set "$client_ns" down
sleep 4		# exceeds the idle timeout
# The sender has closed its connections without ferryd noticing. As after a power failure, ferryd
# finds out when the other kernel resets them.
check "link down: ferryd has half-open connections" -n "$(sessions)"
ip -n "$client_ns" link set "$client_ns" up
wait $sender; rc=$?
check_copy "link up: the transfer resumes" "$tmp/dump" "$tmp/files/link_down"

# start_fetch: like start_send, in the other direction
start_fetch() {
	rm -f "$tmp/local/dump"
	exec_fetch link_down --as "$tmp/local/dump" --bandwidth 8 &
	sender=$!
	until_true 120 third_received "$tmp/local/.dump.part" ||
		bail_out "a third is fetched" "$(logs)"
}
start_fetch
kill -KILL $sender
wait $sender 2>/dev/null
xfer fetch link_down --as "$tmp/local/dump"; rc=$?
check_copy "a killed fetch can be repeated" "$tmp/dump" "$tmp/local/dump"
check "the fetch resumes from the partial file" "$(field bytes_in)" -lt 52000000

start_fetch
daemon_kill
daemon_start
wait $sender; rc=$?
check_copy "ferryd killed and restarted during a fetch" "$tmp/dump" "$tmp/local/dump"
check "received data is not fetched again" \
	"$(($(field broken) >= 1))/$(($(field bytes_in) < 80000000))" = 1/1

until_true 90 no_sessions
daemon_stop
silent "no partial files remain" "$(find "$tmp/files" "$tmp/local" -name '.*.part')"
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
