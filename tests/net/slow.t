#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A slow disk, frozen during preallocation and during the commit. ALIVE frames must keep the sender
# waiting, with the idle timeout that is used when a guest is stopped.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

mkdir "$tmp/mnt"
truncate -s 64M "$tmp/disk"
if ! { mkfs.ext4 -q "$tmp/disk" && mount -o loop "$tmp/disk" "$tmp/mnt" &&
	fsfreeze --freeze "$tmp/mnt" && fsfreeze --unfreeze "$tmp/mnt"; } 2>"$tmp/error"; then
	net_skip "no file system that can be frozen: $(head -n 1 "$tmp/error")"
fi
head -c 8M /dev/urandom >"$tmp/dump"
mkfifo "$tmp/grown"
# shellcheck disable=SC2317 # called by until_true
all_received() {
	on_server "$builddir/ferry-xfer" status --json 2>/dev/null | grep -q '"done":8388608'
}

# thaw_later: stay frozen for longer than the sender's idle timeout
thaw_later() {
	until_true 60 sessions >/dev/null
	sleep 7
	fsfreeze --unfreeze "$tmp/mnt"
}
# check_waited DESCRIPTION: the transfer completes without reconnecting
check_waited() {
	wait $sender; rc=$?
	check_copy "$1: the file arrives" "$tmp/dump" "$tmp/mnt/dump"
	check "the sender did not reconnect" "$(field broken)" = 0
	check "ferryd sent ALIVE" "$(field ALIVE)" -ge 1
	rm "$tmp/mnt/dump"
}

daemon_start --files "$tmp/mnt"
fsfreeze --freeze "$tmp/mnt"
exec_send "$tmp/dump" --idle-timeout 5 &
sender=$!
thaw_later
check_waited "slow preallocation"

exec_send "$tmp/dump" --follow --streams 1 --idle-timeout 5 <"$tmp/grown" &
sender=$!
exec 3>"$tmp/grown"
echo 8388608 >&3
until_true 120 all_received || bail_out "the data arrives" "$(logs)"
fsfreeze --freeze "$tmp/mnt"
echo end >&3
exec 3>&-
thaw_later
check_waited "slow commit"

fsfreeze --freeze "$tmp/mnt"
xfer send "$tmp/dump" --idle-timeout 5 --stall-timeout 4; rc=$?
fsfreeze --unfreeze "$tmp/mnt"
check "a disk frozen beyond the stall timeout fails the transfer" "$rc" != 0
check_contains "the stall is reported despite ALIVE" "$tmp/stderr" "makes no progress"
until_true 60 no_sessions
daemon_stop
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
