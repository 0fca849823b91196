#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A disk that takes its time, here one that stands still while a file gets its room, and while it gets its name: who waits for it hears that ferryd lives, and
# waits on. With the silence that a guest's stop allows.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

mkdir "$tmp/full"
truncate -s 64M "$tmp/disk"
if ! { mkfs.ext4 -q "$tmp/disk" && mount -o loop "$tmp/disk" "$tmp/full" && fsfreeze --freeze "$tmp/full" && fsfreeze --unfreeze "$tmp/full"; } 2>"$tmp/why"; then
	net_skip "no file system that can be frozen: $(head -n 1 "$tmp/why")"
fi
head -c 8M /dev/urandom >"$tmp/dump"
mkfifo "$tmp/grown"
# shellcheck disable=SC2317 # called by until_true
all_there() { inside "$builddir/ferry-xfer" status --json 2>/dev/null | grep -q '"done":8388608'; }

# stand_still: longer than the sender bears without a word, once it has come
stand_still() {
	until_true 60 sessions >/dev/null
	sleep 7
	fsfreeze --unfreeze "$tmp/full"
}
# waited WHAT: for the file, over the same connection
waited() {
	wait $sender; rc=$?
	arrives "$1: the file arrives" "$tmp/dump" "$tmp/full/dump"
	holds "over the same connection" "$(field broken)" = 0
	holds "for ferryd has said that it lives" "$(field ALIVE)" -ge 1
	rm "$tmp/full/dump"
}

daemon --files "$tmp/full"
fsfreeze --freeze "$tmp/full"
sending "$tmp/dump" --idle-timeout 5 &
sender=$!
stand_still
waited "a disk that is slow to give room"

sending "$tmp/dump" --follow --streams 1 --idle-timeout 5 <"$tmp/grown" &
sender=$!
exec 3>"$tmp/grown"
echo 8388608 >&3
until_true 120 all_there || give_up "the data arrives" "$(said)"
fsfreeze --freeze "$tmp/full"
echo end >&3
exec 3>&-
stand_still
waited "a disk that is slow to keep what it has"

fsfreeze --freeze "$tmp/full"
xfer send "$tmp/dump" --idle-timeout 5 --stall-timeout 4; rc=$?
fsfreeze --unfreeze "$tmp/full"
holds "one that stands still for longer than the sender has patience" "$rc" != 0
tells "is given up, though ferryd lives" "$tmp/said" "does not get on"
until_true 60 no_sessions
daemon_stop
silent "no finding of a sanitizer" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
