# SPDX-License-Identifier: GPL-2.0-or-later
# Migration checks the live domain, so a hot-plugged local disk blocks it without changing anything.
# A node that has lost the XML file still manages the guest, and recreates the file.

. "${FERRY_LAB:?}/lib.sh"
test_begin config

FILE=/etc/ferry/vm1.xml
KEPT=/var/lib/ferry/config/%etc%ferry%vm1.xml
at=$(locate_resource vm1)
to=$(peer_of "$at")
here="--config $FILE --gate r0 --migration-transport tcp --node $at --timeout 180000"
owner_record() { on "$at" 'ferry-drbd owner-show --drbd-resource r0 --json'; }
# refused WORDS COMMAND: COMMAND there fails, and says them
refused() {
	output=$(on -t 240 "$at" "$2" 2>&1) && { echo "it was done"; return 1; }
	printf '%s\n' "$output"
	printf '%s\n' "$output" | grep -q "^ocf-exit-reason:.*$1"
}
# attach_disk TARGET FILE [ELEMENT]: into the running guest
attach_disk() {
	on "$at" "truncate -s 1M $2 && virsh -q attach-device vm1 --live /dev/stdin <<-XML
		<disk type='file' device='disk'><driver name='qemu' type='raw'/><source file='$2'/><target dev='$1' bus='virtio'/>$3</disk>
	XML"
}
delete_config() { on "$1" "rm -f $FILE $KEPT"; }
# logged NODE WORDS: since this test began, by the agent
logged() { on "$1" "tail -n +$2 /var/log/pacemaker/pacemaker.log | grep -q '$3'"; }
log_lines() { on "$1" 'wc -l </var/log/pacemaker/pacemaker.log'; }

enter_maintenance

ok "an image that is only read is plugged in" attach_disk vdw /root/image '<readonly/>'
ok "it is not on $to: the migration fails, and says so" refused \
	"/root/image.*the guest continues on the source" "ferry-vm migrate-to $here --target $to"
is "it runs here" "$(on "$at" 'virsh -q domstate vm1')" running

before=$(owner_record)
ok "a disk that is a file of $at is plugged in" attach_disk vdx /root/disk
ok "the guest is not migrated, with the reason" \
	refused 'live domain cannot be migrated.*vdx.*"/root/disk", outside the gate; use' \
	"ferry-vm migrate-to $here --target $to"
is "its epoch is the same" "$(owner_record)" "$before"
ok "no migration was begun" on "$at" 'test ! -e /var/lib/ferry/move/vm1'
is "it runs here" "$(on "$at" 'virsh -q domstate vm1')" running
ok "and nothing of it is on $to" no on "$to" 'virsh -q domstate vm1'

delete_config "$at"
run_on "$at" "ferry-vm monitor $here"
expect_result "without its file and the kept copy the guest is monitored" 190 \
	"vdx to /root/disk, not to DRBD"
ok "and stopped" on -t 240 "$at" "ferry-vm stop $here --stop-mode destroy"
is "no QEMU is left" "$(on "$at" 'pgrep -cf "[g]uest=vm1,"')" 0
ok "stopped again: nothing to do" on -t 240 "$at" "ferry-vm stop $here"
is "the monitor says that it is not there" \
	"$(on -t 240 "$at" "ferry-vm monitor $here" 2>/dev/null; echo $?)" 7
ok "it cannot be started" refused "No such file.*put the domain's XML there" "ferry-vm start $here"
on "$to" "cat $FILE" | on -i "$at" "cat >$KEPT"
ok "with the kept copy it can" on -t 240 "$at" "ferry-vm start $here"
is "and its file is back, as it was" \
	"$(on "$at" "md5sum <$FILE; stat -c '%a %U' $FILE" | paste -sd' ')" \
	"$(on "$to" "md5sum <$FILE") 600 root"
on node3 'crm_attribute -n maintenance-mode -D; crm_resource -C' >/dev/null 2>&1
ok "the cluster finds it healthy" wait_until "a healthy cluster" 120 healthy
wait_cluster_idle 60

delete_config "$to"
since=$(now_ms)
ok "it migrates to $to, which has no file" migrate_vm "$to"
witness_ticks r0 5
ok "live: $(witness_since r0 "$since")" witness_since r0 "$since"
is "and has the file back, accessible only to root" "$(on "$to" "stat -c '%a %U' $FILE")" "600 root"
ok "which says where it is from" \
	on "$to" "head -n 1 $FILE | grep -q 'Recreated by Ferry from the running domain vm1'"
ok "and is good" \
	on -t 240 "$to" "ferry-vm validate --config $FILE --gate r0 --level 10 --timeout 180000"

on "$at" "echo '<!-- another -->' >>$FILE"
sum=$(on "$at" "md5sum <$FILE")
lines=$(log_lines "$at")
ok "it migrates back to $at, whose file is another now" migrate_vm "$at"
is "which is left as it is" "$(on "$at" "md5sum <$FILE")" "$sum"
ok "and the log reports" wait_until "the warning" 30 \
	logged "$at" "$lines" "vm1: $FILE differs from the XML that the guest was started from"
on node3 'crm resource clear vm1' >/dev/null 2>&1
for node in $DATA_NODES; do guest_xml vm1 r0 | on -i "$node" "cat >$FILE"; done
wait_cluster_idle 60
test_end
