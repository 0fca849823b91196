# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# An interrupted ferry adopt does not restore the guest's memory onto a disk that has changed since.

. "${FERRY_LAB:?}/lib.sh"
test_lab adopt-stale
{ ssh_up && vg_up && guest_build && virtualdomain_up; } || bail_out "db does not run"
wait_until "its utilization" 120 prints hv_memory admin 'cibadmin -Q -o resources'
wait_cluster_idle 120
at=$(locate_resource db)
to=$(peer_of "$at")

limit="disk { size $(on "$at" 'cat /sys/block/drbd5/size')s; }"
on_each "$DATA_NODES" "sed -i.old 's/meta-disk internal;/& $limit/' /etc/drbd.d/db.res"
ferry "$at" adopt db --yes
expect_result "a size that keeps DRBD from growing is named" 6 "remove the option size"
on_each "$DATA_NODES" 'mv /etc/drbd.d/db.res.old /etc/drbd.d/db.res'

# The link fails for a while. Two Primaries that noticed it would have a split brain.
on_each "$DATA_NODES" 'drbdadm net-options --ping-timeout=300 --ko-count=0 db'
inject "$to" ferry resizing stop
on -t 300 "$at" 'ferry adopt db --yes' >"$FERRY_LAB_DIR/adopt" 2>&1 &
must "DRBD is about to be resized" wait_until "that" 120 injected "$to" ferry resizing
cut_link "$to" data
continue_helper "$to" ferry
wait $!
heal_link "$to" data
ok "the loss of the link is reported" prints 'check its connection' cat "$FERRY_LAB_DIR/adopt"
must "the guest writes on" witness_ticks db 5 60
must "the replicas are in sync" wait_until "that" 60 redundant db
wait_cluster_idle 120

since=$(now_ms)
inject "$at" ferry checkpoint-stored kill
ferry "$to" adopt db --yes
expect_result "it is killed while the guest has no QEMU" 1 "left in maintenance"
# On the guest's node, DRBD 8.4 would deadlock if the link had just failed.
ok "the other node has resized DRBD" traced "$since" "$to ferry .* resizing"
ok "... and only that" no traced "$since" "$at ferry .* resizing"
nonce=$(witness_now db | cut -d' ' -f1)
sectors=$(on "$at" 'cat /sys/block/drbd5/size')
ok "its disk is demoted" \
	on "$at" 'ferry-gate close --drbd-resource db --domain db && drbdadm secondary db'
ok "the other node writes to it" on "$to" 'drbdadm primary db &&
	dd if=/dev/zero of=/dev/drbd5 bs=4k seek=300 count=1 oflag=direct status=none &&
	drbdadm secondary db'
since=$(now_ms)
ferry "$to" adopt db
expect_result "run again, it finishes" 0 "^db is managed by Ferry"
expect_result "and warns" 0 "saved memory may be older than its disks"
ok "the memory is not restored" no traced "$since" "$at ferry .* restored"
ok "but it is kept" on "$at" 'test -s /var/lib/ferry/convert/db.save.unused'
for node in $DATA_NODES; do
	ok "the gate on $node has all that a guest may have used meanwhile" \
		on "$node" "test \$(blockdev --getsz /dev/mapper/ferry-db-0) -ge $sectors"
done
ok "the guest boots" wait_until "a reboot" 180 witness_rebooted db "$nonce"
test_end
