# SPDX-License-Identifier: GPL-2.0-or-later
#
# DRBD 8.4 can ignore its target's report that a resync has ended, and then stays SyncSource with
# the peer banned. That race is rare, so a packet filter withholds the report instead.

. "${FERRY_LAB:?}/lib.sh"
test_begin missed-resync-end
at=$(locate_resource vm1)
peer=$(peer_of "$at")

on "$at" 'drbdadm pause-sync r0'
on "$peer" 'drbdadm invalidate r0'
must "a resync is due" wait_until "that" 30 prints PausedSyncS on "$at" 'drbdadm cstate r0'
must "the peer is banned" wait_until "that" 30 ban_exempts "$at" r0 "$at"
witness_ticks r0 20
# After 52 bytes of IP and TCP come DRBD's magic number, volume 0, and the command P_STATE.
must "its state reports are dropped" on "$at" 'set -e; modprobe -a sch_ingress cls_u32 act_gact
	for link in vec0 vec1 vec2; do
		tc qdisc add dev $link ingress
		tc filter add dev $link ingress protocol ip u32 match u32 0x8620ec20 0xffffffff \
			at 52 match u32 0xe 0xffffffff at 56 action drop
	done'
on "$at" 'drbdadm resume-sync r0'
must "the target finishes" wait_until "that" 60 prints Connected on "$peer" 'drbdadm cstate r0'
is "the source does not" "$(on "$at" 'drbdadm cstate r0')" SyncSource
must "its monitor disconnects them" \
	wait_until "that" 60 traced "$test_start" "$at ferry-drbd monitor resync-restarted"
on "$at" 'for link in vec0 vec1 vec2; do tc qdisc del dev $link ingress; done'
must "the cluster becomes healthy" wait_until "that" 60 healthy
ok "DRBD has corrected itself" prints 'missed the resync finished event' on "$at" dmesg
ok "the ban is lifted" wait_until "that" 30 ban_exempts "$at" r0 ''
ok "the guest has kept its memory" witness_since r0 "$test_start"
ok "the replicas are identical" replicas_identical r0 vm1
test_end
