#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# release: trixie-backports
#
# A Linux guest under COLO serves one TCP connection and writes to its disk, while its nodes lose
# power, freeze, lose their links and go into standby. The client ends at the first lost step.
export FERRY_LAB_BRIDGE=1
# shellcheck source=tests/lab/lib.sh
. "${FERRY_LAB:?}/lib.sh"
test_lab colo

colo_prepare || bail_out "the nodes cannot be prepared"
ok "ferry configure --colo protects the guest" colo_up
server_client_start
server_continues || bail_out "the guest does not serve its client"
is "both nodes listen on the replication address only" \
	"$(for node in $NODES; do on "$node" "ss -Hltn 'sport >= 7900 and sport < 7918'"; done |
		awk '{ sub(/:.*/, "", $4); print $4 }' | sort -u | paste -sd' ')" \
	"10.78.0.1 10.78.0.2"
is "ferry-colo status" "$(on node1 'ferry-colo status vm1' | paste -sd,)" \
	"node1: primary (protected),node2: secondary"
ok "its IPv6 output is blocked" no answers_ipv6 node1
since=$(now_ms)
admin 'crm_resource -r vm1 -p allow_unprotected_output -v true' >/dev/null
ok "it can be allowed" wait_until "that" 60 answers_ipv6 node1
wait_cluster_idle
admin 'crm_resource -r vm1 -d allow_unprotected_output' >/dev/null
ok "and blocked again" wait_until "that" 60 no answers_ipv6 node1
wait_cluster_idle
must "while replication goes on" no traced "$since" ' phase-'

# survives EVENT PRIMARY
survives() {
	ok "$1: the connection, the memory and the disk survive" server_continues
	no client_is_lost >/dev/null || bail_out "$(client_is_lost)"
	ok "$1: the guest runs on $2" wait_until "$2 to be promoted" 60 promoted_on c-vm1 "$2"
}

# returns NODE
returns() {
	heal_all
	rejoin "$1" >/dev/null
	ok "$1 returns, and is synchronized" wait_protected "$(peer_of "$1")"
	ok "the guest is not disturbed by that" server_continues
}

for primary in node1 node2; do
	admin_on "$(peer_of $primary)"
	lose_power $primary
	survives "the primary $primary loses power" "$(peer_of $primary)"
	returns $primary
	ok "IPv6 is still blocked" no answers_ipv6 $primary
done

fencing_fails on
lose_power node2
ok "the primary notices a dead secondary" wait_phase node1 isolated
held=$(client_count)
ok "crm_mon shows that" wait_until "that" 60 on node1 'crm_mon -1A | grep "colo-vm1.*isolated"'
refusals() { grep -c 'node2 refused' "$FERRY_LAB_DIR/power.log"; }
refused_more() { [ "$(refusals)" -gt "$1" ]; }
ok "fencing fails" wait_until "that" 120 refused_more $(($(refusals) + 1))
is "the primary acknowledges nothing until it succeeds" "$(client_count)" "$held"
fencing_fails off
survives "the secondary loses power" node1
returns node2

admin_on node2
autostart node1 off
freeze_node node1
survives "the primary freezes" node2
returns node1

since=$(now_ms)
cut_link node1 data
survives "the replication link is cut" node2
is "the primary has stopped the secondary before going on" "$(timeline "$since" |
	grep -oE 'node1 .* phase-idle|node2 .* disk-recorded vm1: newest' | cut -c1-5 |
	head -n 2 | paste -sd' ')" "node1 node2"
ok "no node was fenced for it" online node1 node2
heal_all
ok "replication resumes with the link" wait_protected node2

# The first request wins, and the lab's power switch makes that node2's.
fencing_fails on node2
autostart node1 off
cut_link node1 cluster
ok "the cluster link is cut, and the secondary is fenced" wait_offline node1
survives "the cluster link is cut" node2
fencing_fails off

# Slowly, so that the faults hit the synchronization.
admin 'crm_resource -r vm1 -p sync_bandwidth -v 1' >/dev/null
heal_all
rejoin node1 >/dev/null
ok "a synchronization begins" wait_phase node2 copying-memory
ok "it shows its progress" wait_until "progress" 60 on node1 \
	'crm_mon -1A | grep -E "ferry-colo-vm1.*copying-memory [1-9]0%"'
is "the secondary is barred from promotion meanwhile" \
	"$(admin 'crm_attribute -N node1 -l reboot -n master-vm1 -G -q')" -1000000
cut_link node1 data
ok "a synchronization that hangs times out" wait_phase node2 unprotected
survives "a hanging synchronization" node2
filter_output node1 vec2 "match ip sport 7900 0xffff $DROP_MESSAGES"
heal_all
ok "the next one begins its TLS handshake" wait_phase node2 copying-memory
ok "which hangs, and times out" wait_phase node2 unprotected
survives "a hanging handshake" node2
unfilter_output node1 vec2
ok "another one begins" wait_phase node2 copying-memory
lose_power node1
survives "the secondary loses power in a synchronization" node2
admin 'crm_resource -r vm1 -d sync_bandwidth' >/dev/null
returns node1

since=$(now_ms)
for node in $NODES; do on "$node" 'pkill -KILL -x colo-supervisor'; libvirtd_kill "$node"; done
ok "the guest needs neither its supervisors nor libvirtd" server_continues
for node in $NODES; do
	libvirtd_start "$node"
	ok "$node gets a new supervisor" wait_until "it" 60 traced "$since" "$node .* supervising"
done
ok "the guest goes on with those" server_continues
ok "replication has gone on" no traced "$since" ' phase-'

on node2 'pkill -KILL -f "[g]uest=vm1,"'
survives "the primary's QEMU is killed" node1
ok "its node becomes the secondary" wait_protected node1
admin 'crm_resource -C' >/dev/null

is "ferry status" "$(status_of vm1 '.node + " " + .state + " " + .redundancy')" \
	"node1 running redundant"
admin 'cibadmin -C -o constraints -X "<rsc_location id=\"home\" rsc=\"c-vm1\" role=\"Promoted\"
	node=\"node1\" score=\"50000\"/>"' >/dev/null
wait_cluster_idle
ferry node2 check vm1
expect_result "a constraint that would bring the guest back is named" 0 "again because of home"
admin 'cibadmin -D -o constraints -X "<rsc_location id=\"home\"/>"' >/dev/null
wait_cluster_idle
ferry node2 migrate vm1
expect_result "ferry migrate" 0 "^vm1 is running on node2"
none "it does not expect the guest to return" matching "will be kept" last_output
ok "the promoted role is moved" wait_protected node2
survives "a move" node2
none "its constraint is cleared" move_constraints

admin 'crm node standby node2' >/dev/null
ok "a standby stops the primary" wait_until "its QEMU to exit" 120 no has_qemu node2
survives "standby" node1
wait_cluster_idle
check_removal node1
expect_result "Ferry cannot be removed under the guest" 1 '^/run/ferry/colo/vm1.uuid$'
check_removal node2
expect_result "but from the node in standby" 0
since=$(now_ms)
admin 'crm node online node2' >/dev/null
wait_until "the supervisor" 60 traced "$since" 'node2 .* phase-starting'
admin 'crm node standby node1' >/dev/null
ok "a standby in a synchronization waits for it" wait_phase node2 unprotected
survives "that standby" node2
admin 'crm node online node1' >/dev/null
ok "the guest is protected again" wait_protected node2
none "no action has failed in the move or the standbys" failed_actions

client_stop
last=$(tail -n 1 "$FERRY_LAB_DIR/client.log" | cut -d' ' -f2)
admin 'crm resource stop c-vm1' >/dev/null
wait_cluster_idle
ok "a stop shuts the guest down" on node2 'grep -a "powering off" /var/log/vm1.console'
for node in $NODES; do
	ok "nothing is left on $node" no on "$node" \
		'pgrep -f "[g]uest=vm1," || pgrep -x colo-supervisor || ls /run/ferry/colo/*'
	counter=$(on "$node" "qemu-img dd -f qcow2 bs=512 count=2 if=$SERVER_IMAGE of=/tmp/head &&
		od -An -tu4 -j520 -N4 /tmp/head")
	ok "the disk of $node has the last acknowledged write" test "${counter:-0}" -ge "$last"
done

admin 'crm node standby node2 && crm resource start c-vm1' >/dev/null
wait_until "the supervisor" 60 on node1 'ferry-colo status vm1 | grep "may have newer disks"'
wait_cluster_idle
ok "the node with the older disk does not start the guest" no has_qemu node1
admin 'crm_resource -M -r c-vm1 -N node1 --promoted' >/dev/null
wait_cluster_idle
ok "a constraint does not make it" no has_qemu node1
admin 'crm resource clear c-vm1' >/dev/null
admin 'crm node online node2' >/dev/null
ok "the node with the newer disk does" wait_protected node2

ok "ferry remove" on -t 600 node2 'ferry remove vm1 --yes'
ok "the older disk cannot be configured by mistake" \
	on node1 'ferry configure vm1 --colo --apply 2>&1 | grep "may have newer disks"'
test_end
