# SPDX-License-Identifier: GPL-2.0-or-later
# After a migration, the switch learns where the guest is from QEMU's RARP announcement. QEMU sends
# that when the memory has arrived, so it must be queued until the resume. The witness has no
# network driver, and so sends nothing else.

export FERRY_LAB_BRIDGE=1
. "${FERRY_LAB:?}/lib.sh"
test_lab announce

MAC=52:54:00:00:00:01
nic_xml() {
	nic="<interface type='bridge'><source bridge='br0'/><model type='virtio'/>"
	guest_xml "$@" | sed "s|</devices>|$nic<mac address='$MAC'/><rom bar='off'/></interface>&|"
}
# switch_port: print the tap behind which the host's bridge believes the guest to be
switch_port() {
	addresses=$(bridge -n "$NETNS" fdb show br br-mgmt) || return 125
	echo "$addresses" | awk -v mac=$MAC '$1 == mac { print $3 }'
}
is_announced() { prints_exactly "m${1#node}" switch_port; }
migrate_guest() {
	admin "crm_resource --move -r vm1 -N $at -Q" >/dev/null &&
		wait_until "vm1 on $at" 120 is_on vm1 "$at" && wait_cluster_idle 120
}

linux_up vm1 r0 nic_xml || bail_out "the guest does not run"
wait_cluster_idle 120
at=$(locate_resource vm1)
none "the switch does not know the guest" switch_port

at=$(peer_of "$at")
ok "the guest migrates" migrate_guest
ok "the switch has learned its port" wait_until "the announcement" 30 is_announced "$at"

must "the administrator suspends the guest" on "$at" 'virsh -q suspend vm1'
at=$(peer_of "$at")
ok "the paused guest migrates back" migrate_guest
ok "it is not announced while it is paused" is_announced "$(peer_of "$at")"
must "the administrator resumes it" on "$at" 'virsh -q resume vm1'
ok "it is announced at the resume" wait_until "the announcement" 30 is_announced "$at"
test_end
