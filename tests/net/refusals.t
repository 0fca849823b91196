#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Authentication failures, cancellation, misbehaving peers and full disks, and their messages.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

head -c 32M /dev/urandom >"$tmp/dump"
# check_fails DESCRIPTION TEXT: the last transfer failed with TEXT
check_fails() {
	if [ "$rc" != 0 ]; then
		check_contains "$1" "$tmp/stderr" "$2"
	else
		fail "$1" "it succeeded"
	fi
}

daemon_start
head -c 128 /dev/urandom >"$tmp/other"
chmod 400 "$tmp/other"
xfer send "$tmp/dump" --key "$tmp/other"; rc=$?
check_fails "a different key is refused" "peer has a different key"
until_true 120 no_sessions # It answers before it logs.
check_contains "ferryd logs the key mismatch" "$tmp/log" "peer has a different key"
xfer send "$tmp/dump" --key "$tmp/none"; rc=$?
check_fails "a missing key is reported" "create it with corosync-keygen"
chmod 444 "$tmp/other"
xfer send "$tmp/dump" --key "$tmp/other"; rc=$?
check_fails "a world-readable key is refused" "chmod 0400"
xfer send "$tmp/dump" --plain true; rc=$?
check_fails "plain client, TLS server" "peer requires TLS"
check "no refused client has stored a file" ! -e "$tmp/files/dump"

# start_slow_send OPTION...: returns once some data has arrived
start_slow_send() {
	rm -f "$tmp/files/.dump.part"
	exec_send "$tmp/dump" --bandwidth 4 "$@" &
	sender=$!
	until_true 120 test -s "$tmp/files/.dump.part" || bail_out "the transfer starts" "$(logs)"
}
start_slow_send
kill -TERM $sender
wait $sender; rc=$?
check_fails "cancelled by the sender" "cancelled"
until_true 60 no_sessions
check_contains "ferryd logs the cancellation" "$tmp/log" "aborted by peer"
check "a cancelled file does not get its final name" ! -e "$tmp/files/dump"
start_slow_send
on_server "$builddir/ferry-xfer" cancel dum >"$tmp/cancel" 2>&1
check_contains "cancel rejects an unknown name" "$tmp/cancel" 'no transfer of "dum" in progress'
on_server "$builddir/ferry-xfer" cancel dump >"$tmp/cancel" 2>&1
check_contains "cancel accepts a running transfer" "$tmp/cancel" "cancelled dump"
wait $sender; rc=$?
check_fails "cancelled by the receiver" "aborted by peer"
until_true 60 no_sessions

description="a busy session uses less than 64 MiB"
if [ "$sanitized" != 0 ]; then
	skip "$description" "the sanitizers need more"
else
	start_slow_send --compress zstd
	silent "$description" "$(for pid in $(sessions); do
		awk '$1 == "VmHWM:" && $2 > 65536' "/proc/$pid/status"
	done)"
	kill -TERM $sender
	wait $sender
	until_true 60 no_sessions
fi
daemon_stop

# Replace the store that the session's sandbox allows, between a checkpoint's data and its manifest.
description="a session is confined to its directories"
if python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).syscall(444, None, 0, 1) < 1)'; then
	daemon_start
	id=$("$builddir/tests/net/put_checkpoint" "$tmp/local" vm2 7 8)
	exec_send "$tmp/local/vm2.$id.ram" --area checkpoint --bandwidth 2 --streams 1 \
		--compress none &
	sender=$!
	until_true 60 test -e "$tmp/store/vm2.$id.ram"
	mv "$tmp/store" "$tmp/moved"
	install -d -m 700 "$tmp/store" # ferryd may have created it already
	wait $sender; rc=$?
	check_fails "$description" "Permission denied"
	silent "nothing is written to the new directory" "$(ls -A "$tmp/store")"
	until_true 60 no_sessions
	daemon_stop
	rm -r "$tmp/moved"
else
	skip "$description" "Landlock is unavailable"
fi

# If the sender reached its own ferryd, the local checkpoint would pass for a replica.
id=$("$builddir/tests/net/put_checkpoint" "$tmp/store" vm1 7 1)
daemon_start --node client
xfer send "$tmp/store/vm1.$id.ram" --area checkpoint; rc=$?
check_fails "a peer with the wrong name is refused" "peer at $address is client, not server"
node=$address
xfer send "$tmp/store/vm1.$id.ram" --area checkpoint; rc=$?
check_fails "the local node is refused by address" "belongs to the local node client"
until_true 60 no_sessions
daemon_stop
daemon_start
xfer send "$tmp/store/vm1.$id.ram" --area checkpoint; rc=$?
check "any other node is accepted by address" $rc = 0
node=server
until_true 60 no_sessions
daemon_stop

daemon_start --plain true
xfer send "$tmp/dump"; rc=$?
check_fails "TLS client, plain server" "does not use TLS"

# check_scenario SCENARIO TEXT...: ferryd's replies contain every TEXT
check_scenario() {
	ip netns exec "$client_ns" "$builddir/tests/net/peer" $address 7480 "$1" >"$tmp/answer" 2>&1
	scenario=$1
	shift
	check_contains "scenario $scenario" "$tmp/answer" "$@" closed
}
ln -s "$tmp" "$tmp/files/link"
check_scenario newer_version "REFUSED 93 " "upgrade the older one"
check_scenario version_range "WELCOME 1"
check_scenario parent_path "REFUSED 22 "
check_scenario nested_parent_path "REFUSED 22 "
check_scenario absolute_path "REFUSED 22 "
check_scenario dot_file "REFUSED 22 "
check_scenario symlink_path "REFUSED 20 "
silent "nothing was written outside" "$(find "$tmp" -name '*outside*')"
check_scenario chunk_beyond_eof "REFUSED 74 "
check_scenario chunk_too_long "REFUSED 74 "
check_scenario missing_chunks "REFUSED 74 " "chunks are missing"
check_scenario corrupt_chunk "REFUSED 74 " "corrupted in transit"
check_scenario wrong_file_digest "REFUSED 74 " "file digest mismatch"
check_scenario huge_file "REFUSED 28 " "bytes needed"
check_scenario data_before_put "REFUSED 71 "
check_scenario http_request "REFUSED 74 "
check "no invalid transfer was committed" ! -e "$tmp/files/bad"
check_scenario idle "REFUSED 110 "
until_true 60 no_sessions
daemon_stop

mkdir "$tmp/mnt"
if mount -t tmpfs -o size=8m tmpfs "$tmp/mnt" 2>/dev/null; then
	daemon_start --files "$tmp/mnt"
	xfer send "$tmp/dump"; rc=$?
	check_fails "a file that does not fit is refused" "bytes needed"
	check "the refusal precedes any data" "$(field DATA)" = 0
	{
		echo 1048576
		until_true 60 test -s "$tmp/mnt/.dump.part"
		echo 33554432
		echo end
	} | xfer send "$tmp/dump" --follow; rc=$?
	check_fails "a growing file fills the disk" "no space left after"
	until_true 60 no_sessions
	silent "its partial file is deleted" "$(ls -A "$tmp/mnt")"
	head -c 4M "$tmp/dump" >"$tmp/small"
	xfer send "$tmp/small"; rc=$?
	check_copy "a smaller file then fits" "$tmp/small" "$tmp/mnt/small"
	daemon_stop
	cp "$tmp/dump" "$tmp/files/large"
	daemon_start
	xfer fetch large --as "$tmp/mnt/large"; rc=$?
	check_fails "a fetch that does not fit is refused" "bytes needed"
	check "the fetch leaves no partial file" "$(ls -A "$tmp/mnt")" = small
	daemon_stop
	umount "$tmp/mnt"
else
	skip "a full disk" "no tmpfs can be mounted here"
fi
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
