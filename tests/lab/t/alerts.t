# SPDX-License-Identifier: GPL-2.0-or-later
# With the command of doc/howto/monitor.md, the cluster sends each alert once to each recipient, and
# none for what the administrator has asked for. Three nodes, so that two survive a fencing.
# wants: faults

. "${FERRY_LAB:?}/lib.sh"
test_lab alerts
ferry_up vm1 r0 2 && lab_wait_healthy || bail_out "the guest does not run in a healthy cluster"

# Deliveries go to files on the host, which outlast their node. The lab has no mail server.
box=$FERRY_LAB_DIR/shared/alerts
for node in $NODES; do
	shared_mount "$node"
	on -i "$node" 'cat >/usr/local/bin/page && chmod 755 /usr/local/bin/page' <<-'SHELL'
	#!/bin/sh
	echo "$1 $2: $3" >>/srv/shared/alerts/page.$(uname -n)
	SHELL
	on -i "$node" 'cd /usr/sbin && rm -f sendmail && cat >sendmail && chmod 755 sendmail &&
		sync' <<-'SHELL'
	#!/bin/sh
	[ "$(id -un) $*" = "hacluster -i admin@example.com" ] || exit 1
	sed -n 's/^X-Ferry-Alert: //p' >>/srv/shared/alerts/mail.$(uname -n)
	SHELL
	install -d -m 755 "$box" "$box/.."
	install -m 666 /dev/null "$box/page.$node"
	install -m 666 /dev/null "$box/mail.$node"
done

locate() { at=$(locate_resource vm1) && to=$(peer_of "$at"); }
codes() { cat "$box/$1".* | cut -d' ' -f1 | sort | xargs; }
said() { prints "$1" cat "$box"/page.*; }
losses_from() { grep -c ^redundancy-lost "$box/page.$1"; }
arrived() { [ "$(codes page | wc -w)" -ge "$(echo "$expected" | wc -w)" ]; }
agents_done() { for n in $alive; do no on "$n" 'pgrep -x ferry-alert' >/dev/null || return; done; }
# adds WHAT CODE...: these alerts come, and no others. All are counted, so that a late one is seen.
adds() {
	what=$1
	shift
	# shellcheck disable=SC2086 # a list
	expected=$(printf '%s\n' $expected "$@" | sort | xargs)
	wait_until "the alerts" 90 arrived
	wait_cluster_idle 120
	wait_until "the alert agents to exit" 60 agents_done
	is "$what: ${*:-no alert}" "$(codes page); $(codes mail)" "$expected; $expected"
}
start_vm() { admin 'crm resource start vm1' >/dev/null 2>&1 && wait_until "vm1" 120 healthy; }
expected='' alive=$NODES

run_on node1 'ferry-alert test'
expect_result "a test notices that there is no alert" 6 "no alert of the cluster"
admin 'crm configure alert other /usr/sbin/ferry-alert to root'
run_on node1 'ferry-alert test'
expect_result "or that it would miss events" 6 "must select all attributes"
admin 'cibadmin --delete --xpath //alert'
admin 'crm configure alert other /usr/sbin/ferry-alert select fencing resources attributes { } \
	to /bin/false to /bin/true'
run_on node1 'ferry-alert test'
expect_result "a bad recipient does not hide the next" 1 "sent to /bin/true"
expect_result "the default timeout is too short" 1 "set meta timeout"
admin 'cibadmin --delete --xpath //alert'
command=$(sed -n '/^    crm configure alert/,/^$/p' "$FERRY_LAB/../../doc/howto/monitor.md")
ok "the documented command works" admin "$command to /usr/local/bin/page"
ok "a test is sent" on node1 'ferry-alert test'
adds "a test" test

locate
ok "vm1 migrates" migrate_vm "$to"
admin 'crm resource clear vm1' >/dev/null 2>&1
ok "it stops" stop_vm
ok "so does its disk" stop_vm c-disk-vm1
admin "crm node standby $at; crm resource start c-disk-vm1" >/dev/null 2>&1
ok "one replica starts well before the other" \
	wait_until "its monitor" 60 degradation_is "$to" r0 disconnected
admin "crm node online $at" >/dev/null 2>&1
ok "it starts" start_vm
set_stop_mode checkpoint
ok "it is saved" stop_vm
ok "it is restored" start_vm
adds "all that"

locate
stop_vm
on "$at" "rm $STORE/*.json"
start_vm
adds "a missing checkpoint" memory-lost
ok "it gives the reason" said "^memory-lost vm1: .*saved memory was not restored"

locate
on "$at" "mount -t tmpfs -o size=4k,mode=700 none $STORE"
stop_vm
on "$at" "umount $STORE"
start_vm
adds "a failed save" memory-lost
ok "it gives the reason" said "^memory-lost vm1: .* on $at: .*could not be saved"

locate
on "$at" 'kill -KILL $(cat /run/libvirt/qemu/vm1.pid)'
adds "a crash of QEMU" memory-lost
ok "it gives the reason" said "^memory-lost vm1: .* on $at: it has crashed"

locate
since=$(now_ms)
on "$at" 'kill -STOP $(cat /run/libvirt/qemu/vm1.pid)'
ok "a hung QEMU is saved and restored" wait_until "that" 180 traced "$since" ' restored vm1'
adds "a hung QEMU" guest-failed
admin 'crm resource cleanup vm1' >/dev/null 2>&1 && wait_cluster_idle

locate
since=$(now_ms)
admin 'crm_resource -r vm1 -p migration_downtime -v soon' >/dev/null
ok "the cluster settles although the guest is degraded" wait_cluster_idle 120
admin "crm resource move vm1 $to" >/dev/null 2>&1
wait_until "the failure to be settled" 120 traced "$since" "$at ferry settle settled" "$at"
admin 'crm_resource -r vm1 -d migration_downtime' >/dev/null
adds "a failed migration" migration-failed

locate
inject "$at" ferry-vm precopy-begin stop
admin "crm resource move vm1 $to" >/dev/null 2>&1
must "another begins" wait_until "that" 60 injected "$at" ferry-vm precopy-begin
on "$at" 'kill -KILL $(cat /run/libvirt/qemu/vm1.pid)'
continue_helper "$at" ferry-vm
adds "a crash during a migration" migration-failed memory-lost
admin 'crm resource clear vm1; crm resource cleanup vm1' >/dev/null 2>&1 && wait_cluster_idle
locate

since=$(now_ms)
inject "$to" ferry-vm arrival-check stop
admin "crm resource move vm1 $to" >/dev/null 2>&1
must "another reaches migrate_from" wait_until "that" 90 injected "$to" ferry-vm arrival-check
must "... and is resumed" wait_until "that" 60 traced "$since" ' resumed vm1' "$to"
on "$to" 'kill -KILL $(cat /run/libvirt/qemu/vm1.pid)'
wait_until "libvirt to notice" 60 no on "$to" 'test -e /run/libvirt/qemu/vm1.xml'
continue_helper "$to" ferry-vm
adds "a crash before migrate_from" migration-failed memory-lost
admin 'crm resource clear vm1; crm resource cleanup vm1' >/dev/null 2>&1 && wait_cluster_idle
locate

both_degraded() { [ "$(admin 'crm_mon -1A' | grep -c ferry-degraded-r0)" = 2 ]; }
cut_link "$to" data
ok "both nodes notice a broken link" wait_until "that" 90 both_degraded
admin 'attrd_updater --refresh'
adds "that, with all attributes written again" redundancy-lost
heal_link "$to" data
adds "a repaired link" redundancy-restored

wait_until "no ban" 60 ban_exempts "$at" r0 ""
losses=$(losses_from "$to")
lose_power "$at"
alive="$to node3"
adds "a dead node" failover redundancy-lost
ok "it names the node and the guest" said "^failover vm1: $at has been fenced"
ok "the guest has failed over" is_on vm1 "$to"

# The node that has reported the loss leaves, so that another one must report its end.
sender=node3
[ "$(losses_from "$to")" = "$losses" ] || sender=$to
admin "crm node standby $at" >/dev/null 2>&1
rejoin "$at"
shared_mount "$at"
alive=$NODES
adds "its return, in standby"
flag=ferry-alerted-$(printf %s admin@example.com | sha256sum | cut -c1-12)-disk-vm1
# has_flag NODE ASKED: the node ASKED says that NODE has the flag
has_flag() { prints 'value="1"' on "$2" "attrd_updater -Q -n $flag -N $1"; }
ok "it would remember the loss alone" has_flag "$at" "$at"
admin_on "$at"
ok "the sender shuts down" stop_pacemaker "$sender"
# Its corosync still runs, so an alert gives it the flag, which its new attrd will not accept.
admin 'attrd_updater --refresh'
must "the others think that it remembers" wait_until "that" 60 has_flag "$sender" "$at"
rejoin "$sender"
adds "its restart"
ok "the sender would remember the loss alone too" has_flag "$sender" "$sender"
none "the agent keeps nothing in the CIB" matching ferry-alerted admin 'cibadmin -Q'
admin "crm node online $at" >/dev/null 2>&1
adds "the end of the standby" redundancy-restored
grep . "$box"/page.* | sed 's|^.*/page\.|# |'
test_end
