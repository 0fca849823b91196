#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry setup on one node without systemd: its refusals, and the files that it writes. ssh is a
# script here; tests/lab/t/setup.t has two real nodes.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
for tool in lvmconfig jq script; do needs $tool "ferry setup" || tap_end; done

setup() { "$builddir/ferry" setup </dev/null >"$tmp/output" 2>&1; }
state() {
	find /etc/pki /etc/lvm/*.conf /etc/apparmor.d/local /var/lib/ferry/tls \
		-printf '%p %C@\n' 2>&1
}
filter() { lvmconfig --typeconfig full devices/global_filter 2>/dev/null; }
ours='"r|^/dev/mapper/ferry-|","r|^/dev/drbd|"'

# refused WHAT CODE TEXT: there is one error, and no file changes
refused() {
	before=$(state)
	setup
	rc=$?
	silent "refused: $1" "$(
		[ $rc = "$2" ] || echo "exit code $rc"
		[ "$(state)" = "$before" ] || echo "files have changed"
		[ "$(grep -c '^error: ' "$tmp/output")" = 1 ] || echo "not exactly one error"
		grep '^error: ' "$tmp/output" | grep -qF -- "$3" || cat "$tmp/output")"
}

# peers COMMAND: what ssh does; $host is the node
peers() {
	rm -f /usr/bin/ssh
	# shellcheck disable=SC2016 # for the script
	printf '%s\n' '#!/bin/sh' 'for host; do [ "${host#-}" = "$host" ] && break; done' \
		'cat >/dev/null' "$1" >/usr/bin/ssh
	chmod +x /usr/bin/ssh
}
# reply JSON: a command that prints it as the reply of ferry node
reply() { echo "echo '{\"reply\":$1}'"; }

rm -rf /etc/pki /etc/lvm/devices
echo 'devices { }' >/etc/lvm/lvm.conf
echo 'local { }' >/etc/lvm/lvmlocal.conf
mkdir -p /etc/apparmor.d/abstractions /etc/apparmor.d/local/abstractions
echo '#include <local/abstractions/libvirt-qemu>' >/etc/apparmor.d/abstractions/libvirt-qemu
printf '# mine' >/etc/apparmor.d/local/abstractions/libvirt-qemu

refused "stonith-enabled=false" 6 "fencing is disabled"
crm_attribute -n maintenance-mode -v true
crm_attribute -n stonith-enabled -v true
refused "no fence device" 6 "add a stonith resource"
cibadmin -C -o resources -X '<primitive id="fencing" class="stonith" type="fence_dummy"/>'

# Nodes that the cluster has never seen would be fenced.
crm_attribute -n startup-fencing -v false
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
peers 'echo "No route to host" >&2; exit 255'
refused "an unreachable node" 1 "node2: No route to host"
peers 'exit 127'
refused "no second node with Ferry" 5 "a migration needs two nodes"
peers "$(reply '{"hypervisor":true,"QEMU":{"foreign":"/etc/pki/qemu/ca-cert.pem"}}')"
refused "the administrator's certificates on one node" 6 "node2 has your own certificates for QEMU"
peers "$(reply '{"hypervisor":true,"libvirt":{"authority":"rubbish"}}')"
refused "a CA that is none" 1 "node2 has sent an invalid CA"

cibadmin -C -o nodes -X '<node id="3" uname="node3"/>'
cibadmin -C -o nodes -X '<node id="4" uname="node4"/>'
peers "case \$host in node2) $(reply '{"hypervisor":true}') ;; node3) exit 127 ;;
	*) $(reply '{"hypervisor":false}') ;; esac"
before=$(state)
is "--json has the changes, and the nodes that are skipped" \
	"$("$builddir/ferry" setup --dry-run --json 2>/dev/null |
		jq -c '[.code, (.nodes["node1", "node2", "node3", "node4"] |
			.skipped // (.changes | length))]')" \
	'[0,4,0,"Ferry is not installed","libvirt is not installed"]'
for n in 2 3 4; do cibadmin -D -X "<node id=\"$n\" uname=\"node$n\"/>"; done
echo n | script -qec "'$builddir/ferry' setup" /dev/null >"$tmp/output"
expect_output "on a terminal it asks" "make TLS certificates" "[y/N]" "cancelled"
is "neither has changed anything" "$(state)" "$before"

(umask 077 && echo y | script -qec "'$builddir/ferry' setup" /dev/null >"$tmp/output")
expect_output "it goes on after a yes" "Done."
group=$(stat -c %G /var/lib/libvirt/qemu)
is "only QEMU's key is readable for QEMU, whatever the umask" \
	"$(cd /etc/pki && stat -c %a:%G . qemu qemu/server-key.pem libvirt/private/serverkey.pem \
		/var/lib/ferry/tls/libvirt.json | paste -sd' ')" \
	"755:root 755:root 640:$group 600:root 600:root"
is "LVM has the filter" "$(filter)" "global_filter=[$ours]"
is "AppArmor's local file is extended" "$(paste -sd, /etc/apparmor.d/local/abstractions/*qemu)" \
	"# mine,include if exists <abstractions/libvirt-qemu.d/ferry>"
before=$(state)
setup
is "a second run has nothing to do" "$(tail -n 1 "$tmp/output") $(state)" "Nothing to do. $before"

libvirtd_kill
libvirtd --listen </dev/null >>/var/log/libvirtd.log 2>&1 &
until_true 120 virsh version >/dev/null 2>&1
check "libvirt accepts the certificates" virsh -c qemu+tls://node1/system version

key=$(cat /etc/pki/qemu/client-key.pem)
rm /etc/pki/qemu/client-key.pem
setup
is "a lost file is restored" "$(cat /etc/pki/qemu/client-key.pem)" "$key"
echo "another CA" >>/etc/pki/CA/cacert.pem
rm /etc/pki/libvirt/clientcert.pem
before=$(state)
setup
expect_output "an edited file makes the certificates the administrator's" "Keeping your own"
is "and they are not touched" "$(state)" "$before"

echo 'devices { global_filter = "r|main|" }' >/etc/lvm/lvm.conf
rm /etc/lvm/lvmlocal.conf
setup
is "a filter in lvm.conf is extended there" "$(filter)" "global_filter=[$ours,\"r|main|\"]"
echo 'devices { global_filter = [ "a|.*|" ] }' >/etc/lvm/lvmlocal.conf
setup
is "lvmlocal.conf overrides it" "$(filter)" "global_filter=[$ours,\"a|.*|\"]"
expect_output "a pattern that undoes the filter is pointed out" "remove that pattern"

# The file of a host tag overrides both.
echo 'tags { mine { } }' >/etc/lvm/lvm.conf
echo 'devices { global_filter = [ "r|tag|" ] }' >/etc/lvm/lvm_mine.conf
echo 'local { }' >/etc/lvm/lvmlocal.conf
setup
is "an edit without effect fails, and is undone" "$? $(cat /etc/lvm/lvmlocal.conf)" "1 local { }"
echo 'devices { use_devicesfile = 1 }' >/etc/lvm/lvm.conf
mkdir /etc/lvm/devices && : >/etc/lvm/devices/system.devices
setup
expect_output "a devices file needs no filter" "Nothing to do."
tap_end
