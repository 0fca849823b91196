# SPDX-License-Identifier: GPL-2.0-or-later
#
# The Secondary of two nodes is fenced and comes back alone, with old data and a CIB without the
# ban. It is not promoted until the administrator follows ferry-fence(8), A LOST PEER.
# The guest then stays there, although the lost node returns with a CIB that has a higher epoch.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin two-node-lost-peer

at=$(locate_resource vm1)
peer=$(peer_of "$at")
nonce=$(witness_now r0 | cut -d' ' -f1)
lose_power "$peer"
ok "the Primary bans its fenced peer" wait_until "the ban" 60 ban_exempts "$at" r0 "$at"
ok "the Primary continues to write alone" witness_ticks r0 5
on "$at" "cibadmin --delete --xpath \"//rsc_location[starts-with(@id, 'drbd-fence-by')]\""
ok "an open gate prevents a demotion" no on "$at" 'ferry-drbd demote --drbd-resource r0'
ok "but that has first restored the deleted ban" ban_exempts "$at" r0 "$at"
# shellcheck disable=SC2016 # expanded on the node
ok "the Primary's CIB gets far ahead" on "$at" 'for i in $(seq 20); do
	crm_attribute --name lab-changes --update $i || exit; done'
ok "that CIB is on disk" wait_until "the CIB" 15 \
	on "$at" 'grep -q "lab-changes. value=.20" /var/lib/pacemaker/cib/cib.xml && sync'
lose_power "$at"

admin_on "$peer"
boot_node "$peer"
on -t 300 "$peer" "$FERRY_LAB/node/cluster start"
ok "the peer gets quorum alone" admin 'corosync-cmapctl -s quorum.cancel_wait_for_all u8 1'
ok "the peer starts its disk" wait_until "the disk" 120 is_on c-disk-vm1 "$peer"
wait_dc_idle 60
ok "the peer's CIB has no ban" ban_exempts "$peer" r0 ""
none "the guest does not start on the stale peer" locate_resource vm1
ferry "$peer" recover vm1
expect_result "ferry recover claims no success" 1 "^error: "
ok "the stale disk cannot be promoted manually" no admin 'drbdadm primary r0'
current="cibadmin --query --scope status | grep -q ferry-cib-current"
ok "its CIB does not pass for current" no admin "$current"
ok "the administrator discards the newer data with outdate-peer" \
	admin 'ferry-fence outdate-peer --drbd-resource r0 --yes'
ok "that has settled the owner records in the CIB" admin "$current"
ok "outdate-cib can be added to it" admin 'ferry-fence outdate-cib --yes'
ok "the guest boots" wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
none "nothing has failed" failures
ok "this CIB outranks the lost node's" admin 'cibadmin --query | grep -qE "admin_epoch=.[0-9]{8}"'

since=$(now_ms)
boot_node "$at"
on -t 120 "$at" "$FERRY_LAB/node/cluster start"
ok "the lost node returns" wait_until "its disk" 30 is_on c-disk-vm1 "node1 node2"
ok "the cluster settles" wait_dc_idle 30
ok "its CIB does not bring its ban back" ban_exempts "$at" r0 "$peer"
is "the guest stays on the data that was chosen" "$(locate_resource vm1)" "$peer"
ok "the split brain is reported" wait_until "the attribute" 60 split_is_published
ssh_up || bail_out "no ssh"
repair() { repair_split_brain "$at" "$peer" && wait_until "the resync" 120 redundant r0; }
ok "the procedures that ferry status names repair it" repair
if [ "$FERRY_LAB_DRBD" = 9 ]; then
	test_cancelled_resync r0 "$at" "$peer"
fi
ok "the guest continues to write" witness_ticks r0 5
ok "it has kept running: $(witness_since r0 "$since")" witness_since r0 "$since"
test_end
