#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Sending and fetching files, holes, block devices, growing files and checkpoints. The checks use
# frame counts rather than timing.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

# 40 MiB: random data, text, allocated zeros, a hole, and a partial last page.
{
	head -c 8M /dev/urandom
	seq 1500000 | head -c 8M
	head -c 8M /dev/zero
} >"$tmp/mixed"
truncate -s 40M "$tmp/mixed"
seq 1000 >>"$tmp/mixed"

daemon_start
xfer send "$tmp/mixed"; rc=$?
check_copy "a file" "$tmp/mixed" "$tmp/files/mixed"
check "its zeros are not sent" "$(field bytes_out)" -lt 18000000
check "its zeros are not allocated" "$(du -k "$tmp/files/mixed" | cut -f1)" -lt 18000
check "several connections were used" "$(field JOIN)" = 1
check "its mode is 600" "$(stat -c %a "$tmp/files/mixed")" = 600

xfer send "$tmp/mixed" --as deep/er/compressed --compress zstd --streams 5; rc=$?
check_copy "compressed, with five streams, to a new directory" \
	"$tmp/mixed" "$tmp/files/deep/er/compressed"
check "it was compressed" "$(field bytes_out)" -lt 13000000

# 16 MiB are not zeros, which takes two seconds at 8 MiB/s, less the initial burst.
xfer send "$tmp/mixed" --as limited --bandwidth 8 --compress none --progress; rc=$?
check_copy "with a bandwidth limit" "$tmp/mixed" "$tmp/files/limited"
check "the limit is observed" "$(field seconds)" -ge 1
check "--progress shows percentage, rate and remaining time" \
	"$(grep -cE '^limited: [0-9]+%, [0-9]+ of 40 MiB, [0-9.]+ MiB/s, [0-9]+ s left$' \
		"$tmp/stderr")" -ge 1

xfer fetch mixed --as "$tmp/local/back" --streams 3; rc=$?
check_copy "fetched" "$tmp/mixed" "$tmp/local/back"
check "its zeros are not sent either" "$(field bytes_in)" -lt 18000000

: >"$tmp/empty"
xfer send "$tmp/empty"; rc=$?
check_copy "an empty file" "$tmp/empty" "$tmp/files/empty"
xfer fetch empty --as "$tmp/local/empty"; rc=$?
check_copy "an empty file, fetched" "$tmp/empty" "$tmp/local/empty"

description="a block device"
if device=$(losetup --find --show --read-only "$tmp/mixed" 2>/dev/null); then
	xfer send "$device" --as device; rc=$?
	head -c "$(blockdev --getsize64 "$device")" "$tmp/mixed" >"$tmp/part"
	losetup -d "$device"
	check_copy "$description" "$tmp/part" "$tmp/files/device"
	rm -f "$tmp/part"
else
	skip "$description" "no loop device available"
fi

xfer send "$tmp/local"
check_contains "a directory is not sent" "$tmp/stderr" "local is not a regular file"
xfer fetch deep --as "$tmp/local/refused"
check_contains "a directory is not fetched" "$tmp/stderr" "deep is not a regular file"
xfer fetch missing --as "$tmp/local/refused"
check_contains "a missing file is reported" "$tmp/stderr" "missing: No such file"
silent "a refused fetch leaves no file" "$(find "$tmp/local" -name '*refused*')"

# The writer reports its progress; the sender must not read beyond that.
head -c 3M "$tmp/mixed" >"$tmp/grows"
{
	echo 1000000
	echo 3145728
	until_true 60 test -s "$tmp/files/.grows.part"
	head -c 20M "$tmp/mixed" | tail -c +3145729 >>"$tmp/grows"
	echo 20971520
	echo end
} | xfer send "$tmp/grows" --follow; rc=$?
check_copy "a file that grows" "$tmp/grows" "$tmp/files/grows"
echo 1000000 | xfer send "$tmp/grows" --follow --as aborted; rc=$?
check "EOF without \"end\" aborts the transfer" $rc = 1
check "the aborted file is not committed" ! -e "$tmp/files/aborted"

# check_checkpoint DESCRIPTION DIR: DIR has an intact checkpoint of vm1
check_checkpoint() {
	if ip netns exec "$client_ns" sh -c "$isolated" sh "$builddir/tests/net/put_checkpoint" \
		--verify "$2" vm1 >"$tmp/out" 2>"$tmp/stderr"; then
		pass "$1"
	else
		fail "$1" "$(logs)"
	fi
}
id=$("$builddir/tests/net/put_checkpoint" "$tmp/local" vm1 7 5) ||
	bail_out "a checkpoint is created" "put_checkpoint failed"
xfer send "$tmp/local/vm1.$id.ram" --area checkpoint; rc=$?
check "a checkpoint" "$rc/$(field files)" = 0/2
check_checkpoint "the replica is intact" "$tmp/store"
xfer send "$tmp/local/vm1.$id.ram" --area checkpoint; rc=$?
check "an existing checkpoint is not sent again" "$rc/$(field DATA)" = 0/0
check "nor counted as sent" "$(field files)" = 0
check_contains "a warning says so" "$tmp/stderr" "neither compared nor replaced"
rm "$tmp/store/vm1.$id.json" && truncate -s 1M "$tmp/store/vm1.$id.ram"
xfer send "$tmp/local/vm1.$id.ram" --area checkpoint
check_checkpoint "its advice replaces a damaged copy" "$tmp/store"
mkdir -m 700 "$tmp/local/store"
xfer fetch "vm1.$id" --area checkpoint --as "$tmp/local/store"
check_checkpoint "a checkpoint, fetched" "$tmp/local/store"

id=$("$builddir/tests/net/put_checkpoint" "$tmp/local" vm3 7 1 2700000) ||
	bail_out "a large checkpoint is created" "put_checkpoint failed"
xfer send "$tmp/local/vm3.$id.ram" --area checkpoint; rc=$?
check "a checkpoint of a 2.5 TiB guest" "$rc/$(field files)" = 0/2
rm "$tmp"/*/vm3.*

id=$("$builddir/tests/net/put_checkpoint" "$tmp/local" "File Server" 7 1)
xfer send "$tmp/local/File Server.$id.ram" --area checkpoint; rc=$?
check "a domain name with a space" "$rc/$(field files)" = 0/2
rm "$tmp"/*/File*

id=$("$builddir/tests/net/put_checkpoint" "$tmp/local" vm2 7 2)
truncate -s 1M "$tmp/local/vm2.$id.ram"
xfer send "$tmp/local/vm2.$id.ram" --area checkpoint; rc=$?
check "data that does not match its manifest is refused" $rc = 1
check "its manifest is not committed" ! -e "$tmp/store/vm2.$id.json"

until_true 60 no_sessions
daemon_stop
daemon_start --plain true
xfer send "$tmp/mixed" --as plain --plain true; rc=$?
check_copy "a file, plain" "$tmp/mixed" "$tmp/files/plain"
until_true 60 no_sessions
daemon_stop
daemon_start --max-sessions 1
xfer send "$tmp/mixed" --as one --streams 4; rc=$?
check_copy "send with a session limit of one" "$tmp/mixed" "$tmp/files/one"
check "the send needs no retry" "$(field broken)" = 0
until_true 60 no_sessions
xfer fetch one --as "$tmp/local/one" --streams 4; rc=$?
check_copy "fetch with a session limit of one" "$tmp/mixed" "$tmp/local/one"
until_true 60 no_sessions
{
	echo 1000000
	sleep 8		# longer than the client retries a ferryd that never responds
	echo end
} | exec_send "$tmp/mixed" --follow --as first &
until_true 60 test -s "$tmp/files/.first.part" || bail_out "the transfer starts" "$(logs)"
xfer send "$tmp/mixed" --as second; rc=$?
check_copy "a refused client retries until a session is free" "$tmp/mixed" "$tmp/files/second"
check "the client was refused at first" "$(field broken)" -ge 1
wait $!
until_true 60 no_sessions
daemon_stop
silent "no partial files remain" "$(find "$tmp/files" -name '.*.part' ! -name '.aborted.part')"
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
