#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# host/ferryd.service under a real systemd, the first process of namespaces of its own: in its sandbox ferryd starts, finds corosync, takes memory and gives it, comes
# back after a kill and ends. Prints TAP.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/net/nodes.sh
. "$srcdir/tests/net/nodes.sh"
needs systemctl "ferryd.service" || tap_end
in_namespaces "$@"

# systemd wants a control group. That is the one thing which does not go with the namespaces.
mount -t cgroup2 cgroup /sys/fs/cgroup || cannot "a control group" "no cgroup2 here"
group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/ferry-${tmp##*/}
pid=
# shellcheck disable=SC2317 # called by leave
emptied() { find "$group" -depth -type d -exec rmdir {} +; }
# shellcheck disable=SC2317 # called by the trap
leave() {
	if [ -n "$pid" ]; then
		pkill -KILL -P "$pid"
		wait "$pid" 2>/dev/null
	fi
	[ ! -d "$group" ] || eventually emptied
	rm -rf "$tmp"
}
trap leave EXIT

corosync_conf >"$tmp/corosync.conf"
head -c 256 /dev/urandom >"$tmp/authkey"
# Of this machine's own units those alone are started that are asked for, and the kernel's settings stay as they are.
cat >"$tmp/boot" <<BOOT
set -e
. "$srcdir/tests/own_root.sh"
own_root "$tmp" "$builddir" "$srcdir"
mount -t cgroup2 cgroup /sys/fs/cgroup
mount --bind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
units=/etc/systemd/system
rm -rf /usr/lib/systemd/system/*.wants \$units/* /var/lib/ferry /var/lib/corosync/*
install -m 644 "$srcdir/agents/host/ferryd.service" \$units
install -m 755 "$builddir/ferryd" /usr/sbin
install -m 400 "$tmp/authkey" "$tmp/corosync.conf" /etc/corosync
printf '[Unit]\nWants=systemd-journald.service\n' >\$units/ferry-test.target
# A build with sanitizers looks for leaks by tracing itself, which the sandbox denies.
mkdir \$units/ferryd.service.d
printf '[Service]\nEnvironment=ASAN_OPTIONS=detect_leaks=0\n' >\$units/ferryd.service.d/test.conf
: >/etc/fstab
echo node1 >/etc/hostname
printf '127.0.0.1 localhost\n10.9.0.1 node1\n' >/etc/hosts
ip link set lo up
ip addr add 10.9.0.1/24 dev lo
exec env -i container=ferry PATH=/usr/sbin:/usr/bin:/sbin:/bin /usr/lib/systemd/systemd --unit=ferry-test.target
BOOT
mkdir "$group"
# shellcheck disable=SC2016 # expanded there
setsid sh -c 'echo $$ >"$1/cgroup.procs" && exec unshare --mount --pid --ipc --uts --net --cgroup --fork --kill-child=KILL sh "$2"' \
	- "$group" "$tmp/boot" </dev/null >"$tmp/log" 2>&1 &
pid=$!

within() { nsenter --target "$(pgrep -P "$pid")" --all "$@"; }
# shellcheck disable=SC2317 # called by is()
logs() { within journalctl -q -n 12 -o cat || cat "$tmp/log"; }
xfer() { within "$builddir/ferry-xfer" "$@"; }
of_unit() { within systemctl show --value -p "$1" ferryd; }
# same WHAT EXPECTED SEEN
same() { silent "$1" "$([ "$2" = "$3" ] || { echo "$3, not $2"; logs; })"; }
# shellcheck disable=SC2317 # the same
sent() { xfer send node1 "$tmp/file" --as "$1" && within cmp "$tmp/file" "/var/lib/ferry/files/$1"; }
# shellcheck disable=SC2317 # called by is()
sessions() { [ "$(xfer status --json | jq '.sessions | length')" -ge "$1" ]; }
# shellcheck disable=SC2317 # the same
joined() { [ "$(xfer status --json | jq -c '.members | map(.node)')" = '["node1"]' ]; }

is "systemd is up" within systemctl is-active ferry-test.target
is "corosync starts" within systemctl start corosync
is "ferryd starts, and tells systemd" within systemctl start ferryd
[ "$tap_failed" = 0 ] || tap_end
is "it has joined the group of ferryds" joined

head -c 3M /dev/urandom >"$tmp/file"
is "a file arrives" sent one
mkdir -m 700 "$tmp/store"
id=$("$builddir/tests/net/put_checkpoint" "$tmp/store" vm1 7 5)
is "a guest's memory arrives" xfer send node1 "$tmp/store/vm1.$id.ram" --area checkpoint
is "and is whole there" within "$builddir/tests/net/put_checkpoint" --verify /var/lib/ferry/checkpoint vm1
is "and can be fetched" xfer fetch node1 "vm1.$id" --area checkpoint --as /root

main=$(of_unit MainPID)
same "it has no capability, gets none, and is filtered" "CapEff:0000000000000000 CapBnd:0000000000000000 NoNewPrivs:1 Seccomp:2" \
	"$(within grep -E '^(CapEff|CapBnd|NoNewPrivs|Seccomp):' "/proc/$main/status" | tr -d '\t' | paste -sd' ')"
# shellcheck disable=SC2016 # expanded there
same "it may write to its own directories alone" "/var/lib/ferry /run/ferry" "$(within nsenter --target "$main" --mount sh -c '
	for dir in / /etc /usr /var/lib /var/lib/ferry /root /home /run /run/ferry; do
		(: >$dir/x) 2>/dev/null && rm $dir/x && echo $dir
	done' | paste -sd' ')"

is "it reads its key again" within systemctl reload ferryd
within kill -KILL "$main"
is "killed, it is started again" sent two
same "by systemd" 1 "$(of_unit NRestarts)"

# Who sends a file that grows stays connected.
mkfifo "$tmp/grows"
exec 3<>"$tmp/grows"
echo 1000000 >&3
xfer send node1 "$tmp/file" --as three --follow <&3 >"$tmp/said" 2>&1 &
is "while memory arrives" sessions 1
within systemctl stop ferryd
same "it ends when it is told to" "success inactive 0" "$(of_unit Result) $(of_unit ActiveState) $(of_unit NRestarts)"
exec 3>&-

within rm /etc/corosync/authkey
within systemctl start ferryd 2>/dev/null
same "without a key it does not try for ever" "exit-code failed 5" "$(of_unit Result) $(of_unit ActiveState) $(of_unit ExecMainStatus)"
tap_end
