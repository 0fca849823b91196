# SPDX-License-Identifier: GPL-2.0-or-later
# ferry configure --apply and ferry remove, for a guest behind a gate. tests/virt/configure.t has
# the other storage configurations and the errors.

. "${FERRY_LAB:?}/lib.sh"
test_lab configure
start=$(now_ms)
guest_prepare vm1 r0 || bail_out "cannot install the guest"
witness_watch r0

configure() {
	on node1 "ferry configure vm1 --apply --params 'migration_transport=tcp stop_mode=$1'"
}
runs() { wait_until "a healthy cluster" 120 healthy && witness_ticks r0 3; }

# stop_order SINCE_MS NODE
stop_order() {
	timeline "$1" | awk -v node="$2" '$2 == node &&
		$5 ~ /^(stopped|gate-closed|demoted|disk-stopped)$/ { print $5 }' | paste -sd' '
}

warns() {
	ferry node1 configure vm1 --apply --dry-run --params migration_transport=tcp
	expect_result "$1" 0 "^warning: DRBD resource r0 is not redundant: .*$2"
}
on node1 'drbdadm up r0' || bail_out "cannot bring r0 up"
warns "a disk without its peer gets a warning" "not connected"
on node1 'drbdadm disconnect r0'
warns "so does one that is StandAlone" StandAlone
on node1 'drbdadm down r0'

ok "ferry configure --apply" configure checkpoint
ok "the guest runs" runs
at=$(peer_of "$(locate_resource vm1)")
since=$(now_ms)
ok "the guest migrates" migrate_vm "$at"
ok "it has kept its memory" witness_since r0 "$since"

admin 'crm configure primitive other ocf:pacemaker:Dummy meta target-role=Stopped
	crm configure colocation other-with-disk inf: other c-disk-vm1:Promoted' >/dev/null 2>&1
is "a disk that another resource needs is not removed" \
	"$(on node1 'ferry remove vm1 --yes' 2>&1)" \
	"error: other would stop with c-disk-vm1; first delete the constraint other-with-disk"
admin 'crm configure delete other' >/dev/null 2>&1

params() { admin "cibadmin -Q --xpath \"//primitive[@id='vm1']/instance_attributes\"" |
	matching '<nvpair' cat | sed 's/ id="[^"]*"//' | sort; }
admin 'crm -w resource param vm1 set migration_downtime 500' >/dev/null 2>&1
before=$(params)
since=$(now_ms)
ferry node1 remove vm1 --yes
way_back=$(echo "$output" | grep -o 'ferry configure .*')
expect_result "ferry remove names the way back" 0 "run: ferry configure vm1 --apply"
output=$(on node1 'virsh -q create /etc/ferry/vm1.xml' 2>&1)
rc=$?
expect_result "so does libvirt's hook" 1 "run: ferry configure vm1 --apply"
is "it has stopped the guest, then the gate, then the disk" "$(stop_order "$since" "$at")" \
	"stopped gate-closed demoted disk-stopped"
none "the configuration has nothing of the guest, nor the constraint of its move" \
	matching vm1 admin 'cibadmin -Q -o configuration'
for node in $DATA_NODES; do
	none "$node has no domain" on "$node" 'virsh -q list'
	none "$node has no gate or DRBD resource" \
		matching 'ferry|cs:' on "$node" 'dmsetup ls && cat /proc/drbd'
done

ok "that command configures the guest again" on node1 "$way_back"
is "with its parameters" "$(params)" "$before"
ok "it runs" runs
ok "it has resumed from its checkpoint" witness_since r0 "$since"

ok "it is saved" stop_vm vm1
nonce=$(witness_now r0 | cut -d' ' -f1)
promoted_on c-disk-vm1 "$at" || at=$(peer_of "$at")
ok "the hook admits a domain without a resource on its DRBD device" on "$at" '
	sed -E "/<uuid>/d; s,<name>vm1,<name>plain,
		s,/dev/mapper/ferry-r0-0,$(drbdadm sh-dev r0/0)," /etc/ferry/vm1.xml | ferry admit'
admin 'crm resource start vm1' >/dev/null 2>&1
ok "which makes the checkpoint stale" wait_until "a reboot" 240 witness_rebooted r0 "$nonce"
none "no node was fenced" fencing_requests
ok "never two Primaries" never_two_primaries r0 "$start"
test_end
