#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry configure and ferry remove, with the real Pacemaker, crmsh, pcs and libvirt. There is no
# DRBD module here: tests/lab/t/configure.t starts and removes a guest on DRBD.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"
# shellcheck source=tests/agents.sh
. "$srcdir/tests/agents.sh"
for tool in crm pcs drbdadm python3 jq x86_64-linux-gnu-as; do
	needs $tool "ferry configure" || tap_end
done

examples=$srcdir/doc/examples
install_agents /usr/lib/ocf/resource.d/ferry "$builddir" || exit 99
mkdir -p /etc/ferry
rm -f /etc/drbd.d/*.res
# Without a policy, the file suits whichever version drbdadm assumes.
grep -v '# 8\.4$' "$examples/r0.res" >/etc/drbd.d/r0.res
# crmsh 5 asks systemd whether Pacemaker runs.
cp "$srcdir/tests/lab/node/systemctl" /usr/local/sbin/

ferry() { "$builddir/ferry" "$@" >"$tmp/output" 2>&1; }
# text ARGUMENT...: what ferry configure prints, without its warnings about this node
text() { "$builddir/ferry" configure "$@" >"$tmp/text" 2>"$tmp/output"; }
meaning() { cibadmin -Q | python3 -B "$srcdir/tests/doc/meaning.py" | grep -v '^property'; }
epoch() { cibadmin -Q | sed -n '1s/.* epoch="\([0-9]*\)".*/\1/p'; }
wipe() {
	cibadmin -R -o constraints -X '<constraints/>' && cibadmin -R -o resources -X '<resources/>'
}
maintenance() { crm_attribute -n maintenance-mode -v "$1"; }
load() { crm configure load update "$1" </dev/null; }

# refused WHAT CODE TEXT ARGUMENT...: there is one error, and the CIB does not change
refused() {
	what=$1 code=$2 text=$3 before=$(epoch)
	shift 3
	ferry "$@"
	rc=$?
	silent "refused: $what" "$(
		[ $rc = "$code" ] || echo "exit code $rc"
		[ "$(epoch)" = "$before" ] || echo "the CIB has changed"
		[ "$(grep -c '^error: ' "$tmp/output")" = 1 ] || echo "not exactly one error"
		grep '^error: ' "$tmp/output" | grep -qF -- "$text" || cat "$tmp/output")"
}

# same_as EXAMPLES ARGUMENT...: crmsh and pcs make of the text what crmsh makes of the examples
same_as() {
	names=$1
	shift
	for name in $names; do
		awk -f "$srcdir/tests/quorum_node.awk" "$examples/$name.crm"
	done >"$tmp/example.crm"
	case "$*" in *checkpoint_peers*)
		sed -i 's/ gate=r0/& checkpoint_peers=all/' "$tmp/example.crm" ;;
	esac
	load "$tmp/example.crm" >/dev/null 2>&1
	meaning >"$tmp/expected"
	for format in crm pcs; do
		wipe
		silent "$names, for $format" "$(
			grep -q '^rsc_location' "$tmp/expected" || echo "the example was not loaded"
			text "${guest:-vm1}" --format $format "$@" || cat "$tmp/output"
			if [ $format = crm ]; then load "$tmp/text"; else sh "$tmp/text"; fi \
				>"$tmp/loading" 2>&1 || cat "$tmp/loading"
			meaning | diff "$tmp/expected" -)"
	done
	wipe
}

# simulated_as NAME ARGUMENT...: the text is the one that tests/sim/memory gives to the scheduler
simulated_as() {
	name=$1
	shift
	statements "$srcdir/tests/sim/configured/$name.crm" >"$tmp/expected"
	silent "$name is configured as simulated" "$(
		text "$@" || cat "$tmp/output"
		statements "$tmp/text" | diff "$tmp/expected" -)"
}
statements() { grep -v '^#' "$1" | sed -z 's/\\\n\t//g'; }

maintenance true
cibadmin -C -o nodes -X '<nodes><node id="2" uname="node2"/><node id="3" uname="node3"/></nodes>'
tcp=migration_transport=tcp

cp "$examples/vm1.xml" /etc/ferry/vm1.xml
same_as "single-primary checkpoint-peers" --params checkpoint_peers=all
sed 's|/dev/mapper/ferry-r0-0|/dev/drbd0|' "$examples/vm1.xml" >/etc/ferry/vm1.xml
same_as dual-primary --dual-primary r0
for choice in stop_mode=shutdown checkpoint_store=volume:r0/1; do
	text vm1 --dual-primary r0 --params $choice
	is "dual-primary with $choice needs no ferryd" \
		"$(grep -oE 'ferry:vm|checkpoint_peers|receiver' "$tmp/text")" ferry:vm
done
text vm1 --dual-primary r0 --params stop_mode=shutdown
sed 's/ stop_mode=shutdown//' "$tmp/text" >"$tmp/earlier.crm"
load "$tmp/earlier.crm" >/dev/null 2>&1
set -- configure vm1 --apply --dual-primary r0
ferry "$@"
expect_output "a guest that is older than the defaults can be configured again" \
	"configured already" "a standby reboots it"
crm_resource -r vm1 -p stop_mode -v checkpoint >/dev/null
check "so can one that is saved without replicas" ferry "$@"
crm_resource -r vm1 -p checkpoint_peers -v node2 >/dev/null
rm -f /etc/corosync/authkey
refused "checkpoint_peers without a key" 5 "/etc/corosync/authkey not found" "$@"
head -c 256 /dev/urandom | install -m 400 /dev/stdin /etc/corosync/authkey
ferry "$@"
expect_output "with checkpoint_peers it gets ferryd" "Added resources: c-receiver"
rm /etc/corosync/authkey
wipe
same_as active-passive --params checkpoint_store=volume:r0/1
refused "DRBD without a gate or a choice" 6 "--dual-primary RESOURCE" configure vm1
refused "an unknown DRBD resource" 5 r9 configure vm1 --dual-primary r9
sed 's/r0 {/r1 {/; s/drbd0/drbd1/; s/7788/7789/; s/vm1/vm2/' /etc/drbd.d/r0.res >/etc/drbd.d/r1.res
refused "another guest's DRBD resource" 6 "no volume of DRBD resource r1" \
	configure vm1 --dual-primary r1
sed "s|<memory .*|<memory unit='GiB'>2</memory>|" "$examples/shared-storage.xml" >/etc/ferry/vm1.xml
same_as shared-storage --params "peers='node1 node2'"

guest=redis
same_as container --container --drbd r0 --mount /srv/redis --params "
	image=docker.io/library/redis:7 mount_points=/srv/redis/data
	run_opts='--network lan --ip 192.0.2.10 -v /srv/redis/data:/data'"
guest=
load "$examples/container.crm" >/dev/null 2>&1
ferry remove redis --dry-run
expect_output "a container is removed with its file system and disk" "redis fs-redis c-disk-redis"
ban=drbd-fence-by-handler-r0-renamed
cibadmin -C -o constraints -X "<rsc_location id='$ban' rsc='c-disk-redis'>
	<rule id='$ban-rule' role='Promoted' score='-INFINITY'>
	<expression id='$ban-expr-0' attribute='#uname' operation='ne' value='node2'/>
	</rule></rsc_location>"
refused "removing the ban on an outdated replica" 1 \
	"run: crm resource start c-disk-redis;" remove redis --yes
cibadmin --delete --xml-text "<rsc_location id='$ban'/>"
check "without the ban it can be removed" ferry remove redis --dry-run
wipe

same_as colo --colo --peer node2
load "$examples/colo.crm" >/dev/null 2>&1
ferry remove vm1 --dry-run
expect_output "a COLO guest is removed with its clone" "remove: c-vm1"
echo "<domain type='qemu'><name>vm2</name><memory>65536</memory></domain>" >/etc/ferry/vm2.xml
text vm2 --colo --peer node3
check "another one gets other ports" grep port=7918 "$tmp/text"
refused "ports that overlap" 6 "that of resource vm1" \
	configure vm2 --colo --peer node3 --params port=7910 --apply
refused "COLO on one of two other nodes" 2 "with --peer" configure vm2 --colo
refused "COLO on an unknown node" 6 "another node" configure vm2 --colo --peer node9
rm /etc/ferry/vm2.xml
wipe
echo "<domain type='xen'><name>vm2</name><uuid>$(domain_uuid vm2)</uuid><devices>
	<disk type='file'><source file='/srv/vm2.img'/><target dev='xvda'/></disk></devices>
	</domain>" >/etc/ferry/vm2.xml
simulated_as xen-on-an-image vm2 --assume-shared xvda --params "$tcp hypervisor=xen:///system"
simulated_as container-without-drbd redis --container --params image=redis
rm /etc/ferry/vm2.xml
refused "--peer without --colo" 2 "needs --colo" configure vm1 --peer node2
refused "a container with COLO" 2 "cannot be combined" configure redis --container --colo
refused "a container without an image" 6 "neither image nor bundle" configure redis --container
refused "a container without a mount point" 2 "both --drbd and --mount" \
	configure redis --container --drbd r0 --params image=redis
refused "a mount point for a domain" 2 "need --container" configure vm1 --drbd r0 --mount /srv

# timeouts MEMORY [PARAMS]: those of start, stop and migrate_to
timeouts() {
	sed "s|<memory .*|$1|; /<cpu /,/<\/cpu>/d" "$examples/shared-storage.xml" >"$tmp/big.xml"
	ferry configure vm1 --config "$tmp/big.xml" --params "${2:-}"
	sed -n 's/.*op \(start\|stop\|migrate_to\) .*timeout=\([0-9]*\)s.*/\2/p' "$tmp/output" |
		paste -sd' '
}
is "timeouts for 64 GiB" "$(timeouts "<memory unit='G'>64</memory>")" "1390 1450 2505"
is "timeouts for 64 GiB, in KiB" "$(timeouts '<memory>67108864</memory>')" "1390 1450 2505"
cell="<cell memory='34359738368' unit='bytes'/>"
is "timeouts for 64 GiB, in NUMA cells" "$(timeouts "<cpu><numa>$cell$cell</numa></cpu>")" \
	"1390 1450 2505"
is "timeouts for 10 GB" "$(timeouts "<memory unit='GB'>10</memory>")" "270 330 825"
is "timeouts for 2 GiB at 10 MiB/s" \
	"$(timeouts "<memory unit='MiB'>2048</memory>" migration_bandwidth=10)" "120 180 1153"

refused "no guest" 2 "missing guest" configure
refused "no such guest" 5 "/etc/ferry/vm9.xml: No such file" configure vm9 --apply
refused "another guest's file" 6 "defines the domain 'vm1'" \
	configure vm9 --config /etc/ferry/vm1.xml
refused "an unknown parameter" 6 "no parameter 'stop'" configure vm1 --apply --params stop=destroy
refused "an invalid value" 6 'stop_mode="later": expected' configure vm1 --params stop_mode=later
refused "a parameter without a value" 6 "NAME=VALUE" configure vm1 --params stop_mode
refused "two lists of parameters" 2 "--params is given twice" \
	configure vm1 --params stop_mode=destroy --params $tcp
refused "an unknown peer" 6 "no node node9" configure vm1 --params peers=node9
refused "dual-primary without DRBD" 6 "/dev/drbd0" configure vm1 --dual-primary r0
domain_xml vm1 "<disk><source file='/srv/none.img'/><target dev='vda'/></disk>" >/etc/ferry/vm1.xml
refused "a disk that this node lacks" 5 "is not on this node" configure vm1 --apply
refused "removing an unknown guest" 6 "no guest or resource 'vm9'" remove vm9

odd="2 \"it's\" \$x"
domain_xml odd | sed "s|<name>.*|<name>$odd</name>|" >"/etc/ferry/$odd.xml"
for format in crm pcs; do
	text "$odd" --format $format
	if [ $format = crm ]; then load "$tmp/text"; else sh "$tmp/text"; fi >/dev/null 2>&1
	is "a name with quotes, for $format" "$(crm_resource -r vm-2--it-s---x -g config 2>&1)" \
		"/etc/ferry/$odd.xml"
	refused "removing it by a similar name" 6 "no guest or resource" remove "2 'it's' \$x"
	check "it can be removed by that name" ferry remove "$odd"
done

disk="<disk><source file='/srv/vm1.img'/><target dev='vda'/></disk>"
truncate -s 1M /srv/vm1.img
domain_xml vm1 "$disk" >/etc/ferry/vm1.xml
cibadmin -C -o resources -X '<primitive id="old" class="ocf" provider="heartbeat"
	type="VirtualDomain"><instance_attributes id="old-a"><nvpair id="old-config" name="config"
	value="/etc/ferry/vm1.xml"/></instance_attributes></primitive>'
refused "a guest that another resource manages" 6 "resource old has the domain" \
	configure vm1 --apply
ferry configure vm1
expect_output "the text has a warning" "warning: --apply would refuse" "primitive vm1"
wipe
crm configure primitive vm1 ocf:pacemaker:Dummy </dev/null >/dev/null 2>&1
refused "another resource of that name" 6 "is no ocf:ferry:vm" configure vm1 --apply
refused "removing that resource" 6 "vm1 is not an ocf:ferry:vm" remove vm1 --yes
wipe
crm_resource --refresh >/dev/null

set -- configure vm1 --apply --params "peers=node1 stop_mode=destroy"
before=$(epoch)
"$builddir/ferry" "$@" --dry-run --json >"$tmp/output" 2>/dev/null
is "--dry-run lists the changes and makes none" \
	"$(jq -c '[.resources, .constraints]' "$tmp/output") $(epoch)" \
	"[[\"vm1\"],[\"vm1-not-node2\",\"vm1-not-node3\"]] $before"
check "--apply succeeds" ferry "$@"
expect_output "it warns that fencing is off" "warning: fencing is disabled"
is "it is one transaction" "$(epoch)" $((before + 1))
# Not any earlier: a guest's first start changes the CIB too.
maintenance false
check "Pacemaker starts the guest" until_true 120 qemu_pid vm1
crm_resource --wait --timeout=120s
before=$(epoch)
ferry "$@"
is "a second --apply changes nothing" "$(tail -n 1 "$tmp/output") $(epoch)" \
	"vm1 is configured already $before"
cibadmin -D -o constraints -X '<rsc_location id="vm1-not-node3"/>'
ferry "$@"
is "a missing constraint is added" "$(tail -n 1 "$tmp/output")" \
	"Added constraints: vm1-not-node3"
domain_xml copy "$disk" >/etc/ferry/copy.xml
refused "another guest's disk" 6 "resource vm1 has the disk /srv/vm1.img" configure copy --apply
domain_xml vm1 | sed 's|<name>vm1|<name>copy|' >/etc/ferry/copy.xml
refused "another guest's UUID" 6 "resource vm1 has the UUID" configure copy --apply
with_nvram() { sed 's|</os>|<nvram>/srv/vm1_VARS.fd</nvram>&|'; }
cp /etc/ferry/vm1.xml "$tmp/plain.xml"
with_nvram <"$tmp/plain.xml" >/etc/ferry/vm1.xml
domain_xml copy | with_nvram >/etc/ferry/copy.xml
refused "another guest's UEFI variables" 6 "resource vm1 has the UEFI variables" \
	configure copy --apply
with_tpm() { sed "s|</devices>|<tpm><backend type='emulator' version='2.0'>$1</backend></tpm>&|"; }
with_tpm "<source type='dir' path='/srv/tpm'/>" <"$tmp/plain.xml" >/etc/ferry/vm1.xml
domain_xml copy | with_tpm "<source type='dir' path='/srv/tpm'/>" >/etc/ferry/copy.xml
refused "another guest's TPM state" 6 "resource vm1 has the TPM state /srv/tpm/" \
	configure copy --apply
cp "$tmp/plain.xml" /etc/ferry/vm1.xml
refused "another value" 6 "exists with stop_mode='destroy'" \
	configure vm1 --apply --params stop_mode=shutdown

for variable in CIB_file CIB_shadow; do
	env "$variable=trial" "$builddir/ferry" remove vm1 --yes >"$tmp/output" 2>&1
	expect_output "a rehearsal with $variable is refused" "$variable='trial'" "live cluster"
done
refused "removing a running guest without --yes" 2 "add --yes" remove vm1
# Until its probe has returned, the guest is shown as stopped.
# shellcheck disable=SC2016 # for the agent
sed -i '2i [ "$1" = meta-data ] || while [ -e /run/hold ]; do sleep 0.1; done' \
	/usr/lib/ocf/resource.d/ferry/vm
touch /run/hold
crm_resource --refresh -r vm1 >/dev/null
refused "removing it during a refresh" 1 "has not finished its actions" remove vm1 --timeout 5000
rm /run/hold
crm_resource --wait --timeout=120s
crm_resource -r vm1 --meta -p is-managed -v false >/dev/null
refused "removing an unmanaged guest" 1 "unmanaged" remove vm1 --yes
crm_resource -r vm1 --meta -d is-managed >/dev/null
cibadmin -M -o configuration \
	-X '<configuration><tags><tag id="web"><obj_ref id="vm1"/></tag></tags></configuration>'
refused "removing a guest that a tag names" 6 "part of <tag> web" remove vm1 --yes
cibadmin -D -X '<tag id="web"/>'
crm configure primitive app ocf:pacemaker:Dummy </dev/null >/dev/null 2>&1
cibadmin -C -o constraints -X '<rsc_order id="vm1-then-app" first="vm1" then="app"/>'
refused "removing a guest that another resource needs" 6 "app would stop with vm1" remove vm1 --yes
cibadmin -D -X '<rsc_order id="vm1-then-app"/>' && cibadmin -D -X '<primitive id="app"/>'
cibadmin -C -o constraints -X '<rsc_location id="mine" rsc="vm1" node="node1" score="5"/>'
before=$(epoch)
ferry remove vm1 --dry-run
expect_output "remove --dry-run lists the administrator's constraints too" "remove: vm1" " mine"
is "and changes nothing" "$(epoch)" "$before"

# remove_meeting ID: ferry remove, during which that constraint appears
remove_meeting() {
	mkdir -p /run/ferry/test && echo stop >/run/ferry/test/ferry.resource-stopped
	"$builddir/ferry" remove vm1 --yes >"$tmp/output" 2>&1 &
	until_true 120 grep -q '^State:.T' /proc/$!/status &&
		cibadmin -C -o constraints \
			-X "<rsc_location id='$1' rsc='vm1' node='node1' score='-INFINITY'/>"
	added=$?
	kill -CONT $!
	wait $! && return $added
}
if grep -q /run/ferry/test "$builddir/ferry"; then
	remove_meeting "$ban"
	expect_output "a ban that is set during the stop ends the removal" "has an outdated replica"
	check "and is kept" cibadmin -Q --xpath "//rsc_location[@id='$ban']"
	cibadmin -D -X "<rsc_location id='$ban'/>"
	check "remove succeeds, also if another constraint is added meanwhile" remove_meeting late
else
	skip "constraints that appear during a removal" "needs --enable-fault-injection"
	check "remove succeeds" ferry remove vm1 --yes
fi
check "the guest has stopped" not qemu_pid vm1
silent "nothing is left in the configuration" \
	"$(cibadmin -Q >/dev/null || echo "the CIB cannot be read"; meaning | grep .)"

# ended_by COMMAND...: once the guest runs, stop it with COMMAND, and print libvirt's reason
ended_by() {
	until_true 120 booted >/dev/null 2>&1 && crm_resource --wait --timeout=120s &&
		"$@" >/dev/null && until_true 120 not qemu_pid vm1 >/dev/null &&
		crm_resource --wait --timeout=120s &&
		sed -n 's/.*reason=//p' /var/log/libvirt/qemu/vm1.log | tail -n 1
}
role() { crm_resource -r "$1" --meta -p target-role -v "$2" >/dev/null; }
cibadmin -C -o resources -X '<clone id="c-disk">
	<primitive id="disk" class="ocf" provider="pacemaker" type="Dummy"/></clone>'
button_disk /srv/vm1.img 1
ferry configure vm1 --apply --params "peers=node1 stop_mode=checkpoint shutdown_if_disabled=true"
role c-disk Stopped
is "shutdown_if_disabled: a standby saves the guest" "$(ended_by crm_standby -v on)" saved
ferry status vm1
expect_output "status warns of that checkpoint" "old, on node1" "do not change its disks"
cp -a /var/lib/ferry/checkpoint "$tmp/replica"
crm_standby -v off
# shellcheck disable=SC2317 # ended_by calls it
disable_during_save() {
	mkdir -p /run/ferry/test && echo stop >/run/ferry/test/ferry-vm.checkpoint-begin &&
		crm_standby -v on && until_true 120 pgrep -r T -x ferry-vm && role vm1 Stopped &&
		pkill -CONT -x ferry-vm
}
if grep -q /run/ferry/test "$builddir/ferry-vm"; then
	is "disabling it during that save ends the save" "$(ended_by disable_during_save)" shutdown
	is "and leaves no checkpoint" "$(find /var/lib/ferry/checkpoint -name 'vm1.*' 2>&1)" ""
	crm_standby -v off && role vm1 Started
else
	skip "disabling it during a save" "needs --enable-fault-injection"
fi
is "disabling a running guest does not save it" "$(ended_by role vm1 Stopped)" shutdown
cp -a "$tmp/replica/." /var/lib/ferry/checkpoint
ferry status vm1
expect_output "status shows a copy of the used checkpoint as stale" "stale, on node1"
for file in "$tmp"/replica/*; do rm "/var/lib/ferry/checkpoint/${file##*/}"; done
role c-disk Started
cibadmin -C -o constraints \
	-X '<rsc_colocation id="with-disk" rsc="vm1" with-rsc="c-disk" score="INFINITY"/>'
role vm1 Started
is "nor does disabling its disk" "$(ended_by role c-disk stopped)" shutdown
cibadmin -R -o constraints -X '<constraints/>' && cibadmin -D -X '<clone id="c-disk"/>'
is "nor does deleting it" "$(ended_by cibadmin -D -X '<primitive id="vm1"/>')" shutdown

head -c 1M /dev/zero >/srv/vm1.img
ferry configure vm1 --apply --params "peers=node1 stop_mode=checkpoint"
until_true 120 qemu_pid vm1 >/dev/null && crm_resource --wait --timeout=120s
# This guest ignores the request to shut down.
cibadmin -M -X "<op id='$(cibadmin -Q | xmllint --xpath 'string(//op[@name="stop"]/@id)' -)'
	timeout='20s'/>"
check "a guest that would be saved can be removed" ferry remove vm1 --yes
is "it is not saved, since its disk may be changed now" \
	"$(tail -n 5 /var/log/libvirt/qemu/vm1.log | grep -o 'reason=.*')" reason=destroyed

ferry configure vm1 --apply --params "peers=node1 stop_mode=checkpoint"
until_true 120 qemu_pid vm1 >/dev/null && crm_resource --wait --timeout=120s
crm_resource -r vm1 --meta -p target-role -v Stopped >/dev/null
crm_resource --wait --timeout=120s
ferry remove vm1
expect_output "remove says that a guest was not shut down" "may lack what it had only in memory"
expect_output "remove mentions an owner record in the CIB" "delete ferry-stamp-$(domain_uuid vm1)"
delete_record=$(sed -n 's/.*for good, run: //p' "$tmp/output")
set -- configure vm1 --apply --dry-run --params peers=node1
refused "a saved guest whose disk may have changed since its removal" 1 "earlier resource" "$@"
discard=$(sed -n 's/.*or else run: //p' "$tmp/output")
check "--force accepts its checkpoint" ferry "$@" --force
check "the checkpoint can be discarded as advised" sh -c "${discard:-false}"
check "and then the guest is accepted" ferry "$@"
check "the advice of remove can be run" sh -c "$delete_record"
is "and deletes the record" "$(cibadmin -Q -o resources | grep -c ferry-stamp)" 0

if [ -e /usr/lib/ocf/resource.d/heartbeat/VirtualDomain ] && needs script "ferry adopt"; then
	domain_xml old >/etc/ferry/old.xml
	crm -F configure primitive old ocf:heartbeat:VirtualDomain params snapshot="$tmp" \
		config=/etc/ferry/old.xml hypervisor=qemu:///system migration_transport=ssh \
		op start timeout=120s op stop timeout=120s op monitor interval=0 timeout=120s \
		</dev/null >/dev/null 2>&1
	printf '#!/bin/sh\nexec virt-ssh-helper qemu:///system\n' | install /dev/stdin /usr/bin/ssh
	for node in node2 node3; do
		cibadmin -C -o constraints \
			-X "<rsc_location id='old-$node' rsc='old' node='$node' score='-INFINITY'/>"
	done
	until_true 120 sh -c "crm_mon -1 | grep -q 'old.*Started'"
	crm_resource --wait --timeout=120s
	: >"$tmp/output"
	# shellcheck disable=SC2094 # the answer waits for the prompt
	{
		until_true 120 grep -qF '[y/N]' "$tmp/output"
		# This changes only the status, as the shutdown of a node does.
		crm_attribute -N node1 -l reboot -n standby -v on
		until_true 120 test -e "$tmp/old.state"
		echo y
	} | script -qec "$builddir/ferry adopt old --force" /dev/null >"$tmp/output"
	expect_output "a guest that is saved at the prompt is not adopted" "in a snapshot"
fi

# shellcheck disable=SC2016 # for bash
words() {
	bash -c '. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
		_ferry "$1" "${!#}" "${@: -2:1}"; echo "${COMPREPLY[*]}"' \
		"$srcdir/helpers/ferry/completion/ferry" "$builddir/ferry" "$@"
}
is "bash completes verbs, options and guests" \
	"$(words conf) $(words remove --y) $(words remove v)" "configure --yes vm1"
tap_end
