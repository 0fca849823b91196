# SPDX-License-Identifier: GPL-2.0-or-later
#
# A guest with three replicas loses no write: migration with a node away, each link cut, power loss,
# and a partition of one against two. tiebreaker.t does the same with a diskless third node.
# lab: three-hosts
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab three-replicas
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch

ferry node1 convert vm1 --peer node2 --peer node2
expect_result "a peer that is named twice is refused" 6 'name another node'
ok "convert" convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24
stop_if_failed
ok "convert: it has three replicas" replicas_whole
ferry node3 configure vm1 --apply "$CONVERT_PARAMS"
expect_result "configure agrees with convert" 0 'configured already'

start=$(now_ms)
on node1 'drbdadm detach --force vm1'
ok "failed disk: its resource stops" wait_until "the stop" 120 is_on c-disk-vm1 "node2 node3"
ok "failed disk: the guest has moved" replicas_arrives "$(locate_resource vm1)"
ok "failed disk: with its memory" witness_since vg0 "$start"
none "failed disk: nobody has been fenced" fencing_requests
ok "failed disk: ferry recover" on -t 300 node1 'ferry recover vm1'
ok "failed disk: all replicas are back" replicas_whole
is_on vm1 node2 || replicas_migrate node2 >/dev/null 2>&1
ok "it migrates to node3" replicas_migrate node3
stop_if_failed

start=$(now_ms)
on node3 'virsh -q migrate-setspeed vm1 1'
on -t 400 node3 'ferry migrate vm1 node1' >"$FERRY_LAB_DIR/redirected" 2>&1 &
migrating=$!
must "redirected: it is on its way to node1" \
	wait_until "the pre-copy" 60 traced "$start" precopy-running node3
admin 'crm resource move vm1 node2' >/dev/null 2>&1
ok "redirected: that migration fails" \
	on node3 'virsh -q domjobabort vm1 && virsh -q migrate-setspeed vm1 1000'
ok "redirected: the later move is carried out" replicas_arrives node2
ok "redirected: with its memory" witness_since vg0 "$start"
wait $migrating
ok "redirected: ferry migrate says so" \
	prints 'has gone to node2 instead of node1' cat "$FERRY_LAB_DIR/redirected"
admin 'crm resource clear vm1' >/dev/null 2>&1
wait_cluster_idle 120
ok "redirected: it returns to node3" replicas_migrate node3
stop_if_failed

admin 'crm_standby -N node2 -v on'
ok "standby: status names the node" replicas_report 'less redundant.*peer node2 is not connected'
ok "standby: the monitor bans it" wait_until "the ban" 60 replicas_exempt "node1 node3"
wait_dc_idle 120
start=$(now_ms)
ok "standby: it migrates without node2" replicas_migrate node1
ok "standby: the handoff has waited for no handler" \
	no traced "$start" 'ferry-fence (fence-peer|exclude)'
is "standby: the ban was checked before the gate opened" \
	"$(timeline "$start" node1 | grep -oE 'peer-excluded|gate-opened' | head -n 1)" \
	peer-excluded
diag "$(matching 'takeover (promoted|peer-excluded|handoff-downtime)' timeline)"

# As just after node2 has left. The markers decide whether a monitor writes the ban again.
on node3 'rm -f /run/ferry/fence/vm1.banned'
ok "standby: the ban is missing" on node1 'touch /run/ferry/fence/vm1.banned &&
	cibadmin -D -X "<rsc_location id=\"drbd-fence-by-handler-vm1-c-disk-vm1\"/>"'
# While this holds their lock, the handlers cannot write a ban.
on node1 'touch /run/slow; setsid flock /run/ferry/lock/vm1.fence-update \
	sh -c "while [ -e /run/slow ]; do sleep 1; done" >/dev/null 2>&1 &'
start=$(now_ms)
cut_between node1 node3
ok "standby: the last link fails" wait_until "that" 60 io_suspended node1 vm1
heal_between node1 node3
ok "standby: it returns before any handler has done its work" \
	wait_until "the link" 60 prints_exactly Connected on node1 'drbdadm cstate vm1:node3'
ok "standby: there is still no ban" replicas_exempt all
witness_ticks vg0 5 3 2>/dev/null # This times out, unless DRBD resumes.
ok "standby: the guest does not write without it" io_suspended node1 vm1
on node1 'rm /run/slow'
ok "standby: that bans node2 even so" \
	wait_until "the ban" 60 traced "$start" 'quorum-lost peer-excluded' node1
ok "standby: the guest writes on" witness_ticks vg0 10
admin 'crm_standby -N node2 -D' >/dev/null
ok "standby: all replicas are back" replicas_whole
stop_if_failed

start=$(now_ms)
cut_between node2 node3
ok "between the Secondaries: status shows it" replicas_report 'on node2, peer node3 is not conn'
heal_between node2 node3
on node2 'drbdadm disconnect vm1:node3'
ok "between the Secondaries: StandAlone has a hint" replicas_report '; run: ferry repair vm1'
ferry node1 verify
expect_result "between the Secondaries: verify warns" 1 '^warning \[less-redundant\] vm1'
on node2 'drbdadm connect vm1:node3'
ok "between the Secondaries: it heals" replicas_whole

cut_between node1 node3
ok "to node3: only that is banned" wait_until "the ban" 60 replicas_exempt "node1 node2"
ok "to node3: the guest writes on" witness_ticks vg0 10
ferry node1 check vm1 node3
expect_result "to node3: it cannot move there" 1 'node3 is not connected'

replicas_isolate_primary
heal_between node3 node3
cut_between node2 node1
ok "to node2: node3 is readmitted alone" wait_until "the ban" 240 replicas_exempt "node1 node3"
ok "the guest has had its memory throughout" witness_since vg0 "$start"
is "nobody has been fenced" "$(power_count 0 'asks: (reboot|off)')" 0
stop_if_failed

wait_dc_idle 120
replicas_fail_over "power loss while node2 is behind" node1 kill_node node1
heal_between node1 node2
nonce=$(witness_now vg0 | cut -d' ' -f1)
ok "power loss: the disk is restarted" admin -t 400 \
	'crm --wait resource stop c-disk-vm1 && crm --wait resource start c-disk-vm1'
ok "power loss: two replicas suffice for that" wait_until "a boot" 120 witness_rebooted vg0 "$nonce"
ok "power loss: node1 rejoins" replicas_rejoin node1
ok "power loss: all replicas are back" replicas_whole
stop_if_failed

at=$(locate_resource vm1)
replicas_fail_over "partition" "$at" cut_link "$at" all
ok "partition: $at rejoins" replicas_rejoin "$at"
ok "partition: all replicas are back" replicas_whole

ok "DRBD never had two Primaries" never_two_primaries vm1
ok "DRBD has seen no split brain" no_split_brain
ok "all replicas are identical" vg_replicas_identical node2 node3
ok "--to-plain" convert_guest "$(locate_resource vm1)" vm1 --to-plain
none "--to-plain: no node has the resource" on_each "$NODES" 'find /etc/drbd.d -name vm1.res'
test_end
