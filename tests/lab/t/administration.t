# SPDX-License-Identifier: GPL-2.0-or-later
# Everyday administration of a guest behind a gate: an external snapshot, an edited XML, mistyped
# parameters. What needs neither a gate nor a peer is in tests/virt.

. "${FERRY_LAB:?}/lib.sh"
test_begin administration

XML=/etc/ferry/vm1.xml
at=$(locate_resource vm1)
to=$(peer_of "$at")
agent_level=0
vm() { agent_run "$1" vm "$2" config=$XML gate=r0 "${3:-gate=r0}" "${4:-config=$XML}"; }
edit() { for node in $DATA_NODES; do on "$node" "sed -i '$1' $XML"; done; }
snapshot() {
	on "$1" "virsh snapshot-create-as vm1 --disk-only --no-metadata --diskspec vda,file=$2"
}
state() { on "$1" 'virsh -q domstate vm1'; }

ok "an external snapshot is created" snapshot "$at" /var/tmp/first
vm "$at" monitor
agent_expect "the monitor names the overlay" 190 "vda to /var/tmp/first, not to DRBD"
vm "$at" migrate_to CRM_meta_migrate_target="$to"
agent_expect "the guest is not migrated" 1 /var/tmp/first
ok "the overlay is merged" on "$at" 'virsh blockcommit vm1 vda --active --pivot'
vm "$at" monitor
agent_expect "the guest is healthy again" 0
admin 'crm resource cleanup vm1' >/dev/null 2>&1	# the cluster's monitor may have seen it
wait_cluster_idle 60

snapshot "$at" /var/tmp/unmerged >/dev/null
before=$(witness_now r0)
stop_vm vm1
admin 'crm resource start vm1' >/dev/null 2>&1
wait_cluster_idle 120
ok "a guest that was stopped with an overlay does not start" is_on vm1 ""
ferry "$at" status
expect_result "... and ferry status says why" 0 "ferry-overlay-vm1 .*$at:/var/tmp/unmerged"
ferry "$at" remove vm1
expect_result "... and ferry remove does not forget it" 1 "not merged"
ok "... the overlay can be merged" on -t 120 "$at" \
	'qemu-img rebase -u -F raw -b "$(drbdadm sh-dev r0/0)" /var/tmp/unmerged &&
	qemu-img commit -d /var/tmp/unmerged'
has_changed() { now=$(witness_now r0) && [ "$now" != "$before" ]; }
ok "... which brings its writes to DRBD" wait_until "that" 30 has_changed
admin 'crm configure delete ferry-overlay-vm1' >/dev/null 2>&1
ok "... and then it starts" wait_until "that" 120 witness_rebooted r0 "${before%% *}"
wait_cluster_idle 120

# The witness ignores the request to shut down, which leaves a backup the time to end.
is_banned() { prints ferry-overlay-vm1 admin 'cibadmin -Q -o constraints'; }
admin 'crm_resource -r vm1 -p stop_mode -v shutdown' >/dev/null && wait_cluster_idle
snapshot "$at" /var/tmp/late >/dev/null
admin 'crm resource stop vm1' >/dev/null 2>&1
ok "a shutdown begins with an overlay" wait_until "the constraint" 60 is_banned
on "$at" 'virsh blockcommit vm1 vda --active --pivot' >/dev/null
ok "... whose merge lets the guest start again" wait_until "that" 30 no is_banned
on "$at" 'virsh -q destroy vm1' >/dev/null
admin 'crm_resource -r vm1 -p stop_mode -v destroy; crm resource start vm1' >/dev/null 2>&1
wait_cluster_idle 120
witness_ticks r0 2

# The guest's node takes no part in what follows its end, as if it had died.
enter_maintenance
snapshot "$at" /var/tmp/crashed >/dev/null
wait_until "the constraint" 60 is_banned
on "$at" 'pkill -KILL -x overlay-watcher; virsh -q destroy vm1' >/dev/null
output=$(on -t 120 "$to" "ferry-vm start --instance vm1 --config $XML --gate r0 \
	--migration-transport tcp" 2>&1)
rc=$?
expect_result "the other node does not boot it" 1 "overlay $at:/var/tmp/crashed"
admin 'crm configure delete ferry-overlay-vm1' >/dev/null 2>&1
admin 'crm configure property maintenance-mode=false' >/dev/null 2>&1
wait_cluster_idle 120
witness_ticks r0 2

snapshot "$at" /var/tmp/killed >/dev/null
on "$at" 'pkill -KILL -f "[g]uest=vm1,"'
ok "a guest whose QEMU crashes with an overlay is banned" wait_until "that" 60 \
	admin "cibadmin -Q --xpath '//*[@id=\"ferry-overlay-vm1\"]//*[@operation=\"ne\"]'"
wait_cluster_idle 120
before=$(witness_now r0)
admin 'crm configure delete ferry-overlay-vm1' >/dev/null 2>&1
ssh_up
ferry "$at" recover vm1
expect_result "... until the constraint is deleted, and it is recovered" 0
ok "... which boots it" wait_until "that" 120 witness_rebooted r0 "${before%% *}"
wait_cluster_idle 120
at=$(locate_resource vm1)
to=$(peer_of "$at")

edit 's,<name>vm1<,<name>web<,'
on "$to" "cp $XML /etc/ferry/web.xml"
vm "$to" start gate=r0 config=/etc/ferry/web.xml
agent_expect "a renamed guest is found on the peer by its UUID" 1 "vm1: already running on $at"
edit 's,<uuid>.\{8\},<uuid>00000000,'
vm "$to" start
agent_expect "a guest with a new name and UUID is found by its XML file" 1 \
	"vm1: already running on $at"
witness_ticks r0 2
ok "Ferry's origin metadata is removed from the domain" \
	on "$at" 'virsh metadata vm1 urn:ferry:origin:1 --live --remove'
since=$(now_ms)
ok "the guest migrates without origin metadata" migrate_vm "$to"
witness_ticks r0 2
ok "the migration was live" witness_since r0 "$since"
ok "no migration or guest state files remain on $at" \
	on "$at" '! ls /var/lib/ferry/move/* && ! ls /run/ferry/guest/*'

enter_maintenance
agent_run "$to" gate stop drbd_resource=r0 domain=../x hypervisor=xen:///system
agent_expect "a gate with invalid parameters is stopped" 0
is "the gate's stop has paused the guest" "$(state "$to")" paused
agent_run "$to" gate start drbd_resource=r0 domain=web
is "the gate's start resumes the renamed guest" "$rc $(state "$to")" "0 running"

ok "a second external snapshot is created" snapshot "$to" /var/tmp/second
agent_run "$to" vm stop config=$XML gate=r/0 stop_mode=checkpoint on_full=fail
agent_expect "no checkpoint is saved while an overlay is active" 1 "no checkpoint.*/var/tmp/second"
vm "$to" stop gate=r/0 stop_mode=destroy
expect_result "a stop with an invalid gate succeeds, and names the overlay" 0 \
	"only in /var/tmp/second"
ok "QEMU is gone" on "$to" '! pgrep -f "[g]uest=vm1,"'
test_end
