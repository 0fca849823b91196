# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The Linux guest as a server with a client on the host, and under COLO. Needs FERRY_LAB_BRIDGE.

SERVER_IP=10.79.0.100
SERVER_IMAGE=/var/lib/libvirt/images/vm1.qcow2

# server_xml NAME RESOURCE: print the domain XML, with its disk behind that resource's gate
server_xml() {
	server_nic="<interface type='bridge'><source bridge='br0'/><model type='virtio'/>"
	server_nic="$server_nic<mac address='52:54:00:00:00:01'/></interface>"
	linux_xml "$@" | sed "s|panic=1|& server=$SERVER_IP|; s|</devices>|$server_nic&|"
}

# local_server_xml: the same for vm1, with an image file and libvirt's defaults
local_server_xml() {
	server_xml vm1 r0 | sed "s|<disk type='block'|<disk type='file'|; /error_policy/d
		s|type='raw' cache.*|type='qcow2'/>|
		s|<source dev=.*|<source file='$SERVER_IMAGE'/>|"
}

# server_client_start [reconnect]: the functions client_* of container.sh work for this one too
server_client_start() {
	client_stop
	[ -e "$FERRY_LAB_DIR/bin/linux_client" ] || lab_compile linux_client || return 1
	setsid ip netns exec "$NETNS" "$FERRY_LAB_DIR/bin/linux_client" $SERVER_IP "$@" \
		</dev/null >"$FERRY_LAB_DIR/client.log" 2>&1 &
	echo $! >"$FERRY_LAB_DIR/client.pid"
}

# server_continues: true if the connection goes on until the guest has read back all that it wrote
server_continues() {
	wait_until "the client" 90 client_passed $(($(client_count) + 70)) && no client_is_lost
}

# colo_prepare: give node1 the guest's XML and disk, and both nodes certificates and ssh keys
colo_prepare() {
	linux_build && ssh_up || return 1
	for node in $DATA_NODES; do
		pki_node "$node" && pki_install "$node" qemu || return 1
		on "$node" 'cd /etc/pki/qemu && mkdir -p ferry && cp -p ./*.pem ferry' || return 1
		admin "crm_attribute -N $node -n replication -v 10.78.0.${node#node}" || return 1
	done
	local_server_xml | on -i node1 'mkdir -p /etc/ferry && cat >/etc/ferry/vm1.xml' &&
		on node1 "qemu-img create -q -f qcow2 $SERVER_IMAGE 32M && sync" && on node2 sync
}

# colo_boot [PARAMETER=VALUE]...: configure vm1 on node1. It boots before node2 comes online: under
# TCG, a secondary can crash if the guest's code changes, as it does in a boot.
colo_boot() {
	admin 'crm_standby -N node2 -v on' &&
		on -t 600 node1 "ferry configure vm1 --colo --peer node2 --apply \
			--params 'address_attribute=replication $*'" &&
		wait_until "the guest to boot" 120 server_is_up &&
		admin 'crm_standby -N node2 -D -q'
}

# colo_up [PARAMETER=VALUE]...: the same, and wait until it is protected
colo_up() { colo_boot "$@" && wait_protected node1; }

server_is_up() { ip netns exec "$NETNS" socat -u /dev/null "TCP:$SERVER_IP:7,connect-timeout=1"; }

# colo_phase NODE: print its phase, as in the supervisor's messages
colo_phase() { on "$1" 'cat /run/ferry/colo/vm1.status' | jq -r .self.phase; }
colo_phase_is() { [ "$(colo_phase "$1")" = "$2" ]; }

# wait_phase NODE PHASE
wait_phase() { wait_until "$1 to be $2" 120 colo_phase_is "$1" "$2"; }

# wait_protected PRIMARY: also until Pacemaker has promoted it and could promote the other node
wait_protected() {
	wait_phase "$1" primary && wait_phase "$(peer_of "$1")" secondary &&
		wait_until "the scores" 60 colo_is_promotable "$(peer_of "$1")" &&
		wait_until "the promotion of $1" 60 promoted_on c-vm1 "$1"
}
colo_is_promotable() { [ "$(admin "crm_attribute -N $1 -l reboot -n master-vm1 -G -q")" -gt 0 ]; }

# answers_ipv6 NODE: true if the guest answers that node at its link-local address
answers_ipv6() {
	prints ' [1-9] packets received' on "$1" \
		'busybox ping6 -c 3 -W 2 fe80::5054:ff:fe00:1%br0 | grep "3 packets transmitted"'
}
