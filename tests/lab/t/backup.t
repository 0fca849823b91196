# SPDX-License-Identifier: GPL-2.0-or-later
#
# Backups of a Linux guest that verifies its disk, with failures of their target, and restores. Then
# a UEFI guest with a TPM is restored into a wiped cluster.
# lab: two-node
# wants: faults
# shellcheck disable=SC2016,SC2154 # expanded on the node; lifecycle_up sets $at and $peer

. "${FERRY_LAB:?}/lib.sh"
export FERRY_LAB_DISK_MIB=128
test_lab backup
lifecycle_up || bail_out "the guest does not start"
succeeds "it gets a disk for data" node1 disk add vm1 vdb 8M
must "node1 has small file systems" on node1 'mkdir /backup /scratch &&
	mount -t tmpfs -o size=100M none /backup && mount -t tmpfs -o size=200M none /scratch'
start=$(now_ms)

write_data() { in_guest "dd if=/dev/urandom of=/dev/vdb bs=4k $* oflag=direct 2>&-" >/dev/null; }
image_sum() { on node1 "qemu-img convert -O raw $1/vdb.qcow2 /run/image && md5sum </run/image"; }
latest() { on node1 'realpath /backup/vm1/LATEST'; }
backups() { on node1 'ls -A /backup/vm1' | sed 's/.*Z-//' | sort | xargs; }
has_no_job() {
	on "$at" 'virsh domjobinfo vm1 | grep -q None && ! find /var/lib/libvirt | grep scratch'
}
# begin_slow [OPTION]..., end_slow: a backup that takes 28 seconds
begin_slow() {
	since=$(now_ms)
	on -t 300 node1 "ferry backup vm1 /backup --bandwidth 1 $*" >"$FERRY_LAB_DIR/slow" 2>&1 &
	slow=$!
	must "a slow backup begins" wait_until "that" 60 traced "$since" export-begin
}
# shellcheck disable=SC2034 # for expect_result
end_slow() { wait $slow; rc=$? output=$(cat "$FERRY_LAB_DIR/slow"); }
migrate() {
	migration_suspend "$at" vm1
	succeeds "the guest migrates" "$at" migrate vm1 "$peer"
	swap_nodes
	migration_resume "$at" vm1
}

# --- a full and two incremental backups
write_data count=1024
sum1=$(gate_sum node1 1)
begin_slow --verify
write_data count=4 seek=100
ok "the guest has written before that disk is copied" no traced "$since" disk-backed-up
end_slow
expect_result "a full backup, with frozen file systems" 0 'is a full backup.*were frozen'
full=$(latest) sum2=$(gate_sum node1 1)
is "it is one point in time, for qemu-img alone" "$(image_sum "$full")" "$sum1"
migrate
succeeds "an incremental one, from the other node" node1 backup vm1 /backup --incremental --verify
second=$(latest)
ok "it has only the change" on node1 "test \$(stat -c %s $second/vdb.qcow2) -lt 65536"
migrate
write_data count=4 seek=1500
sum3=$(gate_sum node1 1)
succeeds "another" node1 backup vm1 /backup --incremental
third=$(latest)
is "qemu-img reads the chain" "$(image_sum "$third")" "$sum3"

# --- failures
begin_slow
on node1 'cat /dev/zero >/backup/filler' 2>/dev/null
end_slow
expect_result "the target fills up" 1 'No space left'
on node1 'rm /backup/filler'
begin_slow --scratch /scratch
on node1 'cat /dev/zero >/scratch/filler' 2>/dev/null
end_slow
expect_result "the scratch directory fills up" 5 'scratch "/scratch"'
ferry_killed disk-backed-up node1 backup vm1 /backup
ok "its job ends" wait_until "that" 30 has_no_job
inject node1 ferry export-begin
ferry node1 backup vm1 /backup
ok "a monitor ends the job of a dead export" wait_until "that" 60 has_no_job
since=$(now_ms)
inject node1 ferry fs-frozen
ferry node1 backup vm1 /backup
ok "and thaws its guest" wait_until "that" 60 traced "$since" 'ferry-vm .*fs-thawed'
begin_slow
migration_suspend node1 vm1
admin 'crm node standby node1' >/dev/null 2>&1
end_slow
expect_result "a standby cancels a backup" 1 'cancelled'
swap_nodes
must "the guest migrates" wait_until "that" 120 is_on gate-vm1 node2
wait_cluster_idle
migration_resume node2 vm1
admin 'crm node online node1' >/dev/null 2>&1
must "it is redundant" wait_until "that" 120 is_protected vm1 node2
ok "no error or reboot: $(witness_since vg0 "$start")" witness_since vg0 "$start"
is "only the complete backups are there" "$(backups)" "1 2 3 LATEST"

# --- restores
flip() {
	on node1 "perl -e 'open F, \"+<$1\"; seek F, 400000, 0; read F, \$c, 1;
		seek F, -1, 1; print F ~\$c'"
}
flip "$full/vdb.qcow2"
ferry node1 restore "$third" --yes
expect_result "a damaged parent is found" 1 'vdb.qcow2 is damaged'
flip "$full/vdb.qcow2"
ferry node1 restore "$third"
expect_result "a restore asks" 2 'OVERWRITE vdb'
ferry node1 restore "$third" --as= --yes
expect_result "a copy needs a name" 2 'requires a value'
ok "the guest is untouched" witness_since vg0 "$start"

restores() {
	succeeds "$1" node1 restore "$2" --yes
	at=$(locate_resource vm1) && peer=$(peer_of "$at")
	is "the disk is as it was" "$(gate_sum "$at" 1)" "$3"
}
succeeds "a disk is lost" node1 disk remove vm1 vdb --yes
ferry_killed disk-attach node1 restore "$full" --yes
restores "the full backup is restored" "$full" "$sum1"
ferry_killed restore-stopped node1 restore "$second" --yes
succeeds "a repair finds no fault" node2 repair vm1
ferry node2 restart vm1
expect_result "a repair and a restart leave it alone" 1 'ferry restore has stopped vm1'
succeeds "a restore is undone" node1 restore "$second" --abort
ok "the guest runs" prints . locate_resource vm1
restores "the second is restored" "$second" "$sum2"

set_stop_mode checkpoint
stop_vm
saved_on=$at
on "$saved_on" "cp -a $STORE /run/store"
succeeds "a stopped guest is backed up" node1 backup vm1 /backup --incremental --keep 3 --verify
is "a new chain begins, and the old one is still needed" "$(backups)" "1 2 3 4 LATEST"
is "it has the data" "$(image_sum "$(latest)")" "$sum2"
ferry_killed disk-restored node1 restore "$third" --yes
ferry node1 restore "$third" --abort
expect_result "it is too late to abort" 1 'no complete data'
since=$(now_ms)
admin "cibadmin --delete-all --force -A \"//nvpair[@name='target-role']\"" && wait_cluster_idle 180
ok "a half-restored guest does not start" prints 'only partly restored' on node1 'ferry status'
ok "nor does it run for a moment" no traced "$since" ' resumed vm1'
admin 'crm resource stop vm1' >/dev/null 2>&1
succeeds "the third is restored" node1 restore "$third" --yes
none "no hold is left" matching ferry-hold admin 'cibadmin -Q -o resources'
on "$saved_on" "cp -a /run/store/. $STORE"
admin 'crm -w resource start vm1' >/dev/null 2>&1
at=$(locate_resource vm1)
is "the disk is as it was" "$(gate_sum "$at" 1)" "$sum3"
ok "the guest boots" witness_ticks vg0 5 120
ok "the old checkpoint has not been resumed" no traced "$since" 'verdict vm1: run-'
set_stop_mode destroy

ferry_killed replica-created node1 restore "$second" --as vm2
succeeds "a copy is given up" node1 restore "$second" --as vm2 --abort
none "nothing is left of it" convert_leftovers vm2
ferry_killed configured node1 restore "$second" --as vm2
ferry node1 restore "$second" --as vm2 --abort
expect_result "one that has its resources is not" 1 'vm2.* --purge'
succeeds "a copy is restored" node1 restore "$second" --as vm2 --yes
admin 'crm -w resource start vm2' >/dev/null 2>&1
is "it runs with that data" \
	"$(on "$(locate_resource vm2)" 'md5sum </dev/mapper/ferry-vm2-1')" "$sum2"
succeeds "it is purged" node2 remove vm2 --purge --yes
succeeds "--keep prunes" node1 backup vm1 /backup --incremental --keep 2
is "the old chain is gone" "$(backups)" "4 5 LATEST"

stop_vm
begin_slow
admin 'crm -w resource stop c-disk-vm1' >/dev/null 2>&1
end_slow
expect_result "a demotion cancels the backup of a stopped guest" 1 'demotes its disk'
none "no action has failed" failures
admin 'crm -w resource start c-disk-vm1' >/dev/null 2>&1
wait_until "no ban" 60 ban_exempts node1 vm1 ""
ferry_killed restore-stopped node1 restore /backup/vm1/LATEST --yes
succeeds "the guest is purged" node2 remove vm1 --purge --yes

# --- UEFI and TPM
on_each "$DATA_NODES" 'rm -f /var/log/vm1.console'
must "a UEFI guest boots" uefi_start node1
must "it is converted" convert_guest node1 vm1
is "it writes a variable and a TPM index" "$(uefi_key node1 w)" "state: keys 01 variable 01 tpm 01"
ferry node1 restore /backup/vm1/LATEST --yes
expect_result "it does not get the backup of its namesake" 6 'is another guest'
succeeds "it is backed up" node1 backup vm1 /backup --incremental --keep 1
is "its namesake's backups are kept" "$(backups)" "1 4 5 LATEST"
uefi_key node1 w >/dev/null
succeeds "the cluster is wiped" node1 remove vm1 --purge --yes
must "... completely" on_each "$DATA_NODES" "rm -rf /var/lib/ferry/* /var/lib/libvirt/swtpm/* \
	/var/lib/libvirt/qemu/nvram/* $IMAGES/vm1.* /var/log/vm1.console"
for node in $DATA_NODES; do replace_disk "$node"; done
succeeds "the guest is restored" node1 restore /backup/vm1/LATEST
admin 'crm resource move vm1 node2; crm -w resource start vm1' >/dev/null 2>&1
is "it has its variable and its TPM index" "$(uefi_wait node2 0)" \
	"state: keys 00 variable 01 tpm 01"
is "nobody has been fenced" "$(power_count 0 'asks: (reboot|off)')" 0
test_end
