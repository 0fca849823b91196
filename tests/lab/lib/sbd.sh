# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # expanded on the node; shared variables
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Two stock nodes as RHEL's manual sets them up without a fence device: SBD with only a watchdog, a
# quorum device, and pcs. node4 is the quorum server, on the cluster network.

sbd_configure() {
	on "$1" 'set -e; rm /usr/sbin/crm
		echo options softdog nowayout=0 >/etc/modprobe.d/softdog.conf
		echo softdog >/etc/modules-load.d/softdog.conf; modprobe softdog
		watchdog=$(ls /dev/watchdog[0-9] | tail -n 1)
		sed -i "s,^SBD_WATCHDOG_DEV=.*,SBD_WATCHDOG_DEV=$watchdog,
			s/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT=15/" /etc/default/sbd
		device="device {\nmodel: net\nvotes: 1\ntimeout: 5000\nsync_timeout: 12000\n"
		device+="net {\nhost: node4\ntls: off\nalgorithm: ffsplit\n}\n}"
		sed -i "s/token: .*/token: 5000/; s/two_node: 1/$device/" \
			/etc/corosync/corosync.conf
		systemctl -q enable sbd corosync-qdevice; sync'
}

# sbd_up: also convert the witness vm1, on node1
sbd_up() {
	on node4 'mkdir -p /run/corosync-qnetd && corosync-qnetd -s off' || return 1
	for node in $DATA_NODES; do
		on -t 300 "$node" 'systemctl stop pacemaker' || return 1
	done
	for node in $DATA_NODES; do
		on "$node" 'systemctl stop corosync' && sbd_configure "$node" || return 1
	done
	on_each "$DATA_NODES" 'systemctl start --no-block corosync-qdevice pacemaker' &&
		wait_cluster_online &&
		admin -t 300 'crm_attribute -n stonith-watchdog-timeout -v 30 &&
			cibadmin --delete --xpath "//primitive[@class=\"stonith\"]"' &&
		prints 'Flags:.*Quorate Qdevice' admin corosync-quorumtool &&
		ssh_up && vg_up && plain_witness node1 vm1 && on -t 600 node1 'ferry setup' &&
		convert_guest node1 vm1 --network 10.78.0.0/24 && vg_watch &&
		on_each "$DATA_NODES" sync && witness_ticks vg0 5
}
