# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# drbd: 9
# wants: faults
# With DRBD 9, ferry disk disconnects the Secondary for a moment. A disk or a node fails just
# then, or the command does. The oracles and the recovery are those of t/random.t.

. "${FERRY_LAB:?}/lib.sh"
. "$FERRY_LAB/lib/random.sh"
FERRY_LAB_DISK_MIB=2048
test_lab lifecycle-isolated
guests_up

# at_event COMMAND...: run it while ferry disk is stopped at $event
at_event() { wait_until "$event" 120 injected "$desk" ferry "$event" && "$@"; }
go_on() { continue_helper "$desk" ferry; }

# DRBD finds this before the peer is back, and fails the guest's I/O. So the guest must fail over.
# LVM would scan the suspended device, and so is not asked for the volume's name.
lose_volume() {
	may_boot "$guest" && ledger_may_fail "$guest"
	volume=/dev/vg0/$resource-drbd0
	run "$victim" "dmsetup wipe_table --force $volume"
}

writes_alone() {
	wait_until "the ban" 120 ban_exempts "$home" "$resource" "$home" && ledger_writes "$guest" 5
}

# The monitor would find this within a minute, unless it has just looked.
lose_superblock() {
	volume=/dev/vg0/$resource-drbd0
	run "$victim" "touch /run/ferry/lock/$resource.reading" &&
		break_superblock "$victim" "$volume"
}

fault_failed_disk() { at_event lose_superblock && go_on; }
fault_lost_disk() { at_event lose_volume && go_on; }
fault_flaky_disk() { at_event fail_volume "$victim" && go_on; }
mend_flaky_disk() { mend_failed_disk; }
fault_power() { at_event kill_node "$victim" && { [ "$desk" = "$victim" ] || go_on; }; }
fault_hang() { at_event writes_alone && go_on; }
fault_command() { at_event on_each "$NODES" 'pkill -KILL -x ferry; true'; }

# strike VERB GUEST DESK FAULT VICTIM EVENT: DESK and VICTIM are "primary" or "secondary"
strike() {
	verb=$1 guest=$2 fault=$4 event=$6 delay=0 daemon=$6
	desk=$(ledger_node "$guest")
	victim=$desk
	[ "$3" = primary ] || desk=$(peer_of "$desk")
	[ "$5" = primary ] || victim=$(peer_of "$victim")
	[ "$fault" = none ] || inject "$desk" ferry "$event" stop
	assert_step
}

strike disk vm1 secondary failed_disk primary disk-create
strike grow vm2 secondary lost_disk primary disk-move
strike disk vm2 primary lost_disk primary gates-suspended
strike disk vm3 secondary power primary disk-attach
strike grow vm3 primary power primary disk-isolate
strike grow vm2 secondary power secondary disk-isolate
strike disk vm1 primary none primary -
strike disk vm1 secondary hang primary disk-attach
strike grow vm1 primary command primary gates-suspended
strike grow vm2 secondary flaky_disk secondary disk-extend
assert_replicas
test_end
