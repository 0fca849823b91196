# SPDX-License-Identifier: GPL-2.0-or-later
# lab: three-hosts
# drbd: 9
# As repair-idle.t, while the third of three replicas is away.

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-idle-replicas
{ ssh_up && vg_up && plain_witness node1 vm1 24; } || bail_out "the ordinary guest does not start"
vg_watch
must "convert" convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24
must "it has three replicas" replicas_whole
shorten_stop
must "the guest is stopped" stop_vm
sums=$(replica_sums node1) || bail_out "cannot read the disk"

for role in Primary Secondary; do
	primary=$(nodes_printing "$DATA_NODES" ^Primary 'drbdadm role vm1')
	second=node$((${primary#node} % 3 + 1))
	away=node$((${second#node} % 3 + 1))
	node=$primary good=$second
	[ $role = Primary ] || node=$second good=$primary
	admin "crm_standby -N $away -v on"
	must "$role: the absent node is banned" wait_until "the ban" 60 \
		replicas_exempt "$(printf '%s\n' "$node" "$good" | sort | xargs)"
	wait_dc_idle 120
	sleep 10 # DRBD writes its metadata up to five seconds after a change
	since=$(now_ms)
	break_disk "$node"
	must "$role: its replica is stopped" await_disk_only_on "$good"
	ok "$role: the monitor has found the failure" traced "$since" disk-unreadable "$node"
	admin "crm_standby -N $away -D" >/dev/null
	must "$role: the disk can be replaced" replace_disk "$node"
	must "$role: the absent replica returns" \
		await_disk_only_on "$(printf '%s\n' "$away" "$good" | sort | xargs)"
	repairs "$role: it is repaired" "$node"
	must "$role: all replicas are back" replicas_whole
	is "$role: it has the data" "$(replica_sums "$node")" "$sums"
done

admin 'crm resource start vm1' >/dev/null 2>&1
ok "the guest starts" witness_ticks vg0 5 120
is "nobody was fenced" "$(power_count "$test_start" 'asks: (reboot|off)')" 0
test_end
