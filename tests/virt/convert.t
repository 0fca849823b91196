#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2317 # functions are called by until_true and check
#
# What an adoption or a conversion must not lose, as far as that shows without DRBD.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
for tool in jq swtpm swtpm_setup; do needs $tool "conversion" || tap_end; done
mkdir -p /etc/libvirt/qemu

# step STEP JSON [VARIABLE=VALUE]...: see convert_step.c
step() {
	name=$1 json=$2
	shift 2
	env OUTPUT= "$@" "$builddir/tests/virt/convert_step" "$name" "$json" >"$tmp/output" 2>&1
}
# stamp DOMAIN: that of a reservation which is made now
stamp() {
	pid=$(qemu_pid "$1") || { echo node1 0 0; return; }
	echo "node1 $pid $(cut -d' ' -f22 "/proc/$pid/stat")"
}
# adopt DOMAIN [VARIABLE=VALUE]...: with the stamp $reserved, if that is set
adopt() {
	json=$(jq -nc --arg name "$1" --arg config "$config" \
		--arg stamp "${reserved-$(stamp "$1")}" \
		'{ $name, $config, $stamp, drbd: "r0", node: "node1" }')
	shift
	step in-place-switch "$json" OUTPUT=" written:0" "$@"
}
state() { virsh -q domstate "$1" 2>&1 | grep .; }
use_uefi() { sed -i "s,<os>,<os firmware='efi'>," "$tmp/$1.xml"; }
tpm="<tpm><backend type='emulator' version='2.0'/></tpm>"

# VirtualDomain's guests are transient, and libvirt deletes their TPM state when QEMU exits.
config=$tmp/vm1.xml
domain_xml vm1 "$tpm" >"$config"
check "a transient guest with a TPM starts" virsh create "$config"
adopt vm1 BEFORE_RESTORE="kill -KILL \$PPID"
check "its adoption is killed while it has no QEMU" not qemu_pid vm1
expect_output "its TPM state has been replicated" gate_firmware_save
check "and libvirt still has it" \
	test -s "/var/lib/libvirt/swtpm/$(domain_uuid vm1)/tpm2/tpm2-00.permall"
"$builddir/ferry" admit <"$config" >"$tmp/output" 2>&1
expect_output "the hook refuses a boot meanwhile" "would lose its memory"
adopt vm1
is "run again, it resumes the guest" "$? $(state vm1)" "0 running"
check "and leaves no definition" test ! -e /etc/libvirt/qemu/vm1.xml
virsh -q destroy vm1 >/dev/null

# journal DOMAIN [FILTER]: of a conversion in place of $tmp/DOMAIN.xml, changed by jq's FILTER
journal() {
	jq -nc --arg domain "$1" --rawfile xml "$tmp/$1.xml" --arg source "$tmp/root" '{
		$domain, $xml, step: 1, to_plain: false, node: "node1", peer: "node2",
		resource: "r0", instance: "", config: "/etc/ferry/\($domain).xml",
		was_running: true, was_persistent: true, autostart: false, created_paused: false,
		disks: [{ target: "vda", $source, dest: "/dev/mapper/ferry-r0-0", lv: "root",
			switched: false }],
		has_replica: true,
		replica: { id: ("a" * 32), resource: "r0", vg: "vg0", port: 7789, bandwidth: 0,
			kept: 1, owner_volume: 0, volumes: [{ minor: 0, bytes: 1048576 }],
			hosts: [{ name: "node1", address: "192.0.2.1" },
				{ name: "node2", address: "192.0.2.2" }] } } | '"${2:-.}"
}
volume="vg0 r0-drbd0 -wi-ao---- 8388608 4194304"

truncate -s 1M "$tmp/root"
domain_xml vm2 "<disk><source file='$tmp/root'/><target dev='vda'/></disk>" >"$tmp/vm2.xml"
journal vm2 '.replica.kept = 0 | .disks[0].switched = true' >/var/lib/ferry/convert/vm2.json
"$builddir/ferry" admit <"$tmp/vm2.xml" >"$tmp/output" 2>&1
expect_output "the hook refuses a boot from a source that is switched" "is outdated"
journal vm2 >/var/lib/ferry/convert/vm2.json
"$builddir/ferry" admit <"$tmp/vm2.xml" >"$tmp/output" 2>&1
expect_output "and one without a definition, during a conversion in place" "being converted"
sed s/vm2/imported/ "$tmp/vm2.xml" | "$builddir/ferry" admit >"$tmp/output" 2>&1
expect_output "also under another name" "being converted"
rm /var/lib/ferry/convert/vm2.json
virsh -q create "$tmp/vm2.xml" >/dev/null
check "a backup job makes a snapshot during a conversion in place" \
	virsh snapshot-create-as vm2 backup --disk-only --no-metadata
for direction in volumes abort; do
	step $direction "$(journal vm2)" OUTPUT="$volume"
	expect_output "$direction: the overlay is not dropped" "latest data is in $tmp/root.backup"
done
is "the guest runs on" "$(state vm2)" running
check "the overlay is merged" virsh blockcommit vm2 vda --active --pivot
step abort "$(journal vm2)"
is "then the abort works" "$? $(state vm2)" "0 running"
virsh -q destroy vm2 >/dev/null

mkdir -p /etc/drbd.d
step convert-create "$(journal vm2 .replica)" OUTPUT=node2
expect_output "a volume that the other node has created is refused" "is shared with node2"
check "and is not formatted" not grep replica_create_metadata "$tmp/output"
step convert-create "$(journal vm2 .replica)" OUTPUT=node1
expect_output "that of an earlier attempt is" replica_create_metadata

step volumes "$(journal vm1)" OUTPUT="$volume"
expect_output "the firmware state of a guest that has stopped meanwhile is copied" \
	gate_firmware_save

config=$tmp/vm3.xml
domain_xml vm3 >"$config"
virsh -q create "$config" >/dev/null
adopt vm3 BEFORE_RESTORE="touch $tmp/saved; until [ -e $tmp/go ]; do sleep 0.1; done" &
first=$!
until_true 120 test -e "$tmp/saved"
adopt vm3
expect_output "a second adoption keeps out of the first one's switch" "command is running"
touch "$tmp/go"
wait $first
is "which succeeds" "$? $(state vm3)" "0 running"
adopt vm3 BEFORE_RESTORE="kill -TERM \$PPID"
expect_output "a signal waits until the guest is registered" guest_register

virsh -q define "$config" >/dev/null
config=/etc/libvirt/qemu/vm3.xml
before=$(cat $config)
adopt vm3
is "an adoption keeps the resource's file if that is libvirt's" "$? $(cat $config)" "0 $before"
virsh -q define "$tmp/vm3.xml" >/dev/null
step run "$(journal vm3 ". + { to_plain: true, has_replica: false, step: 3, disks: [],
	config: \"$config\" }")"
is "--to-plain leaves such a guest defined" "$? $(ls $config)" "0 $config"

adopt vm3 AFTER_RESTORE="virsh -q destroy vm3"
expect_output "the memory is kept if QEMU dies before it has resumed" "its memory is still in"
adopt vm3
is "and the next run restores it" "$? $(state vm3)" "0 running"

adopt vm3 LOSE_SAVE="kill -KILL $libvirtd"
expect_output "libvirtd is lost at the end of the save" "the reply was lost"
check "the memory is kept" test -s /var/lib/ferry/convert/vm3.save
wait "$libvirtd" 2>/dev/null
libvirtd_start
adopt vm3
is "and is restored once libvirtd is back" "$? $(state vm3)" "0 running"

check "--to-plain has set DRBD's file aside" test -e /etc/drbd.d/r0.res.unused
echo 'resource other { }' >/etc/drbd.d/r0.res
step convert-remove '{ "resource": "r0" }'
check "but not one of that name with another resource" test -e /etc/drbd.d/r0.res

# vm2 is still defined with its old disk. libvirt's status file says that it runs behind a gate.
virsh -q start vm2 >/dev/null
sed -i "s,<disk type='file',<disk type='block',; s,file='$tmp/root',dev='/dev/mapper/ferry-r0-0'," \
	/run/libvirt/qemu/vm2.xml
step definition-read '{ "name": "vm2" }'
expect_output "ferry save refuses a definition from before the gate" "has no gate"

for at in 2 3; do
	step abort "$(journal vm1 ".step = $at | .replica.kept = 0 | .disks[0].switched = true")"
	expect_output "a copy is killed at step $at, and the guest stops: its firmware is saved" \
		gate_firmware_save
done

domain_xml vm4 >"$tmp/vm4.xml"
config=/etc/libvirt/qemu/vm4.xml
virsh -q define "$tmp/vm4.xml" >/dev/null
step abort "$(journal vm4 ". + { to_plain: true, has_replica: false, was_persistent: false,
	disks: [], config: \"$config\" }")"
is "an abort keeps the resource's file if that is libvirt's" "$? $(ls $config)" "0 $config"
virsh -q define "$tmp/vm4.xml" >/dev/null
step cross-retire "$(jq -nc --arg config $config --arg uuid "$(domain_uuid vm4)" \
	'{ $config, $uuid, domain: "vm4", instance: "vm4" }')"
is "a cross-cluster migration sets it aside" "$? $(ls $config*)" "0 $config.unused"

res=/etc/drbd.d/r0.res
lock=/run/ferry/lock/drbd.files
waits_for_lock() { grep -q -- "-> FLOCK .*:$(stat -c %i "$lock") " /proc/locks; }
for edit in drbd-secret-write in-place-configure; do
	sed '/# 8\.4$/d; /fence-peer/d' "$srcdir/doc/examples/r0.res" >$res
	flock --no-fork $lock sleep 600 &
	holder=$!
	until_true 20 not flock -n $lock true
	step $edit '{ "resource": "r0", "drbd": "r0", "primary": true,
		"shared-secret": "secret", "cram-hmac-alg": "sha1" }' &
	check "$edit waits for another edit of DRBD's files" until_true 20 waits_for_lock
	kill $holder
	wait $!
done

config=$tmp/vm1.xml
adopt vm1
expect_output "the firmware state of a stopped guest is adopted" gate_firmware_save
config=$tmp/vm4.xml
mkdir -p /var/lib/libvirt/qemu/nvram
echo variables >/var/lib/libvirt/qemu/nvram/vm4_VARS.fd
adopt vm4
is "but not the variables that a BIOS guest's namesake has left" \
	"$? $(grep -c gate_firmware_save "$tmp/output")" "0 0"
use_uefi vm4
adopt vm4
expect_output "a UEFI guest's are, from a path that libvirt has chosen" gate_firmware_save
domain_xml vm4 >"$config"

virsh -q create "$config" >/dev/null
adopt vm4 BEFORE_RESTORE="kill -KILL \$PPID"
reserved=
adopt vm4
expect_output "a guest that is still saved keeps its owner record" '"needs_space": false'
reserved=$(stamp vm4)
virsh -q "destroy vm4; create $config" >/dev/null
adopt vm4
expect_output "one that has been restarted gets new space for it" '"needs_space": true'
unset reserved

# vm5 has been pivoted to its copy.
truncate -s 1M "$tmp/copy"
domain_xml vm5 "$tpm<disk><source file='$tmp/copy'/><target dev='vda'/></disk>" >"$tmp/vm5.xml"
virsh -q "define $tmp/vm5.xml; start vm5" >/dev/null
step run "$(journal vm5 ".step = 2 | .replica.kept = 0 | .disks[0].dest = \"$tmp/copy\"")" \
	BEFORE_REGISTER="virsh -q destroy vm5; kill -KILL \$PPID"
check "a switch is killed before the guest has a replicator, and the guest stops" not qemu_pid vm5
check "libvirt still has its TPM state" \
	test -s "/var/lib/libvirt/swtpm/$(domain_uuid vm5)/tpm2/tpm2-00.permall"
virsh -q define "$tmp/vm5.xml" >/dev/null
step abort "$(journal vm5 '.to_plain = true | .replica.kept = 0 | .disks = []')"
is "an abort leaves it stopped" "$? $(state vm5)" "0 shut off"
check "and does not replace that state with the older replica" \
	not grep gate_firmware_read "$tmp/output"

own=/etc/libvirt/qemu/vm6.xml
domain_xml vm6 >"$tmp/vm6.xml"
ln -s $own "$tmp/link.xml"
for config in $own "$tmp/link.xml"; do
	virsh -q "define $tmp/vm6.xml; start vm6" >/dev/null
	before=$(cat $own)
	adopt vm6 AFTER_UNDEFINE="kill -KILL \$PPID"
	adopt vm6
	is "${config##*/} outlasts an adoption that is killed at the undefine" \
		"$? $(cat $own*)" "0 $before"
	virsh -q destroy vm6 >/dev/null
done
virsh -q define "$tmp/vm6.xml" >/dev/null
back=$(journal vm6 ". + { to_plain: true, has_replica: false, was_persistent: false, disks: [],
	config: \"$own\" }")
step abort "$back" AFTER_UNDEFINE="kill -KILL \$PPID"
step abort "$back"
is "and an abort that is killed there" "$? $(ls $own*)" "0 $own"

use_uefi vm6
# survey VARIABLES TIME: of a node that has these for vm6
survey() {
	printf %s "$1" >/var/lib/libvirt/qemu/nvram/vm6_VARS.fd
	touch -d "$2" /var/lib/libvirt/qemu/nvram/vm6_VARS.fd
	step in-place-survey "{ \"drbd\": \"r0\", \"config\": \"$tmp/vm6.xml\" }"
	cat "$tmp/output"
}
choose() { step choose "[$(survey "$1" yesterday), $(survey "$2" now)]" && cat "$tmp/output"; }
is "clocks do not decide between different firmware files" "$(choose new old)" -1
is "equal files need no decision" "$(choose same same)" 0
is "nor do those that only one node has" "$(choose only '') $(choose '' only)" "0 1"
step choose '[{}, {"nvram": "a"}, {"nvram": "a", "tpm": "b"}]'
is "a third node may have them" "$(cat "$tmp/output")" 2
step choose '[{"nvram": "a"}, {"nvram": "a"}, {"nvram": "b"}]'
is "... and is not outvoted" "$(cat "$tmp/output")" -1

mkdir -p /dev/vg0
domain_xml vm7 "<disk><source file='$tmp/copy'/><target dev='vda'/></disk>" >"$tmp/vm7.xml"
virsh -q create "$tmp/vm7.xml" >/dev/null
step volumes "$(journal vm7 ".disks[0] += { source: \"$tmp/copy\", bytes: 1048576 }")" \
	ABSENT=r0-drbd0 OUTPUT="vg0 root -wi-ao---- 1048576 1048576" \
	EXTENDED="vg0 root -wi-ao---- 2097152 1048576" \
	AFTER_ATTACH="virsh -q 'destroy vm7; create $tmp/vm7.xml'"
expect_output "a restart during a conversion in place is noticed" "booted with a larger disk"

mkdir -p /etc/ferry
echo mine >/etc/ferry/vm7.xml
step convert-write-xml '{ "domain": "vm7", "xml": "<domain/>" }'
is "a file that has taken the path of the XML is kept" "$(cat /etc/ferry/vm7.xml.unused)" mine

nvram=/var/lib/libvirt/qemu/nvram
# with_variables DOMAIN FILE: print its XML
with_variables() { domain_xml "$1" | sed "s,</os>,<nvram>$2</nvram>&,"; }
# on_peer STEP XML: for the domain "new"
on_peer() { step "$1" "$(jq -nc --arg xml "$2" '{ domain: "new", $xml }')"; }
domain_xml other "$tpm" | sed "s,<os>,<os firmware='efi'>," | virsh -q define /dev/stdin >/dev/null
on_peer convert-absent "$(with_variables new $nvram/other_VARS.fd)"
expect_output "a peer's domain may own the path of the UEFI variables" "'other' here uses $nvram"
on_peer convert-absent "$(domain_xml other "$tpm" | sed 's,<name>other,<name>new,')"
expect_output "or that of the TPM state" "'other' here uses /var/lib/libvirt/swtpm"
echo left >$nvram/new_VARS.fd
check "a file that no domain has is no obstacle" \
	on_peer convert-absent "$(with_variables new $nvram/new_VARS.fd)"
on_peer convert-write-xml "$(with_variables new $nvram/new_VARS.fd)"
is "but a copy of it is kept" "$(cat /var/lib/ferry/firmware/new.*.nvram)" left

config=$tmp/vm8.xml
truncate -s 1M "$tmp/sliced"
domain_xml vm8 "<disk><source file='$tmp/sliced'><slices>
	<slice type='storage' offset='512' size='4096'/></slices></source>
	<target dev='vda'/></disk>" >"$config"
virsh -q create "$config" >/dev/null
adopt vm8
expect_output "an adoption does not drop a slice" "<slices>"
step volumes "$(journal vm8 ".disks[0].source = \"$tmp/sliced\"")" OUTPUT="$volume"
expect_output "nor does a conversion in place" "<slices>"

crm_attribute -n maintenance-mode -v true
cibadmin -C -o resources -X '<primitive id="vm1" class="ocf" provider="ferry" type="vm"/>'
cibadmin -C -o constraints -X '<rsc_location id="ferry-overlay-vm1" rsc="vm1" node="x" score="0"/>'
step plan-plain "$(journal vm1 '.instance = "vm1"')"
expect_output "--to-plain heeds the note of an overlay" "not merged"
step run "$(journal vm1 '. + { instance: "vm1", to_plain: true, has_replica: false }')"
expect_output "also when it is continued" "not merged"

gate=/dev/mapper/ferry-r0-1
mkdir -p /dev/mapper && yes | head -c 1M >$gate
domain_xml ro "<disk><source file='$gate'/><target dev='vda'/><readonly/></disk>" >"$tmp/ro.xml"
virsh -q create "$tmp/ro.xml" >/dev/null
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
cibadmin -C -o resources -X "<primitive id='ro' class='ocf' provider='ferry' type='vm'>
	<instance_attributes id='ro-i'><nvpair id='ro-g' name='gate' value='r0'/>
	<nvpair id='ro-c' name='config' value='$tmp/ro.xml'/></instance_attributes></primitive>"
step plan-plain "$(journal ro '.instance = "ro"')" PRIMARY=1 STANDALONE=1
expect_output "--to-plain does not pick a side of a split brain" "replicas that differ"
step plan-plain "$(journal ro '. + { instance: "ro", has_replica: false, disks: [] }')" PRIMARY=1
is "--to-plain takes a read-only disk along" "$? $(cat "$tmp/output")" "0 "
check "with its data" qemu-img compare -U $gate /tmp/ro-vda.qcow2
is "and it stays read-only" "$(virsh dumpxml --inactive ro | grep -c 'ro-vda\|<readonly')" 2
virsh -q destroy ro >/dev/null
cibadmin -D -o nodes -X '<node id="2"/>'
rm $gate

truncate -s 1M "$tmp/first" "$tmp/plugged"
domain_xml vm10 "<disk><source file='$tmp/first'/><target dev='vda'/></disk>" >"$tmp/vm10.xml"
virsh -q "create $tmp/vm10.xml; attach-disk vm10 $tmp/plugged vdb" >/dev/null
step volumes "$(journal vm10 ".disks[0].source = \"$tmp/first\"")" OUTPUT="$volume"
expect_output "a transient guest's new disk is noticed" "disks of vm10 have changed"
virsh -q destroy vm10 >/dev/null
sed s,/first,/overlay, "$tmp/vm10.xml" | virsh -q define /dev/stdin >/dev/null
step run "$(journal vm10 '.step = 2 | .replica.kept = 0 | .disks[0].switched = true')"
check "a continued switch keeps a later overlay" grep /overlay /etc/libvirt/qemu/vm10.xml

step abort "$(journal vm1 '.step = 3 | .to_plain = true')" OUTPUT="$volume"
is "a repeated abort needs proof that the volumes are current" \
	"$? $(grep -cE 'lvrename|lvremove' "$tmp/output")" "1 0"

sed 's,/sliced,/outdated,' "$tmp/vm8.xml" | virsh -q define /dev/stdin >/dev/null
step definition-read '{ "name": "vm8" }'
expect_output "ferry save refuses a definition with another image" "outdated instead"
virsh -q undefine vm8 >/dev/null
check "unless it has been removed" step definition-read '{ "name": "vm8" }'
virsh -q define "$tmp/vm8.xml" >/dev/null
check "but not one with the same" step definition-read '{ "name": "vm8" }'

mkdir -p /var/lib/ferry/gate
rm -f $res
for op in create remove; do
	echo 2048 >/var/lib/ferry/gate/r0.sizes
	step convert-$op "$(journal vm2 .replica)" OUTPUT=node1
	check "$op: the sizes of earlier gates are forgotten" test ! -e /var/lib/ferry/gate/r0.sizes
done

own=/etc/libvirt/qemu/vm9.xml
domain_xml vm9 "$tpm" | tee $own >"$tmp/vm9.xml"
virsh -q create $own >/dev/null
instance=vm9
returns "a transient guest with a TPM stops" 0 stop config=$own stop_mode=destroy
check "and keeps its file in libvirt's directory" cmp $own "$tmp/vm9.xml"

truncate -s 1M "$tmp/kept"
domain_xml vm11 "<disk><source file='$tmp/kept'/><target dev='vda'/></disk>" >"$tmp/vm11.xml"
virsh -q "define $tmp/vm11.xml; start vm11" >/dev/null
own=/etc/libvirt/qemu/vm11.xml
step volumes "$(journal vm11 ".disks[0].source = \"$tmp/kept\"")" OUTPUT="$volume" FAIL_SAVE=1
expect_output "the save of a switch fails" "cannot save"
is "the guest runs on with its definition" "$(state vm11) $(ls $own)" "running $own"
virsh -q define "$tmp/vm11.xml" >/dev/null
switched=".step = 3 | .disks[0] += { dest: \"$tmp/kept\", switched: true }"
step abort "$(journal vm11 "$switched")" PRIMARY=1 FAIL_SAVE=1
expect_output "that of an abort fails" "cannot save"
virsh -q "snapshot-create-as vm11 top --disk-only --no-metadata; destroy vm11" >/dev/null
back=$(cat /var/lib/ferry/convert/vm11.json)
step abort "$back" PRIMARY=1
expect_output "a later snapshot is not forgotten" "disks of vm11 have changed"
virsh -q define "$tmp/vm11.xml" >/dev/null
step abort "$back" PRIMARY=1
is "without it, the guest gets its volume back" "$? $(grep -c "$tmp/root" $own)" "0 1"

cibadmin -C -o resources -X "<primitive id='vm11' class='ocf' provider='ferry' type='vm'>
	<instance_attributes id='vm11-i'>
	<nvpair id='vm11-c' name='config' value='/etc/ferry/vm11.xml'/></instance_attributes>
	<meta_attributes id='vm11-m'><nvpair id='vm11-u' name='is-managed' value='false'/>
	</meta_attributes></primitive>"
virsh -q undefine vm11 >/dev/null
step abort "$(journal vm11 "$switched")" PRIMARY=1
is "an abort leaves a guest in the cluster, even if it is unmanaged" \
	"$? $(grep -c lvs "$tmp/output")" "1 0"
expect_output "Pacemaker gets it only after DRBD has connected" drbd_wait

cibadmin -M -X "<nvpair id='vm11-c' name='config' value='/etc/ferry/other.xml'/>"
step abort "$(journal vm11 "$switched")" PRIMARY=1
is "another guest's resource with its ID is left alone" "$? $(grep -c crm_ "$tmp/output")" "0 0"

truncate -s 1M "$tmp/base"
domain_xml vm12 "<disk><source file='$tmp/base'/><target dev='vda'/></disk>" >"$tmp/vm12.xml"
ln -sf other /dev/vg0/r0-drbd0
step volumes "$(journal vm12 '.disks[0].bytes = 2097152')" \
	ABSENT=r0-drbd0 OUTPUT="vg0 root -wi-a----- 2097152 1048576"
expect_output "a link to another guest's volume is not used" "File exists"
step abort "$(journal vm12)"
is "nor removed" "$? $(readlink /dev/vg0/r0-drbd0)" "0 other"

echo mine >/etc/ferry/vm12.xml
step abort "$(journal vm12 .step=0)"
check "an abort leaves a file that is not the conversion's" test -e /etc/ferry/vm12.xml
echo /dev/mapper/ferry-r0-0 >/etc/ferry/vm12.xml
step abort "$(journal vm12 .step=0)"
check "but not its own" test ! -e /etc/ferry/vm12.xml

own=/etc/libvirt/qemu/vm12.xml
on_base=".disks[0] += { dest: \"$tmp/base\", switched: true }"
plain="$on_base | . + { to_plain: true, has_replica: false, config: \"$own\" }"
virsh -q "define $tmp/vm12.xml; desc vm12 --config precious" >/dev/null
step run "$(journal vm12 "$plain | .step = 2")"
check "--to-plain keeps an edit from the time of the copy" grep precious $own

sed s,/base,/overlay, "$tmp/vm12.xml" | virsh -q define /dev/stdin >/dev/null
step run "$(journal vm12 "$plain | .step = 3")"
check "and an overlay from after the switch" grep /overlay $own

virsh -q "undefine vm12; create $tmp/vm12.xml" >/dev/null
virsh -q snapshot-create-as vm12 top --disk-only --no-metadata >/dev/null
for at in 1 3; do
	step run "$(journal vm12 "$on_base | .step = $at")" OUTPUT="$volume"
	check "a snapshot after a kill in step $at will outlast QEMU" grep /base.top $own
	virsh -q undefine vm12 >/dev/null
done

sed '/# 8\.4$/d; s/1pri disconnect/1pri discard-secondary/' "$srcdir/doc/examples/r0.res" >$res
step in-place-configure '{ "drbd": "r0", "primary": true }'
is "an adoption lets DRBD discard no side of a split brain" "$(grep -c 'pri disconnect' $res)" 3

domain_xml vm13 >"$tmp/vm13.xml"
step run "$(journal vm13 .step=0)"
expect_output "a guest that has left is not converted in place" "migrated away or undefined"
step abort "$(journal vm13 .step=0)"
is "nor defined by an abort" "$? $(virsh list --all | grep -c vm13)" "0 0"
step abort "$(journal vm13 '.step = 0 | .undefined = true')"
is "unless the conversion has undefined it" "$? $(state vm13)" "0 shut off"

domain_xml vm14 >"$tmp/vm14.xml"
step attach "$(journal vm14)" PRIMARY=1 SECONDARY=1 PEER_LOST=1
expect_output "a replica is not promoted without its peer" "may have newer data"
check "except by hand" step attach "$(journal vm14)" PRIMARY=1 PEER_LOST=1

transient=$(journal vm14 '.step = 0 | .replica.kept = 0 | .was_persistent = false')
step run "$transient"
expect_output "a transient guest that has left is not copied" "migrated away or undefined"

step run "$(journal vm14 '. + { to_plain: true, has_replica: false, step: 3, disks: [] }')"
is "nor does --to-plain define one that has left" "$? $(virsh list --all | grep -c vm14)" "0 0"

step abort "$transient" PEER_LOST=1
is "an abort finishes without a lost peer" "$?" 0
sed -n 's/.*run there: //p' "$tmp/output" | PATH=$builddir:$PATH sh >"$tmp/reply" 2>&1
check "and its command for that peer works" grep '"reply"' "$tmp/reply"

# vm15 was pivoted to an image when DRBD was in epoch 4.
truncate -s 1M "$tmp/image"
domain_xml vm15 "<disk><source file='$tmp/image'/><target dev='vda'/></disk>" >"$tmp/vm15.xml"
pivoted=$(journal vm15 ". + { to_plain: true, has_replica: false, step: 2, bootable: true,
	epoch: 4 } | .disks[0].dest = \"$tmp/image\"")
for direction in run abort; do
	cp "$tmp/vm15.xml" /etc/ferry/vm15.xml
	virsh -q define "$tmp/vm15.xml" >/dev/null
	step $direction "$pivoted" PRIMARY=1 EPOCH=5
	expect_output "$direction: --to-plain does not finish if DRBD has run since" \
		"has run on DRBD"
	check "and the guest keeps its XML" test -e /etc/ferry/vm15.xml
done
step run "$pivoted" PRIMARY=1 EPOCH=4
is "otherwise it does" "$? $(ls /etc/ferry/vm15.xml*)" "0 /etc/ferry/vm15.xml.unused"

domain_xml vm16 >"$tmp/vm16.xml"
use_uefi vm16
echo variables >/var/lib/libvirt/qemu/nvram/vm16_VARS.fd
step volumes "$(journal vm16)" OUTPUT="$volume"
expect_output "in place, variables are copied from a path that libvirt has chosen" \
	gate_firmware_save
step abort "$(journal vm16 '.step = 3 | .replica.kept = 0 | .disks[0].switched = true')"
expect_output "also after an interrupted copy" gate_firmware_save

mark="<f:mark xmlns:f='urn:ferry:mark:1' state='reserved' epoch='0'/>"
domain_xml vm17 | sed "s,</name>,&<metadata>$mark</metadata>," >"$tmp/vm17.xml"
virsh -q "create $tmp/vm17.xml; suspend vm17" >/dev/null
step abort "$(journal vm17 '. + { to_plain: true, has_replica: false, step: 2, disks: [] }')"
is "a leftover journal does not resume a domain that the agent holds" "$(state vm17)" paused
virsh -q destroy vm17 >/dev/null

config=$tmp/vm16.xml
virsh -q undefine vm16 >/dev/null 2>&1
adopt vm16 EPOCH=1
is "a repeated adoption keeps the replica of a guest that has run on another node" \
	"$? $(grep -c gate_firmware_save "$tmp/output")" "0 0"

# The last write is copied after the pause, and needs a new cluster.
gate=/dev/mapper/ferry-r0-0
mkdir -p /dev/mapper && truncate -s 8M $gate
domain_xml vm18 "<disk><driver type='raw' discard='unmap' detect_zeroes='unmap'/>
	<source file='$gate'/><target dev='vda'/></disk>" >"$tmp/vm18.xml"
virsh -q create "$tmp/vm18.xml" >/dev/null
write='qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write -P 7 4M 64k"'
step run "$(journal vm18 ". + { to_plain: true, image_id: (\"c\" * 32) } | .replica.kept = 0 |
	.disks[0] += { source: \"$gate\", dest: \"$tmp/sparse.qcow2\" }")" PRIMARY=1 \
	AFTER_SUSPEND="virsh qemu-monitor-command vm18 --hmp '$write'; sleep 1" \
	BEFORE_PIVOT="kill -KILL $(qemu_pid vm18) \$PPID"
until_true 30 not qemu_pid vm18 >/dev/null
check "a write is in the backlog of a switch" qemu-io -U -f raw -r -c 'read -P 7 4M 64k' $gate
check "the image has it when the pivot begins" qemu-img compare -U $gate "$tmp/sparse.qcow2"
rm $gate

removals() {
	step convert-remove "$(journal vm2 .replica)" OUTPUT="vg0/r0-drbd0 $1"
	echo "$? $(grep -c '^lvremove' "$tmp/output")"
}
is "an abort deletes its volume" "$(removals -wi-a-----)" "0 1"
is "but not with an administrator's snapshot" "$(removals owi-a-s---)" "0 0"

qemu-img create -q -f qcow2 "$tmp/history" 1M
history=$(journal vm2 ".disks[0].source = \"$tmp/history\"")
step remainder "$history"
expect_output "a copy leaves nothing behind in an ordinary image" none
qemu-img snapshot -c monday "$tmp/history"
step remainder "$history"
expect_output "but it does leave internal snapshots" "snapshots were not copied"
step remainder "$(journal vm8)"
expect_output "and what is outside a slice" "Only a slice"
for source in "$tmp/unreadable" "$tmp" in-a-pool.qcow2; do
	step remainder "$(journal vm2 ".disks[0].source = \"$source\"")"
	expect_output "an unreadable image may have snapshots" "may have internal snapshots"
done
step remainder "$(journal vm18 '.disks[0].source = "in-a-pool.img"')"
expect_output "unless it is raw" none

# add_vm ID [XML]: a resource with the file /etc/ferry/vm19.xml
add_vm() {
	cibadmin -C -o resources -X "<primitive id='$1' class='ocf' provider='ferry' type='vm'>
		<instance_attributes id='$1-i'><nvpair id='$1-c' name='config'
		value='/etc/ferry/vm19.xml'/></instance_attributes>${2:-}</primitive>"
}
hold="<meta_attributes id='vm19-ferry-hold'/>"
# add_note FILE: the ban that the vm agent leaves after a pivot
add_note() {
	cibadmin -M -c -o constraints -X "<rsc_location id='ferry-overlay-vm19' rsc='vm19'>
		<rule id='ban' score='-INFINITY'><expression id='ban-e' attribute='#uname'
		operation='ne' value='node1:$1'/></rule></rsc_location>"
}
notes() { cibadmin -Q -o constraints | grep -c 'id="ferry-overlay-vm19"'; }
domain_xml vm19 "<disk><source file='$tmp/image'/><target dev='vda'/></disk>" >"$tmp/vm19.xml"
pivoted=$(journal vm19 ". + { to_plain: true, has_replica: false, instance: \"vm19\", step: 3,
	bootable: true, epoch: 4 } | .disks[0] += { dest: \"$tmp/image\", switched: true }")
add_vm vm19 "$hold"
virsh -q define "$tmp/vm19.xml" >/dev/null
add_note "$tmp/image"
step run "$pivoted" PRIMARY=1 EPOCH=5
is "the note of a pivot by hand stays while DRBD can be booted" "$(notes)" 1
step run "$pivoted" PRIMARY=1 EPOCH=4 PEER_LOST=1
is "then --to-plain deletes it" "$(notes)" 0
add_note "$tmp/image, $tmp/overlay"
step run "$pivoted" PRIMARY=1 EPOCH=4 PEER_LOST=1
is "but not that of an overlay" "$(notes)" 1
add_note "$tmp/image"

# choose OPTION...: the real command, after DRBD has run since the pivot
choose() {
	echo "$pivoted" >/var/lib/ferry/convert/vm19.json
	"$builddir/ferry" convert vm19 "$@" >"$tmp/output" 2>&1
}
cibadmin -M -X "<meta_attributes id='vm19-ferry-hold'>
	<nvpair id='vm19-ferry-hold-maintenance-by-ferry' name='maintenance' value='true'/>
	</meta_attributes>"
virsh -q start vm19 >/dev/null
choose --abort --discard
expect_output "DRBD is not chosen while the guest runs on its images" "shut it down first"
"$builddir/ferry" status >"$tmp/output" 2>&1
expect_output "ferry status says how to finish the job" "run on node1: ferry convert --abort vm19"
"$builddir/ferry" migrate vm19 >"$tmp/output" 2>&1
expect_output "ferry migrate refuses the guest" "has an unfinished ferry convert"
for verb in check "recover --dry-run"; do
	# shellcheck disable=SC2086 # with its option
	"$builddir/ferry" $verb vm19 >"$tmp/output" 2>&1
	expect_output "ferry $verb names the job" "has an unfinished ferry convert"
done
virsh -q destroy vm19 >/dev/null
choose --abort --discard
expect_output "then it is" "stays in the cluster"
is "that leaves no journal, note, hold or definition" "$(
	find /var/lib/ferry/convert /etc/libvirt/qemu -name 'vm19.*' -o -name '.ferry-tmp-*'
	cibadmin -Q | grep 'vm19-ferry-hold\|overlay-vm19')" ""
check "but the image" test -e "$tmp/image"
is "the lock is gone" "$(cibadmin -Q | grep -c ferry-job-)" 0
journal vm13 .step=0 >/var/lib/ferry/convert/vm13.json
"$builddir/ferry" convert vm13 --dry-run --vg other >"$tmp/output" 2>&1
expect_output "a dry run lists the steps" "Step: wait for the peers"
expect_output "and says that the first choices stay" "Would continue" "to change those"
"$builddir/ferry" convert vm13 --to-plain >"$tmp/output" 2>&1
expect_output "the wrong direction is named" "run ferry convert without --to-plain"
"$builddir/ferry" convert vm13 --abort --directory /nonexistent >"$tmp/output" 2>&1
expect_output "an abort checks its directory first" "no such directory"
is "a guest without a resource has a status, which a refused command does not change" \
	"$("$builddir/ferry" status --json vm13 2>/dev/null | jq -c '.jobs[]|[.state,.finish]')" \
	'["unfinished","ferry convert vm13"]'
for verb in check migrate remove save; do
	"$builddir/ferry" $verb vm13 >"$tmp/output" 2>&1
	expect_output "ferry $verb names its job" "to undo it: ferry convert --abort vm13"
done
"$builddir/ferry" status >"$tmp/output" 2>&1
expect_output "a journal without a lock is shown too" "run on node1: ferry convert vm12;"
find /var/lib/ferry/convert -name '*.json' ! -name vm13.json -delete
"$builddir/ferry" status --prometheus >"$tmp/output" 2>&1
expect_output "the metrics count the job" "ferry_unfinished_jobs 1"
rm /var/lib/ferry/convert/vm13.json
is "a stale lock is not shown" "$("$builddir/ferry" status --json 2>/dev/null | jq -c .jobs)" "[]"
virsh -q define "$tmp/vm19.xml" >/dev/null
cp "$tmp/vm19.xml" /etc/ferry/vm19.xml
add_note "$tmp/image"
step run "$pivoted" PRIMARY=1 EPOCH=5 FORCE=1 PEER_LOST=1
is "a choice that is refused leaves the note" "$(notes)" 1
check "the images are not chosen while a peer may run the guest" test -e /etc/ferry/vm19.xml
step run "$pivoted" PRIMARY=1 EPOCH=5 FORCE=1
check "otherwise they are" test ! -e /etc/ferry/vm19.xml
cibadmin -D -o resources -X '<primitive id="vm19"/>'

# record FILTER: write the committed record of a migration of vm19 to this cluster's shared storage
record() {
	mkdir -p /var/lib/ferry/cross
	journal vm19 ". + { has_replica: false, resource: \"\", disks: [] } | { guest: .,
		state: \"committed\", id: (\"b\" * 32), host: \"far\", new_nvram: \"\",
		uuid: \"$(domain_uuid vm19)\", is_cluster: true, nodes: \"node1\" } | $1" \
		>/var/lib/ferry/cross/vm19.json
}
recover() { step recover '{ "domain": "vm19" }' "$@"; }
domain_xml vm19 "$tpm" >"$tmp/vm19.xml"
virsh -q undefine vm19 >/dev/null 2>&1
record .
choose --to-plain
expect_output "a guest with a cross-cluster record is not converted" "ferry recover vm19"
rm /var/lib/ferry/convert/vm19.json
flag="<f:incoming xmlns:f='urn:ferry:incoming:1'/>"
domain_xml vm19 | sed "s,</name>,&<metadata>$flag</metadata>," >"$tmp/unproved.xml"
virsh -q "create $tmp/unproved.xml; suspend vm19" >/dev/null
recover
is "the record does not resume a domain that another migration has left" "$(state vm19)" paused
virsh -q "destroy vm19; create $tmp/vm19.xml; suspend vm19" >/dev/null
record .
recover BEFORE_IDLE="kill -KILL \$PPID"
is "it resumes the guest that has arrived, and adds its resources" \
	"$(state vm19) $(grep -c ^configure "$tmp/output")" "running 1"
recover
is "if those have been removed, it does not add them again" \
	"$? $(grep -c ^configure "$tmp/output") $(ls /var/lib/ferry/cross)" "0 0 "
add_vm vm19
virsh -q suspend vm19 >/dev/null
echo edited >/etc/ferry/vm19.xml
record .
recover
is "if they exist, it changes neither the guest nor its XML" \
	"$? $(state vm19) $(head -n 1 /etc/ferry/vm19.xml)" "0 paused edited"
cibadmin -D -o resources -X '<primitive id="vm19"/>'
virsh -q destroy vm19 >/dev/null
record '.guest += { has_replica: true, resource: "r0", configured: true }'
recover PRIMARY=1
is "nor does it write the replica of a guest that has been removed" \
	"$? $(grep -c 'gate_firmware_save\|^configure' "$tmp/output")" "0 0"

# As the destination defines it. The guest has got a snapshot, and has stopped.
domain_xml vm19 "<disk><source file='$tmp/image'/><target dev='vda'/></disk>" >"$tmp/vm19.xml"
bar="<kernel>/nonexistent/migration-unfinished--see-ferry-recover</kernel>"
barred() { sed "s,</os>,$bar&,; s,/image',/$1'," "$tmp/vm19.xml" | virsh -q define /dev/stdin; }
barred overlay >/dev/null
record .
recover
expect_output "a recovery does not boot the base of a snapshot" "latest data is in $tmp/overlay"
sh -c "$(sed -n 's/.*and run: \(virsh .*\); ferry recover.*/\1/p' "$tmp/output")" >/dev/null
check "the advised commands work" recover
for state in stopped running; do
	[ $state = stopped ] || virsh -q create "$tmp/vm19.xml" >/dev/null
	barred image >/dev/null
	record .
	recover
	is "a $state guest gets its resources in place of that definition" \
		"$? $(grep -c ^configure "$tmp/output") $(find /etc/libvirt/qemu -name 'vm19.*')" \
		"0 1 "
done
virsh -q destroy vm19 >/dev/null

source='.is_source = true | .guest.instance = "vm19"'
for id in vm19 namesake; do
	echo mine >/etc/ferry/vm19.xml
	add_vm $id
	record "$source"
	recover
	is "the source's record leaves a later guest alone, as resource $id" \
		"$? $(cat /etc/ferry/vm19.xml) $(grep -c ^crm_ "$tmp/output")" "0 mine 0"
	cibadmin -D -o resources -X "<primitive id='$id'/>"
done
add_vm vm19 "$hold"
record "$source"
recover
check "but gives up the one that it has held" test ! -e /etc/ferry/vm19.xml

settle() { step settle '{ "domain": "vm19" }' "$@"; }
cibadmin -D -o resources -X '<primitive id="vm19"/>'
add_vm vm19
echo mine >/etc/ferry/vm19.xml
record "$source"
settle
check "the sender gives its resource up even without the hold" test ! -e /etc/ferry/vm19.xml

sending="$source | .state = \"sending\" | .sent = true"
lock=ferry-job-$(printf vm19 | sha256sum | cut -c1-16) nonce=$(printf %032d 1)
# commit [VARIABLE=VALUE]...: print the state of a source whose guest has just arrived
commit() {
	cibadmin -M -c -o resources -X "<template id='$lock' class='ocf' provider='ferry' type='vm'
		description='domain=vm19,command=migrate --to-cluster,node=node1,nonce=$nonce'/>"
	record "$sending"
	settle ARRIVED=1 "$@"
	jq -r .state /var/lib/ferry/cross/vm19.json
}
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
is "it aborts if Pacemaker may have started the guest here again" "$(commit)" aborted
echo 'shutting down, reason=migrated' >/var/log/libvirt/qemu/vm19.log
is "without its claim, it commits only if no other node has started the guest" \
	"$(commit NO_ANSWER=1)" sending
expect_output "and says so" "until node2 confirms"
cibadmin -D -o resources -X "<template id='$lock'/>"
settle ARRIVED=1
expect_output "nor does it commit once it has lost its lock" "other commands may have changed it"
mkdir -p /run/ferry/cross && touch /run/ferry/cross/vm19.claim
is "with the claim, it need not ask" "$(commit NO_ANSWER=1)" committed
rm -f /run/ferry/cross/vm19.claim
cibadmin -D -o resources -X '<primitive id="vm19"/>'
add_vm vm19 "<meta_attributes id='vm19-ferry-hold'>
	<nvpair id='vm19-ferry-hold-maintenance-by-ferry' name='maintenance' value='false'/>
	</meta_attributes>"
is "if no node has started it, the migration goes on" "$(commit)" committed
cibadmin -D -o nodes -X '<node id="2"/>'

# stray DOMAIN: what the hook says to its start by hand. For ssh, node2 is this host, but
# with /run/node2 as its /run/ferry.
stray() { domain_xml "$1" | "$builddir/ferry" admit >"$tmp/output" 2>&1; }
stray vm19
expect_output "the hook refuses a guest that has left" "may be running in another cluster"
rm /var/lib/ferry/cross/vm19.json
install /dev/stdin /usr/bin/ssh <<EOF
#!/bin/sh
[ ! -e $tmp/lost ] &&
	exec unshare -m sh -c 'mount --bind /run/node2 /run/ferry && exec $builddir/ferry node'
EOF
mkdir -p /run/ferry/starting /run/node2/starting
cibadmin -C -o nodes -X '<node id="2" uname="node2"/>'
domain_xml vm19 >/etc/ferry/vm19.xml
stray vm19
expect_output "a start that other nodes cannot see is refused" "let it write to /run/ferry"
ln -s /proc/$$ /run/ferry/starting/vm19
ln -s /proc/$$ /run/node2/starting/vm19
stray vm19
expect_output "and so is one that another node has announced too" "stop it on node2"
ln -sfT /proc/0 /run/node2/starting/vm19
check "the hook admits an unmanaged guest that runs nowhere" stray vm19
flock /run/ferry/lock/vm19.start virsh -q create /etc/ferry/vm19.xml >/dev/null
stray vm19
expect_output "but not one that was started by hand on another node" "stop it on node2"
mkdir -p /run/ferry/arrival && touch /run/ferry/arrival/vm19
domain_xml vm19 | sed "s/<domain type='[a-z]*'/<domain type='xen'/" |
	"$builddir/ferry" admit >"$tmp/output" 2>&1
expect_output "not even after a failed migration with Xen" "stop it on node2"
virsh -q destroy vm19 >/dev/null
# For a moment this is a dom0 without guests.
mount -t tmpfs none /sys
mkdir -p /sys/hypervisor/properties /run/libvirt/libxl /run/node2/ended
echo 800 >/sys/hypervisor/properties/features
printf '#!/bin/sh\nhead -n 2 %s\n' "$srcdir/tests/fixtures/xen/list-4.17.txt" |
	install /dev/stdin /usr/sbin/xl
for file in /run/libvirt/libxl/vm19.xml /run/node2/ended/vm19; do
	touch $file && stray vm19
	expect_output "nor while Xen reboots it there, with $file" "stop it on node2"
	rm $file
done
check "but after its poweroff" stray vm19
umount /sys
touch "$tmp/lost"
stray vm19
expect_output "it refuses if a node does not answer" "make node2 answer"
check "unless the administrator vouches for it" \
	flock /run/ferry/lock/vm19.manual "$builddir/ferry" admit </etc/ferry/vm19.xml
printf '#!/bin/sh\nexec sleep 600\n' | install /dev/stdin /usr/bin/ssh
stray vm19
is "a node that hangs is a refusal too" $? 4
install /bin/false /usr/bin/ssh
if needs python3 "an XML file that hangs"; then
	# An open waits for a lease, as it would for a dead file server.
	cp /etc/ferry/vm19.xml /run/vm19.xml && ln -sf /run/vm19.xml /etc/ferry/vm19.xml
	python3 -c 'import fcntl, signal, time
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open("/run/vm19.xml")
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
open("/run/leased", "w")
time.sleep(600)' &
	until_true 30 test -e /run/leased
	stray vm19
	expect_output "it does not wait for an XML file" "timed out" "is a guest of the cluster"
	kill $!
fi
rm /etc/ferry/vm19.xml
stray vm19
expect_output "it knows a guest whose XML file is missing" "is a guest of the cluster"
mkdir -p /var/lib/ferry/config
domain_xml cached >/var/lib/ferry/config/%etc%ferry%vm19.xml
stray cached
expect_output "also by the agent's copy of that" "is a guest of the cluster"
check "and then admits a domain that is named like the resource" stray vm19
rm /var/lib/ferry/config/%etc%ferry%vm19.xml
cibadmin -D -o nodes -X '<node id="2"/>'

instance=vm19
domain_xml vm19 >"$tmp/vm19.xml"
for filter in "$sending" "$source"; do
	record "$filter"
	returns "the agent does not boot a guest that may have left" 6 start config="$tmp/vm19.xml"
	expect_output "and says why" "ferry recover vm19"
	returns "the stop after that succeeds" 0 stop config="$tmp/vm19.xml" stop_mode=destroy
done
for filter in "$source | .state = \"aborted\"" "$source | .applied = true" . \
	"$sending | .sent = false"; do
	record "$filter"
	returns "but one that belongs here" 0 start config="$tmp/vm19.xml"
	agent stop config="$tmp/vm19.xml" stop_mode=destroy
done
rm /var/lib/ferry/cross/vm19.json

tap_end
