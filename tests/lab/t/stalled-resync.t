# SPDX-License-Identifier: GPL-2.0-or-later
#
# "Stalled resyncs" in doc/design/drbd9.md: slow Secondaries lose their Primary while one is behind.
# lab: three-hosts
# drbd: 9

. "${FERRY_LAB:?}/lib.sh"
test_lab stalled-resync
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
{ convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24 &&
	replicas_whole; } >/dev/null || bail_out "the guest cannot be converted"
start=$(now_ms)

# DRBD reports the loss of a Primary only after this call.
for node in node2 node3; do
	on -i $node 'cat >/usr/local/bin/slow && chmod +x /usr/local/bin/slow &&
		echo -n /usr/local/bin/slow >/sys/module/drbd/parameters/usermode_helper' <<'END'
#!/bin/sh
[ "$1" != disconnected ] || sleep 3
exec /sbin/drbdadm "$@"
END
done

cut_between node1 node3
ok "node3 is banned" wait_until "the ban" 60 replicas_exempt "node1 node2"
ok "and falls behind" witness_ticks vg0 10
cut_link node1 data
ok "node2 is lost too" wait_until "the ban" 60 replicas_exempt node1
heal_between node3 node3
cut_between node2 node1
ok "node3 returns to the Primary" wait_until "a connection" 60 \
	prints_exactly Connected on node1 'drbdadm cstate vm1:node3'
ok "its resync ends" wait_until "the resync" 60 on node3 \
	'drbdsetup events2 --now vm1 | grep -q "conn-name:node1 .*replication:Established"'
ok "and the guest writes on" witness_ticks vg0 30
ok "a block is written only once" on node1 \
	'dd if=/dev/urandom of=/dev/mapper/ferry-vm1-0 bs=4k seek=3000 count=1 oflag=direct'
ok "node3 reconnects before its next monitor" on node3 'drbdadm disconnect --force vm1:node1 &&
	until drbdadm connect vm1:node1; do sleep 0.2; done'
ok "node3 is readmitted" wait_until "the ban" 120 replicas_exempt "node1 node3"
# DRBD 9.3 may drop the new connection once more ("peer request with dagtag ... not found"). So
# compare only when nothing is being written, and DRBD itself calls the replica up to date.
on -t 120 node1 'virsh -q suspend vm1' >/dev/null
ok "it is up to date" wait_until "the replica" 120 on node1 'drbdsetup events2 --now vm1 |
	grep -q "conn-name:node3 .*replication:Established peer-disk:UpToDate"'
wait_until "the ban" 120 replicas_exempt "node1 node3"
ok "it has all writes" vg_replicas_identical node3
[ "$tap_failed" = 0 ] || test_end

# Pacemaker is to promote node3 before DRBD has noticed the loss, as happens with quick fencing.
must "node3 checks its Primary less often" on node3 'drbdsetup net-options vm1 0 --ping-int=25'
witness_ticks vg0 30
wait_dc_idle 120
replicas_fail_over "power loss while node2 is behind" node1 kill_node node1
[ "$tap_failed" = 0 ] || test_end
heal_between node1 node2
ok "node1 rejoins" replicas_rejoin node1
ok "all replicas are back" replicas_whole
ok "and identical" vg_replicas_identical node2 node3
diag "$(matching 'resync-(restarted|forced)|(peer|resync)-awaited' timeline "$start")"
test_end
