# SPDX-License-Identifier: GPL-2.0-or-later
#
# Like three-replicas.t, with two replicas and a tiebreaker that has no volume group or libvirt.
# lab: three-hosts
# drbd: 9
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab tiebreaker
{ ssh_up && vg_up && on node3 'vgremove -q vg0' >/dev/null && libvirtd_kill node3 &&
	plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
has_quorum() { on "$1" 'drbdsetup show vm1 | grep -E "quorum\s+majority"'; }
set -- --tiebreaker node3 --network 10.78.0.0/24

ok "convert: killed" convert_killed node1 copy-begin vm1 "$@"
ok "convert: aborted" convert_guest node1 vm1 --abort
none "convert: nothing is left" convert_leftovers vm1
ok "convert" convert_guest node1 vm1 "$@" --no-wait
stop_if_failed
ok "convert: all nodes are connected" replicas_whole
is "convert: Pacemaker runs the tiebreaker" "$(locate_resource c-disk-vm1)" "$NODES"
ok "convert: DRBD's quorum is on" has_quorum node1
ferry node2 configure vm1 --apply "$CONVERT_PARAMS"
expect_result "configure agrees with convert" 0 'configured already'
stop_if_failed

start=$(now_ms)
for node in node1 node2; do
	cut_between "$node" node3
	ok "from $node to the tiebreaker: status shows it" \
		replicas_report "on $node, the tiebreaker node3 is not connected"
	ok "from $node to the tiebreaker: the guest writes on" witness_ticks vg0 10
	ok "from $node to the tiebreaker: nobody is banned" replicas_exempt all
	heal_between "$node" node3
done
ok "the tiebreaker is back" replicas_whole
cut_between node1 node2
ok "between the replicas: node2 is banned" wait_until "the ban" 60 replicas_exempt node1
ok "between the replicas: the guest writes on" witness_ticks vg0 10
heal_between node1 node2
ok "between the replicas: it heals" replicas_whole

replicas_isolate_primary
heal_link node1 data
ok "isolated Primary: it heals" replicas_whole

# DRBD calls a handler only once. Without its answer, the monitor must overcome the quorum too.
on node1 'ln -s /bin/false /run/no-handler && echo -n /run/no-handler \
	>/sys/module/drbd/parameters/usermode_helper'
cut_link node1 data
ok "failed handler: the monitor resumes I/O" wait_until "I/O" 90 traced "$start" 'io-resumed' node1
ok "failed handler: the guest writes on" witness_ticks vg0 10
on node1 'echo -n /sbin/drbdadm >/sys/module/drbd/parameters/usermode_helper'
heal_link node1 data
ok "failed handler: it heals" replicas_whole
ok "failed handler: DRBD's quorum is on again" has_quorum node1
ok "the guest has had its memory throughout" witness_since vg0 "$start"
is "nobody has been fenced" "$(power_count 0 'asks: (reboot|off)')" 0
stop_if_failed

# The Primary notices the loss of the tiebreaker first, and that of the other replica much later.
partition() {
	inject node1 ferry-fence begin stop
	cut_link node3 data
	wait_until "the handler" 60 injected node1 ferry-fence begin || bail_out "no handler"
	cut_link node1 all
	continue_helper node1 ferry-fence
	heal_link node3 data
}
replicas_fail_over "partition" node1 partition
ok "partition: node1 rejoins" replicas_rejoin node1
ok "partition: it heals" replicas_whole
stop_if_failed

admin 'crm_standby -N node3 -v on'
ok "standby: the lost tiebreaker is a node attribute" \
	wait_until "the attribute" 60 degradation_is node2 vm1 no-tiebreaker
wait_dc_idle 120
ok "standby: it migrates without the tiebreaker" replicas_migrate node1
replicas_fail_over "power loss without the tiebreaker" node1 kill_node node1
ok "power loss: the survivor's quorum is on" has_quorum node2
admin 'crm_standby -N node3 -D' >/dev/null
ok "power loss: node1 rejoins" replicas_rejoin node1
ok "power loss: it heals" replicas_whole

ssh_up && stop_vm
admin 'crm_resource -r c-disk-vm1 --meta -p target-role -v Unpromoted' >/dev/null
wait_cluster_idle
on node1 'drbdadm disconnect vm1:node2'
repairs "no Primary: a repair connects the replicas" node1 vm1
admin 'crm_resource -r c-disk-vm1 --meta -d target-role; crm -w resource start vm1' >/dev/null 2>&1
ok "no Primary: it heals" replicas_whole

ok "DRBD never had two Primaries" never_two_primaries vm1
ok "DRBD has seen no split brain" no_split_brain
ok "both replicas are identical" vg_replicas_identical
test_end
