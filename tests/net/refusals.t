#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What is refused, cancelled or runs out of room, and that both ends say why. Peers that lie.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

head -c 32M /dev/urandom >"$tmp/dump"
# refused WHAT TEXT: the last xfer failed, and said so
refused() {
	if [ "$rc" != 0 ]; then tells "$1" "$tmp/said" "$2"; else fail "$1" "it went well"; fi
}

daemon
head -c 128 /dev/urandom >"$tmp/other"
chmod 400 "$tmp/other"
xfer send "$tmp/dump" --key "$tmp/other"; rc=$?
refused "another key" "the peer has another key"
tells "ferryd tells the same" "$tmp/log" "the peer has another key"
xfer send "$tmp/dump" --key "$tmp/none"; rc=$?
refused "no key" "make one with corosync-keygen"
chmod 444 "$tmp/other"
xfer send "$tmp/dump" --key "$tmp/other"; rc=$?
refused "a key that others can read" "chmod 0400"
xfer send "$tmp/dump" --plain true; rc=$?
refused "plain to a ferryd that wants TLS" "the peer wants TLS"
holds "nothing has arrived from any of them" ! -e "$tmp/files/dump"

# slowly OPTION...: in the background, until a part has arrived
slowly() {
	rm -f "$tmp/files/.dump.part"
	sending "$tmp/dump" --bandwidth 4 "$@" &
	sender=$!
	until_true 120 test -s "$tmp/files/.dump.part" || give_up "a part arrives" "$(said)"
}
slowly
kill -TERM $sender
wait $sender; rc=$?
refused "cancelled by the sender" "cancelled"
until_true 60 no_sessions
tells "ferryd is told" "$tmp/log" "has cancelled it"
holds "nothing has the name" ! -e "$tmp/files/dump"
slowly
inside "$builddir/ferry-xfer" cancel dum >"$tmp/told" 2>&1
tells "the receiver cancels what is not there" "$tmp/told" 'nothing called "dum" is under way'
inside "$builddir/ferry-xfer" cancel dump >"$tmp/told" 2>&1
tells "and what is" "$tmp/told" "dump is cancelled"
wait $sender; rc=$?
refused "cancelled by the receiver" "the peer has cancelled it"
until_true 60 no_sessions

what="a session at full speed has less than 64 MiB"
if [ "$sanitized" != 0 ]; then
	skip "$what" "the sanitizers have more themselves"
else
	slowly --compress zstd
	silent "$what" "$(for pid in $(sessions); do awk '$1 == "VmHWM:" && $2 > 65536' "/proc/$pid/status"; done)"
	kill -TERM $sender
	wait $sender
	until_true 60 no_sessions
fi
daemon_stop

# Another directory is put in the place of the one that a session was let into.
# shellcheck disable=SC2317 # called by until_true
begun() { ls "$tmp"/files/tree/.*.part >/dev/null 2>&1; }
what="a session opens nothing but what is below its directories"
if python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).syscall(444, None, 0, 1) < 1)'; then
	daemon
	mkdir "$tmp/tree"
	head -c 8M "$tmp/dump" | tee "$tmp/tree/one" >"$tmp/tree/two"
	sending "$tmp/tree" --bandwidth 4 --streams 1 &
	sender=$!
	until_true 60 begun
	mv "$tmp/files" "$tmp/moved"
	mkdir -m 700 "$tmp/files"
	wait $sender; rc=$?
	refused "$what" "Permission denied"
	silent "and writes nothing there" "$(ls -A "$tmp/files")"
	until_true 60 no_sessions
	daemon_stop
	rmdir "$tmp/files"
	mv "$tmp/moved" "$tmp/files"
else
	skip "$what" "this kernel has no Landlock, or it is not switched on"
fi

# The sender's own ferryd answers: the memory that it has already would pass for a copy on another node.
id=$("$builddir/tests/net/put_checkpoint" "$tmp/store" vm1 7 1)
daemon --node here
xfer send "$tmp/store/vm1.$id.ram" --area checkpoint; rc=$?
refused "another node's answer" "here answers at $address, not there"
node=$address
xfer send "$tmp/store/vm1.$id.ram" --area checkpoint; rc=$?
refused "this node's, where only an address was given" "that is here, this node"
until_true 60 no_sessions
daemon_stop
daemon
xfer send "$tmp/store/vm1.$id.ram" --area checkpoint; rc=$?
holds "any other one's will do there" $rc = 0
node=there
until_true 60 no_sessions
daemon_stop

daemon --plain true
xfer send "$tmp/dump"; rc=$?
refused "TLS to a ferryd that is plain" "does not speak TLS"

# peer SCENARIO TEXT...: what ferryd answers
peer() {
	ip netns exec "$here" "$builddir/tests/net/peer" $address 7480 "$1" >"$tmp/answer" 2>&1
	scenario=$1
	shift
	tells "a peer: $scenario" "$tmp/answer" "$@" closed
}
ln -s "$tmp" "$tmp/files/link"
peer newer "REFUSED 93 " "upgrade the older one"
peer both "WELCOME 1"
peer above "REFUSED 22 "
peer inside "REFUSED 22 "
peer absolute "REFUSED 22 "
peer hidden "REFUSED 22 "
peer linked "REFUSED 20 "
silent "nothing was written outside" "$(find "$tmp" -name '*outside*')"
peer beyond "REFUSED 74 "
peer longer "REFUSED 74 "
peer missing "REFUSED 74 " "parts are missing"
peer changed "REFUSED 74 " "changed on its way"
peer digest "REFUSED 74 " "its digest differs"
peer enormous "REFUSED 28 " "bytes are wanted"
peer order "REFUSED 71 "
peer web "REFUSED 74 "
holds "no lie has become a file" ! -e "$tmp/files/lie"
peer silent "REFUSED 110 "
until_true 60 no_sessions
daemon_stop

mkdir "$tmp/full"
if mount -t tmpfs -o size=8m tmpfs "$tmp/full" 2>/dev/null; then
	daemon --files "$tmp/full"
	xfer send "$tmp/dump"; rc=$?
	refused "no room: told before anything is sent" "bytes are wanted"
	holds "and nothing was sent" "$(field DATA)" = 0
	{
		echo 1048576
		until_true 60 test -s "$tmp/full/.dump.part"
		echo 33554432
		echo end
	} | xfer send "$tmp/dump" --follow; rc=$?
	refused "a file that grows beyond the room" "no room is left"
	until_true 60 no_sessions
	silent "what there was of it is gone, so that there is room again" "$(ls -A "$tmp/full")"
	head -c 4M "$tmp/dump" >"$tmp/small"
	xfer send "$tmp/small"; rc=$?
	arrives "and something smaller fits" "$tmp/small" "$tmp/full/small"
	daemon_stop
	cp "$tmp/dump" "$tmp/files/large"
	daemon
	xfer fetch large --as "$tmp/full/large"; rc=$?
	refused "no room for what is fetched: told before anything is" "bytes are wanted"
	holds "and nothing of it stays" "$(ls -A "$tmp/full")" = small
	daemon_stop
	umount "$tmp/full"
else
	skip "a full disk" "no tmpfs can be mounted here"
fi
silent "no finding of a sanitizer" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
