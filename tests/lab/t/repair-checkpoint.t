# SPDX-License-Identifier: GPL-2.0-or-later
#
# Memory that was read from a damaged Primary must not return with a checkpoint that DRBD has
# replicated to the side that ferry repair keeps.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab repair-checkpoint
{ ssh_up && volume_store_up vm1; } || bail_out "the guest does not start"
at=$(locate_resource vm1) nonce=$(witness_now r2 | cut -d' ' -f1) since=$(now_ms)
peer=$(peer_of "$at")

on "$at" 'echo damaged |
	dd of="$(drbdadm sh-ll-dev r2/0)" bs=4k seek=500 conv=sync oflag=direct status=none'
ferry "$at" verify --data
expect_result "the comparison finds damage" 2 '\[mismatch\]'
inject "$at" ferry repair-demote
ferry "$at" repair vm1 --keep "$peer" --yes
ok "a repair is killed before the demotion" injected "$at" ferry repair-demote
ferry "$at" status
expect_result "status says why the guest is stopped" 0 "a repair has stopped it"
ferry "$at" repair vm1 --keep "$peer" --yes
expect_result "the next run completes it" 0 '^vm1 is repaired'
ok "the guest was saved" traced "$since" "$at ferry-vm stop checkpoint-stored"
ok "... but it boots" wait_until "that" 30 witness_rebooted r2 "$nonce"
none "no hold is left" matching ferry-hold admin 'cibadmin -Q -o configuration'
test_end
