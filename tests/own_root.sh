# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A root file system of one's own that is this machine's to look at, for who wants to run its
# daemons and not touch it. Source it in new namespaces of mounts and processes:
#	own_root PATH...	from here on all that is written is in memory and gone with the
#				namespaces, but for what is below each PATH

own_root() {
	mount -t tmpfs -o mode=755 layer /mnt && mkdir /mnt/upper /mnt/work /mnt/root &&
		mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work root \
		/mnt/root || return 1
	cd /mnt/root || return 1
	mount -t proc proc proc && mount -t sysfs -o ro sys sys &&
		mount -t tmpfs -o mode=755 run run && mount -t tmpfs -o mode=1777 tmp tmp &&
		mount -t tmpfs -o mode=755 dev dev && mkdir dev/pts dev/shm &&
		mount -t tmpfs -o mode=1777 shm dev/shm &&
		mount -t devpts -o newinstance,mode=620,ptmxmode=666 pts dev/pts || return 1
	ln -s pts/ptmx dev/ptmx
	for name in fd:fd stdin:fd/0 stdout:fd/1 stderr:fd/2; do ln -s "/proc/self/${name#*:}" \
		"dev/${name%%:*}"; done
	for name in null zero full random urandom tty; do
		: >"dev/$name" && mount --bind "/dev/$name" "dev/$name" || return 1
	done
	for path; do
		mkdir -p ".$path" && mount --bind "$path" ".$path" || return 1
	done
	# What was the root is still there until nothing uses it: this shell's own script, for one.
	mkdir -p oldroot run/lock/subsys && pivot_root . oldroot && cd / && umount -l /oldroot
}
