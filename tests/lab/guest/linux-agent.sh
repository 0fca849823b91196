#!/bin/busybox sh
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
#
# Optional services of the Linux guest: qemu-guest-agent, if the domain has its channel; a shell on
# the console; and a loop that writes the time to a file and then to the console, so that the output
# stops while the file system is frozen.

/bin/busybox mkdir -p /sbin /proc /sys /mnt /run /var /tmp
/bin/busybox --install -s /bin
ln -s /bin/busybox /sbin/hwclock # the path that qemu-ga uses
ln -s /run /var/run
mount -t proc proc /proc
mount -t sysfs sys /sys
for module in /agent/*.ko; do insmod "$module"; done
mke2fs /dev/ram0 >/dev/null
mount -t ext2 /dev/ram0 /mnt
sh </dev/ttyS0 &
for port in /dev/vport*; do
	[ ! -e "$port" ] || qemu-ga -m virtio-serial -p "$port" &
done
while sleep 0.2; do
	date +%s >/mnt/clock && echo "clock $(cat /mnt/clock)"
done
