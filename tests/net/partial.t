#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The partial checkpoint of a dead sender can be resumed, is never used as a checkpoint, keeps no
# reserved space, and is pruned when old.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

half=33554432 max_size=134217728
mkfifo "$tmp/grown"
allocated() { echo $(($(stat -c %b "$1") * 512)); }
# shellcheck disable=SC2317 # called by until_true
half_received() { [ "$(stat -c %s "$1" 2>/dev/null || echo 0)" -ge "$half" ]; }
# send_half DOMAIN: send half of a growing 64 MiB checkpoint; sets $part and $sender
send_half() {
	id=$("$builddir/tests/net/put_checkpoint" "$tmp/local" "$1" 7 64) ||
		bail_out "a checkpoint is created" "put_checkpoint failed"
	part=$tmp/store/$1.$id.ram
	exec_send "$tmp/local/$1.$id" --area checkpoint --follow --max-size $max_size \
		<"$tmp/grown" &
	sender=$!
	exec 3>"$tmp/grown"
	echo $half >&3
	until_true 120 half_received "$part" || bail_out "half of $1 arrives" "$(logs)"
}
kill_sender() {
	kill -KILL $sender
	wait $sender 2>/dev/null
	exec 3>&-
	until_true 90 no_sessions
}

daemon_start
send_half vm1
description="space is reserved for the whole file"
if [ "$(stat -f -c %T "$tmp")" = tmpfs ]; then
	skip "$description" "not on tmpfs"
else
	check "$description" "$(allocated "$part")" -ge $max_size
fi
kill_sender
check "the received half survives the sender" "$(stat -c %s "$part")" -ge $half
check "the remaining space is released" "$(allocated "$part")" -lt $((half + 4194304))
on_server "$builddir/ferry-vm" checkpoint verify --domain vm1 --checkpoint-store "$tmp/store" \
	>"$tmp/out" 2>&1
check_contains "a partial file is not a checkpoint" "$tmp/out" "has no checkpoint of vm1"
on_server "$builddir/ferry-xfer" locate vm1 >"$tmp/out" 2>&1
check_contains "a partial file is not in the catalog" "$tmp/out" "no node has a checkpoint of vm1"
xfer send "$tmp/local/vm1.$id" --area checkpoint; rc=$?
check "a new sender resumes" "$rc/$(field files)" = 0/2
check "the received half is not sent again" "$(field kept)" -ge $half
on_server "$builddir/tests/net/put_checkpoint" --verify "$tmp/store" vm1 >"$tmp/out" 2>&1
check "the completed checkpoint is valid" $? = 0

send_half vm2
kill_sender
old=$part
send_half vm3
kill_sender
young=$part
: >"$tmp/files/.old.part"
: >"$tmp/files/.young.part"
touch -d '2 days ago' "$old" "$tmp/files/.old.part"
daemon_stop
daemon_start
until_true 60 test ! -e "$old"
check "a partial checkpoint is pruned after a day" ! -e "$old"
until_true 60 test ! -e "$tmp/files/.old.part"
check "other partial files are pruned too" ! -e "$tmp/files/.old.part"
check "recent partial files are kept" -e "$young" -a -e "$tmp/files/.young.part"
until_true 90 no_sessions
daemon_stop
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
