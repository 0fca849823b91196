# SPDX-License-Identifier: GPL-2.0-or-later
# Migration checks the live domain, so a hot-plugged local disk blocks it without changing anything.
# A node that has lost the XML file still manages the guest, and recreates the file.

. "${FERRY_LAB:?}/lib.sh"
test_begin config

FILE=/etc/ferry/vm1.xml
KEPT=/var/lib/ferry/config/%etc%ferry%vm1.xml
at=$(locate_resource vm1)
to=$(peer_of "$at")
here="--config $FILE --gate r0 --migration-transport tcp --node $at --timeout 120000"
owner_record() { on "$at" 'ferry-drbd owner-show --drbd-resource r0 --json'; }
# refused PATTERN COMMAND: COMMAND fails on $at with that exit reason
refused() {
	output=$(on -t 240 "$at" "$2" 2>&1) && { echo "it was done"; return 1; }
	printf '%s\n' "$output"
	printf '%s\n' "$output" | grep -q "^ocf-exit-reason:.*$1"
}
# attach_disk TARGET FILE [ELEMENT]: into the running guest
attach_disk() {
	on "$at" "truncate -s 1M $2 && virsh -q attach-device vm1 --live /dev/stdin <<-XML
		<disk type='file' device='disk'><driver name='qemu' type='raw'/>
		<source file='$2'/><target dev='$1' bus='virtio'/>$3</disk>
	XML"
}
delete_config() { on "$1" "rm -f $FILE $KEPT"; }
# logged NODE LINE PATTERN: search Pacemaker's log from that line on
logged() { on "$1" "tail -n +$2 /var/log/pacemaker/pacemaker.log | grep -q '$3'"; }
log_lines() { on "$1" 'wc -l </var/log/pacemaker/pacemaker.log'; }

enter_maintenance

ok "a read-only image is attached" attach_disk vdw /root/image '<readonly/>'
ok "the migration fails because the image is missing on $to" refused \
	"/root/image.*the guest continues on the source" "ferry-vm migrate-to $here --target $to"
is "the guest still runs on the source" "$(on "$at" 'virsh -q domstate vm1')" running

before=$(owner_record)
ok "a disk backed by a local file on $at is attached" attach_disk vdx /root/disk
ok "the guest is not migrated, with the reason" \
	refused 'live domain cannot be migrated.*vdx.*"/root/disk", outside the gate; use' \
	"ferry-vm migrate-to $here --target $to"
is "the owner record is unchanged" "$(owner_record)" "$before"
ok "no migration was begun" on "$at" 'test ! -e /var/lib/ferry/move/vm1'
is "the guest still runs on the source" "$(on "$at" 'virsh -q domstate vm1')" running
none "no domain exists on $to" matching -x vm1 on "$to" 'virsh -q list --all --name'

delete_config "$at"
run_on "$at" "ferry-vm monitor $here"
expect_result "the guest is monitored without its XML file or the cached copy" 190 \
	"vdx to /root/disk, not to DRBD"
ok "the guest is stopped without its XML file" \
	on -t 240 "$at" "ferry-vm stop $here --stop-mode destroy"
is "no QEMU is left" "$(on "$at" 'pgrep -cf "[g]uest=vm1,"')" 0
ok "a second stop succeeds" on -t 240 "$at" "ferry-vm stop $here"
is "the monitor returns 7 for the stopped guest" \
	"$(on -t 240 "$at" "ferry-vm monitor $here" 2>/dev/null; echo $?)" 7
ok "a start without any XML fails" \
	refused "No such file.*put the domain's XML there" "ferry-vm start $here"
on "$to" "cat $FILE" | on -i "$at" "cat >$KEPT"
ok "a start from the cached XML succeeds" on -t 240 "$at" "ferry-vm start $here"
is "the XML file is recreated with its original content" \
	"$(on "$at" "md5sum <$FILE; stat -c '%a %U' $FILE" | paste -sd' ')" \
	"$(on "$to" "md5sum <$FILE") 600 root"
on node3 'crm_attribute -n maintenance-mode -D; crm_resource -C' >/dev/null 2>&1
ok "the guest is healthy after maintenance mode" wait_until "a healthy cluster" 120 healthy
wait_cluster_idle 60

delete_config "$to"
since=$(now_ms)
ok "the guest migrates to $to, which has no file" migrate_vm "$to"
witness_ticks r0 5
ok "the migration was live: $(witness_since r0 "$since")" witness_since r0 "$since"
is "the target has recreated the XML file, accessible only to root" \
	"$(on "$to" "stat -c '%a %U' $FILE")" "600 root"
ok "the recreated XML file names its origin" \
	on "$to" "head -n 1 $FILE | grep -q 'Recreated by Ferry from the running domain vm1'"
ok "the recreated XML file passes validation" \
	on -t 240 "$to" "ferry-vm validate --config $FILE --gate r0 --level 10 --timeout 120000"

on "$at" "echo '<!-- another -->' >>$FILE"
sum=$(on "$at" "md5sum <$FILE")
lines=$(log_lines "$at")
ok "the guest migrates back to $at, whose XML file was edited" migrate_vm "$at"
is "the edited XML file is not overwritten" "$(on "$at" "md5sum <$FILE")" "$sum"
ok "the log reports that the XML file differs" wait_until "the warning" 30 \
	logged "$at" "$lines" "vm1: $FILE differs from the XML that the guest was started from"
on node3 'crm resource clear vm1' >/dev/null 2>&1
for node in $DATA_NODES; do guest_xml vm1 r0 | on -i "$node" "cat >$FILE"; done
wait_cluster_idle 60
test_end
