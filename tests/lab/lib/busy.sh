# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A busy cluster: the resource "busy" on node3, whose start lasts until the test ends it.

BUSY_SLEEP='sleep 3001'

# busy_up: configure it, banned from all nodes, unless that is done
busy_up() {
	admin 'cibadmin -Q -o resources | grep -q id=.busy.' || {
		admin -i 'cat >/tmp/busy && crm -F configure load update /tmp/busy' <<-END &&
			primitive busy ocf:heartbeat:Delay \\
				params startdelay=${BUSY_SLEEP#* } stopdelay=0 mondelay=0 \\
				op start interval=0 timeout=3600s op stop interval=0 timeout=60s
			location busy-not-node1 busy -inf: node1
			location busy-not-node2 busy -inf: node2
			location busy-ban busy -inf: node3
			property load-threshold=10000%
		END
			wait_cluster_idle 120
	} && wait_until "Pacemaker to stop throttling" 60 is_unthrottled
}

# While a node is loaded, Pacemaker runs only one action at a time in a cluster of three.
is_unthrottled() {
	for busy_node in $NODES; do
		on "$busy_node" 'grep -a "New throttle mode" /var/log/pacemaker/pacemaker.log |
			tail -n 1 | { ! grep -qE "mode: (medium|high|extreme)"; }' || return 1
	done
}

# busy_move NODE: schedule its start and vm1's migration to NODE in one transition, and wait until
# that start is pending
busy_move() {
	on -t 120 node3 "cibadmin --modify --allow-create -o constraints -X '<constraints>
			<rsc_location id=\"busy-ban\" score=\"0\"/>
			<rsc_location id=\"cli-prefer-vm1\" rsc=\"vm1\" role=\"Started\"
				node=\"$1\" score=\"INFINITY\"/></constraints>' &&
		until pgrep -fx '$BUSY_SLEEP' >/dev/null; do sleep 0.1; done"
}

busy_pending() { on node3 "pgrep -fx '$BUSY_SLEEP'" >/dev/null; }

# busy_end: let the start succeed, and ban the resource again
busy_end() {
	on node3 "cibadmin --modify -o constraints \
			-X '<rsc_location id=\"busy-ban\" score=\"-INFINITY\"/>'
		pkill -fx '$BUSY_SLEEP'"
}
