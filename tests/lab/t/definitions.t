# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# libvirt's own definition of a guest must neither return by itself nor pass for an unsaved change.

. "${FERRY_LAB:?}/lib.sh"
FERRY_LAB_DISK_MIB=128
test_lab definitions
OWN=/etc/libvirt/qemu/vm1.xml

advice() {
	said=$(on -t 120 node1 'ferry status --json') || return 125
	printf '%s' "$said" | jq -c '[.guests[].attention[]]'
}

{ ssh_up && vg_up && ledger_start node1 vm1; } || bail_out "the ordinary guest does not start"
inject node1 ferry sync-begin
must "its conversion is interrupted after the switch" \
	eval 'convert_guest node1 vm1; injected node1 ferry sync-begin'
must "the peer loses its replica, as in a new installation" on node2 \
	'ferry-drbd stop --drbd-resource vm1 && rm /etc/drbd.d/vm1.res && lvremove -qy vg0'
inject node2 ferry volume-created
must "the creation of another is interrupted" \
	eval 'convert_guest node1 vm1; injected node2 ferry volume-created'
inject node1 ferry configured
must "the next attempt gets as far as the resources" \
	eval 'convert_guest node1 vm1; injected node1 ferry configured'
is "the peer has a replica again" "$(on node2 'drbdadm dstate vm1')" UpToDate/UpToDate
kill_node node2
{ restore_nodes && ssh_up && wait_dc_idle 180; } || bail_out "the peer does not return"
on node2 'mv /etc/drbd.d/vm1.res /root/'
ok "a peer that lacks DRBD's file is reported" prints 'vm1.res is missing' \
	eval 'convert_guest node1 vm1 2>&1; :'
ok "its replica has not been created again" on node2 'test ! -e /etc/drbd.d/vm1.res'
on node2 'mv /root/vm1.res /etc/drbd.d/'
ok "it is finished after a power loss of the peer" convert_guest node1 vm1
must "the guest is protected" wait_until "that" 60 is_protected vm1 node1

succeeds "a backup" node1 backup vm1 /var/backups
ok "it has not defined the guest again" on node1 "test ! -e $OWN"

# An adopted guest's config is often that file.
on node1 "cp /etc/ferry/vm1.xml $OWN"
on node1 "echo draft >$OWN.new"
succeeds "another backup, although libvirt has left a draft" node1 backup vm1 /var/backups
ok "it has not replaced a file of that name" on node1 "cmp /etc/ferry/vm1.xml $OWN"
ok "the draft has been set aside" on node1 "grep draft $OWN.new.unused"
inject node1 ferry export-begin stop
on -t 300 node1 'ferry backup vm1 /var/backups' >/dev/null 2>&1 &
backup=$!
must "a backup has its job" wait_until "that" 120 injected node1 ferry export-begin
ok "an administrator aborts that" on node1 'virsh domjobabort vm1'
continue_helper node1 ferry
wait "$backup"
ok "that has not replaced the file either" on node1 "cmp /etc/ferry/vm1.xml $OWN"
on node2 "mkdir $OWN.new && crm_resource --refresh -r vm1 -N node2" >/dev/null
ok "a probe removes what a power loss would leave" \
	wait_until "that" 120 on node2 "test ! -e $OWN.new"
wait_cluster_idle
inject node1 ferry backup-job-begun
on -t 300 node1 'ferry backup vm1 /var/backups' >/dev/null 2>&1
ok "a backup is killed while its job begins" injected node1 ferry backup-job-begun
ok "a monitor cleans up after it" wait_until "that" 120 on node1 \
	"virsh domjobinfo vm1 | grep -q None && test ! -e $OWN.new"
ok "the file is still unchanged" on node1 "cmp /etc/ferry/vm1.xml $OWN"

must "the guest is defined, as by virsh edit" on node1 'virsh define /etc/ferry/vm1.xml'
succeeds "that is saved" node1 save vm1
succeeds "it boots with that" node1 restart vm1
is "ferry status has no advice" "$(advice)" "[]"
succeeds "it gets a disk" node1 disk add vm1 vdb 4M
is "ferry status still has none" "$(advice)" "[]"

# interrupt COMMAND: kill it when only the peer has the new XML
interrupt() {
	inject node1 ferry xml-written
	on -t 300 node1 "$1"
	injected node1 ferry xml-written
}

must "the next disk is interrupted" interrupt 'ferry disk add vm1 vdc 4M'
ok "ferry status advises to finish that" prints 'ferry disk add' advice
ok "and no reboot" no prints 'ferry restart' advice
succeeds "it is finished" node1 disk add vm1 vdc 4M

must "an edit is interrupted" interrupt \
	"sed 's|</uuid>|&<title>new</title>|' /etc/ferry/vm1.xml | ferry edit vm1 -"
ok "ferry status advises a repair" prints 'ferry repair' advice
succeeds "the repair" node1 repair vm1 --yes
is "no reboot is advised after that" "$(advice)" "[]"

none "no action has failed" failures

must "a second guest starts" ledger_start node1 vm2
inject node1 ferry sync-begin
must "its conversion is interrupted after the switch" \
	eval 'convert_guest node1 vm2; injected node1 ferry sync-begin'
must "it goes down with its disk, as in a reboot" \
	on node1 'virsh destroy vm2 && ferry-drbd stop --drbd-resource vm2'
must "the peer loses DRBD's file" \
	on node2 'ferry-drbd stop --drbd-resource vm2 && mv /etc/drbd.d/vm2.res /root/'
ferry node1 convert vm2 --abort
expect_result "--abort reports that" 1 'vm2.res is missing'
ok "the peer's replica is untouched" \
	on node2 'lvs vg0 | grep vm2 && test ! -e /etc/drbd.d/vm2.res'
on node2 'mv /root/vm2.res /etc/drbd.d/'
succeeds "with the file, --abort ends the conversion" node1 convert vm2 --abort

on node1 'crm_resource --ban -r vm1 -N node2 && crm_resource --ban -r vm1 -N node1' >/dev/null 2>&1
must "a guest that may run nowhere stops" wait_until "that" 120 status_is vm1 '.state == "stopped"'
ferry node1 restart vm1
expect_result "ferry restart does not advise to start it" 1 'not running; see ferry status vm1'

kill_node node2
must "the peer is lost" wait_offline node2
ferry node1 convert vm2
expect_result "a conversion says so" 6 'no other node is online'
test_end
