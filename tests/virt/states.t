#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Administrative operations on a domain do not trigger recovery, and stop succeeds in any state.
# shellcheck disable=SC2317 # functions are called by until_true and check

# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
needs x86_64-linux-gnu-as "a guest with a power button" || tap_end

xml=$tmp/vm1.xml
hmp() { virsh qemu-monitor-command vm1 --hmp "$1"; }
state_is() { virsh domstate --reason vm1 | grep -qF "$1"; }
expect_state() { check "the guest is $1" until_true 30 state_is "$1"; }
# start_fresh [PRESSES]: vm1 runs, and powers off after PRESSES shutdown requests
start_fresh() {
	virsh destroy vm1 >/dev/null 2>&1
	button_disk "$tmp/disk" "${1:-1}"
	domain_xml vm1 "<disk type='file'><source file='$tmp/disk'/><target dev='vda'/></disk>
		<panic model='isa'/>" | sed 's,<devices>,<on_crash>preserve</on_crash>&,' >"$xml"
	agent start config="$xml" && until_true 60 booted && return
	bail_out "vm1 boots" "$(cat "$tmp/output")"
}
# expect_monitor WHAT CODE
expect_monitor() {
	returns "$1: monitor" "$2" monitor config="$xml"
	returns "$1: monitor at level 10" "$2" monitor config="$xml" OCF_CHECK_LEVEL=10
}
powered_off() {
	! grep -E 'signal|destroyed' "$tmp/output" && until_true 30 not virsh domid vm1 &&
		tail -n 1 /var/log/libvirt/qemu/vm1.log | grep reason=shutdown
}
# expect_shutdown WHAT PARAMETER...
expect_shutdown() {
	title=$1
	shift
	returns "$title: stop" 0 stop config="$xml" "$@"
	check "$title: the guest has powered off by itself" powered_off
}
expect_memory_kept() {
	returns "$1: with on_full=fail the memory is not discarded" 1 stop config="$xml" \
		stop_mode=checkpoint on_full=fail CRM_meta_timeout=3000
}
# dump: starts a core dump that blocks until dump_end
dump() {
	rm -f "$tmp/core"
	mkfifo "$tmp/core"
	exec 3<>"$tmp/core"
	virsh dump vm1 "$tmp/core" --memory-only >/dev/null 2>&1 3<&- &
	dumping=$!
	expect_state "paused (dumping)"
}
dump_end() {
	cat <&3 >/dev/null &
	wait $dumping
	kill $!
}

start_fresh
dump
expect_monitor "dump" 0
returns "dump: start" 0 start config="$xml"
returns "dump: migrate_to" 1 migrate_to config="$xml" CRM_meta_migrate_target=node2 \
	CRM_meta_timeout=4000
expect_output "it names the job" "busy with a dump job"
expect_memory_kept "dump"
: >/var/lib/ferry/trace/ferry-vm.jsonl
agent stop config="$xml" &
stop_pid=$!
check "dump: a stop waits" until_true 30 grep -q job-awaited /var/lib/ferry/trace/ferry-vm.jsonl
dump_end
check "and succeeds" wait $stop_pid
check "the guest has powered off by itself" powered_off

start_fresh
virsh -q suspend vm1 >/dev/null
expect_monitor "suspend" 190
libvirtd_kill
expect_monitor "suspend, libvirtd is dead" 190
expect_memory_kept "libvirtd is dead"
libvirtd_start
virsh -q resume vm1 >/dev/null
hmp stop >/dev/null
expect_state "paused (unknown)"
expect_monitor "paused behind libvirt's back" 190
expect_output "QEMU was queried" "paused by its user"
virsh -q resume vm1 >/dev/null
kill -STOP "$libvirtd"
returns "libvirtd hangs: monitor at level 10" 190 monitor config="$xml" OCF_CHECK_LEVEL=10 \
	CRM_meta_timeout=3000
kill -CONT "$libvirtd"
check "a block copy begins" virsh blockcopy vm1 vda "$tmp/copy" --wait
expect_monitor "block copy" 0
virsh -q blockjob vm1 vda --abort >/dev/null
echo "<domainbackup mode='pull'><server name='localhost' port='10809'/></domainbackup>" \
	>"$tmp/backup"
check "a backup begins" virsh backup-begin vm1 "$tmp/backup"
expect_monitor "backup" 0
returns "backup: checkpoint" 0 stop config="$xml" stop_mode=checkpoint on_full=fail

start_fresh
hmp 'o/h 0x604 0x2400' >/dev/null	# ACPI S3
expect_state pmsuspended
expect_monitor "pmsuspend" 0
returns "pmsuspend: start" 0 start config="$xml"
expect_shutdown "pmsuspend"

start_fresh
virsh -q suspend vm1 >/dev/null
expect_shutdown "paused by its user"

start_fresh
truncate -s 1M "$tmp/common"
check "a disk is shared with other guests" virsh attach-disk vm1 "$tmp/common" vdb --mode shareable
virsh dumpxml vm1 >"$tmp/common.xml"
returns "shareable disk: validate" 5 validate-all config="$tmp/common.xml" stop_mode=checkpoint \
	OCF_CHECK_LEVEL=10 on_full=fail
returns "without on_full=fail that is a warning" 0 validate-all config="$tmp/common.xml" \
	stop_mode=checkpoint OCF_CHECK_LEVEL=10
expect_output "it names the disk" "vdb is <shareable/>"
expect_shutdown "shareable disk" stop_mode=checkpoint
expect_output "the stop says why" "vdb is <shareable/>"

start_fresh 2
check "an external snapshot" virsh snapshot-create-as vm1 --disk-only --no-metadata \
	--diskspec "vda,file=$tmp/overlay"
expect_monitor "overlay, without DRBD" 0
expect_shutdown "first request ignored, wrong socket" \
	"hypervisor=qemu:///system?socket=/nonexistent"
expect_output "the stop names the overlay" "only in $tmp/overlay"

# A constraint needs its resource.
cibadmin -C -o resources -X '<primitive id="vm1" class="ocf" provider="pacemaker" type="Dummy"/>'
snapshot() { virsh snapshot-create-as vm1 --disk-only --no-metadata --diskspec "vda,file=$tmp/$1"; }
noted() { cibadmin -Q -o constraints | grep -q "operation=.$1. value=.node1:$tmp/$2"; }
crash() { kill -KILL "$(qemu_pid vm1)" && until_true 30 not virsh domid vm1 >/dev/null 2>&1; }
end_watcher() { pkill -x overlay-watcher && until_true 10 not pgrep -r R,S -x overlay-watcher; }
delete_note() { cibadmin -D -X '<rsc_location id="ferry-overlay-vm1"/>'; }
start_fresh
snapshot merged >/dev/null
check "an overlay is noted without a monitor" until_true 10 noted eq merged
virsh blockcommit vm1 vda --active --pivot >/dev/null
crash
returns "QEMU crashes after the pivot: start" 0 start config="$xml"
snapshot top >/dev/null
crash
agent stop config="$xml"
returns "QEMU crashes with an overlay: no start" 1 start config="$xml"
check "and the note has become a ban" noted ne top
delete_note
start_fresh
snapshot kept >/dev/null
sed -i "s,<source file='$tmp/disk',<driver type='qcow2'/><source file='$tmp/kept'," "$xml"
agent stop config="$xml" stop_mode=destroy
returns "an overlay that the XML names: start" 0 start config="$xml"
end_watcher >/dev/null
check "its note stays, because another node's XML may be old" noted eq kept
agent monitor config="$xml"
virsh blockcommit vm1 vda --active --pivot >/dev/null
check "a pivot away from that overlay is noted" until_true 10 noted eq disk
copy() { virsh blockcopy vm1 vda "$tmp/$1" --pivot >/dev/null; }
start_fresh
snapshot named >/dev/null
sed -i "s,$tmp/disk,$tmp/named," "$xml"
virsh blockcommit vm1 vda --active --pivot >/dev/null
check "also if the XML has changed since the boot" until_true 10 noted eq disk
mkdir -p /var/lib/ferry/convert
for switched in true false; do
	start_fresh
	echo "{ \"to_plain\": true, \"disks\": [{ \"source\": \"$tmp/disk\",
		\"dest\": \"$tmp/$switched\", \"switched\": $switched }] }" \
		>/var/lib/ferry/convert/vm1.json
	copy $switched
	end_watcher >/dev/null
	$switched && check "the pivot of a conversion is not noted" not noted eq true
done
check "one by hand during a conversion is" noted eq false
rm /var/lib/ferry/convert/vm1.json
delete_note
start_fresh
end_watcher >/dev/null
copy copied
agent monitor config="$xml"
check "a copy is noted, even if no watcher saw the pivot" until_true 10 noted eq copied
end_watcher >/dev/null
virsh -q "save vm1 $tmp/saved; restore $tmp/saved" >/dev/null
agent monitor config="$xml"
end_watcher >/dev/null
check "the note outlasts QEMU and its watcher, as in a migration" noted eq copied
ln -s copied "$tmp/link"
sed -i "s,$tmp/disk,$tmp/link," "$xml"
agent stop config="$xml" stop_mode=destroy
returns "the XML names the copy by a link: start" 0 start config="$xml"
end_watcher >/dev/null
delete_note
sed -i "s,$tmp/link,$tmp/disk," "$xml"
agent stop config="$xml" stop_mode=destroy
returns "an XML that was edited for the next boot: start" 0 start config="$xml"
agent stop config="$xml" stop_mode=destroy
check "a stop leaves no watcher" not pgrep -r R,S -x overlay-watcher

sed "s,@sbindir@,$builddir," "$srcdir/agents/host/libvirt-hook.in" |
	install -D /dev/stdin /etc/libvirt/hooks/qemu
libvirtd_kill
libvirtd_start
for change in snapshot copy; do
	start_fresh
	end_watcher >/dev/null
	$change unseen-$change >/dev/null
	crash
	returns "a $change and a crash without a watcher: no start" 1 start config="$xml"
	delete_note
done

# An older libvirt has no <source> for a TPM, so the hook is called by hand.
tpm_hook() {
	printf '%s\n' "  <uuid>$(domain_uuid sealed)</uuid>" "<backend type='emulator'>" \
		"<source type='file' path='$tmp/tpm'/>" | /etc/libvirt/hooks/qemu sealed "$1"
}
echo secret >"$tmp/tpm"
install -D /dev/null /run/ferry/tpm/sealed
printf '#!/bin/sh\nrm %s\nexit 1\n' "$tmp/tpm" | install -D /dev/stdin "$tmp/deleter/virsh"
(PATH=$tmp/deleter:$PATH tpm_hook release)
until_true 10 test ! -e "$tmp/tpm" || rm "$tmp/tpm"
tpm_hook prepare 2>/dev/null
check "the hook keeps TPM state that is one file" grep secret "$tmp/tpm"
rm /etc/libvirt/hooks/qemu

start_fresh
agent stop config="$xml" stop_mode=destroy
virsh define "$xml" >/dev/null
agent start domain=vm1
snapshot nightly >/dev/null
check "a defined guest: an overlay is noted" until_true 10 noted eq nightly
virsh blockcommit vm1 vda --active --pivot >/dev/null
check "a defined guest: a backup leaves no note" until_true 10 not noted eq ""
truncate -s 1M "$tmp/data"
virsh attach-disk vm1 "$tmp/data" vdb --persistent >/dev/null
virsh snapshot-create-as vm1 --disk-only --no-metadata --diskspec vda,snapshot=no \
	--diskspec "vdb,file=$tmp/added" >/dev/null
check "the overlay of a disk that was added since the start is noted" until_true 10 noted eq added
virsh blockcommit vm1 vdb --active --pivot >/dev/null
check "until it is merged" until_true 10 not noted eq ""
virsh detach-disk vm1 vdb --config >/dev/null
end_watcher >/dev/null
snapshot rewritten >/dev/null
agent monitor domain=vm1
check "a new watcher is not misled by the rewritten definition" until_true 10 noted eq rewritten
delete_note
virsh blockcommit vm1 vda --active --pivot >/dev/null
check "a pivot back is noted if the other nodes have followed" until_true 10 noted eq disk
agent stop domain=vm1 stop_mode=destroy
virsh undefine vm1 >/dev/null

# leave_reserved IMAGE: as a start does that is killed
leave_reserved() {
	mark="<f:mark xmlns:f='urn:ferry:mark:1' state='reserved' epoch='0'/>"
	sed "s,<devices>,<metadata>$mark</metadata>&,; s,$tmp/disk,$tmp/$1," "$xml" >"$tmp/left.xml"
	virsh create --paused "$tmp/left.xml" >/dev/null
}
leave_reserved backup
returns "a leftover domain without the noted image: no start" 1 start config="$xml"
expect_output "the reason names the image" "latest writes are in"
agent stop config="$xml" stop_mode=destroy
leave_reserved disk
returns "one with that image: start" 0 start config="$xml"
agent stop config="$xml" stop_mode=destroy
delete_note

start_fresh
hmp 'o/b 0x505 1' >/dev/null	# pvpanic
expect_state crashed
expect_monitor "panic" 1
returns "panic: stop" 0 stop config="$xml"

qemu-img create -q -f qcow2 "$tmp/disk" 1M
sed -i "s,<source,<driver type='qcow2'/>&," "$xml"
agent start config="$xml"
{
	virsh snapshot-create-as vm1 one && virsh snapshot-revert vm1 one &&
		virsh snapshot-revert vm1 one && virsh snapshot-delete vm1 one
	echo $? >"$tmp/done"
} >/dev/null &
silent "an internal snapshot is made and reverted to: no monitor fails" "$(
	until [ -s "$tmp/done" ]; do agent monitor config="$xml"; echo $?; done |
		grep -vxE '0|190')"
check "and virsh has succeeded" grep -x 0 "$tmp/done"
kill -KILL "$(qemu_pid vm1)"
until_true 30 not virsh domid vm1 >/dev/null 2>&1
expect_monitor "QEMU was killed" 7

if needs swtpm_setup "a TPM without a gate"; then
	state=/var/lib/libvirt/swtpm/$(domain_uuid vm1)/tpm2/tpm2-00.permall
	domain_xml vm1 "<tpm><backend type='emulator' version='2.0'/></tpm>" >"$xml"
	virsh create "$xml" >/dev/null
	agent stop config="$xml" stop_mode=destroy
	check "the TPM state of a guest that Ferry has not started outlasts a stop" test -s "$state"
	check "with a copy" cmp "$state" /var/lib/ferry/firmware/vm1.*.tpm
	check "and without a definition" not virsh domstate vm1
	agent start config="$xml"
	expect_output "a boot warns of local state" "$state, which is not shared"
	crash
	agent probe config="$xml"
	check "the state outlasts a crash, and a probe copies it" \
		cmp "$state" /var/lib/ferry/firmware/vm1.*.tpm

	virsh create "$xml" >/dev/null
	agent probe config="$xml"
	kill -KILL "$(qemu_pid vm1)"
	until_true 30 not state_is running 2>/dev/null
	check "it also outlasts a crash of a guest that Ferry has only probed" test -s "$state"
	virsh undefine vm1 --keep-tpm >/dev/null

	agent stop config="$xml"
	sed 's,<uuid>.*</uuid>,,' "$xml" >"$tmp/no-uuid.xml"
	virsh create "$tmp/no-uuid.xml" >/dev/null
	agent probe config="$tmp/no-uuid.xml"
	agent stop config="$tmp/no-uuid.xml" stop_mode=destroy
	check "a guest without a UUID gets no lasting definition" not virsh dominfo vm1

	crm_attribute -n maintenance-mode -v true
	cibadmin -R -o resources -X "<resources>
		<primitive id='vm1' class='ocf' provider='ferry' type='vm'>
		<instance_attributes id='a'><nvpair id='c' name='config' value='$xml'/>
		</instance_attributes></primitive></resources>"
	"$builddir/ferry" status >"$tmp/output" 2>&1
	expect_output "ferry status reports it" "not redundant: on node1" "$state"
fi

# stop_all WHAT COMMAND: three guests, then COMMAND, then a stop in each mode, all at the same time
stop_all() {
	for instance in shutdown checkpoint destroy; do
		domain_xml $instance >"$tmp/$instance.xml"
		agent start config="$tmp/$instance.xml" ||
			bail_out "$1: start" "$(cat "$tmp/output")"
	done
	$2
	stops=
	for instance in shutdown checkpoint destroy; do
		agent stop config="$tmp/$instance.xml" stop_mode=$instance CRM_meta_timeout=5000 &
		stops="$stops $instance:$!"
	done
	for each in $stops; do check "$1: stop_mode=${each%:*}" wait "${each#*:}"; done
	check "$1: no QEMU is left" not pgrep -f 'guest=.*,'
}
hang_qemu() { kill -STOP "$(qemu_pid shutdown)" "$(qemu_pid checkpoint)" "$(qemu_pid destroy)"; }
stop_all "QEMU hangs" hang_qemu
stop_all "libvirtd hangs" "kill -STOP $libvirtd"
kill -CONT "$libvirtd"
stop_all "libvirtd is dead" libvirtd_kill

tap_end
