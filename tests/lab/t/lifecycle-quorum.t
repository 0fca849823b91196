# SPDX-License-Identifier: GPL-2.0-or-later
# lab: three-hosts
# drbd: 9
# wants: faults
# ferry disk disconnects three replicas from each other. The Primary loses power just then, and the
# command with it. The guest must fail over, and the two survivors must connect again.

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=128
test_lab lifecycle-quorum
{ ssh_up && vg_up && ledger_start node1 vm1; } || bail_out "the ordinary guest does not start"
must "convert" convert_guest node1 vm1 --peer node2 --peer node3 --network 10.78.0.0/24

has_rebooted() { [ "$(ledger_boot vm1)" != "$boot" ]; }
has_two_replicas() { prints peer-disk:UpToDate on "$(ledger_node vm1)" 'drbdsetup status vm1'; }
survivors_with_volume() {
	for node in $NODES; do
		[ "$node" = "$at" ] || on "$node" 'drbdsetup events2 --now vm1' || echo no answer
	done | awk '/^no answer/ { n = -9 }
		/^exists device .* volume:1 / { n++ } END { print n + 0 }'
}

# interrupt EVENT ARGUMENT...: run "ferry disk" on the guest's node, which loses power at EVENT
interrupt() {
	event=$1 at=$(ledger_node vm1) boot=$(ledger_boot vm1)
	shift
	must "$event: the replicas are in order" replicas_whole
	inject "$at" ferry "$event" stop
	on -t 300 "$at" "ferry disk $*" >/dev/null 2>&1 &
	changing=$!
	must "$event: ferry disk $1 gets there" wait_until "that" 120 injected "$at" ferry "$event"
	admin_on "$(peer_of "$at")"
	lose_power "$at"
	wait $changing
	must "$event: the guest boots while $at is away" wait_until "that" 240 has_rebooted
	ok "$event: it reads all of its sectors" ledger_writes vm1
	if [ "$event" = disk-attach ]; then
		is "only one survivor has the new volume" "$(survivors_with_volume)" 1
		ferry "$(ledger_node vm1)" disk "$@"
		expect_result "the command advises --abort" 1 'only --abort'
		ferry "$(ledger_node vm1)" disk "$@" --abort
		expect_result "which does what it can without $at" 1 'have given up sda'
		is "neither has the volume" "$(survivors_with_volume)" 0
		must "the guest still writes" ledger_writes vm1
		# A replica without the volume is refused a promotion, and Pacemaker then stops it.
		! prints 'run: ferry recover vm1' attention >/dev/null ||
			succeeds "it is started as advised" "$(ledger_node vm1)" recover vm1
	fi
	ok "$event: the other survivor replicates it" wait_until "that" 90 has_two_replicas
	must "$event: $at rejoins" replicas_rejoin "$at"
	wait_dc_idle 120
	succeeds "$event: the command goes on" "$(ledger_node vm1)" disk "$@"
}

interrupt disk-isolate grow vm1 vda 20M
interrupt disk-attach add vm1 sda 8M
ok "the replicas are in order" replicas_whole
ok "no acknowledged write is lost" ledger_is_sound vm1
on "$(ledger_node vm1)" 'virsh -q suspend vm1' >/dev/null
sums=$(replica_sums node1) || bail_out "node1 does not answer"
for node in node2 node3; do is "$node has the same data" "$(replica_sums $node)" "$sums"; done
ok "DRBD has seen no split brain" no_split_brain
test_end
