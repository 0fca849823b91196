#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What is left of a checkpoint whose sender has vanished: it can be gone on with, is never taken for a checkpoint, keeps no room for what has not come, and is taken
# away when it is old.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

half=33554432 room=134217728
mkfifo "$tmp/grown"
allocated() { echo $(($(stat -c %b "$1") * 512)); }
# shellcheck disable=SC2317 # called by until_true
reaches() { [ "$(stat -c %s "$1" 2>/dev/null || echo 0)" -ge "$half" ]; }
# half_of DOMAIN: its checkpoint, of 64 MiB, is sent while it is written, and half of it is there; $part, and the sender is $sender
half_of() {
	id=$("$builddir/tests/net/put_checkpoint" "$tmp/mine" "$1" 7 64) || give_up "a checkpoint is made" "it is not"
	part=$tmp/store/$1.$id.ram
	sending "$tmp/mine/$1.$id" --area checkpoint --follow --max-size $room <"$tmp/grown" &
	sender=$!
	exec 3>"$tmp/grown"
	echo $half >&3
	until_true 120 reaches "$part" || give_up "half of $1 arrives" "$(said)"
}
vanish() {
	kill -KILL $sender
	wait $sender 2>/dev/null
	exec 3>&-
	until_true 90 no_sessions
}

daemon
half_of vm1
what="room is reserved for what is still to come"
if [ "$(stat -f -c %T "$tmp")" = tmpfs ]; then skip "$what" "tmpfs cannot"; else holds "$what" "$(allocated "$part")" -ge $room; fi
vanish
holds "the sender vanishes: half of it stays" "$(stat -c %s "$part")" -ge $half
holds "and no more room than that" "$(allocated "$part")" -lt $((half + 4194304))
inside "$builddir/ferry-vm" checkpoint verify --domain vm1 --checkpoint-store "$tmp/store" >"$tmp/out" 2>&1
tells "it is no checkpoint" "$tmp/out" "has no checkpoint of vm1"
inside "$builddir/ferry-xfer" locate vm1 >"$tmp/out" 2>&1
tells "nor told to be one" "$tmp/out" "no node has memory of vm1"
xfer send "$tmp/mine/vm1.$id" --area checkpoint; rc=$?
holds "a new sender goes on with it" "$rc/$(field files)" = 0/2
holds "and does not send again what is there" "$(field kept)" -ge $half
inside "$builddir/tests/net/put_checkpoint" --verify "$tmp/store" vm1 >"$tmp/out" 2>&1
holds "now it is one" $? = 0

half_of vm2
vanish
old=$part
half_of vm3
vanish
young=$part
: >"$tmp/files/.old.part"
: >"$tmp/files/.young.part"
touch -d '2 days ago' "$old" "$tmp/files/.old.part"
daemon_stop
daemon
until_true 60 test ! -e "$old"
holds "what nobody has gone on with for a day is taken away" ! -e "$old"
until_true 60 test ! -e "$tmp/files/.old.part"
holds "of other files, too" ! -e "$tmp/files/.old.part"
holds "what is younger stays" -e "$young" -a -e "$tmp/files/.young.part"
until_true 90 no_sessions
daemon_stop
silent "no finding of a sanitizer" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
