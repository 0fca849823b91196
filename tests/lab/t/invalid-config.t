# SPDX-License-Identifier: GPL-2.0-or-later
# Missing and invalid configurations, given to each agent on a real node. validate-all and start
# return one exit reason and its code, stop succeeds (a failure would cause fencing), and nothing
# changes. Cases that need no node are in tests/cli/parameters.t; name conflicts, size mismatches
# and half-switched gates are in gate.t and disk.t.
# shellcheck shell=sh disable=SC1091,SC2016,SC2046,SC2086 # expanded on the nodes; words

. "${FERRY_LAB:?}/lib.sh"
test_begin invalid-config

at=$(locate_resource vm1)
peer=$(peer_of "$at")
TRY=/etc/ferry/try

starting=
for node in $DATA_NODES; do
	on -t 200 "$node" 'ferry-drbd start --drbd-resource r1 --timeout 120000' >/dev/null 2>&1 &
	starting="$starting $!"
done
wait $starting
wait_until "r1 in sync" 60 redundant r1
guest_xml bad1 r1 | on -i "$at" \
	"mkdir -p $TRY/folder.xml && cd $TRY && cat >good.xml && head -n 5 good.xml >cut.xml
	echo hello >text.xml; : >empty.xml; echo '<network><name>bad1</name></network>' >network.xml
	sed '/<name>/d' good.xml >noname.xml
	sed 's,/dev/mapper/ferry-r1-0,/dev/drbd1,' good.xml >outside.xml
	sed 's,ferry-r1-0,ferry-r0-0,' good.xml >others.xml
	sed 's,ferry-r1-0,ferry-nosuch-0,' good.xml >nosuch.xml"
enter_maintenance
witness_ticks r0 5
before=$(state_snapshot)

# CODE AGENT:PARAMETERS PATTERN. validate-all and start fail alike; stop succeeds, because the
# resource cannot be active.
while read -r code what pattern; do
	for action in validate-all start; do
		agent_run "$at" "${what%%:*}" $action $(echo "${what#*:}" | tr , ' ')
		agent_expect "$action: ${what#*:}" "$code" "$pattern"
	done
	agent_run "$at" "${what%%:*}" stop $(echo "${what#*:}" | tr , ' ')
	agent_expect "stop: ${what#*:}" 0
done <<ROWS
5 vm:domain=nosuch,gate=r1 domain='nosuch' is not defined in libvirt
5 vm:config=$TRY/none.xml,gate=r1 config='$TRY/none.xml': No such file.*put the domain's XML there
5 vm:config=$TRY/folder.xml,gate=r1 config='$TRY/folder.xml': Is a directory
5 vm:config=$TRY/cut.xml,gate=r1 config='$TRY/cut.xml': .*not well-formed
5 vm:config=$TRY/text.xml,gate=r1 config='$TRY/text.xml': .*not well-formed
5 vm:config=$TRY/empty.xml,gate=r1 config='$TRY/empty.xml': .*not well-formed
5 vm:config=$TRY/network.xml,gate=r1 \
    config='$TRY/network.xml': .*root element is <network>, not <domain>
5 vm:config=$TRY/noname.xml,gate=r1 config='$TRY/noname.xml': .*has no <name>
5 vm:config=$TRY/outside.xml,gate=r1 \
    config='$TRY/outside.xml': .*"/dev/drbd1", outside the gate; use .*/dev/mapper/ferry-r1-VOLUME
5 vm:config=$TRY/others.xml,gate=r1 \
    config='$TRY/others.xml': .*"/dev/mapper/ferry-r0-0", outside the gate
5 vm:config=$TRY/good.xml,domain=other,gate=r1 domain='other' but .* describes 'bad1'
5 vm:config=$TRY/nosuch.xml,gate=nosuch \
    gate='nosuch': .*not in drbdadm's configuration; see /etc/drbd.d
5 gate:drbd_resource=nosuch,domain=bad1 \
    DRBD resource nosuch is not in drbdadm's configuration; see /etc/drbd.d
5 drbd:drbd_resource=nosuch DRBD resource nosuch is not in drbdadm's configuration; see /etc/drbd.d
ROWS

GOOD="config=$TRY/good.xml gate=r1"
agent_run "$at" vm validate-all $GOOD
agent_expect "validate-all: the unmodified XML is valid" 0
agent_run "$at" vm validate-all $GOOD hypervisor=nosuch:///system
agent_expect "validate-all: a hypervisor that libvirt has no driver for" 6 \
	'hypervisor="nosuch:///system": this driver is not supported'
agent_run "$at" vm start $GOOD hypervisor=nosuch:///system
agent_expect "start: a hypervisor that libvirt has no driver for" 6 \
	'hypervisor="nosuch:///system": this driver is not supported'
agent_run "$at" vm start $GOOD "hypervisor=qemu+unix:///system?socket=/nonexistent"
agent_expect "start: an unreachable libvirtd" 1 \
	"hypervisor='qemu.unix:///system.socket=/nonexistent': cannot reach libvirt"
agent_run "$at" vm migrate_to config=$TRY/none.xml gate=r1 CRM_meta_migrate_target="$peer"
agent_expect "migrate_to: returns 1, as 5 would ban the node and promote the peer" 1 \
	"config='$TRY/none.xml': No such file"
on "$at" 'mount --bind /dev/null /usr/sbin/drbdadm'
agent_run "$at" drbd validate-all drbd_resource=r1
on "$at" 'umount /usr/sbin/drbdadm'
agent_expect "validate-all: drbd-utils are not installed" 5 "install drbd-utils"

# A resource with an invalid name cannot have been started. But an active one is not reported as
# stopped (t/administration.t stops it).
agent_run "$at" gate stop drbd_resource=r1 domain=../x
agent_expect "stop: a bad name, and the gate is closed" 0
agent_run "$at" gate monitor drbd_resource=r0 domain=../x
agent_expect "monitor: a bad name, and the gate is open" 190 'domain="../x"'
agent_run "$at" vm monitor config=/etc/ferry/vm1.xml domain=vm1 gate=r/0
agent_expect "monitor: an invalid value while the guest is active" 190 'gate="r/0"'
is "the refused actions have changed nothing" "$(state_snapshot)" "$before"
witness_ticks r0 5
ok "the guest on r0 continued: $(witness_since r0 "$test_start")" witness_since r0 "$test_start"

for node in $DATA_NODES; do
	on -t 120 "$node" \
		"ferry-drbd stop --drbd-resource r1; rm -rf $TRY /var/lib/ferry/config/*%try%*" \
		>/dev/null 2>&1
done
on node3 'crm_attribute -n maintenance-mode -D' >/dev/null
wait_cluster_idle 60
test_end
