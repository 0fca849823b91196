# SPDX-License-Identifier: GPL-2.0-or-later
#
# A guest with an installed Debian (guest/debian) is converted, migrated, checkpointed, grown,
# backed up, failed over and restored. For each request on one TCP connection, it writes a block to
# ext4 and verifies another.
# lab: two-node
# release: trixie

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_BRIDGE=1 FERRY_LAB_DISK_MIB=448
debian=$(nice "$FERRY_LAB/guest/debian") || { echo "Bail out! no image of the guest"; exit 1; }
test_lab installed

debian_start() {
	on -i -t 600 node1 "cat >$IMAGES/vm1.qcow2 && sync" <"$debian" &&
		server_xml vm1 none |
		sed "/<kernel>/d; /<initrd>/d; /<cmdline>/d; /<memory/s/>[0-9]*</>192</
			s|</devices>|$LINUX_CHANNEL&|" |
		plain_define node1 "$(plain_disk vda qcow2 "$IMAGES/vm1.qcow2")" &&
		on -t 120 node1 'virsh -q start vm1'
}
serves() { server_client_start && wait_until "the boot" 600 client_passed 0 && server_continues; }
agent_answers() { wait_until "the guest agent" 120 on "$1" 'virsh -q domtime vm1'; }
protected_on() { wait_until "vm1 on $1" 300 is_protected vm1 "$1" && wait_cluster_idle; }
last_acked() { grep '^[0-9]' "$FERRY_LAB_DIR/client.log" | tail -n 1 | cut -d' ' -f2,3; }
consoles() { on_each "$DATA_NODES" 'cat /var/log/vm1.console'; }

# writes_kept NODE STEP NONCE: the guest has found that step of that boot, and its blocks intact
writes_kept() {
	kept=$(on "$1" "grep -ao 'boot $3 left step.*' /var/log/vm1.console") || return
	echo "acknowledged step $2; $kept"
	echo "$kept" | awk -v step="$2" 'END { exit !(NF == 7 && $5 + 0 >= step && $7 + 0 == 0) }'
}

{ ssh_up && vg_up && debian_start; } || bail_out "the ordinary guest does not start"
must "boot: the guest serves its client" serves
must "boot: its agent answers" agent_answers node1

must "convert: the running guest is converted" convert_guest node1 vm1 --peer node2 --vg vg0
must "convert: Pacemaker has it, and it is redundant" protected_on node1
must "convert: the connection goes on" server_continues

since=$(now_ms)
must "migrate: crm accepts it" admin 'crm resource migrate vm1 node2'
must "migrate: the guest is on node2" protected_on node2
must "migrate: it was a live migration" traced "$since" 'node1 ferry-vm .* token-written'
must "migrate: the connection goes on" server_continues
must "migrate: its agent answers" agent_answers node2

must "checkpoint: stop_mode is set" set_stop_mode checkpoint
since=$(now_ms)
must "checkpoint: the guest stops" stop_vm
must "checkpoint: its QEMU is gone" no on node2 'pgrep qemu-system'
must "checkpoint: crm starts the guest" admin 'crm resource start vm1'
must "checkpoint: it is restored" wait_until "the restore" 180 traced "$since" ' restored vm1'
must "checkpoint: the constraint is cleared" admin 'crm resource clear vm1'
must "checkpoint: it is redundant, and nothing has failed" protected_on node2
must "checkpoint: the connection goes on" server_continues
must "checkpoint: its agent answers" agent_answers node2

succeeds "backup: a full one" node2 backup vm1 /srv
succeeds "grow: its disk is grown" node1 disk grow vm1 vda +8M
must "grow: the connection goes on" server_continues
backed_up=$(last_acked)
succeeds "backup: an incremental one" node2 backup vm1 /srv --incremental
expect_result "backup: ext4 was frozen" 0 'an incremental backup.*were frozen'
must "backup: the connection goes on" server_continues
must "nobody has been fenced" test "$(power_count 0 'asks: (reboot|off)')" = 0

on node2 sync # for the console's log
admin_on node1
lose_power node2
must "power loss: the guest starts on node1" wait_until "the failover" 180 is_on vm1 node1
acked=$(last_acked)
must "power loss: it serves a new connection" serves
must "power loss: no acknowledged write is lost" writes_kept node1 "${acked% *}" "${acked#* }"
client_stop
must "power loss: node2 rejoins" rejoin node2
must "power loss: the guest is redundant again" protected_on node1

ssh_up
# Only what the next boot reports may count.
on node1 'sed -i "s/left step/had left step/" /var/log/vm1.console'
succeeds "restore: over the running guest" node2 restore /srv/vm1/LATEST --yes
must "restore: it serves a new connection" serves
must "restore: it has what was acknowledged before the backup" \
	writes_kept "$(locate_resource vm1)" "${backed_up% *}" "${backed_up#* }"
client_stop

none "its kernel has reported no error" matching 'panic|Oops|EXT4-fs error|I/O error' consoles
ok "DRBD never had two Primaries" never_two_primaries vm1
ok "DRBD has seen no split brain" no_split_brain
ok "both replicas are identical" vg_replicas_identical
test_end
