#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# How the agent identifies the domain and QEMU process of its resource.
# shellcheck disable=SC2317 # functions are called by until_true and check

# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"

xml=$tmp/vm1.xml
# start_fresh [virsh]: vm1 runs from an unedited file, started by the agent or by virsh
start_fresh() {
	virsh destroy vm1 >/dev/null 2>&1
	rm -rf /run/ferry/guest /var/lib/ferry/config
	domain_xml vm1 >"$xml"
	if [ $# = 0 ]; then
		agent start config="$xml"
	else
		virsh create "$xml" >"$tmp/output"
	fi ||
		bail_out "vm1 starts" "$(cat "$tmp/output")"
}
rename_domain() { sed -i 's,<name>vm1<,<name>web<,' "$xml"; }
new_uuid() { sed -i 's,<uuid>0,<uuid>1,' "$xml"; }
# expect_stopped WHAT PARAMETER...
expect_stopped() {
	title=$1
	shift
	returns "$title: stop" 0 stop stop_mode=destroy "$@"
	check "$title: QEMU is gone" not qemu_pid vm1
}
nobody="setpriv --reuid nobody --regid nogroup --clear-groups"

# An ordinary user's QEMU, as under qemu:///session, and another program with root's privileges.
domain_xml vm1 >"$xml"
set -- -uuid "$(domain_uuid vm1)" -name guest=vm1,debug-threads=on
$nobody qemu-system-x86_64 -M none -display none -nodefaults "$@" &
session=$!
sh -c 'sleep 1000; :' "$@" &
other=$!
until_true 30 grep -q qemu "/proc/$session/comm"
returns "impostors: probe" 7 probe config="$xml"
returns "impostors: stop" 0 stop config="$xml"
check "impostors: they are left alone" kill -KILL "$session" "$other"
wait "$session" "$other" 2>/dev/null

start_fresh
check "QEMU is unprivileged" [ "$(stat -c %u "/proc/$(qemu_pid vm1)/")" != 0 ]
returns "monitor" 0 monitor config="$xml"
(export LD_DEBUG=files && agent monitor config="$xml")
check "it does not load libvirt" not grep libvirt.so "$tmp/output"

instance=vm2
for change in 's,<name>vm1,<name>vm2,' 's,<uuid>0,<uuid>1,' 's,>16<,>32<,'; do
	sed "$change" "$xml" >"$tmp/vm2.xml"
	returns "a copy with only $change: probe" 7 probe config="$tmp/vm2.xml"
	returns "start" 5 start config="$tmp/vm2.xml"
	returns "stop" 0 stop config="$tmp/vm2.xml" stop_mode=destroy
	check "the original is left alone" qemu_pid vm1
done
instance=vm1

qemu_pid vm1 >/dev/null || start_fresh
for bad in gate=r/0 hypervisor=qemu:/system hypervisor=xen:///system config=vm1.xml domain=a/b; do
	returns "$bad: monitor" 190 monitor config="$xml" "$bad"
done
returns "another domain: monitor" 0 monitor config="$xml" domain=web
returns "another file: monitor" 0 monitor config=/nonexistent.xml
expect_stopped "all parameters wrong" config=vm1.xml gate=r/0 hypervisor=qemu:/system

start_fresh
rename_domain
new_uuid
returns "new name and UUID: monitor" 0 monitor config="$xml"
returns "manual monitor" 0 monitor config="$xml" OCF_RESOURCE_INSTANCE=
returns "start" 0 start config="$xml"
check "no second domain was created" not qemu_pid web
returns "an unrestorable checkpoint is refused" 1 stop config="$xml" \
	stop_mode=checkpoint on_full=fail
expect_output "the reason is reported" "was changed in $xml"
expect_stopped "manually, with a bad gate" config="$xml" gate=r/0 OCF_RESOURCE_INSTANCE=
returns "the next start" 0 start config="$xml"
check "uses the new name" virsh destroy web

start_fresh
rm "$xml"
mkfifo "$xml"
returns "reading the file hangs: monitor" 0 monitor config="$xml" CRM_meta_timeout=5000
expect_stopped "reading the file hangs" config="$xml" CRM_meta_timeout=6000
rm "$xml"

start_fresh virsh
domain_xml vm1 "<disk type='file'><source file='/vm2.img'/><target dev='vda'/></disk>" |
	sed 's,<name>vm1,<name>vm2,' >"$tmp/vm2.xml"
returns "a copy of an unmanaged guest's XML, with another disk: probe" 7 probe \
	config="$tmp/vm2.xml" OCF_RESOURCE_INSTANCE=vm2
rename_domain
returns "started by virsh, then renamed: probe" 0 probe config="$xml"
new_uuid
returns "then a new UUID: monitor" 0 monitor config="$xml"
echo '<domain' >"$xml"
rm -rf /var/lib/ferry/config
returns "then a broken file: monitor" 0 monitor config="$xml"
libvirtd_kill
rm /run/libvirt/qemu/vm1.*
libvirtd_start
returns "then libvirt loses track of it: monitor" 1 monitor config="$xml"
expect_stopped "unknown to libvirt" config="$xml"

# namesake FILE: print an XML with that disk, and without a UUID
namesake() {
	domain_xml vm1 "<disk type='file'><source file='$tmp/$1'/><target dev='vda'/></disk>" |
		sed 's,<uuid>.*</uuid>,,'
}
truncate -s 1M "$tmp/ours" "$tmp/theirs"
ln -s theirs "$tmp/alias"
namesake theirs >"$xml"
virsh -q create "$xml" >/dev/null
namesake ours >"$xml"
returns "a namesake with another disk: stop" 0 stop config="$xml" stop_mode=destroy
check "the namesake is left alone" qemu_pid vm1
namesake alias >"$xml"
expect_stopped "the same disk by another path" config="$xml"

# A clone has the metadata of its original.
for uuid in "<uuid>$(domain_uuid vm1)</uuid>" ""; do
	namesake ours | sed "s,</name>,&$uuid," >"$xml"
	returns "an original starts${uuid:+ with a UUID}" 0 start config="$xml"
	virsh dumpxml vm1 | sed 's,<name>vm1,<name>clone,; /<uuid>/d; s,/ours,/theirs,' >"$tmp/dump"
	rm -r /run/ferry/guest
	rename_domain
	new_uuid
	sed -i s,/ours,/other, "$xml"
	expect_stopped "known by its origin alone" config="$xml"
	namesake ours | sed "s,</name>,&$uuid," >"$xml"
	# The second is what an earlier release wrote.
	for edit in '' '/ferry-origin/s, domain="[^"]*",,'; do
		sed "$edit" "$tmp/dump" >"$tmp/clone.xml"
		virsh -q create "$tmp/clone.xml" >/dev/null
		returns "its clone${edit:+, with an unbound origin}: probe" 7 probe config="$xml"
		returns "stop" 0 stop config="$xml" stop_mode=destroy
		check "the clone is left alone" virsh destroy clone
	done
done
sed s,/theirs,/ours, "$tmp/clone.xml" | virsh -q create /dev/stdin >/dev/null
returns "an unbound origin and the same disk: stop" 0 stop config="$xml" stop_mode=destroy
check "that is the guest" not qemu_pid clone

ids=+4711:+$(stat -c %g /var/lib/libvirt/qemu)
label="<seclabel type='static' model='dac' relabel='yes'><label>$ids</label></seclabel>"
domain_xml vm1 | sed "s,</domain>,$label&," >"$xml"
returns "dedicated QEMU user: start" 0 start config="$xml"
returns "monitor" 0 monitor config="$xml"
expect_stopped "dedicated QEMU user" config="$xml"

name="File Server, Jörg's (2)"
domain_xml "$name" >"$xml"
returns "$name: start" 0 start config="$xml"
returns "monitor by name" 0 monitor domain="$name" OCF_RESOURCE_INSTANCE=
returns "checkpoint" 0 stop config="$xml" stop_mode=checkpoint on_full=fail
returns "restore" 0 start config="$xml" on_stale=fail
check "it was restored" grep -q '"restored"' /var/lib/ferry/trace/ferry-vm.jsonl
returns "stop by name" 0 stop domain="$name" stop_mode=destroy
check "QEMU is gone" not pgrep -f 'guest=.*,'

domain_xml policy >"$xml"
for action in start reload-agent migrate_from; do
	agent start config="$xml"
	agent $action config="$xml" on_stale=fail
	check "$action passes on_stale on" grep 'stale_fails":1' /run/ferry/resume/policy
done
agent stop config="$xml" stop_mode=destroy

domain_xml .hidden >"$xml"
returns "invalid name: validate" 5 validate-all config="$xml"
returns "start" 5 start config="$xml"
returns "stop" 0 stop config="$xml"

# A guest has no owner record before its first save.
domain_xml fresh >"$xml"
set -- config="$xml" stop_mode=checkpoint on_full=fail on_stale=fail
returns "a guest that has never been saved starts" 0 start "$@"
virsh -q suspend fresh >/dev/null
rm "/run/ferry/guest/$instance"
returns "a paused instance that the cluster has not seen is not saved" 1 stop "$@"
returns "a monitor sees it" 190 monitor "$@"
returns "now it is saved" 0 stop "$@"
returns "and restored" 0 start "$@"
is "still paused" "$(virsh -q domstate fresh)" paused
virsh -q metadata fresh urn:ferry:mark:1 --key ferry \
	--set '<mark state="running" epoch="0" paused="user"/>'
returns "it is not saved if another instance has claimed an epoch" 1 stop "$@"
expect_output "with the reason" "epoch is unknown"
virsh -q destroy fresh >/dev/null

# The guest ends without a stop, and a failed migration later leaves a domain here.
domain_xml left >"$tmp/left.xml"
left() { agent "$1" config="$tmp/left.xml" stop_mode=checkpoint; }
flag() { virsh metadata left urn:ferry:incoming:1 --live --key ferry-incoming --set '<incoming/>'; }
left start
virsh -q "destroy left; create --paused $tmp/left.xml" >/dev/null
flag >/dev/null
left monitor
expect_output "the record of an earlier instance does not vouch for a leftover" "do not resume"
check "which is not started" not left start
left stop
is "nor saved" "$(find /var/lib/ferry/checkpoint -name 'left.*')" ""
left start
virsh -q suspend left >/dev/null
flag >/dev/null
left monitor
expect_output "the recorded instance is the guest, even with the flag" "paused by its user"
sed -i 2d "/run/ferry/guest/$instance"
left monitor
expect_output "also with the record of an earlier release" "paused by its user"
check "to which a monitor adds the instance" grep "^$(qemu_pid left) " "/run/ferry/guest/$instance"
agent stop config="$tmp/left.xml" stop_mode=destroy

# A boot by hand makes the checkpoint stale, however that run is stopped.
for mode in destroy checkpoint; do
	agent start config="$xml"
	returns "$mode: a guest is saved" 0 stop "$@"
	virsh -q create "$xml" >/dev/null
	[ $mode = destroy ] || virsh -q suspend fresh >/dev/null
	returns "$mode: it is booted by hand, and stopped" 0 stop config="$xml" stop_mode=$mode
	returns "$mode: the old memory is not restored" 1 start "$@"
	expect_output "$mode: because it is stale" "older than the disk"
done

agent start config="$xml"
agent stop "$@"
virsh -q create "$xml" >/dev/null
libvirtd_kill
returns "booted by hand, it is killed without libvirtd" 0 stop config="$xml" CRM_meta_timeout=16000
libvirtd_start
agent start "$@"
expect_output "which also makes the old memory stale" "older than the disk"

virsh -q create "$xml" --paused >/dev/null
agent monitor "$@"
returns "on_full=fail keeps a paused guest that the record does not name" 1 stop "$@"
agent stop config="$xml" CRM_meta_timeout=10000
expect_output "nor is it resumed for a shutdown" "does not name this instance"

domain_xml adopted >"$xml"
virsh -q create "$xml" >/dev/null
virsh -q suspend adopted >/dev/null
agent monitor "$@"
returns "a paused guest without run metadata or a record stops" 0 stop "$@"
returns "and starts" 0 start "$@"
is "from its checkpoint" "$(virsh -q domstate adopted)" paused

# No ferryd runs here, so nobody knows whether there is a replica.
agent stop "$@"
printf damage | dd of="$(echo /var/lib/ferry/checkpoint/adopted.*.ram)" conv=notrunc status=none
returns "no boot while a damaged checkpoint may have a replica" 1 start config="$xml" \
	checkpoint_peers=all
rm -f /var/lib/ferry/checkpoint/adopted.*
agent start config="$xml" checkpoint_peers=all
expect_output "nor while a missing one may" "unset checkpoint_peers"
returns "the hint works" 0 start config="$xml"

agent stop "$@"
mkdir "$tmp/old"
mv /var/lib/ferry/checkpoint/adopted.* "$tmp/old"
cibadmin --delete --xpath "//template[@id='ferry-stamp-$(domain_uuid adopted)']"
sleep 3 # the old record has had three epochs
agent start "$@"
agent stop "$@"
mv "$tmp"/old/* /var/lib/ferry/checkpoint
returns "a checkpoint of an earlier record does not outrank the current one" 0 start "$@"

qemu-img create -q "$tmp/raw" 1M
agent stop config="$xml" stop_mode=destroy
domain_xml sealed "<disk><source file='$tmp/raw'/><target dev='vda'/></disk>" >"$xml"
for action in start stop start; do returns "with a sidecar file: $action" 0 $action "$@"; done
cp "$tmp/raw.ferry-stamp" "$tmp/stamp"
agent stop "$@"
cp "$tmp/stamp" "$tmp/raw.ferry-stamp"
agent start "$@"
expect_output "memory is refused on a snapshot from its own run" "restored from a backup"

# kill_save EVENT: fails in a build without fault injection
kill_save() {
	agent start config="$xml"
	mkdir -p /run/ferry/test
	echo kill >"/run/ferry/test/ferry-vm.$1"
	ferry-vm checkpoint save --config "$xml" --node node1 >"$tmp/output" 2>&1
	! rm "/run/ferry/test/ferry-vm.$1" 2>/dev/null
}
if kill_save checkpoint-stored; then
	check "a save that is killed before its commit leaves the guest" virsh resume sealed
	kill_save checkpoint-written
	check "after its commit, nothing is left to resume by hand" not virsh resume sealed
	returns "and the checkpoint is restored" 0 start "$@"
	is "and consumed" "$(find /var/lib/ferry/checkpoint -name 'sealed.*.json')" ""
	for event in restored claim-recorded epoch-advanced; do
		agent stop "$@"
		echo kill >/run/ferry/test/ferry-vm.$event
		agent start "$@"
		flock /run/ferry/lock/sealed.guard true
		if [ $event = epoch-advanced ]; then
			check "a start is killed after its claim: the domain stays" qemu_pid sealed
		else
			check "a start is killed at $event: nothing to resume" not qemu_pid sealed
		fi
		returns "and the next one has the memory" 0 start "$@"
	done
else
	skip "a killed save" "needs --enable-fault-injection"
fi

# With a slow store, the FIFO is never empty before the stream ends.
agent stop config="$xml" stop_mode=destroy
head -c 48M /dev/urandom >"$tmp/noise"
loader="<commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'><arg value='-device'/>"
loader="$loader<arg value='loader,file=$tmp/noise,addr=0x200000,force-raw=on'/></commandline>"
is_saving() { virsh domjobinfo "$1" | grep -q 'Data processed:.*MiB'; }
for victim in libvirtd qemu; do
	domain_xml $victim | sed "s,>16<,>64<,; s|</domain>|$loader&|" >"$xml"
	returns "$victim dies in a save: start" 0 start "$@"
	agent stop "$@" checkpoint_bandwidth=3 &
	saver=$!
	check "the save begins" until_true 30 is_saving $victim
	if [ $victim = qemu ]; then
		kill -KILL "$(qemu_pid qemu)"
	else
		libvirtd_kill
		kill -KILL "$(pgrep libvirt_iohelpe)"
		libvirtd_start
	fi
	wait $saver
	is "nothing is committed" "$(find /var/lib/ferry/checkpoint -name "$victim.*.json")" ""
	[ $victim = qemu ] || check "the guest survives" qemu_pid $victim
	returns "the next start succeeds" 0 start config="$xml"
	agent stop config="$xml" stop_mode=destroy
done

mkdir "$tmp/here"
truncate -s 1M "$tmp/here/disk"
domain_xml moved "<disk><source file='$tmp/here/disk'/><target dev='vda'/></disk>" >"$xml"
agent start "$@"
agent stop "$@"
cp -a "$tmp/here" "$tmp/there"
sed -i s,/here/,/there/, "$xml"
returns "a saved guest whose disk was replaced does not start" 1 start config="$xml"
expect_output "with the reason" "saved with vda on $tmp/here/disk"
check "nothing is left to resume" not qemu_pid moved
sed -i s,/there/,/here/, "$xml"
returns "it is restored with the former XML" 0 start "$@"
agent stop "$@" checkpoint_store="$tmp/store"
cp -a "$tmp"/here/* "$tmp/there"
sed -i s,/here/,/there/, "$xml"
returns "nor does it start if only the owner record names its store" 1 start config="$xml"
expect_output "with the reason" "saved with vda on $tmp/here/disk"
check "nothing is left to resume" not qemu_pid moved
ln -s here "$tmp/link"
sed -i s,/there/,/link/, "$xml"
returns "it is restored with another name for the disk" 0 start "$@"
check "and that instance is recorded" grep "^$(qemu_pid moved) " "/run/ferry/guest/$instance"
sed -i s,/link/,/here/, "$xml"
agent stop "$@"
sed -i s,/here/,/there/, "$xml"
check "or its checkpoint is discarded" ferry-vm discard --config "$xml" --node node1 --yes
returns "and it boots" 0 start config="$xml"
agent stop config="$xml" stop_mode=destroy

# A disk that is not a file has no sidecar file. QEMU takes a character device for a block device.
mknod "$tmp/lun" c 1 3
lun="<disk type='block'><source dev='$tmp/lun'/><target dev='vda'/></disk>"
domain_xml lun "$lun" >"$xml"
agent start "$@"
agent stop "$@"
domain_xml lun "$lun" | sed 's,<name>lun,<name>renamed,; s,<uuid>0,<uuid>1,' >"$xml"
returns "on_stale=fail refuses a new name and UUID" 1 start config="$xml" on_stale=fail
expect_output "with the reason" "under the UUID $(domain_uuid lun)"
check "nothing is left to resume" not qemu_pid renamed
agent stop config="$xml" stop_mode=destroy
domain_xml lun "$lun" >"$xml"
returns "it is restored with the former UUID" 0 start "$@"
agent stop "$@"
new_uuid
returns "otherwise it boots with the new UUID" 0 start config="$xml"
agent stop config="$xml" stop_mode=destroy
domain_xml lun "$lun" >"$xml"
agent start "$@"
expect_output "which makes the memory of the former one stale" "older than the disk"
agent stop config="$xml" stop_mode=destroy

truncate -s 1M "$tmp/web"
domain_xml web "<disk><source file='$tmp/web'/><target dev='vda'/></disk>" >"$xml"
agent start "$@"
agent stop "$@" checkpoint_store=volume:r0/1
expect_output "no save with a disk outside the record's resource" "not to DRBD resource 'r0'"
agent stop config="$xml" stop_mode=destroy

virsh -q define "$xml" >/dev/null
for config in "" /nonexistent.xml; do
	virsh -q start web >/dev/null 2>&1
	returns "a namesake that is not on the gate: probe" 7 probe domain=web gate=r0 \
		config="$config"
	returns "stop" 0 stop domain=web gate=r0 config="$config" stop_mode=destroy
	check "it is left alone" qemu_pid web
done

virsh -q "start web; managedsave web" >/dev/null 2>&1
for edit in 's,<uuid>0,<uuid>1,' '/<uuid>/d'; do
	domain_xml web | sed "$edit" >"$tmp/web.xml"
	check "a defined namesake prevents the start ($edit)" not agent start config="$tmp/web.xml"
	check "and keeps its managed save" test -e /var/lib/libvirt/qemu/save/web.save
done
returns "the guest itself starts" 0 start config="$xml"
check "and its managed save is set aside" ls /var/lib/libvirt/qemu/save/web.save.set-aside-*
agent stop config="$xml" stop_mode=destroy

# libvirt's hook. Pacemaker manages the guest, and is busy for ever with another resource.
ocf=/usr/lib/ocf/resource.d/ferry
mkdir -p /etc/libvirt/hooks $ocf
sed "s,@sbindir@,$builddir," "$srcdir/agents/host/libvirt-hook.in" |
	install /dev/stdin /etc/libvirt/hooks/qemu
install /run/agent-vm $ocf/vm
install /dev/stdin $ocf/slow <<'END'
#!/bin/sh
[ "$1" != start ] || { touch /run/busy; sleep 3000; }
exit 7
END
libvirtd_kill
libvirtd_start
instance=hooked
qemu-img create -q -f qcow2 "$tmp/disk" 1M
domain_xml hooked "<disk><driver type='qcow2'/><source file='$tmp/disk'/><target dev='vda'/>
	</disk>" >"$xml"
virsh -q define "$xml" >/dev/null
# add_resource ID TYPE [CONTENT]
add_resource() {
	cibadmin -C -o resources -X "<primitive id='$1' class='ocf' provider='ferry' type='$2'>
		<operations><op id='$1-start' name='start' interval='0' timeout='1h'/></operations>
		${3:-}</primitive>"
}
is_started() { crm_mon -1 | grep -q 'hooked.*Started'; }
refused() { virsh "$@" 2>&1 | grep 'must not be started or restored'; }
add_resource hooked vm "<instance_attributes id='params'>
	<nvpair id='domain' name='domain' value='hooked'/></instance_attributes>"
check "the hook admits the agent's start of a defined domain" until_true 120 is_started
add_resource slow slow
check "Pacemaker is busy" until_true 120 test -e /run/busy
virsh -q snapshot-create-as hooked one >/dev/null
check "a revert to a snapshot is admitted" virsh snapshot-revert hooked one
virsh dumpxml hooked | /etc/libvirt/hooks/qemu hooked migrate begin - 2>"$tmp/output"
expect_output "a migration by hand is refused" "use: ferry migrate hooked"
virsh -q save hooked "$tmp/saved" >/dev/null
check "a restore is refused on the guest's own node" refused restore "$tmp/saved"
check "and so is a start" refused start hooked
is "which is then no longer announced" "$(ls /run/ferry/starting 2>&1)" ""
mark="<f:mark xmlns:f='urn:ferry:mark:1' state='reserved' epoch='0'/>"
sed "s,<devices>,<metadata>$mark</metadata>&," "$xml" >"$tmp/dump.xml"
hook() { /etc/libvirt/hooks/qemu hooked "$1" begin - <"$tmp/dump.xml"; }
check "a reserved domain may migrate here" hook migrate
check "and its QEMU may start" hook prepare
check "but its XML is refused otherwise" refused create "$tmp/dump.xml"

crm_attribute -n maintenance-mode -v true
# save_hooked, boot_by_hand: no action of the agent sees the latter
save_hooked() { agent start config="$xml" && agent stop config="$xml" stop_mode=checkpoint; }
boot_by_hand() { virsh start hooked && virsh destroy hooked; }
save_hooked
returns "the hook admits the restore of a checkpoint" 0 start "$@"
save_hooked
check "an unmanaged guest is booted and ended by hand" boot_by_hand
agent start "$@"
expect_output "its old memory is stale" "older than the disk"

if needs swtpm_setup "the TPM of a transient domain"; then
	tpm=/var/lib/libvirt/swtpm/$(domain_uuid sealed)
	domain_xml sealed "<tpm><backend type='emulator' version='2.0'/></tpm>" >"$tmp/sealed.xml"
	add_resource sealed colo "<instance_attributes id='sealed-params'>
		<nvpair id='sealed-xml' name='config' value='$tmp/sealed.xml'/>
		</instance_attributes>"
	bypass() { flock /run/ferry/lock/sealed.start virsh -q create "$tmp/sealed.xml"; }
	is_kept() { test -s "$tpm/tpm2/tpm2-00.permall" && test ! -e "$tpm.ferry"; }
	bypass >/dev/null
	cp -a "$tpm" "$tmp/tpm"
	virsh -q destroy sealed >/dev/null
	check "the TPM state outlasts a run by hand" until_true 10 is_kept
	mkdir -p "$tpm" && mount --bind "$tmp/tpm" "$tpm"
	check "another one is refused" not virsh create "$tmp/sealed.xml"
	check "shared state outlasts that too" until_true 10 is_kept
	umount "$tpm" && rm -r "$tpm" && mv "$tmp/tpm" "$tpm.ferry"
	bypass >/dev/null
	check "a start puts back what a crash has left" is_kept
	virsh -q destroy sealed >/dev/null
fi

mknod "$tmp/drbd" b 147 0
printf '#!/bin/sh\nexit 20\n' | install /dev/stdin /usr/sbin/drbdsetup
domain_xml bare "<disk type='block'><source dev='$tmp/drbd'/><target dev='vda'/></disk>" |
	/etc/libvirt/hooks/qemu bare prepare begin - 2>"$tmp/output"
expect_output "nothing starts on DRBD that does not answer" "cannot mark its checkpoints"

domain_xml twin >"$tmp/twin.xml"
add_resource twin colo "<instance_attributes id='twin-params'>
	<nvpair id='twin-config' name='config' value='$tmp/twin.xml'/></instance_attributes>"
check "a COLO guest is refused, even if it is unmanaged" refused create "$tmp/twin.xml"

# A guest without a resource. A stop without quorum could not have named its checkpoint.
forget_checkpoint() {
	cibadmin -Q -A "//template[@id='ferry-stamp-$(domain_uuid former)']" |
		sed -E 's/&quot;checkpoint&quot;:\{[^}]*\},//' >"$tmp/template"
	! grep checkpoint "$tmp/template" && cibadmin -R -o resources -x "$tmp/template"
}
domain_xml former >"$tmp/former.xml"
former() { agent "$1" config="$tmp/former.xml" stop_mode=checkpoint on_stale=fail; }
former start && former stop
check "the record does not name a checkpoint" forget_checkpoint
check "its guest is booted by hand" virsh "create $tmp/former.xml; destroy former"
former start
expect_output "which makes even that checkpoint stale" "older than the disk"

domain_xml lun "$lun" >"$tmp/lun.xml"
lun() { agent "$1" config="$tmp/lun.xml" stop_mode=checkpoint on_stale="$2"; }
lun start boot && lun stop boot
sed 's,<uuid>0,<uuid>1,' "$tmp/lun.xml" >"$tmp/edited.xml"
check "a saved guest is booted by hand with a new UUID" virsh "create $tmp/edited.xml; destroy lun"
lun start fail
expect_output "which makes its checkpoint stale" "older than the disk"

save_hooked
until_true 30 grep -q "stamp-$(domain_uuid hooked)" /var/lib/pacemaker/cib/cib.xml
# shellcheck disable=SC2046 # several IDs
kill -KILL $(pgrep ^pacemaker)
boot_by_hand >"$tmp/output" 2>&1
expect_output "without Pacemaker, a start is refused" "flock '/run/ferry/lock/hooked.manual'"
virsh create "$tmp/former.xml" >"$tmp/output" 2>&1
expect_output "and so is one without a resource that has a record" "cannot mark its checkpoints"
vouch() { flock /run/ferry/lock/hooked.manual virsh start hooked; }
mv "$tmp/disk.ferry-stamp" "$tmp/stamp"
vouch >"$tmp/output" 2>&1
expect_output "it is not booted if no record can be written" "cannot mark its checkpoints"
check "unless the hook is bypassed" flock /run/ferry/lock/hooked.start virsh start hooked
virsh -q destroy hooked >/dev/null
cp "$tmp/stamp" "$tmp/disk.ferry-stamp"
check "with a sidecar file, it is booted without the CIB" vouch
check "and that file has advanced" not cmp "$tmp/stamp" "$tmp/disk.ferry-stamp"

tap_end
