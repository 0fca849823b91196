#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# agents/host/ferryd.service under a real systemd in its own namespaces. Inside the unit's sandbox
# ferryd must start, join corosync, transfer checkpoints, restart after a kill and stop.
set -u
# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
# shellcheck source=tests/net/nodes.sh
. "$srcdir/tests/net/nodes.sh"
needs systemctl "ferryd.service" || tap_end
in_namespaces "$@"

# systemd needs a control group, which does not disappear with the namespaces.
mount -t cgroup2 cgroup /sys/fs/cgroup || unsupported "a control group" "no cgroup2 here"
group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/ferry-${tmp##*/}
pid=
# shellcheck disable=SC2317 # called by cleanup
remove_cgroup() { find "$group" -depth -type d -exec rmdir {} +; }
# shellcheck disable=SC2317 # called by the trap
cleanup() {
	if [ -n "$pid" ]; then
		pkill -KILL -P "$pid"
		wait "$pid" 2>/dev/null
	fi
	[ ! -d "$group" ] || eventually remove_cgroup
	rm -rf "$tmp"
}
trap cleanup EXIT

corosync_conf >"$tmp/corosync.conf"
head -c 256 /dev/urandom >"$tmp/authkey"
# Start only the requested units, and keep the kernel's settings read-only.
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
# LeakSanitizer needs ptrace, which the sandbox denies.
mkdir \$units/ferryd.service.d
printf '[Service]\nEnvironment=ASAN_OPTIONS=detect_leaks=0\n' >\$units/ferryd.service.d/test.conf
: >/etc/fstab
echo node1 >/etc/hostname
printf '127.0.0.1 localhost\n10.9.0.1 node1\n' >/etc/hosts
ip link set lo up
ip addr add 10.9.0.1/24 dev lo
exec env -i container=ferry PATH=/usr/sbin:/usr/bin:/sbin:/bin /usr/lib/systemd/systemd \
	--unit=ferry-test.target
BOOT
mkdir "$group"
# shellcheck disable=SC2016 # expanded by the inner shell
setsid sh -c 'echo $$ >"$1/cgroup.procs" &&
	exec unshare --mount --pid --ipc --uts --net --cgroup --fork --kill-child=KILL sh "$2"' \
	- "$group" "$tmp/boot" </dev/null >"$tmp/log" 2>&1 &
pid=$!

in_container() { nsenter --target "$(pgrep -P "$pid")" --all "$@"; }
# shellcheck disable=SC2317 # called by check_eventually()
logs() { in_container journalctl -q -n 12 -o cat || cat "$tmp/log"; }
xfer() { in_container "$builddir/ferry-xfer" "$@"; }
unit_property() { in_container systemctl show --value -p "$1" ferryd; }
# check_equal DESCRIPTION EXPECTED ACTUAL
check_equal() { silent "$1" "$([ "$2" = "$3" ] || { echo "$3, not $2"; logs; })"; }
# shellcheck disable=SC2317 # called by check_eventually()
send_and_compare() {
	xfer send node1 "$tmp/file" --as "$1" &&
		in_container cmp "$tmp/file" "/var/lib/ferry/files/$1"
}
# shellcheck disable=SC2317 # called by check_eventually()
has_sessions() { [ "$(xfer status --json | jq '.sessions | length')" -ge "$1" ]; }
# shellcheck disable=SC2317 # called by check_eventually()
joined() { [ "$(xfer status --json | jq -c '.members | map(.node)')" = '["node1"]' ]; }

check_eventually "systemd is up" in_container systemctl is-active ferry-test.target
check_eventually "corosync starts" in_container systemctl start corosync
check_eventually "ferryd starts and notifies systemd" in_container systemctl start ferryd
[ "$tap_failed" = 0 ] || tap_end
check_eventually "ferryd joins the process group" joined

head -c 3M /dev/urandom >"$tmp/file"
check_eventually "a file arrives" send_and_compare one
mkdir -m 700 "$tmp/store"
id=$("$builddir/tests/net/put_checkpoint" "$tmp/store" vm1 7 5)
check_eventually "a checkpoint arrives" xfer send node1 "$tmp/store/vm1.$id.ram" --area checkpoint
check_eventually "the checkpoint is intact" \
	in_container "$builddir/tests/net/put_checkpoint" --verify /var/lib/ferry/checkpoint vm1
check_eventually "the checkpoint can be fetched" \
	xfer fetch node1 "vm1.$id" --area checkpoint --as /root

main=$(unit_property MainPID)
check_equal "ferryd has no capabilities, and has a seccomp filter" \
	"CapEff:0000000000000000 CapBnd:0000000000000000 NoNewPrivs:1 Seccomp:2" \
	"$(in_container grep -E '^(CapEff|CapBnd|NoNewPrivs|Seccomp):' "/proc/$main/status" |
		tr -d '\t' | paste -sd' ')"
# shellcheck disable=SC2016 # expanded by the inner shell
check_equal "only ferryd's own directories are writable" "/var/lib/ferry /run/ferry" \
	"$(in_container nsenter --target "$main" --mount sh -c '
	for dir in / /etc /usr /var/lib /var/lib/ferry /root /home /run /run/ferry; do
		(: >$dir/x) 2>/dev/null && rm $dir/x && echo $dir
	done' | paste -sd' ')"

check_eventually "reload succeeds" in_container systemctl reload ferryd
in_container kill -KILL "$main"
check_eventually "ferryd works again after SIGKILL" send_and_compare two
check_equal "systemd restarted it once" 1 "$(unit_property NRestarts)"

# Sending a growing file keeps a session open.
mkfifo "$tmp/grows"
exec 3<>"$tmp/grows"
echo 1000000 >&3
xfer send node1 "$tmp/file" --as three --follow <&3 >"$tmp/stderr" 2>&1 &
check_eventually "a session is running" has_sessions 1
in_container systemctl stop ferryd
check_equal "ferryd stops cleanly despite the session" \
	"success inactive 0" \
	"$(unit_property Result) $(unit_property ActiveState) $(unit_property NRestarts)"
exec 3>&-

in_container rm /etc/corosync/authkey
in_container systemctl start ferryd 2>/dev/null
check_equal "without a key, ferryd is not restarted" \
	"exit-code failed 5" \
	"$(unit_property Result) $(unit_property ActiveState) $(unit_property ExecMainStatus)"
tap_end
