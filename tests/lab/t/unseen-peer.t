# SPDX-License-Identifier: GPL-2.0-or-later
#
# Pacemaker is stopped everywhere under a running guest, as for an upgrade, and returns on one node.
# The other is unknown to it but still has an UpToDate disk, so it must be fenced if the link fails.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin unseen-peer

at=$(locate_resource vm1)
peer=$(peer_of "$at")
admin_on "$at"
enter_maintenance
for node in "$peer" "$at"; do
	ok "Pacemaker stops on $node" on -t 120 "$node" \
		'pkill -TERM -x pacemakerd && while pgrep -x pacemakerd; do sleep 0.2; done'
done
on -t 300 "$at" "$FERRY_LAB/node/cluster start"
ok "it returns on the guest's node" wait_until "the probes" 120 is_on vm1 "$at"

since=$(now_ms)
autostart "$peer" off
cut_link "$at" data
ok "the Primary bans its peer" wait_until "the ban" 120 ban_exempts "$at" r0 "$at"
is "but has had it fenced first" "$(power_count "$since" "asks: reboot $peer")" 1
ok "I/O resumes" witness_ticks r0 5
test_end
