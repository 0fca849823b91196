# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry repair gives the replicas of a lost node to one of another name. With DRBD 9 it then adds a
# third replica, and repairs one of the three.
# lab: three-hosts

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-nodes
{ ssh_up && vg_up && plain_witness node1 vm1 && plain_witness node1 vm2 4; } ||
	bail_out "the ordinary guests do not start"
vg_watch
for vm in vm1 vm2; do
	must "convert $vm" convert_guest node1 $vm --peer node2 --network 10.78.0.0/24
done
since=$(now_ms)

ferry node1 repair vm1 --node node3 --replace node2 --yes
expect_result "a replica that is in use is not replaced" 1 'crm node standby node2'
lose_power node2
must "node2 is lost" await_disk_only_on node1
DATA_NODES="node1 node3"
ferry node1 repair vm1 --yes
expect_result "the command says what it needs" 1 'node2 is offline.*--replace node2'
repairs "node3 takes its place" node1 --node node3 --replace node2
ok "so it does for the second guest" redundant vm2
ok "it replicates over the same network" on node1 'grep -q 10.78.0.3: /etc/drbd.d/vm1.res'
ferry node1 repair --node node3 --replace node2
expect_result "the command can be repeated" 0 '^vm2 needs no repair'
check_replica node3

DATA_NODES="node1 node2 node3"
rejoin node2 && (DATA_NODES=node2 && ssh_up) && wait_dc_idle 120
ok "the old node does not start its replica" is_on c-disk-vm1 "node1 node3"
none "nothing has failed" matching 'error|not installed' failures

if has_drbd9 node1; then
	ferry node1 repair vm1 --node node2 --add --yes
	expect_result "its old volume is no new replica" 1 'node2: /dev/vg0/vm1-drbd0 .*--overwrite'
	on node2 'lvremove -qy vg0/vm1-drbd0' >/dev/null
	repairs "a third replica is added" node1 vm1 --node node2 --add
	ok "none of the three is banned" replicas_exempt all
	check_replica node2

	break_disk node1
	must "one of three disks fails" await_disk_only_on "node2 node3"
	on node1 'lvremove -qy vg0/vm1-drbd0' >/dev/null
	repairs "it is repaired" node3 vm1
	check_replica node1
else
	ferry node1 repair vm1 --node node2 --add --yes
	expect_result "DRBD 8.4 has only two replicas" 1 'needs DRBD 9'
fi
ok "the guest runs" witness_ticks vg0 5
ok "it has kept its memory: $(witness_since vg0 "$since")" witness_since vg0 "$since"
test_end
