# SPDX-License-Identifier: GPL-2.0-or-later
#
# With two_node both halves of a split cluster have quorum. No acknowledged write may be lost,
# whichever link fails and however long fencing takes, and I/O must resume without an administrator.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin two-node

scenario() {
	diag "$1 (after $((($(now_ms) - test_start) / 1000)) s)"
	at=$(locate_resource vm1)
	peer=$(peer_of "$at")
	nonce=$(witness_now r0 | cut -d' ' -f1)
	since=$(now_ms)
}

recovers() {
	ok "the replicas are in sync again" wait_until "r0 in sync" 120 redundant r0
	ok "the ban is removed" wait_until "no ban" 60 ban_exempts "$1" r0 ""
	ok "no split brain" no_split_brain
	wait_dc_idle 60
	is "the guest is on $1" "$(locate_resource vm1)" "$1"
	[ "$tap_failed" = 0 ] || test_end
}

fails_over() {
	ok "the guest boots on $peer" wait_until "a reboot" 120 witness_rebooted r0 "$nonce"
	ok "no write is lost: $(no_write_lost r0 "$nonce" "$peer")" \
		no_write_lost r0 "$nonce" "$peer"
	ok "the promotion did not wait" \
		no traced "$since" "$peer ferry-fence fence-peer waiting" "$peer"
	ok "$at is banned" ban_exempts "$peer" r0 "$peer"
}

scenario "the replication link fails"
cut_link "$peer" data
ok "the peer is banned" wait_until "the ban" 60 ban_exempts "$peer" r0 "$at"
ok "I/O resumes" witness_ticks r0 5
ok "the peer cannot be promoted, even by hand" no on "$peer" 'drbdadm primary r0'
heal_all
recovers "$at"
is "nobody was fenced" "$(power_count "$since" 'asks: (reboot|off)')" 0

scenario "the active node loses power"
admin_on "$peer"
lose_power "$at"
fails_over
rejoin "$at"
recovers "$peer"
is "$at was fenced once" "$(power_count "$since" 'asks: (reboot|off)')" 1

# The fencing history now has a success for the peer, which must not count.
scenario "both links fail; fencing fails, then is slow, and the Primary loses"
admin_on "$peer"
fencing_fails on "$at"
fencing_fails on "$peer"
cut_link "$at" all
# Four refusals take longer than DRBD's own handler waits.
ok "fencing fails" wait_until "refusals" 120 power_logged "$since" "$peer refused" 4
ok "I/O stays suspended" io_suspended "$at" r0
ok "the isolated Primary has written no ban" ban_exempts "$at" r0 ""
fencing_fails off "$at"
fails_over
heal_all
recovers "$peer"
is "$at was fenced once" "$(power_count "$since" killing)" 1

scenario "the cluster link fails, then both; the Primary wins"
admin_on "$at"
fencing_fails on "$at"
fencing_fails on "$peer"
cut_link "$peer" cluster
ok "fencing begins" wait_until "a request" 60 power_logged "$since" "asks: reboot $peer" 1
ok "I/O continues while it is replicated" witness_ticks r0 5
cut_link "$peer" data
ok "I/O is suspended when replication fails" wait_until "suspension" 60 io_suspended "$at" r0
heal_link "$peer" data
ok "I/O resumes when the link returns" witness_ticks r0 5
cut_link "$peer" data
ok "I/O is suspended when replication fails again" wait_until "suspension" 60 io_suspended "$at" r0
fencing_fails off "$peer"
ok "I/O resumes when fencing succeeds" witness_ticks r0 5
is "the peer was fenced before I/O resumed" "$(power_count "$since" "killing $peer")" 1
heal_all
recovers "$at"
ok "the guest has kept running: $(witness_since r0 "$since")" witness_since r0 "$since"
fencing_fails off

scenario "the active node shuts down"
admin_on "$peer"
on -t 600 "$at" "$FERRY_LAB/node/cluster stop"
ok "the guest migrates" wait_until "vm1 on $peer" 120 is_on gate-vm1 "$peer"
ok "the guest writes after the migration" witness_ticks r0 5
run_on "$peer" 'ferry-fence fence-peer --drbd-resource r0'
expect_result "the handler accepts a peer that has shut down" 4
is "nobody was fenced" "$(power_count "$since" 'asks: (reboot|off)')" 0
ok "$(never_two_primaries r0)" never_two_primaries r0
test_end
