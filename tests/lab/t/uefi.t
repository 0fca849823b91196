# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# UEFI variables and TPM state survive a conversion, a migration, a power loss and a checkpoint.

. "${FERRY_LAB:?}/lib.sh"
test_lab uefi
{ ssh_up && vg_up; } || bail_out "cannot prepare the nodes"
[ "$FERRY_LAB_KIND" != stock ] || ok "ferry setup" on -t 600 node1 'ferry setup'
is "an ordinary UEFI guest boots" "$(uefi_start node1)" "state: keys 00 variable 00 tpm 00"
is "it writes a variable and a TPM index" "$(uefi_key node1 w)" "state: keys 01 variable 01 tpm 01"
sed 's,<name>vm1<,<name>other<,
	s,<kernel>.*,<nvram>/var/lib/libvirt/qemu/nvram/vm1_VARS.fd</nvram>,' \
	"$FERRY_LAB/guest/uefi.xml.in" | on -i node2 'virsh -q define /dev/stdin' >/dev/null
ferry node1 convert vm1 --dry-run "$CONVERT_PARAMS"
expect_result "a domain of the peer must not have the same UEFI variables" 5 "'other' here uses"
on node2 'virsh -q undefine --keep-nvram other' >/dev/null
ok "it is converted" convert_guest node1 vm1

replicator() { on "$1" 'pgrep -f "[f]erry-gate replicate"'; }
# replicated NODE: the local files are on DRBD. A new replicator begins by making sure of that.
replicated() {
	replicated_since=$(now_ms)
	on "$1" 'pkill -KILL -f "[f]erry-gate replicate"'
	wait_until "the monitor to restart it" 60 traced "$replicated_since" firmware-watched &&
		no traced "$replicated_since" firmware-saved
}
# is_quiet NODE: the replicator is asleep, and has not woken up since the last call
is_quiet() {
	quiet=$FERRY_LAB_DIR/replicator
	on "$1" "grep '^State\|^voluntary' /proc/$(replicator "$1")/status" >"$quiet.new"
	grep -q sleeping "$quiet.new" && cmp -s "$quiet.new" "$quiet" ||
		{ mv "$quiet.new" "$quiet"; return 1; }
}

migration_suspend node1 vm1
since=$(now_ms)
admin 'crm resource migrate vm1 node2' >/dev/null 2>&1
ok "it migrates" wait_until "vm1 on node2" 180 is_protected vm1 node2
wait_cluster_idle
admin 'crm resource clear vm1' >/dev/null 2>&1
! qemu_loses_writes || ok "until it is resumed, the target's files are not replicated" \
	no traced "$since" 'firmware-(watched|saved)' node2
enter_maintenance
migration_resume node2 vm1
ok "then they are, without a monitor" wait_until "that" 60 traced "$since" firmware-watched node2
admin 'crm configure property maintenance-mode=false' >/dev/null 2>&1
ok "the source's replicator has ended" no replicator node1
ok "the geometry of its SATA disk is filled in" \
	on node2 "virsh dumpxml vm1 | grep \"geometry cyls='32' heads='16' secs='63'\""
since=$(now_ms)
is "it has its memory and its state, and writes again" "$(uefi_key node2 w)" \
	"state: keys 02 variable 02 tpm 02"
ok "the change is saved" wait_until "a save" 30 traced "$since" "node2 .* firmware-saved"
wait_until "the last save" 30 is_quiet node2
ok "completely; and the monitor restarts a dead replicator" replicated node2

# node1 has a forgotten definition, with the image from which the disk was imported.
on node1 'truncate -s 16M /srv/old.img &&
	sed "/<disk/s/block/file/; s|dev=./dev/mapper/ferry-vm1-0.|file=\"/srv/old.img\"|" \
		/etc/ferry/vm1.xml | virsh -q define /dev/stdin &&
	virsh domblklist vm1 | grep -q old' || bail_out "the domain cannot be defined"
admin_on node1
lines=$(uefi_lines node1 | wc -l)
lose_power node2
is "after a power loss it boots on the other node, with both" "$(uefi_wait node1 "$lines")" \
	"state: keys 00 variable 02 tpm 02"
is "and with its gate" "$(guest_disks node1 vm1)" /dev/mapper/ferry-vm1-0
on node1 'virsh -q undefine --nvram --keep-tpm vm1'
rejoin node2 >/dev/null
ok "the cluster recovers" wait_until "redundancy" 180 is_protected vm1 node1
wait_cluster_idle

since=$(now_ms)
is "it writes again" "$(uefi_key node1 w)" "state: keys 01 variable 03 tpm 03"
ok "its variables are still copied after virsh undefine --nvram" \
	wait_until "that" 30 traced "$since" "node1 .* replicate firmware-installed"
admin 'crm_resource -r vm1 -p stop_mode -v checkpoint
	crm_resource -r vm1 --meta -p allow-migrate -v false' >/dev/null && wait_cluster_idle
since=$(now_ms)
admin 'crm resource move vm1 node2' >/dev/null 2>&1
ok "it moves by checkpoint" wait_until "vm1 on node2" 180 eval \
	'is_protected vm1 node2 && traced "$since" "node2 .* restored"'
wait_cluster_idle
is "it has its memory and its state" "$(uefi_key node2 w)" "state: keys 02 variable 04 tpm 04"

# The volume grows, which relocates the replica. Then node1 boots with its outdated files.
since=$(now_ms)
for node in $NODES; do
	on "$node" 'sed -i "/{ size /d" /etc/drbd.d/vm1.res &&
		lvextend -q -L +8M vg0/vm1-drbd0' >/dev/null
done
# At first a partition of 8 GiB prevents the relocation.
on node2 'disk=/dev/mapper/ferry-vm1-0 && head -c 512 $disk >/tmp/mbr &&
	{ head -c 450 /dev/zero; printf "\203\0\0\0\0\10\0\0\0\0\0\1"; head -c 48 /dev/zero
	printf "\125\252"; } | dd of=$disk conv=fsync status=none && drbdadm resize vm1'
ok "the replicator returns after a failed resize" \
	wait_until "the replicator" 60 traced "$since" firmware-watched node2
ok "which has left the gate as it was" no traced "$since" gate-resized node2
on node2 'dd if=/tmp/mbr of=/dev/mapper/ferry-vm1-0 conv=fsync status=none'
ok "the volume grows" wait_until "the resize" 60 traced "$since" "node2 .* gate-resized"
ok "by the new space" \
	on node2 'test $(blockdev --getsize64 /dev/mapper/ferry-vm1-0) -gt 25000000'
wait_until "the resync" 60 redundant vm1
ok "the state has been relocated" replicated node2
ok "without a new save" no traced "$since" firmware-saved
ok "the guest cannot read the old copy" \
	on node2 'grep -aq FERRYFW1 /dev/mapper/ferry-vm1-0; [ $? = 1 ]'
lines=$(uefi_lines node1 | wc -l)
admin 'crm_resource -r vm1 -p stop_mode -v destroy' >/dev/null && wait_cluster_idle
wait_until "node1's gate to grow" 60 traced "$since" "node1 .* gate-resized"
admin 'crm resource move vm1 node1' >/dev/null 2>&1
is "a cold move keeps both" "$(uefi_wait node1 "$lines")" \
	"state: keys 00 variable 04 tpm 04"
wait_cluster_idle

# The replicator hangs, so only the stop can copy the last change.
on node1 "kill -STOP $(replicator node1)"
is "it writes while its replicator hangs" "$(uefi_key node1 w)" "state: keys 01 variable 05 tpm 05"
lines=$(uefi_lines node1 | wc -l)
admin 'crm_resource --restart -r vm1' >/dev/null 2>&1
is "a restart keeps that change" "$(uefi_wait node1 "$lines")" "state: keys 00 variable 05 tpm 05"
wait_cluster_idle

# A paused guest is resumed for its shutdown. This one ignores the request, and is destroyed.
enter_maintenance
on node1 'virsh -q suspend vm1' >/dev/null
since=$(now_ms) lines=$(uefi_lines node1 | wc -l)
agent_timeout=30000
agent_run node1 vm stop config=/etc/ferry/vm1.xml gate=vm1
agent_timeout=
ok "a paused guest is asked to shut down" traced "$since" shutdown-requested
ok "and has a replicator meanwhile" traced "$since" firmware-watched
admin 'crm resource refresh vm1' >/dev/null 2>&1 && wait_cluster_idle
admin 'crm configure property maintenance-mode=false' >/dev/null 2>&1
uefi_wait node1 "$lines" >/dev/null
wait_cluster_idle

at=$(locate_resource vm1)
ssh_up
ok "it is converted back" convert_guest "$at" vm1 --to-plain
lines=$(uefi_lines "$at" | wc -l)
on -t 300 "$at" 'virsh -q destroy vm1 && virsh -q start vm1' >/dev/null
is "and boots with both" "$(uefi_wait "$at" "$lines")" "state: keys 00 variable 05 tpm 05"

# libvirt deletes the TPM state of a guest that is saved without a definition.
for node in $NODES; do on "$node" 'lvremove -q -y vg0' >/dev/null; done
on -t 300 "$at" "set -e; virsh -q destroy vm1; lvcreate -qy -L 16M -n root vg0
	virsh dumpxml vm1 | sed \"s, persistent_state='yes',,\" >/tmp/vm1.xml" >/dev/null
on "$at" 'cat /tmp/vm1.xml' | plain_define "$at" "$(plain_disk vda raw /dev/vg0/root)"
lines=$(uefi_lines "$at" | wc -l)
on -t 300 "$at" 'virsh -q start vm1' >/dev/null
uefi_wait "$at" "$lines" >/dev/null
ok "a conversion in place is killed after the save" \
	convert_killed "$at" checkpoint-stored vm1 --in-place
on "$at" 'rm /var/lib/ferry/convert/vm1.save'
ok "it is aborted without the memory" convert_guest "$at" vm1 --abort
lines=$(uefi_lines "$at" | wc -l)
on -t 300 "$at" 'virsh -q start vm1' >/dev/null
is "the guest still has its TPM state" "$(uefi_wait "$at" "$lines")" \
	"state: keys 00 variable 05 tpm 05"
is "it writes once more" "$(uefi_key "$at" w)" "state: keys 01 variable 06 tpm 06"
for event in checkpoint-stored restored; do
	ok "in place, killed at $event" convert_killed "$at" $event vm1 --in-place
done
ok "run again, it finishes" convert_guest "$at" vm1
is "with the memory, and with both" "$(uefi_key "$at" w)" "state: keys 02 variable 07 tpm 07"
none "and without a definition" on "$at" 'virsh -q list --all --persistent --name | sed /^$/d'

# As if it had been put behind its gate by hand: there is no replica, and one node has the files.
to=$(peer_of "$at")
admin 'crm_resource -r vm1 -p stop_mode -v destroy' >/dev/null && wait_cluster_idle
admin 'crm resource stop vm1' >/dev/null 2>&1 && wait_cluster_idle
enter_maintenance
ok "its replica is erased" on "$at" 'ferry-gate close --drbd-resource vm1 &&
	ferry-drbd owner-init --drbd-resource vm1 --yes'
on "$to" 'rm -rf /var/lib/libvirt/qemu/nvram/vm1_* /var/lib/libvirt/swtpm/*'
admin 'crm resource refresh' >/dev/null 2>&1 && wait_cluster_idle
lines=$(uefi_lines "$to" | wc -l)
admin 'crm resource move vm1 '"$to"'; crm resource start vm1
	crm configure property maintenance-mode=false' >/dev/null 2>&1
is "its first boot on the other node has both" "$(uefi_wait "$to" "$lines")" \
	"state: keys 00 variable 07 tpm 07"
test_end
