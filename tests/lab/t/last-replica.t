# SPDX-License-Identifier: GPL-2.0-or-later
#
# The disk of the only current replica fails, while the other node is in standby. That stops the
# guest, but must not get the node fenced with its other guests, nor lose the writes on that disk.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_lab last-replica
{ ssh_up && vg_up && ledger_start node2 vm1; } || bail_out "the ordinary guest does not start"
must "convert" convert_guest node2 vm1 --network 10.78.0.0/24
start=$(now_ms)
volume=$(on node1 'drbdadm sh-ll-dev vm1/0')
# The migration also gives the guest the error policy that pauses it at a failed write.
admin 'crm node standby node2' >/dev/null 2>&1
must "the peer's replica stops" await_disk_only_on node1
must "the guest writes without it" ledger_writes vm1

enter_maintenance
break_disk node1
must "the disk fails" wait_until "that" 60 prints Diskless on node1 'drbdadm dstate vm1'
agent_run node1 gate stop drbd_resource=vm1 domain=vm1
agent_expect "a gate that is in use is not closed" 1 'cannot flush'
admin 'crm_attribute -n maintenance-mode -D -q'
ok "Pacemaker stops the guest and its disk" await_disk_only_on ""
must "no node was fenced" prints_exactly 0 power_count "$start" killing
none "no stop has failed" matching _stop_ failures

admin 'crm node online node2' >/dev/null 2>&1
must "the peer's replica starts" await_disk_only_on node2
none "the guest does not start on that" locate_resource vm1
ferry node1 repair vm1 --yes
diag "$output"
ok "ferry repair does not take it for the good one" test "$rc" != 0

on node1 "lvchange --refresh $volume"
succeeds "the disk is back, and the guest is recovered" node1 recover vm1
ok "it reads all of its sectors" ledger_writes vm1
ok "it has lost no write" ledger_is_sound vm1
ok "the replicas are in sync" wait_until "that" 60 redundant vm1
ok "they are equal" has_equal_replicas vm1
test_end
