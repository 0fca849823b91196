# SPDX-License-Identifier: GPL-2.0-or-later
# lab: two-node
# wants: faults
# ferry adopt, from VirtualDomain on shared storage and on dual-primary linbit:drbd; and the
# parameters that VirtualDomain's users rely on.

. "${FERRY_LAB:?}/lib.sh"
test_lab adopt
{ ssh_up && vg_up && shared_up vm3; } || bail_out "cannot prepare the nodes"

configuration() { admin 'cibadmin -Q -o configuration'; }
has() {
	cib=$(configuration) || return 125
	printf '%s\n' "$cib" | xmllint --xpath "$1" - >/dev/null
}
kept() { witness_ticks "$1" 5 && witness_since "$1" "$since"; }
param() {
	if [ $# = 2 ]; then set -- "-p $1 -v '$2'"; else set -- "-d $1"; fi
	admin "crm_resource -r web $1" >/dev/null
	wait_cluster_idle 60
}

# Shared storage. The resource's ID is not the domain's name.
for node in $DATA_NODES; do
	on "$node" "printf '#!/bin/sh\ntest ! -e /run/broken\n' >/usr/local/bin/probe-web
		chmod +x /usr/local/bin/probe-web
		getent hosts node1 node2 | awk '{ print \$1, \$2 \"-mig\" }' >/tmp/hosts
		cat /tmp/hosts >>/etc/hosts"
done
cat >"$FERRY_LAB_DIR/web.crm" <<END
primitive web ocf:heartbeat:VirtualDomain \\
	params config=/etc/ferry/vm3.xml hypervisor="qemu:///system" migration_transport=tcp \\
	force_stop=true migration_speed=500 migrateport=49300 migration_network_suffix=-mig \\
	monitor_scripts=/usr/local/bin/probe-web migrate_options="--unsafe" \\
	autoset_utilization_host_memory=false \\
	meta allow-migrate=true priority=7 \\
	utilization licences=1 \\
	op monitor interval=3s timeout=300s
primitive follower ocf:pacemaker:Dummy
colocation follower-with-web inf: follower web
END
crm_load "$FERRY_LAB_DIR/web.crm" || bail_out "cannot load the configuration"
wait_until "the guest to run" 180 test -s "$FERRY_LAB_DIR/witness.vm3"
wait_until "its utilization" 120 has '//primitive[@id="web"]/utilization/*[@name="hv_memory"]'
wait_cluster_idle 120
at=$(locate_resource web)
to=$(peer_of "$at")
pid=$(qemu_pid "$at" vm3)
since=$(now_ms)
before=$(configuration)

ferry "$to" status web
expect_result "other commands point to adopt" 6 "web is a VirtualDomain resource; see ferry adopt"
copy='<disk><source file="/root/copy.img"/><target dev="vdb"/></disk>'
for node in $DATA_NODES; do
	on "$node" "truncate -s 1M /root/copy.img &&
		sed -i.old 's,</devices>,$copy&,' /etc/ferry/vm3.xml"
done
ferry "$to" adopt web --force --yes
expect_result "a copy of a disk on each node is refused" 6 "vdb: /root/copy.img is another disk"
for node in $DATA_NODES; do on "$node" 'mv /etc/ferry/vm3.xml.old /etc/ferry/vm3.xml'; done
ferry "$to" adopt web --yes
expect_result "a setting without an equivalent is named" 6 "migrate_options='--unsafe' has no equiv"
expect_result "... beside the plan" 6 "web: delete params migrate_options=--unsafe"
ferry "$to" adopt web --force --params migration_transport=tls --yes
expect_result "a transport that does not work is refused" 1 "ferry setup"
ferry "$to" adopt web --force
diag "$output"
expect_result "without --yes, the change is only shown" 2 "web: params migration_bandwidth=500"
is "nothing has changed so far" "$(configuration)" "$before"

inject "$to" ferry configured kill
ferry "$to" adopt web --force --yes
wait_cluster_idle 120
ok "an interrupted adoption is shown" status_is web '.attention[0] | contains("ferry adopt web")'
ferry "$at" adopt web
expect_result "... and finished, from another node" 0 "^web is managed by Ferry"
is "QEMU is the same process" "$(qemu_pid "$at" vm3)" "$pid"
ok "nothing is left to do" is_untroubled web "$at"
for xpath in '@provider="ferry"' 'meta_attributes/*[@name="priority"][@value=7]' \
	'meta_attributes/*[@name="resource-stickiness"]' \
	'utilization/*[@name="licences"]' 'operations/op[@name="monitor"][@interval="3s"]' \
	'operations/op[@name="migrate_to"][@on-fail="block"]' '//*[@id="follower-with-web"]'; do
	ok "the resource has $xpath" has "//primitive[@id='web'][$xpath]"
done
ferry "$at" adopt web
expect_result "adopting it again does nothing" 0 "already"

ferry "$at" migrate vm3
expect_result "it migrates, by its domain's name" 0 "^web is running on $to; downtime"
expect_result "... which warns about its follower" 0 "also move follower to $to"
ok "... and has kept its memory" kept vm3
ok "migration_port is used" \
	on "$to" "grep -aq 'migrate-incoming.*:49300' /var/log/libvirt/libvirtd.log"
at=$to to=$(peer_of "$at")

# VirtualDomain's parameters
agent_level=0
agent_run node1 vm validate-all config=/etc/ferry/vm3.xml migration_speed=10
agent_expect "a parameter that only VirtualDomain has is refused" 6 "use migration_bandwidth"

param migration_transport ssh
param migration_user nobody
ferry "$at" check web
expect_result "migration_user and migration_network_suffix are used" 1 \
	"ssh -o BatchMode=yes nobody@$to-mig"
param migration_user
param migration_transport tcp

on "$at" "virsh -q desc vm3 --live --title edited" >/dev/null
ferry "$to" save web
expect_result "ferry save" 0 "^Saved the definition on: node1 node2"
ok "... has the change on the other node" on "$to" 'grep -q edited /etc/ferry/vm3.xml'
ok "... without Ferry's metadata" no on "$to" 'grep -q urn:ferry /etc/ferry/vm3.xml'
on "$at" "virsh -q desc vm3 --live --title again" >/dev/null
param save_config_on_stop true
since=$(now_ms)
stop_vm web
ok "save_config_on_stop reaches the other node" on "$to" 'grep -q again /etc/ferry/vm3.xml'
ok "force_stop requests no shutdown" no traced "$since" shutdown-requested
param save_config_on_stop

for node in $DATA_NODES; do
	on "$node" "sed -i 's,<vcpu.*,<vcpu>2</vcpu>,' /etc/ferry/vm3.xml; touch /run/broken"
done
since=$(now_ms)
admin 'crm resource start web' >/dev/null
wait_until "the guest to boot" 120 traced "$since" "start resumed"
ok "the start waits for monitor_scripts" no traced "$since" "ferry-vm start end"
for node in $DATA_NODES; do on "$node" 'rm /run/broken'; done
ok "the utilization follows the guest" wait_until "the utilization" 120 \
	has '//primitive[@id="web"]/utilization/*[@name="cpu"][@value=2]'
ok "... except for what is switched off" no has '//utilization/*[@name="host_memory"]'
wait_cluster_idle 120
at=$(locate_resource web)
param stop_mode checkpoint
since=$(now_ms)
on "$at" 'touch /run/broken'
wait_until "the recovery" 120 traced "$since" "ferry-vm stop end"
on "$at" 'rm /run/broken'
ok "a failed script fails the monitor" traced "$since" "monitor end code 1 .*probe-web"
ok "... and the fault is not checkpointed" no traced "$since" checkpoint-begin
wait_cluster_idle 180
param stop_mode destroy
admin 'crm configure delete follower-with-web' >/dev/null 2>&1
ferry node1 remove web --yes

# DRBD
virtualdomain_up "monitor_scripts=/usr/local/bin/probe-web" || bail_out "db does not run"
wait_until "its utilization" 120 has '//primitive[@id="db"]/utilization/*[@name="hv_memory"]'
wait_cluster_idle 120
at=$(locate_resource db)
to=$(peer_of "$at")
since=$(now_ms)

inject "$at" ferry checkpoint-stored kill
ferry "$to" adopt db --yes
diag "$output"
expect_result "adopt on DRBD, killed while the guest has no QEMU" 1 "left in maintenance"
ferry "$to" adopt db
expect_result "... is finished" 0 "^db is managed by Ferry"
ok "the guest has kept its memory" kept db
is "it is behind a gate" "$(guest_disks "$at" db)" /dev/mapper/ferry-db-0
is "there is one Primary" "$(on "$at" 'drbdadm role db')" Primary/Secondary
ok "two are no longer allowed" no two_primaries_allowed "$at" db
ok "nothing is left to do" is_untroubled db "$at"
ok "the clone keeps its ID" has '//clone[@id="ms_drbd"]/primitive[@id="p_drbd"][@provider="ferry"]'
ok "the administrator's location is kept" has '//rsc_location[@id="db-likes-node2"]'
for node in $DATA_NODES; do
	ok "DRBD's file on $node is fit" \
		on "$node" 'ferry-drbd validate --drbd-resource db --level 10'
done
ferry "$at" migrate db
diag "$output"
expect_result "it migrates live" 0 "^db is running on $to; downtime"
ok "... with its memory" kept db
admin "crm -w node standby $to" >/dev/null 2>&1
wait_cluster_idle 180
ok "... and back in a standby" is_on db "$at"
ok "... with its memory" kept db
none "nothing has failed" failures
test_end
