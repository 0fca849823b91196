# SPDX-License-Identifier: GPL-2.0-or-later
#
# What every user does, on two nodes, with the resources and timeouts that `ferry convert` writes:
# convert a running guest, migrate it, put its node into standby, restore it from a checkpoint, and
# lose a node's power. Every tests/check runs this; the suites go into depth.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_lab essentials
{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
vg_watch
pid=$(on node1 cat /run/libvirt/qemu/vm1.pid)

# arrives NODE: wait until vm1 runs there, and the cluster has nothing left to do
arrives() {
	wait_until "vm1 on $1" 120 is_on gate-vm1 "$1" && wait_cluster_idle && is_on vm1 "$1" &&
		promoted_on c-disk-vm1 "$1" && witness_ticks vg0 5
}

ok "convert: the running guest is converted" convert_guest node1 vm1 --peer node2 --vg vg0
ok "convert: Pacemaker has it, and it is redundant" is_protected vm1 node1
is "convert: it has the same QEMU" "$(on node1 cat /run/libvirt/qemu/vm1.pid)" "$pid"
ok "convert: it writes to DRBD" witness_ticks vg0 5
# Without MDF_PEER_FENCING (4), the disk would come up UpToDate after a crash.
! has_drbd9 node1 || ok "convert: DRBD 9's metadata notes the fencing policy" \
	prints '^[[:space:]]+flags 0x.*[4-7C-Fc-f];' \
	on node1 'drbdmeta --force 99 v09 /dev/vg0/vm1-drbd0 internal dump-md'
stop_if_failed
start=$(now_ms)

ok "migrate: crm accepts it" admin 'crm resource migrate vm1 node2'
ok "migrate: the guest runs on node2" arrives node2
ok "migrate: it was a live migration" traced "$start" 'node1 ferry-vm .* token-written'
ok "migrate: it kept its memory" witness_since vg0 "$start"
ok "migrate: the constraint is cleared" admin 'crm resource clear vm1'
ok "migrate: the guest stays" arrives node2
stop_if_failed

since=$(now_ms)
ok "standby: crm accepts it" admin 'crm node standby node2'
ok "standby: the guest runs on node1" arrives node1
ok "standby: it was a live migration" traced "$since" 'node2 ferry-vm .* token-written'
ok "standby: it kept its memory" witness_since vg0 "$since"
ok "standby: the node comes back" admin 'crm node online node2'
ok "standby: the guest is redundant again" wait_until "redundancy" 120 is_protected vm1 node1
stop_if_failed

ok "checkpoint: stop_mode is set" set_stop_mode checkpoint
since=$(now_ms)
ok "checkpoint: the guest stops" stop_vm
ok "checkpoint: its QEMU is gone" no on node1 'pgrep qemu-system'
is "checkpoint: it was saved" "$(checkpoint_count node1)" 1
ok "checkpoint: crm starts the guest" admin 'crm resource start vm1'
ok "checkpoint: it runs" wait_until "the restore" 120 traced "$since" ' restored vm1'
at=$(locate_resource vm1)
peer=$(peer_of "$at")
ok "checkpoint: it is managed and writes" arrives "$at"
ok "checkpoint: it has not rebooted since the conversion" witness_since vg0 "$start"
ok "checkpoint: it is redundant, and nothing has failed" \
	wait_until "redundancy" 120 is_protected vm1 "$at"
is "nobody has been fenced" "$(power_count 0 'asks: (reboot|off)')" 0
stop_if_failed

nonce=$(witness_now vg0 | cut -d' ' -f1)
admin_on "$peer"
lose_power "$at"
ok "power loss: the guest boots on $peer" wait_until "a reboot" 120 witness_rebooted vg0 "$nonce"
ok "power loss: no acknowledged write is lost" no_write_lost vg0 "$nonce" "$peer"
ok "power loss: $at rejoins" rejoin "$at"
ok "power loss: the guest is redundant again" wait_until "redundancy" 180 is_protected vm1 "$peer"

ok "DRBD never had two Primaries" never_two_primaries vm1
ok "allow-two-primaries is off" two_primaries_never_allowed vm1
ok "DRBD has seen no split brain" no_split_brain
ok "both replicas are identical" vg_replicas_identical
test_end
