# SPDX-License-Identifier: GPL-2.0-or-later
#
# ferry verify finds nothing in a healthy cluster. Then each thing that it checks is broken, and it
# must report exactly that. verify-data.t has mismatch and unverified, three-replicas.t has
# less-redundant, and tests/unit/admin/verify has host-cpu, which needs KVM and different CPUs.
# lab: two-node
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab verify
XML=/etc/ferry/vm1.xml RES=/etc/drbd.d/vm1.res packages='' accept=''

# findings [OPTION]...: print the exit code, and then each CODE:GUEST:NODE once, in sorted order
findings() {
	case $* in
	*--ignore*) set -- "$*$packages" ;;
	*) set -- "$@" "$accept" ;;
	esac
	on -t 300 node1 "ferry verify --json $*" >"$FERRY_LAB_DIR/verify.json"
	jq -r --arg code $? '[$code] + ([.findings[] | select(.ignored | not) |
		"\(.code):\(.guest):\(.node)"] | unique) | join(" ")' "$FERRY_LAB_DIR/verify.json"
}
has_findings() { [ "$(findings)" = "$1" ] || { cat "$FERRY_LAB_DIR/verify.json" && false; }; }

# finds WHAT EXPECTED. Since nothing else may be found, this also proves the previous repair.
finds() { ok "$1: $2" has_findings "$2"; }

# comes_to WHAT EXPECTED: likewise, for a change that Pacemaker or DRBD completes by itself
comes_to() {
	wait_until "$2" 60 has_findings "$2" >/dev/null
	finds "$@"
}

# with_edit NODES FILE SCRIPT WHAT EXPECTED: edit the file with sed, verify, and restore it
with_edit() {
	on_each "$1" "cp -p $2 /tmp/original && sed -i \"$3\" $2"
	finds "$4" "$5"
	on_each "$1" "cp -p /tmp/original $2"
}

# without NODE FILE WHAT EXPECTED
without() {
	on "$1" "mv $2 /tmp/original"
	finds "$3" "$4"
	on "$1" "mv /tmp/original $2"
}

change() { admin "$1" >/dev/null 2>&1 && wait_cluster_idle; }

# advises CODE PATTERN: the fix of each such finding in the last run matches
advises() {
	ok "... with the fix: $2" jq -e --arg code "$1" --arg pattern "$2" \
		'[.findings[] | select(.code == $code).fix] | debug |
		length > 0 and all(test($pattern))' "$FERRY_LAB_DIR/verify.json"
}

# apply_fix CODE: run the command at the end of that finding's fix, as an administrator would
apply_fix() {
	change "$(jq -r "[.findings[] | select(.code == \"$1\")][0].fix | sub(\".*: \"; \"\")" \
		"$FERRY_LAB_DIR/verify.json")"
}

fingerprint() {
	admin 'cibadmin -Q | head -n 1' && on_each "$DATA_NODES" 'drbdsetup show | md5sum
		find /etc/ferry /etc/drbd.d /var/lib/ferry /var/run/drbd/ -printf "%p %l\n" | sort'
}

{ ssh_up && vg_up && plain_witness node1 vm1; } || bail_out "the ordinary guest does not start"
on_each "$DATA_NODES" 'cat /usr/share/ferry/host/lvmlocal.conf >>/etc/lvm/lvmlocal.conf'
vg_watch
finds "a cluster without guests" 0
convert_killed node1 volume-created vm1 --peer node2 --vg vg0 >/dev/null 2>&1
finds "an interrupted conversion" "1 job::node1"
must "the conversion is finished" convert_guest node1 vm1 --peer node2 --vg vg0
wait_until "the first monitor in an idle cluster" 60 traced 0 'vm monitor migration-history-pruned'
wait_cluster_idle
start=$(now_ms)

# --- DRBD 9.3's resync. With an old drbd-utils the finding stays, and is ignored from here on.
packages=$(package_findings) exposed="1 drbd-resync::node1 drbd-resync::node2"
if [ -n "$packages" ]; then
	finds "DRBD 9.3 with an old drbd-utils" "$exposed"
	advises drbd-resync '^upgrade drbd-utils; '
	accept="--ignore ${packages#,}"
elif module_has_resync_option; then
	on_each "$DATA_NODES" "sed -i.orig /resync-without-replication/d $RES && drbdadm adjust vm1"
	finds "a resync without replication" "$exposed"
	advises drbd-resync '^once all nodes '
	on_each "$DATA_NODES" "mv $RES.orig $RES && drbdadm adjust vm1"
fi

# --- a healthy cluster, and bad input
before=$(fingerprint)
ferry node2 verify "$accept"
expect_result "a healthy cluster" 0 \
	"^OK: no findings \(1 guest checked${accept:+, 2 findings ignored}\)$"
is "nothing has changed" "$(fingerprint)" "$before"
ferry node1 verify vm9
expect_result "an unknown guest" 3 "^UNKNOWN: the cluster has no guest 'vm9'"
ferry node1 verify --ignore clock,clocks
expect_result "an unknown code" 3 "--ignore.*there is no code 'clocks'"
ferry node1 verify --repair
expect_result "an unknown option is not a critical finding" 3 "^UNKNOWN: .*--repair"
# The signal is that of the watchdog's timer. It is sent while the command waits for libvirt.
expire() {
	run_on node1 "pkill -STOP -x libvirtd
		timeout --foreground --preserve-status -s ALRM 3 ferry verify $* >/tmp/out 2>/tmp/e
		code=\$?; pkill -CONT -x libvirtd; cat /tmp/out; exit \$code"
}
expire
expect_result "the watchdog's timeout" 3 '^UNKNOWN: ferry verify: no answer within'
expire --json
expect_result "... and in JSON" 3 '"status":"unknown"'

# --- the guest's XML
on node2 "echo '<!-- edited -->' >>$XML"
finds "an edit on one node" "1 xml-differs:vm1:node2"
is "it can be ignored for this guest" "$(findings --ignore xml-differs:vm1)" 0
is "... which another name does not do" "$(findings vm1 --ignore xml-differs:vm2,clock)" \
	"1 xml-differs:vm1:node2"
advises xml-differs '^run: ferry repair vm1$'
change 'ferry save vm1'
without node2 $XML "no XML" "2 cannot-start:vm1:node2"
advises cannot-start '^run: ferry repair vm1$'
with_edit "$DATA_NODES" $XML 's,>1</vcpu,>2</vcpu,' "another CPU in the XML" \
	"1 unsaved-change:vm1:node1"
bridge="s,</devices>,<interface type='bridge'><source bridge='br9'/></interface>&,"
with_edit node2 $XML "$bridge" "a missing bridge" "2 cannot-start:vm1:node2 xml-differs:vm1:node2"
with_edit node2 $XML "$bridge; s/br9/br8/; $bridge" "two of them" \
	"2 cannot-start:vm1:node2 xml-differs:vm1:node2"
ok "... are both named" jq -e 'tostring | test("br8") and test("br9")' "$FERRY_LAB_DIR/verify.json"
on node2 'modprobe tun && ip link add br9 type bridge'
with_edit node2 $XML "$bridge" "a bridge that is down" "2 no-link:vm1:node2 xml-differs:vm1:node2"
ok "it gets a port" on node2 'ip link set br9 up &&
	ip link add port0 up master br9 type veth peer name cable0'
with_edit node2 $XML "$bridge" "... without a carrier" "2 no-link:vm1:node2 xml-differs:vm1:node2"
on node2 'ip link set cable0 up'
with_edit node2 $XML "$bridge" "... and with one" "1 xml-differs:vm1:node2"
# network_disk PORT: print a script that adds one
network_disk() {
	echo "s,</devices>,<disk type='network'><driver type='raw'/><source protocol='nbd'" \
		"name='x'><host name='node1' port='$1'/></source><target dev='vdb'/><readonly/>" \
		"</disk>&,"
}
# An edit on the guest's own node is also a change that waits for a restart.
waits=unsaved-change:vm1:node1
with_edit "$DATA_NODES" $XML "$(network_disk 22)" "a network disk whose port is open" "1 $waits"
with_edit "$DATA_NODES" $XML "$(network_disk 23)" "... and one whose port is closed" \
	"2 cannot-start:vm1:node1 cannot-start:vm1:node2 $waits"
on node2 "virsh -q define $XML && virsh -q autostart vm1" >/dev/null
finds "autostart on the peer" "2 autostart:vm1:node2"
on node2 'virsh -q undefine vm1' >/dev/null
on node1 'truncate -s 1M /srv/image'
with_edit "$DATA_NODES" $XML "s,</os>,<loader type='rom'>/srv/image</loader>&," \
	"missing firmware" "2 cannot-start:vm1:node2 $waits"
drive="<disk type='file' device='cdrom'><source file='/srv/image'/><target dev='hdd'/></disk>"
with_edit "$DATA_NODES" $XML "s,</devices>,$drive&," "a missing CD image" \
	"1 cd-image:vm1:node2 $waits"
model="<cpu mode='custom' check='full'><model>Skylake-Server</model></cpu>"
with_edit "$DATA_NODES" $XML "/<cpu /,/<.cpu>/d; s,</os>,&$model," "a CPU that no node has" \
	"2 cpu:vm1:node1 cpu:vm1:node2 $waits"

# --- DRBD's files
with_edit node2 $RES '1i # a comment' "a comment in DRBD's file" 0
with_edit node2 $RES 's/crc32c/md5/' "an option on one node" "1 drbd-file-differs:vm1:node2"
advises drbd-file-differs '^run: ferry repair vm1$'
with_edit "$DATA_NODES" $RES 's/protocol C;/& max-buffers 4000;/' "an option that is not applied" \
	"1 drbd-options:vm1:node1 drbd-options:vm1:node2"
advises drbd-options 'adjust vm1$'
with_edit "$DATA_NODES" $RES 's/protocol C;/& max-buffers 4000;/; s/size [0-9]*s/size 8192s/' \
	"a stale size besides" "1 drbd-options:vm1:node1 drbd-options:vm1:node2"
advises drbd-options '^do not apply'
on node2 "echo 'common { startup { wfc-timeout 5; } }' >/etc/drbd.d/common.res"
with_edit "$DATA_NODES" /etc/drbd.d/global_common.conf '/^common/,/^}/d' \
	"a common section on one node only" "1 drbd-file-differs::node2"
on node2 'rm /etc/drbd.d/common.res'
with_edit node2 /etc/drbd.d/r0.res 's/protocol/protocl/' "a typo in another resource" \
	"2 drbd-file::node2"
with_edit "$DATA_NODES" $RES '/\sfence-peer /d' "no fence-peer handler" \
	"2 drbd-file:vm1:node1 drbd-file:vm1:node2"
without node2 $RES "a missing file" "2 drbd-file:vm1:node2"
advises drbd-file 'otherwise run: ferry repair vm1$'
change 'crm_resource --cleanup' # a monitor may have seen that file

# --- the host
without node2 /usr/lib/ocf/resource.d/ferry/vm "no agent" "2 agent::node2"
without node2 /usr/sbin/ferry-vm "an agent without its helper" "2 agent::node2"
without node2 /etc/libvirt/hooks/qemu.d/ferry "no hook" "1 hook::node2"
with_edit node2 /etc/corosync/authkey '1i x' "another key" "2 authkey::node2"
with_edit node2 /etc/lvm/lvmlocal.conf 's/drbd/other/' "LVM's filter" "1 lvm-filter::node2"
pki_sign soon DNS:node2 10 && pki_install node2 libvirt soon
finds "a certificate for ten days" "1 certificate::node2"
on node2 'rm -r /etc/pki/libvirt /etc/pki/CA'
create="lvcreate -qq -y -L 4M vg0" tag="--addtag ferry-$(printf %032d 1)"
on node2 "$create -n theirs-drbd0 && $create -n web-vda $tag && $create -n old-drbd0 $tag" \
	2>/dev/null
must "a volume has two segments" on node2 "$create -n between &&
	lvextend -qq -L +4M vg0/old-drbd0 && lvs -o seg_count vg0/old-drbd0 | grep 2"
finds "a volume that is left over" "1 unused-volume::node2"
advises unused-volume 'lvremove vg0/old-drbd0$'
is "it is reported once" "$(on -t 300 node1 'ferry verify' | grep -c 'uses vg0/old-drbd0')" 1
guest_xml vm2 none | plain_define node2 "$(plain_disk vda raw /dev/vg0/old-drbd0)"
finds "the volumes of stopped ordinary guests" 0
on node2 'virsh -q undefine vm2 && lvremove -qq -y vg0/old-drbd0' >/dev/null
must "there is a thin pool" pool_up node2 4M
must "it is filled" on node2 'lvcreate -qq --monitor n -V 4M -T vg0/pool -n thin 2>&1 &&
	dd if=/dev/urandom of=/dev/vg0/thin bs=64k count=61 oflag=direct conv=fsync 2>&1'
comes_to "that" "1 space::node2"
on node2 'lvremove -qq -y vg0/pool'
# Both nodes have the same packages, so one of them is made to show another patch level.
on node2 'sed "s/$/.1/" /sys/module/drbd/version >/tmp/version &&
	mount --bind /tmp/version /sys/module/drbd/version'
finds "another version" "1 version::node2"
on node2 'umount /sys/module/drbd/version'
on node1 'mkdir /srv/store && mount -t tmpfs -o size=8M none /srv/store'
change 'crm_resource -r vm1 -p stop_mode -v checkpoint'
on node1 'mkdir -p /var/lib/ferry/checkpoint && mount --bind /srv/store /var/lib/ferry/checkpoint'
finds "a small checkpoint store" "1 space:vm1:node1"
on node1 'umount /var/lib/ferry/checkpoint'
with_edit node2 $XML "s,<memory .*,<memory unit='GiB'>64</memory>," "too little memory" \
	"2 memory::node2 xml-differs:vm1:node2"
change 'crm_resource -r vm1 -p migration_transport -v tls'
finds "TLS without certificates" "1 connection::node1 connection::node2"
change 'crm_resource -r vm1 -p migration_transport -v tcp'
without node2 /root/.ssh/authorized_keys "no ssh" "3 no-answer::node2 no-answer:vm1:node2"
on node2 'pkill -STOP -x libvirtd'
is "a hung libvirtd is not blamed on the other node" "$(findings --timeout 30000)" \
	"3 no-answer::node2 no-answer:vm1:node2"
on node2 'pkill -CONT -x libvirtd'
on node2 'date -s "+10 min"' >/dev/null
finds "a clock that is ahead" "1 clock::node2"
on node2 "date -s @$(date +%s.%N)" >/dev/null

# --- the cluster's configuration
change 'crm_attribute -n stonith-enabled -v false'
finds "no fencing" "2 fencing::"
change 'crm_attribute -n stonith-enabled -v true
	crm_resource -r fencing -p pcmk_host_list -v node2'
finds "no device for node1" "2 fencing::node1"
change 'crm_resource -r fencing -p pcmk_host_list -v "node1 node2"'
change 'crm_attribute -N node1 -z -n slots -v 1; crm_resource -r vm1 -z -p slots -v 1
	crm_attribute -n placement-strategy -v utilization'
finds "no capacity on node2" "2 no-failover:vm1:node1"
change 'crm_attribute -n placement-strategy -D; crm_resource --ban -r vm1 -N node2'
finds "a forgotten ban" "2 constraint:vm1:node2 no-failover:vm1:node1"
apply_fix constraint
change 'crm_resource --ban -r gate-vm1 -N node2'
finds "a ban of the gate" "2 constraint:vm1:node2 no-failover:vm1:node1"
apply_fix constraint
for constraint in vm1-stop-then-demote gate-with-vm1; do
	change "crm_resource -r gate-vm1 --meta -p resource-stickiness -v 1
		crm configure delete $constraint"
	finds "without $constraint" "2 missing-constraint:vm1:"
	apply_fix missing-constraint
done
change 'crm node maintenance node2'
finds "a node in maintenance" "2 node-maintenance::node2 not-redundant:vm1:"
apply_fix node-maintenance
change 'crm_attribute -N node2 -l reboot -n "fail-count-vm1#monitor_10000" -v 1'
comes_to "a fail count" "1 past-failure:vm1:node2"
change 'crm_attribute -N node2 -l reboot -n "fail-count-vm1#start_0" -v INFINITY'
comes_to "a failed start" "2 failed:vm1:node2 past-failure:vm1:node2"
apply_fix failed
change 'crm_attribute -n maintenance-mode -v true'
finds "maintenance mode" "2 unmanaged:vm1:"
change 'crm_attribute -n maintenance-mode -D'
on_each "$DATA_NODES" 'corosync-cmapctl -s quorum.two_node u8 0'
comes_to "two nodes without two_node" "2 quorum::"
on_each "$DATA_NODES" 'corosync-cmapctl -s quorum.two_node u8 1'

# --- a migration, whose command is stopped until the guest has arrived
on node1 'setsid ferry migrate vm1 node2 </dev/null >/dev/null 2>&1 & echo $! >/tmp/pid'
ok "a migration begins" wait_until "its constraint" 60 prints cli-prefer move_constraints
on node1 'kill -STOP $(cat /tmp/pid)'
ok "the guest arrives" wait_until "that" 120 is_on gate-vm1 node2
wait_cluster_idle
comes_to "a running ferry migrate" "3 in-transition:vm1:"
is "... whose guest does not count as checked" "$(jq .guests "$FERRY_LAB_DIR/verify.json")" 0
on node1 'kill -KILL $(cat /tmp/pid)'
comes_to "one that was killed" "1 constraint:vm1:"
ferry node1 migrate vm1 node1
comes_to "the guest is back" 0

# --- a guest without a gate, whose UEFI variables are on one node
on_each "$DATA_NODES" 'truncate -s 1M /srv/code'
uefi="<loader type='pflash' readonly='yes'>/srv/code</loader><nvram>/srv/image</nvram>"
for node in $DATA_NODES; do
	guest_xml vm2 none | sed "/<disk /,/<.disk>/d; s,</os>,$uefi&," |
		on -i "$node" 'cat >/etc/ferry/vm2.xml'
done
change 'crm configure primitive vm2 ocf:ferry:vm params config=/etc/ferry/vm2.xml \
	meta target-role=Stopped'
finds "local UEFI variables" "2 firmware-state:vm2:node1"
change 'crm configure delete vm2'

# --- states that the next monitor would end, or record as a failure
monitors() { change "cibadmin -Q -o resources | sed 's/ enabled=\"[a-z]*\"//
	s/name=\"monitor\"/& enabled=\"$1\"/' | cibadmin --replace -o resources --xml-pipe"; }
monitors false
ban=drbd-fence-by-handler-vm1-c-disk-vm1
change "crm configure location $ban c-disk-vm1 rule role=Promoted -inf: '#uname' ne node1"
finds "a ban that has outlasted its resync" "2 disk-banned:vm1:node2"
change "crm configure delete $ban"
on node1 'virsh -q snapshot-create-as vm1 --disk-only --no-metadata --diskspec vda,file=/srv/top'
comes_to "an overlay, once its watcher has noted it in the CIB" \
	"2 cannot-start:vm1:node1 cannot-start:vm1:node2 off-drbd:vm1: stale-disk:vm1:node1"
on -t 120 node1 'virsh -q blockcommit vm1 vda --active --pivot' >/dev/null
monitors true
comes_to "it is merged" 0

# --- a container. The programs are only looked for, so any file will do.
on_each "$DATA_NODES" 'for program in runc criu nft; do
	command -v $program || ln -s /bin/true /usr/sbin/$program; done' >/dev/null
change 'crm configure primitive ct ocf:ferry:container params name=ct bundle=/srv/ct runtime=runc \
	meta target-role=Stopped'
finds "a container that both nodes could run" 0
without node2 "$(on node2 'command -v runc')" "no runtime on the peer" "2 cannot-start:ct:node2"
change 'crm configure delete ct'

# --- a second DRBD resource. It is tied to the guest once it is Primary on that node.
change 'crm configure <<END
primitive data ocf:ferry:drbd params drbd_resource=r0 \
	op monitor interval=2s role=Promoted op monitor interval=3s role=Unpromoted
clone c-data data meta promotable=true
location data-home c-data role=Promoted 1000000: node1
commit force
END'
ok "a second disk is promoted" wait_until "that" 120 promoted_on c-data node1
change 'crm configure order data-first Mandatory: c-data:promote vm1:start
	crm configure colocation with-data inf: vm1 c-data:Promoted'
comes_to "two DRBD resources" 0
with_edit node2 /etc/drbd.d/r0.res 's/md5/crc32c/' "the second one's file" \
	"1 drbd-file-differs:vm1:node2"
ferry node1 verify --data "$accept"
expect_result "its data is compared too" 0 'compared 100% of 64 MiB'
on node2 'drbdadm disconnect r0'
comes_to "it is disconnected" "2 not-redundant:vm1:"
ferry node1 repair vm1 --yes
expect_result "ferry repair deals with it too" 0 '^vm1 \(r0\) is repaired'
comes_to "it is connected again" 0
on node2 'drbdadm down r0'
ok "its monitor fails" wait_until "that" 60 prints data failures
wait_cluster_idle
ferry node1 recover vm1
expect_result "ferry recover cleans that up" 0 '^Recovered'
comes_to "nothing is left of it" 0
change 'crm configure delete with-data data-first && crm resource stop c-data'

# --- the replicas
on node2 'drbdadm disconnect vm1'
comes_to "a disconnected replica" "2 standalone:vm1:node2"
advises standalone '^run: ferry repair vm1$'
on node2 'drbdadm connect vm1'
comes_to "it is connected again" 0
on node2 'drbdadm disconnect vm1 && drbdadm new-current-uuid vm1/0'
witness_ticks vg0 5
on node2 'drbdadm connect vm1'
comes_to "a split brain" "2 split-brain:vm1:"
advises split-brain 'run: ferry repair vm1 --keep NODE$'
ferry node1 repair vm1 --keep node1 --yes
comes_to "it is resolved" 0
on node2 'drbdadm pause-sync vm1 && drbdadm invalidate vm1'
comes_to "a resync" "2 resync:vm1:"
on node2 'drbdadm resume-sync vm1'
comes_to "it has ended" 0
on node2 'drbdadm detach vm1'
comes_to "a replica without a disk" "2 not-redundant:vm1: past-failure:vm1:node2"
advises not-redundant 'run: ferry repair vm1$'
advises past-failure 'run: ferry repair vm1$'
wait_cluster_idle
change 'ferry repair vm1 --yes'
comes_to "it has its disk again" 0
change 'crm node standby node2'
comes_to "a standby" "2 node-standby::node2 not-redundant:vm1:"
apply_fix node-standby
comes_to "everything has been repaired" 0
ok "the guest has run throughout" witness_since vg0 "$start"

change 'crm resource stop c-disk-vm1'
comes_to "a stopped disk" "2 not-running:vm1:"
apply_fix not-running
comes_to "the guest runs again" 0

admin_on node1
lose_power node2
comes_to "a lost node" "2 node-offline::node2 not-redundant:vm1:"
test_end
