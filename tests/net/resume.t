#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Transfers that are cut: by a kill of either end, a dead wire, a source that was changed. What was there is not sent again: the frames are counted.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

head -c 64M /dev/urandom >"$tmp/dump"	# 128 chunks

# reaches FILE: both connections are beyond their first 8 MiB, and one in the fourth. (Its blocks were reserved before.)
# shellcheck disable=SC2317 # called by until_true
reaches() { [ "$(stat -c %s "$1" 2>/dev/null || echo 0)" -gt 25165824 ]; }
# begin NAME OPTION...: a transfer that is slow enough to be cut; its process is $sender
begin() {
	name=$1
	shift
	sending "$tmp/dump" --as "$name" --bandwidth 8 "$@" &
	sender=$!
	until_true 120 reaches "$tmp/files/.$name.part" || give_up "$name: a third of it arrives" "$(said)"
}

daemon
begin sender
kill -KILL $sender
wait $sender 2>/dev/null
until_true 90 no_sessions
holds "the sender is killed: nothing has the name" ! -e "$tmp/files/sender"
xfer send "$tmp/dump" --as sender; rc=$?
arrives "a new one brings it to its end" "$tmp/dump" "$tmp/files/sender"
holds "16 MiB at least are not sent again" "$(field kept)" -ge 16000000
holds "each chunk is either kept or sent, once" $(($(field kept) / 524288 + $(field DATA))) = 128

begin changed
kill -KILL $sender
wait $sender 2>/dev/null
cp "$tmp/dump" "$tmp/before"
printf 'changed' | dd of="$tmp/dump" bs=1 seek=1000 conv=notrunc 2>/dev/null
head -c 4096 /dev/zero | dd of="$tmp/dump" bs=4096 seek=500 conv=notrunc 2>/dev/null
xfer send "$tmp/dump" --as changed; rc=$?
arrives "the source was changed meanwhile: it is the new one that arrives" "$tmp/dump" "$tmp/files/changed"
holds "and what is the same is kept" "$(field kept)" -ge 8000000
mv "$tmp/before" "$tmp/dump"

begin receiver
daemon_kill
daemon
wait $sender; rc=$?
arrives "ferryd is killed and started: the same transfer goes on" "$tmp/dump" "$tmp/files/receiver"
holds "the sender noticed" "$(field broken)" -ge 1
holds "16 MiB at least are kept" "$(field kept)" -ge 16000000

begin stopped
daemon_stop
daemon
wait $sender; rc=$?
arrives "ferryd is stopped and started" "$tmp/dump" "$tmp/files/stopped"

# As a package does it: another program takes the name of the one that runs, ends it, and goes on in its place.
mkdir "$tmp/sbin"
cp "$builddir/ferryd" "$tmp/sbin/ferryd"
net_program=$tmp/sbin/ferryd
daemon_stop
daemon
begin upgraded
cp "$builddir/ferryd" "$tmp/sbin/new"
mv "$tmp/sbin/new" "$tmp/sbin/ferryd"
inside "$tmp/sbin/ferryd" stop 2>>"$tmp/log" || fail "the new ferryd ends the old one" "$(said)"
wait "$net_daemon"
daemon
wait $sender; rc=$?
arrives "ferryd is upgraded" "$tmp/dump" "$tmp/files/upgraded"
holds "and goes on with what the old one had" "$(field kept)" -ge 16000000

begin wire --idle-timeout 2
ip -n "$here" link set "$here" down
sleep 4		# longer than the silence that is allowed
# The sender has given them up, and nobody could tell ferryd: it learns it from the other node's kernel, as after a loss of power there.
holds "the wire is dead for a while: ferryd has half-open connections" -n "$(sessions)"
ip -n "$here" link set "$here" up
wait $sender; rc=$?
arrives "which end when it asks, and the transfer goes on" "$tmp/dump" "$tmp/files/wire"

# begin_back: the same the other way round; this end has a part
begin_back() {
	rm -f "$tmp/mine/dump"
	fetching wire --as "$tmp/mine/dump" --bandwidth 8 &
	sender=$!
	until_true 120 reaches "$tmp/mine/.dump.part" || give_up "a third is fetched" "$(said)"
}
begin_back
kill -KILL $sender
wait $sender 2>/dev/null
xfer fetch wire --as "$tmp/mine/dump"; rc=$?
arrives "a fetch that was killed" "$tmp/dump" "$tmp/mine/dump"
holds "goes on from what is here" "$(field bytes_in)" -lt 52000000

begin_back
daemon_kill
daemon
wait $sender; rc=$?
arrives "ferryd is killed while it is fetched from, and started" "$tmp/dump" "$tmp/mine/dump"
holds "and is not asked again for what is here" "$(($(field broken) >= 1))/$(($(field bytes_in) < 80000000))" = 1/1

until_true 90 no_sessions
daemon_stop
silent "nothing incomplete stays" "$(find "$tmp/files" "$tmp/mine" -name '.*.part')"
silent "no finding of a sanitizer" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
