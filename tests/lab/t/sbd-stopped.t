# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# A node that has left in maintenance mode has DRBD up and its watchdog off, so fencing it by SBD
# succeeds without a reset. Its replica must not be promoted later without the writes since then.

. "${FERRY_LAB:?}/lib.sh"
NODES="$NODES node4"
test_lab sbd-stopped
must "the cluster has SBD, a quorum device and a guest" sbd_up
nonce=$(witness_now vg0 | cut -d' ' -f1)
admin_on node1

enter_maintenance
must "node2 leaves the cluster" on -t 300 node2 'systemctl stop pacemaker corosync-qdevice corosync'
cut_link node2 data
must "node1 bans it" wait_until "the ban" 90 ban_exempts node1 vm1 node1
must "the guest writes alone" witness_ticks vg0 10
must "node2 was not reset, and calls its disk UpToDate" \
	prints '^UpToDate/' on node2 'drbdadm dstate vm1'

on node1 sync
kill_node node1
admin_on node2
since=$(now_ms)
on -t 300 node2 'systemctl start corosync-qdevice pacemaker'
must "node2 starts alone" wait_cluster_online node2
admin -t 300 'pcs property set maintenance-mode=false'
must "its handler decides" wait_until "that" 120 \
	traced "$since" 'peer-excluded|while Pacemaker was stopped' node2
must "it refuses" no traced "$since" peer-excluded node2
wait_dc_idle 120

restore_nodes
admin -t 300 'pcs property set maintenance-mode=false'
must "the guest boots when node1 is back" wait_until "that" 120 witness_rebooted vg0 "$nonce"
wait_dc_idle 120
ok "ferry recover starts the refused disk" admin -t 600 'ferry recover vm1'
ok "the guest is protected, on node1" wait_until "that" 120 is_protected vm1 node1
ok "DRBD has seen no split brain" no_split_brain
test_end
