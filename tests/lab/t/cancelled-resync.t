# SPDX-License-Identifier: GPL-2.0-or-later
#
# "A resync that does not begin" in doc/howto/recover.md, with three replicas.
# two-node-lost-peer.t does the same with two.
# lab: three-hosts
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab cancelled-resync
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
{ convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24 &&
	replicas_whole; } >/dev/null || bail_out "the guest cannot be converted"

test_cancelled_resync vm1 node3 node1
ok "all replicas are back" replicas_whole
ok "and identical" vg_replicas_identical node2 node3
ok "the guest migrates to the victim" replicas_migrate node3
test_end
