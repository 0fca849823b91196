#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# What is sent and fetched arrives as it was: files, holes, devices, directories, what still grows, checkpoints. Counted by the frames themselves, not by time.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

# 40 MiB: noise, text, zeros that are written, a hole, and an end that is no whole page
{
	head -c 8M /dev/urandom
	seq 1500000 | head -c 8M
	head -c 8M /dev/zero
} >"$tmp/mixed"
truncate -s 40M "$tmp/mixed"
seq 1000 >>"$tmp/mixed"

daemon
xfer send "$tmp/mixed"; rc=$?
arrives "a file" "$tmp/mixed" "$tmp/files/mixed"
holds "its zeros are not sent" "$(field bytes_out)" -lt 18000000
holds "and take no room" "$(du -k "$tmp/files/mixed" | cut -f1)" -lt 18000
holds "several connections were used" "$(field JOIN)" = 1
holds "nobody else may read it" "$(stat -c %a "$tmp/files/mixed")" = 600

xfer send "$tmp/mixed" --as deep/er/packed --compress zstd --streams 5; rc=$?
arrives "compressed, over five connections, to a directory that was not there" "$tmp/mixed" "$tmp/files/deep/er/packed"
holds "it was compressed" "$(field bytes_out)" -lt 13000000

# 16 MiB of it are not zeros: 8 a second take two seconds, but for what a burst may have.
xfer send "$tmp/mixed" --as paced --bandwidth 8 --compress none --progress; rc=$?
arrives "with a limit" "$tmp/mixed" "$tmp/files/paced"
holds "which it keeps to" "$(field seconds)" -ge 1
holds "telling how far it is, how fast, and how long it will take" \
	"$(grep -cE '^paced: [0-9]+%, [0-9]+ of 40 MiB, [0-9.]+ MiB/s, [0-9]+ s left$' "$tmp/said")" -ge 1

xfer fetch mixed --as "$tmp/mine/back" --streams 3; rc=$?
arrives "fetched" "$tmp/mixed" "$tmp/mine/back"
holds "its zeros are not sent either" "$(field bytes_in)" -lt 18000000

: >"$tmp/empty"
xfer send "$tmp/empty"; rc=$?
arrives "an empty file" "$tmp/empty" "$tmp/files/empty"
xfer fetch empty --as "$tmp/mine/empty"; rc=$?
arrives "an empty file, fetched" "$tmp/empty" "$tmp/mine/empty"

what="a block device"
if device=$(losetup --find --show --read-only "$tmp/mixed" 2>/dev/null); then
	xfer send "$device" --as device; rc=$?
	head -c "$(blockdev --getsize64 "$device")" "$tmp/mixed" >"$tmp/part"
	losetup -d "$device"
	arrives "$what" "$tmp/part" "$tmp/files/device"
	rm -f "$tmp/part"
else
	skip "$what" "no loop device can be had here"
fi

mkdir -p "$tmp/tree/a/b"
for i in 1 2 3 4 5; do seq "$i" 2000 >"$tmp/tree/a/$i"; done
cp "$tmp/mixed" "$tmp/tree/a/b/large"
: >"$tmp/tree/none"
ln -s /etc/passwd "$tmp/tree/link"
xfer send "$tmp/tree"
holds "a directory: its files" "$(field files)" = 7
rm "$tmp/tree/link"
silent "as they were" "$(diff -r "$tmp/tree" "$tmp/files/tree" 2>&1)"
tells "a symbolic link is left out, and told" "$tmp/said" "tree/link is no regular file"
xfer fetch tree --as "$tmp/mine/tree"
silent "a directory, fetched" "$(diff -r "$tmp/tree" "$tmp/mine/tree" 2>&1)"

# Who writes it says how far it is; the copy must not have more than what was told.
head -c 3M "$tmp/mixed" >"$tmp/grows"
{
	echo 1000000
	echo 3145728
	until_true 60 test -s "$tmp/files/.grows.part"
	head -c 20M "$tmp/mixed" | tail -c +3145729 >>"$tmp/grows"
	echo 20971520
	echo end
} | xfer send "$tmp/grows" --follow; rc=$?
arrives "a file that grows" "$tmp/grows" "$tmp/files/grows"
echo 1000000 | xfer send "$tmp/grows" --follow --as given-up; rc=$?
holds "a writer that goes without \"end\" cancels it" $rc = 1
holds "and nothing appears" ! -e "$tmp/files/given-up"

# whole WHAT DIR: the checkpoint of vm1 there is one, byte for byte
whole() {
	if ip netns exec "$here" sh -c "$alone" sh "$builddir/tests/net/put_checkpoint" --verify "$2" vm1 >"$tmp/out" 2>"$tmp/said"; then
		pass "$1"
	else
		fail "$1" "$(said)"
	fi
}
id=$("$builddir/tests/net/put_checkpoint" "$tmp/mine" vm1 7 5) || give_up "a checkpoint is made" "it is not"
xfer send "$tmp/mine/vm1.$id.ram" --area checkpoint; rc=$?
holds "a checkpoint" "$rc/$(field files)" = 0/2
whole "is whole there" "$tmp/store"
xfer send "$tmp/mine/vm1.$id.ram" --area checkpoint; rc=$?
holds "sent again: it is there" "$rc/$(field DATA)" = 0/0
mkdir -m 700 "$tmp/mine/store"
xfer fetch "vm1.$id" --area checkpoint --as "$tmp/mine/store"
whole "a checkpoint, fetched" "$tmp/mine/store"

id=$("$builddir/tests/net/put_checkpoint" "$tmp/mine" vm3 7 1 2700000) || give_up "a large checkpoint is made" "it is not"
xfer send "$tmp/mine/vm3.$id.ram" --area checkpoint; rc=$?
holds "one of a guest of 2.5 TiB" "$rc/$(field files)" = 0/2
rm "$tmp"/*/vm3.*

id=$("$builddir/tests/net/put_checkpoint" "$tmp/mine" "File Server" 7 1)
xfer send "$tmp/mine/File Server.$id.ram" --area checkpoint; rc=$?
holds "one of a guest with a space in its name" "$rc/$(field files)" = 0/2
rm "$tmp"/*/File*

id=$("$builddir/tests/net/put_checkpoint" "$tmp/mine" vm2 7 2)
truncate -s 1M "$tmp/mine/vm2.$id.ram"
xfer send "$tmp/mine/vm2.$id.ram" --area checkpoint; rc=$?
holds "data that is not what the manifest says" $rc = 1
holds "is no checkpoint" ! -e "$tmp/store/vm2.$id.json"

until_true 60 no_sessions
daemon_stop
daemon --plain true
xfer send "$tmp/mixed" --as plain --plain true; rc=$?
arrives "a file, plain" "$tmp/mixed" "$tmp/files/plain"
until_true 60 no_sessions
daemon_stop
daemon --max-sessions 1
xfer send "$tmp/mixed" --as one --streams 4; rc=$?
arrives "to a ferryd that takes one connection at a time" "$tmp/mixed" "$tmp/files/one"
holds "which was tried once" "$(field broken)" = 0
until_true 60 no_sessions
xfer fetch one --as "$tmp/mine/one" --streams 4; rc=$?
arrives "and from it" "$tmp/mixed" "$tmp/mine/one"
until_true 60 no_sessions
{
	echo 1000000
	sleep 8		# longer than a ferryd is waited for that does not answer at all
	echo end
} | sending "$tmp/mixed" --follow --as first &
until_true 60 test -s "$tmp/files/.first.part" || give_up "a part arrives" "$(said)"
xfer send "$tmp/mixed" --as second; rc=$?
arrives "who is turned away tries again until there is a place" "$tmp/mixed" "$tmp/files/second"
holds "as he was" "$(field broken)" -ge 1
wait $!
until_true 60 no_sessions
daemon_stop
silent "nothing incomplete stays" "$(find "$tmp/files" -name '.*.part' ! -name '.given-up.part')"
silent "no finding of a sanitizer" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
