# SPDX-License-Identifier: GPL-2.0-or-later
#
# The Primary loses its disk and writes only to its peer. Then both nodes crash, and the peer comes
# back in standby. No ban says that the first disk is stale, yet it must not be promoted.
# Then the administrator gives up the disk of a peer that is in standby.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin two-node-failed-disk

at=$(locate_resource vm1)
peer=$(peer_of "$at")
nonce=$(witness_now r0 | cut -d' ' -f1)
enter_maintenance
admin "crm_standby -N $peer -v on"
on "$at" 'drbdadm detach r0'
ok "the guest continues to write, to the peer" witness_ticks r0 5
for node in $at $peer; do on "$node" sync; done
for node in $at $peer; do lose_power "$node"; done

for node in $at $peer; do boot_node "$node"; done
for node in $at $peer; do on -t 300 "$node" "$FERRY_LAB/node/cluster start"; done
admin_on "$at"
wait_dc_idle 120
admin 'crm_attribute -n maintenance-mode -D -q'
ok "the failed disk starts" wait_until "the disk" 120 is_on c-disk-vm1 "$at"
wait_dc_idle 120
ok "the stale disk cannot be promoted manually" no admin 'drbdadm primary r0'
# DRBD 9 notes the later writes in the metadata of a disk that it detaches; DRBD 8.4 does not.
stale=Consistent
[ "${FERRY_LAB_DRBD:-}" = 8 ] || ! lab_has_drbd9 || stale=Outdated
is "it is only $stale" "$(admin 'drbdadm dstate r0')" "$stale/DUnknown"
none "the guest does not start on it" locate_resource vm1
admin "crm_standby -N $peer -v off"
ok "the guest boots once the peer's disk is there" \
	wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
ok "the replicas are in sync" wait_until "a healthy cluster" 60 healthy

# give_up_peer STATE: the disk of $at is about to start in that state, with $peer in standby
give_up_peer() {
	nonce=$(witness_now r0 | cut -d' ' -f1)
	ok "$1: the disk starts alone" wait_until "the disk" 30 is_on c-disk-vm1 "$at"
	wait_dc_idle 30
	is "$1: it is not promoted" "$(admin 'drbdadm dstate r0')" "$1/DUnknown"
	ok "$1: outdate-peer accepts a member whose disk is stopped" \
		admin 'ferry-fence outdate-peer --drbd-resource r0 --yes'
	ok "$1: the peer is banned" ban_exempts "$at" r0 "$at"
	ok "$1: the guest boots" wait_until "a reboot" 30 witness_rebooted r0 "$nonce"
}
stop_disk() {
	admin 'crm_resource -r c-disk-vm1 --meta -p target-role -v Stopped -Q' >/dev/null &&
		wait_until "the stop" 60 is_on c-disk-vm1 ""
}
start_disk() { admin 'crm_resource -r c-disk-vm1 --meta -d target-role -Q' >/dev/null; }

ok "both disks stop" stop_disk
admin "crm_standby -N $peer -v on"
start_disk
give_up_peer Consistent
admin "crm_standby -N $peer -v off"
ok "the peer catches up" wait_until "a healthy cluster" 60 healthy

enter_maintenance
on "$peer" 'drbdadm disconnect r0'
ok "outdate-peer refuses to give up a promoted peer" on "$peer" \
	'ferry-fence outdate-peer --drbd-resource r0 --yes 2>&1 | grep -q "is promoted"'
on "$peer" 'drbdadm connect r0'
admin 'crm_attribute -n maintenance-mode -D -q'
ok "the replicas connect" wait_until "a healthy cluster" 60 healthy
ok "the ban goes" wait_until "no ban" 60 ban_exempts "$at" r0 ""

admin "crm_standby -N $at -v on"
ok "the guest moves to the peer" wait_until "the move" 60 is_on gate-vm1 "$peer"
admin "crm_standby -N $at -v off"
ok "the replicas are in sync again" wait_until "a healthy cluster" 60 healthy
ok "the ban is removed" wait_until "no ban" 30 ban_exempts "$at" r0 ""
admin "crm_standby -N $at -v on"
ok "a Secondary that leaves is banned" wait_until "the ban" 30 ban_exempts "$at" r0 "$peer"
ok "the Primary's disk stops" stop_disk
admin "crm_standby -N $peer -v on; crm_standby -N $at -v off"
start_disk
give_up_peer Outdated
none "nothing has failed" failures
test_end
