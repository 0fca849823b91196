# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# A disk fails under a stopped guest, so that DRBD makes no request that would show it. It must not
# count as a replica, and must be released for the commands of recover.md.

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-idle
converted_witness_up
shorten_stop
must "the guest is stopped" stop_vm
sums=$(replica_sums node1) || bail_out "cannot read the disk"

for role in Primary Secondary; do
	node=$(nodes_printing "$DATA_NODES" "^$role" 'drbdadm role vm1')
	sleep 10 # DRBD writes its metadata up to five seconds after a change
	since=$(now_ms)
	break_disk "$node"
	must "$role: its replica is stopped" await_disk_only_on "$(peer_of "$node")"
	ok "$role: the monitor has found the failure" traced "$since" disk-unreadable "$node"
	ok "$role: ferry status says what to do" prints 'A failed disk|ferry repair' attention
	must "$role: the disk can be replaced" replace_disk "$node"
	if [ $role = Primary ]; then
		repairs "$role: it is repaired" "$node"
	else
		admin "crm -w node standby $node" >/dev/null 2>&1
		ferry "$node" repair --yes
		expect_result "$role: a repair in standby creates the volume" 1 'is in standby'
		admin "crm node online $node" >/dev/null 2>&1
		must "$role: the resync follows" wait_until "that" 120 redundant vm1
	fi
	is "$role: it has the data" "$(replica_sums "$node")" "$sums"
done

admin 'crm resource start vm1' >/dev/null 2>&1
must "the guest starts" witness_ticks vg0 5 120
wait_dc_idle 120

# The guest's requests to the rest of the disk succeed, which a forced detach would make a panic.
node=$(locate_resource vm1) since=$(now_ms)
must "a superblock fails" break_superblock "$node" /dev/vg0/vm1-drbd0
must "the replica is stopped" await_disk_only_on "$(peer_of "$node")"
ok "the monitor has found the failure" traced "$since" disk-unreadable "$node"
ok "the guest writes on" witness_ticks vg0 5 120
ok "it has kept its memory" witness_since vg0 "$since"
is "nobody was fenced" "$(power_count "$test_start" 'asks: (reboot|off)')" 0
test_end
