# SPDX-License-Identifier: GPL-2.0-or-later
#
# The Primary loses its disk and writes only to its peer. Then both nodes crash, and the peer comes
# back in standby. No ban says that the first disk is stale, yet it must not be promoted.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin two-node-failed-disk

at=$(locate_resource vm1)
peer=$(peer_of "$at")
nonce=$(witness_now r0 | cut -d' ' -f1)
enter_maintenance
admin "crm_standby -N $peer -v on"
on "$at" 'drbdadm detach r0'
ok "the monitor finds the failed disk" no on "$at" 'ferry-drbd monitor --drbd-resource r0'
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
is "it is only Consistent" "$(admin 'drbdadm dstate r0')" Consistent/DUnknown
none "the guest does not start on it" locate_resource vm1
admin "crm_standby -N $peer -v off"
ok "the guest boots once the peer's disk is there" \
	wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
ok "the failure is forgotten after the resync" \
	wait_until "the note to go" 60 on "$at" 'test ! -e /var/lib/ferry/drbd/r0.detached'
none "nothing has failed" failures
test_end
