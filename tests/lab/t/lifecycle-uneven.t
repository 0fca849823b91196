# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry disk is interrupted while only one node has a volume, and the replicas then connect anew.
# DRBD cannot finish that handshake. Until the command is run again, Pacemaker must still be able
# to demote, stop, start and promote the disk.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab lifecycle-uneven
converted_witness_up
shorten_stop
at=node1 peer=node2

show_drbd() { diag "$(on_each "$DATA_NODES" 'drbdsetup events2 --now vm1')"; }

# restart_after_losing NODE
restart_after_losing() {
	is "only one node has the volume" "$(volume_counts)" "1 2"
	admin_on "$(peer_of "$1")"
	lose_power "$1"
	[ "$1" != "$at" ] || swap_nodes
	wait_until "the guest" 180 is_on vm1 "$at"
	must "the guest runs on the survivor" witness_ticks vg0 5 120
	rejoin "$1" >/dev/null && ssh_up
	must "both replicas start" wait_until "that" 120 is_on c-disk-vm1 "node1 node2"
	show_drbd
	admin 'crm resource stop c-disk-vm1' >/dev/null 2>&1
	must "the disk is demoted and stopped" wait_until "that" 120 is_on c-disk-vm1 ""
	admin 'crm resource start c-disk-vm1' >/dev/null 2>&1
	wait_until "the guest" 120 is_on vm1 "$at"
	show_drbd
	must "the guest starts again" witness_ticks vg0 5 120
	ok "the handshake is not repeated" prints StandAlone \
		on_each "$DATA_NODES" 'drbdadm cstate vm1'
	none "no action has failed" failures
	ferry "$at" repair vm1 --keep "$peer" --yes
	expect_result "it is not taken for a split brain" 1 'Different volumes'
	ok "ferry status says how to finish" prints 'ferry disk (add|remove) vm1 vdb' attention
}

is_redundant_again() {
	must "the guest is redundant" wait_until "that" 180 is_protected vm1 "$at"
	wait_until "no ban" 60 ban_exempts "$at" vm1 ""
}

# give_volume_to NODE: "Different volumes" in doc/howto/recover.md
give_volume_to() {
	admin "crm node standby $1" >/dev/null 2>&1
	must "its replica stops" wait_until "that" 120 is_on c-disk-vm1 "$(peer_of "$1")"
	ferry "$at" repair vm1 --node "$1" --files-from "$(peer_of "$1")" --yes
	diag "$output"
	is "it gets the volume" "$(volume_counts)" "2 2"
	admin "crm -w node online $1" >/dev/null 2>&1
	succeeds "the replicas are connected" "$at" repair vm1 --yes
	is_redundant_again
}

# The Secondary is the last to have a volume that is removed.
for round in Secondary:repair Primary:repair Primary Secondary; do
	succeeds "a disk is added" "$at" disk add vm1 vdb 4M
	stop_vm
	ferry_killed disk-detach "$at" disk remove vm1 vdb --yes
	admin 'crm -w resource start vm1' >/dev/null 2>&1
	case ${round%:*} in
	Primary) restart_after_losing "$at" && lacking=$peer ;;
	Secondary) restart_after_losing "$peer" && lacking=$at ;;
	esac
	[ "${round#*:}" != repair ] || give_volume_to "$lacking"
	succeeds "the removal is finished" "$at" disk remove vm1 vdb --yes
	is_redundant_again
done
ok "the replicas are identical" vg_replicas_identical
ok "DRBD has seen no split brain" no_split_brain
test_end
