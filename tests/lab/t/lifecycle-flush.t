# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# After an interruption, ferry disk disconnects the replicas by force. DRBD 8.4 never completes a
# flush that is in flight then. The disk is made slow, so that the guest nearly always has one.

. "${FERRY_LAB:?}/lib.sh"
test_lab lifecycle-flush
converted_witness_up

must "a flush takes a second" delay_volume node1 0 0 1000

# The slow disk also delays DRBD's resumption after its handler, and a monitor may come just then.
on -i node1 'cat >/root/interfere && setsid -f sh /root/interfere >/dev/null 2>&1' <<'END'
dmesg --follow-new | while read -r line; do
	case $line in
	*'fence-peer helper returned'*) ferry-fence reconcile --drbd-resource vm1 ;;
	esac
done
END

for round in 1 2 3; do
	ferry_killed disk-attach node2 disk add vm1 vdb 4M
	on -t 150 node1 'ferry disk add vm1 vdb 4M --abort' >/dev/null 2>&1
	is "$round: it is undone" $? 0
	must "$round: the guest writes" witness_ticks vg0 3 15
	must "$round: DRBD has seen no split brain" no_split_brain
	must "$round: it is protected again" wait_until "that" 60 is_protected vm1 node1
done
ok "the replicas are identical" vg_replicas_identical
test_end
