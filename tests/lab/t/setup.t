# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# ferry setup on two Debian 13 nodes, beside a running guest. tests/virt/setup.t has the refusals
# and the variants of each file.

. "${FERRY_LAB:?}/lib.sh"
test_lab setup
out=$FERRY_LAB_DIR/setup.out

# setup [OPTION]: runs it on node1; its output is in $out
setup() {
	on -t 600 node1 "ferry setup ${1:-}" >"$out" 2>&1
	rc=$?
	cat "$out"
	return $rc
}

# state: what setup could change, on both nodes
state() {
	for node in $NODES; do
		on "$node" 'find /etc/pki /etc/lvm/*.conf /etc/apparmor.d/local /var/lib/ferry/tls \
				/etc/systemd/system -printf "%p %C@\n" 2>&1 | sort | cksum
			systemctl show -P InvocationID libvirtd-tls.socket \
				virt-guest-shutdown.target'
	done
}

# connects NODE [QUERY]: to the other node's libvirtd
connects() { on "$1" "virsh -c 'qemu+tls://$(peer_of "$1")/system${2:-}' list"; }

# migrates: to the other node, with its memory
migrates() { migrate_vm "$(peer_of "$(locate_resource vm1)")" && witness_since r0 "$test_start"; }

for node in $NODES; do
	# The guest begins with the transport tcp. A stop of libvirt-guests would end it.
	on "$node" 'systemctl -q disable --now libvirt-guests
		echo "auth_tcp = \"none\"" >>/etc/libvirt/libvirtd.conf
		systemctl -q stop libvirtd.service && systemctl start libvirtd-tcp.socket'
	sed 's,/dev/vg0/vm1,/dev/ubdb,; s/192\.0\.2\./10.78.0./' \
		"$FERRY_LAB/../../doc/examples/r0.res" | on -i "$node" 'cat >/etc/drbd.d/r0.res'
done
test_start=$(now_ms)
ferry_up vm1 r0 && lab_wait_healthy || bail_out "the guest does not start"
for node in $NODES; do on "$node" 'systemctl -q is-system-running --wait'; done
before=$(state)

setup >/dev/null
is "without ssh, it names the node" "$? $(grep -c '^error: node2: .*ssh' "$out")" "1 1"
ssh_up || bail_out "root cannot log in"

admin 'crm_attribute -n stonith-enabled -v off'
setup >/dev/null
is "it refuses a cluster without fencing" "$? $(grep -c 'fencing is disabled' "$out")" "6 1"
admin 'crm_attribute -n stonith-enabled -v true'

ok "--dry-run" setup --dry-run
is "it lists the changes of both nodes" "$(grep -c 'enable libvirtd-tls.socket' "$out")" 2
is "nothing has changed so far" "$(state)" "$before"

since=$(now_ms)
ok "setup" setup
none "it has no warning" matching warning cat "$out"
ok "the guest runs on" eval 'witness_ticks r0 5 && witness_since r0 "$test_start"'
is "it gives DRBD a shared secret" "$(grep -c 'add a shared secret' "$out")" 1
is "the same in both kernels" \
	"$(on_each "$NODES" 'drbdsetup show r0' | grep shared-secret | uniq -d | wc -l)" 1
is "in files that only root can read" \
	"$(on_each "$NODES" 'stat -c %a /etc/drbd.d/r0.res' | paste -sd' ')" "600 600"
ok "DRBD has stayed connected" \
	no traced "$since" 'ferry-fence .* banning'
on "$(peer_of "$(locate_resource vm1)")" 'drbdadm disconnect r0 && drbdadm connect r0'
ok "and connects again with it" wait_until "the connection" 120 redundant r0
lab_wait_healthy
ok "tcp still works" on node1 virsh -c qemu+tcp://node2/system list
admin 'crm_resource -r vm1 -d migration_transport' >/dev/null && wait_cluster_idle
ok "it migrates by tls" migrates
for node in $NODES; do
	is "$node: LVM's filter is in force" \
		"$(on "$node" lvmconfig --typeconfig full devices/global_filter 2>/dev/null)" \
		'global_filter=["r|^/dev/mapper/ferry-|","r|^/dev/drbd|"]'
	ok "$node: the TLS socket is enabled" on "$node" systemctl is-enabled libvirtd-tls.socket
done
ok "the certificates also cover the other network" on node1 'for host in node2-data 10.78.0.2; do
	virsh -c qemu+tls://$host/system list || exit; done'

before=$(state)
ok "a second run" setup
is "it has nothing to do" "$(tail -n 1 "$out") $(state)" "Nothing to do. $before"

as_qemu='setpriv --reuid libvirt-qemu --regid libvirt-qemu --clear-groups'
ok "QEMU's user can read its own key" on node1 "mkdir -m 777 /tmp/stolen && cd /tmp/stolen &&
	$as_qemu cp /etc/pki/qemu/client-key.pem clientkey.pem"
ok "but not libvirt's" no on node1 "$as_qemu cat /etc/pki/libvirt/private/clientkey.pem"
# With both CAs the client is content, so that it is the server which refuses.
on node1 'cd /tmp/stolen; cp /etc/pki/qemu/client-cert.pem clientcert.pem
	cat /etc/pki/qemu/ca-cert.pem /etc/pki/CA/cacert.pem >cacert.pem'
ok "libvirtd refuses QEMU's key" no connects node1 '?pkipath=/tmp/stolen'
on node1 'cp /etc/pki/libvirt/clientcert.pem /etc/pki/libvirt/private/clientkey.pem /tmp/stolen'
ok "and accepts libvirt's in its place" connects node1 '?pkipath=/tmp/stolen'

on node2 'ip address add 192.0.2.9/32 dev "$(ls /sys/class/net | grep -vx lo | head -n 1)"'
ok "setup after node2 has got another address" setup
is "only node2 gets new keys, and both daemons restart" \
	"$(grep -c 'make TLS' "$out") $(grep -c '^  restart libvirtd' "$out")" "2 2"
ok "the guest migrates with the new certificates" migrates

on node2 'virsh version >/dev/null; touch /etc/libvirt/hooks/qemu.d/ferry
	systemctl -q disable libvirtd-tls.socket
	systemctl stop virt-guest-shutdown.target
	touch /usr/lib/systemd/system/pacemaker.service.d/ferry.conf'
ok "setup after changes to node2's units and hook" setup
is "it repairs each" "$(sed -n 's/^  \([a-z]* [a-z-]*\).*/\1/p' "$out" | paste -sd,)" \
	"reload systemd,start virt-guest-shutdown,enable libvirtd-tls,reload libvirtd"
setup >/dev/null
is "and only once" "$(tail -n 1 "$out")" "Nothing to do."
none "no action has failed" failed_actions
test_end
