# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ocf:ferry:vm against a real libvirtd and QEMU (TCG), without DRBD. There is a cluster of one node
# for the agent to query; it has no resources, and the test calls the agent. Source this file
# before anything else:
#	. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
# The test is then run again in private namespaces, as host "node1", on a copy-on-write root
# (tests/own_root.sh). It may change any file outside the source and build trees and signal any
# process that it sees: nothing persists. QEMU runs as the distribution's unprivileged user.
# Where this is not possible, the test is skipped.

# shellcheck source=tests/tap.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/tap.sh"
export PATH="$PATH:/usr/sbin:/sbin" LIBVIRT_DEFAULT_URI=qemu:///system

# bail_out WHAT REASON: fail and end the test
bail_out() {
	fail "$1" "$2"
	tap_end
}

if [ -z "${FERRY_VIRT_INSIDE:-}" ]; then
	what="ocf:ferry:vm with a real libvirtd"
	[ -x "$builddir/ferry-vm" ] || bail_out "$what" "no ferry-vm in $builddir"
	set -- unshare --mount --propagation private --net --ipc --uts \
		--pid --fork --kill-child=KILL
	if [ "$(id -u)" != 0 ] || ! "$@" true 2>/dev/null; then
		skip "$what" "needs root and the right to create namespaces"
		tap_end
	fi
	for tool in libvirtd virsh qemu-system-x86_64 ip corosync pacemakerd; do
		needs $tool "$what" || tap_end
	done
	rm -rf "$tmp"
	builddir=$(cd "$builddir" && pwd)
	export FERRY_VIRT_INSIDE=1 FERRY_SRCDIR="$srcdir" FERRY_BUILDDIR="$builddir"
	# The first process only reaps orphans, such as QEMU.
	# shellcheck disable=SC2016 # for the inner shell
	exec setpriv --pdeathsig KILL "$@" sh -c 'sh "$0"; exit $?' "$0"
fi

# libvirtd_start, libvirtd_kill: its pid is $libvirtd, its log /var/log/libvirtd.log
libvirtd_start() {
	libvirtd </dev/null >>/var/log/libvirtd.log 2>&1 &
	libvirtd=$!
	until_true 120 virsh version >/dev/null 2>&1 ||
		bail_out "libvirtd starts" "$(cat /var/log/libvirtd.log)"
}
libvirtd_kill() {
	kill -KILL "$libvirtd"
	wait "$libvirtd" 2>/dev/null
}

# domain_xml NAME [DEVICES]: prints a small domain without an OS; its UUID is derived from NAME
domain_xml() {
	cat <<EOF
<domain type='qemu'>
  <name>$1</name>
  <uuid>$(domain_uuid "$1")</uuid>
  <memory unit='MiB'>16</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <features><acpi/></features>
  <devices>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
    ${2:-}
  </devices>
</domain>
EOF
}
domain_uuid() { echo "0b1c2d3e-4f50-4617-8829-$(printf %s "$1" | md5sum | cut -c1-12)"; }

# button_disk FILE PRESSES: writes a system that powers off after PRESSES shutdown requests
button_disk() {
	x86_64-linux-gnu-as --32 --defsym PRESSES="$2" -o "$tmp/o" "$srcdir/tests/virt/button.S" &&
		x86_64-linux-gnu-objcopy -O binary -j .text "$tmp/o" "$1" && truncate -s 1M "$1"
}
# booted: whether that system, as vm1, is ready for a request
booted() { virsh qemu-monitor-command vm1 --hmp 'i/h 0x602' | grep -q '= 0x0100'; }

# qemu_pid NAME: prints the pid of the domain's QEMU, bypassing libvirtd; fails if there is none
qemu_pid() { pgrep -f "^[^ ]*qemu-system[^ ]* -name guest=$1,"; }

# agent ACTION [PARAMETER=VALUE]...: runs the agent as Pacemaker would, for the resource $instance,
# and returns its exit code; its output is in $tmp/output. "probe" is a monitor with interval 0.
# Names that begin with OCF_ or FERRY_ are exported as they are, others with prefix OCF_RESKEY_.
instance=vm1
agent() (
	action=$1
	shift
	export OCF_RESOURCE_INSTANCE="$instance" OCF_RESKEY_CRM_meta_on_node=node1 \
		OCF_RESKEY_CRM_meta_timeout=60000
	case $action in
	monitor) export OCF_RESKEY_CRM_meta_interval=10000 ;;
	probe) action=monitor ;;
	esac
	for setting; do
		case $setting in
		OCF_* | FERRY_*) export "${setting?}" ;;
		*) export "OCF_RESKEY_$setting" ;;
		esac
	done
	exec sh /run/agent-vm "$action" >"$tmp/output" 2>&1
)

# returns WHAT CODE ACTION [PARAMETER=VALUE]...: asserts that the agent exits with CODE
returns() {
	what=$1 expected=$2
	shift 2
	agent "$@"
	rc=$?
	[ $rc != "$expected" ] || { pass "$what"; return; }
	fail "$what" "$*: exit code $rc, expected $expected; $(cat "$tmp/output")"
}

# expect_output WHAT TEXT...: asserts that the output of the last action contains each TEXT
expect_output() {
	what=$1
	shift
	for text; do
		grep -qF -- "$text" "$tmp/output" && continue
		fail "$what" "no '$text' in: $(cat "$tmp/output")"
		return
	done
	pass "$what"
}

# check WHAT COMMAND...: asserts that COMMAND succeeds
check() {
	what=$1
	shift
	if "$@" >"$tmp/check" 2>&1; then
		pass "$what"
	else
		fail "$what" "$*: $(cat "$tmp/check")"
	fi
}
not() { ! "$@"; }

# is WHAT VALUE EXPECTED
is() { silent "$1" "$([ "$2" = "$3" ] || echo "'$2', expected '$3'")"; }

rm -rf "$tmp"
# shellcheck source=tests/own_root.sh
. "$srcdir/tests/own_root.sh"
if ! own_root "$srcdir" "$builddir"; then
	skip "ocf:ferry:vm with a real libvirtd" "no overlay can be mounted on the root here"
	tap_end
fi
unset TMPDIR
tmp=$(mktemp -d) && chmod 755 "$tmp" || exit 99
hostname node1
ip link set lo up
echo '127.0.0.1 localhost node1' >/etc/hosts

# Hide the host's domains, and unused emulators: libvirt takes seconds to probe each one.
rm -rf /etc/libvirt/qemu /etc/libvirt/nwfilter /etc/libvirt/storage /etc/libvirt/hooks \
	/var/lib/libvirt/qemu/save /var/log/libvirt /var/lib/ferry
find /usr/bin -name 'qemu-system-*' ! -name qemu-system-x86_64 -delete
printf '%s\n' 'auth_unix_rw = "none"' 'auth_unix_ro = "none"' >/etc/libvirt/libvirtd.conf
printf '%s\n' 'security_driver = "none"' 'remember_owner = 0' 'namespaces = []' \
	'cgroup_controllers = []' 'stdio_handler = "file"' >/etc/libvirt/qemu.conf
sed "s|@helper@|$builddir/ferry-vm|" "$srcdir/agents/agent.in" >/run/agent-vm

# The programs call each other in the configured directory. With make distcheck that lies in the
# source tree, which is not private.
# shellcheck disable=SC2016 # for make
sbindir=$(MAKEFLAGS='' make -s -C "$builddir" --eval 'sbindir: ; @echo $(sbindir)' sbindir) &&
	mkdir -p "$sbindir" || exit 99
[ "$(findmnt -n -o TARGET -T "$sbindir")" = / ] || mount -t tmpfs -o mode=755 sbin "$sbindir"
# install_as NAME FILE: there, and in the PATH
install_as() { ln -sf "$2" "$sbindir/$1" && ln -sf "$2" "/usr/local/sbin/$1"; }
install_as ferry-vm "$builddir/ferry-vm"

rm -rf /var/lib/pacemaker/cib/* /var/lib/corosync/*
cat >/etc/corosync/corosync.conf <<EOF
totem {
	version: 2
	cluster_name: virt
	transport: udpu
	token: 30000
}
nodelist {
	node {
		ring0_addr: 127.0.0.1
		name: node1
		nodeid: 1
	}
}
quorum {
	provider: corosync_votequorum
}
EOF
sed '/uname="node[23]"/d; /<primitive/,/<\/primitive>/d; /stonith-enabled/s/true/false/' \
	"$srcdir/tests/lab/node/cib.xml" >/var/lib/pacemaker/cib/cib.xml
chown hacluster: /var/lib/pacemaker/cib/cib.xml
{
	corosync -f &
	until_true 60 corosync-quorumtool && exec pacemakerd -f
} </dev/null >/var/log/cluster.log 2>&1 &
libvirtd_start
until_true 120 cibadmin --query --xpath '//node_state[@join="member"]' >/dev/null 2>&1 ||
	bail_out "the cluster starts" "$(cat /var/log/cluster.log)"
