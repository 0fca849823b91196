# SPDX-License-Identifier: GPL-2.0-or-later
# lab: stock
# release: trixie
# Watchdog-only SBD with a quorum device, and pcs in place of crm: migration, each link cut, and a
# power loss. A node that its watchdog resets stays off here, until the test boots it.

. "${FERRY_LAB:?}/lib.sh"
NODES="$NODES node4"
test_lab sbd
must "the cluster has SBD, a quorum device and a guest" sbd_up

# scenario NAME: the guest is on $at
scenario() {
	what=$1 since=$(now_ms) nonce=$(witness_now vg0 | cut -d' ' -f1)
	at=$(locate_resource vm1)
	peer=$(peer_of "$at")
	on_each "$DATA_NODES" sync
}

# ends_on NODE: undo the fault
ends_on() {
	restore_nodes
	must "$what: the guest is protected on $1" wait_until "that" 120 is_protected vm1 "$1"
	wait_until "the ban's end" 60 ban_exempts "$1" vm1 ""
	wait_cluster_idle
}

goes_on() {
	ok "$what: the guest writes" witness_ticks vg0 5
	ok "$what: it has kept its memory" witness_since vg0 "$since"
}

fails_over() {
	admin_on "$peer"
	must "$what: the guest boots again" wait_until "that" 120 witness_rebooted vg0 "$nonce"
	ok "$what: by then $at is off" no node_is_on "$at"
	ok "$what: no acknowledged write is lost" no_write_lost vg0 "$nonce" "$peer"
	ends_on "$peer"
}

scenario "pcs resource move"
ok "$what" admin -t 600 "pcs resource move vm1 $peer"
ends_on "$peer"
goes_on

scenario "pcs resource ban"
ok "$what" admin -t 600 "pcs resource ban vm1 $at --wait"
advice=$(attention | sed -n 's/.*; run: //p')
is "$what: ferry status advises pcs" "$advice" "pcs resource clear vm1"
ok "$what: that command works" admin -t 300 "$advice"
ends_on "$peer"
goes_on
ok "ferry verify accepts this fencing" \
	no prints 'fenc' admin -t 300 'ferry verify; test $? -le 2'

scenario "the quorum server is lost"
cut_link node4 cluster
ok "$what: its vote goes" wait_until "that" 60 prints 'Total votes: *2' admin corosync-quorumtool
ok "$what: pcs node standby" admin -t 600 "pcs node standby $at --wait && pcs node unstandby $at"
ends_on "$peer"
goes_on
must "$what: it returns" wait_until "that" 60 prints 'Total votes: *3' admin corosync-quorumtool

scenario "the replication link is cut"
cut_link "$peer" data
ok "$what: the peer is banned" wait_until "the ban" 60 ban_exempts "$peer" vm1 "$at"
goes_on
ok "$what: the peer is not reset" node_is_on "$peer"
ends_on "$at"

scenario "the Secondary is cut off"
admin_on "$at"
cut_link "$peer" all
ok "$what: I/O is suspended" wait_until "that" 60 io_suspended "$at" vm1
goes_on
ok "$what: by then its watchdog has reset it" no node_is_on "$peer"
ok "$what: the handler has waited for that" \
	traced "$since" 'waiting fencing of the peer is in progress' "$at"
ends_on "$at"

scenario "the Primary's cluster link is cut"
cut_link "$at" cluster
fails_over

scenario "the Primary is cut off"
cut_link "$at" all
fails_over

scenario "the Primary loses power"
kill_node "$at"
fails_over

ok "DRBD has seen no split brain" no_split_brain
ok "both replicas are identical" vg_replicas_identical
test_end
