#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Writeback errors must be reported, and a retry must not mistake the page cache for data on disk.
# The disk is a loop device, whose writes fail while its backing file is immutable.
set -u
# shellcheck source=tests/net/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/net/lib.sh"

# shellcheck disable=SC2317 # called by the trap
cleanup() {
	[ -z "$net_daemon" ] || daemon_kill
	chattr -i "$tmp/backing/disk" 2>/dev/null
	umount "$tmp/mnt" "$tmp/backing" 2>/dev/null
	net_cleanup
}
trap cleanup EXIT
mkdir "$tmp/mnt" "$tmp/backing"
truncate -s 128M "$tmp/disk"
# No journal, because the first failed write would abort it and the file system with it.
if ! { mkfs.ext4 -q "$tmp/disk" && mount -o loop "$tmp/disk" "$tmp/backing" &&
	truncate -s 64M "$tmp/backing/disk" &&
	mkfs.ext4 -q -O ^has_journal "$tmp/backing/disk" &&
	mount -o loop "$tmp/backing/disk" "$tmp/mnt"; } 2>"$tmp/error"; then
	net_skip "no loop device: $(head -n 1 "$tmp/error")"
fi
fail_writes() {
	sync -f "$tmp/mnt"
	chattr +i "$tmp/backing/disk"
}
allow_writes() { chattr -i "$tmp/backing/disk"; }
head -c 8M /dev/urandom >"$tmp/dump"

# check_write_error DESCRIPTION FILE: the last transfer failed and left no partial file
check_write_error() {
	check "$1: it fails" "$rc" = 1
	check_contains "the I/O error is reported" \
		"$tmp/stderr" "write failed at offset" "Input/output error"
	until_true 60 no_sessions
	silent "the partial file is deleted" "$(find "$tmp/mnt" -name "*$2*")"
}
# check_on_disk DESCRIPTION FILE: compare after a remount, which drops the page cache
check_on_disk() {
	until_true 60 no_sessions
	daemon_stop
	umount "$tmp/mnt"
	mount -o loop "$tmp/backing/disk" "$tmp/mnt"
	check_copy "$1" "$tmp/dump" "$tmp/mnt/$2"
}

daemon_start --files "$tmp/mnt"
fail_writes
xfer send "$tmp/dump"; rc=$?
check_write_error "write error during send" dump
allow_writes
xfer send "$tmp/dump"; rc=$?
check_on_disk "a second send reaches the disk" dump

cp "$tmp/dump" "$tmp/files/dump"
daemon_start
fail_writes
xfer fetch dump --as "$tmp/mnt/back"; rc=$?
check_write_error "write error during fetch" back
allow_writes
xfer fetch dump --as "$tmp/mnt/back"; rc=$?
check_on_disk "a second fetch reaches the disk" back
silent "no sanitizer errors" "$(grep -E 'ERROR|runtime error' "$tmp/log")"
tap_end
