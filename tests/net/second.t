#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Interoperability with an independent implementation of doc/reference/wire-format.md, and with a
# peer that only supports a later version.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

needs python3 "a second implementation" || tap_end
second() {
	ip netns exec "$client_ns" python3 -B "$srcdir/tests/net/second.py" $address 7480 "$@" \
		>"$tmp/out" 2>"$tmp/stderr"
}

# Just over 20 chunks: random data, scattered pages, a hole and text.
{
	head -c 3M /dev/urandom
	for _ in 1 2 3 4 5 6 7 8; do
		head -c 4096 /dev/urandom
		head -c 126976 /dev/zero
	done
} >"$tmp/dump"
truncate -s 9M "$tmp/dump"
seq 200000 | head -c 1100000 >>"$tmp/dump"

daemon_start --plain true
second send "$tmp/dump" dump; rc=$?
check_copy "the second implementation sends" "$tmp/dump" "$tmp/files/dump"
second send "$tmp/dump" cut 7; rc=$?
check "disconnect after 7 chunks: the file is not committed" "$rc$(ls "$tmp/files")" = 0dump
until_true 60 no_sessions
second send "$tmp/dump" cut; rc=$?
check_copy "the second implementation resumes" "$tmp/dump" "$tmp/files/cut"
check "HAVE reports the received chunks" "$(cat "$tmp/out")" -ge 7
second fetch dump "$tmp/local/dump"; rc=$?
check_copy "the second implementation fetches" "$tmp/dump" "$tmp/local/dump"
until_true 60 no_sessions
daemon_stop

# An old client must report a newer server and not retry.
ip netns exec "$server_ns" python3 -B "$srcdir/tests/net/second.py" $address 7480 serve 2 \
	>"$tmp/newer" 2>&1 &
newer=$!
until_true 60 test -s "$tmp/newer"
xfer send "$tmp/dump" --plain true; rc=$?
check "a newer server refuses, and is not retried" "$rc/$(field broken)" = 1/0
check_contains "the server's reason is reported" \
	"$tmp/stderr" "speaks version 2: upgrade the older one"
wait $newer
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
