# SPDX-License-Identifier: GPL-2.0-or-later
# libvirt's own tools do no harm to the cluster's guests, and ferry status says "redundant" only of
# a guest that would start on the other node.
# lab: two-node

. "${FERRY_LAB:?}/lib.sh"
test_begin by-hand
ssh_up || bail_out "ssh does not work"
at=$(locate_resource vm1)
to=$(peer_of "$at")
XML=/etc/ferry/vm1.xml

# says PATTERN: ferry status has this under ATTENTION
says() { prints "$1" status_of vm1 '.attention[]' "$at"; }
is_clean() { status_is vm1 '.redundancy == "redundant" and .attention == []'; }
virsh_on() { output=$(on -t 120 "$1" "virsh -q $2" 2>&1); rc=$?; }

ok "at first all is well" wait_until "a clean status" 60 is_clean

virsh_on "$at" "migrate --live vm1 qemu+tcp://$to/system tcp://$to"
expect_result "virsh migrate is refused" 1 "use: ferry migrate vm1"
ok "... and $to has no QEMU" no has_qemu "$to"
virsh_on "$to" "create $XML"
expect_result "a second start is refused" 1 "use: crm resource start vm1"
ok "... and $to has no QEMU" no has_qemu "$to"
ok "the guest runs on" witness_ticks r0 5
ok "... with its memory" witness_since r0 "$test_start"
on "$to" "echo \"<domain type='qemu'><name>other</name><memory>16384</memory>
	<os><type>hvm</type></os></domain>\" >/tmp/other.xml"
virsh_on "$to" "create --paused /tmp/other.xml"
expect_result "a domain that is not the cluster's starts" 0
virsh_on "$to" "destroy other"
on "$to" 'sed -i s/other/vm1/ /tmp/other.xml'
admin 'crm_resource -r vm1 --meta -p is-managed -v false' >/dev/null
virsh_on "$to" "create --paused /tmp/other.xml"
expect_result "an unmanaged guest is not started without its gate" 1 "only Ferry can start it"
virsh_on "$to" "create $XML"
expect_result "nor with it" 1 "only Ferry can start it"
admin 'crm_resource -r vm1 --meta -d is-managed' >/dev/null

on "$at" "virsh -q dumpxml --inactive vm1 | sed 's|<name>|<title>edited</title>&|' |
	virsh -q define /dev/stdin"
ok "status reports a virsh edit" says "$at has a definition .*ferry save vm1"
ferry "$at" save vm1
ok "... and after ferry save, only that it waits for a restart" status_is vm1 \
	'.redundancy == "redundant" and (.attention | map(test("ferry restart vm1"))) == [true]'
on "$at" 'virsh -q undefine vm1'

on "$at" 'virsh -q snapshot-create-as vm1 --disk-only --no-metadata --diskspec vda,file=/srv/top'
ok "a guest that writes to an overlay is not redundant" status_is vm1 '.redundancy == "degraded"'
on -t 120 "$at" 'virsh -q blockcommit vm1 vda --active --pivot' >/dev/null

# No monitor is to notice the gap between the two commands.
monitor='@name="monitor" and ../../@id="vm1"'
set_op "$monitor" interval 1h
admin 'crm resource cleanup vm1' >/dev/null 2>&1
wait_cluster_idle
nonce=$(witness_now r0 | cut -d' ' -f1)
virsh_on "$at" "save vm1 /srv/saved"
virsh_on "$at" "restore /srv/saved"
expect_result "virsh restore is refused on the guest's own node" 1 "must not be started or restored"
set_op "$monitor" interval 10s
ok "... and Pacemaker boots the guest" wait_until "that" 120 witness_rebooted r0 "$nonce"
wait_cluster_idle
ferry "$at" recover vm1

admin 'crm --wait resource stop vm1' >/dev/null 2>&1
enter_maintenance
nonce=$(witness_now r0 | cut -d' ' -f1)
ok "the commands for a start by hand work" on -t 180 "$at" "
	ferry-vm start --instance vm1 --config $XML --gate r0 --migration-transport tcp &&
	ferry-gate open --drbd-resource r0 --domain vm1"
ok "... and the guest boots" wait_until "that" 120 witness_rebooted r0 "$nonce"
since=$(now_ms)
admin 'crm resource start vm1; crm resource refresh; crm_attribute -n maintenance-mode -D' \
	>/dev/null 2>&1
wait_cluster_idle
ok "... and Pacemaker takes it over" wait_until "a clean status" 60 is_clean
witness_ticks r0 5
ok "... with its memory" witness_since r0 "$since"

on "$to" "rm $XML"
ok "a peer without the XML is reported" says "would not start on $to: $XML.*ferry repair vm1"
ok "... and is no redundancy" status_is vm1 '.redundancy == "degraded"'
ferry "$at" recover vm1
expect_result "... which ferry recover does not call recovered" 1 "ferry repair vm1"
ferry "$at" save vm1
ok "... until ferry save" is_clean

on "$to" "echo >>$XML"
ok "files that differ are reported" says "differs between"
ferry "$at" save vm1

admin "crm_resource --ban -r vm1 -N $to" >/dev/null 2>&1
ok "a forgotten ban is no redundancy" says "cli-ban-vm1-on-$to.*crm resource clear vm1"
admin 'crm resource clear vm1' >/dev/null 2>&1

libvirtd_kill "$to"
ok "without libvirtd on the peer, redundancy is unknown" status_is vm1 '.redundancy == "unknown"'
libvirtd_start "$to"
ok "then all is well again" wait_until "a clean status" 60 is_clean

# An image that only one node has.
on "$at" 'truncate -s 1M /srv/tools.iso'
for node in $at $to; do
	on "$node" "sed -i \"s|</devices>|<disk type='file' device='cdrom'><readonly/>\
<source file='/srv/tools.iso'/><target dev='hdd'/></disk>&|\" $XML"
done
ok "a missing CD image is reported" says "$to lacks /srv/tools.iso"
ok "... but the guest is redundant" status_is vm1 '.redundancy == "redundant"'
nonce=$(witness_now r0 | cut -d' ' -f1)
admin_on "$to"
lose_power "$at"
ok "... and it fails over" wait_until "a reboot" 180 witness_rebooted r0 "$nonce"

# An image that is inserted while the guest runs.
rejoin "$at" && ssh_up
wait_until "a healthy cluster" 240 healthy
on "$to" 'truncate -s 1M /srv/new.iso'
virsh_on "$to" "change-media vm1 hdd /srv/new.iso --insert --live"
expect_result "an image is inserted on $to alone" 0
ok "... ferry check warns of that" \
	prints "lacks /srv/new.iso, and would leave" on -t 120 "$to" 'ferry check vm1'
since=$(now_ms)
admin_on "$at"
ok "... and that node shuts down" on -t 400 "$to" "$FERRY_LAB/node/cluster stop"
ok "... while the guest runs on" witness_ticks r0 5
ok "... with its memory" witness_since r0 "$since"
test_end
