#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Which domains and disks ocf:ferry:colo touches. Nothing is replicated here, so any QEMU will do:
# an old one only makes a start fail once the domain exists. tests/lab/t/colo*.t have the rest.
# shellcheck disable=SC2317 # functions are called by until_true and check
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
for tool in qemu-img jq; do needs $tool "ocf:ferry:colo" || tap_end; done

sed "s|@helper@|$builddir/ferry-colo|" "$srcdir/agents/agent.in" >/run/agent-vm
export OCF_RESKEY_domain=vm1 OCF_RESKEY_nodes="node1 node2" OCF_RESKEY_shutdown_timeout=1
crm_attribute -n stonith-enabled -v true
cibadmin -C -o resources -X '<primitive id="fence" class="stonith" type="fence_dummy">
	<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>
	</primitive>'
cat >/usr/local/bin/qemu <<'END'
#!/bin/sh
[ "$1" != --version ] || exec echo QEMU emulator version 11.1.0
exec qemu-system-x86_64 "$@"
END
chmod 755 /usr/local/bin/qemu
mkdir -p /etc/ferry

# guest [DEVICES]: prints the guest's XML
guest() { domain_xml vm1 "<emulator>/usr/local/bin/qemu</emulator>${1:-}"; }
# namesake: turns it into another one
namesake() { sed "s/$(domain_uuid vm1)/$(domain_uuid other)/"; }
create() { cat >"$tmp/domain.xml" && virsh -q create "$tmp/domain.xml" >/dev/null; }
step() { "$builddir/tests/virt/colo_step" "$@" >"$tmp/output" 2>&1; }
colo() { "$builddir/ferry-colo" "$@"; }
forgotten() { not virsh domstate vm1 >/dev/null 2>&1; }

# left_alone WHAT
left_alone() {
	returns "$1: the probe does not find it" 7 probe
	returns "$1: the start fails on this node" 5 start
	expect_output "$1: it says why" "not known to be this guest"
	returns "$1: the stop succeeds" 0 stop
	check "$1: and so does the supervisor's cleanup" step destroy
	check "it still runs" qemu_pid vm1
	virsh -q destroy vm1 >/dev/null
}

guest | namesake | create
left_alone "a namesake on a node without the XML"
guest | namesake | tee /etc/ferry/vm1.xml | create
left_alone "a namesake with its own XML"
guest >/etc/ferry/vm1.xml
check "a node without a record cannot claim while the other is silent" not colo claim vm1
colo claim vm1 --force
guest | namesake | create
left_alone "a namesake on the guest's node"

guest | create
returns "the guest, started by hand, fails the probe" 1 probe
returns "the stop succeeds" 0 stop
check "and ends it" not qemu_pid vm1
until_true 60 forgotten

guest | sed /uuid/d >/etc/ferry/vm1.xml
step boot
check "a guest without a UUID is created" qemu_pid vm1
rm /etc/ferry/vm1.xml
returns "the stop needs neither its XML nor a supervisor's status" 0 stop
check "to end it" not qemu_pid vm1
until_true 60 forgotten

image=/srv/vm1.img
# disk TYPE SOURCE [FORMAT]
disk() {
	echo "<disk type='$1'><driver type='${3:-raw}'/><source $2/><target dev='vda'/></disk>"
}
xml=$(guest "$(disk file "file='$image'")")
fill() { yes data | head -c 4M | dd of=$image conv=notrunc status=none && chmod 666 $image; }
new_node() { rm -rf /var/lib/ferry/colo /etc/ferry/vm1.xml $image; }
# accepted WHAT [XML], refused WHAT [XML]: whether a secondary is created on the disk
accepted() {
	step receive "${2:-$xml}"
	silent "accepted: $1" "$(qemu_pid vm1 >/dev/null || echo "no QEMU: $(cat "$tmp/output")")"
	virsh -q destroy vm1 >/dev/null 2>&1
}
refused() {
	step receive "${2:-$xml}"
	expect_output "refused: $1" "disk vda: $image" "run on that node: ferry-colo discard vm1"
	check "it has no QEMU" not virsh -q destroy vm1
}

new_node
fill
refused "somebody else's disk"
refused "one of another format" "$(guest "$(disk file "file='$image'" qcow2)")"
virsh -q pool-create-as images dir --target /srv >/dev/null
volume=$(guest "$(disk volume "pool='images' volume='vm1.img'")")
refused "a pool's volume" "$volume"
version=$("$builddir/ferry" --version | awk '{ print $NF; exit }')
# check_node: what ferry configure asks of the secondary's node
check_node() {
	jq -n --arg xml "$xml" --arg version "$version" '{
		version: $version, operation: "colo-check", arguments: {domain: "vm1",
		node: "node1", peer: "localhost", xml: $xml, secondary: true, tls: true}}' |
		"$builddir/ferry" node >"$tmp/output" 2>&1
}
check_node
expect_output "ferry configure is told of it" "has data, and is not known to be this guest's"
expect_output "the hint names the disk" "discard vm1 --disk '"
touch /srv/other.img
check "another disk is given up" colo discard vm1 --disk /srv/other.img --yes
refused "a disk that was not named"
check "the advised command works" colo discard vm1 --disk $image --yes
accepted "a volume that was given up" "$volume"
accepted "the same disk again"
step receive "$(echo "$xml" | namesake)"
expect_output "refused: another guest's XML" "vm1.xml has the UUID of another guest"
rm /etc/ferry/vm1.xml
refused "for another guest of that name" "$(echo "$xml" | namesake)"
mv $image $image.old && fill
refused "another file in its place"
colo discard vm1 --yes
accepted "any disk, once all are given up"

new_node
truncate -s 128K /srv/code.fd /srv/vars.fd /srv/vm1_VARS.fd
flash="<loader readonly='yes' type='pflash'>/srv/code.fd</loader>"
flash="$flash<nvram template='/srv/vars.fd'>/srv/vm1_VARS.fd</nvram>"
uefi=$(echo "$xml" | sed "s|</os>|$flash&|")
step receive "$uefi"
expect_output "refused: a renamed domain's UEFI variables" "vm1_VARS.fd has UEFI variables"
check "it has no QEMU" not virsh -q destroy vm1
rm /srv/vm1_VARS.fd
accepted "missing UEFI variables" "$uefi"
accepted "the guest's own UEFI variables" "$uefi"
step boot
check "it boots with them" virsh -q destroy vm1
step mark-replica
check "a former primary keeps a copy" cmp /srv/vm1_VARS.fd /var/lib/ferry/firmware/vm1.*.nvram
mv /srv/vm1_VARS.fd /srv/other_VARS.fd
step boot
expect_output "but not without" "vm1_VARS.fd, are missing"
virsh -q destroy vm1 >/dev/null 2>&1
step receive "$(echo "$uefi" | sed s/vm1_VARS/other_VARS/)"
expect_output "refused: UEFI variables at a new path" "other_VARS.fd has UEFI variables"
virsh -q destroy vm1 >/dev/null 2>&1

new_node
tpm=$(guest "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>")
state=/var/lib/libvirt/swtpm/$(domain_uuid vm1)
mkdir -p "$state/tpm2" && touch "$state/tpm2/tpm2-00.permall"
step receive "$tpm"
expect_output "refused: unknown TPM state" "has TPM state"
rm -r "$state"
step receive "$tpm"
virsh -q destroy vm1 >/dev/null 2>&1
rm -rf "$state"
echo "$tpm" | sed /uuid/d >/etc/ferry/vm1.xml
step boot
expect_output "no boot without the TPM state" "permall, are missing"
virsh -q destroy vm1 >/dev/null 2>&1

new_node
fill && cp $image /srv/second.img
for n in 0 1 2 3 4 5 6 7; do [ -e /dev/loop$n ] || mknod -m 666 /dev/loop$n b 7 $n; done
if loop=$(losetup --find --show $image 2>/dev/null); then
	guest "$(disk block "dev='$loop'")" >/etc/ferry/vm1.xml
	step boot
	check "a guest boots from a loop device" virsh -q destroy vm1
	losetup -d "$loop" && until_true 60 losetup "$loop" /srv/second.img
	step boot
	expect_output "but not once that has another file" "is not the disk that the guest last had"
	virsh -q destroy vm1 >/dev/null 2>&1
	losetup -d "$loop"
else
	skip "a loop device with another file" "no loop device"
fi

# link_partition NUMBER: let /srv/partition be that partition of $loop
link_partition() {
	IFS=: read -r major minor <"/sys/class/block/${loop##*/}p$1/dev" &&
		rm -f /srv/partition && mknod -m 666 /srv/partition b "$major" "$minor"
}
new_node
truncate -s 8M /srv/partitioned.img
if loop=$(losetup --find --show --partscan /srv/partitioned.img 2>/dev/null) &&
	addpart "$loop" 1 2048 4096 && addpart "$loop" 2 8192 4096 && link_partition 1; then
	echo data >/srv/partition
	guest "$(disk block "dev='/srv/partition'")" >/etc/ferry/vm1.xml
	step boot
	check "a guest boots from a partition" virsh -q destroy vm1
	images=/var/lib/ferry/colo/vm1.images
	check "whose place is recorded" grep ', partition at sector 2048' $images
	sed -i 's/, partition at sector 2048//' $images
	step boot
	check "also if an earlier release has recorded only its disk" virsh -q destroy vm1
	link_partition 2 && echo other >/srv/partition
	step boot
	expect_output "but not from the next one" "is not the disk that the guest last had"
	virsh -q destroy vm1 >/dev/null 2>&1
else
	skip "another partition under the same name" "no partitions on a loop device"
fi
[ -z "$loop" ] || losetup -d "$loop"

new_node
accepted "a missing image"
fill
accepted "the replica that it has become"

new_node
head -c 4M /dev/zero >$image
domain_xml other "$(disk file "file='$image'")" >"$tmp/other.xml"
virsh -q define "$tmp/other.xml" >/dev/null
refused "another domain's empty image"
virsh -q undefine other >/dev/null
accepted "an empty image"

new_node
truncate -s 4M $image
step receive-blind "$xml"
expect_output "refused: an empty disk that may be shared" "may be the same disk on both nodes"
fill
echo "$xml" >/etc/ferry/vm1.xml
colo discard vm1 --yes
step receive-blind "$xml"
expect_output "refused: even once all are given up" "--assume-local --yes"
colo discard vm1 --disk $image --assume-local --yes
colo discard vm1 --yes
step receive-blind "$xml"
check "the administrator's word is taken, and kept" virsh -q destroy vm1

new_node
fill
echo "$xml" | tee /etc/ferry/vm1.xml | create
step offer
step receive-own
expect_output "refused: the primary's own disk" "$image is the same disk on both nodes"
silent "no marker is left behind" "$(find /srv -name '*.ferry-*')"
virsh -q destroy vm1 >/dev/null
accepted "the disk of a former primary"

rm /var/lib/ferry/colo/vm1.images
echo '{"disk":"replica"}' >/var/lib/ferry/colo/vm1.json
guest >/etc/ferry/vm1.xml
refused "a disk that is new since an earlier release"
echo "$xml" | sed /uuid/d >/etc/ferry/vm1.xml
accepted "the replica that an earlier release has made"
accepted "a guest without a UUID, booted with another" "$(echo "$xml" | namesake)"
hint=$(colo claim vm1 2>&1 | sed -n 's/.*run: ferry-colo //p' | head -n 1)
# shellcheck disable=SC2086 # several arguments
check "the command that a refused claim advises works" colo $hint
step boot
is "it keeps that one" "$(virsh domuuid vm1)" "$(domain_uuid other)"

# boots WHAT, does_not_boot WHAT
boots() { step boot; check "booted: $1" virsh -q destroy vm1; }
does_not_boot() {
	step boot
	expect_output "not booted: $1" "is not the disk that the guest last had here"
	check "nothing runs on it" not virsh -q destroy vm1
}
mv $image $image.old && truncate -s 4M $image
step offer
virsh -q destroy vm1 >/dev/null
does_not_boot "a blank disk in the place of the guest's"
colo claim vm1 --force
boots "the same, once it is claimed"
added=$(disk file "file='$image.old'" | sed s/vda/vdb/)
guest "$(disk file "file='$image'")$added" >/etc/ferry/vm1.xml
boots "with a further disk"
echo "$xml" >/etc/ferry/vm1.xml
boots "without it again"
guest "$(disk file "file='$image'")$added" | tee "$tmp/two.xml" >/etc/ferry/vm1.xml
boots "with the disk that it has last used here"
record=/var/lib/ferry/colo/vm1.images
mount --bind $record $record
step receive "$xml"
expect_output "a disk that is left out must be recorded" "cannot record the guest's"
virsh -q destroy vm1 >/dev/null 2>&1
umount $record
accepted "a synchronization that leaves a disk out"
echo "$xml" >/etc/ferry/vm1.xml
boots "without that disk"
cp "$tmp/two.xml" /etc/ferry/vm1.xml
does_not_boot "with its outdated copy"
colo discard vm1 --disk $image.old --assume-local --yes
accepted "a synchronization that includes it" "$(guest "$added" | tee /etc/ferry/vm1.xml)"
boots "with its new copy"
echo "$xml" >/etc/ferry/vm1.xml
accepted "a disk that has moved on the primary" "$(guest "$(disk file "file='/srv/moved.img'")")"
does_not_boot "the old image, which this node's XML still names"

new_node
rm -rf "$state"
step receive "$tpm"
virsh -q destroy vm1 >/dev/null 2>&1
accepted "a synchronization that leaves the TPM out" "$(guest)"
step boot
expect_output "no boot with its outdated state" "permall, may be newer on the other node"
virsh -q destroy vm1 >/dev/null 2>&1
rm -rf "$state"
step receive "$tpm"
virsh -q destroy vm1 >/dev/null 2>&1
is "the next one that includes it ends that" "$(jq -c .outdated $record)" "{}"

new_node
truncate -s 4M /srv/base
base="<backingStore type='file'><format type='raw'/><source file='/srv/base'/></backingStore>"
layered=$(guest "$(disk file "file='$image'" qcow2)" | sed "s|</disk>|$base&|")
bases() { step boot; virsh dumpxml vm1 | grep -c /srv/base; virsh -q destroy vm1 >/dev/null; }
accepted "a disk with a backing file" "$layered"
is "an image that was not overwritten keeps its <backingStore>" "$(bases)" 1
step copy
is "a flat copy does not get it" "$(bases)" 0
colo claim vm1 --force && colo claim vm1 --force
is "nor after a claim" "$(bases)" 0

new_node
accepted "a disk that is still writable"
read_only=$(echo "$xml" | sed 's|</disk>|<readonly/>&|')
step receive "$read_only"
expect_output "refused: its old copy, once it is read-only" "$image may be outdated"
virsh -q destroy vm1 >/dev/null 2>&1
colo discard vm1 --disk $image --yes
accepted "its new copy" "$read_only"
accepted "that copy again" "$read_only"
echo "$read_only" | create
# The secondary runs the emulator after the offer is made, and before it reads the disk.
sed -i "1a echo other 1<>$image" /usr/local/bin/qemu
step receive-own
expect_output "refused: a read-only disk with other data" "is missing or different"
sed -i 2d /usr/local/bin/qemu
virsh -q destroy vm1 >/dev/null

# supervise PHASE: boot the guest, and give it a supervisor in that phase, which an old QEMU cannot
supervise() {
	returns "$1: a supervisor starts" 0 start
	status=$(cat /run/ferry/colo/vm1.status)
	returns "$1: and stops" 0 stop
	step boot
	pid=$(qemu_pid vm1)
	echo "$status" | jq ".self.phase = \"$1\" | .pid = $pid | .interval = 600000 |
		.start_time = $(cut -d' ' -f22 "/proc/$pid/stat")" >/run/ferry/colo/vm1.status
	echo '{"goal":"run","serial":1}' >/run/ferry/colo/vm1.goal
	returns "$1: another continues" 0 start
	until_true 60 grep -q '"goal": *"run"' /run/ferry/colo/vm1.status
}
new_node
fill
echo "$xml" >/etc/ferry/vm1.xml
supervise unprotected
check "a snapshot is taken while the peer is away" \
	virsh snapshot-create-as vm1 top --disk-only --no-metadata
returns "the guest is stopped" 0 stop
until_true 60 forgotten
does_not_boot "the image below the snapshot"
guest "$(disk file "file='/srv/vm1.top'" qcow2)" >/etc/ferry/vm1.xml
boots "the snapshot's overlay"

mkdir -p /run/ferry/colo && mount -t tmpfs -o size=1M full /run/ferry/colo
supervise unprotected
agent promote
head -c 2M /dev/zero >/run/ferry/colo/filler 2>/dev/null
returns "a promotion needs no space in /run" 0 promote
returns "nor does a stop" 0 stop
umount /run/ferry/colo
until_true 60 forgotten

supervise taking-over
echo '{"goal":"standby","serial":2}' >/run/ferry/colo/vm1.goal
until_true 30 grep -q "being retried" /run/ferry/colo/vm1.status
returns "a takeover that fails degrades the monitor" 190 monitor
expect_output "it names the way out" "a restart of the resource"
returns "the stop ends it" 0 stop OCF_RESKEY_CRM_meta_timeout=15000
until_true 60 forgotten

supervise primary
colo status vm1 >"$tmp/output"
expect_output "a primary needs the peer's supervisor" "not protected: the other node"
virsh -q destroy vm1 >/dev/null
returns "its own is stopped" 0 stop

# other_peer PEER: prints what a supervisor would tell node2 of a record that names PEER
other_peer() {
	echo "{\"disk\":\"original\",\"peer\":\"$1\"}" >/var/lib/ferry/colo/vm1.json
	agent start && jq .self.other_peer /run/ferry/colo/vm1.status
	agent stop
}
is "a record for the present peer is comparable" "$(other_peer node2)" false
is "one for a former peer is not" "$(other_peer node3)" true

new_node
accepted "a replica whose image will be lost"
echo '{"disk":"replica"}' >/var/lib/ferry/colo/vm1.json && rm $image
step receive "$xml"
virsh -q destroy vm1 >/dev/null
is "an image that was created anew is no replica" \
	"$(jq -c . /var/lib/ferry/colo/vm1.json)" '{"disk":"inconsistent","peer":"node2"}'

new_node
accepted "a replica on a node whose disk will be full"
cp -a /var/lib/ferry/colo "$tmp/colo"
mount -t tmpfs -o size=64K,mode=700 full /var/lib/ferry/colo
cp "$tmp"/colo/* /var/lib/ferry/colo
printf '%-31s\n' '{"disk":"replica"}' >/var/lib/ferry/colo/vm1.json && rm $image
cat /dev/zero >/var/lib/ferry/colo/filler 2>/dev/null
step receive "$xml"
virsh -q destroy vm1 >/dev/null 2>&1
is "an earlier release's record is replaced there, with the peer" \
	"$(jq -c . /var/lib/ferry/colo/vm1.json)" '{"disk":"inconsistent","peer":"node2"}'
umount /var/lib/ferry/colo

new_node
accepted "a new replica"
fill
check_node
expect_output "a new configuration does not trust an old record" "has data, and is not known"
echo '{"disk":"original"}' >/var/lib/ferry/colo/vm1.json
cibadmin -C -o resources -X '<clone id="c-vm1">
	<primitive id="vm1" class="ocf" provider="ferry" type="colo"><instance_attributes id="i">
	<nvpair id="i1" name="domain" value="vm1"/>
	<nvpair id="i2" name="nodes" value="node1 node2"/>
	</instance_attributes></primitive></clone>'
"$builddir/ferry" remove vm1 --yes >"$tmp/output" 2>&1
expect_output "ferry remove does not guess which disks are newer" "original on node1" "keep both"
refused "the disk of a guest that was removed"

mkdir -p /etc/pki/qemu
for name in ca-cert server-cert server-key client-cert client-key; do
	echo site >/etc/pki/qemu/$name.pem
done
check_node
expect_output "a site's CA is refused" "may admit others than the nodes"
mkdir /etc/pki/qemu/ferry && cp /etc/pki/qemu/*.pem /etc/pki/qemu/ferry
check_node
check "the cluster's own is not" not grep /etc/pki "$tmp/output"
tap_end
