#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
#
# validate-all at level 10 against libvirt itself: it accepts a definition if and only if libvirt
# starts it, and Ferry reads it as libvirt does. Prints TAP.
set -u
# shellcheck source=tests/virt/lib.sh
. "${FERRY_SRCDIR:-$(dirname "$0")/../..}/tests/virt/lib.sh"

xml=$tmp/vm1.xml
uuid=$(domain_uuid vm1)
edit() { domain_xml vm1 | LC_ALL=C sed "$1" >"$xml"; }
device() { echo "s|</devices>|$1&|"; }
validate() { agent validate-all OCF_CHECK_LEVEL=10 "$@"; }
expect_exit() {
	code=$1
	shift
	"$@"
	[ $? = "$code" ] || echo "$*: expected exit code $code: $(cat "$tmp/output")"
}
host_state() { ip -o link | cut -d: -f1,2; find /run /var/lib/libvirt -type s -printf '%i %p\n'; }

# accepted WHAT [SED]: it is valid, starts, and is recognized
accepted() {
	[ $# = 1 ] || edit "$2"
	rm -rf /var/lib/ferry/config	# prevent fallback to a cached copy
	silent "accepted: $1" "$(
		expect_exit 0 validate config="$xml"
		expect_exit 0 agent start config="$xml"
		[ "$(virsh -q domuuid vm1)" = "$uuid" ] || echo "libvirt reads another UUID"
		expect_exit 0 agent monitor config="$xml"
		before=$(host_state)
		expect_exit 0 validate config="$xml" stop_mode=checkpoint
		[ "$(host_state)" = "$before" ] || echo "validation has changed the host"
		expect_exit 0 agent stop config="$xml" stop_mode=destroy)"
}
# refused PATTERN SED: libvirt does not start it, and validation reports it as a fault of this node
refused() {
	edit "$2"
	silent "refused: $1" "$(
		expect_exit 5 validate config="$xml"
		grep -q "^ocf-exit-reason:.*$1" "$tmp/output" || cat "$tmp/output"
		if virsh create --paused "$xml" >/dev/null 2>&1; then virsh destroy vm1; fi)"
}

[ -e /dev/net/tun ] || { mkdir -p /dev/net && mknod /dev/net/tun c 10 200; }
ip link add br0 type bridge
for network in default down; do
	echo "<network><name>$network</name><forward mode='bridge'/>
		<bridge name='br0'/></network>" |
		virsh -q net-define /dev/stdin
done
virsh -q net-start default
mkdir -p /srv/images
truncate -s 1M /srv/images/vm1.img
ln -s vm1.img /srv/images/link
virsh -q pool-create-as images dir --target /srv/images

sed "s|<uuid>.*<|<uuid>$uuid<|" "$srcdir/tests/fixtures/libvirt/desktop.xml" >"$xml"
accepted "a definition in virt-manager's style"
accepted "a UUID in capitals, without hyphens" "s/$uuid/ $(echo "$uuid" | tr -d - | tr a-f A-F)\n/"
accepted "a UUID with blanks, for SMBIOS only" "s|<uuid>.*|<sysinfo type='smbios'><system>\
<entry name='uuid'>$(echo "$uuid" | tr - ' ')</entry></system></sysinfo>|"
accepted "Latin-1, CDATA, references, comments, units, no machine type" \
	"1s/^/<?xml version='1.0' encoding='ISO-8859-1'?>/; s/ arch=.*'pc'//; s/'MiB'>16/'kb'>17000/
	s|vm1</name>|<![CDATA[v]]>\&#109;<!-- one -->1</name><title>\xe4</title>|"
accepted "a disk with defaults, behind a symbolic link, in a second <devices>" \
	"$(device "</devices><devices>\
<disk><source file='/srv/images/link'/><target dev='vda'/></disk>")"
accepted "a pool's volume, an empty drive, a missing optional image" "$(device "\
<disk type='volume'><source pool='images' volume='vm1.img'/><target dev='vda'/></disk>\
<disk device='cdrom'><source dev='/ignored'/><target dev='hda'/></disk>\
<disk device='cdrom'><source file='/none' startupPolicy='optional'/><target dev='hdb'/></disk>")"
accepted "a missing CD image" \
	"$(device "<disk device='cdrom'><source file='/none'/><target dev='hdb'/></disk>")"
accepted "a bridge, sockets, a log, a long name" "$(device "\
<interface type='bridge'><source bridge='br0'/><model type='virtio'/>\
<target dev='tap-vm1'/><driver queues='2'/></interface>\
<interface type='user'/><graphics type='vnc'><listen type='socket'/></graphics>\
<serial type='unix'><source mode='bind' path='/run/vm1.sock'/><log file='/var/log/vm1'/></serial>\
<shmem name='$uuid'><model type='ivshmem-plain'/></shmem>")"

refused pc-q35-99 "s/'pc'/'pc-q35-99'/"
refused hvf "s/'qemu'/'hvf'/"
refused s390x "s/x86_64/s390x/"
refused /no/qemu "$(device "<emulator>/no/qemu</emulator>")"
refused parsecs "s/MiB/parsecs/"
refused CPU "s|<os>|<vcpu>9999</vcpu>&|"
refused Z80 "s|<os>|<cpu><model fallback='forbid'>Z80</model></cpu>&|"
refused " /bin/sh " "s|</os>|<kernel> /bin/sh </kernel>&|"
refused "'br9'" "$(device "<interface type='bridge'><source bridge='br9'/></interface>")"
refused "'eth9'" "$(device "<interface type='direct'><source dev='eth9'/></interface>")"
refused "'none'" "$(device "<interface type='network'><source network='none'/></interface>")"
refused "not active" "$(device "<interface type='network'><source network='down'/></interface>")"
refused "'sieve'" "$(device "<interface type='bridge'><source bridge='br0'/>\
<filterref filter='sieve'/></interface>")"
refused /no/disk "$(device "<disk><source file='/no/disk'/><target dev='vda'/></disk>")"
refused no.img "$(device "<disk type='volume'><source pool='images' volume='no.img'/>\
<target dev='vda'/></disk>")"
refused "does not match" "$(device "<disk type='block'><source dev='/srv/images/link'/>\
<target dev='vda'/></disk>")"
refused 192.0.2.1 "$(device "<graphics type='vnc' listen='192.0.2.1'/>")"
refused /no/dir "$(device "<serial type='pty'><log file='/no/dir/log'/></serial>")"
refused /no/dir "$(device "<serial type='file'><source path='/no/dir/out'/></serial>")"

edit "s/>vm1</>other</"
virsh -q define "$xml"
refused "already has 'other'" ""
virsh -q autostart other
silent "autostart is a fault of this node" "$(expect_exit 5 validate domain=other)"
virsh -q undefine other

# A name in this node's file must neither keep the guest off other nodes nor get this one fenced.
for name in other:domain=vm1 a/b:domain=; do
	edit "s|>vm1<|>${name%:*}<|"
	set -- config="$xml" "${name#*:}"
	silent "a wrong <name> is a local fault: $name" "$(
		expect_exit 5 validate "$@"
		expect_exit 5 agent start "$@"
		expect_exit 0 agent stop "$@")"
done

# The libvirt defaults that Ferry assumes for gated disks match QEMU's command line.
edit "$(device "<disk type='block'><driver cache='none' error_policy='stop'/>\
<source dev='/dev/mapper/ferry-r0-0'/><target dev='vda'/></disk>")"
returns "a gated disk needs neither a format nor rerror_policy" 0 validate-all config="$xml" gate=r0
virsh domxml-to-native qemu-argv "$xml" >"$tmp/output" 2>&1
expect_output "because libvirt applies error_policy to reads" '"rerror":"stop"'
validate config="$xml" gate=r0
check "a gate need not exist yet" not grep 'ferry-r0-0\|libvirt' "$tmp/output"

edit "s/'pc'/'pc-q35-99'/; $(device "<interface type='bridge'><source bridge='br9'/></interface>")"
silent "with a bad parameter among the findings, the code is 6" "$(
	expect_exit 6 validate config="$xml" stop_mode=later migration_retries=x \
		checkpoint_store="$xml/dir")"
expect_output "all findings are reported at once" \
	'error: stop_mode="later"' 'error: migration_retries="x"' \
	"Not a directory" pc-q35-99 br9 "ocf-exit-reason:1 of 5 problems: stop_mode"
echo '<domain' >"$xml"
silent "the cached copy does not make a broken file valid" "$(
	expect_exit 5 validate config="$xml")"

# Pacemaker calls stop with outdated parameters after a migration (tests/lab/t/parameters.t).
edit "$(device "<channel type='unix'>\
<target type='virtio' name='org.qemu.guest_agent.0'/></channel>")"
set -- config="$xml" stop_mode=checkpoint checkpoint_store=/srv/new
agent start "$@"
returns "migrate_from finds the guest" 0 migrate_from "$@"
returns "a stop with outdated parameters" 0 stop config=/old.xml stop_mode=destroy
check "uses those of migrate_from" ls /srv/new/*.json
agent stop "$@"
returns "the guest is restored" 0 start "$@"
expect_output "its missing agent is reported" "agent is not connected"
check "but not by libvirtd" not grep "agent is not responding" /var/log/libvirtd.log
agent migrate_from "$@"
agent reload-agent config="$xml" stop_mode=destroy
returns "a stop after a reload" 0 stop config="$xml" stop_mode=destroy
check "uses its own parameters" not ls /srv/new/*.json
rm -f /run/ferry-alert/*.lost
returns "migrate_from fails without the guest" 1 migrate_from "$@"
check "and leaves a note for the alert agent" grep "crashed during" /run/ferry-alert/*.lost

# node_op OPERATION ARGUMENTS: prints the reply to a step of ferry check
node_op() {
	jq -cn --arg version "$("$builddir/ferry" --version | awk '{ print $NF }')" --arg op "$1" \
		--argjson args "$2" '{version: $version, operation: $op, arguments: $args}' |
		${tracer:-} "$builddir/ferry" node | jq -c .reply
}
# target_says [FEATURE]: what the target makes of the source's reply, if the guest also has that
target_says() {
	node_op preflight-facts "$(jq -c --arg more "${1:+<feature policy='require' name='$1'/>}" \
		'.guest | .wanted.domain = true | .live_xml |= sub("</cpu>"; $more + "</cpu>")' \
		"$tmp/source")" |
		jq -r '(.domain[] | .severity + ": " + .text), "end"' >"$tmp/output"
}
needs jq "the CPU checks of ferry check" || tap_end
instance=web
domain_xml lost >/lost.xml
agent start config=/lost.xml
rm /lost.xml
node_op report '{"guests": [{"id": "web", "kind": 0, "config": "/lost.xml"}]}' >"$tmp/output"
expect_output "a guest is found without its XML file" '"state":"running"'
node_op preflight-facts '{"wanted": {"config": true}, "params": ["config=/lost.xml"]}' |
	jq .config >"$tmp/output"
expect_output "ferry check misses the XML file" "put the domain's XML there"
edit "s|<devices>|<cpu mode='host-model' check='none'/>&|"
virsh -q create "$xml" >/dev/null
node_op preflight-facts '{"wanted": {"guest": true}, "name": "vm1"}' >"$tmp/source"
target_says
is "ferry check accepts host-model for a node with the same CPU" "$(cat "$tmp/output")" end
target_says avx512f
expect_output "and not for one that lacks a feature" "error: <cpu>" "that both nodes have"
target_says future
expect_output "what libvirt cannot compare is unknown" "warning: <cpu>" "it is unknown whether"
check "and no error" not grep ^error "$tmp/output"

# too_large SCRIPT: how many objections a node of 1 MiB has to the running guest, edited with sed
too_large() {
	node_op preflight-facts \
		"$(sed "$1" "$xml" | jq -Rsc '{ xml: ., wanted: { capacity: true } }')" |
		jq '.capacity | arrays | length'
}
printf 'MemTotal: 1024 kB\nSwapTotal: 0 kB\n' >"$tmp/meminfo" && echo 0 >"$tmp/overcommit"
mount --bind "$tmp/meminfo" /proc/meminfo
mount --bind "$tmp/overcommit" /proc/sys/vm/overcommit_memory
more='s|</memory>|0&|'
is "a guest fits a node on which it runs" "$(too_large '')" 0
is "but not with more memory" "$(too_large "$more")" 1
cells='s|</os>|&<cpu><numa><cell cpus="0" memory="1024"/></numa></cpu>|'
is "unless each of its NUMA cells fits" "$(too_large "$more; $cells")" 0
echo 1 >"$tmp/overcommit"
is "or the node overcommits without limit" "$(too_large "$more")" 0
umount /proc/meminfo /proc/sys/vm/overcommit_memory

# One report checks all guests against one list of domains, and shares their machines' capabilities.
domain_xml good >/good.xml
domain_xml machine | sed "s/'pc'/'pc-q35-99'/" >/machine.xml
domain_xml vm1 | sed 's/>vm1</>twin</' >/twin.xml
guests=$(jq -cn '["good", "machine", "twin"] | map({id: ., kind: 0, config: "/\(.).xml"})')
report() { node_op report "{\"guests\": $guests, \"readiness\": $1}"; }
report true |
	jq -r '.readiness | to_entries[] | "\(.key): \(.value.obstacles[0])"' >"$tmp/output"
expect_output "a report judges each guest by its own XML" "good: null" \
	"machine 'pc-q35-99' is not supported" "twin: libvirt already has 'vm1'"
if needs strace "the cost of an inactive domain"; then
	virsh -q define /good.xml >/dev/null
	tracer="env ASAN_OPTIONS=detect_leaks=0 strace -DfI1 -o $tmp/trace -e trace=openat"
	report true >/dev/null
	tracer=
	is "a report does not search the processes for an inactive domain" \
		"$(grep -o '"/good.xml"\|"/proc"' "$tmp/trace" | sort -u)" '"/good.xml"'
fi
rm /twin.xml && mkfifo /twin.xml
is "a file that hangs is not blamed on libvirtd" \
	"$(report true | jq -c '[.problems, .readiness]')" '[[],null]'
# libvirtd keeps a domain locked while its hook runs, as it does in a deadlock.
mkdir -p /etc/libvirt/hooks
cat >/etc/libvirt/hooks/qemu <<'END'
#!/bin/sh
[ "$2" != prepare ] || { : >/hooked; read -r _ </twin.xml; }
END
chmod +x /etc/libvirt/hooks/qemu
libvirtd_kill
libvirtd_start
virsh -q create /good.xml >/dev/null 2>&1 &
until_true 120 test -e /hooked || bail_out "the hook runs"
check "a libvirtd with a locked domain accepts connections" virsh uri
report true >"$tmp/output"
expect_output "but it is reported, with the remedy" \
	"libvirtd does not answer" "run there: systemctl restart libvirtd"
libvirtd_kill
: >/twin.xml
for readiness in true false; do
	report $readiness >"$tmp/output"
	expect_output "a dead libvirtd is reported (readiness: $readiness)" \
		"libvirtd does not answer"
done
tap_end
